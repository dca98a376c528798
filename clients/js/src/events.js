/** Server-sent events of a node, the explorer or a wallet. */

'use strict';

const { createInterface } = require('node:readline');

const { checkOptions } = require('./options.js');

/** Attempts to resume a stream. A revert may reset the first new connection. */
const RECONNECTS = 3;

/**
 * The events since it was opened, in order, also across snapshots. An open stream does not keep the process alive.
 * @template {{ type: string }} Event
 */
class EventStream {
  /** @type {Event[]} */
  #events = [];
  /** @type {Error | undefined} */
  #end;
  #wake = () => {};
  #close;

  /** @param {() => void} close Stops the source of the events. */
  constructor(close) {
    this.#close = close;
  }

  /**
   * @template {{ type: string }} Event
   * @param {import('./service.js').Service} service
   * @param {string} path
   * @returns {Promise<EventStream<Event>>}
   */
  static async open(service, path) {
    /** @type {EventStream<Event>} */
    const stream = new EventStream(() => {});
    await stream.#connect(service, path);
    return stream;
  }

  /**
   * Reads the events after an id, and resumes when the connection ends.
   * @param {import('./service.js').Service} service
   * @param {string} path
   * @param {string} [lastId]
   */
  async #connect(service, path, lastId) {
    const response = await service.send('GET', path, undefined, undefined, lastId);
    response.socket.unref();
    this.#close = () => response.destroy();
    let [id, data] = [lastId, ''];
    createInterface({ input: response })
      .on('error', () => response.destroy())
      .on('line', (line) => {
        if (line.startsWith('id:')) {
          id = line.slice(3).trim();
        } else if (line.startsWith('data:')) {
          data = line.slice(5).trim();
        } else if (!line) {
          // Each event is one line of JSON, and ends with an empty line.
          if (data) {
            this.push(JSON.parse(data));
          }
          [lastId, data] = [id, ''];
        }
      });
    response.on('close', async () => {
      for (let attempt = 0; attempt < RECONNECTS && !this.#end; attempt++) {
        try {
          return await this.#connect(service, path, lastId);
        } catch {
          // After the last attempt the service or wallet is gone.
        }
      }
      this.close();
    });
    if (this.#end) {
      response.destroy();
    }
  }

  /**
   * @protected
   * @param {Event} event
   */
  push(event) {
    this.#events.push(event);
    this.#wake();
  }

  /**
   * Returns the next event, or skips to the next one of a type. Throws after the timeout, or when the stream has ended.
   * @template {Event['type']} [Type=Event['type']]
   * @param {Type} [type]
   * @param {{ timeoutMs?: number }} [options]
   * @returns {Promise<Event & { type: Type }>}
   */
  async next(type, options = {}) {
    const { timeoutMs = 60_000 } = checkOptions(options, 'timeoutMs');
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.#wake();
    }, timeoutMs);
    try {
      for (;;) {
        const event = this.#events.shift();
        if (event) {
          if (type === undefined || event.type === type) {
            return /** @type {Event & { type: Type }} */ (event);
          }
        } else if (this.#end || isLate) {
          throw this.#end ?? new Error(`no ${type ?? 'further'} event within ${timeoutMs} ms`);
        } else {
          await new Promise((resolve) => (this.#wake = () => resolve(undefined)));
        }
      }
    } finally {
      clearTimeout(timer);
    }
  }

  /** Stops receiving events. */
  close() {
    this.#end ??= new Error('the event stream has ended');
    this.#close();
    this.#wake();
  }
}

module.exports = { EventStream };
