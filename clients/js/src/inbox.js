/** A webhook receiver for tests. */

'use strict';

const { once } = require('node:events');
const { createServer } = require('node:http');
const { isIP, isIPv6 } = require('node:net');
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
 * Returns the name or IP address at which the network reaches the test.
 * @param {string | undefined} given
 * @param {boolean} isRemote
 */
function chooseHost(given, isRemote) {
  // The variable's host may be unknown to a network that the same suite starts on this machine.
  const typed = (given || (isRemote && process.env.SYNOD_INBOX_HOST) || '').trim();
  if (!typed && isRemote) {
    throw new TypeError(
      'a network that is attached by URL needs the host at which it reaches this test: pass `host` or set SYNOD_INBOX_HOST, ' +
        "such as to the name of the test's container, host.docker.internal, or 127.0.0.1 if no container separates them",
    );
  }
  const host = (typed || '127.0.0.1').replace(/^\[(.*)]$/, '$1');
  const isUnspecified = /^[0.:]+$/.test(host);
  if (isUnspecified || !(isIP(host) || /^[\w.-]+$/.test(host))) {
    throw new TypeError(`\`host\` or SYNOD_INBOX_HOST must be a name or IP address of this test, without scheme or port, not "${host}"`);
  }
  return host;
}

/**
 * Any host but loopback may be translated on its way, so the inbox cannot tell on which interface messages arrive.
 * @param {string} host
 */
function listenAddress(host) {
  if (isIPv6(host)) {
    return host === '::1' ? host : '::';
  }
  return ['localhost', '127.0.0.1'].includes(host) ? '127.0.0.1' : '0.0.0.0';
}

/**
 * Receives the messages of one webhook on a free port: on loopback, unless another host is given.
 * An open inbox does not keep the process alive.
 * @extends {EventStream<WebhookMessage>}
 */
class Inbox extends EventStream {
  /** The key of the signatures, `whsec_...`. */
  secret = '';
  #remove = async () => {};

  /**
   * @param {import('./explorer.js').Explorer | import('./wallet.js').Wallet} service
   * @param {{ address?: string, confirmations?: number, topics?: string[], host?: string }} options
   * @returns {Promise<Inbox>}
   */
  static async listen(service, options) {
    const { host: given, ...subscription } = options;
    const host = chooseHost(given, service.isRemote);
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
    await once(server.listen(0, listenAddress(host)).unref(), 'listening');
    const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
    try {
      const webhook = await service.addWebhook(`http://${isIPv6(host) ? `[${host}]` : host}:${port}`, subscription);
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
      // A revert removes the webhooks and wallets that are newer than its snapshot.
      if (!['not-found', 'wallet-not-found'].includes(error.code)) {
        throw error;
      }
    });
  }
}

module.exports = { Inbox };
