// Package batchlimit lets the command lift the budget that package layout has for the compressed
// batches of a frame. Other programs keep it, since they may walk the frames of strangers.
package batchlimit

// NoBudget makes layout decompress every batch within records.DefaultMaxDecompressed. Set it only
// while the program is initialized.
var NoBudget bool
