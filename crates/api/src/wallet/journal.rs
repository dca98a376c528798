//! What the JSON-RPC service reads from a test wallet, and the journal that it keeps with it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::oneshot;
use utoipa::ToSchema;

use super::raw::TestWallet;
use crate::{HashHex, HexBytes};

/// The `type` of a test wallet that is created without keys.
pub const BLANK: &str = "blank";
/// The `error` of a lost payment that the account leaves to the JSON-RPC service. That service sends no other `unsent` payment.
pub const LEFT_TO_JSON_RPC: &str =
    "it was made over JSON-RPC, which sends it again when the wallet is loaded";

/// The keys of a test wallet: `GET /v1/test-wallets/{name}/keys`.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct TestWalletKeys {
    /// The private master key (BIP32); null for a blank wallet.
    pub master_key: Option<String>,
    /// The kind of addresses of its account under `/v1/wallets`; null for a blank wallet.
    #[serde(rename = "type")]
    pub kind: Option<String>,
}

/// A part of a journal: `GET /v1/test-wallets/{name}/journal`.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct JournalPart {
    /// The entries, oldest first; none at the end of the journal.
    #[schema(value_type = Vec<Object>)]
    pub entries: Vec<Value>,
    /// The position after them.
    pub end: u64,
}

/// Appends to a journal: `POST /v1/test-wallets/{name}/journal`.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct AppendJournal {
    /// The position at which the caller expects the journal to end.
    pub position: u64,
    /// The entries, which are stored together or not at all. Without any, nothing is checked or written.
    #[schema(value_type = Vec<Object>)]
    pub entries: Vec<Value>,
}

/// The numbers of addresses that an account has issued.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct IssuedAddresses {
    /// Receiving addresses.
    pub receiving: u32,
    /// Change addresses.
    pub change: u32,
}

/// The state that REST and JSON-RPC share: `POST /v1/test-wallets/{name}/sync`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SharedWalletState {
    /// The position at which the journal ends.
    pub journal_end: u64,
    /// The addresses that the account has issued.
    pub issued: IssuedAddresses,
    /// The account's labels by address, transaction id or coin.
    pub labels: BTreeMap<String, String>,
    /// The account's coins that are frozen or reserved by a payment, as `TXID:VOUT`.
    pub locked: Vec<String>,
    /// All test wallets that are loaded, which saves listing them.
    #[serde(default)]
    pub loaded_wallets: Vec<TestWallet>,
    /// True in the program `bitcoind` until REST first asks for the account. The journal has all of its state until then.
    #[serde(default)]
    pub detached: bool,
}

/// Asks the JSON-RPC service of the same process for what it holds of a wallet's detached account (ADR 24).
pub type HandoverRequest = (TestWallet, oneshot::Sender<Result<Handover, String>>);

/// What an account must know when it is attached, and cannot learn from the chain.
#[derive(Debug)]
pub struct Handover {
    /// The addresses that were issued.
    pub issued: IssuedAddresses,
    /// The labels by address or transaction id.
    pub labels: BTreeMap<String, String>,
    /// The account's locked coins, as `TXID:VOUT`.
    pub locked: Vec<String>,
    /// As [`AddSiblings::items`].
    pub siblings: Vec<String>,
    /// As [`AddSiblings::funded`].
    pub funded: Vec<HashHex>,
    /// The payments that hold coins of the account, and that the mempool lacks.
    pub unsent: Vec<HexBytes>,
    /// No wallet call runs until this is dropped.
    pub pause: oneshot::Sender<()>,
}

/// Broadcasts a signed transaction between the account's own payments: `PUT /v1/test-wallets/{name}/transactions/{txid}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct BroadcastTransaction {
    /// The transaction.
    pub raw: HexBytes,
    /// The inputs that must be unspent coins of the account, counted from 0.
    pub unspent_inputs: Vec<u32>,
}

/// What a test wallet owns outside its account: `POST /v1/test-wallets/{name}/siblings`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct AddSiblings {
    /// Coins as `TXID:VOUT`, and change scripts in hex.
    pub items: Vec<String>,
    /// The id of a transaction that the JSON-RPC service has built or funded, computed with empty input scripts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub funded: Option<HashHex>,
}
