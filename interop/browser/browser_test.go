// Package browser has tests of the pages of "kafkawire page" in a real browser. They are
// skipped if there is no Chromium.
package browser

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/page"
)

var (
	browser context.Context // nil without Chromium
	atlas   string          // folder
)

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "atlas")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	atlas = dir
	if out, err := exec.Command("make", "-C", "../..", "atlas", "ATLAS="+dir).CombinedOutput(); err != nil {
		panic(string(out))
	}
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		path, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		// Chromium has no sandbox for root, and shows nothing but our own pages.
		options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox)
		allocator, cancel := chromedp.NewExecAllocator(context.Background(), options...)
		defer cancel()
		browser, _ = chromedp.NewContext(allocator)
		defer chromedp.Cancel(browser)
		break
	}
	return m.Run()
}

// tab is a page in the browser.
type tab struct {
	*testing.T
	ctx context.Context
}

// open opens a tab. The test fails if a page writes to the console, as for any error.
func open(t *testing.T, width int64, theme string) *tab {
	t.Helper()
	if browser == nil {
		t.Skip("no Chromium; install the package chromium")
	}
	ctx, cancel := chromedp.NewContext(browser)
	ctx, stop := context.WithTimeout(ctx, 2*time.Minute)
	b := &tab{t, ctx}
	if err := chromedp.Listen(ctx, func(event any) {
		if text := fmt.Sprintf("%T", event); strings.Contains(text, "ConsoleAPICalled") || strings.Contains(text, "ExceptionThrown") || strings.Contains(text, "EntryAdded") {
			t.Errorf("console: %+v", event)
		}
	}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = chromedp.Cancel(ctx)
		stop()
		cancel()
	})
	_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}}})
	if err != nil {
		t.Fatal(err)
	}
	var options []chromedp.EmulateViewportOption
	if width < 500 {
		options = append(options, chromedp.EmulateMobile, chromedp.EmulateTouch)
	}
	b.do(chromedp.EmulateViewport(width, 900, options...))
	return b
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		b.Fatal(err)
	}
}

// visit loads a page of the atlas, such as "Fetch.html#v=12".
func (b *tab) visit(link string) {
	b.Helper()
	// Else a link to another state would not load the page again.
	b.do(chromedp.Navigate("about:blank"), chromedp.Navigate("file://"+filepath.Join(atlas, link)))
}

// eval returns the value of an expression in the page.
func eval[T any](b *tab, expression string) T {
	b.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		b.Fatalf("%s: %v", expression, err)
	}
	return value
}

// center returns the middle of the first part of an element, which it scrolls into view.
func (b *tab) center(element string) (x, y float64) {
	b.Helper()
	p := eval[[]float64](b, `(() => { const e = `+element+`; e.scrollIntoView({block: "center"});
		const r = e.getClientRects()[0], frame = e.ownerDocument.defaultView.frameElement?.getBoundingClientRect();
		return [r.x + r.width / 2 + (frame?.x ?? 0), r.y + r.height / 2 + (frame?.y ?? 0)];
	})()`)
	return p[0], p[1]
}

// lit is what the page shows of the field that is pointed at or picked.
type lit struct {
	Row    string // name in the tree
	At     string // offset in the tree
	Detail string
	Bytes  string // in hex
}

func (b *tab) lit() lit {
	b.Helper()
	return eval[lit](b, `({
		Row: document.querySelector(".row.lit code")?.textContent ?? "",
		At: document.querySelector(".row.lit .at")?.textContent ?? "",
		Detail: Array.from(document.querySelectorAll(".detail"), e => e.textContent).join(""),
		Bytes: Array.from(document.querySelectorAll("span.lit"), e => e.textContent).join(" "),
	})`)
}

// TestPointing: pointing at a field lights its bytes, and the other way round.
func TestPointing(t *testing.T) {
	for _, test := range []struct{ page, name, at, bytes string }{
		{"DescribeQuorum.html#bytes=smallest", "ReplicaDirectoryId", "002b", strings.Repeat("00 ", 15) + "00"},
		{"Fetch.html#bytes=smallest&v=4", "PartitionMaxBytes", "0035", "00 00 00 00"},
		{"Metadata.html#bytes=smallest&v=13", "Host", "0012", "01"},
		{"records.html", "Key", "0041", "10 6f 72 64 65 72 2d 31 37"},
	} {
		t.Run(test.page, func(t *testing.T) {
			b := open(t, 1280, "light")
			b.visit(test.page)
			row := fmt.Sprintf(`Array.from(document.querySelectorAll(".row")).find(r => r.querySelector("code").textContent === %q)`, test.name)
			x, y := b.center(row)
			b.do(chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, x, y))
			want := b.lit()
			if want.Row != test.name || want.At != test.at || want.Bytes != test.bytes || !strings.Contains(want.Detail, test.name) {
				t.Errorf("pointing at the field: %+v", want)
			}
			b.do(chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, 1, 1))
			if got := b.lit(); got.Row != "" || got.Bytes != "" {
				t.Errorf("pointing at nothing: %+v", got)
			}
			x, y = b.center(row + ".node.cells[0]")
			b.do(chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, x, y))
			if got := b.lit(); got != want {
				t.Errorf("pointing at its bytes: %+v, want %+v", got, want)
			}
		})
	}
}

// TestKeys: the arrow keys move among the fields and among the bytes.
func TestKeys(t *testing.T) {
	b := open(t, 1280, "dark")
	b.visit("DescribeQuorum.html#bytes=smallest&all=0")
	b.do(chromedp.Focus(`.row[tabindex="0"]`))
	for _, test := range []struct{ keys, row, bytes string }{
		{kb.ArrowDown, "size", "00 00 00 15"},
		{kb.ArrowDown + kb.ArrowDown, "RequestApiKey", "00 37"},
		{kb.ArrowLeft, "RequestHeader", "00 37 00 02 00 00 00 00 00 00 00"},
		{kb.ArrowLeft + kb.ArrowDown, "DescribeQuorumRequest", "02 01 02 00 00 00 00 00 00 00"},
		{kb.ArrowUp + kb.ArrowRight + kb.ArrowRight, "RequestApiKey", "00 37"},
		{kb.End, "PartitionIndex", "00 00 00 00"},
		{kb.Home, "size", "00 00 00 15"},
	} {
		b.do(chromedp.KeyEvent(test.keys))
		if got := b.lit(); got.Row != test.row || got.Bytes != test.bytes {
			t.Errorf("%q: %+v, want %s, %s", test.keys, got, test.row, test.bytes)
		}
		if !eval[bool](b, `document.activeElement.matches(".lit[aria-selected=true][tabindex='0']")`) {
			t.Errorf("%q: the field isn't selected for a screen reader", test.keys)
		}
	}
	b.do(chromedp.Focus(".bytes"), chromedp.KeyEvent(kb.Home+kb.ArrowRight+kb.ArrowRight))
	if got := b.lit(); got.Row != "RequestApiVersion" || got.Bytes != "00 02" {
		t.Errorf("in the bytes: %+v", got)
	}
	if text := eval[string](b, `document.activeElement.ariaValueText`); text != "RequestApiVersion 2" {
		t.Errorf("a screen reader says %q", text)
	}
}

// TestURL: the URL holds version, comparison and field, and restores them.
func TestURL(t *testing.T) {
	b := open(t, 1280, "light")
	b.visit("Fetch.html")
	const marks = `Array.from(document.querySelectorAll(".row.new, .row.gone, .row.changed"), r => r.querySelector("i").textContent + r.querySelector("code").textContent).join(" ")`
	x, y := b.center(`document.querySelector("[name=v][value='13']").parentElement`)
	b.do(chromedp.MouseClickXY(x, y))
	eval[any](b, `(s => { s.value = "12"; s.dispatchEvent(new Event("change", {bubbles: true})) })(document.querySelector("select"))`)
	x, y = b.center(`document.querySelectorAll(".new.row")[1]`)
	b.do(chromedp.MouseClickXY(x, y))
	got, url, differ := b.lit(), eval[string](b, `location.hash`), eval[string](b, marks)
	if want := "#v=13&with=12&field=FetchResponse.Responses[0].TopicId"; url != want {
		t.Errorf("%s, want %s", url, want)
	}
	if want := "−Topic +TopicId −Topic +TopicId −Topic +TopicId"; !strings.HasPrefix(want, differ) || differ == "" {
		t.Errorf("marks %s, want %s", differ, want)
	}
	again := open(t, 1280, "light")
	again.visit("Fetch.html" + url)
	if now := again.lit(); now != got || got.Row != "TopicId" {
		t.Errorf("%+v, want %+v", now, got)
	}
	if now := eval[string](again, marks); now != differ {
		t.Errorf("marks %s, want %s", now, differ)
	}
}

// TestSearch: the links of the list lead to the field that was searched for.
func TestSearch(t *testing.T) {
	for _, test := range []struct{ find, version, want string }{
		{"PartitionMaxBytes", "v4", "PartitionMaxBytes"},
		{"partition max", "v4", "PartitionMaxBytes"},
		{"Fetch", "v4", ""},
	} {
		b := open(t, 1280, "light")
		b.visit("index.html#find=" + url.QueryEscape(test.find))
		link := eval[string](b, `Array.from(document.querySelectorAll("tr:not([hidden]) .cells a")).find(a => a.href.includes("/Fetch.html") && "v" + a.textContent === "`+test.version+`").href`)
		b.visit(filepath.Base(link))
		if got := b.lit(); got.Row != test.want {
			t.Errorf("%s: %s leads to %+v", test.find, link, got)
		}
	}
}

// TestTouch: on a phone, a tap shows the bytes and the meaning of a field.
func TestTouch(t *testing.T) {
	b := open(t, 360, "light")
	b.visit("DescribeQuorum.html#bytes=smallest")
	x, y := b.center(`Array.from(document.querySelectorAll(".row")).find(r => r.querySelector("code").textContent === "LeaderEpoch")`)
	b.do(chromedp.TapXY(x, y), chromedp.Poll[chromedp.Void](`!!document.querySelector(".row.lit")`))
	if got := b.lit(); got.Row != "LeaderEpoch" || !strings.HasPrefix(got.Detail, "00 00 00 00") || !strings.Contains(got.Detail, "The epoch of the leader") {
		t.Errorf("%+v", got)
	}
}

const openDetails = `document.querySelectorAll("details").forEach(d => d.open = true)`

// TestEveryPage: no page of the atlas writes to the console or is wider than a phone, and all
// links lead somewhere.
func TestEveryPage(t *testing.T) {
	b := open(t, 360, "light")
	files, err := filepath.Glob(filepath.Join(atlas, "*.html"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	checked := map[string]bool{}
	for _, file := range files {
		name := filepath.Base(file)
		b.visit(name)
		eval[any](b, openDetails)
		if width := eval[int](b, `document.documentElement.scrollWidth`); width > 360 {
			t.Errorf("%s is %d pixels wide", name, width)
		}
		for _, link := range eval[[]string](b, `Array.from(document.links, a => a.href)`) {
			link, _, _ = strings.Cut(link, "#")
			if checked[link] {
				continue
			}
			checked[link] = true
			if path, ok := strings.CutPrefix(link, "file://"); !ok {
				t.Errorf("%s links to %s", name, link)
			} else if _, err := os.Stat(path); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if len(checked) != len(files) {
		t.Errorf("links to %d of %d pages", len(checked), len(files))
	}
}

// contrasts returns the texts that are hard to read: WCAG wants a contrast of 4.5 to 1.
const contrasts = `(() => {
	const rgb = color => color.match(/[\d.]+/g).map(Number);
	const light = color => {
		const [r, g, b] = rgb(color).map(c => c / 255).map(c => c <= .04045 ? c / 12.92 : ((c + .055) / 1.055) ** 2.4);
		return .2126 * r + .7152 * g + .0722 * b;
	};
	const bad = new Set();
	const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	let n = 0;
	while (walker.nextNode()) {
		const e = walker.currentNode.parentElement;
		if (!walker.currentNode.data.trim() || !e.checkVisibility()) continue;
		let behind = e;
		while (behind && (rgb(getComputedStyle(behind).backgroundColor)[3] === 0)) behind = behind.parentElement;
		const color = getComputedStyle(e).color, back = getComputedStyle(behind ?? document.documentElement).backgroundColor;
		const [a, b] = [light(color), light(back)].sort((a, b) => b - a);
		const contrast = (a + .05) / (b + .05);
		n++;
		if (!(contrast >= 4.5)) bad.add(contrast.toFixed(1) + " " + e.tagName + "." + e.className + " " + color + " on " + back);
	}
	return [String(n), ...bad];
})()`

// TestContrast: all texts can be read in both themes.
func TestContrast(t *testing.T) {
	for _, theme := range []string{"light", "dark"} {
		b := open(t, 1280, theme)
		for _, link := range []string{
			"index.html#find=TopicId", "errors.html", "headers.html", "records.html#v=1&bytes=gzip", "Metadata.html#all=0",
			"Fetch.html#v=13&with=11&field=FetchRequest.Topics[0].TopicId", "Produce.html#v=13&with=2&field=ProduceResponse",
		} {
			b.visit(link)
			eval[any](b, openDetails)
			if bad := eval[[]string](b, contrasts); len(bad) != 1 || len(bad[0]) < 3 {
				t.Errorf("%s, %s: %s", theme, link, strings.Join(bad, "\n"))
			}
		}
	}
}

// TestDescribeQuorum: the page shows the same 76 nodes as the page that this project began with.
func TestDescribeQuorum(t *testing.T) {
	text, err := os.ReadFile("../../fastcodec/layout/testdata/describe-quorum-tree.tsv")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(text)), "\n")[1:]
	if len(want) != 76 {
		t.Fatal(len(want))
	}
	b := open(t, 1280, "light")
	b.visit("DescribeQuorum.html#v=2&bytes=smallest")
	got := eval[[][]string](b, `Array.from(document.querySelectorAll(".row"), row => {
		row.click();
		const detail = Array.from(document.querySelectorAll(".detail")).find(d => d.textContent);
		return [row.querySelector("code").textContent, row.querySelector("b").textContent, row.querySelector("em").textContent, detail.lastChild.textContent];
	})`)
	if len(got) != len(want) {
		t.Fatalf("%d rows", len(got))
	}
	for i, line := range want {
		row := strings.Split(line, "\t")
		name, kind, value := row[1], row[2], row[3]
		if strings.HasSuffix(name, "[0]") {
			name = "[0]"
		}
		value, meaning, _ := strings.Cut(strings.TrimSuffix(strings.TrimSuffix(value, " element"), "struct"), " (")
		if !strings.HasPrefix(meaning, "D") { // it is about the encoding
			meaning = ""
		}
		var offset int
		fmt.Sscan(row[4], &offset)
		detail := fmt.Sprintf("%s, %s byte", strings.TrimPrefix(kind, "nullable_"), row[5])
		at := fmt.Sprintf(" at 0x%04x", offset)
		g := got[i]
		if !strings.EqualFold(g[0], name) && !strings.EqualFold(g[0], strings.ReplaceAll(name, "_", "")) ||
			g[1] != value || g[2] != strings.TrimSuffix(meaning, ")") || !strings.Contains(g[3], strings.TrimPrefix(detail, ", ")) || !strings.Contains(g[3], at) {
			t.Errorf("%q, want %q", g, row)
		}
	}
}

// TestEncodingIsShown: a page says whether its version is flexible, and shows lengths and tagged
// fields unless its link says otherwise.
func TestEncodingIsShown(t *testing.T) {
	b := open(t, 1280, "light")
	for link, want := range map[string][]string{
		"Metadata.html#v=8":        {"Version 9 and later are flexible", "v8, not flexible,", "string, length 6"},
		"Metadata.html#v=9":        {"v9, flexible,", "tagged_fields", "the number of elements plus 1"},
		"DescribeQuorum.html":      {"All versions are flexible", "string, length 18+1"},
		"SaslHandshake.html":       {"No version is flexible", "v1, not flexible,"},
		"Metadata.html#v=9&all=1":  {"tagged_fields"},
		"Metadata.html#v=13&all=0": {"v13, flexible,"},
	} {
		b.visit(link)
		text := eval[string](b, `document.body.innerText`)
		for _, w := range want {
			if !strings.Contains(text, w) {
				t.Errorf("%s lacks %q", link, w)
			}
		}
	}
	b.visit("DescribeQuorum.html")
	b.do(chromedp.MouseClickXY(b.center(`document.querySelector("[name=all]").parentElement`)))
	hash := eval[string](b, `location.hash`)
	b.visit("DescribeQuorum.html" + hash)
	if text := eval[string](b, `document.body.innerText`); hash != "#v=2&all=0" || strings.Contains(text, "tagged_fields") {
		t.Errorf("%s shows %s", hash, text)
	}
}

// TestNoDescriptionIsCutOff: each description lies whole within its row, left of the offset.
func TestNoDescriptionIsCutOff(t *testing.T) {
	for _, width := range []int64{920, 1300} {
		b := open(t, width, "light")
		for _, link := range []string{"DescribeQuorum.html", "Fetch.html", "Produce.html", "records.html"} {
			b.visit(link)
			cut := eval[[]string](b, `Array.from(document.querySelectorAll(".about:not(:empty)")).filter(e => e.scrollWidth > e.clientWidth + 1 ||
				e.getBoundingClientRect().right > e.nextSibling.getBoundingClientRect().left).map(e => e.textContent)`)
			if len(cut) > 0 {
				t.Errorf("%s at %d pixels: %q", link, width, cut)
			}
		}
	}
}

// draw loads the page of a frame.
func (b *tab) draw(data []byte, fault string) {
	b.Helper()
	nodes, _, frameErr := layout.Frame{Data: data}.Nodes()
	var text bytes.Buffer
	if err := page.Frames(&text, []page.Frame{{Data: data, Nodes: nodes, Err: fmt.Errorf("%s %v", fault, frameErr)}}, false); err != nil {
		b.Fatal(err)
	}
	file := filepath.Join(b.TempDir(), "frame.html")
	if err := os.WriteFile(file, text.Bytes(), 0o644); err != nil {
		b.Fatal(err)
	}
	b.do(chromedp.Navigate("file://" + file))
}

// TestHostileNames: a name in a frame can't run as a script.
func TestHostileNames(t *testing.T) {
	const name = "</script><script>window.hostile=1</script><!--<script>\"'><img src=x onerror=window.hostile=1>"
	body := fastcodec.Raw("\x00\x00")
	data, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.DescribeGroups, ClientID: []byte(name)}, &body)
	if err != nil {
		t.Fatal(err)
	}
	b := open(t, 1280, "light")
	b.draw(data, name)
	if !eval[bool](b, `window.hostile === undefined && !document.images.length && document.body.textContent.includes("window.hostile=1")`) {
		t.Error("the name isn't shown as text")
	}
	b.visit("index.html")
	b.paste(hex.EncodeToString(data))
	if !eval[bool](b, `window.hostile === undefined && frames[0].hostile === undefined && frames[0].document.body.textContent.includes("window.hostile=1")`) {
		t.Error("the pasted name isn't shown as text")
	}
}

// paste pastes a text, and waits until the page has drawn it.
func (b *tab) paste(text string) {
	b.Helper()
	if !eval[bool](b, `document.getElementById("pasted").open`) {
		b.do(chromedp.MouseClickXY(b.center(`document.getElementById("paste")`)))
	}
	eval[any](b, `document.querySelector("textarea").select()`)
	if _, err := chromedp.Call(b.ctx, input.InsertText, input.InsertTextParams{Text: text}); err != nil {
		b.Fatal(err)
	}
	b.do(chromedp.Poll[chromedp.Void](fmt.Sprintf(`globalThis.pasted?.text === %q`, text)))
}

// TestPaste: each page draws pasted bytes in any form, like those of a file.
func TestPaste(t *testing.T) {
	const want = "ApiVersionsRequest= Frame= size=10 RequestHeader= RequestApiKey=18 RequestApiVersion=2 CorrelationId=7 ClientId=null ApiVersionsRequest="
	for _, test := range []struct {
		page, theme string
		width       int64
		text        string
	}{
		{"index.html", "light", 1280, "0000000a0012000200000007ffff"},
		{"Fetch.html", "dark", 1280, "AAAACgASAAIAAAAH//8="},
		{"errors.html", "light", 360, `"\x00\x00\x00\n\x00\x12\x00\x02\x00\x00\x00\a\xff\xff"`},
		{"records.html", "dark", 360, "00000000  00 00 00 0a 00 12 00 02  00 00 00 07 ff ff        |..............|"},
	} {
		t.Run(test.page, func(t *testing.T) {
			b := open(t, test.width, test.theme)
			b.visit(test.page)
			if eval[bool](b, `"Go" in window`) {
				t.Error("the codec is loaded before anybody wants to paste")
			}
			b.paste("hello")
			if text := eval[string](b, `document.querySelector("#pasted .fault").textContent`); !strings.Contains(text, "want hex, base64 or a dump") {
				t.Errorf("the message is %q", text)
			}
			if bad := eval[[]string](b, contrasts); len(bad) != 1 {
				t.Error(strings.Join(bad, "\n"))
			}
			b.paste(test.text)
			const rows = `Array.from(frames[0].document.querySelectorAll(".row"), r => r.querySelector("code").textContent + "=" + r.querySelector("b").textContent).join(" ")`
			if got := eval[string](b, rows); got != want {
				t.Errorf("%s, want %s", got, want)
			}
			if width := eval[int64](b, `frames[0].document.documentElement.scrollWidth`); width > test.width {
				t.Errorf("%d pixels wide", width)
			}
			b.do(chromedp.MouseClickXY(b.center(`frames[0].document.querySelectorAll(".bytes span")[3]`)))
			if got := eval[string](b, `frames[0].document.querySelector(".row.lit code").textContent`); got != "CorrelationId" {
				t.Errorf("a click on its bytes picks %s", got)
			}
		})
	}
}

// TestReadAs: a response without its request can be read in each way that fits.
func TestReadAs(t *testing.T) {
	b := open(t, 1280, "light")
	b.visit("index.html")
	b.paste("0000000a00000007000000000000")
	for _, name := range []string{"LeaveGroup v1 to v2", "SyncGroup v0"} {
		b.do(chromedp.MouseClickXY(b.center(fmt.Sprintf(`frames[0].document.querySelector("[value='%s']").parentElement`, name))))
		api, _, _ := strings.Cut(name, " ")
		if title := eval[string](b, `frames[0].document.querySelector("h2").textContent`); !strings.HasPrefix(title, api+"Response ") {
			t.Errorf("read as %s, it is %s", name, title)
		}
	}
}

// TestPasteAfterFailure: bytes that make the codec fail don't keep it from drawing others.
func TestPasteAfterFailure(t *testing.T) {
	b := open(t, 1280, "light")
	b.visit("index.html")
	b.paste("00")
	eval[any](b, `globalThis.run = Go.prototype.run; Go.prototype.run = async () => { throw new Error("unreachable") }`)
	b.paste("0000")
	if text := eval[string](b, `document.querySelector("#pasted .fault").textContent`); !strings.Contains(text, "That is a bug") {
		t.Errorf("the message is %q", text)
	}
	eval[any](b, `Go.prototype.run = run`)
	b.paste("0000000a0012000200000007ffff")
	if !eval[bool](b, `!document.querySelector("#pasted .fault") && !!frames[0].document.querySelector(".row")`) {
		t.Error("the page is dead")
	}
}

// TestBytesWithoutField: bytes that no row stands for can be picked.
func TestBytesWithoutField(t *testing.T) {
	b := open(t, 1280, "light")
	b.draw([]byte("\xff\xff\xff\xff\x00\x12"), "a negative size:")
	b.do(chromedp.MouseClickXY(b.center(`Array.from(document.querySelectorAll(".bytes span")).at(-1)`)))
	if got := b.lit(); !strings.HasSuffix(got.Bytes, "00 12") {
		t.Errorf("%+v", got)
	}
}
