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
      const button = document.createElement("button");
      button.type = "button";
      button.className = "copy";
      button.textContent = words.copy;
      button.addEventListener("click", async () => {
        await navigator.clipboard.writeText([...button.parentNode.childNodes].slice(0, -1).map((node) => node.textContent).join("").trim());
        button.textContent = words.copied;
        setTimeout(() => { button.textContent = words.copy; }, 1500);
      });
      name.append(" ", button);
    }
  };

  const keyOf = (node) => {
    if (!node.attributes) return "";
    const isPlainRow = node.matches("li,tr") && !node.querySelector("form,details");
    return node.getAttribute("id") || node.dataset.node || node.querySelector("[id]")?.getAttribute("id")
      || isPlainRow && node.querySelector("a")?.getAttribute("href") || "";
  };

  // Changes only the nodes that differ, which keeps focus, typed text, a click in progress and running animations.
  const patch = (node, other) => {
    if (node.isEqualNode(other)) return;
    if (!node.attributes) { node.data = other.data; return; }
    if (node.hasAttribute("data-keep")) return;
    if (node.matches("details")) other.open = node.open;
    for (const name of node.getAttributeNames()) if (!other.hasAttribute(name)) node.removeAttribute(name);
    for (const { name, value } of other.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
    const keys = new Map([...node.childNodes, ...other.childNodes].map((child) => [child, keyOf(child)]));
    const wanted = new Set([...other.childNodes].map((child) => keys.get(child)));
    for (const child of [...node.children]) if (keys.get(child) && !wanted.has(keys.get(child))) child.remove();
    const rest = [...node.childNodes];
    for (const next of [...other.childNodes]) {
      const isSame = (child) => child.nodeName === next.nodeName && keys.get(child) === keys.get(next);
      const place = rest.findIndex((child) => isSame(child) || !keys.get(next) && (keys.get(child) || !next.attributes));
      if (place >= 0 && isSame(rest[place])) {
        for (const skipped of rest.splice(0, place)) skipped.remove();
        patch(rest.shift(), next);
      } else {
        showArrival(node.insertBefore(next, rest[0] ?? null));
      }
    }
    for (const child of rest) child.remove();
  };

  // Lets new blocks grow into the strip.
  const showArrival = (node) => {
    if (!node.matches?.(".strip > li") || matchMedia("(prefers-reduced-motion: reduce)").matches) return;
    node.querySelector("a.tile:not(.next)")
      ?.animate({ opacity: [0, 1], transform: ["translateX(-40%) scale(.8)", "none"] }, { duration: 450, easing: "ease-out" });
  };

  // Replaces the parts of this page that differ from a fresh copy of it.
  const refresh = async () => {
    const session = window.sessionHeaders;
    const response = await fetch(location.href, { headers: { accept: "text/html", ...session }, signal: AbortSignal.timeout(60000) });
    const fresh = new DOMParser().parseFromString(await response.text(), "text/html");
    if (!fresh.body.dataset.clock) throw new Error(`HTTP ${response.status}`);
    if (session !== window.sessionHeaders) return;
    setClock(fresh.body.dataset);
    addCopy(fresh);
    const parts = ["header.top", "#notice"];
    if (words.posted === "false") {
      const scripts = (page) => [...page.scripts].map((script) => script.getAttribute("src")).join();
      if (response.redirected || scripts(fresh) !== scripts(document)) return location.reload();
      parts.push("title", "main", "body > footer > p");
    }
    for (const part of parts) patch(document.querySelector(part), fresh.querySelector(part));
    tick();
  };

  // Fee estimates and health trail an event by up to a second; names and chart samples change without one.
  const SETTLE_MS = 1500;
  const IDLE_MS = 30000;
  let timer;
  let waiting = false;
  let running = false;
  let paused = false;
  let missed = true;
  let failures = 0;
  const update = async (nextMs) => {
    if (paused || document.hidden) { missed = true; return; }
    if (running) { waiting = true; return; }
    running = true;
    clearTimeout(timer);
    try { await refresh(); failures = 0; } catch { nextMs = SETTLE_MS; failures++; }
    // Leaving the page fails one request too.
    const offline = document.getElementById("offline");
    if (failures < 3) offline.textContent = failures === 2 ? offline.dataset.text : "";
    timer = setTimeout(update, nextMs, IDLE_MS);
    setTimeout(() => { running = false; if (waiting) { waiting = false; changed(); } }, 400);
  };
  const changed = () => update(SETTLE_MS);

  const listen = () => {
    const live = document.querySelector(".live");
    const receive = ({ data }) => {
      if (data === "changed") return changed();
      const isOpen = data === "open";
      live.classList.toggle("on", isOpen && !paused);
      if (isOpen) live.hidden = false; else { missed = true; changed(); }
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
    setInterval(() => document.querySelector("[data-poll]") && changed(), 1000);
    addEventListener("operated", changed);
    addEventListener("session", () => refresh().catch(changed));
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

  // Shows a chart's value under the pointer or finger.
  const readout = Object.assign(document.createElement("div"), { className: "readout" });
  const point = ({ target, clientX, clientY }) => {
    document.querySelector(".pointed")?.removeAttribute("class");
    const bands = [...target.closest?.(".plot")?.querySelectorAll("rect") ?? []];
    // They are ordered from right to left.
    const band = bands.find((rect) => rect.getBoundingClientRect().left <= clientX);
    // A live update removes it from the page.
    readout.remove();
    if (!band) return;
    document.body.append(readout);
    band.classList.add("pointed");
    readout.textContent = band.textContent;
    const width = readout.offsetWidth;
    readout.style.left = `${Math.max(4, Math.min(clientX - width / 2, document.body.clientWidth - width - 4))}px`;
    readout.style.top = `${clientY - 48}px`;
  };
  for (const name of ["pointermove", "pointerdown", "scroll"]) addEventListener(name, point);

  const section = document.querySelector(".top [aria-current]");
  section?.parentNode.scrollTo(section.offsetLeft - innerWidth / 3, 0);

  addCopy(document);
  tick();
  setInterval(tick, 1000);
  listen();
})();
