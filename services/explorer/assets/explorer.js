// Makes pages live: relative times, copying, and parts that are read again when something
// changed. Pages are complete without it.
"use strict";
(() => {
  const words = document.body.dataset;
  let networkNow;
  const setClock = ({ clock, stopped }) => {
    const skew = clock * 1000 - Date.now();
    networkNow = () => stopped === "true" ? clock * 1000 : Date.now() + skew;
  };
  setClock(words);

  const ago = (seconds) => {
    if (seconds < -5) return words.future;
    if (seconds < 5) return words.now;
    if (seconds < 120) return `${Math.floor(seconds)} ${words.s}`;
    if (seconds < 7200) return `${Math.floor(seconds / 60)} ${words.min}`;
    if (seconds < 172800) return `${Math.floor(seconds / 3600)} ${words.h}`;
    if (seconds < 63113904) return `${Math.floor(seconds / 86400)} ${words.d}`;
    return `${Math.floor(seconds / 31556952)} ${words.y}`;
  };

  const tick = () => {
    const now = networkNow();
    for (const time of document.querySelectorAll("time[datetime]")) {
      const seconds = (now - Date.parse(time.dateTime)) / 1000;
      const text = seconds < 0 && "countdown" in time.dataset ? `${words.in} ${Math.ceil(-seconds)} s` : ago(seconds);
      if (time.textContent !== text) time.textContent = text;
    }
  };

  const addCopy = (root) => {
    if (!navigator.clipboard) return;
    for (const name of root.querySelectorAll("[data-copy]:not(body)")) {
      if (name.querySelector("button")) continue;
      const text = name.textContent.trim();
      const button = document.createElement("button");
      button.type = "button";
      button.className = "copy";
      button.textContent = words.copy;
      button.addEventListener("click", async () => {
        await navigator.clipboard.writeText(text);
        button.textContent = words.copied;
        setTimeout(() => { button.textContent = words.copy; }, 1500);
      });
      name.append(" ", button);
    }
  };

  // Changes only the nodes that differ, which keeps focus, typed text, a click in progress and running animations.
  const patch = (node, other) => {
    const wanted = [...other.childNodes];
    while (node.childNodes.length > wanted.length) node.lastChild.remove();
    wanted.forEach((next, i) => {
      const child = node.childNodes[i];
      if (!child) return node.append(next);
      if (child.nodeName !== next.nodeName) return child.replaceWith(next);
      if (child.isEqualNode(next)) return;
      if (!child.attributes) return child.replaceWith(next);
      for (const name of child.getAttributeNames()) if (!next.hasAttribute(name)) child.removeAttribute(name);
      for (const { name, value } of next.attributes) if (child.getAttribute(name) !== value) child.setAttribute(name, value);
      patch(child, next);
    });
  };

  // Lets new blocks grow into the strip.
  const showArrivals = (part, before) => {
    if (matchMedia("(prefers-reduced-motion: reduce)").matches) return;
    for (const tile of part.querySelectorAll(".strip a.tile:not(.next)")) {
      if (before.querySelector(`[href="${tile.getAttribute("href")}"]`)) continue;
      tile.animate({ opacity: [0, 1], transform: ["translateX(-40%) scale(.8)", "none"] }, { duration: 450, easing: "ease-out" });
    }
  };

  // Replaces the parts of this page that differ from a fresh copy of it.
  const refresh = async () => {
    const response = await fetch(location.href, { headers: { accept: "text/html" } });
    const fresh = new DOMParser().parseFromString(await response.text(), "text/html");
    setClock(fresh.body.dataset);
    const parts = [...document.querySelectorAll("[data-live]")];
    // A transaction has appeared where none was known, or has gone: the whole page is another.
    if (!document.querySelector("[data-reload]") !== !fresh.querySelector("[data-reload]")) {
      location.reload();
      return;
    }
    for (const part of parts) {
      const other = fresh.getElementById(part.id);
      if (!other) continue;
      if (part.dataset.live === "patch") { patch(part, other); continue; }
      const open = [...part.querySelectorAll("details")].map((it) => it.open);
      const before = part.cloneNode(true);
      before.querySelectorAll("button.copy").forEach((it) => it.remove());
      const plain = (node) => node.innerHTML.replace(/<time[^>]*>[^<]*/g, "").replace(/ open=""/g, "").replace(/\s+/g, " ");
      if (plain(before) === plain(other)) continue;
      const focus = part.contains(document.activeElement) && document.activeElement;
      if (focus && focus.matches("input,button")) continue;
      const reachable = () => [...part.querySelectorAll("a[href],summary,[tabindex]")];
      const place = reachable().indexOf(focus);
      const strip = part.querySelector(".strip");
      const left = strip ? strip.scrollLeft : 0;
      part.innerHTML = other.innerHTML;
      part.querySelectorAll("details").forEach((it, i) => { it.open = open[i] || false; });
      if (strip) part.querySelector(".strip").scrollLeft = left;
      showArrivals(part, before);
      if (place >= 0) {
        // Whoever reads with the keyboard stays at the same link, or at its place in the list.
        const same = reachable().find((it) => it.matches("a") && it.href === focus.href);
        (same || reachable()[place] || reachable().pop())?.focus({ preventScroll: true });
      }
    }
    addCopy(document);
    tick();
  };

  let waiting = false;
  let running = false;
  let paused = false;
  let missed = false;
  const changed = async () => {
    if (paused || document.hidden) { missed = true; return; }
    if (running) { waiting = true; return; }
    running = true;
    try { await refresh(); } catch { /* the next event tries again */ }
    setTimeout(() => { running = false; if (waiting) { waiting = false; changed(); } }, 400);
  };

  const listen = () => {
    if (!document.querySelector("[data-live]")) return;
    const live = document.querySelector(".live");
    const receive = ({ data }) => {
      if (data === "changed") return changed();
      const isOpen = data === "open";
      live.classList.toggle("on", isOpen && !paused);
      if (isOpen) live.hidden = false; else missed = true;
      if (isOpen && missed) { missed = false; changed(); }
    };
    // All tabs share one event stream. A browser that cannot run the worker polls.
    const poll = () => { receive({ data: "open" }); setInterval(changed, 3000); };
    try {
      const url = new URL(document.querySelector("[data-worker-src]").dataset.workerSrc, location.href).href;
      new BroadcastChannel(url).onmessage = receive;
      const worker = new SharedWorker(url);
      worker.port.onmessage = ({ data }) => { if (data === "open") receive({ data }); };
      worker.onerror = poll;
    } catch { poll(); }
    // The state of other nodes changes without an event.
    if (document.querySelector("[data-poll]")) setInterval(changed, 1000);
    addEventListener("operated", changed);
    const button = document.getElementById("pause");
    button.addEventListener("click", () => {
      paused = !paused;
      button.textContent = paused ? words.resume : words.pause;
      live.classList.toggle("on", !paused);
      if (!paused && missed) { missed = false; changed(); }
    });
    document.addEventListener("visibilitychange", () => {
      if (!document.hidden && missed) { missed = false; changed(); }
    });
    addEventListener("pageshow", (event) => { if (event.persisted) changed(); });
  };

  addEventListener("keydown", (event) => {
    const typing = event.target.matches("input,textarea,select");
    const search = document.getElementById("q");
    if (event.key === "/" && !typing || event.key === "k" && (event.ctrlKey || event.metaKey)) {
      event.preventDefault();
      search.focus();
      search.select();
    } else if (!typing && !event.ctrlKey && !event.metaKey && !event.altKey) {
      const rel = { ArrowLeft: "prev", ArrowRight: "next" }[event.key];
      const link = rel && !event.target.closest(".strip") && document.querySelector(`a[rel=${rel}]`);
      if (link) link.click();
    }
  });

  addCopy(document);
  tick();
  setInterval(tick, 1000);
  listen();
})();
