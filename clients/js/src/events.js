/** Server-sent events of a node, the explorer or a wallet. */

import { createInterface } from 'node:readline';

/**
 * The events since it was opened, in order. An open stream does not keep the process alive.
 * @template {{ type: string }} Event
 */
export class EventStream {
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
    const response = await service.send('GET', path);
    response.socket.unref();
    /** @type {EventStream<Event>} */
    const stream = new EventStream(() => response.destroy());
    response.on('close', () => stream.close());
    createInterface({ input: response })
      .on('error', () => stream.close())
      .on('line', (line) => {
        // Each event is one line of JSON.
        if (line.startsWith('data:') && line.slice(5).trim()) {
          stream.push(JSON.parse(line.slice(5)));
        }
      });
    return stream;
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
  async next(type, { timeoutMs = 60_000 } = {}) {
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
