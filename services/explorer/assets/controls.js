// The controls of the Network and home pages. They appear once the explorer has accepted this browser's token.
"use strict";
(() => {
  const STORAGE_KEY = "synod-token";
  const MESSAGE_MS = 4000;
  const session = /** @type {HTMLFormElement} */ (document.getElementById("session"));
  const signInForm = /** @type {HTMLFormElement | null} */ (document.getElementById("sign-in"));
  const outcome = /** @type {HTMLElement} */ (document.getElementById("outcome"));
  const words = outcome.dataset;
  let token = "";
  let timer = 0;
  let isBusy = false;

  /** @type {(text: string | undefined, kind: "busy" | "done" | "error") => void} */
  const report = (text, kind) => {
    outcome.textContent = text ?? "";
    outcome.className = kind;
    clearTimeout(timer);
    if (kind === "done") timer = window.setTimeout(() => { outcome.textContent = ""; }, MESSAGE_MS);
  };

  /** @type {(route: string, secret: string, body?: URLSearchParams) => Promise<Response>} */
  const post = (route, secret, body) =>
    fetch(new URL(route, session.action), { method: "POST", headers: { authorization: `Bearer ${secret}` }, body });

  /** @param {string} value */
  const setToken = (value) => {
    token = value;
    document.documentElement.dataset.operator = String(Boolean(token));
    if (token) localStorage.setItem(STORAGE_KEY, token); else localStorage.removeItem(STORAGE_KEY);
  };

  /** Exchanges a secret for the browser's token. @param {string | null} secret */
  const signIn = async (secret) => {
    const response = secret ? await post("session", secret).catch(() => null) : null;
    if (response?.ok) setToken(await response.text());
    return Boolean(response?.ok);
  };

  const openLink = async () => {
    const key = new URLSearchParams(location.hash.slice(1)).get("key");
    if (key) history.replaceState(null, "", location.pathname + location.search);
    if (await signIn(key) || await signIn(localStorage.getItem(STORAGE_KEY))) return;
    document.documentElement.dataset.operator = "false";
    if (key) report(words.refused, "error");
  };

  /** @param {HTMLFormElement} form */
  const act = async (form) => {
    const body = new URLSearchParams({ action: form.dataset.action ?? "" });
    new FormData(form).forEach((value, name) => body.append(name, String(value)));
    const response = await post("actions", token, body);
    const result = response.headers.get("location");
    if (result) location.assign(new URL(result, response.url));
    if (response.ok) return report(response.status === 202 ? words.restarting : words.done, "done");
    if (response.status === 401) setToken("");
    // The problem's hint is left out: it names commands and routes.
    report((await response.json()).detail, "error");
  };

  addEventListener("submit", async (event) => {
    const form = /** @type {HTMLFormElement} */ (event.target);
    if (!form.dataset.action) return;
    event.preventDefault();
    if (isBusy) return;
    isBusy = true;
    report(words.working, "busy");
    await act(form).catch(() => report(words.failed, "error"));
    isBusy = false;
    dispatchEvent(new Event("operated"));
  });

  signInForm?.addEventListener("submit", async (event) => {
    event.preventDefault();
    const isAccepted = await signIn(signInForm.querySelector("input")?.value.trim() ?? null);
    signInForm.reset();
    report(isAccepted ? words.done : words.refused, isAccepted ? "done" : "error");
  });
  document.getElementById("sign-out")?.addEventListener("click", () => setToken(""));
  outcome.addEventListener("click", () => { outcome.textContent = ""; });
  addEventListener("keydown", (event) => {
    if (event.key === "Escape" && document.querySelector(".drawer:target")) location.hash = "content";
  });
  addEventListener("hashchange", openLink);
  if (signInForm) signInForm.hidden = false;
  openLink();
})();
