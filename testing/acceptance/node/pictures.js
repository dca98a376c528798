// Takes the README's screenshots: `just pictures`.
//
// Arguments: the paths of synod and Chromium, and the folder of the pictures.
import { readFile } from 'node:fs/promises';
import { launch, leader, newTab, press, withNetwork } from './operator.js';

const WALLETS = ['demo-alice', 'demo-bob', 'demo-carol'];
// The number of payments and their fee rate in sat/vB, for one block each.
const BURSTS = [[9, 3], [18, 16], [3, 1], [24, 40], [12, 7], [6, 3], [15, 20]];

const [synod, chromium, folder] = process.argv.slice(2);
const browser = await launch(chromium);

/** Returns a function that sends the next burst of payments between the demo wallets. */
async function traffic(data) {
  const { wallet } = JSON.parse(await readFile(`${data}/endpoints.json`, 'utf8'));
  const call = async (path, body) => {
    const response = await fetch(`${wallet.url}/v1/wallets/${path}`, {
      method: body ? 'POST' : 'GET',
      headers: { authorization: `Bearer ${wallet.token}`, 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response.json();
  };
  const addresses = await Promise.all(WALLETS.map(async name => (await call(name)).first_address));
  let bursts = 0;
  return async () => {
    const [count, rate] = BURSTS[bursts++ % BURSTS.length];
    for (let index = 0; index < count; index++) {
      const recipients = [{ address: addresses[(index + 1) % WALLETS.length], amount_sat: (index + bursts) * 250_000 }];
      await call(`${WALLETS[index % WALLETS.length]}/payments`, { recipients, fee_rate_sat_vb: rate, unconfirmed: true });
    }
  };
}

async function picture(file, options, view, arrange) {
  await withNetwork(synod, options, async (link, data) => {
    const page = await newTab(browser, { reducedMotion: 'reduce', ...view });
    await page.goto(link);
    await press(page, 'Create demo wallets');
    await arrange(page, await traffic(data));
    await page.mouse.move(0, 0);
    await page.evaluate(() => scrollTo(0, 0));
    await page.screenshot({ path: `${folder}/${file}` });
    await page.close();
  });
}

/** Waits until a block has taken all payments from the mempool. */
async function confirmed(page) {
  const mempool = new URL('/api/mempool', page.url());
  while ((await (await fetch(mempool)).json()).count > 0) await page.waitForTimeout(100);
}

try {
  const light = { colorScheme: 'light', viewport: { width: 1280, height: 870 } };
  await picture('explorer.png', ['--engine', 'pos', '--slot-time', '3s'], light, async (page, pay) => {
    await page.getByRole('link', { name: 'Home' }).click();
    while (await page.locator('.slots .final').count() < 2) {
      await pay();
      await confirmed(page);
    }
    // A block may take the whole burst before the page is read.
    do {
      await pay();
      await page.reload();
      await page.getByRole('button', { name: 'Double-spend' }).waitFor();
      await page.locator('#pause').dispatchEvent('click');
    } while (await page.getByText('The mempool is empty').count() > 0);
  });
  const dark = { colorScheme: 'dark', viewport: { width: 1280, height: 857 } };
  await picture('network.png', ['--engine', 'raft', '--nodes', '5', '--block-time', '1s'], dark, async (page, pay) => {
    await pay();
    await confirmed(page);
    // The leader ends up in the minority, and the explorer follows the majority.
    const first = await leader(page);
    const [followed, ...others] = ['node-1', 'node-2', 'node-4', 'node-5'].filter(name => name !== first);
    for (const name of [first, others.at(-1)]) await page.getByRole('checkbox', { name }).check();
    await press(page, 'Split off');
    if (followed !== 'node-1') await press(page, `Follow ${followed}`);
    await leader(page, first);
    await pay();
    await confirmed(page);
    await page.reload();
    await page.getByRole('button', { name: 'Sign out' }).waitFor();
  });
} finally {
  await browser.close();
}
