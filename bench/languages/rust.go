package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// A crate is a codec in Rust.
type crate struct {
	name     string
	file     func(message string) string // returns the path of a message's source in the crate
	versions func(message string) string // returns a pattern for its lowest and highest version there
	// parsesRecords is set if decoding a message also decodes its record batches. That is other
	// work, so those messages are left out.
	parsesRecords bool
}

var (
	kafkaProtocol = crate{
		name: "kafka-protocol",
		file: func(m string) string { return "src/messages/" + snake(m) + ".rs" },
		versions: func(m string) string {
			return `impl Message for ` + m + ` \{\s+const VERSIONS: VersionRange = VersionRange \{ min: (\d+), max: (\d+) \}`
		},
	}
	krabka = crate{
		name:          "krabka-protocol",
		file:          func(m string) string { return "generated/" + m + ".borrowed.rs" },
		versions:      func(string) string { return `MIN_VERSION: i16 = (\d+);\s+pub const MAX_VERSION: i16 = (\d+);` },
		parsesRecords: true,
	}
)

// buildRust builds the worker for a crate and returns its command. It builds a copy of the
// source, so that another checkout finds the worker up to date.
func (b *builder) buildRust(c crate) ([]string, error) {
	dir := filepath.Join(b.dir, c.name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	for _, name := range []string{"Cargo.toml", "Cargo.lock", "main.rs", "kafka_protocol.rs", "krabka.rs"} {
		text, err := os.ReadFile(filepath.Join(b.source, "rust", name))
		if err != nil {
			return nil, err
		}
		if err := replace(filepath.Join(dir, name), string(text)); err != nil {
			return nil, err
		}
	}
	cargo := func(args ...string) ([]byte, error) {
		return b.run("cargo", append(args, "--quiet", "--locked", "--features", c.name, "--manifest-path", filepath.Join(dir, "Cargo.toml"))...)
	}
	text, err := cargo("metadata", "--format-version", "1")
	if err != nil {
		return nil, err
	}
	var found struct {
		Packages []struct {
			Name string
			Path string `json:"manifest_path"`
		}
	}
	if err := json.Unmarshal(text, &found); err != nil {
		return nil, err
	}
	for _, p := range found.Packages {
		if p.Name == c.name {
			if err := replace(filepath.Join(dir, "reads.rs"), c.generate(filepath.Dir(p.Path), b.messages)); err != nil {
				return nil, err
			}
		}
	}
	target := filepath.Join(dir, "target")
	_, err = cargo("build", "--release", "--target-dir", target)
	return []string{filepath.Join(target, "release", "worker"), b.frames}, err
}

// generate returns the readers of the messages that the crate has. dir has its source.
func (c crate) generate(dir string, messages []message) string {
	var cases, readers strings.Builder
	for _, m := range messages {
		text, err := os.ReadFile(filepath.Join(dir, c.file(m.Name)))
		source := string(text)
		if err != nil || !c.has(source, m) || c.parsesRecords && hasRecords(m.Root) {
			continue
		}
		d := rustDialect
		d.field = func(f *schema.Field) string { return "&%s." + rustName(source, f) }
		fmt.Fprintf(&cases, "%q => job(b, %d, %s),\n", m.name(), m.version, m.function())
		fmt.Fprintf(&readers, "fn %s(m: &%s::%s) -> u64 {\nlet mut s = 0u64;\n%ss\n}\n", m.function(), snake(m.Name), m.Name, d.read(m.Root, m.version, "m"))
	}
	return fmt.Sprintf("fn find(message: &str, b: Vec<u8>) -> Job {\nmatch message {\n%s_ => panic!(\"unknown\"),\n}\n}\n%s", &cases, &readers)
}

// has reports whether the source of a message has its version.
func (c crate) has(source string, m message) bool {
	found := regexp.MustCompile(c.versions(m.Name)).FindStringSubmatch(source)
	if found == nil {
		return false
	}
	lowest, _ := strconv.Atoi(found[1])
	highest, _ := strconv.Atoi(found[2])
	return lowest <= int(m.version) && int(m.version) <= highest
}

func hasRecords(s *schema.Struct) bool {
	return slices.ContainsFunc(s.Fields, func(f *schema.Field) bool {
		return f.Type == schema.Records || f.Struct != nil && hasRecords(f.Struct)
	})
}

// rustName returns the name of a field in the source of its message. Rust has some words for
// itself, and Kafka has given fields new names since.
func rustName(source string, f *schema.Field) string {
	name := snake(f.Name)
	for _, other := range []string{"r#" + name, "_" + name, name + "_", snake(f.GoName)} {
		if !strings.Contains(source, "pub "+name+":") {
			name = other
		}
	}
	return name
}
