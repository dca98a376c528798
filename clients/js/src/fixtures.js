/** A network for one test: its own, or a lease of one that SYNOD_TEST_NETWORK names. */

'use strict';

const { mkdtemp, rm } = require('node:fs/promises');
const { tmpdir } = require('node:os');
const { join } = require('node:path');

const { Network } = require('./network.js');
const { fetchEndpoints, leaseFirstFree, parseToken, parseUrls } = require('./remote.js');

const URL_VARIABLE = 'SYNOD_TEST_NETWORK';
const TOKEN_VARIABLE = 'SYNOD_REMOTE_TOKEN';

/** @typedef {(hook: () => Promise<void>) => void} After */
/** @typedef {{ after?: After, onTestFinished?: After }} TestContext */

/**
 * Returns the function that registers a hook for the end of a test.
 * @param {TestContext} test
 * @returns {After}
 */
function afterOf(test) {
  const after = test?.onTestFinished ?? test?.after;
  if (!after) {
    throw new TypeError('the first argument must be the test context of node:test or Vitest; under other runners, use withTestNetwork');
  }
  return after.bind(test);
}

/**
 * Brings up a network for one test of node's runner or Vitest, which stops it and removes its files.
 * @param {TestContext} test
 * @param {...string} options
 * @returns {Promise<Network>}
 */
async function networkFor(test, ...options) {
  const after = afterOf(test);
  const folder = await mkdtemp(join(tmpdir(), 'synod-'));
  /** @type {Network | undefined} */
  let network;
  after(async () => {
    await network?.stop();
    await rm(folder, { recursive: true });
  });
  network = await Network.up(folder, ...(options.length ? options : ['--test']));
  return network;
}

/**
 * As `networkFor`, but each option changes only its own default, and the network keeps nothing on disk.
 * With SYNOD_TEST_NETWORK it is the first of those networks that is free, reverted and leased to this test; it must have these options.
 * @param {TestContext} test
 * @param {...string} options
 * @returns {Promise<Network>}
 */
async function testNetwork(test, ...options) {
  if (!process.env[URL_VARIABLE]) {
    return networkFor(test, '--test', ...options);
  }
  const after = afterOf(test);
  const urls = parseUrls(process.env[URL_VARIABLE], URL_VARIABLE);
  const token = parseToken(process.env[TOKEN_VARIABLE], TOKEN_VARIABLE);
  const ended = new AbortController();
  // These requests name the cause if a URL or the token is wrong. The revert then outdates their responses.
  const checked = Promise.all(urls.map((it) => fetchEndpoints(it, token, TOKEN_VARIABLE)));
  const leased = checked.then(() => leaseFirstFree(urls, token, options, ended.signal));
  // Registered first, since the test may time out during the wait or the revert. A refusal is reported below.
  after(async () => {
    ended.abort();
    await (await leased.catch(() => undefined))?.release();
  });
  const { url } = await leased;
  return new Network(await fetchEndpoints(url, token, TOKEN_VARIABLE), undefined, { isRemote: true, isLeased: true });
}

/**
 * Runs a function with a network like that of `testNetwork`, then removes or releases it. Works under any runner.
 * @template Result
 * @param {(network: Network) => Result | Promise<Result>} use
 * @param {...string} options
 * @returns {Promise<Result>}
 */
async function withTestNetwork(use, ...options) {
  let cleanUp = async () => {};
  /** @type {unknown} */
  let cause;
  try {
    return await use(await testNetwork({ after: (hook) => (cleanUp = hook) }, ...options));
  } catch (error) {
    cause = error;
    throw error;
  } finally {
    // This error replaces the test's own, which must not be lost.
    await cleanUp().catch((error) => Promise.reject(cause ? Object.assign(error, { cause }) : error));
  }
}

module.exports = { networkFor, testNetwork, withTestNetwork };
