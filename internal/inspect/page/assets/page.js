"use strict";

const data = JSON.parse(document.getElementById("data").textContent);
const controls = document.getElementById("controls");
const narrow = matchMedia("(max-width: 900px)");

// What the page shows follows from the state, which is in the URL, too: the version v, the
// version to compare it with, the kind of bytes, all as "0" to hide lengths and tags, and the
// path of the picked field.
const readControls = () => ({ v: "", with: "", bytes: "", all: "0", field: "", ...Object.fromEntries(new FormData(controls)) });
const initial = readControls();
let state = initial;
let picked; // node

const hex = (n, digits) => n.toString(16).padStart(digits, "0");
const count = (n, noun) => `${n} ${noun}${n === 1 ? "" : "s"}`;
const sentence = text => text && text[0].toUpperCase() + text.slice(1) + ". ";

function element(tag, className, ...content) {
  const e = document.createElement(tag);
  if (className) e.className = className;
  e.append(...content);
  return e;
}

// has reports whether a range such as "2-5", "3+" or "4" contains a version.
function has(range, version) {
  if (!range) return false;
  const [low, high = low] = range.split(/[-+]/);
  return +version >= +low && (high === "" || +version <= +high);
}

// readFields returns the rows of the table with a name as a tree.
function readFields(name) {
  const open = [{ fields: [] }];
  for (const row of document.querySelector(`[data-name="${name}"]`)?.tBodies[0].rows ?? []) {
    const [name, type, versions, nullable, about] = Array.from(row.cells, cell => cell.textContent.trim());
    const f = { name, type, versions, nullable, about, compact: row.dataset.compact, fields: [] };
    open.length = +row.style.getPropertyValue("--level") + 1;
    open.at(-1).fields.push(f);
    open.push(f);
  }
  return open[0].fields;
}

const recordFields = readFields("Record batches");

// The parts of the encoding that no table describes.
const parts = {
  size: "the number of bytes that follow",
  length: "the number of elements",
  tagged_fields: "the number of tagged fields that follow",
  marker: "whether the struct is there; 0 or -1 is null",
  tag: "the number of the tagged field",
};

const aboutOf = n => n.field?.about ?? (parts[n.name] ?? "") + (n.name === "length" && n.type === "uvarint" ? " plus 1; 0 is null" : "");

// isDescribed reports whether another row has the description of a node: that of an earlier
// element, of its array, or of the body of its frame.
const isDescribed = n => n.repeats || n.index === 0 && n.field === n.above.home || n.nodes?.[0]?.name === "Frame";

const nameOfFrame = frame => data.labels[frame.nodes[0][0]][1];

// Message is a request, response or other message of the page.
class Message {
  constructor(frames) {
    this.frames = frames;
    this.title = element("h2");
    this.fault = element("p", "fault");
    this.pane = element("div", "bytes");
    this.pane.role = "slider";
    this.pane.tabIndex = 0;
    this.detail = element("div", "detail");
    this.tree = element("div", "tree");
    this.tree.role = "tree";
    this.folded = new Map(); // by path, for those that the reader has folded or unfolded
    const frame = element("div", "frame", element("div", "left", this.pane, this.detail), this.tree);
    this.section = element("section", "", this.title, this.fault, frame);
    for (const part of [this.pane, this.tree]) {
      part.addEventListener("pointerover", e => light(nodeAt(e) ?? picked));
      part.addEventListener("pointerleave", () => light(picked));
      part.addEventListener("click", e => {
        const n = nodeAt(e);
        if (e.target.matches(".fold")) this.fold(n, !this.isFolded(n));
        else if (n) pick(n);
      });
    }
    this.pane.addEventListener("keydown", e => this.moveInBytes(e));
    this.tree.addEventListener("keydown", e => this.moveInTree(e));
  }

  // render shows the frame that the state asks for.
  render() {
    const frames = this.frames.filter(f => f.kind === state.bytes);
    const frame = frames.find(f => f.version === +state.v) ?? frames.at(-1);
    this.version = frame.version;
    this.data = Uint8Array.from(atob(frame.bytes), c => c.charCodeAt(0));
    const name = this.name = nameOfFrame(frame);
    this.fields = readFields(name);
    this.pane.ariaLabel = `Bytes of ${name}`;
    this.tree.ariaLabel = `Fields of ${name}`;
    const root = this.fields.find(f => f.name === name);
    const flexible = root && (has(root.compact, frame.version) ? "flexible" : "not flexible");
    this.title.replaceChildren(name, " ", element("small", "", [`v${frame.version}`, flexible, count(frame.size, "byte"), frame.origin].filter(Boolean).join(", ")));
    this.fault.textContent = frame.fault;
    this.fault.hidden = !frame.fault;
    this.build(frame.nodes);
    this.renderBytes();
    this.renderTree();
  }

  // build makes a tree of the nodes, and finds the row of each field.
  build(nodes) {
    const open = [];
    let odd = false;
    this.nodes = nodes.map(([label, depth, at, size, head, value, meaning]) => {
      const [kind, name, type] = data.labels[label];
      const above = open[depth - 1];
      const n = { message: this, above, kind, name, type, at, size, head, value, meaning, nodes: [], elements: 0, cells: [] };
      if (kind === "part") {
        n.field = this.fields.find(f => f.name === name) ?? readFields(name)[0];
        n.path = above?.records ? `${above.path}.${name}` : name;
      } else if (name) {
        n.field = above.home?.fields.find(f => f.name === name);
        n.path = `${above.path}.${name}`;
      } else {
        n.index = above.elements++;
        n.name = `[${n.index}]`;
        n.field = recordFields.find(f => f.name === type);
        n.records = !!n.field;
        n.field ??= above.home;
        n.path = above.path + n.name;
      }
      n.records ||= above?.records; // so the versions of the field aren't those of the API
      n.home = n.field ?? above?.home; // the field around a part of the encoding
      n.repeats = n.index > 0 || above?.repeats; // the fields of the element before it
      [n.change, n.note] = changeOf(n);
      if (kind === "number") n.odd = odd = !odd;
      above?.nodes.push(n);
      open.length = depth;
      open.push(n);
      return n;
    });
  }

  renderBytes() {
    const width = narrow.matches ? 8 : 16;
    const owners = Array(this.data.length);
    for (const n of this.nodes) if (n.at >= 0) owners.fill(n, n.at, n.at + n.size);
    this.pane.replaceChildren();
    for (let row = 0; row < owners.length; row += width) {
      const line = element("div", "", element("i", "", hex(row, 4)));
      const rowEnd = Math.min(row + width, owners.length);
      for (let from = row, to; from < rowEnd; from = to) {
        const n = owners[from];
        const content = n.at + n.head; // after the length
        const end = from < content ? content : n.at + n.size;
        for (to = from + 1; to < rowEnd && to < end && owners[to] === n;) to++;
        const cell = this.cell(n, from, to);
        cell.classList.toggle("first", from === n.at || from === content);
        cell.classList.toggle("last", to === end || owners[to] !== n);
        n.cells.push(cell);
        line.append(cell);
      }
      this.pane.append(line);
    }
  }

  // cell returns some bytes of a node.
  cell(n, from, to) {
    const cell = element("span", from < n.at + n.head ? "length" : n.kind, Array.from(this.data.subarray(from, to), b => hex(b, 2)).join(" "));
    if (n.odd) cell.classList.add("odd");
    if (n.change === "+") cell.classList.add("new");
    cell.node = n;
    return cell;
  }

  renderTree() {
    this.rows = []; // nodes
    this.tree.replaceChildren();
    for (const n of isHidden(this.nodes[0]) ? inside(this.nodes[0]) : [this.nodes[0]]) this.addRows(n, 0);
    this.select();
  }

  // select marks the row of the picked node. The tab key leads to it, or to the first row.
  select() {
    const n = picked?.message === this ? rowOf(picked) : undefined;
    for (const m of this.rows) {
      m.row.ariaSelected = m === n;
      m.row.tabIndex = m === (n ?? this.rows[0]) ? 0 : -1;
    }
  }

  // addRows adds the row of a node, and of the nodes in it.
  addRows(n, level) {
    const inner = n.nodes ? inside(n) : [];
    const row = element("div", "row", element("i", "", n.change ?? ""), element("code", "", n.name), element("b", n.kind, valueOf(n)),
      element("em", "", n.meaning ?? ""), element("span", "type", typeOf(n), lengthOf(n), n.note ? element("em", "", ` ${n.note}`) : ""), element("span", "about", isDescribed(n) ? "" : aboutOf(n)));
    row.field = n.field;
    row.role = "treeitem";
    row.ariaLevel = level + 1;
    row.style.setProperty("--level", level);
    if (n.odd) row.classList.add("odd");
    if (n.change) row.classList.add({ "+": "new", "−": "gone", "~": "changed" }[n.change]);
    this.tree.append(row);
    if (!n.nodes) return; // the version lacks the field
    row.append(element("span", "place", element("span", "at", n.at < 0 ? "" : hex(n.at, 4)), `${n.size} B`.padStart(7)));
    row.node = n;
    n.row = row;
    this.rows.push(n);
    if (!inner.length) return;
    const folded = this.isFolded(n);
    row.ariaExpanded = !folded;
    row.prepend(element("span", "fold"));
    if (folded) row.querySelector("b").textContent = summary(n);
    else for (const m of inner) this.addRows(m, level + 1);
  }

  // isFolded reports whether the rows in a node are hidden. At first, those of all elements
  // but the first are.
  isFolded(n) {
    return this.folded.get(n.path) ?? n.index > 0;
  }

  fold(n, folded) {
    this.folded.set(n.path, folded);
    this.renderTree();
    light(picked);
  }

  // reveal unfolds what is around a node.
  reveal(n) {
    let changed = false;
    for (let m = n.above; m; m = m.above) {
      if (!this.isFolded(m)) continue;
      this.folded.set(m.path, false);
      changed = true;
    }
    if (changed) this.renderTree();
  }

  // explain describes a node in words.
  explain(n) {
    this.detail.replaceChildren();
    this.pane.ariaValueNow = n?.at ?? 0;
    this.pane.ariaValueText = n ? `${nameOf(n)} ${valueOf(n)}` : "no field";
    if (!n) return;
    const at = n.at < 0 ? `0x${hex(~n.at, 4)} of the unpacked bytes` : `0x${hex(n.at, 4)}`;
    const length = n.head ? `; the length${isCompact(n) ? " plus 1" : ""} comes first` : "";
    this.detail.append(element("b", "", [nameOf(n), valueOf(n)].filter(Boolean).join(" = "), n.meaning ? ` (${n.meaning})` : ""),
      element("p", "", sentence(aboutOf(n)), sentence(data.errors[n.meaning] ?? "")),
      element("p", "", `${n.type}, ${count(n.size, "byte")} at ${at}${length}.`));
    if (narrow.matches && n.at >= 0) {
      const end = Math.min(n.at + n.size, n.at + 12), content = Math.min(n.at + n.head, end);
      this.detail.prepend(element("div", "bytes", n.head ? this.cell(n, n.at, content) : "", this.cell(n, content, end)));
    }
  }

  moveInTree(e) {
    const n = picked?.message === this ? picked : undefined;
    const at = this.rows.indexOf(n);
    let to = { ArrowDown: this.rows[at + 1], ArrowUp: this.rows[at - 1], Home: this.rows[0], End: this.rows.at(-1) }[e.key];
    if (e.key === "ArrowRight" && n?.row.ariaExpanded === "false") this.fold(to = n, false);
    else if (e.key === "ArrowRight" && n?.row.ariaExpanded) to = this.rows[at + 1];
    else if (e.key === "ArrowLeft" && n?.row.ariaExpanded === "true") this.fold(to = n, true);
    else if (e.key === "ArrowLeft" && n) to = rowOf(n.above);
    if (!to) return;
    e.preventDefault();
    pick(to);
    to.row.focus();
  }

  moveInBytes(e) {
    const leaves = this.nodes.filter(n => n.cells.length);
    const at = leaves.indexOf(picked);
    const to = { ArrowRight: leaves[at + 1], ArrowLeft: leaves[at - 1], Home: leaves[0], End: leaves.at(-1) }[e.key];
    if (!to) return;
    e.preventDefault();
    pick(to);
  }
}

const nodeAt = e => e.target.closest(".row, .bytes span")?.node;

const isArray = n => n.type.startsWith("[]") && n.index === undefined;

const typeOf = n => isArray(n) && /^..[A-Z]/.test(n.type) ? `× ${n.type.slice(2)}` : n.type;

const isCompact = n => has(n.field?.compact, n.message.version);

// lengthOf returns the length that precedes a string or bytes, as it is written.
const lengthOf = n => state.all === "1" && n.head && n.value !== "null" ? `, length ${n.size - n.head}${isCompact(n) ? "+1" : ""}` : "";

// isEncoding reports whether a node is a part of the encoding that a reader of the fields can
// do without, or the only element of an array.
function isEncoding(n) {
  return n.kind === "length" || n.kind === "tags" || n.name === "Frame" || n.nodes[0]?.name === "Frame" ||
    n.index >= 0 && (n.kind !== "group" || n.above.elements === 1);
}

// isHidden reports whether a node has no row.
const isHidden = n => state.all === "0" && isEncoding(n);

// inside returns the nodes that have a row below that of n, and the fields without bytes that
// only one of the two versions has: a tagged field isn't sent if it has its default value.
function inside(n, hidden = isHidden) {
  const isStruct = n.field && !n.records && !isArray(n) && n.nodes.length && n.nodes[0].kind !== "part";
  const fields = isStruct && state.with ? n.field.fields : [], version = n.message.version;
  const absent = fields.filter(f => has(f.versions, state.with) !== has(f.versions, version) && !holds(n, f)).map(field => ({
    field, name: field.name, type: field.type, ...has(field.versions, version) ? { change: "+", note: "not sent here: it has its default value" } : { change: "−" },
  }));
  const all = [];
  for (const m of n.nodes) {
    while (absent.length && fields.indexOf(absent[0].field) < fields.indexOf(m.field)) all.push(absent.shift());
    all.push(...hidden(m) ? inside(m, hidden) : [m]);
  }
  return all.concat(absent);
}

// holds reports whether a struct has the bytes of a field, also among its tagged fields.
const holds = (n, field) => n.nodes.some(m => m.field === field || m.kind === "tags" && holds(m, field));

// valueOf returns the value of a node in a row. An array of numbers or strings shows them.
function valueOf(n) {
  const elements = n.nodes?.filter(m => m.index >= 0) ?? [];
  if (elements.length && elements[0].kind !== "group") return `[${elements.map(m => m.value).join(", ")}]`;
  return n.value ?? "";
}

// summary returns what is in a folded node: all values, or of a record the texts.
function summary(n) {
  const shown = inside(n, isEncoding).filter(m => n.value ? m.kind === "text" : m.nodes);
  return [n.value, ...shown.map(m => m.meaning ?? (valueOf(m) || summary(m)))].filter(Boolean).join(", ");
}

// nameOf returns the path of a node within its message.
const nameOf = n => n.path.slice(n.path.indexOf(".") + 1);

// changeOf returns the mark of a node that differs from the version to compare with, and says
// how.
function changeOf(n) {
  if (!state.with || !n.field || n.records || n.index >= 0) return n.above?.change === "+" ? ["+"] : [];
  if (!has(n.field.versions, state.with) || n.above?.change === "+") return ["+"];
  const now = range => has(range, n.message.version), differs = range => now(range) !== has(range, state.with);
  if (differs(n.field.nullable)) return ["~", now(n.field.nullable) ? "can be null" : "is never null"];
  if (!differs(n.field.compact)) return [];
  if (n.kind === "part") return ["~", now(n.field.compact) ? "has tagged fields" : "has no tagged fields"];
  return ["~", now(n.field.compact) ? "compact length" : "length of fixed size"];
}

// rowOf returns the node whose row stands for n.
function rowOf(n) {
  while (n && !n.row?.isConnected) n = n.above;
  return n;
}

// light shows which bytes and which row belong together.
function light(n) {
  for (const e of document.querySelectorAll(".lit")) e.classList.remove("lit");
  for (const m of messages) m.explain(n?.message === m ? n : undefined);
  const lightBytes = n => {
    for (const cell of n.cells) cell.classList.add("lit");
    n.nodes.forEach(lightBytes);
  };
  if (n) lightBytes(n);
  rowOf(n)?.row.classList.add("lit");
}

function pick(n) {
  picked = n;
  n.message.reveal(n);
  for (const m of messages) m.select();
  light(n);
  if (!narrow.matches) for (const e of [rowOf(n)?.row, n.cells[0]]) e?.scrollIntoView({ block: "nearest" });
  state = { ...state, field: n.path };
  save();
}

function save() {
  const text = Object.keys(initial).filter(name => state[name] && (name === "v" || state[name] !== initial[name])).map(name => `${name}=${state[name]}`);
  history.replaceState(null, "", "#" + text.join("&"));
}

function load() {
  const given = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
  controls.reset();
  for (const input of controls.querySelectorAll("[name]")) {
    const choice = input.options ? Array.from(input.options) : [input];
    const chosen = choice.find(c => c.value === given[input.name]);
    if (chosen) chosen.checked = chosen.selected = true;
  }
  controls.elements.all.checked = given.all !== "0";
  state = { ...readControls(), field: given.field ?? "" };
  render();
}

function render() {
  picked = undefined;
  for (const m of messages) m.render();
  const other = messages.flatMap(m => m.frames.map(nameOfFrame).filter(name => name !== m.name));
  for (const table of document.querySelectorAll("[data-name]")) table.parentElement.hidden = other.includes(table.dataset.name);
  document.getElementById("news").replaceChildren(...news());
  const nodes = messages.flatMap(m => m.nodes).filter(rowOf);
  picked = nodes.find(n => n.path === state.field) ?? nodes.find(n => n.name === state.field); // a link may have the name only
  picked?.message.reveal(picked);
  for (const m of messages) m.select();
  light(picked);
}

// news says what is new in the version, or how it differs from the other one.
function news() {
  if (state.with) {
    const fields = mark => new Set(Array.from(document.querySelectorAll(`.row.${mark}`), row => row.field)).size;
    return [`Fields that differ from v${state.with}: ${fields("new")} new (+), ${fields("gone")} removed (−), ${fields("changed")} changed (~).`];
  }
  const row = Array.from(document.querySelectorAll("#history tr")).find(row => row.cells[0].textContent === `v${state.v}`);
  if (!row) return [];
  const [version, releases, changes] = row.cells;
  const names = new Set(Array.from(changes.children, change => change.textContent.replace(/\S+\./, "")));
  const link = version.firstElementChild?.cloneNode();
  link?.append("Compare with v", link.hash.split("=").at(-1));
  return [`v${state.v}, ${releases.textContent}`, names.size ? `. Changes: ${[...names].join(", ")}. ` : ". ", link ?? ""];
}

const messages = data.frames.map(frames => new Message(frames));
document.querySelector("main").prepend(...messages.map(m => m.section));
controls.addEventListener("change", () => {
  state = { ...readControls(), field: state.field };
  save();
  render();
});
narrow.addEventListener("change", render);
addEventListener("hashchange", load);
new ResizeObserver(() => document.documentElement.style.setProperty("--bar", `${controls.offsetHeight}px`)).observe(controls);
controls.hidden = false;
for (const table of document.querySelectorAll("details")) table.open = false;
load();
if (picked) rowOf(picked).row.scrollIntoView({ block: "center" });
