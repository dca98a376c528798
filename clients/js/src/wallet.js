/** A wallet of the wallet service. */

'use strict';

const { createReadStream, createWriteStream } = require('node:fs');
const { mkdtemp, open, rename, rm } = require('node:fs/promises');
const { text } = require('node:stream/consumers');
const { pipeline } = require('node:stream/promises');

const { EventStream } = require('./events.js');
const { Inbox } = require('./inbox.js');
const { checkOptions } = require('./options.js');
const { Service } = require('./service.js');
const { WebhookService } = require('./webhooks.js');

/** @import * as schemas from '../types/schemas.js' */
/** @typedef {{ feeRate?: number, idempotencyKey?: string }} SpendOptions */
/** @typedef {{ wait?: schemas.RecordState, idempotencyKey?: string }} WriteOptions */
/** @typedef {{ state?: string, requestId?: string, paymentId?: string }} ListFilter */

/** The passphrase of the wallets that `Network.createWallet` creates; their coins are worth nothing. */
const WALLET_PASSPHRASE = 'a wallet for tests';

/**
 * @param {ListFilter} filter
 * @param {string} [address]
 * @returns {Record<string, string>}
 */
function listQuery(filter, address) {
  if (address !== undefined && address !== null && typeof address !== 'string') {
    throw new TypeError('expected an address or undefined, and then the options: (address, { state })');
  }
  const { state, requestId, paymentId } = checkOptions(filter, 'state', 'requestId', 'paymentId');
  const entries = Object.entries({ address, state, request_id: requestId, payment_id: paymentId });
  return Object.fromEntries(entries.flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])));
}

/**
 * One wallet. Amounts are in satoshis and fee rates in sat/vB.
 * A method that moves money returns the transaction's id. Repeated with the same `idempotencyKey`, it pays only once.
 */
class Wallet extends WebhookService {
  #service;

  /**
   * @param {string} url
   * @param {string} token
   * @param {string} name
   * @param {boolean} [isRemote]
   */
  constructor(url, token, name, isRemote) {
    super(`${url}/v1/wallets/${encodeURIComponent(name)}`, token, isRemote);
    this.name = name;
    this.webhooksPath = '/webhooks';
    this.#service = new Service(url, token);
  }

  /**
   * Sends an HTTP request, as `Service.send`. To send coins, use `pay`.
   * @param {string} method
   * @param {string} path
   * @param {unknown} [body]
   * @param {string} [idempotencyKey]
   * @param {string} [lastEventId]
   * @param {Record<string, string>} [otherHeaders]
   * @returns {Promise<import('node:http').IncomingMessage>}
   */
  async send(method, path, body, idempotencyKey, lastEventId, otherHeaders) {
    if (typeof path !== 'string' || !/^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)$/i.test(method)) {
      throw new TypeError('send() sends an HTTP request; to send coins, use pay(address, amountSat)');
    }
    return super.send(method, path, body, idempotencyKey, lastEventId, otherHeaders);
  }

  /**
   * A new address; payments to it carry its label. `minIndex` keeps it unique after a restore.
   * @param {string} [label]
   * @param {{ minIndex?: number }} [options]
   * @returns {Promise<string>}
   */
  async newAddress(label, options = {}) {
    return (await this.call('POST', '/addresses', { label, min_index: checkOptions(options, 'minIndex').minIndex })).address;
  }

  /**
   * Its balance.
   * @returns {Promise<schemas.FullBalance>}
   */
  balance() {
    return this.call('GET', '/balance');
  }

  /**
   * Its unspent outputs.
   * @returns {Promise<schemas.FullCoinBody[]>}
   */
  coins() {
    return this.items('/coins');
  }

  /**
   * Pays an address. `restored` repeats a request that a restored wallet may have paid.
   * `reference` is a public text that the payee sees. With `retry`, the key can still pay after a rejected attempt.
   * @param {string} address
   * @param {number} amountSat
   * @param {SpendOptions & { label?: string, reference?: string, metadata?: Record<string, string>, restored?: boolean,
   *   retry?: boolean, allowWeakTimelock?: boolean }} [options]
   */
  pay(address, amountSat, options = {}) {
    const recipients = [{ address, amount_sat: amountSat, reference: options.reference }];
    const body = { recipients, label: options.label, metadata: options.metadata, retry: options.retry };
    const flags = Object.entries({ restored: options.restored, allow_weak_timelock: options.allowWeakTimelock });
    const query = flags.flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`])).join('&');
    const path = `/payments${query && `?${query}`}`;
    return this.#spend(path, body, options, 'label', 'metadata', 'restored', 'retry', 'reference', 'allowWeakTimelock');
  }

  /**
   * The transaction that `pay` would build. Nothing is reserved or sent.
   * @param {string} address
   * @param {number} amountSat
   * @param {{ feeRate?: number, reference?: string }} [options]
   * @returns {Promise<schemas.SpendPreview>}
   */
  async previewPayment(address, amountSat, options = {}) {
    const { feeRate, reference } = checkOptions(options, 'feeRate', 'reference');
    const recipients = [{ address, amount_sat: amountSat, reference }];
    return this.call('POST', '/payments', { recipients, fee_rate_sat_vb: feeRate, dry_run: true });
  }

  /**
   * A payment that it sent or received.
   * @param {string} txid
   * @returns {Promise<schemas.FullWalletPayment>}
   */
  payment(txid) {
    return this.call('GET', `/payments/${encodeURIComponent(txid)}`);
  }

  /**
   * All its payments, or those to an address and that pass a filter, newest first.
   * @param {string} [address]
   * @param {ListFilter} [filter]
   * @returns {Promise<schemas.FullWalletPayment[]>}
   */
  async payments(address, filter = {}) {
    return this.items('/payments', listQuery(filter, address));
  }

  /**
   * Replaces an unconfirmed payment by one with a higher fee.
   * @param {string} txid
   * @param {SpendOptions} [options]
   */
  bump(txid, options = {}) {
    return this.#spend(`/payments/${encodeURIComponent(txid)}/bump`, {}, options);
  }

  /**
   * Replaces an unconfirmed payment by one to itself.
   * @param {string} txid
   * @param {SpendOptions} [options]
   */
  cancel(txid, options = {}) {
    return this.#spend(`/payments/${encodeURIComponent(txid)}/cancel`, {}, options);
  }

  /**
   * Queues a payout, which is paid in a batch. `reference` is a public text that the payee sees.
   * @param {string} address
   * @param {number} amountSat
   * @param {{ label?: string, reference?: string, metadata?: Record<string, string>, idempotencyKey?: string }} [options]
   * @returns {Promise<schemas.Payout>}
   */
  async createPayout(address, amountSat, options = {}) {
    const { label, reference, metadata, idempotencyKey } = checkOptions(options, 'label', 'metadata', 'idempotencyKey', 'reference');
    return this.call('POST', '/payouts', { address, amount_sat: amountSat, label, reference, metadata }, idempotencyKey);
  }

  /**
   * A payout.
   * @param {number} id
   * @returns {Promise<schemas.Payout>}
   */
  payout(id) {
    return this.call('GET', `/payouts/${id}`);
  }

  /**
   * All its payouts, or those that pass a filter, newest first.
   * @param {ListFilter} [filter]
   * @returns {Promise<schemas.Payout[]>}
   */
  async payouts(filter = {}) {
    return this.items('/payouts', listQuery(filter));
  }

  /**
   * Cancels a payout that is queued, or whose batch can no longer confirm.
   * @param {number} id
   * @returns {Promise<schemas.Payout>}
   */
  cancelPayout(id) {
    return this.call('DELETE', `/payouts/${id}`);
  }

  /**
   * Makes a new attempt of a failed payout's batch.
   * @param {number} id
   * @returns {Promise<schemas.PayoutBatch>}
   */
  retryPayout(id) {
    return this.call('POST', `/payouts/${id}/retry`);
  }

  /**
   * Pays one batch now; a watch-only wallet creates its PSBT.
   * @returns {Promise<schemas.PayoutBatch>}
   */
  flushPayouts() {
    return this.call('POST', '/payout-queue/flush');
  }

  /**
   * The length and the settings of its payout queue.
   * @returns {Promise<schemas.PayoutQueue>}
   */
  payoutQueue() {
    return this.call('GET', '/payout-queue');
  }

  /**
   * Changes the given settings of its payout queue. A `feeRate` of null selects the network's estimate, and a `maxFeeRate` of null
   * stops raising fees.
   * @param {{ batchSize?: number, maxAgeS?: number, feeRate?: number | null, paused?: boolean, maxFeeRate?: number | null,
   *   retryFailed?: boolean }} [options]
   * @returns {Promise<schemas.PayoutQueue>}
   */
  async configurePayouts(options = {}) {
    const names = ['batchSize', 'maxAgeS', 'feeRate', 'paused', 'maxFeeRate', 'retryFailed'];
    const { batchSize, maxAgeS, feeRate, paused, maxFeeRate, retryFailed } = checkOptions(options, ...names);
    // JSON would turn these into null, which is a valid setting.
    if ([batchSize, maxAgeS, feeRate, maxFeeRate].some((value) => typeof value === 'number' && !Number.isFinite(value))) {
      throw new TypeError('payout settings must be finite numbers');
    }
    const body = { batch_size: batchSize, max_age_s: maxAgeS, fee_rate_sat_vb: feeRate, paused };
    return this.call('PUT', '/payout-queue', { ...body, max_fee_rate_sat_vb: maxFeeRate, retry_failed: retryFailed });
  }

  /**
   * All its deposits, or those that pass the filters, newest first.
   * @param {string} [address]
   * @param {{ state?: string }} [filter]
   * @returns {Promise<schemas.Deposit[]>}
   */
  async deposits(address, filter = {}) {
    return this.items('/deposits', listQuery(checkOptions(filter, 'state'), address));
  }

  /**
   * The withdrawal that a transaction is an attempt of.
   * @param {string} txid
   * @returns {Promise<schemas.Withdrawal>}
   */
  withdrawal(txid) {
    return this.call('GET', `/withdrawals/${encodeURIComponent(txid)}`);
  }

  /**
   * All its withdrawals, or those that pass a filter, newest first.
   * @param {{ state?: string, requestId?: string }} [filter]
   * @returns {Promise<schemas.Withdrawal[]>}
   */
  async withdrawals(filter = {}) {
    return this.items('/withdrawals', listQuery(checkOptions(filter, 'state', 'requestId')));
  }

  /**
   * The events of deposits, withdrawals and payouts after the one with this id, oldest first.
   * @param {string} [after]
   * @param {{ type?: string }} [options] Such as `deposit.settled,payout.*`.
   * @returns {Promise<schemas.AccountEvent[]>}
   */
  accountEvents(after, options = {}) {
    return this.items('/account-events', { ...(after ? { cursor: after } : {}), ...checkOptions(options, 'type') });
  }

  /**
   * The deposit with the id `TXID:VOUT`.
   * @param {string} id
   * @returns {Promise<schemas.Deposit>}
   */
  deposit(id) {
    return this.call('GET', `/deposits/${encodeURIComponent(id)}`);
  }

  /**
   * Scans its addresses again, until `gapLimit` in a row are unused.
   * @param {{ gapLimit?: number }} [options]
   * @returns {Promise<void>}
   */
  async rescan(options = {}) {
    await this.call('POST', '/rescan', { gap_limit: checkOptions(options, 'gapLimit').gapLimit });
  }

  /**
   * Its encrypted backup, in Base64. For a large wallet, use `downloadBackup`.
   * @param {string} passphrase
   * @returns {Promise<string>}
   */
  async backup(passphrase) {
    return (await this.call('POST', '/backup', { passphrase })).backup;
  }

  /**
   * Creates the wallet of this name from a backup.
   * @param {string} backup
   * @param {string} passphrase
   */
  async restore(backup, passphrase) {
    await this.call('POST', '/restore', { backup, passphrase });
  }

  /**
   * Saves its encrypted backup of any size, and returns the warnings. The file is replaced only by a complete backup.
   * @param {string} path
   * @param {string} passphrase
   * @returns {Promise<string[]>}
   */
  async downloadBackup(path, passphrase) {
    const folder = await mkdtemp(`${path}.`);
    try {
      const response = await this.send('POST', '/backup/file', { passphrase });
      await pipeline(response, createWriteStream(`${folder}/backup`, { mode: 0o600 }));
      const file = await open(`${folder}/backup`, 'r+');
      await file.sync().finally(() => file.close());
      await rename(`${folder}/backup`, path);
      return response.headersDistinct['backup-warning'] ?? [];
    } finally {
      await rm(folder, { recursive: true });
    }
  }

  /**
   * Creates the wallet of this name from a backup file of any size, and returns the warnings.
   * @param {string} path
   * @param {string} passphrase
   * @returns {Promise<string[]>}
   */
  async uploadBackup(path, passphrase) {
    const headers = { 'content-type': 'application/octet-stream', 'backup-passphrase': encodeURIComponent(passphrase) };
    const file = createReadStream(path);
    try {
      return JSON.parse(await text(await this.send('POST', '/restore/file', file, undefined, undefined, headers))).warnings;
    } finally {
      file.destroy();
    }
  }

  /**
   * Lets it sign.
   * @param {string} passphrase
   */
  async unlock(passphrase) {
    await this.call('POST', '/unlock', { passphrase });
  }

  /**
   * Has the service forget its keys.
   * @returns {Promise<void>}
   */
  async lock() {
    await this.call('POST', '/lock');
  }

  /**
   * Confirms that all requests since its backup were repeated; its payout queue then pays again.
   * @returns {Promise<schemas.PayoutQueue>}
   */
  finishReconciliation() {
    return this.call('PUT', '/payout-queue?reconciled=true');
  }

  /**
   * Its stake, under pos and dpos.
   * @returns {Promise<schemas.WalletStakeReport>}
   */
  stake() {
    return this.call('GET', '/stake');
  }

  /**
   * Registers a validator or candidate, with the key and anchor that `synod-validator key new` prints.
   * @param {string} delegate
   * @param {string} anchor
   * @param {number} amountSat
   * @param {SpendOptions & { name?: string, commissionPercent?: number }} [options]
   */
  bond(delegate, anchor, amountSat, options = {}) {
    const body = { delegate, anchor, amount_sat: amountSat, name: options.name, commission_percent: options.commissionPercent };
    return this.#spend('/stake/bond', body, options, 'name', 'commissionPercent');
  }

  /**
   * Delegates coins to a registered key, or votes for it.
   * @param {string} delegate
   * @param {number} amountSat
   * @param {SpendOptions} [options]
   */
  delegate(delegate, amountSat, options = {}) {
    return this.#spend('/stake/delegate', { delegate, amount_sat: amountSat }, options);
  }

  /**
   * Starts the unbonding period of its stake with a key, or of a part of it.
   * @param {string} delegate
   * @param {SpendOptions & { amountSat?: number }} [options]
   */
  async unbond(delegate, options = {}) {
    // JSON would turn NaN into null, which unbonds everything.
    if (typeof options.amountSat === 'number' && !Number.isFinite(options.amountSat)) {
      throw new TypeError('amountSat must be a finite number');
    }
    return this.#spend('/stake/unbond', { delegate, amount_sat: options.amountSat }, options, 'amountSat');
  }

  /**
   * Moves its delegations from one key to another.
   * @param {string} from
   * @param {string} delegate
   * @param {SpendOptions} [options]
   */
  redelegate(from, delegate, options = {}) {
    return this.#spend('/stake/redelegate', { from, delegate }, options);
  }

  /**
   * Returns stake outputs to the balance; by default all whose unbonding period is over.
   * @param {SpendOptions & { outputs?: string[] }} [options]
   */
  withdraw(options = {}) {
    return this.#spend('/stake/withdraw', { outputs: options.outputs }, options, 'outputs');
  }

  /**
   * A new public key for a contract.
   * @returns {Promise<string>}
   */
  async contractKey() {
    return (await this.call('POST', '/contracts/keys')).key;
  }

  /**
   * A new secret for a swap, and its SHA256. The service refuses to publish it while the other party can take the coins back.
   * @returns {Promise<{ secret: string, sha256: string }>}
   */
  contractSecret() {
    return this.call('POST', '/contracts/secrets');
  }

  /**
   * Compiles a contract from a template or a policy. Pay its `address` to fund it.
   * @param {schemas.CompileContract} terms
   * @returns {Promise<schemas.ContractFileBody>}
   */
  compileContract(terms) {
    return this.#service.call('POST', '/v1/contracts', terms);
  }

  /**
   * Spends the coins of a contract, or returns a PSBT if others must sign. `recipients` get their amounts, and `to` the rest.
   * @param {schemas.ContractFileBody} contract
   * @param {string} to
   * @param {{ branch?: string, secrets?: string[], recipients?: { address: string, amount_sat: number }[],
   *   allowUnsafeClaim?: boolean }} [options]
   * @returns {Promise<schemas.SpentContract>}
   */
  spendContract(contract, to, { allowUnsafeClaim, ...options } = {}) {
    const query = allowUnsafeClaim ? '?allow_unsafe_claim=true' : '';
    return this.call('POST', `/contracts/spend${query}`, { contract, to, ...options });
  }

  /**
   * The address as which it writes records.
   * @returns {Promise<string>}
   */
  async writer() {
    return (await this.call('GET', '/writer')).address;
  }

  /**
   * Creates a store of records that it owns.
   * @param {string} store
   * @param {string[]} [writers]
   * @param {WriteOptions} [options]
   * @returns {Promise<schemas.RecordWrite>}
   */
  async createStore(store, writers = [], options = {}) {
    const { wait, idempotencyKey } = checkOptions(options, 'wait', 'idempotencyKey');
    return this.call('POST', '/stores', { store, writers, wait }, idempotencyKey);
  }

  /**
   * Replaces the writers of a store that it owns; with `ifVersion`, only if the store still has that version. It first waits for
   * the pending writes of removed writers, unless `force` is set.
   * @param {string} store
   * @param {string[]} writers
   * @param {WriteOptions & { ifVersion?: string, force?: boolean }} [options]
   * @returns {Promise<schemas.RecordWrite>}
   */
  async setWriters(store, writers, options = {}) {
    const { ifVersion, force, wait, idempotencyKey } = checkOptions(options, 'ifVersion', 'force', 'wait', 'idempotencyKey');
    const body = { writers, wait, if_version: ifVersion, force };
    return this.call('POST', `/stores/${encodeURIComponent(store)}/writers`, body, idempotencyKey);
  }

  /**
   * Sets keys atomically, and deletes those whose value is null. `expect` has the versions that keys must have, or null for absent
   * ones. The default of `wait` is `pending`, and with `expect` `confirmed`.
   * @param {string} store
   * @param {Record<string, string | null>} changes
   * @param {WriteOptions & { expect?: Record<string, string | null> }} [options]
   * @returns {Promise<schemas.RecordWrite>}
   */
  async writeRecords(store, changes, options = {}) {
    const { expect = {}, wait, idempotencyKey } = checkOptions(options, 'expect', 'wait', 'idempotencyKey');
    const all = Object.entries(changes).map(([key, value]) => ({ key, value }));
    const body = {
      put: all.filter(({ value }) => value !== null),
      delete: all.filter(({ value }) => value === null).map(({ key }) => key),
      conditions: Object.entries(expect).map(([key, version]) => ({ key, version })),
      wait,
    };
    return this.call('POST', `/stores/${encodeURIComponent(store)}/records`, body, idempotencyKey);
  }

  /**
   * Opens the stream of its payments and balances.
   * @returns {Promise<EventStream<schemas.FullWalletEvent>>}
   */
  events() {
    return EventStream.open(this, '/events');
  }

  /**
   * Has its events posted to a URL. `topics` is required, such as `['deposit', 'withdrawal', 'payout']`. Only this response has the secret.
   * @param {string} url
   * @param {{ confirmations?: number, topics?: string[] }} [options]
   * @returns {Promise<schemas.WalletWebhook>}
   */
  async addWebhook(url, options = {}) {
    return this.call('POST', '/webhooks', { url, ...checkOptions(options, 'confirmations', 'topics') });
  }

  /**
   * Its webhooks.
   * @returns {Promise<schemas.WalletWebhook[]>}
   */
  webhooks() {
    return this.items('/webhooks');
  }

  /**
   * Adds a webhook whose messages the test reads, by default those of the topic `payment`.
   * A remote network reaches the test at `host`, by default $SYNOD_INBOX_HOST.
   * @param {{ confirmations?: number, topics?: string[], host?: string }} [options]
   */
  async inbox(options = {}) {
    return Inbox.listen(this, { ...checkOptions(options, 'confirmations', 'topics', 'host'), topics: options.topics ?? ['payment'] });
  }

  /**
   * @param {string} path
   * @param {object} body
   * @param {SpendOptions} options
   * @param {...string} otherNames The options that the caller has read.
   * @returns {Promise<string>}
   */
  async #spend(path, body, options, ...otherNames) {
    const { feeRate, idempotencyKey } = checkOptions(options, 'feeRate', 'idempotencyKey', ...otherNames);
    return (await this.call('POST', path, { ...body, fee_rate_sat_vb: feeRate }, idempotencyKey)).txid;
  }
}

module.exports = { WALLET_PASSPHRASE, Wallet };
