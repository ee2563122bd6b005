package all_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// FuzzRandomBodies reads and writes some hundred bodies of one message; see conform.Exercise.
// The input also chooses the message: Go stays with one input of the corpus for 100 ms, so a run
// would miss most messages if each had its own.
func FuzzRandomBodies(f *testing.F) {
	every := messages(f)
	choose := chooser(every)
	versions := map[*schema.Message][]*conform.Message{}
	for _, m := range every {
		versions[m.Schema] = append(versions[m.Schema], m)
	}
	testenv.FuzzRandom(f, func(t *testing.T, r *rand.Rand) {
		if err := conform.Exercise(versions[choose(r).Schema], r, 2000); err != nil {
			t.Fatalf("%.5000v", err)
		}
	})
}

// chooser returns a function that chooses one of the messages. A third of its results belong to
// DescribeQuorum, Produce, Fetch and Metadata, in equal parts. For another third, all messages
// are equally likely, and for the last, all their versions.
func chooser(messages []*conform.Message) func(*rand.Rand) *conform.Message {
	var favored [][]*conform.Message
	for _, api := range []string{"DescribeQuorum", "Produce", "Fetch", "Metadata"} {
		favored = append(favored, slices.DeleteFunc(slices.Clone(messages), func(m *conform.Message) bool {
			return m.Schema.Name != api+"Request" && m.Schema.Name != api+"Response"
		}))
	}
	latest := slices.DeleteFunc(slices.Clone(messages), func(m *conform.Message) bool { return m.Version < m.Schema.Valid.Max })
	return func(r *rand.Rand) *conform.Message {
		return testenv.Pick(r, testenv.Pick(r, testenv.Pick(r, favored...), latest, messages)...)
	}
}
