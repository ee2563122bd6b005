"use strict";

// The list shows the rows that have the text, which is in the URL, too. In the list of APIs,
// the text can also be the name of a field, to which the links then lead, and a release is
// chosen.
const controls = document.getElementById("controls");
const rows = Array.from(document.getElementById("list").tBodies[0].rows);
const found = document.getElementById("found");
const fields = JSON.parse(document.getElementById("data")?.textContent ?? "{}");

// has reports whether a range such as "2-5", "3+" or "4" contains a version.
function has(range, version) {
  const [low, high = low] = range.split(/[-+]/);
  return version >= +low && (high === "" || version <= +high);
}

function show() {
  const text = controls.find.value.trim();
  const lower = text.toLowerCase();
  const names = namesOfFields(lower);
  const versions = new Map(); // ranges of versions that have the fields, by API
  const first = new Map(); // of the fields, by API
  for (const name of names) for (const [i, range] of fields[name]) {
    versions.set(i, [...versions.get(i) ?? [], range]);
    first.set(i, first.get(i) ?? name);
  }
  let n = 0;
  rows.forEach((row, i) => {
    const key = row.cells[0], cells = row.querySelector(".cells");
    row.hidden = !(versions.has(i) || (/^-?\d+$/.test(text) ? key.textContent === text : row.textContent.toLowerCase().includes(lower)));
    if (!row.hidden) n++;
    if (cells) for (const link of row.querySelectorAll("a")) {
      const version = link.parentElement === cells && `v=${link.textContent}`, field = first.has(i) && `field=${first.get(i)}`;
      link.hash = [version, field].filter(Boolean).join("&");
    }
    for (const cell of cells?.children ?? []) {
      cell.classList.toggle("served", cell.dataset.served.split(" ").includes(controls.release.value));
      cell.classList.toggle("match", !!versions.get(i)?.some(range => has(range, +cell.textContent)));
    }
  });
  found.textContent = !text ? "" : names.length ? `${versions.size} APIs have ${names.length === 1 ? "a field" : "one of the fields"} ${names.join(", ")}, in the marked versions.` : `${n} of ${rows.length}`;
}

// namesOfFields returns the field with a name. If there is none, and no row with the text
// either, it returns those with the text in their name, with or without spaces.
function namesOfFields(text) {
  const squeezed = text.replace(/[\s_-]/g, "");
  const all = Object.keys(fields), exact = all.filter(name => name.toLowerCase() === squeezed);
  if (exact.length || squeezed.length < 3 || rows.some(row => row.textContent.toLowerCase().includes(text))) return exact;
  return all.filter(name => name.toLowerCase().includes(squeezed));
}

function load() {
  const state = new URLSearchParams(location.hash.slice(1));
  controls.reset();
  controls.find.value = state.get("find") ?? "";
  if (state.has("release")) controls.release.value = state.get("release");
  show();
}

controls.addEventListener("submit", e => e.preventDefault());
controls.addEventListener("input", () => {
  history.replaceState(null, "", "#" + new URLSearchParams(new FormData(controls)));
  show();
});
addEventListener("hashchange", load);
controls.hidden = false;
load();
