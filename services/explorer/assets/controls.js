// The sign-in, the forms that need it, and the controls of the Network and home pages.
//
// A navigation cannot carry the session's token. So explorer.js reads the page again with it, and forms are sent from here.
"use strict";
(() => {
  const MESSAGE_MS = 4000;
  // A control that is sent again unchanged within this time repeats its request, which pays once.
  const REPEAT_MS = 2000;
  // Also the key in local storage, since explorers under different sub-paths share that.
  const sessionUrl = /** @type {HTMLFormElement} */ (document.getElementById("session")).action;
  const outcome = /** @type {HTMLElement} */ (document.getElementById("outcome"));
  const words = outcome.dataset;
  const page = document.body.dataset;
  let token = "";
  let timer = 0;
  let isBusy = false;
  let last = { fields: "", key: "", until: 0 };

  /** @type {(text: string | undefined, kind: "busy" | "done" | "pending" | "error") => void} */
  const report = (text, kind) => {
    outcome.textContent = text ?? "";
    outcome.className = kind;
    clearTimeout(timer);
    if (kind === "done") timer = window.setTimeout(() => { outcome.textContent = ""; }, MESSAGE_MS);
  };

  /** Shows an error beside the fields of a form, if it has any. @type {(form: HTMLFormElement, text?: string) => void} */
  const refuse = (form, text) => {
    const place = form.querySelector(".refusal:not([id])");
    if (place) place.textContent = text ?? "";
    report(place ? "" : text, "error");
  };

  /** @type {(method: string, url: string | URL, secret: string, body?: URLSearchParams) => Promise<Response>} */
  const send = (method, url, secret, body) => fetch(url, { method, headers: { authorization: `Bearer ${secret}` }, body });

  /** Shows the page as a session may see it. @param {string | null} value */
  const useToken = (value) => {
    token = value ?? "";
    Reflect.set(window, "sessionHeaders", token ? { authorization: `Bearer ${token}` } : {});
    if (page.posted === "script") page.posted = "false";
    dispatchEvent(new Event("session"));
  };

  /** Replaces the session in all tabs, and revokes the old one. @param {string} value */
  const changeSession = async (value) => {
    const old = token;
    if (value) localStorage.setItem(sessionUrl, value); else localStorage.removeItem(sessionUrl);
    useToken(value);
    if (old) await send("DELETE", sessionUrl, old);
    if (page.posted === "true") location.assign(location.pathname + location.search);
  };

  /** Exchanges a secret for a session, and returns whether it was accepted. @param {string} secret */
  const signIn = async (secret) => {
    const response = /^[!-~]+$/.test(secret) ? await send("POST", sessionUrl, secret) : null;
    if (response?.ok) await changeSession(await response.text());
    return Boolean(response?.ok);
  };

  const openLink = async () => {
    const key = new URLSearchParams(location.hash.slice(1)).get("key");
    if (!key) return;
    history.replaceState(null, "", location.pathname + location.search);
    if (await signIn(key)) return;
    // The browser that has used the link may open it again.
    const isSignedIn = token && (await (await send("GET", location.href, token)).text()).includes('id="sign-out"');
    if (!isSignedIn) report(words.refused, "error");
  };

  /** @type {(form: HTMLFormElement, submitter: HTMLElement | null) => URLSearchParams} */
  const fieldsOf = (form, submitter) => {
    const fields = new URLSearchParams();
    new FormData(form, submitter).forEach((value, name) => fields.append(name, String(value)));
    return fields;
  };

  /** Sends a control. @type {(form: HTMLFormElement, body: URLSearchParams) => Promise<void>} */
  const act = async (form, body) => {
    body.set("action", form.dataset.action ?? "");
    const isRepeated = last.fields === String(body) && performance.now() < last.until;
    const key = isRepeated ? last.key : crypto.getRandomValues(new Uint32Array(4)).join("-");
    // Without a definite response the request may have paid, so its key stays.
    last = { fields: String(body), key, until: Infinity };
    body.set("key", key);
    const response = await send("POST", new URL(`actions?lang=${document.documentElement.lang}`, sessionUrl), token, body);
    if (response.status < 500) last.until = performance.now() + REPEAT_MS;
    const result = response.headers.get("location");
    if (result) location.assign(new URL(result, response.url));
    // The problem's hint is left out: it names commands and routes.
    if (response.status === 401) return report((await response.json()).detail, "error");
    if (!response.ok) return refuse(form, (await response.json()).detail);
    const reason = await response.text();
    if (reason) report(reason, "pending"); else report(response.status === 202 ? words.restarting : words.done, "done");
  };

  /** Sends a form with the token, and shows its result. @type {(form: HTMLFormElement, body: URLSearchParams) => Promise<void>} */
  const post = async (form, body) => {
    const response = await send("POST", form.getAttribute("action") ?? "", token, body);
    if (response.redirected) {
      report("", "done");
      return location.assign(response.url);
    }
    const text = await response.text();
    const main = new DOMParser().parseFromString(text, "text/html").querySelector("main");
    if (!main) return refuse(form, JSON.parse(text).detail);
    page.posted = "script";
    document.querySelector("main")?.replaceWith(main);
    report("", "done");
    main.querySelector(".alert.good")?.scrollIntoView({ block: "nearest" });
    /** @type {HTMLElement | null} */ (main.querySelector("[aria-invalid]"))?.focus();
  };

  /** @param {HTMLFormElement} form */
  const enterToken = async (form) => {
    if (await signIn(form.querySelector("input")?.value.trim() ?? "")) report(words.done, "done");
    else refuse(form, words.refused);
  };

  /** One request runs at a time, so no button that sends one can be pressed meanwhile. @param {boolean} value */
  const setBusy = (value) => {
    isBusy = value;
    for (const button of document.querySelectorAll("form:is([method=post], [data-action], #sign-in) button")) button.toggleAttribute("disabled", value);
  };
  // A live update brings enabled buttons.
  new MutationObserver(() => isBusy && setBusy(true)).observe(document.body, { subtree: true, childList: true, attributeFilter: ["disabled"] });

  addEventListener("submit", async (event) => {
    const form = /** @type {HTMLFormElement} */ (event.target);
    const sender = form.matches("#sign-in") ? enterToken : form.dataset.action ? act : token && form.method === "post" && post;
    if (!sender) return;
    event.preventDefault();
    if (isBusy) return;
    const [fields, focused] = [fieldsOf(form, event.submitter), /** @type {HTMLElement | null} */ (document.activeElement)];
    setBusy(true);
    for (const place of document.querySelectorAll(".refusal:not([id])")) place.textContent = "";
    report(words.working, "busy");
    await sender(form, fields).catch(() => refuse(form, words.failed));
    setBusy(false);
    if (document.activeElement === document.body) focused?.focus({ preventScroll: true });
    if (sender === act) dispatchEvent(new Event("operated"));
  });

  const reportFailure = () => report(words.failed, "error");
  addEventListener("click", (event) => {
    const target = /** @type {Element} */ (event.target);
    // A live update may have put the next step under a double click's second half. Only mining is worth repeating.
    if (event.detail > 1 && target.closest("form:is([method=post], [data-action]):not([data-action=mine]) button")) event.preventDefault();
    if (target.closest("#sign-out")) changeSession("").catch(reportFailure);
  });
  outcome.addEventListener("click", () => { outcome.textContent = ""; });
  addEventListener("keydown", (event) => {
    if (event.key === "Escape" && document.querySelector(".drawer:target")) location.hash = "content";
  });
  addEventListener("hashchange", () => openLink().catch(reportFailure));

  // Another tab may have signed in or out, also while this page was in the browser's history.
  const readSession = () => {
    const stored = localStorage.getItem(sessionUrl) ?? "";
    if (stored !== token) useToken(stored);
  };
  addEventListener("storage", readSession);
  addEventListener("pageshow", readSession);
  readSession();
  openLink().catch(reportFailure);
})();
