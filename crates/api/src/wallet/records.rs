//! Wallet labels, names, seed words and events.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{BalanceBody, FullWalletPayment, WalletBody};
use crate::{AmountSat, HashHex};

/// A new wallet: the response of `POST /v1/wallets`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewWalletBody {
    /// The wallet.
    #[serde(flatten)]
    pub wallet: WalletBody,
    /// The seed words of new keys, shown only once: anyone who has them can spend the funds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed_words: Option<String>,
    /// The accounts that known seed words were used with, the largest balance first; the wallet is the first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accounts: Vec<AccountBody>,
    /// Notes about the keys that were given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl std::fmt::Debug for NewWalletBody {
    /// Security: the seed words never reach a log.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NewWalletBody")
            .field("wallet", &self.wallet)
            .field("accounts", &self.accounts)
            .finish_non_exhaustive()
    }
}

/// An account that seed words were used with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccountBody {
    /// Its kind of addresses: `wpkh`, `tr`, `sh-wpkh` or `pkh`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Its number.
    pub account: u32,
    /// The number of transactions.
    pub transactions: u64,
    /// The account's total balance.
    pub total_sat: AmountSat,
}

/// Renames a wallet: `POST /v1/wallets/{name}/rename`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RenameWallet {
    /// Its new name.
    #[schema(pattern = "^[a-z0-9][a-z0-9_-]{0,63}$", max_length = 64)]
    pub name: String,
}

/// A label as BIP329 has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LabelBody {
    /// What it names: `tx`, `addr`, `pubkey`, `input`, `output` or `xpub`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The transaction's id, the address, the coin as `TXID:VOUT`, or the key.
    #[serde(rename = "ref")]
    pub reference: String,
    /// The text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// False for a frozen coin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spendable: Option<bool>,
}

/// A wallet's labels: `GET /v1/wallets/{name}/labels`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LabelPage {
    /// The labels.
    pub items: Vec<LabelBody>,
    /// Where the next page starts; null on the last.
    pub next_cursor: Option<String>,
}

/// Names an address, transaction or coin: `PUT /v1/wallets/{name}/labels`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetLabel {
    /// The address, the transaction's id, or the coin as `TXID:VOUT`.
    #[serde(rename = "ref")]
    #[schema(max_length = 255)]
    pub reference: String,
    /// The text; an empty one removes the label.
    #[schema(max_length = 255)]
    pub label: String,
}

/// What an import of labels did: `POST /v1/wallets/{name}/labels`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImportedLabels {
    /// Labels that now refer to something in this wallet.
    pub imported: u64,
    /// Coins that were frozen.
    pub frozen: u64,
    /// Coins that were unfrozen.
    pub thawed: u64,
    /// Lines about things that this wallet does not know, or with the `origin` of another; they are left out.
    pub foreign: u64,
    /// Lines of types that BIP329 does not have; they are left out.
    #[serde(default)]
    pub unknown_types: u64,
    /// The numbers of lines that are no labels, from 1; they are left out.
    pub broken_lines: Vec<u64>,
}

/// One event of a wallet: `GET /v1/wallets/{name}/events`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FullWalletEvent)]
pub struct WalletEvent {
    /// Grows with each event; the header `Last-Event-ID` resumes after it.
    pub id: u64,
    /// The event type and its data.
    #[serde(flatten)]
    pub kind: WalletEventKind,
    /// The payment after the event; present in `payment`, `confirmed`, `unconfirmed` and `replaced`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment: Option<FullWalletPayment>,
}

/// The type of a wallet event, with its data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum WalletEventKind {
    /// The current state; the first event of a reader that does not resume.
    State {
        /// The height that the wallet has seen.
        height: u32,
        /// The wallet's balance.
        balance: BalanceBody,
    },
    /// A payment to or from the wallet was seen for the first time.
    Payment {
        /// The transaction's id.
        txid: HashHex,
        /// The amount paid to the wallet.
        received_sat: AmountSat,
        /// The amount spent from the wallet.
        sent_sat: AmountSat,
        /// Its block's height; null while unconfirmed.
        height: Option<u32>,
    },
    /// A payment was confirmed, or moved to another block.
    Confirmed {
        /// The transaction's id.
        txid: HashHex,
        /// The block's height.
        height: u32,
    },
    /// A reorganization took a payment out of its block; it waits again.
    Unconfirmed {
        /// The transaction's id.
        txid: HashHex,
    },
    /// A payment was replaced, or dropped by the network.
    Replaced {
        /// The transaction's id.
        txid: HashHex,
    },
    /// The balance changed.
    Balance {
        /// The new balance.
        balance: BalanceBody,
    },
    /// Events were lost for this reader; it reads balance and history again.
    Resync {
        /// The id of the newest event.
        newest_id: u64,
    },
}

impl WalletEventKind {
    /// Returns the name in the stream's `event:` field, which is the JSON's `type`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::State { .. } => "state",
            Self::Payment { .. } => "payment",
            Self::Confirmed { .. } => "confirmed",
            Self::Unconfirmed { .. } => "unconfirmed",
            Self::Replaced { .. } => "replaced",
            Self::Balance { .. } => "balance",
            Self::Resync { .. } => "resync",
        }
    }
}
