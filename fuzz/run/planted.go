package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/sys/cpu"
)

// bug is a wrong version of a line of the codec, and the target that has to find it.
type bug struct {
	name, file, right, wrong string
	target                   target
}

var bugs = []bug{
	{"a uvarint of 33 bits is accepted", "fastcodec/varint.go",
		"b[4] < 0x10", "b[4] < 0x20", target{"./fuzz/wire", "FuzzUvarint"}},
	{"the uvarint 2^21 is written in three bytes", "fastcodec/varint.go",
		"v < 1<<21", "v <= 1<<21", target{"./fuzz/wire", "FuzzAppend"}},
	{"a compact length of four bytes is one too large", "fastcodec/wire.go",
		"v - 0x204081", "v - 0x204080", target{"./fuzz/wire", "FuzzConsume"}},
	{"a tagged field may end after its section", "fastcodec/tags.go",
		"len(b)-at-n-m", "len(b)-at-n", target{"./fuzz/wire", "FuzzTagsAgainstModel"}},
	{"the size patch loses its upper half", "fastcodec/frame.go",
		"PutUint32(dst[start:], uint32(size))", "PutUint16(dst[start+2:], uint16(size))", target{"./fuzz/wire", "FuzzEncoder"}},
	{"a record varint of three bytes loses a bit", "fastcodec/records/next.go",
		"uint64(b[i])<<14", "uint64(b[i]&0x3f)<<14", target{"./fuzz/records", "FuzzRecordVarints"}},
	{"assembly writes the length 64 as 0", "internal/unsafeio/vector/record_amd64.s",
		"CMPL    CX, $64", "CMPL    CX, $65", target{"./fuzz/records", "FuzzVectorRecords"}},
}

var finding = regexp.MustCompile(`failure while testing seed corpus entry|Failing input written`)

// findPlanted fails unless fuzzing finds each of the bugs.
func findPlanted(work string) error {
	for i, b := range bugs {
		if filepath.Ext(b.file) == ".s" && !cpu.X86.HasAVX2 {
			fmt.Printf("%-22s SKIPPED: this processor has no AVX2\n", b.target.name)
			continue
		}
		output, err := b.fuzz(filepath.Join(work, fmt.Sprint(i)))
		if !finding.MatchString(output) {
			return errors.Join(fmt.Errorf("%s did not find that %s\n%s", b.target.name, b.name, output), err)
		}
		fmt.Printf("%-22s found that %s\n", b.target.name, b.name)
	}
	return nil
}

// fuzz runs the bug's target on a codec that has the bug. It writes only below dir.
func (b bug) fuzz(dir string) (output string, err error) {
	source, err := os.ReadFile(b.file)
	if err != nil {
		return "", err
	}
	if n := strings.Count(string(source), b.right); n != 1 {
		return "", fmt.Errorf("%s has %q %d times, want once", b.file, b.right, n)
	}
	err = os.CopyFS(filepath.Join(dir, "testdata"), os.DirFS(filepath.Join(b.target.dir, "testdata")))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	wrongFile, overlayFile := filepath.Join(dir, filepath.Base(b.file)), filepath.Join(dir, "overlay.json")
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {b.file: wrongFile}})
	err = errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(overlayFile, overlay, 0o644),
		os.WriteFile(wrongFile, []byte(strings.Replace(string(source), b.right, b.wrong, 1)), 0o644))
	if err != nil {
		return "", err
	}
	program, err := b.target.build(dir, "-overlay", overlayFile)
	if err != nil {
		return "", err
	}
	return b.target.fuzz(program, dir, filepath.Join(dir, "cache"))
}
