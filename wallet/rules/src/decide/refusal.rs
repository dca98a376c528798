//! The reasons for which an action is refused, with their messages and codes.

use synod_wallet_core::{ErrorKind, bitcoin::Txid, psbt::Finding};

const STEPS: &str =
    "`synod-wallet reconcile` or GET /v1/wallets/{name}/reconciliation lists the open steps";

/// Why an action is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// A spend that no stored request explains may have paid the request.
    #[error(
        "transaction {0} may have paid this request: it spends the wallet's coins, and the wallet has no record of it, as after a restore"
    )]
    MaybePaid(Txid),
    /// An order without a key has the payees of an earlier one.
    #[error(transparent)]
    Repeats(#[from] Repeat),
    /// It waits for a step of a restore.
    #[error(transparent)]
    Held(#[from] Hold),
    /// Its token was revoked.
    #[error("the wallet token is revoked")]
    Revoked,
}

/// What pays the same as an order without a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Repeat {
    /// A transaction that is not known to have been sent.
    #[error("{}", Finding::SamePaymentSigned(*.0))]
    Unsent(Txid),
    /// A transaction that is on its way into a block.
    #[error("{}", Finding::SamePaymentSigned(*.0))]
    Pending(Txid),
    /// A transaction in the block at this height.
    #[error("{}", Finding::SamePaymentConfirmed(*.0, *.1))]
    Confirmed(Txid, u32),
    /// A PSBT that is out to be signed.
    #[error(
        "the PSBT of transaction {0} makes the same payment from other coins: both may be mined"
    )]
    Draft(Txid),
    /// Spends of another copy, of which this is the newest.
    #[error(
        "each row of the file was already paid by another copy of the wallet, the last by transaction {0}"
    )]
    Spent(Txid),
    /// One payout for each payee, beginning with this one.
    #[error("each row of the file was already queued as a payout, the first as payout {0}")]
    Payouts(i64),
}

/// What an action waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Hold {
    /// The first sync of keys that are older than their database.
    #[error(
        "the wallet's keys are older than its database, and only a sync can show whether they have issued addresses; reach an \
         explorer, or if they were never used elsewhere, run `synod-wallet reconcile --nothing-newer --offline`"
    )]
    History,
    /// The highest index.
    #[error(
        "the wallet may lack addresses that were issued, and could issue one again; give an index above all of them, as `min_index` \
         of POST /v1/wallets/{{name}}/addresses or with `synod-wallet address new --min-index`; {}",
        STEPS
    )]
    Addresses,
    /// The confirmation of the token.
    #[error(
        "this token may have been revoked, so it can only read until the operator has confirmed it"
    )]
    Token,
    /// The repetition or approval of the payment.
    #[error(
        "this payment may have been abandoned after the copy was made, so it waits until it is repeated or approved; {}",
        STEPS
    )]
    Payment,
    /// The move of all coins, for a payment.
    #[error(
        "the wallet's restore has not ended: no transaction has paid this request, and it is paid only after the move of all coins; {}",
        STEPS
    )]
    Move,
    /// The move of all coins, for the cancellation of a payout.
    #[error(
        "the wallet's restore has not ended: the old machine may have signed a batch with this payout, so it is cancelled only after \
         the move of all coins; {}",
        STEPS
    )]
    Cancellation,
    /// The end of the restore, for a request with a key.
    #[error(
        "the wallet's restore has not ended: this request waits for the end, unless it is a payment that is repeated with \
         `restored=true` (`send --restored`); {}",
        STEPS
    )]
    End,
    /// The end of the restore, for the payout queue.
    #[error("the wallet pays no payout until its restore has ended; {}", STEPS)]
    Queue,
}

impl Refusal {
    /// Returns the stable code of the error.
    pub fn code(self) -> &'static str {
        match self {
            Self::MaybePaid(_) => "payment-restored",
            Self::Repeats(_) => "same-payment-signed",
            Self::Held(Hold::History | Hold::Addresses) => "addresses-restored",
            Self::Held(Hold::Token) => "token-restored",
            Self::Held(Hold::Queue) => "payouts-restored",
            Self::Held(Hold::Payment | Hold::Move | Hold::Cancellation | Hold::End) => {
                "restore-open"
            }
            Self::Revoked => "unauthorized",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(self) -> ErrorKind {
        match self {
            Self::MaybePaid(_) => ErrorKind::MaybePaid,
            Self::Repeats(_)
            | Self::Revoked
            | Self::Held(Hold::History | Hold::Addresses | Hold::Token) => ErrorKind::Refused,
            Self::Held(_) => ErrorKind::Conflict,
        }
    }
}
