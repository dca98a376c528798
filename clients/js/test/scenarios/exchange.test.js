/** An exchange's day. The Python and Rust kits run the same scenario. */

import assert from 'node:assert/strict';
import test from 'node:test';

import { testNetwork, WALLET_PASSPHRASE } from 'synod-client';

const CUSTOMER = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const COIN = 100_000_000;

test('an exchange pays, restores its backup and stakes', async (t) => {
  const network = await testNetwork(t, '--nodes', '1', '--engine', 'pos', '--validators', '2');
  const [hot, restored] = [await network.createWallet('hot', 40 * COIN), network.wallet('new')];
  assert.equal((await hot.deposits())[0].amount_sat, 10 * COIN);
  const backup = await hot.backup(WALLET_PASSPHRASE);

  const preview = await hot.previewPayment(CUSTOMER, 50_000, { reference: 'INV-1' });
  assert(preview.outputs.some((output) => output.amount_sat === 50_000 && output.reference === 'INV-1'));
  const payment = { metadata: { customer: 'alice' }, reference: 'INV-1', idempotencyKey: 'w-1' };
  const txid = await hot.pay(CUSTOMER, 50_000, payment);
  await network.mine();

  await hot.call('DELETE', '?confirmed=true');
  await restored.restore(backup, WALLET_PASSPHRASE);
  await restored.unlock(WALLET_PASSPHRASE);
  await assert.rejects(restored.newAddress(), { code: 'addresses-restored' });
  await restored.newAddress('bob', { minIndex: 10 });
  assert.equal(await restored.pay(CUSTOMER, 50_000, { ...payment, restored: true }), txid);
  assert.deepEqual((await restored.withdrawal(txid)).metadata, payment.metadata);
  assert.equal((await restored.withdrawal(txid)).references[0].reference, 'INV-1');
  assert.equal((await restored.call('PUT', '/reconciliation', { waive_move: true })).steps[0].kind, 'end');
  await restored.finishReconciliation();
  assert.equal((await restored.createPayout(CUSTOMER, 20_000, { reference: 'INV-2' })).reference, 'INV-2');
  await restored.flushPayouts();
  await network.mine();
  assert.equal((await network.explorer.address(CUSTOMER)).chain_stats.funded_txo_sum, 70_000);

  const [first, second] = (await network.explorer.call('GET', '/v1/validators')).validators.map((it) => it.delegate);
  await restored.delegate(first, 25 * COIN);
  await network.mine();
  await restored.unbond(first, { amountSat: 10 * COIN });
  await network.mine();
  await restored.redelegate(first, second);
  await network.mine();
  assert.equal((await restored.stake()).unbonding_sat, 10 * COIN);
});
