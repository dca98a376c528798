/** A webhook receiver for tests. */

'use strict';

const { once } = require('node:events');
const { createServer } = require('node:http');
const { text } = require('node:stream/consumers');

const { EventStream } = require('./events.js');

/**
 * A message as it was posted.
 * @typedef {object} WebhookMessage
 * @property {string} type Such as `payment.confirmed`.
 * @property {Record<string, any>} data The payment or block.
 * @property {import('node:http').IncomingHttpHeaders} headers With lowercase names, such as `webhook-signature`.
 * @property {string} body The signed text.
 */

/**
 * Receives the messages of one webhook on a free loopback port. An open inbox does not keep the process alive.
 * @extends {EventStream<WebhookMessage>}
 */
class Inbox extends EventStream {
  /** The key of the signatures, `whsec_...`. */
  secret = '';
  #remove = async () => {};

  /**
   * @param {import('./explorer.js').Explorer | import('./wallet.js').Wallet} service
   * @param {{ address?: string, confirmations?: number }} options
   * @returns {Promise<Inbox>}
   */
  static async listen(service, options) {
    const server = createServer((request, response) => {
      const { headers } = request;
      text(request)
        .then((body) => {
          const { type, data } = JSON.parse(body);
          inbox.push({ type, data, headers, body });
          response.writeHead(204, { connection: 'close' }).end();
        })
        .catch(() => response.writeHead(400).end());
    });
    const inbox = new Inbox(() => server.close());
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
    try {
      const webhook = await service.addWebhook(`http://127.0.0.1:${port}`, options);
      inbox.secret = String(webhook.secret);
      inbox.#remove = () => service.removeWebhook(webhook.id);
      return inbox;
    } catch (error) {
      server.close();
      throw error;
    }
  }

  /** Removes the webhook and stops listening. */
  async close() {
    super.close();
    await this.#remove().catch((error) => {
      // A revert removes the webhooks that are newer than its snapshot.
      if (error.code !== 'not-found') {
        throw error;
      }
    });
  }
}

module.exports = { Inbox };
