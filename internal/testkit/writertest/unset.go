package writertest

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// CompareUnset checks that unset fields write what the library's constructors write, at every
// version. It does so for the message alone, and then with one element at each nested struct.
func (w *Writer) CompareUnset(t *testing.T) {
	own := reflect.ValueOf(w.own).Elem()
	own.SetZero()
	data := reflect.New(w.data)
	data.Elem().Set(w.defaults[w.data])
	lowest, highest, _ := w.own.APIKey().Versions()
	w.eachStruct(own, data.Elem(), "", func(path string) {
		written := false
		for version := lowest; version <= highest; version++ {
			want, wantErr := data.Interface().(fastcodec.Appender).AppendTo(nil, version)
			got, err := w.own.AppendTo(nil, version)
			if !bytes.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
				t.Errorf("%s%s v%d:\n got %x, %v\nwant %x, %v", w.own.APIKey(), path, version, got, err, want, wantErr)
			}
			written = written || err == nil
		}
		if !written {
			t.Errorf("%s%s can't be written at any version", w.own.APIKey(), path)
		}
	})
}

// eachStruct calls f, and again for each struct below own and data, while both have that struct.
func (w *Writer) eachStruct(own, data reflect.Value, path string, f func(path string)) {
	f(path)
	for field, value := range own.Fields() {
		names, _ := tagOf(field)
		for _, name := range names {
			other := data.FieldByName(name)
			before := reflect.ValueOf(other.Interface())
			switch t := other.Type(); {
			case w.defaults[t].IsValid():
				w.eachStruct(value, other, path+"."+name, f)
			case (t.Kind() == reflect.Slice || t.Kind() == reflect.Pointer) && w.defaults[t.Elem()].IsValid():
				element := onlyElement(other)
				element.Set(w.defaults[t.Elem()])
				w.eachStruct(onlyElement(value), element, path+"."+name, f)
			}
			value.SetZero()
			other.Set(before)
		}
	}
}

// onlyElement gives a slice or pointer one zero element, and returns that.
func onlyElement(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		return v.Elem()
	}
	v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	return v.Index(0)
}
