// Package conform proves that the module reads and writes the same bytes as Kafka. The tests
// and the fuzz targets use it.
//
// The proof has three parts:
//
//  1. Reference data. Kafka's own codec has written every message at every version, as bytes
//     and as JSON. It has also judged thousands of damaged messages. [Vectors] returns both,
//     [Captures] returns recorded traffic. Package verify compares with them.
//  2. Independent readers. A [Checker] reads a message with the generated views, with package
//     layout and with the naive reader, writes it again, and reports every difference. The
//     naive reader is [Struct.Read]: it follows the protocol field by field, in the most
//     obvious way, and shares no code with the others.
//  3. Random inputs. A [Mutator] damages valid messages, and [Fuzz] gives as many of them to
//     the Checker as wanted. [Exercise] makes bodies from the schema, and also checks the
//     accessors, reuse, and the writers at other versions.
package conform
