//! Building payments: recipients, coin selection, change, replacement. The result is always a PSBT.

use bdk_wallet::bitcoin::{
    Address, Amount, FeeRate, OutPoint, Psbt, Transaction, Txid, absolute::LockTime,
};

use crate::{
    ErrorKind,
    amount::{format_amount, format_rate},
    psbt::MAX_PSBT_BYTES,
    references::Reference,
    text::counted,
};

use super::{
    Funding, MAX_NAMED_COINS, MAX_TRANSACTION_VB, Shortfall, Wallet,
    assemble::{Fee, Parts, in_key_order},
    funding::{by_value, output, split_least},
    references::Required,
    view::Coin,
};

/// Most recipients of one payment.
pub const MAX_RECIPIENTS: usize = 1000;

/// Why a payment could not be built.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    /// The coins do not suffice.
    #[error("not enough coins: {} are needed, {} can be spent", format_amount(*needed_sat), format_amount(*available_sat))]
    InsufficientFunds {
        /// What is needed with the fee, in satoshis.
        needed_sat: u64,
        /// What can be spent, in satoshis.
        available_sat: u64,
    },
    /// As [`Self::InsufficientFunds`], after [`Wallet::explain_shortfall`].
    #[error("{0}")]
    Shortfall(Box<Shortfall>),
    /// Nothing can be spent.
    #[error("there is nothing to spend")]
    NothingToSpend,
    /// The funds do not suffice while payments from others are unconfirmed.
    #[error("{cause}; {} in incoming payments are still unconfirmed", format_amount(*incoming_sat))]
    Unconfirmed {
        /// The lack of funds.
        cause: Box<BuildError>,
        /// The unconfirmed amount, in satoshis.
        incoming_sat: u64,
    },
    /// The funds do not suffice while coinbase outputs are immature.
    #[error(
        "{cause}; {} are immature, of which {} can be spent after block {height}, in {}",
        format_amount(*immature_sat),
        format_amount(*next_sat),
        counted(*blocks_left as usize, "block")
    )]
    Immature {
        /// The lack of funds.
        cause: Box<BuildError>,
        /// The immature amount, in satoshis.
        immature_sat: u64,
        /// The part of it that matures first.
        next_sat: u64,
        /// The block with which that part matures.
        height: u32,
        /// The blocks until then.
        blocks_left: u32,
    },
    /// Nodes would not relay the transaction.
    #[error(
        "the transaction would have {size_vb} vB, and nodes relay at most {MAX_TRANSACTION_VB} vB; split it into transactions of \
         at most {max_inputs} inputs"
    )]
    TooLarge {
        /// The signed size, in virtual bytes.
        size_vb: u64,
        /// A number of inputs that fits.
        max_inputs: usize,
    },
    /// Signers would not read the PSBT.
    #[error(
        "the PSBT would have {bytes} bytes when signed, and signers read at most {MAX_PSBT_BYTES}; split it into transactions \
         of at most {max_inputs} inputs"
    )]
    PsbtTooLarge {
        /// The size in base64 with signatures.
        bytes: usize,
        /// A number of inputs that fits.
        max_inputs: usize,
    },
    /// A recipient would get less than the network relays.
    #[error("recipient {0} would get less than the dust limit")]
    Dust(usize),
    /// On a network without fees, the coins exceed the amounts by less than an output can have.
    #[error(
        "the change of {change_sat} sat would be below the dust limit of {limit_sat} sat, and is not given away as a fee; add \
         a coin to the wallet, or pay those {change_sat} sat too"
    )]
    DustChange {
        /// What would be left, in satoshis.
        change_sat: u64,
        /// The smallest change, in satoshis.
        limit_sat: u64,
    },
    /// No recipient, or too many.
    #[error("a payment must have 1 to {MAX_RECIPIENTS} recipients")]
    Recipients,
    /// The payee with this address would not see the reference.
    #[error(
        "address {0} has a reference, so it must appear in exactly one output, including the change; pay it in separate payments"
    )]
    AmbiguousReference(String),
    /// Nodes would not relay the output with the references.
    #[error(
        "the references need {bytes} bytes, and this network relays at most {max_data_bytes} (max_data_bytes); shorten them, \
         or split the payment"
    )]
    ReferencesTooLarge {
        /// The length of their script.
        bytes: usize,
        /// The network's limit.
        max_data_bytes: usize,
    },
    /// Nodes would not relay the output with a record or a timestamp.
    #[error(
        "the data needs {bytes} bytes, and this network relays at most {max_data_bytes} (max_data_bytes)"
    )]
    DataTooLarge {
        /// The length of its script.
        bytes: usize,
        /// The network's limit.
        max_data_bytes: usize,
    },
    /// Nodes would refuse the transaction until the next block.
    #[error(
        "nodes would refuse the transaction (too-long-mempool-chain), so it was not signed; it depends on too many unconfirmed \
         transactions: wait for the next block; payouts (`synod-wallet payout`, POST /v1/wallets/{{name}}/payouts) pay many \
         recipients per transaction"
    )]
    ChainTooLong,
    /// The fee is below what nodes relay. This rate suffices, in sat/kvB.
    #[error(
        "the fee rate is below the network's minimum, so nothing was signed; give a fee rate of {} or more",
        format_rate(*.0)
    )]
    FeeBelowMinimum(u64),
    /// The transaction is not the wallet's, or unknown.
    #[error("transaction {0} is not known to this wallet")]
    UnknownTransaction(Txid),
    /// The second transaction has taken the place of the first.
    #[error("transaction {0} was replaced by {1}")]
    Replaced(Txid, Txid),
    /// The transaction is confirmed already.
    #[error("transaction {0} is already confirmed")]
    Confirmed(Txid),
    /// The transaction does not signal that it may be replaced, or was not made by this wallet.
    #[error("transaction {0} cannot be replaced by this wallet")]
    NotReplaceable(Txid),
    /// The new fee rate is not above the old one.
    #[error("the fee rate must rise to at least {}", format_rate(*.0))]
    FeeTooLow(u64),
    /// On a network without fees, a replacement was requested without a fee rate. This one suffices, in sat/kvB.
    #[error(
        "a bump or cancellation needs a higher fee, also on a network without fees; to pay it, give a fee rate of {} or more",
        format_rate(*.0)
    )]
    FeeNeeded(u64),
    /// Other payments of this wallet spend its change and would be cancelled with it.
    #[error(
        "payment {txid} cannot be replaced without cancelling later payments that spend its change: {}",
        list(later)
    )]
    LaterPayments {
        /// The payment.
        txid: Txid,
        /// What builds on it, parents before children.
        later: Vec<Txid>,
    },
    /// More coins were named than a payment may name.
    #[error("at most {MAX_NAMED_COINS} coins can be specified")]
    NamedCoins,
    /// A coin was named that is none of the wallet's, or is spent.
    #[error("{0} is not an unspent coin of this wallet")]
    UnknownCoin(OutPoint),
    /// A coin was named that another payment holds.
    #[error("coin {0} is reserved by another payment")]
    HeldCoin(OutPoint),
    /// A coin was named that a block made too recently.
    #[error(
        "coin {coin} is a coinbase output and cannot be spent before it has {maturity} confirmations; block {first_height} is the first that can spend it"
    )]
    ImmatureCoin {
        /// The coin.
        coin: OutPoint,
        /// The confirmations that it needs.
        maturity: u32,
        /// The first block that can spend it.
        first_height: u32,
    },
    /// The wallet's descriptor has no recovery path of this number.
    #[error(
        "recovery path {path} not found: this wallet has {} with a timelock in blocks",
        counted(*count, "recovery path")
    )]
    NoRecoveryPath {
        /// The requested path, counted from 1.
        path: usize,
        /// The number of paths.
        count: usize,
    },
    /// The payment needs coins that are too recent for the recovery path.
    #[error(
        "{} are still timelocked: the recovery path spends only coins with {}; the next coin unlocks in {}, and block {first_height} can spend it",
        format_amount(*locked_sat),
        counted(usize::from(*confirmations), "confirmation"),
        counted(*blocks_left as usize, "block")
    )]
    Timelocked {
        /// The value of those coins, in satoshis.
        locked_sat: u64,
        /// The path's timelock.
        confirmations: u16,
        /// The blocks until the first of those coins can be spent.
        blocks_left: u32,
        /// The first block that can spend that coin.
        first_height: u32,
    },
    /// The payment is signed and has not reached the network.
    #[error("payment {0} has not been sent yet, so there is nothing to replace")]
    NotSent(Txid),
    /// The payment has no change that could bear a higher fee, and there are no other coins.
    #[error(
        "payment {0} has no change to pay the higher fee from, and no other coins are available"
    )]
    NoChange(Txid),
    /// Nothing that a transaction pays to the wallet can be spent now.
    #[error("transaction {0} pays nothing to this wallet that can be spent now")]
    NothingToRaise(Txid),
    /// A transaction and what it builds on pay the wanted fee rate without a child.
    #[error("transaction {txid} already pays {}, including its unconfirmed ancestors", format_rate(*rate))]
    RateReached {
        /// The transaction.
        txid: Txid,
        /// What is paid, in satoshis per 1000 virtual bytes.
        rate: u64,
    },
    /// No stake output, too many, or of several delegates where one is moved.
    #[error(
        "a stake transaction must spend 1 to 500 stake outputs, and an unbonding only those of one delegate"
    )]
    StakeCoins,
    /// A stake output that another key owns.
    #[error("stake output {0} belongs to another owner")]
    ForeignStake(OutPoint),
    /// A stake output that cannot be spent this way.
    #[error(
        "stake output {0} cannot be spent this way: bonds are unbonded and then withdrawn, votes \
         redelegated or withdrawn, registrations of candidates renewed; with the stake amendment \
         (docs/reference/terms.md), stake is also unbonded in part, and redelegated and renewed under pos"
    )]
    StakeWay(OutPoint),
    /// Less stake than the network counts.
    #[error("the network's minimum for this kind of stake is {} ({least_sat} sat)", crate::amount::format_btc(*least_sat))]
    StakeTooSmall {
        /// The least amount, in satoshis.
        least_sat: u64,
    },
    /// The fee takes more of the stake than the network allows.
    #[error("the fee of {fee_sat} sat exceeds the {cap_sat} sat that may be paid from the stake")]
    StakeFee {
        /// The fee, in satoshis.
        fee_sat: u64,
        /// The most that stake may lose, in satoshis.
        cap_sat: u64,
    },
    /// The stake or rewards that are moved do not cover their own fee.
    #[error(
        "the stake or rewards are too small to pay the fee for moving them; use a lower fee rate, or wait until more can be moved together"
    )]
    StakeBelowFee,
    /// The builder refused for another reason.
    #[error("cannot build the payment: {0}")]
    Other(String),
}

impl BuildError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::InsufficientFunds { .. } | Self::Shortfall(_) | Self::StakeBelowFee => {
                "insufficient-funds"
            }
            Self::NothingToSpend => "nothing-to-spend",
            Self::Unconfirmed { cause, .. } | Self::Immature { cause, .. } => cause.code(),
            Self::TooLarge { .. } | Self::PsbtTooLarge { .. } | Self::DataTooLarge { .. } => {
                "tx-too-large"
            }
            Self::ChainTooLong => "chain-too-long",
            Self::Dust(_) => "dust",
            Self::DustChange { .. } => "dust-change",
            Self::Recipients => "recipients",
            Self::AmbiguousReference(_) => "reference-ambiguous",
            Self::ReferencesTooLarge { .. } => "references-too-large",
            Self::UnknownTransaction(_) | Self::Replaced(..) => "tx-unknown",
            Self::Confirmed(_) => "tx-confirmed",
            Self::NotReplaceable(_) => "tx-not-replaceable",
            Self::FeeTooLow(_) | Self::FeeNeeded(_) | Self::FeeBelowMinimum(_) => "fee-too-low",
            Self::LaterPayments { .. } => "later-payments",
            Self::NamedCoins => "named-coins",
            Self::UnknownCoin(_) => "coin-unknown",
            Self::HeldCoin(_) => "coin-held",
            Self::ImmatureCoin { .. } => "coin-immature",
            Self::NoRecoveryPath { .. } => "recovery-path-unknown",
            Self::Timelocked { .. } => "coin-timelocked",
            Self::NotSent(_) => "tx-unsent",
            Self::NoChange(_) => "no-change",
            Self::NothingToRaise(_) => "nothing-to-raise",
            Self::RateReached { .. } => "rate-reached",
            Self::StakeCoins => "stake-coins",
            Self::ForeignStake(_) => "stake-foreign",
            Self::StakeWay(_) => "stake-way",
            Self::StakeTooSmall { .. } => "stake-too-small",
            Self::StakeFee { .. } => "stake-fee",
            Self::Other(_) => "payment-invalid",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::InsufficientFunds { .. }
            | Self::Shortfall(_)
            | Self::StakeBelowFee
            | Self::NothingToSpend
            | Self::Immature { .. }
            | Self::Unconfirmed { .. } => ErrorKind::InsufficientFunds,
            Self::UnknownTransaction(_) | Self::Replaced(..) | Self::UnknownCoin(_) => {
                ErrorKind::NotFound
            }
            Self::Recipients | Self::NamedCoins | Self::AmbiguousReference(_) => ErrorKind::Usage,
            Self::Other(_) => ErrorKind::InvalidData,
            Self::TooLarge { .. }
            | Self::PsbtTooLarge { .. }
            | Self::Dust(_)
            | Self::DustChange { .. }
            | Self::ReferencesTooLarge { .. }
            | Self::Confirmed(_)
            | Self::NotReplaceable(_)
            | Self::FeeTooLow(_)
            | Self::FeeNeeded(_)
            | Self::FeeBelowMinimum(_)
            | Self::DataTooLarge { .. }
            | Self::ChainTooLong
            | Self::LaterPayments { .. }
            | Self::HeldCoin(_)
            | Self::ImmatureCoin { .. }
            | Self::NoRecoveryPath { .. }
            | Self::Timelocked { .. }
            | Self::NotSent(_)
            | Self::NoChange(_)
            | Self::NothingToRaise(_)
            | Self::RateReached { .. }
            | Self::StakeCoins
            | Self::ForeignStake(_)
            | Self::StakeWay(_)
            | Self::StakeTooSmall { .. }
            | Self::StakeFee { .. } => ErrorKind::Refused,
        }
    }
}

fn list(txids: &[Txid]) -> String {
    let txids: Vec<String> = txids.iter().map(ToString::to_string).collect();
    txids.join(", ")
}

/// One recipient.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recipient {
    /// Whom to pay.
    pub address: Address,
    /// How much; `None` is everything that can be spent, less the fee (then it is the only recipient).
    pub amount: Option<Amount>,
    /// A public text that the payee sees, such as an invoice number.
    pub reference: Option<Reference>,
}

/// A payment to build.
#[derive(Debug, Clone)]
pub struct Payment {
    /// The recipients.
    pub recipients: Vec<Recipient>,
    /// The effective fee rate, including unconfirmed ancestors.
    pub fee_rate: FeeRate,
    /// Coins that must not be used (reserved by other payments).
    pub reserved: Vec<OutPoint>,
    /// Which coins pay, and who bears the fee.
    pub funding: Funding,
}

impl Payment {
    fn sends_everything(&self) -> bool {
        self.recipients.iter().any(|it| it.amount.is_none())
    }
}

/// Coins that a builder is given at first. The largest of them nearly always suffice, and the oldest are
/// offered because they may make change unnecessary.
pub(super) const OFFERED: usize = 400;

impl Wallet {
    /// Builds a payment. Change goes to a new change address; the transaction may be replaced
    /// (BIP125) and its lock time is the current height or a little less.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn build_payment(&self, payment: &Payment) -> Result<Psbt, BuildError> {
        let count = payment.recipients.len();
        if count == 0 || count > MAX_RECIPIENTS || (payment.sends_everything() && count > 1) {
            return Err(BuildError::Recipients);
        }
        let funding = &payment.funding;
        let is_named = !funding.from.is_empty();
        let mut coins = if is_named {
            self.named_coins(&funding.from)?
        } else {
            self.unsorted_coins(&payment.reserved, funding.unconfirmed)
        };
        match self.remove_timelocked(&mut coins, self.timelock(funding.recovery_path)?) {
            Some(locked) if is_named => Err(locked),
            Some(locked) => self.fund(payment, coins).map_err(|error| match error {
                BuildError::InsufficientFunds { .. } | BuildError::NothingToSpend => locked,
                error => error,
            }),
            None if is_named => self.fund(payment, coins),
            None if funding.unconfirmed => self
                .fund(payment, coins)
                .map_err(|error| self.with_immature(error)),
            None => self
                .fund(payment, coins)
                .map_err(|error| self.with_incoming(error)),
        }
    }

    /// Builds a payment again whose earlier transaction was rejected or given up.
    ///
    /// Correctness: others may have seen the earlier transaction. The new one spends one of its coins if any is available,
    /// so that at most one of them confirms. The caller decides whether a retry without such a coin is safe.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn build_retry(
        &self,
        payment: &Payment,
        earlier: &Transaction,
    ) -> Result<Psbt, BuildError> {
        let inputs = |transaction: &Transaction| -> Vec<OutPoint> {
            let inputs = transaction.input.iter();
            inputs.map(|input| input.previous_output).collect()
        };
        let mut coins = inputs(earlier);
        coins.retain(|coin| self.named_coins(&[*coin]).is_ok());
        let fresh = self.build_payment(payment);
        let added = fresh.as_ref().map(|psbt| inputs(&psbt.unsigned_tx));
        let added = added.unwrap_or_default();
        if coins.is_empty() || added.iter().any(|coin| coins.contains(coin)) {
            return fresh;
        }
        let mut payment = payment.clone();
        if payment.funding.from.is_empty()
            && payment.recipients.iter().all(|it| it.amount.is_some())
        {
            payment.funding.from.clone_from(&coins);
            if let Ok(psbt) = self.build_payment(&payment) {
                return Ok(psbt);
            }
        }
        fresh?;
        coins.truncate(1);
        payment.funding.from = [coins, added].concat();
        self.build_payment(&payment)
    }

    fn fund(&self, payment: &Payment, mut coins: Vec<&Coin>) -> Result<Psbt, BuildError> {
        let (funding, everything) = (&payment.funding, payment.sends_everything());
        let is_named = !funding.from.is_empty();
        if funding.fee_from_amount && !everything && payment.fee_rate != FeeRate::ZERO {
            coins.sort_by_key(|coin| by_value(coin));
            return self.build_with_fee_from_amount(payment, &coins);
        }
        if !is_named {
            self.retain_economical(&mut coins, payment.fee_rate)?;
        }
        if funding.is_independent
            && !everything
            && !is_named
            && let Some(psbt) = self.build_independent(payment, &coins)
        {
            return Ok(psbt);
        }
        if everything || is_named || coins.len() <= OFFERED {
            return self.build_from(payment, &coins);
        }
        let (_, smaller) = split_least(&mut coins, OFFERED / 2, |coin| by_value(coin));
        split_least(smaller, OFFERED / 2, |coin| {
            (coin.height.unwrap_or(u32::MAX), coin.outpoint)
        });
        match self.build_from(payment, &coins[..OFFERED]) {
            Err(BuildError::InsufficientFunds { .. } | BuildError::DustChange { .. }) => {
                self.build_from(payment, &coins)
            }
            built => built,
        }
    }

    pub(super) fn build_from(
        &self,
        payment: &Payment,
        coins: &[&Coin],
    ) -> Result<Psbt, BuildError> {
        let mut parts = Parts {
            required: Vec::new(),
            foreign: Vec::new(),
            optional: Vec::new(),
            outputs: Vec::new(),
            change: self.change_address()?.1,
            fee: Fee::Rate(payment.fee_rate),
        };
        let named = &payment.funding.from;
        if named.is_empty() && !payment.sends_everything() {
            parts.optional = coins.to_vec();
        } else {
            parts.required = in_key_order(coins);
            parts.required.sort_by_cached_key(|coin| {
                named.iter().position(|outpoint| *outpoint == coin.outpoint)
            });
        }
        for recipient in &payment.recipients {
            let script = recipient.address.script_pubkey();
            match recipient.amount {
                Some(amount) => parts.outputs.push(output(amount, script)),
                None => parts.change = script,
            }
        }
        let references = Required::of_payment(payment);
        parts.outputs.extend(references.output());
        references.check(self.assemble(parts, &payment.funding)?)
    }
}

/// Returns the lock time of a new transaction: the tip, or a little less.
pub(super) fn tip_lock(tip: u32) -> LockTime {
    // Without randomness the lock is the current height, which is never wrong.
    let mut random = [0xff; 2];
    let _ = getrandom::fill(&mut random);
    LockTime::from_height(lock_height(tip, random)).unwrap_or(LockTime::ZERO)
}

/// The most blocks by which a lock time is backdated.
pub(crate) const MAX_LOCKED_BACK: u32 = 100;

/// Returns the height that a payment is locked to (attack M11: a miner that goes back to take the
/// fees of blocks could not take this one with them). One in ten is slightly backdated, so that
/// those which really wait, for a signature or a node, do not stand out (Core 28:
/// `DiscourageFeeSniping`).
fn lock_height(tip: u32, random: [u8; 2]) -> u32 {
    let [chance, back] = random;
    if u32::from(chance) * 10 < 256 {
        tip.saturating_sub(u32::from(back) % MAX_LOCKED_BACK)
    } else {
        tip
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn m11_the_lock_time_is_the_tip_height_nine_times_in_ten_and_never_above_it() {
        let mut back = 0;
        for chance in 0..=u8::MAX {
            let heights = (0..=u8::MAX).map(|it| lock_height(1000, [chance, it]));
            let heights: Vec<u32> = heights.collect();
            assert!(heights.iter().all(|it| (901..=1000).contains(it)));
            back += u32::from(heights.iter().any(|it| *it < 1000));
        }
        assert_eq!(back, 26, "of 256");
        assert_eq!(lock_height(5, [0, 99]), 0);
    }
}
