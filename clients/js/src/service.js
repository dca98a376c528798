/** HTTP requests to one service of a network. */

'use strict';

const http = require('node:http');
const https = require('node:https');
const { Readable } = require('node:stream');
const { text } = require('node:stream/consumers');

const { failure, toJson } = require('./control.js');

/** Sends requests to the routes below a URL. */
class Service {
  #token;

  /**
   * @param {string} url
   * @param {string} [token]
   */
  constructor(url, token) {
    this.url = url;
    this.#token = token;
  }

  /**
   * Sends a request, and returns its unread response unless that is an error. A `Readable` as the body is streamed.
   * @param {string} method
   * @param {string} path
   * @param {unknown} [body]
   * @param {string} [idempotencyKey]
   * @param {string} [lastEventId]
   * @param {Record<string, string>} [otherHeaders]
   * @returns {Promise<import('node:http').IncomingMessage>}
   */
  async send(method, path, body, idempotencyKey, lastEventId, otherHeaders) {
    const isText = typeof body === 'string';
    const headers = {
      'content-type': isText ? 'text/plain' : 'application/json',
      ...(this.#token && { authorization: `Bearer ${this.#token}` }),
      ...(idempotencyKey !== undefined && { 'idempotency-key': idempotencyKey }),
      ...(lastEventId !== undefined && { 'last-event-id': lastEventId }),
      // A service that refuses a file closes the connection, and a failed write would hide its response.
      ...(body instanceof Readable && { expect: '100-continue' }),
      ...otherHeaders,
    };
    const { request } = this.url.startsWith('https:') ? https : http;
    const response = await new Promise((resolve, reject) => {
      const outgoing = request(this.url + path, { method, headers, agent: false }, resolve).on('error', reject);
      if (body instanceof Readable) {
        body.on('error', (error) => outgoing.destroy(error));
        outgoing.once('continue', () => body.pipe(outgoing));
      } else {
        outgoing.end(isText ? body : toJson(body));
      }
    });
    if (response.statusCode >= 300) {
      throw failure(response.statusCode, await text(response));
    }
    return response;
  }

  /**
   * Calls any route, and returns its JSON or text. Throws a `ControlError` if the service refuses.
   * @param {string} method
   * @param {string} path
   * @param {unknown} [body]
   * @param {string} [idempotencyKey]
   * @returns {Promise<any>}
   */
  async call(method, path, body, idempotencyKey) {
    const response = await this.send(method, path, body, idempotencyKey).catch((error) => {
      // A snapshot closes a connection that was accepted just before it.
      if (method !== 'GET' || error.code !== 'ECONNRESET') {
        throw error;
      }
      return this.send(method, path);
    });
    const content = await text(response);
    return content && response.headers['content-type']?.includes('json') ? JSON.parse(content) : content || undefined;
  }

  /**
   * Returns the items of all pages of a list.
   * @param {string} path
   * @param {Record<string, string>} [filter]
   * @returns {Promise<any[]>}
   */
  async items(path, filter = {}) {
    const query = new URLSearchParams(filter);
    const items = [];
    for (;;) {
      const page = await this.call('GET', `${path}?${query}`);
      items.push(...page.items);
      if (!page.next_cursor) {
        return items;
      }
      query.set('cursor', page.next_cursor);
    }
  }
}

module.exports = { Service };
