package all_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

func TestReusedStructEqualsFreshOneAfterAnySteps(t *testing.T) {
	for i, m := range everyLayout(t) {
		steps := make([]byte, 80)
		rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(steps)
		reuse(t, m, uint64(i), steps)
	}
}

// FuzzReuse applies steps to one struct, and compares it with fresh ones after each.
func FuzzReuse(f *testing.F) {
	messages, err := kafkas()
	if err != nil {
		f.Fatal(err)
	}
	for i := 0; i < len(messages); i += 29 {
		f.Add(uint16(i), uint64(i), []byte{0, 3, 0, 2, 5, 6, 3, 6, 7, 1, 4, 0})
	}
	f.Fuzz(func(t *testing.T, which uint16, seed uint64, steps []byte) {
		reuse(t, messages[int(which)%len(messages)], seed, steps[:min(len(steps), 200)])
	})
}

// reuser is a program that keeps one struct.
type reuser struct {
	*conform.Message
	t        *testing.T
	r        *rand.Rand
	view     fastcodec.Message
	bodies   [][]byte           // few, so that topics recur
	data     reflect.Value      // a pointer to the struct
	assigned []reflect.Value    // the program's slices and pointers since the last refill
	kept     [][2]reflect.Value // what the program keeps, and what that must equal
}

func reuse(t *testing.T, m *conform.Message, seed uint64, steps []byte) {
	u := &reuser{Message: m, t: t, r: rand.New(rand.NewPCG(seed, 0)), view: m.New().View}
	u.data = u.fresh()
	for range 4 {
		v := m.Naive.Random(u.r, false)
		u.bodies = append(u.bodies, m.Naive.Write(&v, nil))
	}
	// Each step returns a fresh struct with the right result.
	kinds := []func() reflect.Value{u.copy, u.borrow, u.reset, u.edit, u.edit, u.add, u.addParsed, u.assignStruct}
	for i, step := range steps {
		want := kinds[int(step)%len(kinds)]()
		if !sameFields(u.data, want) || u.write(u.data) != u.write(want) {
			t.Fatalf("%v, seed %d, steps %v:\ngot  %+v\nwant %+v", m, seed, steps[:i+1], u.data, want)
		}
	}
	for _, k := range u.kept {
		if !sameFields(k[0], k[1]) {
			t.Fatalf("%v, seed %d, steps %v: the program's %+v has become %+v", m, seed, steps, k[1], k[0])
		}
	}
}

func invoke(v reflect.Value, method string, args ...reflect.Value) []reflect.Value {
	return v.MethodByName(method).Call(args)
}

func (u *reuser) fresh() reflect.Value { return reflect.ValueOf(u.New().Data) }

func (u *reuser) write(data reflect.Value) string {
	b, err := data.Interface().(fastcodec.Appender).AppendTo(nil, u.Version)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// parse parses a body, and returns it as a fresh struct.
func (u *reuser) parse() reflect.Value {
	body, want := bytes.Clone(u.bodies[u.r.IntN(len(u.bodies))]), u.fresh()
	if err := u.view.Parse(body, u.Version); err != nil {
		u.t.Fatal(err)
	}
	invoke(reflect.ValueOf(u.view), "CopyTo", want)
	return want
}

// takeBack notes that the assigned slices must not change from now on.
func (u *reuser) takeBack() {
	for _, v := range u.assigned {
		u.kept = append(u.kept, [2]reflect.Value{v, shallowCopy(v)})
	}
	u.assigned = nil
}

func (u *reuser) copy() reflect.Value {
	u.takeBack()
	want := u.parse()
	invoke(reflect.ValueOf(u.view), "CopyTo", u.data)
	clear(u.view.Body())
	return want
}

func (u *reuser) borrow() reflect.Value {
	u.takeBack()
	want := u.parse()
	invoke(reflect.ValueOf(u.view), "BorrowTo", u.data)
	u.assigned = append(u.assigned, reflect.ValueOf(u.view.Body()))
	return want
}

func (u *reuser) reset() reflect.Value {
	u.takeBack()
	invoke(u.data, "Reset")
	return u.fresh()
}

// assignStruct refills a copy of the struct, which must leave the original alone.
func (u *reuser) assignStruct() reflect.Value {
	original, want := u.data, deepCopy(u.data, nil)
	u.data = shallowCopy(original)
	u.parse()
	invoke(reflect.ValueOf(u.view), "CopyTo", u.data)
	u.data = shallowCopy(original)
	invoke(u.data, "Reset")
	u.data = original
	return want
}

func (u *reuser) edit() reflect.Value {
	u.editValue(u.data.Elem())
	return deepCopy(u.data, nil)
}

func (u *reuser) editValue(v reflect.Value) {
	switch {
	case !v.CanSet():
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			u.editValue(field)
		}
	case u.r.IntN(5) == 0:
		v.Set(deepCopy(v, &u.assigned))
	case v.Kind() == reflect.Pointer:
		u.editValue(v.Elem())
	case v.Kind() == reflect.Slice && v.Len() > 0 && v.Type() != reflect.TypeFor[[]byte]():
		n, i := v.Len(), u.r.IntN(v.Len())
		u.editValue(v.Index(i))
		switch u.r.IntN(5) {
		case 0: // filter, which leaves the last element twice in the array
			v.Set(reflect.AppendSlice(v.Slice(0, i), v.Slice(i+1, n)))
		case 1:
			u.r.Shuffle(n, reflect.Swapper(v.Interface()))
		case 2:
			v.Set(reflect.Append(v, deepCopy(v.Index(i), &u.assigned)))
		case 3:
			v.SetLen(i)
		}
	}
}

func (u *reuser) add() reflect.Value {
	want, add := deepCopy(u.data, nil), u.data.MethodByName("AddPartition")
	for n := u.r.Int32N(12); n > 0 && add.IsValid(); n-- {
		var args []reflect.Value
		for in := range add.Type().Ins() {
			args = append(args, map[reflect.Kind]reflect.Value{
				reflect.Slice:  reflect.ValueOf(fmt.Append(nil, n/7)),
				reflect.Struct: reflect.ValueOf(fastcodec.UUID{Lo: uint64(n / 7)}),
				reflect.Int32:  reflect.ValueOf(n),
			}[in.Kind()])
		}
		add.Call(args)
		invoke(want, "AddPartition", args...)
	}
	return want
}

// addParsed adds all partitions of a message. The right result is made by appends.
func (u *reuser) addParsed() reflect.Value {
	want, add := deepCopy(u.data, nil), u.data.MethodByName("AddPartitionOf")
	if !add.IsValid() {
		return want
	}
	outer, inner := partitionFields(want.Type().Elem(), add.Type().Out(0).Elem())
	topics := want.Elem().Field(outer)
	for _, from := range u.parse().Elem().Field(outer).Seq2() {
		var found []reflect.Value
		for _, to := range topics.Seq2() {
			if !slices.ContainsFunc([]string{"Topic", "TopicID"}, func(f string) bool { return !sameFields(from.FieldByName(f), to.FieldByName(f)) }) {
				found = append(found, to.Field(inner))
			}
		}
		switch {
		case len(found) > 1:
			return deepCopy(u.data, nil) // the program has named a topic twice; either would be right
		case len(found) == 1:
			found[0].Set(reflect.AppendSlice(found[0], from.Field(inner)))
		case from.Field(inner).Len() > 0:
			topics.Set(reflect.Append(topics, from))
		}
	}
	for p := range invoke(reflect.ValueOf(u.view), "Partitions")[0].Seq() {
		add.Call([]reflect.Value{p})
	}
	return want
}

// partitionFields returns the indexes of a message's topics, and of their partitions.
func partitionFields(message, partition reflect.Type) (outer, inner int) {
	for f := range message.Fields() {
		if f.Type.Kind() != reflect.Slice || f.Type.Elem().Kind() != reflect.Struct {
			continue
		}
		for g := range f.Type.Elem().Fields() {
			if g.Type == reflect.SliceOf(partition) {
				return f.Index[0], g.Index[0]
			}
		}
	}
	panic(message.String() + " has no partitions")
}

// shallowCopy copies the elements of a slice, or what a pointer points to.
func shallowCopy(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Slice {
		return reflect.AppendSlice(v.Slice3(0, 0, 0), v)
	}
	c := reflect.New(v.Type().Elem())
	c.Elem().Set(v.Elem())
	return c
}

// deepCopy copies the exported part of v, and adds the new slices and pointers to made.
func deepCopy(v reflect.Value, made *[]reflect.Value) (c reflect.Value) {
	switch {
	case v.Kind() == reflect.Struct:
		c = reflect.New(v.Type()).Elem()
		for i := range v.NumField() {
			if c.Field(i).CanSet() {
				c.Field(i).Set(deepCopy(v.Field(i), made))
			}
		}
		return c
	case v.Kind() == reflect.Pointer && !v.IsNil():
		c = deepCopy(v.Elem(), made).Addr()
	case v.Kind() == reflect.Slice && !v.IsNil():
		c = shallowCopy(v)
		for i := range v.Len() {
			c.Index(i).Set(deepCopy(v.Index(i), made))
		}
	default:
		return v
	}
	if made != nil {
		*made = append(*made, c)
	}
	return c
}

// sameFields compares exported fields. A nil slice equals an empty one.
func sameFields(a, b reflect.Value) bool {
	same := true
	switch {
	case !a.IsValid() || !b.IsValid():
		return a.IsValid() == b.IsValid()
	case a.Kind() == reflect.Pointer:
		return sameFields(a.Elem(), b.Elem())
	case a.Kind() == reflect.Struct:
		for i := range a.NumField() {
			same = same && (!a.Field(i).CanInterface() || sameFields(a.Field(i), b.Field(i)))
		}
	case a.Kind() == reflect.Slice:
		same = a.Len() == b.Len()
		for i := range a.Len() {
			same = same && sameFields(a.Index(i), b.Index(i))
		}
	default:
		return a.Equal(b) || !a.Equal(a) && !b.Equal(b) // NaN
	}
	return same
}

func TestResetOfAnyMessageAllocatesNothing(t *testing.T) {
	messages, err := kafkas()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range messages {
		c, v := m.New(), m.Naive.Full()
		if err := c.View.Parse(m.Naive.Write(&v, nil), m.Version); err != nil {
			t.Fatal(err)
		}
		if n := testing.AllocsPerRun(2, func() { c.Copy(); c.Data.(interface{ Reset() }).Reset() }); n > 0 && !buildAllocates {
			t.Errorf("%v: %v allocations", m, n)
		}
	}
}
