"use strict";

// Pasted bytes are drawn by the codec of this project, which is in codec.js as WebAssembly.
{
  const dialog = document.getElementById("pasted");
  const input = dialog.querySelector("textarea");
  const status = dialog.querySelector("[role=status]");
  const hint = status.textContent;
  let codec; // a promise, once somebody wants to paste

  // load compiles the codec. A script has it, since a page on a disk can't fetch files.
  async function load() {
    status.textContent = "Loading the codec";
    const script = document.createElement("script");
    script.src = "codec.js";
    await new Promise((resolve, reject) => {
      script.onload = resolve;
      script.onerror = () => reject(new Error("codec.js can't be loaded. It belongs beside this page."));
      document.head.append(script);
    });
    const text = atob(zippedCodec), zipped = new Uint8Array(text.length);
    for (let i = 0; i < text.length; i++) zipped[i] = text.charCodeAt(i);
    const wasm = new Blob([zipped]).stream().pipeThrough(new DecompressionStream("gzip"));
    return WebAssembly.compileStreaming(new Response(wasm, { headers: { "Content-Type": "application/wasm" } }));
  }

  // draw runs the codec from its start, so that it also works after bytes that made it fail.
  async function draw() {
    let pasted = {};
    try {
      const module = await (codec ??= load());
      const go = new Go();
      const instance = await WebAssembly.instantiate(module, go.importObject);
      pasted = globalThis.pasted = { text: input.value, error: "These bytes made the codec fail. That is a bug: please report them." };
      await go.run(instance);
    } catch (e) {
      pasted.error ??= e.message;
    }
    show(pasted);
  }

  function show({ text, page, error }) {
    dialog.querySelector("iframe")?.remove();
    const failed = !page && text !== "";
    status.textContent = failed ? error : hint;
    status.classList.toggle("fault", failed);
    if (!page) return;
    const frame = document.createElement("iframe");
    frame.title = "Your bytes and their fields";
    dialog.append(frame);
    frame.contentDocument.open();
    frame.contentDocument.write(page);
    frame.contentDocument.close();
  }

  const button = document.getElementById("paste");
  button.hidden = false;
  button.addEventListener("click", () => {
    dialog.showModal();
    input.select();
    if (!codec) draw(); // nothing yet, but it loads the codec
  });
  input.addEventListener("input", draw);
}
