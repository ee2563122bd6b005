package schema

// Enum names the values of integer fields. Kafka has these names in its code, not in its schemas.
type Enum struct {
	Name   string // also the prefix of its constants in package fastcodec
	About  string
	Values []EnumValue
}

// EnumValue is one value of an Enum.
type EnumValue struct {
	Number int64
	Name   string
}

// NameOf returns the name of a value, or "" if it has none.
func (e *Enum) NameOf(number int64) string {
	for _, v := range e.Values {
		if v.Number == number {
			return v.Name
		}
	}
	return ""
}

// EnumNamed returns the enumeration with a name, or nil.
func EnumNamed(name string) *Enum {
	for i := range Enums {
		if Enums[i].Name == name {
			return &Enums[i]
		}
	}
	return nil
}

// Enums lists all enumerations.
var Enums = []Enum{
	{"ACLResource", "the types of the resources in ACLs", []EnumValue{
		{0, "UNKNOWN"}, {1, "ANY"}, {2, "TOPIC"}, {3, "GROUP"}, {4, "CLUSTER"},
		{5, "TRANSACTIONAL_ID"}, {6, "DELEGATION_TOKEN"}, {7, "USER"},
	}},
	{"Pattern", "the ways in which the resource name of an ACL or of a filter matches", []EnumValue{
		{0, "UNKNOWN"}, {1, "ANY"}, {2, "MATCH"}, {3, "LITERAL"}, {4, "PREFIXED"},
	}},
	{"ACLOperation", "the operations that ACLs allow or deny", []EnumValue{
		{0, "UNKNOWN"}, {1, "ANY"}, {2, "ALL"}, {3, "READ"}, {4, "WRITE"},
		{5, "CREATE"}, {6, "DELETE"}, {7, "ALTER"}, {8, "DESCRIBE"}, {9, "CLUSTER_ACTION"},
		{10, "DESCRIBE_CONFIGS"}, {11, "ALTER_CONFIGS"}, {12, "IDEMPOTENT_WRITE"}, {13, "CREATE_TOKENS"}, {14, "DESCRIBE_TOKENS"},
		{15, "TWO_PHASE_COMMIT"},
	}},
	{"ACLPermission", "the effects of ACLs", []EnumValue{
		{0, "UNKNOWN"}, {1, "ANY"}, {2, "DENY"}, {3, "ALLOW"},
	}},
	{"ConfigResource", "the types of the resources that have a configuration", []EnumValue{
		{0, "UNKNOWN"}, {2, "TOPIC"}, {4, "BROKER"}, {8, "BROKER_LOGGER"}, {16, "CLIENT_METRICS"},
		{32, "GROUP"},
	}},
	{"ConfigSource", "the origins of a configuration value", []EnumValue{
		{0, "UNKNOWN"}, {1, "TOPIC"}, {2, "DYNAMIC_BROKER"}, {3, "DYNAMIC_DEFAULT_BROKER"}, {4, "STATIC_BROKER"},
		{5, "DEFAULT"}, {6, "DYNAMIC_BROKER_LOGGER"}, {7, "CLIENT_METRICS"}, {8, "GROUP"},
	}},
	{"ConfigType", "the data types of configuration values", []EnumValue{
		{0, "UNKNOWN"}, {1, "BOOLEAN"}, {2, "STRING"}, {3, "INT"}, {4, "SHORT"},
		{5, "LONG"}, {6, "DOUBLE"}, {7, "LIST"}, {8, "CLASS"}, {9, "PASSWORD"},
	}},
	{"ConfigOperation", "the changes in IncrementalAlterConfigs", []EnumValue{
		{0, "SET"}, {1, "DELETE"}, {2, "APPEND"}, {3, "SUBTRACT"},
	}},
	{"Isolation", "the isolation levels of Fetch and ListOffsets", []EnumValue{
		{0, "READ_UNCOMMITTED"}, {1, "READ_COMMITTED"},
	}},
	{"Coordinator", "the key types of FindCoordinator", []EnumValue{
		{0, "GROUP"}, {1, "TRANSACTION"}, {2, "SHARE"},
	}},
	{"Timestamp", "the special timestamps of ListOffsets", []EnumValue{
		{-1, "LATEST"}, {-2, "EARLIEST"}, {-3, "MAX"}, {-4, "EARLIEST_LOCAL"}, {-5, "LATEST_TIERED"},
		{-6, "EARLIEST_PENDING_UPLOAD"},
	}},
	{"Endpoint", "the types of the nodes that DescribeCluster lists", []EnumValue{
		{0, "UNKNOWN"}, {1, "BROKER"}, {2, "CONTROLLER"},
	}},
	{"Election", "the election types of ElectLeaders", []EnumValue{
		{0, "PREFERRED"}, {1, "UNCLEAN"},
	}},
	{"Acknowledge", "the outcomes with which share consumers acknowledge offsets", []EnumValue{
		{0, "GAP"}, {1, "ACCEPT"}, {2, "RELEASE"}, {3, "REJECT"}, {4, "RENEW"},
	}},
}
