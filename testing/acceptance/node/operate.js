// A user stops the Raft leader on the Network page, sees the election, pays, and sees the payment become final.
// Then the user opens the details of a node, and tries a suggestion of that page and one of the home page.
//
// Arguments: the paths of synod and Chromium. Fails with an exception.
import assert from 'node:assert/strict';
import { launch, leader, newTab, press, withNetwork } from './operator.js';

const MAX_PAGE_BYTES = 100_000;
const [synod, chromium] = process.argv.slice(2);

async function explore(page) {
  await page.locator('#topology a[href="#node-2"]').click();
  const details = page.getByRole('region', { name: 'node-2', exact: true });
  const command = await details.locator('pre').first().innerText();
  assert.equal((await (await fetch(command.replace('curl ', ''))).json()).engine, 'raft');
  const hashes = await details.evaluate(drawer => [...drawer.querySelectorAll('.short')].map(hash => {
    window.getSelection().selectAllChildren(hash);
    return [window.getSelection().toString(), hash.title];
  }));
  assert.ok(hashes.length > 0);
  for (const [copied, whole] of hashes) assert.equal(copied, whole);
  await page.evaluate(() => window.getSelection().removeAllRanges());
  await press(page, 'Follow node-2');
  await page.locator('#consensus', { hasText: 'node-2' }).waitFor();
  await page.keyboard.press('Escape');
  await details.waitFor({ state: 'hidden' });

  await page.getByRole('button', { name: 'Make a payment' }).click();
  await page.waitForURL('**/tx/*');
  await page.locator('.brand').click();
  await page.getByRole('button', { name: 'Split the network' }).click();
  for (const state of ['Stalled', 'Finalizing']) await page.locator('[data-side]').getByText(state).waitFor();
}

async function operate(browser, link) {
  const [url, key] = link.split('#key=');
  const page = await newTab(browser, { reducedMotion: 'reduce' });
  const requests = [];
  const errors = [];
  page.on('request', it => requests.push(`${it.url().split('#')[0]} ${it.headers().referer}`));
  page.on('pageerror', it => errors.push(it.message));
  await page.goto(link);
  await page.getByRole('button', { name: 'Sign out' }).waitFor();
  assert.equal(page.url(), url);
  const bytes = await page.evaluate(() => performance.getEntries()
    .filter(it => it.initiatorType !== 'fetch').reduce((sum, it) => sum + (it.encodedBodySize ?? 0), 0));
  assert.ok(bytes > 0 && bytes < MAX_PAGE_BYTES, `${bytes} bytes`);
  console.log(`The Network page with styles and scripts: ${bytes} bytes`);

  // The link works once, so another browser can only look.
  const visitor = await newTab(browser);
  await visitor.goto(link);
  await visitor.getByText('This link was already used').waitFor();
  assert.equal(await visitor.locator('[data-node]').count(), 3);
  assert.equal(await visitor.locator('[data-action] button:visible').count(), 0);
  await visitor.close();

  await press(page, 'Create demo wallets');
  const first = await leader(page);
  await page.getByLabel('Amount in BTC').fill('0.125');
  await press(page, `Stop ${first}`);
  await page.locator(`[data-node="${first}"]`).getByText('Stopped').waitFor();
  await leader(page, first);

  // The amount was typed before these updates of the page.
  await press(page, 'Pay');
  await page.locator('.journeys > li', { hasText: 'demo-alice → demo-bob 0.125' }).getByText('✓ Final').waitFor();
  await page.locator('[data-wallet="demo-bob"]', { hasText: '10.125' }).waitFor();

  await page.reload();
  await press(page, `Start ${first}`);
  await page.locator(`[data-node="${first}"]`).getByText('In sync').waitFor();

  // Alice's page has her change, and the browser's find locates an address that is shown shortened.
  await page.goto(new URL('search?q=demo-alice', url).href);
  await page.locator('#sums', { hasText: '9.8749' }).waitFor();
  const address = await page.locator('#addresses .short').first().getAttribute('title');
  assert.ok(await page.evaluate(text => window.find(text), address));

  await page.goto(url);
  await explore(page);
  assert.deepEqual(errors, []);
  assert.deepEqual(requests.filter(it => it.includes(key) || !it.startsWith(new URL(url).origin)), []);
}

const browser = await launch(chromium);
try {
  await withNetwork(synod, ['--engine', 'raft'], link => operate(browser, link));
} finally {
  await browser.close();
}
