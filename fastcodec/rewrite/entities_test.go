package rewrite

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// kinds has the kinds of entities in the table of all fields that contain one, each with
// edits that change all of them. What has to come out is worked out from the table and
// JSON alone, without the schema notation or the package.
var kinds = map[string]struct {
	edits  Edits
	value  func(old any) any
	number bool
}{
	"topicName":       {edits: Edits{Topics: renamed}, value: renamedValue},
	"groupId":         {edits: Edits{Groups: renamed}, value: renamedValue},
	"transactionalId": {edits: Edits{Transactions: renamed}, value: renamedValue},
	"brokerId":        {edits: Edits{Brokers: IDs{shifted, shifted}}, value: shiftedValue, number: true},
	"producerId":      {edits: Edits{Producers: IDs{turned, turned}}, value: turnedValue, number: true},
	"clusterId":       {edits: Edits{Clusters: renamed}, value: renamedValue},
}

// renamed adds "r." before a name. One that would become too long keeps its length.
var renamed = Names{Request: rename, Response: rename, Prefixes: true}

func rename(old, scratch []byte) ([]byte, Action) {
	if len(old) > fastcodec.MaxString-2 {
		return append(append(scratch, "r."...), old[2:]...), Replace
	}
	return append(append(scratch, "r."...), old...), Replace
}

func renamedText(s string) string {
	if len(s) > fastcodec.MaxString-2 {
		return "r." + s[2:]
	}
	return "r." + s
}

func renamedValue(old any) any {
	if old == nil {
		return nil
	}
	return renamedText(old.(string))
}

// shifted adds 100 to a broker id.
func shifted(id int64) int64 { return (id + 100) & math.MaxInt32 }

// turned flips a low and a high bit of a producer id.
func turned(id int64) int64 { return id ^ 0x1000000001 }

func shiftedValue(old any) any { return numberValue(old, shifted) }
func turnedValue(old any) any  { return numberValue(old, turned) }

func numberValue(old any, f func(int64) int64) any {
	n, err := old.(json.Number).Int64()
	if err != nil {
		panic(err)
	}
	if n < 0 {
		return old
	}
	return json.Number(strconv.FormatInt(f(n), 10))
}

// entityRow is a row of the table.
type entityRow struct {
	message  string
	kind     string
	path     []string // JSON members; those of arrays end in []
	from, to int16
	refuse   bool   // the field has to be null or empty
	batches  bool   // record batches
	skip     bool   // by index, a config value, or a consumer's blob
	member   string // this member has to be value: of the struct, one around it, or the request
	value    string
	request  bool
	decimal  bool
	shareKey bool
	acl      string // member of the pattern type
}

var (
	condition  = regexp.MustCompile(`^(\w+)=(\d+)`)
	needsGroup = regexp.MustCompile(`(JoinGroup|GroupHeartbeat|AlterShareGroupOffsets|Configs)Re`)
	aclMember  = regexp.MustCompile(`(\w+) tells literal`)
)

func member(name string) string { return strings.ToLower(name[:1]) + name[1:] }

func memberPath(path string) (members []string) {
	for _, step := range strings.Split(path, ".") {
		members = append(members, member(step))
	}
	return members
}

// entityTable returns the table.
func entityTable(t testing.TB) (list []*entityRow) {
	for _, row := range rows(t, "entities.tsv.gz") {
		e := &entityRow{message: row["message"], kind: row["entity"], path: memberPath(row["path"])}
		e.from, e.to = versionRange(t, row["versions"])
		c := row["condition"]
		switch {
		case strings.HasPrefix(c, "pattern:"), strings.HasPrefix(c, "embedded: a whole"), strings.HasPrefix(c, "embedded: metadata log"):
			e.refuse = true
		case strings.HasPrefix(c, "embedded: header of each record batch"):
			e.batches = true
		case strings.HasPrefix(c, "embedded:"), strings.HasPrefix(c, "by index:"), strings.HasPrefix(c, "config:"):
			e.skip = true
		}
		if m := condition.FindStringSubmatch(c); m != nil && m[1] != "EndpointType" {
			e.member, e.value = member(m[1]), m[2]
			e.request = strings.Contains(c, "of the request")
			e.decimal = strings.Contains(c, "decimal text")
			e.shareKey = strings.Contains(c, "groupId:topicId:partition")
			if a := aclMember.FindStringSubmatch(c); a != nil {
				e.acl = member(a[1])
			}
		}
		list = append(list, e)
	}
	return list
}

func versionRange(t testing.TB, text string) (from, to int16) {
	a, b, ok := strings.Cut(text, "-")
	if !ok {
		b = a
	}
	low, err1 := strconv.ParseInt(a, 10, 16)
	high, err2 := strconv.ParseInt(b, 10, 16)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	return int16(low), int16(high)
}

// walk changes the values to which the row's path leads in the JSON of a message.
type walk struct {
	row     *entityRow
	value   func(any) any
	keyType int32
	around  []map[string]any
	refused bool
	changed int
}

// changesACLs reports whether the row is for the ACLs that a request creates or deletes.
func (r *entityRow) changesACLs() bool {
	return r.message == "CreateAclsRequest" || r.message == "DeleteAclsRequest"
}

// illegal reports whether Kafka refuses a name in the row's field, but not after a prefix.
func (r *entityRow) illegal(name any) bool {
	return r.acl == "" && (name == "" && (r.kind != "groupId" || needsGroup.MatchString(r.message)) ||
		r.kind == "topicName" && (name == "." || name == ".."))
}

// null refuses a null that would make a request change all names.
func (w *walk) null() any {
	if w.row.changesACLs() {
		w.leaf("*")
	}
	w.refused = w.refused || w.row.message == "ElectLeadersRequest"
	return nil
}

func (w *walk) at(v any, path []string) any {
	if v == nil {
		return w.null()
	}
	if len(path) == 0 {
		return w.leaf(v)
	}
	object := v.(map[string]any)
	name, array := strings.CutSuffix(path[0], "[]")
	old, ok := object[name]
	if !ok {
		return v
	}
	w.around = append(w.around, object)
	if list, ok := old.([]any); ok && array {
		for i := range list {
			list[i] = w.at(list[i], path[1:])
		}
		if w.row.refuse && len(path) == 1 && len(list) > 0 {
			w.refused = true
		}
	} else {
		object[name] = w.at(old, path[1:])
	}
	w.around = w.around[:len(w.around)-1]
	return v
}

// isLiteral reports whether the current ACL has a literal name, as all have in version 0.
func (w *walk) isLiteral() bool {
	pattern, ok := w.around[len(w.around)-1][w.row.acl]
	return !ok || fmt.Sprint(pattern) == "3"
}

func (w *walk) leaf(old any) any {
	r := w.row
	switch {
	case r.refuse:
		if text, ok := old.(string); ok && text != "" {
			w.refused = true
		}
		return old
	case r.batches:
		return w.batch(old)
	case r.request && fmt.Sprint(w.keyType) != r.value:
		return old
	case r.member != "" && !r.request:
		got := "" // a member that the version lacks is at its default, 0
		for i := len(w.around) - 1; i >= 0 && got == ""; i-- {
			if v, ok := w.around[i][r.member]; ok {
				got = fmt.Sprint(v)
			}
		}
		if r.acl != "" && got == "1" && (old != "*" || r.changesACLs()) {
			w.refused = true // a name without its kind
		}
		if got == "" {
			got = "0"
		}
		if got != r.value {
			return old
		}
	}
	text, _ := old.(string)
	switch {
	case r.changesACLs() && (text == "*" || text == "" && r.message == "CreateAclsRequest" || fmt.Sprint(w.around[len(w.around)-1][r.acl]) == "2"):
		w.refused = true
		return old
	case r.acl != "" && text == "*" && (strings.HasSuffix(r.message, "Request") || w.isLiteral()):
		return old
	case r.decimal:
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil || n < 0 || strconv.FormatInt(n, 10) != text {
			return old
		}
		w.changed++
		return fmt.Sprint(shifted(n))
	case r.shareKey:
		parts := strings.Split(text, ":")
		if len(parts) < 3 {
			return old
		}
		w.changed++
		n := len(parts) - 2
		return renamedText(strings.Join(parts[:n], ":")) + ":" + parts[n] + ":" + parts[n+1]
	}
	if r.illegal(old) {
		return old
	}
	v := w.value(old)
	if v != old {
		w.changed++
	}
	return v
}

// batch changes the producer id if the field is one record batch.
func (w *walk) batch(old any) any {
	b, err := base64.StdEncoding.DecodeString(old.(string))
	if err != nil {
		panic(err)
	}
	if len(b) < 61 || b[16] != 2 || int(binary.BigEndian.Uint32(b[8:])) != len(b)-12 {
		return old
	}
	w.changed++
	right := crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)) == binary.BigEndian.Uint32(b[17:])
	binary.BigEndian.PutUint64(b[43:], uint64(turned(int64(binary.BigEndian.Uint64(b[43:])))))
	if right {
		binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	}
	return base64.StdEncoding.EncodeToString(b)
}

// clusterIDs changes all members named clusterId, which the table doesn't list.
func clusterIDs(v any) (changed int) {
	switch v := v.(type) {
	case map[string]any:
		for _, k := range slices.Sorted(maps.Keys(v)) {
			if text, ok := v[k].(string); ok && k == "clusterId" {
				v[k] = renamedText(text)
				changed++
			} else {
				changed += clusterIDs(v[k])
			}
		}
	case []any:
		for i := range v {
			changed += clusterIDs(v[i])
		}
	}
	return changed
}

// expected makes the edits of one kind in a message's JSON.
func expected(body any, list []*entityRow, kind string, keyType int32, seen map[*entityRow]int) (changed int, refused bool) {
	if kind == "clusterId" {
		changed = clusterIDs(body)
	}
	for _, row := range list {
		if row.skip {
			continue
		}
		w := walk{row: row, value: kinds[kind].value, keyType: keyType}
		w.at(body, row.path)
		if row.refuse && w.refused {
			w.changed++
		}
		changed += w.changed
		refused = refused || w.refused
		seen[row] += w.changed
	}
	return changed, refused
}

// TestEntities: every field of the table is edited in every message, and no other field.
func TestEntities(t *testing.T) {
	oneGoroutine(t)
	all := entityTable(t)
	seen := map[*entityRow]int{}
	clusters := 0
	for kind, k := range kinds {
		r := compiled(t, k.edits, false)
		for _, v := range testenv.Sample(vectors(t)) {
			if v.API == fastcodec.APIVersions && v.Response() {
				continue // unknown keys are hidden from it: see TestVersions
			}
			var list []*entityRow
			for _, row := range all {
				if row.message == v.MessageName() && row.from <= v.Version && v.Version <= row.to && (row.kind == kind || row.kind == "any") {
					list = append(list, row)
				}
			}
			frame := v.Frame
			if len(list) == 0 && !bytes.Contains(v.BodyJSON, []byte(`"clusterId"`)) {
				if out, changed, err := r.run(frame, v.Response(), contextOf(&v, 0)); out != nil || changed || err != nil {
					t.Fatalf("%v, %s: changed %v, %v", &v, kind, changed, err)
				}
				continue
			}
			for _, body := range variants(t, &v, list) {
				frame := frameOf(frame, v.BodyAt, body.bytes)
				for keyType := int32(0); keyType < 3; keyType++ {
					if keyType > 0 && !slices.ContainsFunc(list, func(e *entityRow) bool { return e.request }) {
						break
					}
					clusters += checkEntities(t, r, &v, frame, body, list, kind, keyType, seen)
				}
			}
		}
	}
	if *vectorsFile != "" || !testenv.Long() {
		return
	}
	for _, row := range all {
		if seen[row] == 0 && !row.skip && !strings.HasPrefix(row.message, "LeaderChange") && row.message != "AbortedTxn" && row.message != "VotersRecord" && !strings.HasPrefix(row.message, "ConsumerProtocol") {
			t.Errorf("%s %v as %s: never seen", row.message, row.path, row.kind)
		}
	}
	if clusters < 100 {
		t.Errorf("%d cluster ids seen", clusters)
	}
}

func checkEntities(t *testing.T, r *Rewriter, v *vector, frame []byte, body variant, list []*entityRow, kind string, keyType int32, seen map[*entityRow]int) int {
	t.Helper()
	want := decode(t, body.json)
	edits, refused := expected(want, list, kind, keyType, seen)
	out, changed, err := r.run(frame, v.Response(), contextOf(v, keyType))
	if refused {
		var e *fastcodec.Error
		if !errors.Is(err, ErrRefused) || !errors.As(err, &e) || e.Message != v.MessageName() || out != nil {
			t.Fatalf("%v, %s: want it refused, not %v", v, kind, err)
		}
		return 0
	}
	if err != nil || changed != (edits > 0) {
		t.Fatalf("%v, %s: changed %v, %v; want %d changes", v, kind, changed, err, edits)
	}
	if !changed {
		return 0
	}
	if int(binary.BigEndian.Uint32(out)) != len(out)-4 || !bytes.Equal(out[4:v.BodyAt], frame[4:v.BodyAt]) {
		t.Fatalf("%v, %s: size or header", v, kind)
	}
	m := messageAt(t, v.API, v.Response(), v.Version)
	if d := verify.CompareJSON(jsonOf(t, m, out[v.BodyAt:]), want); d != nil {
		t.Fatalf("%s: %s", kind, d)
	}
	if again, err := m.AppendCanonical(nil, out[v.BodyAt:]); err != nil || !bytes.Equal(again, out[v.BodyAt:]) {
		t.Fatalf("%v, %s: a writer would not have written\n%x, but\n%x", v, kind, out[v.BodyAt:], again)
	}
	if kind == "clusterId" {
		return edits
	}
	return 0
}

// variant is a body and its JSON.
type variant struct {
	json, bytes []byte
}

// variants returns a vector's body, and more if the edits depend on a member: the same
// body with relevant values of it.
func variants(t testing.TB, v *vector, list []*entityRow) []variant {
	bodies := []variant{{v.BodyJSON, v.Frame[v.BodyAt:]}}
	m := messageAt(t, v.API, v.Response(), v.Version)
	if v.MessageName() == "BeginQuorumEpochResponse" && v.Version > 0 && !bytes.Contains(v.BodyJSON, []byte(`"nodeEndpoints"`)) {
		// No vector has this entity, except with negative ids.
		text := append(bytes.TrimSuffix(bytes.Clone(v.BodyJSON), []byte("}")), `,"nodeEndpoints":[{"nodeId":1,"host":"h","port":9}]}`...)
		body, err := m.AppendFromJSON(nil, text)
		if err != nil {
			t.Fatal(err)
		}
		bodies = append(bodies, variant{text, body})
	}
	if text := bytes.ReplaceAll(v.BodyJSON, []byte(`"sinkTopic":""`), []byte(`"sinkTopic":"t"`)); len(text) > len(v.BodyJSON) {
		// No vector has a legal name in one of these fields.
		body, err := m.AppendFromJSON(nil, text)
		if err != nil {
			t.Fatal(err)
		}
		bodies = append(bodies, variant{text, body})
	}
	for _, row := range list {
		if row.member == "" {
			continue
		}
		for _, pattern := range []string{"3", "4"} {
			for _, text := range []string{"", "*", "1001", "g:h:AAAAAAAAAAAAAAAAAAAAAA:7"} {
				tree := decode(t, v.BodyJSON)
				setMembers(tree, row, pattern, text)
				text, err := json.Marshal(tree)
				if err != nil {
					t.Fatal(err)
				}
				body, err := m.AppendFromJSON(nil, text)
				if err != nil {
					t.Fatalf("%v: %v", v, err)
				}
				bodies = append(bodies, variant{text, body})
			}
		}
	}
	return bodies
}

// setMembers sets the members on which a row depends in all structs of a JSON tree.
func setMembers(v any, row *entityRow, pattern, text string) {
	switch v := v.(type) {
	case map[string]any:
		for k := range v {
			switch k {
			case row.member:
				v[k] = json.Number(row.value)
			case row.acl:
				v[k] = json.Number(pattern)
			case strings.TrimSuffix(row.path[len(row.path)-1], "[]"):
				if _, ok := v[k].(string); ok && text != "" {
					v[k] = text
				}
				if list, ok := v[k].([]any); ok && text != "" {
					for i := range list {
						if _, ok := list[i].(string); ok {
							list[i] = text
						}
					}
				}
			}
			setMembers(v[k], row, pattern, text)
		}
	case []any:
		for i := range v {
			setMembers(v[i], row, pattern, text)
		}
	}
}

// TestPlansOfAllMessages: the compiler supports every message.
func TestPlansOfAllMessages(t *testing.T) {
	r := compiled(t, same(), false)
	for key := range fastcodec.APIKeys() {
		lowest, highest, _ := key.Versions()
		for v := lowest; v <= highest; v++ {
			for _, response := range []bool{false, true} {
				if p, err := r.find(key, v, response); p == nil || err != nil {
					t.Errorf("%v v%d: %v", key, v, err)
				}
			}
		}
	}
}

// TestDataMessages: messages that aren't requests or responses follow the same rules.
func TestDataMessages(t *testing.T) {
	all := entityTable(t)
	addresses, _ := endpointTable(t)
	seen := map[any]int{}
	data, err := conform.Vectors("data")
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range data {
		m, err := schema.ByName(d.Name)
		if err != nil {
			t.Fatal(err)
		}
		check := func(edits Edits, edit func(want any)) {
			t.Helper()
			run := newRunner(t, compiled(t, edits, false), m.API, d.Version)
			out, err := run.rewrite(d.Bytes)
			if err != nil {
				t.Fatalf("%s v%d: %v", d.Name, d.Version, err)
			}
			want := decode(t, d.BodyJSON)
			edit(want)
			if d := verify.CompareJSON(jsonOf(t, run.m, out), want); d != nil {
				t.Fatalf("%s: %v", m.Name, d)
			}
		}
		for kind, k := range kinds {
			var list []*entityRow
			counts := map[*entityRow]int{}
			for _, row := range all {
				if row.message == d.Name && row.kind == kind && row.from <= d.Version && d.Version <= row.to {
					list = append(list, row)
				}
			}
			check(k.edits, func(want any) { expected(want, list, kind, 0, counts) })
			for row, n := range counts {
				seen[row] += n
			}
		}
		check(readdressed, func(want any) {
			for _, row := range addresses {
				if row.message == d.Name {
					seen[row] += row.walk(t, want, row.path, nil)
				}
			}
		})
	}
	for _, row := range all {
		switch row.message {
		case "ConsumerProtocolAssignment", "ConsumerProtocolSubscription", "LeaderChangeMessage", "VotersRecord":
			if seen[row] == 0 {
				t.Errorf("%s %v: never seen", row.message, row.path)
			}
		}
	}
	for _, row := range addresses {
		if row.message == "VotersRecord" && seen[row] == 0 {
			t.Errorf("%s %v: never seen", row.message, row.path)
		}
	}
}
