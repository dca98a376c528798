//! What Bitcoin Core's wallet methods need: unencrypted test wallets, and raw transactions.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{AmountSat, HashHex, HexBytes};

/// A wallet whose keys are not encrypted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TestWallet {
    /// Its name in JSON-RPC: any text, also the empty one.
    pub alias: String,
    /// Its name under `/v1/wallets`: the alias, if that is a valid name.
    pub name: String,
    /// True when JSON-RPC calls can use it.
    pub loaded: bool,
}

/// Test wallets by alias: `GET /v1/test-wallets`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TestWalletPage {
    /// The wallets.
    pub items: Vec<TestWallet>,
    /// Where the next page starts; null on the last.
    pub next_cursor: Option<String>,
}

/// Selects a test wallet to create, load or unload.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"alias": "miner"})))]
pub struct SelectTestWallet {
    /// Its name in JSON-RPC, at most 255 bytes.
    #[schema(max_length = 255)]
    pub alias: String,
    /// Whether the service loads it at startup; unchanged when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_on_startup: Option<bool>,
    /// The kind of addresses of a new wallet: `wpkh` (default), `tr`, `sh-wpkh` or `pkh`. A `blank` wallet has no keys, and
    /// is not served under `/v1/wallets`.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
}

/// The synced state of a wallet with its unspent outputs: `GET /v1/wallets/{name}/outputs`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletOutputPage {
    /// The state that the outputs belong to.
    pub state: WalletState,
    /// The outputs, oldest first.
    pub items: Vec<WalletOutput>,
    /// Where the next page starts; null on the last.
    pub next_cursor: Option<String>,
}

/// A wallet as of its last sync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletState {
    /// The hash of the last block that it has seen.
    pub tip_hash: HashHex,
    /// That block's height.
    pub tip_height: u32,
    /// Its transactions, including replaced ones.
    pub transactions: u64,
    /// The addresses that it watches beyond the last issued one, on each keychain.
    pub lookahead: u32,
}

/// An unspent output.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletOutput {
    /// Its transaction.
    pub txid: HashHex,
    /// Its index in the transaction.
    pub vout: u32,
    /// Its amount.
    pub amount_sat: AmountSat,
    /// Its script.
    pub script_pubkey: HexBytes,
    /// The key that it pays to.
    pub key: KeyPosition,
    /// Its confirmations; 0 while unconfirmed.
    pub confirmations: u32,
    /// True for a coinbase output with no more confirmations than the maturity: Bitcoin Core's wallet waits one block longer
    /// than consensus requires.
    pub immature: bool,
    /// True when it is confirmed, or only this wallet could replace its transaction.
    pub trusted: bool,
    /// True when it is frozen or reserved by a payment.
    pub locked: bool,
    /// The label of its address.
    pub label: Option<String>,
}

/// The position of a key in a wallet's descriptors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyPosition {
    /// True on the keychain of change addresses.
    pub change: bool,
    /// The index in the derivation path.
    pub index: u32,
}

/// A transaction that the network has had and that touches a wallet: `GET /v1/wallets/{name}/transactions/{txid}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletTransaction {
    /// Its id.
    pub txid: HashHex,
    /// The whole transaction.
    pub raw: HexBytes,
    /// Its confirmations; if a conflicting transaction is confirmed, those of that one, negated.
    pub confirmations: i64,
    /// When it was first seen, or else the time of its block, in Unix seconds.
    pub time: u64,
    /// False when it was replaced, dropped, or lost in a reorganization.
    pub active: bool,
    /// True when it is confirmed, or only this wallet could replace it.
    pub trusted: bool,
    /// As for an unspent output.
    pub immature: bool,
    /// The amount that it spends from the wallet.
    pub sent_sat: AmountSat,
    /// Its outputs, in order.
    pub outputs: Vec<WalletTransactionOutput>,
    /// The wallet's other transactions that spend one of its inputs.
    pub conflicts: Vec<HashHex>,
    /// Those of them that are in the mempool.
    pub mempool_conflicts: Vec<HashHex>,
    /// The payment whose fee it bumps.
    pub replaces: Option<HashHex>,
    /// The payment that bumps its fee.
    pub replaced_by: Option<HashHex>,
    /// Its label.
    pub label: Option<String>,
}

/// What a wallet knows about an output of a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletTransactionOutput {
    /// The key that it pays to; null when it is not the wallet's.
    pub key: Option<KeyPosition>,
    /// The label of its address.
    pub label: Option<String>,
}

/// A wallet's transactions, newest first: `GET /v1/wallets/{name}/transactions`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletTransactionPage {
    /// The transactions.
    pub items: Vec<WalletTransaction>,
    /// Where the next page starts; null on the last.
    pub next_cursor: Option<String>,
}

/// Adds inputs and change to a transaction: `POST /v1/wallets/{name}/transactions/fund`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FundTransaction {
    /// The transaction, whose inputs must be the wallet's. Without inputs it has the segwit marker.
    pub raw: HexBytes,
    /// The fee rate in sat/vB.
    pub fee_rate_sat_vb: f64,
    /// The highest fee to pay.
    pub max_fee_sat: AmountSat,
    /// The outputs that pay the fee in equal shares; the wallet pays it when there are none.
    #[serde(default)]
    pub fee_from_outputs: Vec<u32>,
    /// Whether the wallet may add inputs.
    pub add_inputs: bool,
    /// Whether added inputs signal replaceability (BIP125).
    pub replaceable: bool,
    /// Lets the wallet add unconfirmed coins from others.
    #[serde(default)]
    pub unconfirmed: bool,
    /// The fewest confirmations of added coins.
    #[serde(default)]
    pub min_confirmations: u32,
    /// The script of the change output; a new change address when absent.
    #[serde(default)]
    pub change_script: Option<HexBytes>,
    /// The index of the change output; the last when absent.
    #[serde(default)]
    pub change_position: Option<u32>,
}

/// A funded, unsigned transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FundedTransaction {
    /// The transaction.
    pub raw: HexBytes,
    /// Its fee.
    pub fee_sat: AmountSat,
    /// The index of the change output; null without one.
    pub change_position: Option<u32>,
}

/// Funds, signs and broadcasts a transaction in one step: `POST /v1/wallets/{name}/transactions`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SendTransaction {
    /// The transaction and how it is funded. Its lock time becomes the current height.
    pub fund: FundTransaction,
    /// Its label.
    #[serde(default)]
    #[schema(max_length = 255)]
    pub label: Option<String>,
}

/// Signs the wallet's inputs of a transaction: `POST /v1/wallets/{name}/transactions/sign`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignTransaction {
    /// The transaction.
    pub raw: HexBytes,
    /// The output that each input spends, serialized; null or absent where the wallet is to look it up.
    #[serde(default)]
    pub prevouts: Vec<Option<HexBytes>>,
    /// The signature hash type; ALL, or DEFAULT for Taproot, when absent.
    #[serde(default)]
    pub sighash_type: Option<u8>,
}

/// A transaction with the wallet's signatures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SignedTransaction {
    /// The transaction.
    pub raw: HexBytes,
    /// The inputs that were signed, counted from 0.
    pub signed_inputs: Vec<u32>,
}
