package talk_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/talk"
)

// keyed makes the exchanges of an API. Each key is a letter, followed by "!" if it isn't ready.
type keyed func(keys []string) (request, response []byte)

// each returns an array with an element for each key. It is compact if flexible is set.
func each(keys []string, flexible bool, element func(name string, code []byte) string) []byte {
	b := []byte(zeros(2) + be16(len(keys)))
	if flexible {
		b = []byte{byte(len(keys) + 1)}
	}
	for _, key := range keys {
		code := []byte{0, 0}
		if strings.HasSuffix(key, "!") {
			code[1] = byte(fastcodec.CodeCoordinatorNotAvailable)
		}
		b = append(b, element(key[:1], code)...)
	}
	return b
}

func compactName(name string, _ []byte) string { return "\x02" + name }
func plainName(name string, _ []byte) string   { return be16(1) + name }

func findCoordinators(keyType byte) keyed {
	return func(keys []string) ([]byte, []byte) {
		return request(fastcodec.FindCoordinator, 4, "me", []byte{0, keyType}, each(keys, true, compactName), []byte{0}),
			response(make([]byte, 5), each(keys, true, func(name string, code []byte) string {
				return "\x02" + name + zeros(4) + "\x01" + zeros(4) + string(code) + zeros(2)
			}), []byte{0})
	}
}

var keyedAPIs = map[string]keyed{
	"FindCoordinator": findCoordinators(0),
	"DescribeGroups": func(keys []string) ([]byte, []byte) { // the code precedes the group
		return request(fastcodec.DescribeGroups, 0, "me", each(keys, false, plainName)),
			response(each(keys, false, func(name string, code []byte) string { return string(code) + be16(1) + name + zeros(10) }))
	},
	"DeleteGroups": func(keys []string) ([]byte, []byte) {
		return request(fastcodec.DeleteGroups, 0, "me", each(keys, false, plainName)),
			response(make([]byte, 4), each(keys, false, func(name string, code []byte) string { return be16(1) + name + string(code) }))
	},
	"DescribeTransactions": func(keys []string) ([]byte, []byte) {
		return request(fastcodec.DescribeTransactions, 0, "me", []byte{0}, each(keys, true, compactName), []byte{0}),
			response(make([]byte, 5), each(keys, true, func(name string, code []byte) string {
				return string(code) + "\x02" + name + "\x01" + zeros(22) + "\x01\x00"
			}), []byte{0})
	},
	"OffsetFetch, the same partition in each group": func(keys []string) ([]byte, []byte) {
		return request(fastcodec.OffsetFetch, 8, "me", []byte{0}, each(keys, true, func(name string, _ []byte) string { return "\x02" + name + zeros(2) }), []byte{0, 0}),
			response(make([]byte, 5), each(keys, true, func(name string, code []byte) string {
				return "\x02" + name + "\x02\x02t\x02" + zeros(17) + string(code) + zeros(5)
			}), []byte{0})
	},
	"ReadShareGroupState, by partition": func(keys []string) ([]byte, []byte) {
		return request(fastcodec.ReadShareGroupState, 0, "me", []byte("\x00\x02g\x01\x00")),
			response([]byte("\x00\x02"+zeros(15)+"t"), each(keys, true, func(name string, code []byte) string {
				return zeros(3) + name + string(code) + zeros(13) + "\x01\x00"
			}), []byte{0, 0})
	},
	"Metadata": func(keys []string) ([]byte, []byte) {
		return request(fastcodec.Metadata, 0, "me", each(keys, false, plainName)),
			response(make([]byte, 4), each(keys, false, func(name string, code []byte) string {
				return be16(int(min(code[1], byte(fastcodec.CodeLeaderNotAvailable)))) + be16(1) + name + zeros(4)
			}))
	},
}

// lasting returns, for each exchange of a scene, how many of its codes count as errors.
func lasting(t *testing.T, s *scene) (counts []int, errors [][]talk.Error) {
	l := newListener()
	l.Exchanged = func(x *talk.Exchange) {
		if x.Fault != "" {
			t.Error(x.Fault)
		}
		n := 0
		if x.Failed() && len(x.Errors) > 0 {
			n = x.Errors[0].Count
		}
		counts, errors = append(counts, n), append(errors, slices.Clone(x.Errors))
	}
	l.read(t, &s.Capture)
	return counts, errors
}

func TestOnlyASuccessForTheSameKeyIsARetry(t *testing.T) {
	for name, api := range keyedAPIs {
		for play, want := range map[string][]int{
			"a!, a":                {0, 0},
			"a!, b":                {1, 0},
			"a! b, a":              {0, 0},
			"a!, b! a":             {0, 1},
			"a! b!, b, a":          {0, 0, 0},
			"a! b!, a b!, a":       {1, 1, 0},
			"a! a, a! a":           {1, 1},
			"b c d a!, b c d e":    {1, 0},
			"a! b! c! d!, a b c e": {1, 0},
		} {
			s := newScene()
			for keys := range strings.SplitSeq(play, ", ") {
				s.exchange(api(strings.Fields(keys)))
			}
			if got, _ := lasting(t, s); !slices.Equal(got, want) {
				t.Errorf("%s, %s: %v errors, want %v", name, play, got, want)
			}
		}
	}
}

func TestErrorsNameTheKeysThatNoRetryHasMended(t *testing.T) {
	s := newScene()
	s.exchange(findCoordinators(0)([]string{"a!", "b!", "c!", "d!"}))
	s.exchange(findCoordinators(0)([]string{"a", "b", "c"}))
	s.exchange(findCoordinators(1)([]string{"d"})) // a transaction, not the group
	if _, errors := lasting(t, s); fmt.Sprint(errors[0]) != "[{COORDINATOR_NOT_AVAILABLE 1 [d] }]" {
		t.Error(errors[0])
	}
}

func TestCoordinatorsErrorIsAboutTheGroupAndNotThePartition(t *testing.T) {
	s := newScene()
	fetch := func(group string, partition byte, code fastcodec.ErrorCode) {
		s.exchange(request(fastcodec.OffsetFetch, 1, "me", text(group), make([]byte, 4)),
			response([]byte{0, 0, 0, 1}, text("t"), []byte{0, 0, 0, 1, 0, 0, 0, partition}, make([]byte, 11), []byte{byte(code)}))
	}
	fetch("a", 0, fastcodec.CodeNotCoordinator)
	fetch("b", 0, fastcodec.CodeNotCoordinator)
	fetch("a", 0, fastcodec.CodeUnstableOffsetCommit)
	fetch("a", 1, 0)
	if got, _ := lasting(t, s); !slices.Equal(got, []int{0, 1, 1, 0}) {
		t.Error(got)
	}
}

func TestKeysThatTheResponseLacksComeFromTheRequest(t *testing.T) {
	s := newScene()
	find := func(key string, keyType, code byte) {
		s.exchange(request(fastcodec.FindCoordinator, 1, "me", text(key), []byte{keyType}), response(make([]byte, 5), []byte{code}, make([]byte, 12)))
	}
	find("a", 0, 15)
	find("b", 0, 15)
	find("a", 1, 0)
	find("b", 0, 0)
	// Each broker lists its own groups.
	s.exchange(request(fastcodec.ListGroups, 0, "me"), response([]byte{0, 14}, make([]byte, 4)))
	s.dial("10.0.0.3:9092")
	s.exchange(request(fastcodec.ListGroups, 0, "me"), response(make([]byte, 6)))
	if got, _ := lasting(t, s); !slices.Equal(got, []int{1, 0, 0, 0, 1, 0}) {
		t.Error(got)
	}
}

func TestEachTransactionOfAddPartitionsToTxnNeedsItsOwnRetry(t *testing.T) {
	s := newScene()
	add := func(partition string, keys ...string) {
		s.exchange(request(fastcodec.AddPartitionsToTxn, 4, "me", []byte{0, 1, 0}),
			response(make([]byte, 7), each(keys, true, func(name string, code []byte) string {
				return "\x02" + name + "\x02\x02t\x02" + zeros(3) + partition + string(code) + zeros(3)
			}), []byte{0}))
	}
	add("0", "a!", "b!")
	add("1", "a", "c")
	if got, errors := lasting(t, s); !slices.Equal(got, []int{1, 0}) || !strings.HasPrefix(errors[0][0].Places[0], "b") {
		t.Error(got, errors)
	}
}

func TestOverlappingCapturesHideNoError(t *testing.T) {
	first, second := newScene(), newScene()
	first.goOn(time.Minute)
	second.Packets = nil
	second.dial("10.0.0.3:9092")
	second.exchange(findCoordinators(0)([]string{"a!"}))
	second.wait(30 * time.Second)
	second.exchange(findCoordinators(0)([]string{"a!"}))
	second.wait(time.Second)
	second.exchange(findCoordinators(0)([]string{"a"}))
	lines := transcript(append(written(t, &first.Capture), written(t, &second.Capture)...))
	expect(t, "two brokers", lines, "!COORDINATOR_NOT_AVAILABLE|COORDINATOR_NOT_AVAILABLE|FindCoordinator|had no Kafka request")
}

func TestDescribingAClassicGroupIsNoError(t *testing.T) {
	const notFound = "\x00\x45" // GROUP_ID_NOT_FOUND
	s := newScene()
	s.exchange(request(fastcodec.ConsumerGroupDescribe, 0, "me", []byte("\x00\x02\x02g\x00\x00")),
		response([]byte(zeros(5)+"\x02"+notFound+"\x00\x02g\x01"+zeros(8)+"\x01\x01"+zeros(6))))
	s.exchange(request(fastcodec.DescribeGroups, 6, "me", []byte("\x00\x02\x02g\x00\x00")),
		response([]byte(zeros(5)+"\x02"+notFound+"\x00\x02g\x01\x01\x01\x01"+zeros(6))))
	expect(t, "no such group", transcript(written(t, &s.Capture)), "GROUP_ID_NOT_FOUND|!GROUP_ID_NOT_FOUND")
}
