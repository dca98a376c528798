//! Findings of a PSBT review: warnings and refusals.

use bdk_wallet::bitcoin::{Txid, absolute, relative};
use serde::{Serialize, Serializer, ser::SerializeStruct};

use super::chain_state::{delay_text, lock_text};
use super::history::Difference;
use super::limits::{
    MAX_FEE_RATE_SAT_PER_KVB, MAX_FEE_SAT, MAX_FEE_SHARE_PERCENT, WARN_FEE_SHARE_PERCENT,
};
use crate::{
    amount::{format_btc, format_rate},
    stake::Delegate,
    wallet::MAX_TRANSACTION_VB,
};

/// How much a finding weighs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// To be confirmed by a person or by `--yes`.
    Warning,
    /// Refused, unless the named flag is given.
    Refusal,
}

/// One thing that a review found; inputs and outputs are counted from 0.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Finding {
    /// The PSBT has no data about the coin that an input spends.
    #[error("input {0} has no UTXO information")]
    MissingUtxo(usize),
    /// The full previous transaction is needed to prove an amount and is missing.
    #[error("input {0} lacks its previous transaction, so its amount cannot be verified")]
    MissingPreviousTransaction(usize),
    /// The previous transaction does not hash to the outpoint, or has no such output.
    #[error("the previous transaction of input {0} does not match its outpoint")]
    WrongPreviousTransaction(usize),
    /// The two descriptions of one coin differ.
    #[error("the witness UTXO of input {0} contradicts its previous transaction")]
    ConflictingUtxo(usize),
    /// An amount or a sum is above 21 million bitcoin.
    #[error("an amount is above 21 million bitcoin")]
    AmountOutOfRange,
    /// The outputs are worth more than the inputs.
    #[error("the outputs are worth more than the inputs")]
    NegativeFee,
    /// No input belongs to this wallet.
    #[error("no input belongs to this wallet")]
    NothingToSign,
    /// An own input carries scripts or keys that are not its descriptor's.
    #[error("input {0} carries a script or key that is not this wallet's")]
    UnexpectedScript(usize),
    /// An own input requests a hash type other than ALL or DEFAULT.
    #[error("input {0} requests sighash type {1}: the signature would not cover the whole payment")]
    UnusualSighash(usize, String),
    /// An own input requests a hash type that does not exist.
    #[error("input {0} requests the unknown sighash type 0x{1:02x}")]
    UnknownSighash(usize, u32),
    /// An output claims to be this wallet's, but its script is not what the wallet derives there.
    #[error(
        "output {0} claims to be this wallet's own, but is not: it is a payment to someone else"
    )]
    FalseChange(usize),
    /// An output is this wallet's, but at an index where its coins would not be found again.
    #[error(
        "output {0} goes to this wallet's address {1}, so far ahead that it would not be found"
    )]
    FarIndex(usize, u32),
    /// An output is this wallet's, but beyond the addresses that sync and recovery scan: output, index.
    #[error(
        "output {0} goes to this wallet's address {1}, beyond what sync and recovery from the seed words scan: its coins \
         may not be found again"
    )]
    BeyondScan(usize, u32),
    /// An `OP_RETURN` output has an amount: output, satoshis.
    #[error("output {0} destroys {amount}: an OP_RETURN output can never be spent", amount = format_btc(*.1))]
    UnspendableOutput(usize, u64),
    /// An output pays a non-standard script or an undefined witness program: output, satoshis.
    #[error("output {0} sends {amount} to a script of an unknown type, which may be unspendable or spendable by anyone", amount = format_btc(*.1))]
    UnknownScript(usize, u64),
    /// The inputs name this wallet's key as one of several, and the shared wallet's descriptors are not known.
    #[error(
        "the PSBT spends from a shared wallet that has not been imported, so its inputs and change cannot be verified"
    )]
    SharedWalletMissing,
    /// The lock time is far in the future.
    #[error("the transaction cannot be confirmed until {}", lock_text(*.0))]
    DistantLock(absolute::LockTime),
    /// An input has a long relative lock that its script does not require.
    #[error("input {0} cannot be confirmed until {delay}", delay = delay_text(*.1))]
    DistantDelay(usize, relative::LockTime),
    /// The signed transaction is larger than nodes relay: virtual bytes.
    #[error(
        "the transaction would have {0} vB, and nodes relay at most {MAX_TRANSACTION_VB} vB; split it"
    )]
    TooLarge(u64),
    /// An input claims this wallet's key, but its coin has another script.
    #[error("input {0} claims this wallet's key, but spends someone else's coin")]
    FalseInput(usize),
    /// Inputs of others are spent too.
    #[error("{0} inputs belong to others")]
    ForeignInputs(usize),
    /// The fee is above [`MAX_FEE_SAT`].
    #[error("the fee of {} is above {}", format_btc(*.0), format_btc(MAX_FEE_SAT))]
    FeeTooHigh(u64),
    /// The fee rate is above [`MAX_FEE_RATE_SAT_PER_KVB`].
    #[error("the fee rate of {} is above {}", format_rate(*.0), format_rate(MAX_FEE_RATE_SAT_PER_KVB))]
    FeeRateTooHigh(u64),
    /// The fee is more than [`MAX_FEE_SHARE_PERCENT`] of the sum sent: fee, sum.
    #[error(
        "the fee of {0} sat is more than {MAX_FEE_SHARE_PERCENT} % of the {1} sat that are sent"
    )]
    FeeShareTooHigh(u64, u64),
    /// The fee is more than [`WARN_FEE_SHARE_PERCENT`] of the sum sent: fee, sum.
    #[error(
        "the fee of {0} sat is more than {WARN_FEE_SHARE_PERCENT} % of the {1} sat that are sent"
    )]
    FeeShareNotable(u64, u64),
    /// The fee is refused, and follows from this estimate for the next block, in sat/kvB.
    #[error("the next block needs a fee rate of {}", format_rate(*.0))]
    NextBlockRate(u64),
    /// A transaction that spends one of these coins was signed before, and this is not its fee bump.
    #[error("transaction {0}, which spends one of these coins, was signed before; {1}")]
    ConflictsWithSigned(Txid, Difference),
    /// Another transaction that pays the same recipients the same amounts was signed before.
    #[error(
        "transaction {0} makes the same payment from other coins and was signed before: both may be mined"
    )]
    SamePaymentSigned(Txid),
    /// As [`Self::SamePaymentSigned`], and that transaction is in the block at this height.
    #[error("the same payment was already paid in block {1}, by transaction {0}")]
    SamePaymentConfirmed(Txid, u32),
    /// An input has a key of this wallet in a script that cannot be explained.
    #[error(
        "input {0} spends a contract whose script cannot be analyzed, or whose keys are not all known"
    )]
    ContractUnreadable(usize),
    /// An input has a key of this wallet in a contract that the transaction does not open with it.
    #[error(
        "input {0} spends a contract without needing this wallet's key: through another branch, or before its timelock"
    )]
    ContractClosed(usize),
    /// An own stake input has no tag for how it is spent, or one that no owner signs.
    #[error("input {0} spends this wallet's stake but has no stake tag")]
    StakeTagMissing(usize),
    /// An own stake input requests a hash type other than ALL.
    #[error("input {0} spends this wallet's stake, which requires sighash type ALL")]
    StakeSighash(usize),
    /// Own stake inputs are spent in different ways.
    #[error("the transaction mixes two stake operations, which is invalid")]
    StakeMixed,
    /// An own stake input cannot be spent with the operation that it declares.
    #[error("input {0} uses an operation that is invalid for its kind of stake")]
    StakeWay(usize),
    /// Stake that has to come back to its owner does not: satoshis.
    #[error("{} of this wallet's stake is not returned to it", format_btc(*.0))]
    StakeNotReturned(u64),
    /// An output locks coins that another owner can take out.
    #[error("output {0} locks coins as stake that only another owner can withdraw")]
    ForeignStake(usize),
    /// An output bonds coins without a delegate, which no network accepts.
    #[error("output {0} bonds coins without a delegate")]
    StakeForNobody(usize),
    /// A registration without its data at output 0, which no network takes.
    #[error("output {0} registers a key without its anchor")]
    RegistrationMissing(usize),
    /// The transaction changes a store of records: a summary of how.
    #[error("the transaction {0}, in the name of the address that its first input spends")]
    RecordOperation(String),
    /// Coins are locked and can be lost.
    #[error(
        "{} are locked for {delegate}: they can be withdrawn only after the unbonding period, and part or all of them is \
         slashed if that key signs conflicting blocks or votes",
        format_btc(*amount_sat)
    )]
    StakeAtRisk {
        /// Satoshis.
        amount_sat: u64,
        /// Whose key.
        delegate: Delegate,
    },
    /// Coins become a vote, according to the terms in the PSBT. Security: those may be false, so this is a warning too.
    #[error("{} become a vote for {delegate}: they are safe only if the network has the stated terms", format_btc(*amount_sat))]
    Vote {
        /// Satoshis.
        amount_sat: u64,
        /// Whose key.
        delegate: Delegate,
    },
}

impl Finding {
    /// Returns the stable code.
    pub fn code(&self) -> &'static str {
        match self {
            Self::MissingUtxo(_) => "missing-utxo",
            Self::MissingPreviousTransaction(_) => "missing-previous-transaction",
            Self::WrongPreviousTransaction(_) => "wrong-previous-transaction",
            Self::ConflictingUtxo(_) => "conflicting-utxo",
            Self::AmountOutOfRange => "amount-out-of-range",
            Self::NegativeFee => "negative-fee",
            Self::NothingToSign => "nothing-to-sign",
            Self::UnexpectedScript(_) => "unexpected-script",
            Self::UnusualSighash(..) => "unusual-sighash",
            Self::UnknownSighash(..) => "unknown-sighash",
            Self::FalseChange(_) => "false-change",
            Self::FarIndex(..) => "far-index",
            Self::BeyondScan(..) => "beyond-scan",
            Self::UnspendableOutput(..) => "unspendable-output",
            Self::UnknownScript(..) => "unknown-script",
            Self::SharedWalletMissing => "shared-wallet-missing",
            Self::DistantLock(_) => "distant-lock-time",
            Self::DistantDelay(..) => "distant-relative-lock",
            Self::TooLarge(_) => "tx-too-large",
            Self::FalseInput(_) => "false-input",
            Self::ForeignInputs(_) => "foreign-inputs",
            Self::FeeTooHigh(_) => "fee-too-high",
            Self::FeeRateTooHigh(_) | Self::NextBlockRate(_) => "fee-rate-too-high",
            Self::FeeShareTooHigh(..) => "fee-share-too-high",
            Self::FeeShareNotable(..) => "fee-share-notable",
            Self::ConflictsWithSigned(..) => "conflicts-with-signed",
            Self::SamePaymentSigned(_) | Self::SamePaymentConfirmed(..) => "same-payment-signed",
            Self::ContractUnreadable(_) => "contract-unreadable",
            Self::ContractClosed(_) => "contract-closed",
            Self::StakeTagMissing(_) => "stake-tag-missing",
            Self::StakeSighash(_) => "stake-sighash",
            Self::StakeMixed => "stake-mixed",
            Self::StakeWay(_) => "stake-way",
            Self::StakeNotReturned(_) => "stake-not-returned",
            Self::ForeignStake(_) => "foreign-stake",
            Self::StakeForNobody(_) => "stake-for-nobody",
            Self::RegistrationMissing(_) => "registration-missing",
            Self::RecordOperation(_) => "record-operation",
            Self::StakeAtRisk { .. } | Self::Vote { .. } => "stake-at-risk",
        }
    }

    /// Returns how much the finding weighs.
    pub fn severity(&self) -> Severity {
        match self {
            Self::FalseInput(_)
            | Self::BeyondScan(..)
            | Self::DistantLock(_)
            | Self::DistantDelay(..)
            | Self::ForeignInputs(_)
            | Self::FeeShareNotable(..)
            | Self::RecordOperation(_)
            | Self::StakeAtRisk { .. }
            | Self::Vote { .. } => Severity::Warning,
            _ => Severity::Refusal,
        }
    }

    /// Returns the way out where it is not a flag.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::MissingPreviousTransaction(_) => Some(
                "have the program that created the PSBT include it (non_witness_utxo); `synod-wallet(hot) psbt sign FILE` \
                 adds it for coins that it finds through the explorer",
            ),
            Self::SharedWalletMissing => Some(
                "import its descriptor or BSMS file with `synod-wallet create NAME --watch-only FILE`, compare the first \
                 address with the other signers, then sign again",
            ),
            _ => None,
        }
    }

    /// Returns the name of the flag that allows a refused finding; `None` where nothing does.
    pub fn flag(&self) -> Option<&'static str> {
        match self {
            Self::UnusualSighash(..) => Some("--allow-sighash"),
            Self::FalseChange(_) | Self::FarIndex(..) => Some("--allow-unverified-change"),
            Self::FeeTooHigh(_)
            | Self::FeeRateTooHigh(_)
            | Self::FeeShareTooHigh(..)
            | Self::NextBlockRate(_) => Some("--allow-high-fee"),
            Self::ConflictsWithSigned(..) => Some("--allow-replacement"),
            Self::SamePaymentSigned(_) | Self::SamePaymentConfirmed(..) => Some("--allow-repeat"),
            Self::UnspendableOutput(..) | Self::UnknownScript(..) => Some("--allow-unspendable"),
            _ => None,
        }
    }
}

impl Serialize for Finding {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut out = serializer.serialize_struct("Finding", 4)?;
        out.serialize_field("code", self.code())?;
        out.serialize_field("severity", &self.severity())?;
        out.serialize_field("message", &self.to_string())?;
        out.serialize_field("flag", &self.flag())?;
        out.end()
    }
}
