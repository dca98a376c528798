/** The client as the tests of a shop use it. */

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';

import { ControlError, Network, networkFor } from 'synod-client';

const SHOP = 'bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk';

test('a payment lives through a reorganisation, a partition and a revert', async (t) => {
  const network = await networkFor(t);
  const txid = await network.faucet(SHOP, 50_000);
  assert.equal((await network.wait({ txid, confirmations: 0 })).confirmations, 0);
  const saved = await network.saveSnapshot('unpaid');
  const [block] = await network.mine();
  assert.equal((await network.wait({ txid })).block_hash, block);

  const branch = await network.reorg({ depth: 1, drop: [txid] });
  assert.deepEqual([branch.replaced, branch.unconfirmed], [[block], [txid]]);

  const sides = (await network.part(['node-1', 'node-2'])).map((node) => node.side);
  assert.deepEqual(sides, [0, 0, 1]);
  const longer = await network.mine(3, { node: 'node-3' });
  await network.heal();
  assert.equal((await network.wait()).hash, longer.at(-1));

  assert.equal((await network.setLink('node-2', { delayMs: 50 }))[1].delay_ms, 50);
  await assert.rejects(network.follow('node-9'), { code: 'unknown-node' });
  assert.equal((await network.setNode('node-2', 'stopped'))[1].state, 'stopped');
  await network.mine();
  await network.setNode('node-2', 'running');
  assert.deepEqual(await network.revert('unpaid'), saved);
  assert.deepEqual(await network.snapshots(), [saved]);
  await network.deleteSnapshot('unpaid');
  assert.equal((await network.wait({ txid, confirmations: 0 })).confirmations, 0);
});

test('time and refusals are as on the command line', async (t) => {
  const network = await networkFor(t, '--nodes', '1', '--preset', 'regtest');
  assert.equal((await network.setTime(2_000_000_000)).utc, '2033-05-18T03:33:20Z');
  assert.equal((await network.time()).is_fixed, true);
  assert.equal((await network.addNode()).name, 'node-2');
  assert.deepEqual((await network.load({ tps: 10, durationMs: 200 })).refused, {});
  await assert.rejects(network.wait({ final: true }), (error) => {
    assert(error instanceof ControlError);
    assert.deepEqual([error.status, error.code], [409, 'no-finality']);
    return true;
  });
  assert.equal((await network.mine(1, { untilFinal: true })).length, 6);
  await assert.rejects(network.wait({ height: 1_000_000, timeoutMs: 100 }), { code: 'timeout' });
});

test('an attached network goes on, and what does not come up says why', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'synod-'));
  t.after(() => rm(folder, { recursive: true }));
  const network = await Network.up(folder, '--nodes', '1', '--preset', 'regtest');
  const same = await Network.attach(join(folder, 'data'));
  await same.stop();
  assert.deepEqual(await same.nodes(), await network.nodes());
  assert.deepEqual((await network.status()).map((it) => it.name), ['node-1', 'miner', 'explorer', 'wallet']);
  await network.stop();
  await assert.rejects(same.nodes(), { code: 'ECONNREFUSED' });
  await assert.rejects(Network.up(folder, '--preset', 'regtest', '--validators', '3'), /--validators/);
});

test('types have the fields of the OpenAPI document', async () => {
  const read = (path) => readFile(new URL(path, import.meta.url), 'utf8');
  const { schemas } = JSON.parse(await read('../../../openapi/control.json')).components;
  const types = await read('../src/index.d.ts');
  const interfaces = [...types.matchAll(/^export interface (\w+) \{\n(.*?)^\}/gms)];
  const answers = interfaces.filter(([, name]) => name !== 'Endpoints');
  assert(answers.length > 5);
  for (const [, name, body] of answers) {
    const fields = [...body.matchAll(/^ {2}(\w+)\??:/gm)].map(([, field]) => field);
    assert.deepEqual(fields.sort(), Object.keys(schemas[name].properties).sort(), name);
  }
});
