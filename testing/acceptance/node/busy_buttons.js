// While one control of the Network page is at work, the buttons of all are disabled, also across live updates.
//
// Arguments: the paths of synod and Chromium.
import assert from 'node:assert/strict';
import { launch, newTab, press, withNetwork } from './operator.js';

const [synod, chromium] = process.argv.slice(2);
const options = ['--preset', 'regtest', '--nodes', '1', '--mine', 'manual', '--wallet', 'alice=1btc', '--wallet', 'bob'];
const browser = await launch(chromium);
try {
  await withNetwork(synod, options, async link => {
    const page = await newTab(browser, {});
    await page.goto(link);
    await page.locator('#pay').waitFor();
    const held = new Promise(resolve => { page.route(/\/network\/actions\?/, resolve, { times: 1 }); });
    await page.locator('[data-action=mine] button').click();
    const mining = await held;
    // The page reads itself again every second, and the second reading starts after the first is shown.
    for (let readings = 0; readings < 2; readings++) await page.waitForResponse(/\/network$/);
    assert.equal(await page.locator('form[data-action] button:enabled').count(), 0);

    await mining.continue();
    await page.locator('#outcome.done').waitFor({ state: 'attached' });
    await press(page, 'Pay');
    await page.locator('[data-action=bump]').waitFor();
  });
} finally {
  await browser.close();
}
