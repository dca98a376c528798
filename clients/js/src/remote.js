/** A network that is known only by its URL and token, and the lease that gives it to one test. */

'use strict';

// Taken at load time, so that a test's fake timers do not stop the renewals or the wait for a lease.
const { clearInterval, setInterval, setTimeout } = require('node:timers');
const { uptime } = process;

const { Control, ControlError } = require('./control.js');

/** The time for a response that takes no work. A revert in progress delays it. */
const CONNECT_TIMEOUT_MS = 60_000;
/** How long the lease of a killed test keeps other tests out. */
const LEASE_TTL_MS = 30_000;
/** One late or lost renewal must not cost the lease. */
const RENEWALS_PER_TTL = 3;
/** How long a test waits for a free network. */
const LEASE_WAIT_S = 600;
/** The pause between two rounds over the networks. */
const LEASE_POLL_MS = 50;
/** The path of the control plane at a shared port. */
const SHARED_PATH = '/services/control';

/**
 * Returns a base URL. The error does not repeat the text, which may hold a secret.
 * @param {string | URL | undefined} text
 * @param {string} name
 */
function parseUrl(text, name) {
  const url = String(text ?? '').trim().replace(/\/+$/, '');
  try {
    if (/^https?:\/\/[^/]/i.test(url) && !/[^!-~]|[@?#]/.test(url) && new URL(url).port !== '0') {
      return new URL(url).href.replace(/\/$/, '');
    }
  } catch {
    // The host or the port is malformed.
  }
  throw new TypeError(`${name} must have the form http://HOST:PORT, such as http://localhost:9300`);
}

/**
 * Returns the base URLs of a list that commas or white space separate.
 * @param {string} text
 * @param {string} name
 */
function parseUrls(text, name) {
  return (text.match(/[^,\s]+/g) ?? ['']).map((url) => parseUrl(url, name));
}

/**
 * Returns a token without the white space that a file leaves around it.
 * @param {string | undefined} text
 * @param {string} name
 */
function parseToken(text, name) {
  const token = String(text ?? '').trim();
  if (!token) {
    throw new TypeError(`${name} is missing; it is the token that \`synod up\` was given in SYNOD_UP_TOKEN or --token-file`);
  }
  if (/[^ -~]/.test(token)) {
    throw new TypeError(`${name} must be one line of printable ASCII characters`);
  }
  return token;
}

/**
 * Returns the endpoints as the caller reaches them, or throws an error that names the cause.
 * @param {string} url
 * @param {string} token
 * @param {string} tokenName
 */
async function fetchEndpoints(url, token, tokenName) {
  const endpoints = await new Control(url, token).request('GET', 'endpoints', undefined, CONNECT_TIMEOUT_MS).catch((error) => {
    if (error.status === 401) {
      const hint = 'Use the token that `synod up` was given in SYNOD_UP_TOKEN or --token-file.';
      throw new ControlError(error.status, error.code, `the network at ${url} refuses ${tokenName}`, hint);
    }
    const isOtherServer = error.status === 404 || error.code === 'unknown' || error.name === 'SyntaxError' || error.code?.startsWith('HPE_');
    if (isOtherServer) {
      return undefined;
    }
    if (error instanceof ControlError) {
      throw error;
    }
    // The error for a name with several addresses has only a code.
    const message = `cannot reach a network at ${url}: ${error.message || error.code}; check that \`synod up --listen\` runs there`;
    throw Object.assign(new Error(message), { code: error.code });
  });
  if (!endpoints?.control) {
    throw new Error(`${url} is not the shared port of a network; use the URL that \`synod up --listen\` prints`);
  }
  return asReached(endpoints, url);
}

/**
 * Gives the URLs of a shared port the scheme, host and path prefix of the URL from which they were read.
 * Behind a proxy, a shared port lists URLs without the proxy's TLS. A token must not follow them.
 * @param {{ control: { url: string } }} endpoints
 * @param {string} url
 */
function asReached(endpoints, url) {
  if (!endpoints.control.url.endsWith(SHARED_PATH)) {
    return endpoints;
  }
  const [inside, outside] = [endpoints.control.url, url].map((it) => (it.endsWith(SHARED_PATH) ? it.slice(0, -SHARED_PATH.length) : it));
  return JSON.parse(JSON.stringify(endpoints), (_, value) =>
    typeof value === 'string' && value.startsWith(inside) ? outside + value.slice(inside.length) : value,
  );
}

/**
 * As {@link asReached}, for a list of nodes or services.
 * @template {{ name: string, url: string }} T
 * @param {T[]} services
 * @param {string} controlUrl
 * @returns {T[]}
 */
function servicesAsReached(services, controlUrl) {
  if (!controlUrl.endsWith(SHARED_PATH)) {
    return services;
  }
  const root = controlUrl.slice(0, -SHARED_PATH.length);
  return services.map((it) => ({ ...it, url: it.name === 'explorer' ? root : `${root}/services/${it.name}` }));
}

/**
 * Has a network reverted and reserved for one test, and renews that in the background.
 * @param {Control} control
 * @param {string[]} options
 * @returns {Promise<() => Promise<void>>} Gives the network back; throws if the lease is lost or the network is gone.
 */
async function lease(control, options) {
  const { id, ttl_ms } = await control.request('POST', 'lease', { options: options.map(String), ttl_ms: LEASE_TTL_MS });
  const path = `lease/${encodeURIComponent(id)}`;
  const intervalMs = ttl_ms / RENEWALS_PER_TTL;
  // A lost lease stays lost, so the release reports it.
  const renewals = setInterval(() => control.request('PUT', path, undefined, intervalMs).catch(() => {}), intervalMs).unref();
  return async () => {
    clearInterval(renewals);
    await control.request('DELETE', path, undefined, CONNECT_TIMEOUT_MS).catch((error) => {
      const message = `the network stopped responding during the test: ${error.message || error.code}`;
      throw error instanceof ControlError ? error : Object.assign(new Error(message), { code: error.code });
    });
  };
}

/**
 * Waits until one of the networks is free, and returns its URL and the function that gives it back.
 * @param {string[]} urls
 * @param {string} token
 * @param {string[]} options
 * @param {AbortSignal} signal Ends the wait, as when the test has timed out.
 * @returns {Promise<{ url: string, release: () => Promise<void> }>}
 */
async function leaseFirstFree(urls, token, options, signal) {
  const deadline = uptime() + LEASE_WAIT_S;
  for (;;) {
    for (const url of urls) {
      try {
        return { url, release: await lease(new Control(url, token), options) };
      } catch (error) {
        const isLeased = error instanceof ControlError && error.code === 'leased';
        if (!isLeased || signal.aborted || (url === urls.at(-1) && uptime() > deadline)) {
          throw error;
        }
      }
    }
    await new Promise((resolve) => setTimeout(resolve, LEASE_POLL_MS));
  }
}

module.exports = { asReached, fetchEndpoints, leaseFirstFree, parseToken, parseUrl, parseUrls, servicesAsReached };
