/** Wallets, explorer, events and test steps. */

import assert from 'node:assert/strict';
import test from 'node:test';

import { testNetwork } from 'synod-client';

test('a payment is followed through wallets, explorer, events and a webhook', async (t) => {
  const network = await testNetwork(t, '--nodes', '1', '--wallet', 'alice=1btc');
  const { explorer } = network;
  const [alice, bob] = [network.wallet('alice'), await network.createWallet('bob', 30_000)];
  assert.deepEqual((await bob.coins()).map((coin) => coin.amount_sat), [30_000]);
  const [address, height] = [await bob.newAddress('rent & more'), await explorer.height()];
  const [ofBob, ofExplorer, ofNode] = [await bob.events(), await explorer.events(), await network.events()];
  const inbox = await explorer.inbox({ address });

  await assert.rejects(alice.send(address, 50_000), { name: 'TypeError', message: /use pay\(address, amountSat\)/ });
  await assert.rejects(bob.deposits({ address }), { name: 'TypeError', message: /\(address, \{ state \}\)/ });
  const options = { feeRate: 5, idempotencyKey: 'rent' };
  const first = await alice.pay(address, 50_000, options);
  assert.equal(await alice.pay(address, 50_000, options), first);
  assert.equal((await ofBob.next('payment')).payment.label, 'rent & more');
  const txid = await alice.bump(first, { feeRate: 10 });
  assert.deepEqual([(await explorer.mempool()).count, await explorer.height()], [1, height]);

  const [block] = await network.mine();
  assert.deepEqual((await ofBob.next('confirmed')).payment, await bob.payment(txid));
  assert.equal((await ofExplorer.next('tip')).hash, block);
  assert.equal((await ofNode.next('block_connected')).hash, block);
  assert.equal((await inbox.next('payment.confirmed')).data.txid, txid);
  await assert.rejects(ofExplorer.next('reorg', { timeoutMs: 100 }), /no reorg event/);
  assert.deepEqual((await explorer.utxos(address)).map((coin) => coin.value), [50_000]);
  assert.equal((await alice.balance()).total_sat, 100_000_000 - 50_000 - (await explorer.transaction(txid)).fee);

  const conflict = await network.doubleSpend(txid);
  assert.equal((await alice.payment(txid)).replaced_by, conflict);
  assert.equal((await inbox.next('payment.double_spent')).data.conflicting_txid, conflict);
  await inbox.close();
  assert.deepEqual(await explorer.webhooks(), []);
  await assert.rejects(network.wallet('nobody').balance(), { name: 'ControlError', status: 404 });

  await alice.createStore('registry', [await bob.writer()]);
  await network.mine();
  const { version } = await bob.writeRecords('registry', { 'a&b': '1', 'a/c': '2', other: '3' });
  await network.mine();
  const { position } = await explorer.watchRecords('registry');
  await alice.writeRecords('registry', { 'a&b': null }, { expect: { 'a&b': version }, wait: 'pending' });
  await assert.rejects(bob.writeRecords('registry', { other: '4' }, { expect: { other: null } }), { code: 'record-conflict' });
  assert.equal(await explorer.record('registry', 'a&b'), null);
  assert.equal((await explorer.record('registry', 'a&b', { consistency: 'confirmed' })).value, '1');
  assert.deepEqual((await explorer.records('registry', 'a')).map((record) => record.key), ['a/c']);
  assert.deepEqual((await explorer.recordHistory('registry', 'a&b')).map((record) => record.value), [null, '1']);
  await assert.rejects(alice.setWriters('registry', [], { ifVersion: version }), { code: 'record-conflict' });
  await alice.setWriters('registry', []);
  await network.mine();
  assert.deepEqual((await explorer.store('registry')).writers, []);
  assert.deepEqual((await explorer.watchRecords('registry', '', { after: position })).changes.map((record) => record.key), ['a&b']);

  await network.setFees(12);
  assert.equal((await explorer.feeEstimates())[6], 12);
  const dropped = await network.faucet(address, 9000);
  assert.deepEqual(await network.drop(dropped), [dropped]);
  await network.setTime(2_000_000_000);
  assert.equal((await network.advanceTime(60)).unix, 2_000_000_060);
  await network.down();
  await assert.rejects(ofBob.next('never'), /has ended/);
});

test('a misplaced or misspelled option is an error, and nothing is paid', async (t) => {
  const network = await testNetwork(t, '--nodes', '1', '--wallet', 'shop=1btc');
  const shop = network.wallet('shop');
  for (const misplaced of ['ab'.repeat(32), 500, Promise.resolve()]) {
    await assert.rejects(network.wait(misplaced), TypeError);
  }
  await assert.rejects(shop.pay(await shop.newAddress(), 5_000, { idempotency_key: 'one' }), /unknown option "idempotency_key"/);
  assert.equal((await network.explorer.mempool()).count, 0);
});

test('event streams resume after a save, report a revert, and end with the network', async (t) => {
  const network = await testNetwork(t, '--nodes', '1');
  const events = await network.events();
  await network.saveSnapshot('start');
  const [discarded] = await network.mine();
  const first = await events.next();
  assert.equal(first.hash, discarded);
  const inbox = await network.explorer.inbox();
  await network.revert('start');
  await inbox.close();
  const [kept] = await network.mine();
  await events.next('resync');
  const second = await events.next(first.type);
  assert.ok(second.hash === kept && second.id > first.id);
  await network.stop();
  await assert.rejects(events.next('resync'), /has ended/);
});

test('payouts are paid in a batch, which a wallet webhook reports', async (t) => {
  const network = await testNetwork(t, '--nodes', '1', '--wallet', 'shop=1btc');
  const [shop, address] = [network.wallet('shop'), await network.wallet('faucet').newAddress()];
  const inbox = await shop.inbox({ confirmations: 1 });
  await shop.configurePayouts({ paused: true, feeRate: 3 });
  await assert.rejects(shop.configurePayouts({ feeRate: NaN }), TypeError);
  const { id } = await shop.createPayout(address, 20_000, { idempotencyKey: 'a&b' });
  await shop.cancelPayout((await shop.createPayout(address, 30_000)).id);
  assert.equal((await shop.payoutQueue()).queued_sat, 20_000);
  const paymentId = (await shop.flushPayouts()).payment.payment_id;
  assert.deepEqual(await shop.payouts({ requestId: 'a&b' }), [await shop.payout(id)]);
  await assert.rejects(shop.retryPayout(id), { code: 'payout-not-failed' });
  const seen = await inbox.next('payment.seen');
  assert.deepEqual(await shop.payments(undefined, { paymentId }), [seen.data.payment]);
  await inbox.close();
  assert.deepEqual(await shop.webhooks(), []);
});

test('a transfer between two customers is a withdrawal and a deposit', async (t) => {
  const shop = (await testNetwork(t, '--nodes', '1', '--wallet', 'shop=1btc')).wallet('shop');
  const { settings } = await shop.configurePayouts({ paused: true, maxFeeRate: 30, retryFailed: true });
  assert.deepEqual([settings.max_fee_rate_sat_vb, settings.retry_failed], [30, true]);
  const address = await shop.newAddress('bob');
  const txid = await shop.pay(address, 20_000, { idempotencyKey: 'order' });
  await shop.rescan({ gapLimit: 25 });
  assert.deepEqual(await shop.withdrawals({ requestId: 'order' }), [await shop.withdrawal(txid)]);
  assert.deepEqual((await shop.deposits(address, { state: 'pending' })).map(({ label }) => label), ['bob']);
  const cursor = (await shop.accountEvents()).at(-1).id;
  await shop.createPayout(address, 30_000, { metadata: { customer: 'alice' } });
  assert.deepEqual((await shop.accountEvents(cursor)).map(({ payout }) => payout.metadata), [{ customer: 'alice' }]);
});

test('a wallet pays its whole balance on a network without fees', async (t) => {
  const network = await testNetwork(t, '--engine', 'raft', '--nodes', '1', '--no-fees', '--wallet', 'shop=1btc', '--wallet', 'till');
  const [shop, till] = [network.wallet('shop'), network.wallet('till')];
  const address = await till.newAddress();
  await assert.rejects(shop.pay(address, 99_999_900), { code: 'dust-change' });
  await shop.pay(address, 100_000_000);
  await network.mine();
  assert.equal((await till.balance()).spendable_sat, 100_000_000);
});
