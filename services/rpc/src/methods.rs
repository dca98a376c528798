//! The node's methods, under the headings of `help`.

mod admission;
mod analyze_psbt;
mod ancestors;
mod block_filter;
mod block_stats;
mod blocks;
mod chain;
mod chain_stats;
mod control;
mod create_transaction;
mod descriptors;
mod generate;
mod mempool;
mod mining;
mod network;
mod outputs;
mod peers;
mod proofs;
mod psbts;
mod signatures;
mod transactions;

use self::admission::*;
use self::analyze_psbt::analyzepsbt;
use self::block_filter::getblockfilter;
use self::block_stats::getblockstats;
use self::blocks::*;
use self::chain::*;
use self::chain_stats::*;
use self::control::*;
use self::create_transaction::createrawtransaction;
use self::descriptors::*;
use self::generate::*;
use self::mempool::*;
use self::mining::*;
use self::network::*;
use self::outputs::*;
use self::peers::*;
use self::proofs::*;
use self::psbts::*;
use self::signatures::*;
use self::transactions::*;
use crate::table::{Method, Param, method};

pub(crate) use blocks::block_header;
pub(crate) use create_transaction::unsigned_transaction;
pub(crate) use outputs::{find_unspent, outpoint};
pub(crate) use signatures::sign_message;

const fn text(names: &'static str) -> Param {
    Param::text(names)
}

const fn json(names: &'static str) -> Param {
    Param::json(names)
}

#[rustfmt::skip]
pub(crate) const BLOCKCHAIN: &[Method] = &[
    method!(getbestblockhash, [], "Returns the hash of the tip."),
    method!(getblock, [text("blockhash"), json("verbosity|verbose").optional()],
        "Returns a block of any branch: in hex (0), with transaction ids (1), with transactions (2), or also with the outputs that they spend (3)."),
    method!(getblockchaininfo, [], "Returns the state of the active chain."),
    method!(getblockcount, [], "Returns the height of the tip."),
    method!(getblockfilter, [text("blockhash"), text("filtertype").optional()], "Returns a block's BIP158 filter and its header."),
    method!(getblockhash, [json("height")], "Returns the hash of the active chain's block at a height."),
    method!(getblockheader, [text("blockhash"), json("verbose").optional()], "Returns a block's header, decoded or in hex."),
    method!(getblockstats, [json("hash_or_height"), json("stats").optional()], "Returns statistics of a block; amounts are in satoshis."),
    method!(getchaintips, [], "Returns the tips of up to 100 branches, the latest to arrive."),
    method!(getchaintxstats, [json("nblocks").optional(), text("blockhash").optional()], "Returns the number of transactions up to a block, and their rate in a window of blocks."),
    method!(getdeploymentinfo, [text("blockhash").optional()], "Returns the state of the soft forks after a block, by default the tip."),
    method!(getdifficulty, [], "Returns the difficulty of the tip."),
    method!(getmempoolancestors, [text("txid"), json("verbose").optional()], "Returns the unconfirmed ancestors of a transaction in the mempool."),
    method!(getmempooldescendants, [text("txid"), json("verbose").optional()], "Returns the descendants of a transaction in the mempool."),
    method!(getmempoolentry, [text("txid")], "Returns the mempool entry of a transaction."),
    method!(getmempoolinfo, [], "Returns the size and the fee policy of the mempool."),
    method!(getrawmempool, [json("verbose").optional(), json("mempool_sequence").optional()], "Returns the transaction ids or the entries of the mempool."),
    method!(gettxout, [text("txid"), json("n"), json("include_mempool").optional()], "Returns an unspent output, or null."),
    method!(gettxoutproof, [json("txids"), text("blockhash").optional()], "Returns a Merkle proof that transactions are in one block."),
    method!(gettxoutsetinfo, [text("hash_type").optional(), json("hash_or_height").optional(), json("use_index").optional()], "Returns the size, sum and hash of the UTXO set at the tip."),
    method!(gettxspendingprevout, [json("outputs")], "Finds the transactions in the mempool that spend outputs."),
    method!(invalidateblock, [text("blockhash")], "Marks a block as invalid. A final block cannot be invalidated."),
    method!(reconsiderblock, [text("blockhash")], "Reverts invalidateblock."),
    method!(scantxoutset, [text("action"), json("scanobjects").optional()], "Searches the UTXO set for the scripts of descriptors. The action is start, status or abort."),
    method!(verifytxoutproof, [text("proof")], "Returns the transaction ids that a proof shows to be in the active chain."),
];

#[rustfmt::skip]
pub(crate) const CONTROL: &[Method] = &[
    method!(echo, [text("arg0").optional(), text("arg1").optional(), text("arg2").optional(), text("arg3").optional(), text("arg4").optional(),
        text("arg5").optional(), text("arg6").optional(), text("arg7").optional(), text("arg8").optional(), text("arg9").optional()], "Returns its arguments."),
    method!(getsynodinfo, [], "Returns Synod's version and the URL of the node's REST API. Bitcoin Core has no such method."),
    method!(getzmqnotifications, [], "Returns the topics that are published by ZMQ, and their addresses."),
    method!(help, [text("command").optional()], "Lists all methods, or describes one."),
    method!(setmocktime, [json("timestamp")], "Stops the clock at a Unix time; 0 lets it run again."),
    method!(stop, [json("wait").optional()], "Requests a graceful shutdown."),
    method!(syncwithvalidationinterfacequeue, [], "Waits until all earlier blocks and transactions are published by ZMQ."),
    method!(uptime, [], "Returns the seconds since the service started."),
];

#[rustfmt::skip]
pub(crate) const GENERATING: &[Method] = &[
    method!(generateblock, [text("output"), json("transactions"), json("submit").optional()],
        "Mines a block that pays to an address or descriptor, with exactly these transactions: ids of the mempool, or hex."),
    method!(generatetoaddress, [json("nblocks"), text("address"), json("maxtries").optional()], "Mines blocks that pay to an address. Under an engine without proof of work they pay their signers instead."),
    method!(generatetodescriptor, [json("num_blocks"), text("descriptor"), json("maxtries").optional()], "Mines blocks that pay to a descriptor."),
];

#[rustfmt::skip]
pub(crate) const MINING: &[Method] = &[
    method!(getblocktemplate, [json("template_request")], "Returns a block template (BIP22, BIP145), with long polling."),
    method!(getmininginfo, [], "Returns the difficulty, and the hash rate over the last 120 blocks."),
    method!(getnetworkhashps, [json("nblocks").optional(), json("height").optional()], "Returns the hashes per second over a number of blocks, by default the last 120."),
    method!(getprioritisedtransactions, [], "Returns the fee deltas of prioritisetransaction, in satoshis."),
    method!(prioritisetransaction, [text("txid"), json("dummy").optional(), json("fee_delta")],
        "Adds satoshis to the fee with which a transaction competes for blocks."),
    method!(submitblock, [text("hexdata"), text("dummy").optional()], "Submits a block; returns null, or why it is not on the active chain (BIP22)."),
];

#[rustfmt::skip]
pub(crate) const NETWORK: &[Method] = &[
    method!(addnode, [text("node"), text("command"), json("v2transport").optional()],
        "Connects to another Synod node at HOST:PORT. The command is add (also reconnect), remove (stop reconnecting) or onetry."),
    method!(disconnectnode, [text("address").optional(), json("nodeid").optional()], "Disconnects a peer, given by its address or its id."),
    method!(getaddednodeinfo, [text("node").optional()], "Returns the added peers, and whether they are connected."),
    method!(getconnectioncount, [], "Returns the number of connections."),
    method!(getnettotals, [], "Returns the bytes exchanged with peers since the start."),
    method!(getnetworkinfo, [], "Returns the version, the number of peers and the relay fees."),
    method!(getpeerinfo, [], "Returns the connected peers."),
    method!(ping, [], "Measures the round trip to each outbound peer, for pingtime in getpeerinfo."),
];

#[rustfmt::skip]
pub(crate) const RAW_TRANSACTIONS: &[Method] = &[
    method!(analyzepsbt, [text("psbt")], "Returns what the inputs of a PSBT lack, the next role, and the expected size and fee rate."),
    method!(combinepsbt, [json("txs")], "Merges PSBTs of the same transaction."),
    method!(converttopsbt, [text("hexstring"), json("permitsigdata").optional(), json("iswitness").optional()], "Converts a raw transaction to a PSBT."),
    method!(createpsbt, [json("inputs"), json("outputs"), json("locktime").optional(), json("replaceable").optional()], "Returns an unsigned transaction as a PSBT."),
    method!(createrawtransaction, [json("inputs"), json("outputs"), json("locktime").optional(), json("replaceable").optional()],
        "Returns an unsigned transaction in hex."),
    method!(decodepsbt, [text("psbt")], "Decodes a PSBT."),
    method!(decoderawtransaction, [text("hexstring"), json("iswitness").optional()], "Decodes a transaction."),
    method!(decodescript, [text("hexstring")], "Decodes a script, and returns the addresses that wrap it."),
    method!(finalizepsbt, [text("psbt"), json("extract").optional()], "Finalizes the inputs of a PSBT, and returns the transaction if it is complete."),
    method!(getrawtransaction, [text("txid"), json("verbosity|verbose").optional(), text("blockhash").optional()],
        "Returns a transaction: in hex (0), decoded (1), or also with its fee and the outputs that it spends (2)."),
    method!(joinpsbts, [json("txs")], "Returns one PSBT with the inputs and outputs of several, in random order."),
    method!(sendrawtransaction, [text("hexstring"), json("maxfeerate").optional(), json("maxburnamount").optional()], "Submits a transaction to the mempool."),
    method!(signrawtransactionwithkey, [text("hexstring"), json("privkeys"), json("prevtxs").optional(), text("sighashtype").optional()],
        "Signs the inputs of a transaction with the given private keys."),
    method!(submitpackage, [json("package"), json("maxfeerate").optional(), json("maxburnamount").optional()], "Submits a child with its unconfirmed parents, parents first."),
    method!(testmempoolaccept, [json("rawtxs"), json("maxfeerate").optional()], "Returns whether the mempool would accept transactions, parents first."),
    method!(utxoupdatepsbt, [text("psbt"), json("descriptors").optional()], "Adds previous transactions, and the scripts and key origins of descriptors, to a PSBT."),
];

#[rustfmt::skip]
pub(crate) const UTIL: &[Method] = &[
    method!(createmultisig, [json("nrequired"), json("keys"), text("address_type").optional()], "Returns the address, script and descriptor of a multisig."),
    method!(deriveaddresses, [text("descriptor"), json("range").optional()], "Returns the addresses of a descriptor."),
    method!(estimatesmartfee, [json("conf_target"), text("estimate_mode").optional()],
        "Returns the fee rate in BTC/kvB to confirm within a number of blocks, estimated from the mempool."),
    method!(getdescriptorinfo, [text("descriptor")], "Returns the public form and the checksum of a descriptor."),
    method!(getindexinfo, [text("index_name").optional()], "Returns the state of the transaction index."),
    method!(signmessagewithprivkey, [text("privkey"), text("message")], "Signs a message for the P2PKH address of a private key."),
    method!(validateaddress, [text("address")], "Decodes an address."),
    method!(verifymessage, [text("address"), text("signature"), text("message")], "Verifies a message that was signed for a P2PKH address."),
];
