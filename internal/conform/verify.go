package conform

import "github.com/kafkawire/kafkawire/internal/verify"

// Types of package verify that tests use together with the reference data.
type (
	Batch      = verify.Batch
	Difference = verify.Difference
	Hex        = verify.Hex
	Rebuilder  = verify.Rebuilder
	Record     = verify.Record
)

// Constants of package verify.
const (
	NoRule      = verify.NoRule
	D1          = verify.D1
	D4          = verify.D4
	D5          = verify.D5
	Rules       = verify.Rules
	UnknownTags = verify.UnknownTags
)

// Functions of package verify.
var (
	AcceptanceRule = verify.AcceptanceRule
	AddUnknownTags = verify.AddUnknownTags
	CompareJSON    = verify.CompareJSON
	ParseJSON      = verify.ParseJSON
	ReadBatch      = verify.ReadBatch
	RefusalRule    = verify.RefusalRule
	TextRule       = verify.TextRule
)

type leafFunc = verify.LeafFunc
