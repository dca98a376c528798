// A user on another machine signs in once, uses every form that needs it, signs out, and sees the network stop.
//
// Reads { chromium, url, token, address, pictures } from standard input. The network has the wallets alice and bob.
// With a folder in `pictures`, the forms are drawn there. Fails with an exception.
import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { launch, newTab } from './operator.js';

const task = JSON.parse(await text(process.stdin));
const { url, token, address } = task;
const errors = [];

const read = async path => (await fetch(url + path, { headers: { authorization: `Bearer ${token}` } })).json();
const button = (page, name) => page.getByRole('button', { name, exact: true }).first();
const waiting = async () => (await read('/api/mempool')).count;

async function draw(page, name) {
  if (task.pictures) await page.screenshot({ path: `${task.pictures}/forms-${name}.png`, fullPage: true });
}

/** Clicks twice at the same place, as a hand does. */
async function clickTwice(page, name) {
  await button(page, name).scrollIntoViewIfNeeded();
  const { x, y, width, height } = await button(page, name).boundingBox();
  await page.mouse.click(x + width / 2, y + height / 2);
  await page.waitForTimeout(150);
  await page.mouse.click(x + width / 2, y + height / 2);
}

async function signIn(page) {
  await page.goto(`${url}/developer`);
  await page.getByLabel('Token').fill('wrong');
  await button(page, 'Sign in').click();
  await page.locator('#sign-in').getByText('the token is wrong').waitFor();
  await draw(page, 'sign-in');
  await page.getByLabel('Token').fill(token);
  await button(page, 'Sign in').click();
  await button(page, 'Sign out').waitFor();
  assert.deepEqual(await page.context().cookies(), []);
}

async function addWebhook(page) {
  await page.locator('#url').fill('http://127.0.0.1:9/paid');
  await page.locator('#subject').fill(address.slice(0, -1));
  await button(page, 'Add').click();
  await page.locator('#subject:focus + .refusal').waitFor();
  await draw(page, 'webhook');
  await page.locator('#subject').fill(address);
  await button(page, 'Add').click();
  await page.locator('#signing-secret').waitFor();
  assert.deepEqual((await read('/v1/webhooks')).map(it => it.url), ['http://127.0.0.1:9/paid']);
}

async function setName(page) {
  await page.goto(`${url}/address/${address}`);
  await page.locator('.naming summary').click();
  await page.locator('#own-name').fill('Tea shop');
  await button(page, 'Save').click();
  await page.locator('main').getByText('Tea shop').first().waitFor();
}

async function payOnce(page) {
  const before = await waiting();
  await page.goto(`${url}/faucet`);
  await page.locator('#address').fill(address);
  await clickTwice(page, 'Send coins');
  await page.locator('.alert.good').waitFor();

  await page.goto(`${url}/network`);
  await page.locator('#pay input').fill('1000');
  await button(page, 'Pay').click();
  await page.locator('#pay .refusal:not(:empty)').waitFor();
  await draw(page, 'network');
  await page.locator('#pay input').fill('0.125');
  // The second click comes when the first has been answered.
  await button(page, 'Pay').evaluate(async pay => {
    for (let clicks = 0; clicks < 2; clicks++) {
      pay.click();
      await new Promise(resolve => addEventListener('operated', resolve, { once: true }));
    }
  });
  await page.locator('.journeys > li', { hasText: 'alice → bob 0.125' }).waitFor();
  assert.equal(await waiting(), before + 2);
}

/** The second half of a double click comes when the page already offers to raise the fee of the replacement. */
async function bumpOnce(page) {
  const form = page.locator('[data-action=bump]');
  const first = await form.locator('[name=txid]').inputValue();
  await form.getByRole('button').click();
  await form.locator(`[name=txid]:not([value="${first}"])`).waitFor({ state: 'attached' });
  await form.evaluate(it => it.addEventListener('submit', () => { it.ownerDocument.body.dataset.submitted = 'again'; }));
  await form.getByRole('button').hover();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  assert.equal(await page.locator('body').getAttribute('data-submitted'), null);
}

async function authorizeSwagger(page) {
  await page.goto(`${url}/docs/`);
  await button(page, 'Authorize').click();
  await page.locator('.auth-container input').fill(token);
  await page.locator('.auth-btn-wrapper .authorize').click();
  await page.locator('.auth-btn-wrapper .btn-done').click();
  await page.getByLabel('Filter operations').fill('POST /v1/names');
  await page.locator('.opblock').nth(1).waitFor({ state: 'detached' });
  await page.locator('.opblock-summary-control').click();
  await page.locator('textarea', { hasText: 'label' }).waitFor();
  await button(page, 'Execute').click();
  assert.equal(await page.locator('.live-responses-table .response .response-col_status').innerText(), '200');
}

async function signOutInAnotherTab(page, other) {
  const session = await page.evaluate(() => Object.values(localStorage)[0]);
  await other.goto(`${url}/developer`);
  await other.locator('#webhook-list').waitFor();
  await button(other, 'Sign out').click();
  await other.locator('#webhook-list').waitFor({ state: 'detached' });
  await page.locator('[data-wallet=alice]').waitFor({ state: 'detached' });
  assert.equal(await page.locator('[data-action] button:visible').count(), 0);
  const request = { method: 'POST', headers: { authorization: `Bearer ${session}` }, body: 'action=heal' };
  assert.equal((await fetch(`${url}/network/actions`, request)).status, 401);
}

async function loseNetwork(page) {
  await page.bringToFront();
  await fetch(`${url}/control/v1/stop`, { method: 'POST', headers: { authorization: `Bearer ${token}` } });
  await page.getByText('Disconnected').waitFor();
  assert.equal(await page.locator(':is(#consensus, .live, .nodes .badge):visible').count(), 0);
  await draw(page, 'disconnected');
}

const browser = await launch(task.chromium);
try {
  const page = await newTab(browser, { viewport: { width: 390, height: 800 } });
  page.on('pageerror', it => errors.push(it.message));
  await signIn(page);
  await addWebhook(page);
  await setName(page);
  await payOnce(page);
  await bumpOnce(page);
  const other = await page.context().newPage();
  await authorizeSwagger(other);
  await signOutInAnotherTab(page, other);
  await loseNetwork(page);
  assert.deepEqual(errors, []);
} finally {
  await browser.close();
}
