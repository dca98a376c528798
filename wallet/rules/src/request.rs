//! What a caller has asked for, and the rules on requests (ADR 31).

pub mod delivery;
pub mod limits;
pub mod lost_spend;
pub mod owed;
mod payment;
pub mod retry;
pub mod state;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use synod_api::wallet::{Payout, PayoutState, TokenLimits, TokenName};
use synod_wallet_core::{
    bitcoin::{FeeRate, Txid},
    likeness::{Likeness, compare},
    references::References,
};

pub use self::payment::ParsedPayment;

/// Who makes a request. There is no default, so that no code path is unlimited by omission.
#[derive(Debug, Clone)]
pub enum Caller {
    /// The operator's token, the command line, or a task of the service.
    Operator,
    /// A wallet token.
    Token {
        /// What is recorded of it.
        name: TokenName,
        /// What it may pay without approval.
        limits: Option<TokenLimits>,
    },
}

impl Caller {
    /// Returns what requests and decisions record of the caller.
    pub fn token(&self) -> Option<TokenName> {
        match self {
            Self::Operator => None,
            Self::Token { name, .. } => Some(name.clone()),
        }
    }

    /// Returns what the caller may pay without approval; `None` if that is unlimited.
    pub fn limits(&self) -> Option<&TokenLimits> {
        match self {
            Self::Operator => None,
            Self::Token { limits, .. } => limits.as_ref(),
        }
    }
}

/// An address and its amount in satoshis; `None` is everything.
pub type Payee = (String, Option<u64>);

/// The kind of a request, and what it pays. A text is only compared, when a key is reused.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", content = "details", rename_all = "lowercase")]
pub enum Purpose {
    /// A direct payment or its PSBT.
    Payment(Vec<Payee>),
    /// A payment in a batch.
    Payout([Payee; 1]),
    /// The transaction that pays some payouts.
    Batch(BatchRequest),
    /// A fee bump or a cancellation.
    Amendment {
        /// What is done.
        amendment: Amendment,
        /// The unconfirmed transaction.
        txid: Txid,
        /// The fee rate, if it was given.
        sat_per_kwu: Option<u64>,
        /// Whether the recipient of a bump may get less.
        fee_from_amount: bool,
    },
    /// A transaction that the caller has put together.
    Raw(Txid),
    /// One transaction of a consolidation.
    Consolidation,
    /// A transfer of the surplus to a watch-only wallet.
    Surplus,
    /// A stake operation.
    Stake(String),
    /// A write of records.
    Record(String),
    /// A timestamp.
    Stamp(String),
    /// A contract spend.
    Contract(String),
    /// A sweep of other keys.
    Sweep(String),
    /// A transaction from elsewhere that the wallet keeps sending.
    #[default]
    External,
}

/// What is done about an unconfirmed payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Amendment {
    /// Replaces it by the same one with a higher fee.
    Bump,
    /// Replaces it by one to the wallet itself.
    Cancel,
    /// Pays for it, and for all that it builds on, by a child.
    Cpfp,
}

/// One attempt to pay some payouts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchRequest {
    /// Their ids.
    pub payouts: Vec<i64>,
    /// The numbers and txids of the earlier attempts, oldest first.
    pub earlier: Vec<(i64, Txid)>,
    /// Set if the transaction was found after a restore. `payouts` is then empty, since they are assigned one by one.
    #[serde(default)]
    pub is_recovered: bool,
}

/// Whether a request may get another attempt.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Instruction {
    /// It may.
    #[default]
    Pay,
    /// Not until its owner decides.
    Hold,
    /// Never: it may have been refunded.
    Cancel,
}

/// A request to spend.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Request {
    /// Its row; `None` until it is read from the database.
    pub number: Option<i64>,
    /// The idempotency key.
    pub key: Option<String>,
    /// What is paid to whom.
    pub purpose: Purpose,
    /// The references of its payees. Unlike an option, they cannot change with a retry.
    pub references: References,
    /// The options that a repetition must have; `None` if they are unknown, so that any match. A retry may change them.
    pub fingerprint: Option<String>,
    /// The fee rate that the caller has given. An estimate is not compared, because it changes between repetitions.
    pub fee_rate: Option<FeeRate>,
    /// Its label.
    pub label: Option<String>,
    /// The caller's metadata.
    pub metadata: BTreeMap<String, String>,
    /// The wallet token that made it.
    pub token: Option<TokenName>,
    /// Whether its fee is raised like that of a batch.
    pub raises_fee: bool,
    /// What its owner wants.
    pub instruction: Instruction,
    /// Whether all its attempts are PSBTs.
    pub is_psbt: bool,
    /// Whether it gets no second attempt. A repetition does not change that.
    pub is_single: bool,
}

/// A key belongs to another request.
#[derive(Debug, PartialEq, Eq)]
pub struct KeyTaken;

impl Request {
    /// Creates a request without options.
    pub fn new(key: Option<String>, purpose: Purpose) -> Self {
        Self {
            key,
            purpose,
            fingerprint: Some(String::new()),
            ..Self::default()
        }
    }

    /// Records who has made the request.
    #[must_use]
    pub fn by(self, caller: &Caller) -> Self {
        Self {
            token: caller.token(),
            ..self
        }
    }

    /// Adds the fee rate that the caller has given.
    #[must_use]
    pub fn with_fee_rate(self, fee_rate: Option<FeeRate>) -> Self {
        Self { fee_rate, ..self }
    }

    /// Finds this request among the stored ones with its key.
    ///
    /// The requests that the wallet signs share one scope of keys. A PSBT can reuse a key, but not for the same recipients.
    pub fn find_among(&self, stored: Vec<Self>) -> Result<Option<Self>, KeyTaken> {
        let (mut same, others): (Vec<_>, Vec<_>) = stored
            .into_iter()
            .partition(|it| it.purpose == self.purpose && it.references == self.references);
        same.sort_by_key(|it| it.is_psbt == self.is_psbt);
        let is_repeated = same.last().is_some_and(|it| it.is_psbt == self.is_psbt);
        let collides = |other: &Self| {
            !(self.is_psbt || other.is_psbt) || self.purpose.pays_same(&other.purpose)
        };
        if !is_repeated && others.iter().any(collides) {
            return Err(KeyTaken);
        }
        Ok(same.pop())
    }

    /// Returns whether it has the recipients and amounts of an earlier request, without being told apart by its references.
    pub fn repeats(&self, earlier: &Self) -> bool {
        self.purpose.pays_same(&earlier.purpose) && !self.differs_from(&earlier.references)
    }

    /// Returns whether each payee has a reference both in this request and in some others, and the two differ.
    pub fn differs_from(&self, others: &References) -> bool {
        self.purpose.payees().iter().all(|(address, _)| {
            let references = self.references.get(address).zip(others.get(address));
            references.is_some_and(|(own, other)| own != other)
        })
    }

    /// Returns the payout of its first payee, if each payee has one. A payout with another reference does not count.
    pub fn find_queued(&self, payouts: &[Payout]) -> Option<i64> {
        let payouts = Vec::from_iter(payouts.iter().filter(|it| {
            let references = self
                .references
                .get(&it.address)
                .zip(it.reference.as_deref());
            it.state != PayoutState::Cancelled
                && references.is_none_or(|(own, other)| own.as_str() == other)
        }));
        let payees = self.purpose.payees().iter().map(|(to, sat)| (to, *sat));
        let queued = payouts
            .iter()
            .map(|it| (&it.address, Some(it.amount_sat.to_sat())));
        let first = queued
            .clone()
            .position(|it| Some(it) == payees.clone().next())?;
        matches!(compare(payees, queued), Likeness::Same | Likeness::Included)
            .then(|| payouts[first].id)
    }

    /// Returns whether a repetition has the options of this stored request. An omitted fee rate or metadata matches any.
    pub fn has_options_of(&self, repeated: &Self) -> bool {
        self.fingerprint.is_none()
            || (self.fingerprint == repeated.fingerprint
                && (repeated.metadata.is_empty() || self.metadata == repeated.metadata)
                && self
                    .fee_rate
                    .zip(repeated.fee_rate)
                    .is_none_or(|(first, second)| first == second))
    }
}

impl Purpose {
    /// Returns the recipients of a payment or payout.
    pub fn payees(&self) -> &[Payee] {
        match self {
            Self::Payment(payees) => payees,
            Self::Payout(payee) => payee,
            _ => &[],
        }
    }

    /// Returns whether two payments or payouts have the same recipients and amounts, in any order.
    pub fn pays_same(&self, other: &Self) -> bool {
        let [own, other] = [self, other].map(|it| it.payees().iter().map(|(to, sat)| (to, *sat)));
        !self.payees().is_empty() && compare(own, other) == Likeness::Same
    }

    /// Returns whether it sends the whole balance, so that a higher fee is deducted from its amount.
    pub fn sends_everything(&self) -> bool {
        match self {
            Self::Amendment {
                fee_from_amount, ..
            } => *fee_from_amount,
            _ => self.payees().iter().any(|(_, amount)| amount.is_none()),
        }
    }

    /// Returns whether its transactions are built without an order, so that only their contents relate them.
    pub fn is_prebuilt(&self) -> bool {
        matches!(self, Self::Contract(_) | Self::Sweep(_) | Self::External)
    }

    /// Returns the attempt, if it is a batch.
    pub fn batch(&self) -> Option<&BatchRequest> {
        match self {
            Self::Batch(batch) => Some(batch),
            _ => None,
        }
    }

    /// Returns the transaction that it bumps, cancels or pays for, if it does so in the given way.
    pub fn amended(&self, way: Amendment) -> Option<Txid> {
        match self {
            Self::Amendment {
                amendment, txid, ..
            } if *amendment == way => Some(*txid),
            _ => None,
        }
    }

    /// Returns the transaction whose fee it bumps.
    pub fn bumped(&self) -> Option<Txid> {
        self.amended(Amendment::Bump)
    }

    /// Returns the transaction that it bumps or cancels.
    pub fn replaced(&self) -> Option<Txid> {
        self.bumped().or(self.amended(Amendment::Cancel))
    }

    /// Returns the transactions that it amends or retries.
    pub fn named(&self) -> Vec<Txid> {
        match self {
            Self::Amendment { txid, .. } => vec![*txid],
            Self::Batch(batch) => batch.earlier.iter().map(|(_, txid)| *txid).collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the earlier attempt of the same payment that it names.
    pub fn continued(&self) -> Option<Txid> {
        self.bumped()
            .or_else(|| Some(self.batch()?.earlier.first()?.1))
    }
}
