//! The wallet's methods, over the test wallets of the wallet service.

mod addresses;
mod balances;
mod fees;
mod funding;
mod history;
mod locks;
mod manage;
mod settings;
mod signing;

use serde_json::Value;
use synod_api::wallet::raw::TestWallet;
use synod_api::{ClientError, WalletClient};

pub use settings::{AddressType, WalletSettings};

use crate::call::Call;
use crate::error::{Code, Result, RpcError};
use crate::table::{Method, Param, method};
use addresses::{getaddressinfo, getnewaddress};
use balances::{getbalance, getbalances, getwalletinfo, listunspent};
use funding::{bumpfee, fundrawtransaction, sendmany, sendtoaddress};
use history::{gettransaction, listtransactions};
use locks::{listlockunspent, lockunspent};
use manage::{createwallet, listwalletdir, listwallets, loadwallet, unloadwallet};
use signing::signrawtransactionwithwallet;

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

#[rustfmt::skip]
pub(crate) const METHODS: &[Method] = &[
    method!(bumpfee, [Param::text("txid"), Param::options(funding::BUMP_OPTIONS)],
        "Replaces an unconfirmed payment by one with a higher fee."),
    method!(createwallet, [Param::text("wallet_name"), json("disable_private_keys"), json("blank"), text("passphrase"),
        json("avoid_reuse"), json("descriptors"), json("load_on_startup"), json("external_signer")],
        "Creates and loads a wallet with new, unencrypted keys."),
    method!(fundrawtransaction, [Param::text("hexstring"), Param::options(funding::FUND_OPTIONS), json("iswitness")],
        "Adds inputs and change to a transaction."),
    method!(getaddressinfo, [Param::text("address")], "Describes an address, and its key if it is the wallet's."),
    method!(getbalance, [text("dummy"), json("minconf"), json("include_watchonly"), json("avoid_reuse")],
        "Returns the trusted balance."),
    method!(getbalances, [], "Returns the trusted, pending and immature balances."),
    method!(getnewaddress, [text("label"), text("address_type")], "Returns a new receiving address."),
    method!(gettransaction, [Param::text("txid"), json("include_watchonly"), json("verbose")],
        "Describes a transaction of the wallet."),
    method!(getwalletinfo, [], "Describes the wallet."),
    method!(listlockunspent, [], "Lists the outputs that are locked."),
    method!(listtransactions, [text("label"), json("count"), json("skip"), json("include_watchonly")],
        "Lists the most recent payments, oldest first."),
    method!(listunspent, [json("minconf"), json("maxconf"), json("addresses"), json("include_unsafe"), json("query_options")],
        "Lists the wallet's unspent outputs."),
    method!(listwalletdir, [], "Lists the wallets that exist."),
    method!(listwallets, [], "Lists the wallets that are loaded."),
    method!(loadwallet, [Param::text("filename"), json("load_on_startup")], "Loads a wallet."),
    method!(lockunspent, [Param::json("unlock"), json("transactions"), json("persistent")],
        "Excludes outputs from coin selection, or includes them again."),
    method!(sendmany, [text("dummy"), Param::json("amounts"), json("minconf"), text("comment"), json("subtractfeefrom"),
        json("replaceable"), json("conf_target"), text("estimate_mode"), json("fee_rate"), json("verbose")],
        "Pays several addresses in one transaction."),
    method!(sendtoaddress, [Param::text("address"), Param::json("amount"), text("comment"), text("comment_to"),
        json("subtractfeefromamount"), json("replaceable"), json("conf_target"), text("estimate_mode"), json("avoid_reuse"),
        json("fee_rate"), json("verbose")],
        "Pays an address."),
    method!(signrawtransactionwithwallet, [Param::text("hexstring"), json("prevtxs"), text("sighashtype")],
        "Signs the wallet's inputs of a transaction."),
    method!(unloadwallet, [text("wallet_name"), json("load_on_startup")], "Unloads a wallet."),
];

/// The loaded wallet that a call addresses.
struct Wallet<'a> {
    client: &'a WalletClient,
    /// Its name in JSON-RPC.
    alias: String,
    /// Its name in the wallet service.
    name: String,
}

impl<'a> Wallet<'a> {
    /// Finds the wallet of the path `/wallet/NAME`, or else the only loaded one.
    async fn of(call: &'a Call) -> Result<Self> {
        let client = client(call);
        let mut loaded = directory(client).await?;
        loaded
            .retain(|it| it.loaded && call.wallet.as_ref().is_none_or(|alias| *alias == it.alias));
        match (loaded.pop(), loaded.is_empty()) {
            (Some(TestWallet { alias, name, .. }), true) => Ok(Self { client, alias, name }),
            (Some(_), false) => Err(WALLET_NOT_SPECIFIED.error(
                "Wallet file not specified (must request wallet RPC through /wallet/<filename> uri-path).",
            )),
            (None, _) if call.wallet.is_some() => Err(not_loaded()),
            (None, _) => Err(WALLET_NOT_FOUND.error(
                "No wallet is loaded. Load a wallet using loadwallet or create a new one with createwallet. \
                 (Note: A default wallet is no longer automatically created)",
            )),
        }
    }
}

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

/// Refuses an option that is set and whose effect Synod's wallet cannot give.
fn refuse_if(is_set: bool, option: &str) -> Result<()> {
    if is_set {
        let message = format!("Synod's wallet does not support {option}");
        return Err(Code::INVALID_PARAMETER.error(message));
    }
    Ok(())
}

fn refuse_avoid_reuse(call: &Call) -> Result<()> {
    if call.get_or("avoid_reuse", false)? {
        return Err(WALLET_ERROR.error("wallet does not have the \"avoid reuse\" feature enabled"));
    }
    Ok(())
}

/// Gives a refusal of the wallet service a code; other failures keep theirs.
fn refusal(code: Code, error: ClientError) -> RpcError {
    match error {
        ClientError::Problem(problem) if matches!(problem.status, 404 | 409 | 422) => {
            code.error(match problem.code.as_str() {
                "insufficient-funds" | "nothing-to-spend" => "Insufficient funds".to_owned(),
                "dust" => "Transaction amount too small".to_owned(),
                _ => problem.detail,
            })
        }
        error => error.into(),
    }
}

/// Joins JSON objects, and leaves out the members that are null, as Core does.
fn object<const N: usize>(parts: [Value; N]) -> Value {
    let members = parts.into_iter().filter_map(|part| match part {
        Value::Object(members) => Some(members),
        _ => None,
    });
    let members = members.flatten().filter(|(_, value)| !value.is_null());
    Value::Object(members.collect())
}
