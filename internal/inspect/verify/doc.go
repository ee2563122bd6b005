// Package verify compares what kafkawire reads and writes with what Kafka does. The tests and the
// commands verify and records share it.
//
// [CompareJSON] compares the values of messages. [ReadBatch] returns those of a record batch, and
// a [Rebuilder] writes it again.
//
// Kafka accepts some messages that are dangerous in a proxy, because two readers could
// understand them differently. Where kafkawire deliberately differs from Kafka, there is a
// [Rule] for it: D1 to D6. Any other difference is a bug.
package verify
