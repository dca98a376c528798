// Takes the README's screenshots: `just pictures`.
//
// Arguments: the paths of synod and Chromium, and the folder of the pictures.
import { launch, leader, newTab, press, withNetwork } from './operator.js';

const [synod, chromium, folder] = process.argv.slice(2);
const browser = await launch(chromium);

async function picture(file, options, view, arrange) {
  await withNetwork(synod, options, async link => {
    const page = await newTab(browser, { reducedMotion: 'reduce', ...view });
    await page.goto(link);
    await press(page, 'Create demo wallets');
    await arrange(page);
    await page.mouse.move(0, 0);
    await page.evaluate(() => scrollTo(0, 0));
    await page.screenshot({ path: `${folder}/${file}` });
    await page.close();
  });
}

try {
  const light = { colorScheme: 'light', viewport: { width: 1280, height: 624 } };
  await picture('explorer.png', ['--engine', 'pos', '--slot-time', '1s'], light, async page => {
    await press(page, 'Pay');
    await page.getByRole('link', { name: 'Home' }).click();
    await page.locator('.slots a').nth(49).waitFor({ state: 'attached' });
  });
  const dark = { colorScheme: 'dark', viewport: { width: 1280, height: 824 } };
  await picture('network.png', ['--engine', 'raft', '--nodes', '5', '--block-time', '1s'], dark, async page => {
    const first = await leader(page);
    await press(page, `Stop ${first}`);
    await leader(page, first);
    await page.locator('.slots a').nth(19).waitFor({ state: 'attached' });
    await page.reload();
    await page.getByRole('button', { name: 'Sign out' }).waitFor();
  });
} finally {
  await browser.close();
}
