//! The wallet's methods. A wallet is a set of descriptors that follows the node, and the wallet service stores it (ADR 24).
//!
//! `ledger` is the state, which `follower` and `scan` update and `storage` saves. `session` hands it to one call at a time.

mod account;
mod account_history;
mod addresses;
mod backup;
mod balances;
mod builder;
mod bump;
mod coins;
mod descriptors;
mod entry;
mod fees;
mod follower;
mod funding;
pub(crate) mod fuzz;
mod handover;
mod history;
mod keychains;
mod labels;
mod ledger;
mod locks;
mod manage;
mod options;
mod ownership;
mod payments;
mod received;
mod scan;
mod selection;
mod session;
mod settings;
mod signing;
mod storage;
mod sweep;

use bitcoin::hashes::Hash;
use synod_api::wallet::raw::TestWallet;
use synod_api::{ClientError, HashHex, WalletClient};

pub use fees::FixedFeeRates;
pub(crate) use follower::{OpenWallets, follow_node, update_wallets};
pub(crate) use handover::hand_over;
pub use settings::{AddressType, WalletSettings};

use crate::call::Call;
use crate::error::{Code, Result, RpcError};
use crate::render::object;
use crate::table::{Method, Param, method};
use addresses::{getaddressinfo, getnewaddress, getrawchangeaddress};
use backup::{backupwallet, restorewallet};
use balances::{getbalance, getbalances, getunconfirmedbalance, getwalletinfo, listunspent};
use bump::{bumpfee, psbtbumpfee};
use descriptors::{importdescriptors, keypoolrefill, listdescriptors, rescanblockchain};
use fees::settxfee;
use funding::{fundrawtransaction, walletcreatefundedpsbt};
use history::{abandontransaction, gettransaction, listsinceblock, listtransactions};
use labels::{getaddressesbylabel, listlabels, setlabel};
use locks::{listlockunspent, lockunspent};
use manage::{createwallet, listwalletdir, listwallets, loadwallet, unloadwallet};
use payments::{send, sendmany, sendtoaddress};
use received::{
    getreceivedbyaddress, getreceivedbylabel, listreceivedbyaddress, listreceivedbylabel,
};
use signing::{signmessage, signrawtransactionwithwallet, walletprocesspsbt};
use storage::Wallet;
use sweep::sendall;

/// The items of a page that is requested from the wallet service.
const PAGE: u32 = 1000;
/// The most pages of one list that a call reads.
const MAX_PAGES: usize = 1000;

const WALLET_ERROR: Code = Code(-4);
const INSUFFICIENT_FUNDS: Code = Code(-6);
const WALLET_NOT_FOUND: Code = Code(-18);
const WALLET_NOT_SPECIFIED: Code = Code(-19);
const WALLET_ALREADY_LOADED: Code = Code(-35);

const fn text(name: &'static str) -> Param {
    Param::text(name).optional()
}

const fn json(name: &'static str) -> Param {
    Param::json(name).optional()
}

/// Like [`method`], for `async fn NAME(call: &Call, wallet: &mut Wallet) -> Result<Value>`.
macro_rules! on_wallet {
    ($name:ident, [$($param:expr),*], $summary:literal) => {
        Method {
            name: stringify!($name),
            params: &[$($param),*],
            summary: $summary,
            handler: |call| Box::pin(session::with_wallet(call, |call, wallet| Box::pin($name(call, wallet)))),
        }
    };
}

#[rustfmt::skip]
pub(crate) const METHODS: &[Method] = &[
    on_wallet!(abandontransaction, [Param::text("txid")], "Frees the inputs of a transaction that is neither in the chain nor in the mempool."),
    on_wallet!(backupwallet, [Param::text("destination")], "Writes the wallet, with its unencrypted keys, to a file."),
    on_wallet!(bumpfee, [Param::text("txid"), Param::options(options::BUMP)],
        "Replaces an unconfirmed payment by one with a higher fee."),
    method!(createwallet, [Param::text("wallet_name"), json("disable_private_keys"), json("blank"), text("passphrase"),
        json("avoid_reuse"), json("descriptors"), json("load_on_startup"), json("external_signer")],
        "Creates and loads a wallet with new, unencrypted keys, or a blank or watch-only one."),
    on_wallet!(fundrawtransaction, [Param::text("hexstring"), Param::options(options::FUND), json("iswitness")],
        "Adds inputs and change to a transaction."),
    on_wallet!(getaddressesbylabel, [Param::text("label")], "Returns the addresses with a label."),
    on_wallet!(getaddressinfo, [Param::text("address")], "Describes an address, and its key if it is the wallet's."),
    on_wallet!(getbalance, [text("dummy"), json("minconf"), json("include_watchonly"), json("avoid_reuse")],
        "Returns the trusted balance."),
    on_wallet!(getbalances, [], "Returns the trusted, pending and immature balances."),
    on_wallet!(getnewaddress, [text("label"), text("address_type")], "Returns a new receiving address."),
    on_wallet!(getrawchangeaddress, [text("address_type")], "Returns a new change address."),
    on_wallet!(getreceivedbyaddress, [Param::text("address"), json("minconf"), json("include_immature_coinbase")],
        "Returns the total that an address has received."),
    on_wallet!(getreceivedbylabel, [Param::text("label"), json("minconf"), json("include_immature_coinbase")],
        "Returns the total that the addresses with a label have received."),
    on_wallet!(gettransaction, [Param::text("txid"), json("include_watchonly"), json("verbose")],
        "Describes a transaction of the wallet."),
    on_wallet!(getunconfirmedbalance, [], "Returns the untrusted pending balance."),
    on_wallet!(getwalletinfo, [], "Describes the wallet."),
    on_wallet!(importdescriptors, [Param::json("requests")], "Adds descriptors, and scans the chain from their timestamps."),
    on_wallet!(keypoolrefill, [json("newsize")], "Watches at least this many unused addresses of each active descriptor."),
    on_wallet!(listdescriptors, [json("private")], "Lists the wallet's descriptors."),
    on_wallet!(listlabels, [text("purpose")], "Lists the labels of addresses."),
    on_wallet!(listlockunspent, [], "Lists the outputs that are locked."),
    on_wallet!(listreceivedbyaddress, [json("minconf"), json("include_empty"), json("include_watchonly"), text("address_filter"),
        json("include_immature_coinbase")],
        "Lists the total that each address has received."),
    on_wallet!(listreceivedbylabel, [json("minconf"), json("include_empty"), json("include_watchonly"), json("include_immature_coinbase")],
        "Lists the total that each label has received."),
    on_wallet!(listsinceblock, [text("blockhash"), json("target_confirmations"), json("include_watchonly"), json("include_removed"),
        json("include_change"), text("label")],
        "Lists the payments after a block, and those that a reorganization has removed since."),
    on_wallet!(listtransactions, [text("label"), json("count"), json("skip"), json("include_watchonly")],
        "Lists the most recent payments, oldest first."),
    on_wallet!(listunspent, [json("minconf"), json("maxconf"), json("addresses"), json("include_unsafe"), json("query_options")],
        "Lists the wallet's unspent outputs."),
    method!(listwalletdir, [], "Lists the wallets that exist."),
    method!(listwallets, [], "Lists the wallets that are loaded."),
    method!(loadwallet, [Param::text("filename"), json("load_on_startup")], "Loads a wallet."),
    on_wallet!(lockunspent, [Param::json("unlock"), json("transactions"), json("persistent")],
        "Excludes outputs from coin selection, or includes them again."),
    on_wallet!(psbtbumpfee, [Param::text("txid"), Param::options(options::BUMP)], "Returns the replacement of bumpfee as an unsigned PSBT."),
    on_wallet!(rescanblockchain, [json("start_height"), json("stop_height")], "Scans blocks for the wallet's transactions."),
    method!(restorewallet, [Param::text("wallet_name"), Param::text("backup_file"), json("load_on_startup")],
        "Creates and loads a wallet from a file of backupwallet."),
    on_wallet!(send, [Param::json("outputs"), json("conf_target"), text("estimate_mode"), json("fee_rate"), Param::options(options::FUND)],
        "Pays outputs, or returns a PSBT if the wallet cannot sign alone."),
    on_wallet!(sendall, [Param::json("recipients"), json("conf_target"), text("estimate_mode"), json("fee_rate"), Param::options(options::SEND_ALL)],
        "Spends all coins, or the given ones, without change."),
    on_wallet!(sendmany, [text("dummy"), Param::json("amounts"), json("minconf"), text("comment"), json("subtractfeefrom"),
        json("replaceable"), json("conf_target"), text("estimate_mode"), json("fee_rate"), json("verbose")],
        "Pays several addresses in one transaction."),
    on_wallet!(sendtoaddress, [Param::text("address"), Param::json("amount"), text("comment"), text("comment_to"),
        json("subtractfeefromamount"), json("replaceable"), json("conf_target"), text("estimate_mode"), json("avoid_reuse"),
        json("fee_rate"), json("verbose")],
        "Pays an address."),
    on_wallet!(setlabel, [Param::text("address"), Param::text("label")], "Sets the label of an address."),
    on_wallet!(settxfee, [Param::json("amount")], "Sets the fee rate in BTC/kvB until the wallet is unloaded; 0 uses the estimate."),
    on_wallet!(signmessage, [Param::text("address"), Param::text("message")], "Signs a message with the key of a legacy address."),
    on_wallet!(signrawtransactionwithwallet, [Param::text("hexstring"), json("prevtxs"), text("sighashtype")],
        "Signs the wallet's inputs of a transaction."),
    method!(unloadwallet, [text("wallet_name"), json("load_on_startup")], "Unloads a wallet."),
    on_wallet!(walletcreatefundedpsbt, [json("inputs"), Param::json("outputs"), json("locktime"), Param::options(options::FUND), json("bip32derivs")],
        "Returns an unsigned PSBT with inputs and change."),
    on_wallet!(walletprocesspsbt, [Param::text("psbt"), json("sign"), text("sighashtype"), json("bip32derivs"), json("finalize")],
        "Adds the wallet's data and signatures to a PSBT."),
];

fn client(call: &Call) -> &WalletClient {
    let client = call.context.wallet.as_ref();
    client.expect("the wallet's methods are found only with a wallet service")
}

/// Lists all test wallets.
async fn directory(client: &WalletClient) -> Result<Vec<TestWallet>> {
    let (mut wallets, mut cursor) = (Vec::new(), None);
    for _ in 0..MAX_PAGES {
        let page = client.test_wallets(PAGE, cursor.as_deref()).await?;
        wallets.extend(page.items);
        cursor = page.next_cursor;
        if cursor.is_none() {
            return Ok(wallets);
        }
    }
    Err(too_many("wallets"))
}

fn too_many(what: &str) -> RpcError {
    WALLET_ERROR.error(format!(
        "There are more than {} {what}",
        MAX_PAGES * PAGE as usize
    ))
}

fn not_loaded() -> RpcError {
    WALLET_NOT_FOUND.error("Requested wallet does not exist or is not loaded")
}

fn invalid(message: impl Into<String>) -> RpcError {
    Code::INVALID_PARAMETER.error(message)
}

/// Converts a block hash or a transaction id to its type in rust-bitcoin.
fn typed_hash<T: Hash<Bytes = [u8; 32]>>(hash: HashHex) -> T {
    T::from_byte_array(hash.to_internal())
}

fn refuse_avoid_reuse(call: &Call) -> Result<()> {
    if call.get_or("avoid_reuse", false)? {
        return Err(WALLET_ERROR.error("wallet does not have the \"avoid reuse\" feature enabled"));
    }
    Ok(())
}

/// Gives a refusal of the wallet service the code -4; other failures keep theirs.
fn refusal(error: ClientError) -> RpcError {
    match error {
        ClientError::Problem(problem) if matches!(problem.status, 404 | 409 | 422) => {
            WALLET_ERROR.error(problem.detail)
        }
        error => error.into(),
    }
}
