package records

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

// batchOfValue returns a batch with one record.
func batchOfValue(t *testing.T, value string) []byte {
	var b Builder
	defer b.Release()
	b.Begin(NewBatchHeader())
	b.Append(1, nil, []byte(value))
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Clone(batch)
}

// messageOfValue returns an uncompressed message of magic 1.
func messageOfValue(t *testing.T, value string) []byte {
	var b MessageSetBuilder
	defer b.Release()
	b.Begin(Magic1, 0)
	b.Append(0, 1, nil, []byte(value))
	message, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Clone(message)
}

func valuesOf(r *Reader) (values []string) {
	for r.Next() {
		values = append(values, string(r.Record().Value()))
	}
	return values
}

func TestDamagedValueIsReadOnlyWithIgnoreCRC(t *testing.T) {
	for _, sound := range [][]byte{batchOfValue(t, "pay 100"), messageOfValue(t, "pay 100")} {
		damaged := bytes.Replace(sound, []byte("100"), []byte("900"), 1)
		batch, err := ParseBatch(damaged)
		if err != nil {
			t.Fatal(err)
		}
		for name, c := range map[string]struct {
			open   func(*Reader)
			before []string
		}{
			"Open":      {func(r *Reader) { r.Open(slices.Concat(sound, damaged)) }, []string{"pay 100"}},
			"OpenBatch": {func(r *Reader) { r.OpenBatch(batch) }, nil},
		} {
			var r Reader
			c.open(&r)
			if got := valuesOf(&r); !slices.Equal(got, c.before) || !errors.Is(r.Err(), ErrCRC) {
				t.Errorf("%s, magic %d: read %q, %v", name, batch.Magic(), got, r.Err())
			}
			c.open(&r)
			if n := r.Skip(9); n != len(c.before) || !errors.Is(r.Err(), ErrCRC) {
				t.Errorf("%s, magic %d: skipped %d, %v", name, batch.Magic(), n, r.Err())
			}
			r.IgnoreCRC = true
			c.open(&r)
			if got := valuesOf(&r); !slices.Equal(got, append(c.before, "pay 900")) || r.Err() != nil {
				t.Errorf("%s, magic %d, with IgnoreCRC: read %q, %v", name, batch.Magic(), got, r.Err())
			}
			if err := r.OpenChecked(batch); !errors.Is(err, ErrCRC) {
				t.Errorf("OpenChecked with IgnoreCRC: %v", err)
			}
		}
	}
}

func TestDamageDoesNotHideABatchAsAControlBatch(t *testing.T) {
	field := batchOfValue(t, "pay 100")
	field[atAttributes+1] |= byte(ControlBit)
	var r Reader
	r.Open(field)
	if got := valuesOf(&r); got != nil || !errors.Is(r.Err(), ErrCRC) {
		t.Errorf("read %q, %v", got, r.Err())
	}
}

// Damage after OpenProduced shows whether Next computes the checksums again.
func TestProducedRecordsAreVerifiedOnce(t *testing.T) {
	for version, field := range map[int16][]byte{
		2: slices.Concat(messageOfValue(t, "a"), messageOfValue(t, "pay 100")),
		9: batchOfValue(t, "pay 100"),
	} {
		var r Reader
		if err := r.OpenProduced(field, version); err != nil {
			t.Fatal(err)
		}
		copy(field[bytes.Index(field, []byte("100")):], "900")
		if got := valuesOf(&r); !slices.Contains(got, "pay 900") || r.Err() != nil {
			t.Errorf("v%d: read %q, %v", version, got, r.Err())
		}
		r.Open(field)
		if valuesOf(&r); !errors.Is(r.Err(), ErrCRC) {
			t.Errorf("v%d: the next Open ends with %v", version, r.Err())
		}
	}
}

// Otherwise damage could hide a record from a mask, and a client that ignores checksums would read it.
func TestMapperShowsNoRecordOfADamagedBatch(t *testing.T) {
	asControl := batchOfValue(t, "pay 100")
	asControl[atAttributes+1] |= byte(ControlBit)
	for name, field := range map[string][]byte{
		"batch":       bytes.Replace(batchOfValue(t, "pay 100"), []byte("pay"), []byte("say"), 1),
		"message":     bytes.Replace(messageOfValue(t, "pay 100"), []byte("pay"), []byte("say"), 1),
		"control bit": asControl,
	} {
		var m Mapper
		out, _, err := m.Map(nil, field, func(r Record, _ *Edit) bool {
			t.Errorf("%s: the function sees %q", name, r.Value())
			return true
		})
		if out != nil || !errors.Is(err, ErrCRC) {
			t.Errorf("%s: %d bytes, %v", name, len(out), err)
		}
	}
}
