// Package layout reads and writes any Kafka message by API key and version, without
// generated code. It is for tools that take whatever frames they are given: it checks
// a body, walks its fields, prints it as a tree or as JSON, and writes it from JSON.
//
//	m, err := layout.For(fastcodec.Metadata, true, 12) // true: the response
//	if err != nil {
//		return err // unknown API or version
//	}
//	text, end, err := m.AppendJSON(nil, body) // body[end:] are trailing bytes
//
// A [Frame] is read as a whole, with size prefix, header and records. [Frame.Nodes] returns
// its fields and the parts of their encoding. This prints all fields:
//
//	nodes, _, err := layout.Frame{Data: frame}.Nodes()
//	for _, n := range nodes { // if there is an error, those before the fault
//		if n.Kind < layout.Struct {
//			fmt.Printf("%s = %s\n", n.Name, n.AppendValue(nil))
//		}
//	}
//
// [AppendTree] prints nodes as a tree, and [Show] prints a message as one line.
//
// Policies for all APIs use [Message.Actions], [Message.Names], [Message.ErrorCodes] and
// [AppendRefusal].
//
// A [Message] is compiled when it is first requested, then kept and shared by all
// goroutines. Results alias the body only where the comments say so.
//
// Check, Walk, Find, Names, Actions, ErrorCodes and AppendRefusal don't allocate for a well-formed
// body. Show and the conversions to and from JSON do.
//
// # Cut frames
//
// Packet captures and eBPF probes often have only the first bytes of a frame, which a view's Parse
// and [Message.Check] refuse. Names, Find and ErrorCodes yield what is present, and then
// fastcodec.ErrShort. A cut Produce request often shows only its first topic, because that topic's
// records come before the next name.
//
// To relate the fields of a cut frame to each other, such as a partition to its offset, use the
// slower [Message.WalkCut].
//
// # What is accepted
//
// The package accepts what Kafka's own reader accepts, with four exceptions. Three are
// errors, since two readers could see different fields: a length or count of 2^31 or
// more, a known tagged field whose size isn't that of its payload, and a known tagged
// field that is repeated. A known tagged field in a version before the field was
// introduced is kept as an unknown one.
//
// No input makes a function panic, read past its end, or allocate by a size that it
// claims. Results are bounded too: see [Message.AppendJSON] and [ErrFields].
package layout
