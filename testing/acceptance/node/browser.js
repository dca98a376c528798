// Opens pages in headless Chromium, wide and narrow, in each theme, and says what is wrong with them.
//
// Reads { chromium, pictures, allThemes, site: { name, url, pages: [{ path, status, wait, fill, press, point, early, order }] }, tabs?: { url, count } } from standard input:
// `wait` selects what a script has to show first, `fill` has values for fields by their selectors, `press` is what is clicked then. With the name of a folder in
// `pictures` each page is drawn there. `point` selects a chart to hover over, and `early` what a phone must show without scrolling.
// `order` selects parts that a phone must show from top to bottom.
// Without `allThemes`, only the first page is checked in every theme, and the others wide in the light one and narrow in the dark one.
// Prints a line of JSON for each page: { site, path, faults: [text] }.
import { text } from 'node:stream/consumers';
import axe from 'axe-core/axe.min.js';
import { chromium } from 'playwright-core';

const AT_ONCE = 2;
const HEIGHT = 900;
const PHONE_WIDTH = 390;
// How far below the navigation a phone still shows a whole row.
const EARLY_PX = 360;
const TABS_TIMEOUT_MS = 90_000;
const STANDARD = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'];
// What depends on the theme, and what on the width; all the rest is looked at once.
const COLOURS = ['color-contrast'];
const STRONG_COLOURS = ['color-contrast-enhanced'];
const PLACES = ['target-size', 'scrollable-region-focusable'];
const LOOKS = [
  { width: 1280, colorScheme: 'light', contrast: 'no-preference' },
  { width: 1280, colorScheme: 'dark', contrast: 'no-preference', rules: COLOURS },
  { width: 1280, colorScheme: 'light', contrast: 'more', rules: STRONG_COLOURS },
  { width: 1280, colorScheme: 'dark', contrast: 'more', rules: STRONG_COLOURS },
  { width: 320, colorScheme: 'dark', contrast: 'no-preference', rules: [...COLOURS, ...PLACES] },
  { width: 320, colorScheme: 'light', contrast: 'no-preference', rules: [] },
];
const BASIC_LOOKS = [LOOKS[0], LOOKS[4]];

/** Names the elements that make the page wider than its window. */
const findOverflow = () => {
  const { scrollWidth, clientWidth } = document.documentElement;
  if (scrollWidth <= clientWidth) return [];
  const isOut = it => it.getBoundingClientRect().right > clientWidth + 1;
  const wide = [...document.querySelectorAll('body *')].filter(it => isOut(it) && !it.closest('.scroll, .strip'));
  return [`${scrollWidth} px wide: ${wide.slice(0, 3).map(it => `${it.localName}.${it.className}`).join(', ')}`];
};

async function checkAccess(page, rules) {
  if (rules?.length === 0) return [];
  const runOnly = rules ? { type: 'rule', values: rules } : { type: 'tag', values: STANDARD };
  const options = { runOnly, resultTypes: ['violations'], preload: false };
  if (!rules) options.rules = { 'target-size': { enabled: true } };
  const violations = await page.evaluate(async given => (await window.axe.run(document, given)).violations, options);
  return violations.flatMap(({ id, nodes }) =>
    nodes.slice(0, 3).map(it => `${id}: ${it.target} ${it.failureSummary.replace(/\s+/g, ' ')} ${it.html.slice(0, 200)}`));
}

/** Collects what the browser says of a page, and what it asks other hosts for. */
function listen(page, url, status, faults) {
  page.on('console', message => {
    const isExpected = status >= 400 && message.text().includes(`status of ${status}`);
    if (['error', 'warning'].includes(message.type()) && !isExpected) faults.push(`console: ${message.text()}`);
  });
  page.on('pageerror', error => faults.push(`script: ${error.message}`));
  page.on('request', request => {
    const isOwn = request.url().startsWith(`${url}/`) || request.url().startsWith('data:');
    if (!isOwn) faults.push(`asks elsewhere: ${request.url()}`);
  });
}

async function open(page, url, { path, status, wait, fill, press }) {
  let answer = await page.goto(url + path, { waitUntil: 'load' });
  if (wait) await page.waitForSelector(wait);
  for (const [field, value] of Object.entries(fill ?? {})) await page.fill(field, value);
  if (press) {
    const next = page.waitForNavigation({ waitUntil: 'load' });
    await page.click(press);
    answer = await next;
  }
  return answer.status() === status ? [] : [`status ${answer.status()}`];
}

/** Leaves the page that a tab shows, and forgets the preferences that it has set: pages keep them in cookies. */
async function reset(page) {
  page.removeAllListeners();
  if (page.url().includes('/network')) await page.evaluate(() => localStorage.clear());
  await page.goto('about:blank');
  await page.context().clearCookies();
  const { width, ...media } = LOOKS[0];
  await page.setViewportSize({ width, height: HEIGHT });
  await page.emulateMedia(media);
}

const findWrappedMenu = () => {
  const rows = new Set([...document.querySelectorAll('.top nav a')].map(it => it.getBoundingClientRect().top));
  return rows.size > 1 ? [`the navigation takes ${rows.size} rows`] : [];
};

async function checkPhoneOrder(page, selectors) {
  await page.setViewportSize({ width: PHONE_WIDTH, height: HEIGHT });
  const tops = await Promise.all(selectors.map(it => page.$eval(it, part => part.getBoundingClientRect().top)));
  return tops.slice(1).every((top, before) => top > tops[before]) ? [] : [`${selectors} begin at ${tops}`];
}

async function visit(page, site, wanted, { pictures, allThemes }) {
  const faults = [];
  await reset(page);
  listen(page, site.url, wanted.status, faults);
  try {
    faults.push(...await open(page, site.url, wanted));
    if (wanted.point) {
      await page.hover(wanted.point);
      await page.waitForSelector('.readout:has-text("UTC")');
      await page.mouse.move(0, 0);
    }
    if (wanted.early) {
      await page.setViewportSize({ width: PHONE_WIDTH, height: HEIGHT });
      const top = await page.$eval(wanted.early, it => it.getBoundingClientRect().top - it.closest('main').getBoundingClientRect().top);
      if (top > EARLY_PX) faults.push(`${wanted.early} begins ${top} px below the navigation`);
    }
    if (wanted.order) faults.push(...await checkPhoneOrder(page, wanted.order));
    await page.evaluate(() => document.querySelectorAll('details.fold').forEach(it => { it.open = true; }));
    await page.evaluate(axe.source);
    const hasThemes = await page.evaluate(() => 'theme' in document.documentElement.dataset);
    for (const { width, rules, ...media } of allThemes || wanted === site.pages[0] ? LOOKS : BASIC_LOOKS) {
      if (media.contrast === 'more' && !hasThemes) continue;
      await page.setViewportSize({ width, height: HEIGHT });
      await page.emulateMedia(media);
      const look = `${width}-${media.colorScheme}${media.contrast === 'more' ? '-contrast' : ''}`;
      const found = [...await page.evaluate(findOverflow), ...await page.evaluate(findWrappedMenu), ...await checkAccess(page, rules)];
      faults.push(...found.map(it => `${look}: ${it}`));
      if (pictures) {
        const file = `${site.name}${wanted.path}${wanted.press ?? ''}`.replace(/[^a-z0-9]+/gi, '-').slice(0, 60);
        await page.screenshot({ path: `${pictures}/${file}.${look}.png`, fullPage: true });
      }
    }
  } catch (error) {
    faults.push(error.message);
  }
  console.log(JSON.stringify({ site: site.name, path: wanted.path, faults }));
}

/** Opens a page in many tabs, more than a browser has connections to a host. Each must load and then update itself. */
async function checkTabs(browser, { url, count }) {
  const faults = [];
  const first = await browser.newPage();
  try {
    await first.goto(url);
    // Tabs that a page opens share its process.
    await first.evaluate(given => { window.tabs = Array.from({ length: given }, () => window.open(location.href)); }, count);
    const allUpdated = () => window.tabs.map(tab => {
      const shown = tab.document.querySelector('.live.on') && tab.document.querySelector('#glance').textContent;
      tab.shownFirst ||= shown;
      return shown && shown !== tab.shownFirst;
    }).every(Boolean);
    for (const end = Date.now() + TABS_TIMEOUT_MS; !await first.evaluate(allUpdated); await first.waitForTimeout(200)) {
      if (Date.now() > end) throw new Error('some tabs did not load or update');
    }
  } catch (error) {
    faults.push(error.message);
  }
  console.log(JSON.stringify({ site: 'tabs', path: url, faults }));
}

const task = JSON.parse(await text(process.stdin));
const isRoot = process.getuid?.() === 0;
const browser = await chromium.launch({
  executablePath: task.chromium,
  // Chromium cannot shut itself in when root starts it.
  chromiumSandbox: !isRoot,
  args: [
    '--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run', '--disable-quic',
    '--disable-gpu',
    // No page lives long enough to earn back the optimising compiler, or frequent collections of garbage.
    '--js-flags=--no-opt --min-semi-space-size=64 --max-semi-space-size=64',
  ],
});
const waiting = [...task.site.pages];
const work = async () => {
  // The tab is reused, since each new one starts a process.
  const page = await browser.newPage({ reducedMotion: 'reduce' });
  for (let next; (next = waiting.shift());) await visit(page, task.site, next, task);
};
await Promise.all(Array.from({ length: AT_ONCE }, work));
if (task.tabs) await checkTabs(browser, task.tabs);
await browser.close();
