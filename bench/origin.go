package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/bench/result"
)

// originTopic, followed by the name of a benchmark, is the topic of the note that says at which
// commit and on which machine it was measured. The parts of the page can be of different ages.
const originTopic = "Origin of "

var (
	workName  = regexp.MustCompile(`(?m)^(?:Benchmark(\w+)|# (Build): )`)
	processor = regexp.MustCompile(`(?m)^(?:cpu|model name\s*): (.+)`)
)

// addOrigins adds a note for each benchmark in the fresh results.
func (r *runner) addOrigins(fresh string) error {
	commit, err := result.Checkout(r.root)
	if err != nil {
		return err
	}
	info, _ := os.ReadFile("/proc/cpuinfo") // elsewhere, only go test names the processor
	name := "unknown processor"
	if m := processor.FindStringSubmatch(r.raw.String() + string(info)); m != nil {
		name = m[1]
	}
	machine := fmt.Sprintf("%s, %d CPUs, %s/%s, %s", name, runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, runtime.Version())
	for _, work := range worksIn(fresh) {
		r.addNote(originTopic+work, "commit %s; %s; `-rounds %d -time %v`", commit, machine, r.rounds, r.time)
	}
	return nil
}

// worksIn returns the names of the benchmarks in raw results.
func worksIn(raw string) (works []string) {
	for _, m := range workName.FindAllStringSubmatch(raw, -1) {
		if work := m[1] + m[2]; !slices.Contains(works, work) {
			works = append(works, work)
		}
	}
	return works
}

// sections has the titles of the page's sections, each with its benchmarks.
var sections = [][2]string{
	{"go test -bench .", "ParseMessage EncodeMessage ParseLengths EncodeLengths AnswerParallel HeartbeatParallel TopicNamesParallel EncodeGenerated RelayExchange"},
	{"Messages", "Read NewValues Encoder Write Edit Forward Rewrite Reader"},
	{"Varints and compact lengths", "UvarintConsume CompactLengthConsume UvarintAppend UvarintAppendAtEightPlaces"},
	{"Whole jobs", "Answer Request Job"},
	{"Other codecs and languages", "Languages"},
	{"Records", "Records CRC Stored"},
	{"Compressed batches", "Batches Sizes"},
	{"Build time and size", "Build"},
	{"Whole servers", "Server Heap"},
	{"Whole relays", "Relay"},
	{"The proxy", "Broker"},
}

// titlesOf returns the sections that have the given benchmarks. Of a section that has others too, it names them.
func titlesOf(works []string) string {
	var titles []string
	for _, section := range sections {
		title, all := section[0], strings.Fields(section[1])
		some := slices.DeleteFunc(slices.Clone(all), func(work string) bool { return !slices.Contains(works, work) })
		if len(some) == len(all) {
			titles = append(titles, title)
		} else if len(some) > 0 {
			titles = append(titles, title+" (`"+strings.Join(some, "`, `")+"`)")
		}
	}
	return strings.Join(titles, "; ")
}

// origins returns a table of the sections, with one row for those of the same origin. What all
// origins have in common, such as the machine, stands once above it.
func (r *results) origins() string {
	var texts, common []string
	works := map[string][]string{}
	for _, n := range r.notes {
		work, ok := strings.CutPrefix(n.topic, originTopic)
		if !ok {
			continue
		}
		parts := strings.Split(n.text, "; ")
		if texts == nil {
			common = slices.Clone(parts)
		}
		common = slices.DeleteFunc(common, func(part string) bool { return !slices.Contains(parts, part) })
		if works[n.text] == nil {
			texts = append(texts, n.text)
		}
		works[n.text] = append(works[n.text], work)
	}
	var paragraphs []string
	if len(common) > 0 {
		paragraphs = append(paragraphs, "All were measured with "+strings.Join(common, "; ")+".")
	}
	if len(texts) > 1 {
		table := "| sections | measured at |\n|---|---|"
		for _, text := range texts {
			own := slices.DeleteFunc(strings.Split(text, "; "), func(part string) bool { return slices.Contains(common, part) })
			table += fmt.Sprintf("\n| %s | %s |", titlesOf(works[text]), strings.Join(own, "; "))
		}
		paragraphs = append(paragraphs, table)
	}
	return strings.Join(paragraphs, "\n\n")
}
