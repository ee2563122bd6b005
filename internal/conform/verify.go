package conform

import "github.com/kafkawire/kafkawire/internal/verify"

// Types of package verify that tests use together with the reference data.
type (
	Batch      = verify.Batch
	Difference = verify.Difference
	Hex        = verify.Hex
	Rebuilder  = verify.Rebuilder
)

// Constants of package verify.
const (
	NoRule = verify.NoRule
	D4     = verify.D4
	Rules  = verify.Rules
)

// Functions of package verify.
var (
	AcceptanceRule = verify.AcceptanceRule
	CompareJSON    = verify.CompareJSON
	ParseJSON      = verify.ParseJSON
	ReadBatch      = verify.ReadBatch
	RefusalRule    = verify.RefusalRule
	TextRule       = verify.TextRule
)

type leafFunc = verify.LeafFunc
