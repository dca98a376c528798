//! The wallet service's bodies: `/v1/wallets[/{name}[/addresses|/balance|/coins|/history|/psbts|/payments]]`.

mod accounts;
mod backups;
mod codes;
mod coins;
mod consolidation;
mod contracts;
pub mod journal;
mod payments;
mod payouts;
mod preview;
mod psbts;
pub mod raw;
mod reconciliation;
mod records;
mod references;
mod requests;
mod reserves;
mod signers;
mod stake;
mod stake_requests;
mod stamps;
mod tokens;
mod webhooks;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use self::accounts::{
    AccountEvent, AccountEventPage, Deposit, DepositPage, DepositState, Withdrawal, WithdrawalPage,
    WithdrawalState,
};
pub use self::backups::{
    BACKUP_PASSPHRASE_HEADER, BACKUP_WARNING_HEADER, BackupBody, CreateBackup, RestoreBackup,
    SweepBody, SweepKeys,
};
pub use self::codes::{
    CodeFormat, DrawPsbt, DrawnCode, DrawnPsbt, ImageFormat, ScanPsbt, ScannedPsbt,
};
pub use self::coins::{CoinBody, CoinPage, FeeBumpKind, MAX_NAMED_COINS, MendPayment, NameCoins};
pub use self::consolidation::{ConsolidateCoins, ConsolidationReport, ConsolidationTransaction};
pub use self::contracts::{
    CompileContract, ContractBranch, ContractCoinBody, ContractFileBody, ContractFileBranch,
    ContractKeyBody, ContractSpendBody, ContractStatus, ContractWait, LookUpContract,
    MAX_CONTRACT_SECRETS, SpendContract, SpentContract,
};
pub use self::payments::{
    FullWalletPayment, PaymentDirection, PaymentRecipient, WalletPayment, WalletPaymentPage,
    WalletPaymentState,
};
pub use self::payouts::{
    ConfigurePayouts, CreatePayout, Payout, PayoutBatch, PayoutDecision, PayoutHold, PayoutPage,
    PayoutQueue, PayoutSettings, PayoutState, SurplusSweep, UnclaimedOutput,
};
pub use self::preview::{PreviewOutput, SpendPreview};
pub use self::psbts::{
    CombinePsbts, CombinedPsbt, FinalizePsbt, FinalizedPsbt, MAX_COPIES, MultisigBody, SignPsbt,
    SignedPsbt, SignerKeyBody,
};
pub use self::reconciliation::{
    Reconcile, Reconciliation, RestoreCause, RestoreStep, RestoreStepKind, StepRequest,
};
pub use self::records::{
    AccountBody, ImportedLabels, LabelBody, LabelPage, NewWalletBody, RenameWallet, SetLabel,
    WalletEvent, WalletEventKind,
};
pub use self::references::OutputReference;
pub use self::requests::{AddressRequest, PaymentRequest, RescanWallet};
pub use self::reserves::{
    PrivateReservesClaim, PrivateReservesProof, PrivateReservesReport, PrivateReservesStatus,
    ProvePrivateReserves, ProveReserves, ReservesProof, ReservesVerdict, VerifyPrivateReserves,
    VerifyReserves,
};
pub use self::signers::{ShowAddress, SignerAccount, SignerAccounts, SignerBody, SignerList};
pub use self::stake::{
    DelegateStake, StakeNotice, UnspentReward, UnspentRewards, WalletSlashedStake, WalletStake,
    WalletStakeOutput, WalletStakeTerms, WithdrawStake,
};
pub use self::stake_requests::{
    BondRequest, CreateStakePsbts, RedelegateStake, RenewStake, StakePsbts, UnbondRequest,
};
pub use self::stamps::{
    CreateStamp, MAX_STAMPED_DIGESTS, StampBody, StampReceipt, StampStatus, StampVerification,
};
pub use self::tokens::{
    CreateWalletToken, TokenLimits, TokenName, TokenScope, WalletToken, WalletTokenList,
};
pub use self::webhooks::{AddWalletWebhook, WalletWebhook, WalletWebhookPage};
use crate::{AmountSat, HashHex};

/// The most recipients of one payment.
pub const MAX_RECIPIENTS: usize = 250;
/// The most characters of a wallet's name.
pub const MAX_NAME: usize = 64;
/// The most characters of a label.
pub const MAX_LABEL: usize = 255;

/// A wallet: `GET /v1/wallets/{name}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletBody {
    /// Its name.
    pub name: String,
    /// The network that its addresses belong to.
    pub network: String,
    /// True when it holds no keys.
    pub watch_only: bool,
    /// The public descriptor of receiving addresses.
    pub external_descriptor: String,
    /// The public descriptor of change addresses.
    pub internal_descriptor: String,
    /// The height that it has seen; null before the first synchronisation.
    pub height: Option<u32>,
    /// Its first receiving address. No payer is given it, so it is free for the owner's top-ups.
    #[serde(default)]
    pub first_address: String,
    /// The multisig parameters of a shared wallet. Each signer sees the same first address and checksum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub multisig: Option<MultisigBody>,
}

/// All wallets: `GET /v1/wallets`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletList {
    /// The wallets by name.
    pub wallets: Vec<WalletBody>,
}

/// Makes a wallet: `POST /v1/wallets`; with descriptors or a `definition` a watch-only one, with `multisig` a shared one.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateWallet {
    /// Its name: lower-case letters, digits, `-` and `_`; begins with a letter or digit.
    #[schema(pattern = "^[a-z0-9][a-z0-9_-]{0,63}$", max_length = 64)]
    pub name: String,
    /// Encrypts the keys of a new hot wallet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub passphrase: Option<String>,
    /// The public descriptor of receiving addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external_descriptor: Option<String>,
    /// The public descriptor of change addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal_descriptor: Option<String>,
    /// The height before which the wallet has no payments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub birthday: Option<u32>,
    /// Known seed words (BIP39) to recover the wallet from, instead of new ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed_words: Option<String>,
    /// The BIP39 passphrase that the seed words have beside them, the "25th word" of some wallets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bip39_passphrase: Option<String>,
    /// The kind of addresses: `wpkh` (default), `tr`, `sh-wpkh` or `pkh`; with several signers
    /// `wsh` (default), `sh-wsh` or `tr`. With known seed words and neither this nor the account,
    /// the explorer is queried to find which ones they were used with.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The account number of the derivation path (0 by default).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<u32>,
    /// The public side of another wallet instead of both descriptors: the content of any file, descriptor or extended public
    /// key that `synod-wallet create --watch-only` reads. `type` and `account` choose where it has several accounts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub definition: Option<String>,
    /// Creates a multisig wallet that requires this many signatures.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub multisig: Option<u32>,
    /// The key of each signer of such a wallet: what `/v1/wallets/{name}/signer-key` returns or `synod-wallet export key` writes, or `[FINGERPRINT/PATH]KEY`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 20)]
    pub keys: Vec<String>,
}

impl std::fmt::Debug for CreateWallet {
    /// Security: passphrases and seed words never reach a log.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CreateWallet")
            .field("name", &self.name)
            .field("external_descriptor", &self.external_descriptor)
            .field("internal_descriptor", &self.internal_descriptor)
            .field("birthday", &self.birthday)
            .finish_non_exhaustive()
    }
}

/// An address of a wallet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AddressBody {
    /// The address.
    pub address: String,
    /// Its index in the derivation path.
    pub index: u32,
    /// `external` or `internal`.
    pub keychain: String,
    /// Its label.
    pub label: Option<String>,
    /// True when a payment to it is known.
    pub used: bool,
    /// For a new address: a warning against issuing more before earlier ones are paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

/// A wallet's addresses by index: `GET /v1/wallets/{name}/addresses`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AddressPage {
    /// The addresses.
    pub items: Vec<AddressBody>,
    /// Where the next page starts; null on the last.
    pub next_cursor: Option<String>,
}

/// What a wallet holds: `GET /v1/wallets/{name}/balance`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FullBalance)]
pub struct BalanceBody {
    /// Confirmed and spendable.
    pub confirmed_sat: AmountSat,
    /// Unconfirmed, from the wallet's own payments: change, and what it paid to itself.
    pub trusted_pending_sat: AmountSat,
    /// Unconfirmed payments of others.
    pub untrusted_pending_sat: AmountSat,
    /// Coinbase outputs that may not be spent yet.
    pub immature_sat: AmountSat,
    /// The part of the first two that pending payments have reserved.
    #[serde(default)]
    pub held_sat: AmountSat,
    /// Of the first two, what the owner has frozen and no payment has reserved.
    #[serde(default)]
    pub frozen_sat: AmountSat,
    /// What can be spent now: the first two without what is reserved or frozen.
    #[serde(default)]
    pub spendable_sat: AmountSat,
    /// The sum of the first four.
    pub total_sat: AmountSat,
    /// Bonded and unbonding stake that it owns; not part of `total_sat`. Events leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub stake_sat: Option<AmountSat>,
    /// What is in the contracts that it has a key in, whichever party may spend it; not part of `total_sat`. Events leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub contracts_sat: Option<AmountSat>,
}

/// The status of a wallet transaction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum TransactionState {
    /// In a block.
    Confirmed,
    /// In the mempool.
    #[default]
    Pending,
    /// Signed and stored by the wallet service, which sends it again until it arrives.
    Unsent,
}

/// A transaction that touches a wallet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FullHistoryEntry)]
pub struct HistoryEntry {
    /// The transaction's id.
    pub txid: HashHex,
    /// The amount paid to the wallet.
    pub received_sat: AmountSat,
    /// The amount spent from the wallet.
    pub sent_sat: AmountSat,
    /// Its fee, where all inputs are known.
    pub fee_sat: Option<AmountSat>,
    /// Its block's height; null while unconfirmed.
    pub height: Option<u32>,
    /// Its block's time, or when it was first seen, in Unix seconds.
    pub time: Option<u64>,
    /// The same as a date (ISO 8601, UTC).
    #[serde(default)]
    pub date: Option<String>,
    /// Its confirmations; 0 while unconfirmed.
    pub confirmations: u32,
    /// True when it can never be reverted: members or validators have made its block final.
    #[serde(default, rename = "final")]
    pub is_final: bool,
    /// Its status.
    #[serde(default)]
    pub state: TransactionState,
    /// Its label.
    pub label: Option<String>,
    /// The references of what the wallet has received or paid; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<OutputReference>,
}

/// A wallet's transactions from the newest on: `GET /v1/wallets/{name}/history`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HistoryPage {
    /// The transactions.
    pub items: Vec<HistoryEntry>,
    /// Where the next page starts; null on the last.
    pub next_cursor: Option<String>,
}

/// A recipient and an amount.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Recipient {
    /// The address.
    pub address: String,
    /// The amount.
    pub amount_sat: AmountSat,
}

/// A partially signed transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FullPsbtBody)]
pub struct PsbtBody {
    /// BIP174 in Base64.
    pub psbt: String,
    /// The transaction's id.
    pub txid: HashHex,
    /// Its fee.
    pub fee_sat: AmountSat,
    /// True when nothing is missing to broadcast it.
    pub is_complete: bool,
    /// Notes such as references that hardware signers refuse; absent if there are none, and in a repeated request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Unlocks a wallet: `POST /v1/wallets/{name}/unlock`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UnlockWallet {
    /// The passphrase that its keys are encrypted with.
    pub passphrase: String,
    /// Seconds after which it is locked again, at most 100000000; absent keeps it unlocked until the service stops.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_s: Option<u64>,
}

impl std::fmt::Debug for UnlockWallet {
    /// Security: the passphrase never reaches a log.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UnlockWallet").finish_non_exhaustive()
    }
}

/// A payment that was made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FullPaymentBody)]
pub struct PaymentBody {
    /// The txid of the payment's first attempt. Its retries and fee bumps have the same id.
    pub payment_id: HashHex,
    /// The transaction's id.
    pub txid: HashHex,
    /// Its fee.
    pub fee_sat: AmountSat,
    /// The virtual size in vbytes.
    pub vsize: u32,
    /// Its status; `unsent` when the explorer did not confirm that it arrived. Do not pay again then: the service keeps
    /// sending it.
    #[serde(default)]
    pub state: TransactionState,
}

fn is_false(flag: &bool) -> bool {
    !flag
}
