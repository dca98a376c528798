/** Brings up private Bitcoin-format networks in tests, and controls them. */

export { ControlError } from './control.js';
export { Network, networkFor, testNetwork } from './network.js';
export { WALLET_PASSPHRASE } from './wallet.js';
