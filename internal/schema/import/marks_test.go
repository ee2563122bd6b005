package main

import (
	"reflect"
	"strings"
	"testing"
)

func TestMarksReadTheSameWithCRLF(t *testing.T) {
	if !reflect.DeepEqual(readMarks(strings.ReplaceAll(marksTable, "\n", "\r\n")), readMarks(marksTable)) {
		t.Error("marks.tsv differs")
	}
}
