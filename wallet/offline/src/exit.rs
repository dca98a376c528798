//! Exit codes and the failures that lead to them.

use std::fmt;

use serde::Serialize;
use synod_wallet_core::{
    amount::AmountError,
    codes::CodeError,
    contract::ContractError,
    definition::DefinitionError,
    descriptors::DescriptorError,
    keystore::{KdfError, KeystoreError, PrivateFileError},
    message::MessageError,
    mnemonic::MnemonicError,
    payment_text::{AddressError, PaymentTextError},
    psbt::{self, PsbtError},
    wallet::{BuildError, WalletError},
    watch_only::WatchOnlyError,
};

/// How a command ended. The numbers are part of the interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// The command succeeded.
    Ok = 0,
    /// A fault of the program or the system.
    Internal = 1,
    /// The command line is wrong.
    Usage = 2,
    /// What was named does not exist.
    NotFound = 3,
    /// No password, or a wrong one.
    Locked = 4,
    /// A safety rule refused.
    Refused = 5,
    /// Not enough coins.
    InsufficientFunds = 6,
    /// The explorer cannot be reached.
    Unreachable = 7,
    /// It took too long.
    Timeout = 8,
    /// Not fully signed, or a timestamp is pending.
    Incomplete = 9,
    /// A file, address or response is invalid.
    InvalidData = 10,
    /// A payment is signed and stored, and has not reached the network.
    Unsent = 11,
    /// Interrupted by the user.
    Interrupted = 130,
}

impl Exit {
    /// Every exit code with its meaning, as `exit-codes` prints it.
    pub const TABLE: [(Self, &'static str); 13] = [
        (Self::Ok, "done"),
        (Self::Internal, "internal or system error"),
        (Self::Usage, "invalid command line"),
        (Self::NotFound, "wallet, transaction or address not found"),
        (Self::Locked, "missing or wrong password"),
        (
            Self::Refused,
            "refused by a safety rule; the message names the flag that allows it, if any",
        ),
        (Self::InsufficientFunds, "insufficient funds"),
        (Self::Unreachable, "explorer not reachable"),
        (Self::Timeout, "timed out"),
        (
            Self::Incomplete,
            "not fully signed, or a timestamp is pending",
        ),
        (Self::InvalidData, "invalid file, address, PSBT or response"),
        (
            Self::Unsent,
            "a payment is signed and stored, but was not sent: the next sync sends it; do not pay again",
        ),
        (Self::Interrupted, "interrupted"),
    ];

    /// Returns the number.
    pub fn number(self) -> u8 {
        self as u8
    }
}

/// Why a command failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Failure {
    #[serde(skip)]
    exit: Exit,
    code: String,
    message: String,
    hint: Option<String>,
    /// Output that is printed despite the failure: `--json` data, and text for standard output.
    #[serde(skip)]
    output: Option<Box<(serde_json::Value, String)>>,
}

impl Failure {
    /// Returns the failure of a command that Ctrl-C has ended.
    pub fn interrupted() -> Self {
        Self::new(Exit::Interrupted, "interrupted", "interrupted")
    }

    /// Makes a failure with its stable code and a sentence for people.
    pub fn new(exit: Exit, code: &str, message: impl fmt::Display) -> Self {
        let message = synod_cli_output::redact_passwords(&message.to_string())
            .lines()
            .map(synod_wallet_core::text::displayable)
            .collect::<Vec<_>>();
        Self {
            exit,
            code: code.to_owned(),
            message: message.join("\n"),
            hint: None,
            output: None,
        }
    }

    /// Adds output that is printed despite the failure: `--json` data, and text for standard output.
    #[must_use]
    pub fn with_output(mut self, data: serde_json::Value, text: impl Into<String>) -> Self {
        self.output = Some(Box::new((data, text.into())));
        self
    }

    /// Returns the output that is printed despite the failure.
    pub fn output(&self) -> Option<&(serde_json::Value, String)> {
        self.output.as_deref()
    }

    /// Adds what the user can do about it.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Adds what the user can do about it, where there is something.
    #[must_use]
    pub fn maybe_hint(mut self, hint: Option<&str>) -> Self {
        self.hint = hint.map(str::to_owned).or(self.hint);
        self
    }

    /// Returns the exit code.
    pub fn exit(&self) -> Exit {
        self.exit
    }

    /// Returns the stable code.
    pub fn code(&self) -> &str {
        &self.code
    }

    /// Returns the sentence.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Returns the hint.
    pub fn hint_text(&self) -> Option<&str> {
        self.hint.as_deref()
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Failure {}

impl From<KeystoreError> for Failure {
    fn from(error: KeystoreError) -> Self {
        use KeystoreError as E;
        use PrivateFileError as File;
        let exit = match &error {
            E::File(File::NotFound(_)) => Exit::NotFound,
            E::File(File::Io { .. } | File::NoRandomness(_)) | E::Kdf(KdfError::Failed) => {
                Exit::Internal
            }
            E::File(File::Exists(_) | File::NotRegular(_) | File::Permissions(_)) | E::Full(_) => {
                Exit::Refused
            }
            E::BadPassword | E::EmptyPassword => Exit::Locked,
            E::File(File::TooLarge(_))
            | E::Kdf(KdfError::OutOfRange(_))
            | E::Malformed(_)
            | E::UnknownVersion(_)
            | E::WrongNetwork(_)
            | E::Mnemonic(_)
            | E::Descriptor(_) => Exit::InvalidData,
        };
        Self::new(exit, error.code(), error)
    }
}

impl From<PrivateFileError> for Failure {
    fn from(error: PrivateFileError) -> Self {
        KeystoreError::from(error).into()
    }
}

impl From<PsbtError> for Failure {
    fn from(error: PsbtError) -> Self {
        use PsbtError as E;
        let exit = match &error {
            E::Refused(_) => Exit::Refused,
            E::Incomplete(_) => Exit::Incomplete,
            E::Signing { .. } => Exit::Internal,
            E::TooLarge
            | E::NoMagic
            | E::Encoding(_)
            | E::Malformed(_)
            | E::UnknownVersion(_)
            | E::Codes(_)
            | E::DifferentTransactions
            | E::RecoveryKey(_) => Exit::InvalidData,
        };
        let failure = Self::new(exit, error.code(), &error);
        let findings = match &error {
            PsbtError::Refused(findings) => findings,
            PsbtError::Codes(codes) => return failure.maybe_hint(codes.hint()),
            PsbtError::Incomplete(_) => return failure.hint(
                "each missing signer runs `synod-wallet psbt sign FILE -o SIGNED` where the keys are",
            ),
            _ => return failure,
        };
        let flags: Option<Vec<&str>> = findings.iter().map(psbt::Finding::flag).collect();
        match flags {
            Some(mut flags) => {
                flags.dedup();
                failure.hint(format!("if you are sure: {}", flags.join(" ")))
            }
            None => {
                let mut hints = findings.iter().filter_map(psbt::Finding::hint);
                failure.maybe_hint(hints.next())
            }
        }
    }
}

impl From<CodeError> for Failure {
    fn from(error: CodeError) -> Self {
        Self::new(Exit::InvalidData, error.code(), &error).maybe_hint(error.hint())
    }
}

impl From<MessageError> for Failure {
    fn from(error: MessageError) -> Self {
        use MessageError as E;
        let exit = match &error {
            E::Signing(_) => Exit::Internal,
            E::NoCoins => Exit::InsufficientFunds,
            E::TooLong
            | E::Malformed(_)
            | E::Invalid
            | E::Inconclusive(_)
            | E::LegacyAddress
            | E::IsProof
            | E::IsPrivateProof
            | E::NoProof
            | E::TooManyCoins => Exit::InvalidData,
        };
        Self::new(exit, error.code(), &error).maybe_hint(error.hint())
    }
}

impl From<BuildError> for Failure {
    fn from(error: BuildError) -> Self {
        let failure = Self::new(build_exit(&error), error.code(), &error);
        match error {
            BuildError::Unconfirmed { .. } => failure.hint(
                "wait for the next block, or spend unconfirmed coins with --unconfirmed where the command has that option",
            ),
            BuildError::TooLarge { max_inputs, .. }
            | BuildError::PsbtTooLarge { max_inputs, .. } => failure.hint(format!(
                "a payment with --max --max-inputs {max_inputs} sends that many coins at a time: to the recipient, or to an address of this wallet to consolidate them first"
            )),
            BuildError::LaterPayments { .. } => {
                failure.hint("--cancel-later cancels them too; pay them again afterwards")
            }
            BuildError::Dust(_) => failure.hint(
                "the limit is 294 to 546 sat, by address type; a number without a unit is in satoshis",
            ),
            BuildError::UnknownCoin(_) => failure.hint("`synod-wallet utxo list` shows the coins"),
            BuildError::HeldCoin(_) => failure.hint(
                "`synod-wallet utxo list` shows the payment that has reserved it; `synod-wallet utxo release PAYMENT` frees the coins of a PSBT, `synod-wallet tx drop TXID` those of an unsent payment",
            ),
            BuildError::NotSent(txid) => failure.hint(format!(
                "`synod-wallet sync` sends it; `synod-wallet tx drop {txid}` abandons it",
            )),
            BuildError::NoChange(_) => {
                failure.hint("--fee-from-amount deducts the fee from the recipient's amount")
            }
            BuildError::NothingToRaise(_) => failure.hint(
                "its coins may be spent, reserved or frozen: `synod-wallet utxo list` shows them; the fee of a payment that spends them can be raised",
            ),
            _ => failure,
        }
    }
}

fn build_exit(error: &BuildError) -> Exit {
    use BuildError as E;
    match error {
        E::InsufficientFunds { .. }
        | E::StakeBelowFee
        | E::NothingToSpend
        | E::Immature { .. }
        | E::Unconfirmed { .. } => Exit::InsufficientFunds,
        E::UnknownTransaction(_) | E::Replaced(..) | E::UnknownCoin(_) => Exit::NotFound,
        E::Recipients | E::NamedCoins | E::AmbiguousReference(_) => Exit::Usage,
        E::Other(_) => Exit::InvalidData,
        E::TooLarge { .. }
        | E::PsbtTooLarge { .. }
        | E::Dust(_)
        | E::DustChange { .. }
        | E::ReferencesTooLarge { .. }
        | E::Confirmed(_)
        | E::NotReplaceable(_)
        | E::FeeTooLow(_)
        | E::FeeNeeded(_)
        | E::LaterPayments { .. }
        | E::HeldCoin(_)
        | E::ImmatureCoin { .. }
        | E::NoRecoveryPath { .. }
        | E::Timelocked { .. }
        | E::NotSent(_)
        | E::NoChange(_)
        | E::NothingToRaise(_)
        | E::RateReached { .. }
        | E::StakeCoins
        | E::ForeignStake(_)
        | E::StakeWay(_)
        | E::StakeTooSmall { .. }
        | E::StakeFee { .. } => Exit::Refused,
    }
}

impl From<WalletError> for Failure {
    fn from(error: WalletError) -> Self {
        let failure = Self::new(Exit::InvalidData, error.code(), &error);
        match error {
            WalletError::CannotConnect => failure.hint(
                "if the network was recreated, `synod-wallet sync --new-network` switches to it; otherwise select the right one with --explorer",
            ),
            WalletError::State(_) => failure,
        }
    }
}

impl From<AmountError> for Failure {
    fn from(error: AmountError) -> Self {
        Self::new(Exit::Usage, error.code(), error)
    }
}

impl From<MnemonicError> for Failure {
    fn from(error: MnemonicError) -> Self {
        let internal = matches!(error, MnemonicError::NoEntropy | MnemonicError::BadEntropy);
        Self::new(
            if internal {
                Exit::Internal
            } else {
                Exit::InvalidData
            },
            error.code(),
            &error,
        )
        .maybe_hint(error.hint())
    }
}

impl From<DescriptorError> for Failure {
    fn from(error: DescriptorError) -> Self {
        let exit = match &error {
            DescriptorError::SeveralSigners => Exit::Refused,
            _ => Exit::InvalidData,
        };
        Self::new(exit, error.code(), &error).maybe_hint(error.hint())
    }
}

impl From<ContractError> for Failure {
    fn from(error: ContractError) -> Self {
        use ContractError as E;
        let exit = match &error {
            E::UnknownBranch { .. } => Exit::NotFound,
            E::FeeAboveCoins { .. } => Exit::InsufficientFunds,
            E::Random => Exit::Internal,
            E::KeyMissing(_)
            | E::KeyUnused(_)
            | E::ValueMissing(_)
            | E::ValueUnused(_)
            | E::Delay(_)
            | E::Name(_) => Exit::Usage,
            E::Malformed(_)
            | E::TooLong
            | E::Kind
            | E::Unsafe
            | E::Malleable
            | E::TooLarge
            | E::RepeatedKey
            | E::SameKey(..)
            | E::MixedLocks
            | E::TooManyKeys
            | E::TooManyBranches
            | E::Key(_)
            | E::PrivateKey
            | E::Mistyped(_)
            | E::Hash
            | E::Secret
            | E::FileHeader
            | E::File(_)
            | E::FileTooLong
            | E::FileNewer(_)
            | E::Coins => Exit::InvalidData,
        };
        Self::new(exit, error.code(), &error).maybe_hint(error.hint())
    }
}

impl From<DefinitionError> for Failure {
    fn from(error: DefinitionError) -> Self {
        Self::new(Exit::InvalidData, error.code(), &error).maybe_hint(error.hint())
    }
}

impl From<AddressError> for Failure {
    fn from(error: AddressError) -> Self {
        Self::new(Exit::InvalidData, error.code(), error)
    }
}

impl From<PaymentTextError> for Failure {
    fn from(error: PaymentTextError) -> Self {
        match error {
            PaymentTextError::Address(e) => e.into(),
            PaymentTextError::Amount(e) => e.into(),
            other => Self::new(Exit::InvalidData, other.code(), other),
        }
    }
}

impl From<WatchOnlyError> for Failure {
    fn from(error: WatchOnlyError) -> Self {
        Self::new(Exit::InvalidData, error.code(), error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_have_their_documented_values() {
        let numbers: Vec<u8> = Exit::TABLE.iter().map(|(exit, _)| exit.number()).collect();
        assert_eq!(numbers, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 130]);
    }

    #[test]
    fn messages_lose_terminal_escapes_but_keep_their_lines() {
        let failure = Failure::new(Exit::Internal, "x", "a\u{1b}[2Jb\nc");
        assert_eq!(failure.message(), "a[2Jb\nc");
    }
}
