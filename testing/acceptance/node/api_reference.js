// Opens the API reference from the explorer's navigation, finds an operation and executes its example.
//
// Arguments: the paths of synod and Chromium.
import assert from 'node:assert/strict';
import { launch, newTab, withNetwork } from './operator.js';

const [synod, chromium] = process.argv.slice(2);
const browser = await launch(chromium);
try {
  await withNetwork(synod, ['--preset', 'regtest', '--nodes', '1', '--mine', 'manual'], async link => {
    const page = await newTab(browser, {});
    await page.goto(link);
    await page.getByRole('navigation').getByRole('link', { name: 'API', exact: true }).click();
    await page.locator('.opblock').first().waitFor();
    const sections = await page.locator('.opblock-tag > a').allInnerTexts();
    assert.deepEqual([sections[0], sections.at(-1)], ['Start here', 'Wallet synchronization']);

    await page.getByLabel('Filter operations').fill('GET merkle-proof');
    await page.locator('.opblock').nth(1).waitFor({ state: 'detached' });
    await page.locator('.opblock-summary-control').click();
    // The form is filled in after the operation's references are resolved.
    await page.locator('input[placeholder=txid]:not([value=""])').waitFor();
    await page.getByRole('button', { name: 'Execute' }).click();
    assert.equal(await page.locator('.live-responses-table .response .response-col_status').innerText(), '200');

    await page.locator('.opblock-summary-control').click();
    await page.getByLabel('Filter operations').fill('listOutputPayments');
    await page.locator('.opblock-summary-control', { hasText: '/v1/payments' }).click();
    await page.locator('input[placeholder=reference]').waitFor();
    const [request] = await Promise.all([page.waitForRequest(/\/v1\/payments/), page.getByRole('button', { name: 'Execute' }).click()]);
    assert.equal(new URL(request.url()).search, '');
  });
} finally {
  await browser.close();
}
