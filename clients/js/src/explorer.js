/** The explorer: the chain, its events and webhooks. */

'use strict';

const { ControlError } = require('./control.js');
const { EventStream } = require('./events.js');
const { Inbox } = require('./inbox.js');
const { checkOptions } = require('./options.js');
const { WebhookService } = require('./webhooks.js');

/** @import * as schemas from '../types/schemas.js' */
/** @typedef {{ consistency?: 'latest' | 'confirmed' | 'final' | 'linearizable' }} ReadOptions */

/** @param {string} store */
const storePath = (store) => `/v1/stores/${encodeURIComponent(store)}`;

/** The explorer of a network. */
class Explorer extends WebhookService {
  /** The height of the tip. */
  async height() {
    return Number(await this.call('GET', '/api/blocks/tip/height'));
  }

  /**
   * A block.
   * @param {string} hash
   * @returns {Promise<schemas.Block>}
   */
  block(hash) {
    return this.call('GET', `/api/block/${encodeURIComponent(hash)}`);
  }

  /**
   * A transaction of the chain or the mempool.
   * @param {string} txid
   * @returns {Promise<schemas.Tx>}
   */
  transaction(txid) {
    return this.call('GET', `/api/tx/${encodeURIComponent(txid)}`);
  }

  /**
   * The totals of an address.
   * @param {string} address
   * @returns {Promise<schemas.ScriptStats>}
   */
  address(address) {
    return this.call('GET', `/api/address/${encodeURIComponent(address)}`);
  }

  /**
   * The unspent outputs of an address.
   * @param {string} address
   * @returns {Promise<schemas.Utxo[]>}
   */
  utxos(address) {
    return this.call('GET', `/api/address/${encodeURIComponent(address)}/utxo`);
  }

  /**
   * The totals of the mempool.
   * @returns {Promise<schemas.Mempool>}
   */
  mempool() {
    return this.call('GET', '/api/mempool');
  }

  /**
   * Fee rates in sat/vB, by confirmation target in blocks.
   * @returns {Promise<Record<number, number>>}
   */
  feeEstimates() {
    return this.call('GET', '/api/fee-estimates');
  }

  /**
   * The last final block.
   * @returns {Promise<schemas.FinalityDetails>}
   */
  finality() {
    return this.call('GET', '/v1/finality');
  }

  /**
   * Sends a transaction in hex, and returns its id.
   * @param {string} transaction
   * @returns {Promise<string>}
   */
  broadcast(transaction) {
    return this.call('POST', '/api/tx', transaction);
  }

  /**
   * Opens the stream of new tips, reorganizations and mempool changes.
   * @returns {Promise<EventStream<schemas.LiveEvent>>}
   */
  events() {
    return EventStream.open(this, '/v1/events');
  }

  /**
   * Has the payments of an address, or else blocks, posted to a URL. Only this response contains the secret.
   * @param {string} url
   * @param {{ address?: string, confirmations?: number }} [options]
   * @returns {Promise<schemas.Webhook>}
   */
  async addWebhook(url, options = {}) {
    const { address, confirmations } = checkOptions(options, 'address', 'confirmations');
    return this.call('POST', '/v1/webhooks', { url, address, confirmations, format: 'events' });
  }

  /**
   * All webhooks.
   * @returns {Promise<schemas.Webhook[]>}
   */
  webhooks() {
    return this.call('GET', '/v1/webhooks');
  }

  /**
   * A store of records, with its owner and writers.
   * @param {string} store
   * @returns {Promise<schemas.StoreDetails>}
   */
  store(store) {
    return this.call('GET', storePath(store));
  }

  /**
   * The current version of a key, or null if it is absent.
   * @param {string} store
   * @param {string} key
   * @param {ReadOptions & { proof?: boolean }} [options]
   * @returns {Promise<schemas.RecordVersion | null>}
   */
  async record(store, key, options = {}) {
    const { consistency, proof = false } = checkOptions(options, 'consistency', 'proof');
    const query = new URLSearchParams({ key, ...(consistency && { consistency }), proof: `${proof}` });
    try {
      return await this.call('GET', `${storePath(store)}/record?${query}`);
    } catch (error) {
      if (error instanceof ControlError && error.code === 'record-not-found') {
        return null;
      }
      throw error;
    }
  }

  /**
   * The current versions of all keys that begin with a prefix.
   * @param {string} store
   * @param {string} [prefix]
   * @param {ReadOptions} [options]
   * @returns {Promise<schemas.RecordVersion[]>}
   */
  async records(store, prefix = '', options = {}) {
    const { consistency } = checkOptions(options, 'consistency');
    return this.items(`${storePath(store)}/records`, { prefix, ...(consistency && { consistency }) });
  }

  /**
   * All versions of a key, newest first.
   * @param {string} store
   * @param {string} key
   * @param {ReadOptions} [options]
   * @returns {Promise<schemas.RecordVersion[]>}
   */
  async recordHistory(store, key, options = {}) {
    const { consistency } = checkOptions(options, 'consistency');
    return this.items(`${storePath(store)}/history`, { key, ...(consistency && { consistency }) });
  }

  /**
   * Waits for changes after the `position` of an earlier response; `'0'` is the beginning. Without `after` it returns the position.
   * @param {string} store
   * @param {string} [prefix]
   * @param {{ after?: string, waitMs?: number }} [options]
   * @returns {Promise<schemas.RecordChanges>}
   */
  async watchRecords(store, prefix = '', options = {}) {
    const { after, waitMs = 25_000 } = checkOptions(options, 'after', 'waitMs');
    const query = new URLSearchParams({ prefix, wait_ms: `${waitMs}`, ...(after !== undefined && { after }) });
    return this.call('GET', `${storePath(store)}/watch?${query}`);
  }

  /**
   * Adds a webhook whose messages the test reads. A remote network reaches the test at `host`, by default $SYNOD_INBOX_HOST.
   * @param {{ address?: string, confirmations?: number, host?: string }} [options]
   */
  async inbox(options = {}) {
    return Inbox.listen(this, checkOptions(options, 'address', 'confirmations', 'host'));
  }
}

module.exports = { Explorer };
