/** The explorer: the chain, its events and webhooks. */

import { EventStream } from './events.js';
import { Inbox } from './inbox.js';
import { Service } from './service.js';

/** @import * as schemas from '../types/schemas.js' */

/** The explorer of a network. */
export class Explorer extends Service {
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
   * @returns {Promise<schemas.FinalityStatus>}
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
  addWebhook(url, { address, confirmations } = {}) {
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
   * The delivery log of a webhook, newest first.
   * @param {number} id
   * @returns {Promise<schemas.Delivery[]>}
   */
  deliveries(id) {
    return this.items(`/v1/webhooks/${id}/deliveries`);
  }

  /**
   * Removes a webhook.
   * @param {number} id
   */
  async removeWebhook(id) {
    await this.call('DELETE', `/v1/webhooks/${id}`);
  }

  /**
   * Adds a webhook whose messages the test reads.
   * @param {{ address?: string, confirmations?: number }} [options]
   */
  inbox(options = {}) {
    return Inbox.listen(this, options);
  }
}
