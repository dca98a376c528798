// Starts a network with `synod up`, and opens the link that it prints in headless Chromium.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { chromium } from 'playwright-core';

// Only a failure takes so long.
const TIMEOUT_MS = 240_000;

// Runs a command with a terminal as its output, since only that gets the link's key, and passes on what it shows.
const ON_TERMINAL = `
import contextlib, os, subprocess, sys
screen, terminal = os.openpty()
process = subprocess.Popen(sys.argv[1:], stdout=terminal)
os.close(terminal)
with contextlib.suppress(OSError):
    while shown := os.read(screen, 4096):
        os.write(1, shown)
sys.exit(process.wait())
`;

export const launch = executablePath => chromium.launch({
  executablePath,
  // Chromium's sandbox does not work for root.
  chromiumSandbox: process.getuid?.() !== 0,
  args: ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--disable-gpu'],
});

/** Runs `use` with the link and the data directory of a new network, and removes the network afterwards. */
export async function withNetwork(synod, options, use) {
  const data = await mkdtemp(join(tmpdir(), 'synod-'));
  const command = ['up', '--data', data, '--ports', 'auto', '--until-input-ends', ...options];
  const child = spawn('python3', ['-c', ON_TERMINAL, synod, ...command], { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  try {
    for await (const line of createInterface(child.stdout)) {
      const link = /http:\S+#key=\w+/.exec(line);
      if (link) return await use(link[0], data);
    }
    throw new Error('synod up printed no link');
  } finally {
    child.stdin.end();
    await exited;
    await rm(data, { recursive: true });
  }
}

/** Opens a tab in a new browser profile. */
export async function newTab(browser, options) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(TIMEOUT_MS);
  return context.newPage();
}

/** Presses a button of the Network page, and waits until its action has succeeded. */
export async function press(page, name) {
  const [response] = await Promise.all([
    page.waitForResponse(/\/network\/actions\?/),
    page.getByRole('button', { name, exact: true }).first().click(),
  ]);
  if (!response.ok()) throw new Error(`${name}: ${await response.text()}`);
  await page.locator('#outcome:not(.busy)').waitFor({ state: 'attached' });
}

/** Waits until a node other than `former` leads, and returns its name. */
export const leader = (page, former = '') =>
  page.locator(`[data-node]:not([data-node="${former}"]):has(.leading)`).first().getAttribute('data-node');
