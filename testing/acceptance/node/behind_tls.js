// Signs in to an explorer behind a TLS proxy, pays, and sees the payment arrive on a page that stays open.
//
// Arguments: the path of Chromium, the explorer's URL, and the token.
import assert from 'node:assert/strict';
import { launch, newTab, press } from './operator.js';

const [chromium, url, token] = process.argv.slice(2);
const browser = await launch(chromium);
try {
  const page = await newTab(browser, { ignoreHTTPSErrors: true });
  const strays = [];
  page.context().on('request', it => { if (!it.url().startsWith(url)) strays.push(it.url()); });
  await page.goto(`${url}/network#key=${token}`);
  await page.locator('#pay').waitFor();
  const mempool = await page.context().newPage();
  await mempool.goto(`${url}/mempool`);
  await mempool.locator('.live.on').waitFor();
  await press(page, 'Pay');
  await mempool.locator('a[href*="/tx/"]').first().click();
  // Only a secure origin has the clipboard.
  await mempool.locator('button.copy').first().waitFor();
  assert.deepEqual(strays, []);
} finally {
  await browser.close();
}
