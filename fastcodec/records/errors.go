package records

import (
	"encoding/binary"
	"errors"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Errors of this package. Input that ends too early, malformed varints, illegal nulls and
// impossible counts are errors of package fastcodec. Test with errors.Is.
var (
	// ErrBatchSize means that the size of a batch is less than its header needs.
	ErrBatchSize = errors.New("invalid batch size")
	// ErrMagic means that the magic isn't 0, 1 or 2, or lacks a field to be changed.
	ErrMagic = errors.New("unsupported magic")
	// ErrCRC means that the checksum doesn't match the bytes.
	ErrCRC = errors.New("wrong checksum")
	// ErrCodec means codec 5 to 7, or zstd in magic 0 or 1.
	ErrCodec = errors.New("unsupported codec")
	// ErrCompressed means that decompression failed. The codec's error is wrapped, too.
	ErrCompressed = errors.New("malformed compressed data")
	// ErrLimit means that a compressed batch exceeds a limit of the Reader or Mapper.
	ErrLimit = errors.New("limit exceeded")
	// ErrRecordCount means that the batch claims a negative number of records.
	ErrRecordCount = errors.New("negative record count")
	// ErrRecordSize means that the fields of a record don't match its length.
	ErrRecordSize = errors.New("record length doesn't match its fields")
	// ErrTrailing means that bytes follow the last record of a batch.
	ErrTrailing = errors.New("bytes after the last record")
	// ErrWrapper means that a compressed message of magic 0 or 1 holds no messages, or
	// impossible ones: compressed, of another magic, or with too large an offset.
	ErrWrapper = errors.New("invalid compressed message")
	// ErrTooLarge means that a batch to be written would exceed 2^31-1 bytes, records or
	// offsets.
	ErrTooLarge = errors.New("too large for a batch")
)

// Error says where in a batch an error is.
type Error struct {
	BaseOffset   int64 // of the batch
	Record       int   // index of the record in the batch, or -1
	Position     int   // of the byte in the batch
	Decompressed bool  // Position counts in the decompressed records instead
	Err          error // an error of this package, of fastcodec, or that of Edit.Fail
	Cause        error // the codec's error if Err is ErrCompressed, else nil

	field, detail string // what Err is about; each # in detail is the next of the numbers
	numbers       [2]int64
	code          fastcodec.ErrorCode // a broker's answer, if the error is from OpenProduced
}

// newError returns an Error. It copies the numbers, so that an Error is one allocation.
func newError(baseOffset int64, record, position int, err error, detail string, numbers []int64) *Error {
	e := &Error{BaseOffset: baseOffset, Record: record, Position: position, Err: err, detail: detail}
	copy(e.numbers[:], numbers)
	return e
}

// headerError returns an error in the header of the batch at the start of b.
func headerError(b []byte, position int, err error, detail string, numbers ...int64) *Error {
	baseOffset := int64(0)
	if len(b) >= 8 {
		baseOffset = int64(binary.BigEndian.Uint64(b))
	}
	return newError(baseOffset, -1, position, err, detail, numbers)
}

// Error returns one line:
//
//	batch at offset 9000: record 3: short input: key length 500 exceeds the 20 remaining bytes (byte 117)
//	batch at offset 9000: malformed compressed data (byte 61): gzip: malformed header
func (e *Error) Error() string {
	b := make([]byte, 0, 128)
	b = append(b, "batch at offset "...)
	b = strconv.AppendInt(b, e.BaseOffset, 10)
	if e.Record >= 0 {
		b = append(b, ": record "...)
		b = strconv.AppendInt(b, int64(e.Record), 10)
	}
	b = append(b, ": "...)
	b = append(b, e.Err.Error()...)
	if e.field != "" || e.detail != "" {
		b = append(b, ": "...)
	}
	b = append(b, e.field...)
	if e.field != "" && e.detail != "" {
		b = append(b, ' ')
	}
	numbers := e.numbers[:]
	for _, c := range []byte(e.detail) {
		if c != '#' {
			b = append(b, c)
			continue
		}
		b = strconv.AppendInt(b, numbers[0], 10)
		numbers = numbers[1:]
	}
	b = append(b, " ("...)
	if e.Decompressed {
		b = append(b, "decompressed "...)
	}
	b = append(b, "byte "...)
	b = strconv.AppendInt(b, int64(e.Position), 10)
	b = append(b, ')')
	if e.Cause != nil {
		b = append(b, ": "...)
		b = append(b, e.Cause.Error()...)
	}
	if e.code != fastcodec.CodeNone {
		b = append(b, ": "...)
		b = append(b, e.code.String()...)
	}
	return string(b)
}

// Unwrap returns Err, and Cause if there is one. An error of [Reader.OpenProduced] also wraps
// a [fastcodec.CodeError].
func (e *Error) Unwrap() []error {
	errs := []error{e.Err}
	if e.Cause != nil {
		errs = append(errs, e.Cause)
	}
	if e.code != fastcodec.CodeNone {
		errs = append(errs, e.code.Err())
	}
	return errs
}
