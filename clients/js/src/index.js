/** Brings up private Bitcoin-format networks in tests, and controls them. */

'use strict';

const { ControlError } = require('./control.js');
const { Network, networkFor, testNetwork, withTestNetwork } = require('./network.js');
const { WALLET_PASSPHRASE } = require('./wallet.js');

module.exports = { ControlError, Network, networkFor, testNetwork, withTestNetwork, WALLET_PASSPHRASE };
