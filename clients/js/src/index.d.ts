/** What `/control/v1` answers; names and fields are those of its OpenAPI document. */

import type { EventStream } from '../types/events.js';
import type { Explorer } from '../types/explorer.js';
import type { Event } from '../types/schemas.js';
import type { Wallet } from '../types/wallet.js';

export type { EventStream, Explorer, Wallet };
export type { Inbox, WebhookMessage } from '../types/inbox.js';
export type * as schemas from '../types/schemas.js';
export { WALLET_PASSPHRASE } from '../types/wallet.js';

/** A service of a network. */
export interface ServiceStatus {
  name: string;
  url: string;
  height?: number;
  best_block_hash?: string;
  /** Why it does not answer. */
  error?: string;
}

/** A node of a network. */
export interface NetworkNode {
  name: string;
  url: string;
  state: NodeState;
  /** Nodes of the same side reach each other. */
  side: number;
  /** How much later everything arrives that it sends and gets. */
  delay_ms: number;
  /** Of a hundred messages, how many are lost, and the connection with each. */
  drop_percent: number;
}

export type NodeState = 'running' | 'paused' | 'stopped';

/** What was waited for. */
export interface Reached {
  height: number | null;
  hash?: string;
  txid?: string;
  confirmations?: number;
  block_hash?: string;
  left_out?: string[];
}

/** A branch that took the place of another. */
export interface ReplacedBlocks {
  fork_height: number;
  replaced: string[];
  blocks: string[];
  /** Payments that are unconfirmed again. */
  unconfirmed: string[];
}

/** The time of a network. */
export interface NetworkTime {
  unix: number;
  utc: string;
  is_fixed: boolean;
}

/** One moment of a whole network. */
export interface NetworkSnapshot {
  name: string;
  saved: number;
  height: number;
  best_block_hash: string;
}

/** What became of the payments of a load. */
export interface LoadReport {
  wanted: number;
  accepted: number;
  /** How many were not accepted, by the code of the reason. */
  refused: Record<string, number>;
  seconds: number;
  per_second: number;
  p50_ms: number;
  p99_ms: number;
  blocks: number;
  unconfirmed: number;
}

/** The network did not do what it was asked for. */
export class ControlError extends Error {
  constructor(status: number, code: string, message: string, hint?: string);
  readonly status: number;
  readonly code: string;
  readonly hint?: string;
}

/** Where services answer, and the tokens: the content of `endpoints.json`. */
export interface Endpoints {
  version: number;
  network: string;
  engine: string;
  chain_id: string;
  nodes: { name: string; url: string; token: string }[];
  miner?: { url: string; token: string };
  other_miners?: { name: string; url: string; token: string }[];
  validators: { name: string; url: string; token: string }[];
  explorer: { url: string; api: string; esplora_root: string };
  wallet: { url: string; token: string };
  lightning?: { name: string; url: string; token: string; address: string; data: string }[];
  control: { url: string; token: string };
  /** Only with `--compat nigiri`. */
  nigiri?: string;
  ready_ms: number;
  /** Bitcoin Core's JSON-RPC interface. */
  rpc: { url: string; user: string; password: string };
  /** The address of each topic, such as `rawblock`, as `tcp://HOST:PORT`. */
  zmq: Record<string, string>;
  /** As `tcp://HOST:PORT`. */
  electrum: string;
}

/** Brings up a network for one test of node's runner or Vitest, which stops it and removes its files. */
export function networkFor(
  test: { after(hook: () => Promise<void>): void } | { onTestFinished(hook: () => Promise<void>): void },
  ...options: string[]
): Promise<Network>;

/**
 * As `networkFor`, but each option changes only its own default, and the network keeps nothing on disk.
 * With SYNOD_TEST_NETWORK it is the first of those networks that is free, reverted and leased to this test; it must have these options.
 */
export const testNetwork: typeof networkFor;

/** Runs a function with a network like that of `testNetwork`, then removes or releases it. Works under any runner. */
export function withTestNetwork<Result>(use: (network: Network) => Result | Promise<Result>, ...options: string[]): Promise<Result>;

/** Controls a running network. */
export class Network {
  constructor(endpoints: Endpoints);
  readonly endpoints: Endpoints;
  readonly explorer: Explorer;
  /** Brings up a network on free ports, with its files in a folder; options are those of `synod up`. */
  static up(folder: string, ...options: string[]): Promise<Network>;
  /** Controls the network of a data directory, which goes on afterwards. */
  static attach(data?: string): Promise<Network>;
  /** Controls the network of `synod up --listen` at a URL, which goes on afterwards. Needs no program and no files. */
  static connect(url: string | URL, token: string): Promise<Network>;
  /** Stops a network that this value has brought up, and waits for its end. */
  stop(): Promise<void>;
  /** All services, and how far they are. */
  status(): Promise<ServiceStatus[]>;
  /** Stops any network, also an attached one, and may delete its files. Refuses for the one that tests share. */
  down(options?: { delete?: boolean }): Promise<void>;
  /** An existing wallet, such as one from `--wallet NAME=AMOUNT`. */
  wallet(name: string): Wallet;
  /**
   * Creates an unlocked wallet. An amount is paid to it from the faucet, in at least `coins` equal coins, and confirmed by mining a
   * block unless `confirm` is false.
   */
  createWallet(name: string, amountSat?: number | bigint, options?: { coins?: number; confirm?: boolean }): Promise<Wallet>;
  /** Opens the event stream of a node, counted from 0. */
  events(node?: number): Promise<EventStream<Event>>;
  /** Pays an address; returns the transaction's id. */
  faucet(address: string, amountSat: number | bigint): Promise<string>;
  /** Mines blocks, and returns their hashes when all nodes and the explorer have them. */
  mine(
    blocks?: number,
    options?: {
      to?: string;
      node?: string;
      /** Mine on until the last of these blocks is final; under pow, until it has six confirmations. */
      untilFinal?: boolean;
    },
  ): Promise<string[]>;
  /** Waits for a height, a transaction or finality; with none of them until all have the same tip. */
  wait(wanted?: {
    height?: number;
    txid?: string;
    confirmations?: number;
    final?: boolean;
    timeoutMs?: number;
    /** Also accept a fee bump of the transaction. */
    followBumps?: boolean;
  }): Promise<Reached>;
  /** Replaces the last blocks by a branch with more work. */
  reorg(wanted: { depth: number; drop?: string[]; keepMempool?: boolean }): Promise<ReplacedBlocks>;
  /** Replaces a payment, by a reorganization if it is confirmed; returns the conflicting transaction's id. */
  doubleSpend(txid: string, options?: { to?: string }): Promise<string>;
  /** As `doubleSpend`, but returns the descendants that are lost with the payment instead of warning of them. */
  doubleSpendWithReport(
    txid: string,
    options?: { to?: string },
  ): Promise<{ txid: string; replaced_by: string; wallet: string; reorg: ReplacedBlocks | null; dropped: string[] }>;
  /** Removes a transaction and its descendants from all mempools, and returns their ids. */
  drop(txid: string): Promise<string[]>;
  /** Sets the rate in sat/vB that all fee estimates report; with null they follow the mempool again. */
  setFees(feeRate: number | null): Promise<void>;
  /** Fills the next blocks with transactions at a rate in sat/vB, and returns their number. */
  fillMempool(options?: { feeRate?: number; blocks?: number }): Promise<number>;
  /** Sends payments at a steady rate, and returns at the end. */
  load(wanted: { tps: number; durationMs: number; feeRate?: number }): Promise<LoadReport>;
  /** The time of all nodes. */
  time(): Promise<NetworkTime>;
  /** Stops the clock at a moment, in Unix seconds; null lets it run again. */
  setTime(unix: number | null): Promise<NetworkTime>;
  /** Moves the clock forward. */
  advanceTime(seconds: number): Promise<NetworkTime>;
  /** The nodes, and what they do. */
  nodes(): Promise<NetworkNode[]>;
  /** Starts one more node, and returns it when it has the chain. */
  addNode(): Promise<NetworkNode>;
  /** Stops, freezes or starts a node. */
  setNode(name: string, state: NodeState, options?: { atOnce?: boolean }): Promise<NetworkNode[]>;
  /** Lets what a node sends and gets arrive late, or loses some of it; what is left out stays as it is. */
  setLink(name: string, link: { delayMs?: number; dropPercent?: number }): Promise<NetworkNode[]>;
  /** Cuts the network into sides, each a list of names; nodes that are not named are one more. */
  part(...sides: string[][]): Promise<NetworkNode[]>;
  /** Makes the explorer, and so wallets and later steps, use this node. */
  follow(node: string): Promise<void>;
  /**
   * Makes the next request to a path of a service fail; only under `--test`.
   * It is refused with 503 by default. `delay` needs `delayMs`, and `lose-response` executes the request first.
   */
  fail(
    service: 'wallet' | 'explorer',
    path: string,
    options?: { effect?: 'refuse' | 'delay' | 'lose-response'; method?: string; delayMs?: number },
  ): Promise<void>;
  /** Lets all nodes reach each other again, without delays and losses, and ends what `fail` has asked for. */
  heal(): Promise<NetworkNode[]>;
  /** All snapshots, the oldest first. */
  snapshots(): Promise<NetworkSnapshot[]>;
  /** Saves this moment of the whole network. */
  saveSnapshot(name: string): Promise<NetworkSnapshot>;
  /** Puts the whole network back to a snapshot. */
  revert(name: string): Promise<NetworkSnapshot>;
  /** Deletes a snapshot. */
  deleteSnapshot(name: string): Promise<void>;
}
