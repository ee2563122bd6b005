package consumerprotocol

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// members has what Apache Kafka 4.4.0 answered to DescribeGroups for clients at their defaults. The
// group of KafkaJS had two members and one partition, and each other group one member and three.
var members = []struct {
	client                   string
	subscription, assignment string // in hex
	subscribed, assigned     string // as showSubscription and showAssignment return them
}{
	{
		"Java 4.4.0",
		"00030000000100066f7264657273ffffffff00000000ffffffffffff",
		"00030000000100066f726465727300000003000000000000000100000002ffffffff",
		"v3 [orders] data null, owns [], generation -1, rack null", "v3 [orders[0 1 2]] data null",
	}, {
		"librdkafka 2.16.0",
		"00030000000100066f72646572730000000000000000ffffffff0000",
		"00000000000100066f72646572730000000300000000000000010000000200000000",
		`v3 [orders] data "", owns [], generation -1, rack ""`, `v0 [orders[0 1 2]] data ""`,
	}, {
		"franz-go 1.22.3",
		"00030000000100066f7264657273000000040000000000000000ffffffffffff",
		"00000000000100066f726465727300000003000000000000000100000002ffffffff",
		`v3 [orders] data "\x00\x00\x00\x00", owns [], generation -1, rack null`, "v0 [orders[0 1 2]] data null",
	}, {
		"sarama 1.61.1",
		"00010000000100066f7264657273ffffffff00000000",
		"00000000000100066f726465727300000003000000000000000100000002ffffffff",
		"v1 [orders] data null, owns [], generation -1, rack null", "v0 [orders[0 1 2]] data null",
	}, {
		"kafka-go 0.4.51",
		"00010000000100066f7264657273ffffffff",
		"00010000000100066f726465727300000003000000000000000100000002ffffffff",
		"v0 [orders] data null, owns [], generation -1, rack null", "v1 [orders[0 1 2]] data null",
	}, {
		"KafkaJS 2.2.4",
		"00000000000100036f6e6500000000",
		"00000000000100036f6e65000000010000000000000000",
		`v0 [one] data "", owns [], generation -1, rack null`, `v0 [one[0]] data ""`,
	}, {
		"KafkaJS 2.2.4, idle",
		"00000000000100036f6e6500000000",
		"",
		`v0 [one] data "", owns [], generation -1, rack null`, "v0 [] data null",
	},
}

func unhex(t *testing.T, text string) []byte {
	t.Helper()
	b, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func showBytes(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%q", b)
}

func showTrailing(b []byte) string {
	if len(b) == 0 {
		return ""
	}
	return fmt.Sprintf(", then %x", b)
}

func showSubscription(m *Subscription) string {
	var owned []string
	for t := range m.OwnedPartitions().All() {
		owned = append(owned, fmt.Sprintf("%s%v", t.Topic(), t.Partitions().AppendTo(nil)))
	}
	return fmt.Sprintf("v%d %s data %s, owns %s, generation %d, rack %s%s", m.Version(), slices.Collect(m.Topics().All()),
		showBytes(m.UserData()), owned, m.GenerationID(), showBytes(m.RackID()), showTrailing(m.Trailing()))
}

func showAssignment(m *Assignment) string {
	var topics []string
	for t := range m.Topics().All() {
		topics = append(topics, fmt.Sprintf("%s%v", t.Topic(), t.Partitions().AppendTo(nil)))
	}
	return fmt.Sprintf("v%d %s data %s%s", m.Version(), topics, showBytes(m.UserData()), showTrailing(m.Trailing()))
}

// TestMembersOfRealClients reuses its views, so each result must also replace the one before.
func TestMembersOfRealClients(t *testing.T) {
	var s Subscription
	var a Assignment
	for _, m := range members {
		subscription, assignment := unhex(t, m.subscription), unhex(t, m.assignment)
		if err := errors.Join(s.ParseVersioned(subscription), a.ParseVersioned(assignment)); err != nil {
			t.Fatalf("%s: %v", m.client, err)
		}
		if got := showSubscription(&s); got != m.subscribed {
			t.Errorf("%s: got %s, want %s", m.client, got, m.subscribed)
		}
		if got := showAssignment(&a); got != m.assigned {
			t.Errorf("%s: got %s, want %s", m.client, got, m.assigned)
		}

		var sd SubscriptionData
		s.CopyTo(&sd)
		want := append([]byte{'x', 0, byte(s.Version())}, subscription[2:]...)
		if got, err := sd.AppendVersioned([]byte("x"), s.Version()); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: wrote %x, %v, want %x", m.client, got, err, want)
		}
		var ad AssignmentData
		a.CopyTo(&ad)
		if len(assignment) == 0 {
			assignment = unhex(t, "0000"+"00000000"+"ffffffff")
		}
		if got, err := ad.AppendVersioned(nil, a.Version()); err != nil || !bytes.Equal(got, assignment) {
			t.Errorf("%s: wrote %x, %v, want %x", m.client, got, err, assignment)
		}
	}
}

// TestAssignmentsThatJavaAccepted: a group's leader sent these bytes through Apache Kafka 4.4.0,
// and a Java consumer of that release reported these partitions as assigned.
func TestAssignmentsThatJavaAccepted(t *testing.T) {
	for _, c := range []struct {
		version    int16
		partitions []int32
		want       string
	}{
		{0, []int32{1}, "00000000000100066f72646572730000000100000001ffffffff"},
		{1, []int32{2}, "00010000000100066f72646572730000000100000002ffffffff"},
		{2, []int32{0, 1}, "00020000000100066f7264657273000000020000000000000001ffffffff"},
		{3, []int32{0, 2}, "00030000000100066f7264657273000000020000000000000002ffffffff"},
	} {
		x := AssignmentData{Topics: []AssignmentTopicData{{Topic: []byte("orders"), Partitions: c.partitions}}}
		if got, err := x.AppendVersioned(nil, c.version); err != nil || hex.EncodeToString(got) != c.want {
			t.Errorf("got %x, %v, want %s", got, err, c.want)
		}
	}
}

// Bodies in hex: a subscription with the fields of each version, and an assignment.
const (
	fields0  = "00000001" + "000161" + "ffffffff"
	fields1  = fields0 + "00000001" + "000162" + "00000001" + "00000005"
	fields2  = fields1 + "00000007"
	fields3  = fields2 + "000172"
	assigned = "00000001" + "000161" + "00000001" + "00000005" + "0000000175"
)

// readable has subscriptions that aren't errors.
var readable = []struct{ hex, want string }{
	{"0003" + fields3, `v3 [a] data null, owns [b[5]], generation 7, rack "r"`},
	{"0003" + fields0, "v0 [a] data null, owns [], generation -1, rack null"},
	{"0003" + fields2, "v2 [a] data null, owns [b[5]], generation 7, rack null"},
	{"0003" + fields1, "v1 [a] data null, owns [b[5]], generation -1, rack null"},
	{"0002" + fields2, "v2 [a] data null, owns [b[5]], generation 7, rack null"},
	{"0002" + fields1, "v1 [a] data null, owns [b[5]], generation -1, rack null"},
	{"0002" + fields0, "v0 [a] data null, owns [], generation -1, rack null"},
	{"0001" + fields0, "v0 [a] data null, owns [], generation -1, rack null"},
	{"0001" + fields2, "v1 [a] data null, owns [b[5]], generation -1, rack null, then 00000007"},
	{"0000" + fields0 + "ab", "v0 [a] data null, owns [], generation -1, rack null, then ab"},
	{"0004" + fields3 + "ab", `v3 [a] data null, owns [b[5]], generation 7, rack "r", then ab`},
	{"7fff" + fields3, `v3 [a] data null, owns [b[5]], generation 7, rack "r"`},
	{"7fff" + fields1, "v1 [a] data null, owns [b[5]], generation -1, rack null"},
}

func TestSubscriptionIsReadAtTheVersionThatItHas(t *testing.T) {
	var m, strict Subscription
	strict.SetStrict(true)
	for _, c := range readable {
		b := unhex(t, c.hex)
		if err := m.ParseVersioned(b); err != nil {
			t.Fatalf("%s: %v", c.hex, err)
		}
		if got := showSubscription(&m); got != c.want || !bytes.Equal(m.Body(), b[2:]) {
			t.Errorf("%s: got %s and body %x, want %s", c.hex, got, m.Body(), c.want)
		}
		var want error
		if len(m.Trailing()) > 0 {
			want = fastcodec.ErrTrailing
		}
		if err := strict.ParseVersioned(b); !errors.Is(err, want) {
			t.Errorf("%s: a strict view returns %v, want %v", c.hex, err, want)
		}
	}
}

func TestEmptyAndLaterAssignments(t *testing.T) {
	var m Assignment
	for _, c := range []struct {
		b    []byte
		want string
	}{
		{unhex(t, "0004"+assigned+"ab"), `v3 [a[5]] data "u", then ab`},
		{nil, "v0 [] data null"},
		{unhex(t, "7fff"+assigned), `v3 [a[5]] data "u"`},
		{[]byte{}, "v0 [] data null"},
	} {
		if err := m.ParseVersioned(c.b); err != nil {
			t.Fatalf("%x: %v", c.b, err)
		}
		if got := showAssignment(&m); got != c.want || m.Topics().IsNull() {
			t.Errorf("%x: got %s, want %s", c.b, got, c.want)
		}
	}
}

// After CopyTo, a program may write the edited message over the body.
func TestEmptyAssignmentsShareNoBytes(t *testing.T) {
	var m, other Assignment
	if err := m.ParseVersioned(nil); err != nil {
		t.Fatal(err)
	}
	var x AssignmentData
	m.BorrowTo(&x)
	m.CopyTo(&x)
	x.UserData = []byte{}
	if _, err := x.AppendTo(m.Body()[:0], 0); err != nil {
		t.Fatal(err)
	}
	if err := other.ParseVersioned(nil); err != nil {
		t.Fatal(err)
	}
	if got, want := showAssignment(&other), "v0 [] data null"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestErrorsNameTheField(t *testing.T) {
	type view interface {
		fastcodec.Message
		ParseVersioned([]byte) error
	}
	s, a := new(Subscription), new(Assignment)
	whole := map[view]string{s: "0003" + fields3, a: "0003" + assigned}
	for _, c := range []struct {
		view view
		hex  string
		err  error
		text string
	}{
		{s, "", fastcodec.ErrShort, "ConsumerProtocolSubscription: Version: needs 2 bytes, has 0"},
		{s, "00", fastcodec.ErrShort, "ConsumerProtocolSubscription: Version: needs 2 bytes, has 1"},
		{s, "ffff" + fields0, fastcodec.ErrVersion, "v-1: Version: unsupported version"},
		{s, "8000" + fields0, fastcodec.ErrVersion, "v-32768: Version: unsupported version"},
		{s, "0003", fastcodec.ErrShort, "v3: Topics: "},
		{s, "0001" + "ffffffff" + "ffffffff", fastcodec.ErrNull, "v1: Topics: "},
		{s, "0001" + fields0[:len(fields0)-2], fastcodec.ErrShort, "v1: UserData: "},
		{s, "0001" + fields0 + "0000", fastcodec.ErrShort, "v1: OwnedPartitions: needs 4 bytes, has 2 (offset 11)"},
		{s, "0003" + fields1[:len(fields1)-2], fastcodec.ErrCount, "v3: OwnedPartitions[0].Partitions: "},
		{s, "0002" + fields1 + "00", fastcodec.ErrShort, "v2: GenerationId: "},
		{s, "0009" + fields2 + "0001", fastcodec.ErrShort, "v3: RackId: "},
		{a, "00", fastcodec.ErrShort, "ConsumerProtocolAssignment: Version: needs 2 bytes, has 1"},
		{a, "ffff" + assigned, fastcodec.ErrVersion, "v-1: Version: unsupported version"},
		{a, "0000", fastcodec.ErrShort, "v0: AssignedPartitions: "},
		{a, "0001" + assigned[:len(assigned)-2], fastcodec.ErrShort, "v1: UserData: "},
	} {
		if err := c.view.ParseVersioned(unhex(t, whole[c.view])); err != nil {
			t.Fatal(err)
		}
		err := c.view.ParseVersioned(unhex(t, c.hex))
		if e, ok := errors.AsType[*fastcodec.Error](err); !ok || e.Err != c.err || !strings.Contains(e.Error(), c.text) {
			t.Errorf("%s: got %v, want %v with %q", c.hex, err, c.err, c.text)
		}
		if body := c.view.Body(); body != nil {
			t.Errorf("%s: the view still has %x", c.hex, body)
		}
	}
}

func TestFailedAppendReturnsDst(t *testing.T) {
	long := make([]byte, fastcodec.MaxString+1)
	for _, c := range []struct {
		append  func([]byte, int16) ([]byte, error)
		version int16
		want    error
	}{
		{new(SubscriptionData).AppendVersioned, -1, fastcodec.ErrVersion},
		{new(SubscriptionData).AppendVersioned, newestVersion + 1, fastcodec.ErrVersion},
		{new(AssignmentData).AppendVersioned, -1, fastcodec.ErrVersion},
		{new(AssignmentData).AppendVersioned, newestVersion + 1, fastcodec.ErrVersion},
		{(&SubscriptionData{Topics: [][]byte{long}}).AppendVersioned, 0, fastcodec.ErrTooLong},
		{(&AssignmentData{Topics: []AssignmentTopicData{{Topic: long}}}).AppendVersioned, 0, fastcodec.ErrTooLong},
	} {
		if got, err := c.append([]byte("x"), c.version); !errors.Is(err, c.want) || string(got) != "x" {
			t.Errorf("v%d: got %q, %v, want x, %v", c.version, got, err, c.want)
		}
	}
}

func TestAppendLeavesBorrowedBytesAlone(t *testing.T) {
	b := unhex(t, "0001"+assigned)
	var m Assignment
	if err := m.ParseVersioned(b); err != nil {
		t.Fatal(err)
	}
	var x AssignmentData
	m.BorrowTo(&x)
	for _, dst := range [][]byte{b[:0], m.Body()[:0]} {
		if _, err := x.AppendVersioned(dst, 3); err == nil || hex.EncodeToString(b) != "0001"+assigned {
			t.Errorf("got error %v, and the borrowed bytes are %x", err, b)
		}
	}
}

func TestReadingAndWritingAllocateNothing(t *testing.T) {
	if life.Debug {
		t.Skip("the checks of AppendTo allocate in this build")
	}
	var subscriptions, assignments [][]byte
	for _, m := range members {
		subscriptions = append(subscriptions, unhex(t, m.subscription))
		assignments = append(assignments, unhex(t, m.assignment))
	}
	for _, c := range readable {
		subscriptions = append(subscriptions, unhex(t, c.hex))
	}
	var s Subscription
	var a Assignment
	topics := [][]byte{[]byte("orders")}
	owned := []AssignmentTopicData{{Topic: topics[0], Partitions: []int32{1}}}
	dst := make([]byte, 0, 64)
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	all := func() {
		for _, b := range subscriptions {
			check(s.ParseVersioned(b))
		}
		for _, b := range assignments {
			check(a.ParseVersioned(b))
		}
		_, err := (&SubscriptionData{Topics: topics}).AppendVersioned(dst, 3)
		check(err)
		_, err = (&AssignmentData{Topics: owned}).AppendVersioned(dst, 3)
		check(err)
	}
	all() // the views get their indexes
	if n := testenv.Allocations(10, all); n > 0 {
		t.Errorf("%d allocations", n)
	}
}
