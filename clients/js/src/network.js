/** A network: brought up for a test, or found where it runs. */

'use strict';

const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { open, mkdir, readFile } = require('node:fs/promises');
const { join } = require('node:path');
const { createInterface } = require('node:readline');

const { Control } = require('./control.js');
const { EventStream } = require('./events.js');
const { Explorer } = require('./explorer.js');
const { checkOptions } = require('./options.js');
const { asReached, fetchEndpoints, parseToken, parseUrl, servicesAsReached } = require('./remote.js');
const { Service } = require('./service.js');
const { WALLET_PASSPHRASE, Wallet } = require('./wallet.js');

/** How long services may take to end in order. */
const STOP_MS = 60_000;
/** Regtest's rules, and no blocks but those that are asked for. */
const QUIET = ['--preset', 'regtest', '--block-time', '86400s'];
/** The most that the faucet pays at once. */
const FAUCET_LIMIT_SAT = 1_000_000_000;

/** Controls a running network. */
class Network {
  #control;
  #stop;
  #isRemote;
  #isLeased;

  constructor(endpoints, stop = async () => {}, { isRemote = false, isLeased = false } = {}) {
    /** Where everything answers, and the tokens: the content of `endpoints.json`. */
    this.endpoints = endpoints;
    this.#control = new Control(endpoints.control.url, endpoints.control.token);
    this.#stop = stop;
    this.#isRemote = isRemote;
    this.#isLeased = isLeased;
    this.explorer = new Explorer(endpoints.explorer.url, endpoints.control.token, isRemote);
  }

  /**
   * Brings up a network on free ports, with its files in a folder; options are those of `synod up`. Without any it has
   * regtest's rules, and blocks come only when asked for. Its log is `up.log` in the folder.
   */
  static async up(folder, ...options) {
    const program = process.env.SYNOD_BIN ? join(process.env.SYNOD_BIN, 'synod') : 'synod';
    const words = ['up', '--ci', '--until-input-ends', '--ports', 'auto', '--data', join(folder, 'data')];
    const logPath = join(folder, 'up.log');
    await mkdir(folder, { recursive: true });
    const log = await open(logPath, 'a');
    const child = spawn(program, [...words, ...(options.length ? options : QUIET)], {
      // The end of its input is noticed, also when this process is killed.
      stdio: ['pipe', 'pipe', log.fd],
    });
    const ended = new Promise((resolve) => {
      child.once('exit', resolve);
      child.once('error', resolve);
    });
    // A test that throws, or forgets to stop it, leaves nothing behind either.
    const kill = () => child.kill('SIGKILL');
    // After SIGTERM an ephemeral network still deletes its files.
    const terminate = () => child.kill('SIGTERM');
    process.once('exit', terminate);
    ended.then(() => process.off('exit', terminate));
    try {
      const [line] = await Promise.race([
        once(createInterface({ input: child.stdout }), 'line'),
        // Under Jest, the errors of Node.js are not instances of the test's `Error`.
        ended.then((why) => [why?.message ? why : undefined]),
      ]);
      if (line?.message) {
        throw new Error(`the program synod does not start; SYNOD_BIN names its folder: ${line.message}`);
      }
      if (line === undefined) {
        throw new Error(`no network came up: ${await readFile(logPath, 'utf8')}`);
      }
      child.stdout.destroy();
      child.unref();
      child.stdin.unref();
      return new Network(JSON.parse(line), () => stop(child, ended));
    } catch (error) {
      kill();
      throw error;
    } finally {
      await log.close();
    }
  }

  /** Controls the network of a data directory, which goes on afterwards. */
  static async attach(data = '.synod') {
    return new Network(JSON.parse(await readFile(join(data, 'endpoints.json'), 'utf8')));
  }

  /**
   * Controls the network of `synod up --listen` at a URL, which goes on afterwards. Needs no program and no files.
   * @param {string | URL} url
   * @param {string} token
   */
  static async connect(url, token) {
    const endpoints = await fetchEndpoints(parseUrl(url, 'the URL'), parseToken(token, 'the token'), 'the token');
    return new Network(endpoints, undefined, { isRemote: true });
  }

  /** Stops a network that this value has brought up, and waits for its end. */
  async stop() {
    const stop = this.#stop;
    this.#stop = async () => {};
    await stop();
  }

  /** All services, and how far they are. */
  async status() {
    return servicesAsReached((await this.#control.request('GET', 'status')).services, this.endpoints.control.url);
  }

  /** Stops any network, also an attached one, and may delete its files. Refuses for the one that tests share. */
  async down(options = {}) {
    if (this.#isLeased) {
      throw new Error('down() would stop the network of SYNOD_TEST_NETWORK, which other tests need; use networkFor for this test');
    }
    await this.#control.request('POST', 'stop', checkOptions(options, 'delete'));
    await this.stop();
  }

  /** An existing wallet, such as one from `--wallet NAME=AMOUNT`. */
  wallet(name) {
    return new Wallet(this.endpoints.wallet.url, this.endpoints.wallet.token, name, this.#isRemote);
  }

  /** Creates an unlocked wallet. An amount is paid to it from the faucet, and confirmed by mining a block. */
  async createWallet(name, amountSat = 0, options = {}) {
    const { coins = 1, confirm = true } = checkOptions(options, 'coins', 'confirm');
    const { url, token } = this.endpoints.wallet;
    await new Service(url, token).call('POST', '/v1/wallets', { name, passphrase: WALLET_PASSPHRASE });
    const wallet = this.wallet(name);
    if (amountSat) {
      const count = Math.max(1, coins, Math.ceil(Number(amountSat) / FAUCET_LIMIT_SAT));
      const txids = [];
      for (let index = 0; index < count; index++) {
        txids.push(await this.faucet(await wallet.newAddress(), Math.floor((Number(amountSat) + index) / count)));
      }
      if (confirm) {
        await this.mine();
        for (const txid of txids) await this.wait({ txid });
      }
    }
    return wallet;
  }

  /** Opens the event stream of a node, counted from 0. */
  events(node = 0) {
    return EventStream.open(new Service(this.endpoints.nodes[node].url), '/v1/events');
  }

  /** Pays an address; returns the transaction's id. */
  async faucet(address, amountSat) {
    const body = { address, amount_sat: amountSat };
    return (await this.#control.request('POST', 'faucet', body)).txid;
  }

  /** Mines blocks, and returns their hashes when all nodes and the explorer have them. */
  async mine(blocks = 1, options = {}) {
    const { to, node, untilFinal } = checkOptions(options, 'to', 'node', 'untilFinal');
    const path = untilFinal ? 'mine?until_final=true' : 'mine';
    return (await this.#control.request('POST', path, { blocks, to, node })).blocks;
  }

  /** Waits for a height, a transaction or finality; with none of them until all have the same tip. */
  async wait(options = {}) {
    const known = ['height', 'txid', 'confirmations', 'final', 'timeoutMs', 'followBumps'];
    const { height, txid, confirmations, final, timeoutMs, followBumps } = checkOptions(options, ...known);
    const body = { height, txid, confirmations, final, timeout_ms: timeoutMs };
    return this.#control.request('POST', followBumps ? 'wait?follow_bumps=true' : 'wait', body);
  }

  /** Replaces the last blocks by a branch with more work. */
  async reorg(options) {
    const { depth, drop, keepMempool } = checkOptions(options, 'depth', 'drop', 'keepMempool');
    return this.#control.request('POST', 'reorg', { depth, drop, keep_mempool: keepMempool });
  }

  /** Replaces a payment, by a reorganization if it is confirmed; returns the conflicting transaction's id. */
  async doubleSpend(txid, options = {}) {
    const report = await this.doubleSpendWithReport(txid, options);
    if (report.dropped?.length) process.emitWarning(`the descendants of ${txid} are lost with it: ${report.dropped.join(', ')}`);
    return report.replaced_by;
  }

  /**
   * As `doubleSpend`, but returns the descendants that are lost with the payment instead of warning of them.
   * @param {string} txid
   * @param {{ to?: string }} options
   */
  async doubleSpendWithReport(txid, options = {}) {
    const { to } = checkOptions(options, 'to');
    const path = `transactions/${encodeURIComponent(txid)}/double-spend`;
    return this.#control.request('POST', path, { to });
  }

  /** Removes a transaction and its descendants from all mempools, and returns their ids. */
  async drop(txid) {
    return (await this.#control.request('DELETE', `transactions/${encodeURIComponent(txid)}`)).dropped;
  }

  /** Sets the rate in sat/vB that all fee estimates report; with null they follow the mempool again. */
  async setFees(feeRate) {
    await this.#control.request('PUT', 'fees', { sat_per_vb: feeRate });
  }

  /** Fills the next blocks with transactions at a rate in sat/vB, and returns their number. */
  async fillMempool(options = {}) {
    const { feeRate, blocks } = checkOptions(options, 'feeRate', 'blocks');
    return (await this.#control.request('POST', 'mempool/fill', { sat_per_vb: feeRate, blocks })).transactions;
  }

  /** Sends payments at a steady rate, and returns at the end. */
  async load(options) {
    const { tps, durationMs, feeRate } = checkOptions(options, 'tps', 'durationMs', 'feeRate');
    return this.#control.request('POST', 'load', { tps, duration_ms: durationMs, sat_per_vb: feeRate });
  }

  /** The time of all nodes. */
  async time() {
    return this.#control.request('GET', 'time');
  }

  /** Stops the clock at a moment; null lets it run again. */
  async setTime(unix) {
    return this.#control.request('PUT', 'time', { unix });
  }

  /** Moves the clock forward. */
  async advanceTime(seconds) {
    return this.#control.request('POST', 'time/advance', { seconds });
  }

  /** The nodes, and what they do. */
  async nodes() {
    return this.#requestNodes('GET', 'nodes');
  }

  /** Starts one more node, and returns it when it has the chain. */
  async addNode() {
    const nodes = await this.#requestNodes('POST', 'nodes');
    await this.#updateNodes();
    return nodes.at(-1);
  }

  /** Makes a node `running`, `paused` or `stopped`. */
  async setNode(name, state, options = {}) {
    const { atOnce } = checkOptions(options, 'atOnce');
    const path = `nodes/${encodeURIComponent(name)}/state`;
    return this.#requestNodes('PUT', path, { state, at_once: atOnce });
  }

  /** Lets what a node sends and gets arrive late, or loses some of it; what is left out stays as it is. */
  async setLink(name, options) {
    const { delayMs, dropPercent } = checkOptions(options, 'delayMs', 'dropPercent');
    const path = `nodes/${encodeURIComponent(name)}/link`;
    const body = { delay_ms: delayMs, drop_percent: dropPercent };
    return this.#requestNodes('PUT', path, body);
  }

  /** Cuts the network into sides, each a list of names; nodes that are not named are one more. */
  async part(...sides) {
    return this.#requestNodes('PUT', 'partition', { sides });
  }

  /**
   * Makes the explorer, and so wallets and later steps, use this node.
   * @param {string} node
   */
  async follow(node) {
    await this.#control.request('PUT', 'explorer/node', { node });
  }

  /**
   * Makes the next request to a path of a service fail; only under `--test`.
   * @param {'wallet' | 'explorer'} service
   * @param {string} path
   * @param {{ effect?: 'refuse' | 'delay' | 'lose-response', method?: string, delayMs?: number }} [options]
   */
  async fail(service, path, options = {}) {
    const { effect = 'refuse', method, delayMs } = checkOptions(options, 'effect', 'method', 'delayMs');
    await this.#control.request('POST', 'faults', { service, path, effect, method, delay_ms: delayMs });
  }

  /** Lets all nodes reach each other again, without delays and losses, and ends what `fail` has asked for. */
  async heal() {
    return this.#requestNodes('DELETE', 'partition');
  }

  /** All snapshots, the oldest first. */
  async snapshots() {
    return (await this.#control.request('GET', 'snapshots')).snapshots;
  }

  /** Saves this moment of the whole network. */
  async saveSnapshot(name) {
    return this.#control.request('POST', 'snapshots', { name });
  }

  /** Puts the whole network back to a snapshot. */
  async revert(name) {
    const snapshot = await this.#control.request('POST', `snapshots/${encodeURIComponent(name)}/revert`);
    await this.#updateNodes();
    return snapshot;
  }

  /** Deletes a snapshot. */
  async deleteSnapshot(name) {
    await this.#control.request('DELETE', `snapshots/${encodeURIComponent(name)}`);
  }

  /**
   * Sends a request whose response lists the nodes.
   * @param {string} method
   * @param {string} path
   * @param {object} [body]
   */
  async #requestNodes(method, path, body) {
    return servicesAsReached((await this.#control.request(method, path, body)).nodes, this.endpoints.control.url);
  }

  async #updateNodes() {
    const listed = asReached(await this.#control.request('GET', 'endpoints'), this.endpoints.control.url);
    this.endpoints = { ...this.endpoints, nodes: listed.nodes };
  }
}

/** Ends a network in order; one that takes too long is killed. */
async function stop(child, ended) {
  // While somebody waits for its end, the end has to be noticed.
  child.ref();
  child.kill('SIGTERM');
  const late = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
  await ended;
  clearTimeout(late);
  if (child.signalCode === 'SIGKILL') {
    throw new Error(`the network did not end within ${STOP_MS / 1000} s`);
  }
}

module.exports = { Network };
