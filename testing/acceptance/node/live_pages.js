// Keeps pages of the explorer open, and compares each with a fresh copy on request.
//
// Arguments: the path of Chromium and the URLs. For each line of input it prints the differences as one line of JSON.
import { createInterface } from 'node:readline';
import { launch } from './operator.js';

// Only a failure takes so long.
const TIMEOUT_MS = 180_000;
const [chromium, ...urls] = process.argv.slice(2);

/** Runs in a page: returns its first difference from a fresh copy, in text, elements or attributes. */
async function difference() {
  const { document, DOMParser } = globalThis;
  const response = await fetch(document.URL, { headers: { accept: 'text/html' } });
  if (response.status >= 500) return `HTTP ${response.status}`;
  const describe = node => {
    if (!node.attributes) return node.data.trim() || [];
    if (node.matches('button.copy, .live, #outcome, #sign-in, input[name=key]')) return [];
    // Two copies read a running clock at different moments.
    if (node.matches('[data-stopped=false] time')) return node.closest('#members') ? 'heartbeat' : node.dateTime;
    const attributes = [...node.attributes].filter(({ name }) => name !== 'open').map(({ name, value }) => `${name}=${value}`);
    return [`<${node.nodeName} ${attributes.sort()}>`, ...[...node.childNodes].flatMap(describe)];
  };
  const [shown, fresh] = [document, new DOMParser().parseFromString(await response.text(), 'text/html')]
    .map(page => [page.title, ...[...page.body.children].flatMap(describe), 'end']);
  const place = fresh.findIndex((part, i) => part !== shown[i]);
  return place < 0 ? '' : `shows ${shown[place]} instead of ${fresh[place]}`;
}

async function settle(page, deadline) {
  for (;;) {
    const found = await page.evaluate(difference).catch(String);
    if (!found || Date.now() > deadline) return found;
    await page.waitForTimeout(300);
  }
}

const browser = await launch(chromium);
try {
  const context = await browser.newContext({ reducedMotion: 'reduce' });
  for (const url of urls) {
    const page = await context.newPage();
    // The idle refresh would hide a missed event. Only pages marked #idle keep it.
    if (!url.endsWith('#idle')) {
      await page.addInitScript(() => {
        const { setTimeout } = globalThis;
        globalThis.setTimeout = (run, ms, ...rest) => ms >= 30_000 ? 0 : setTimeout(run, ms, ...rest);
      });
    }
    await page.goto(url, { timeout: TIMEOUT_MS });
    page.setDefaultTimeout(TIMEOUT_MS);
    if (url.endsWith('/members')) {
      // Heartbeats appear although they emit no event.
      const heard = await page.locator('#members time').first().getAttribute('datetime');
      await page.locator(`#members time[datetime="${heard}"]`).first().waitFor({ state: 'detached' });
    }
  }
  const typing = context.pages().find(page => page.url().includes('/address/'));
  const field = typing.locator('.naming input[name=name]');
  await typing.locator('.naming summary').click();
  await field.fill('half a na');
  for await (const step of createInterface(process.stdin)) {
    const [faults, deadline] = [[], Date.now() + TIMEOUT_MS];
    for (const page of context.pages()) {
      const found = await settle(page, deadline);
      if (found) faults.push(`${step}: ${page.url()} ${found}`);
      // That page has used up the time in which the others could settle.
      if (found) break;
    }
    // During a revert the explorer may respond with an error page.
    const isKept = step === 'revert' || (await field.isVisible() && await field.inputValue() === 'half a na');
    if (!isKept) faults.push(`${step}: the open form was reset`);
    console.log(JSON.stringify(faults));
  }
} finally {
  await browser.close();
}
