//! Exit codes and the failures that lead to them.

use std::fmt;

use serde::Serialize;
pub use synod_cli_output::Exit;
use synod_wallet_core::{
    ErrorKind,
    amount::AmountError,
    codes::CodeError,
    contract::ContractError,
    definition::DefinitionError,
    descriptors::DescriptorError,
    keystore::{KeystoreError, PrivateFileError},
    message::MessageError,
    mnemonic::MnemonicError,
    payment_text::{AddressError, PaymentTextError},
    psbt::{self, PsbtError},
    wallet::{BuildError, WalletError},
    watch_only::WatchOnlyError,
};

/// Every exit code with its meaning, as `exit-codes` prints it.
pub const EXIT_CODES: [(Exit, &str); 13] = [
    (Exit::Ok, "done"),
    (Exit::Internal, "internal or system error"),
    (Exit::Usage, "invalid command line"),
    (Exit::NotFound, "wallet, transaction or address not found"),
    (Exit::Locked, "missing or wrong password"),
    (
        Exit::Refused,
        "refused by a safety rule; the message names the flag that allows it, if any",
    ),
    (Exit::InsufficientFunds, "insufficient funds"),
    (Exit::Unreachable, "explorer not reachable"),
    (
        Exit::Timeout,
        "timed out, or a sweep or contract spend was sent and has left coins: run it again",
    ),
    (
        Exit::Incomplete,
        "not fully signed, or a timestamp is pending",
    ),
    (Exit::InvalidData, "invalid file, address, PSBT or response"),
    (
        Exit::Unsent,
        "a payment is signed and stored, but was not sent: the next sync sends it; do not pay again",
    ),
    (Exit::Interrupted, "interrupted"),
];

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
    /// What the command had warned of, for the JSON document.
    #[serde(skip)]
    pub(crate) warnings: Box<[String]>,
}

impl Failure {
    /// Returns the failure of a command that Ctrl-C has ended.
    pub fn interrupted() -> Self {
        Self::new(Exit::Interrupted, "interrupted", "interrupted")
    }

    /// Makes a failure with its stable code and a sentence for people.
    pub fn new(exit: Exit, code: &str, message: impl fmt::Display) -> Self {
        let message = synod_cli_output::error_text(message)
            .lines()
            .map(synod_wallet_core::text::displayable)
            .collect::<Vec<_>>();
        Self {
            exit,
            code: code.to_owned(),
            message: message.join("\n"),
            hint: None,
            output: None,
            warnings: Box::default(),
        }
    }

    /// Names what has failed, before the message.
    pub(crate) fn about(mut self, subject: &str) -> Self {
        self.message = format!("{subject}: {}", self.message);
        self
    }

    /// As [`Self::new`], with the exit code for a kind of error.
    pub fn of_kind(kind: ErrorKind, code: &str, message: impl fmt::Display) -> Self {
        use ErrorKind as K;
        let exit = match kind {
            K::Usage => Exit::Usage,
            K::InvalidData => Exit::InvalidData,
            K::Refused | K::Conflict | K::Undecided | K::MaybePaid => Exit::Refused,
            K::InsufficientFunds => Exit::InsufficientFunds,
            K::Incomplete => Exit::Incomplete,
            K::Locked => Exit::Locked,
            K::NotFound | K::FileMissing => Exit::NotFound,
            K::Busy | K::ExplorerTimeout => Exit::Timeout,
            K::Unsent => Exit::Unsent,
            K::ExplorerUnreachable => Exit::Unreachable,
            K::Closed | K::Internal => Exit::Internal,
        };
        Self::new(exit, code, message)
    }

    /// Adds output that is printed despite the failure: `--json` data, and text for standard output.
    #[must_use]
    pub fn with_output(mut self, data: serde_json::Value, text: impl Into<String>) -> Self {
        self.output = Some(Box::new((data, text.into())));
        self
    }

    /// Adds warnings that are printed already, and that the JSON document repeats.
    #[must_use]
    pub fn with_warnings(mut self, warnings: Vec<String>) -> Self {
        self.warnings = warnings.into();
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
        Self::of_kind(error.kind(), error.code(), &error)
    }
}

impl From<PrivateFileError> for Failure {
    fn from(error: PrivateFileError) -> Self {
        KeystoreError::from(error).into()
    }
}

impl From<PsbtError> for Failure {
    fn from(error: PsbtError) -> Self {
        let failure = Self::of_kind(error.kind(), error.code(), &error);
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
                let hint = format!("if you are sure: {}", flags.join(" "));
                failure.hint(match flags.contains(&"--allow-repeat") {
                    true => format!("{hint}; a payment with a new --reference needs no override, if the earlier ones have one too"),
                    false => hint,
                })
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
        Self::of_kind(error.kind(), error.code(), &error).maybe_hint(error.hint())
    }
}

impl From<BuildError> for Failure {
    fn from(error: BuildError) -> Self {
        let failure = Self::of_kind(error.kind(), error.code(), &error);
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
            BuildError::Dust(_) if synod_wallet_core::amount::Ticker::current().is_some() => {
                failure.hint("the limit is 294 to 546 sat, by address type")
            }
            BuildError::Dust(_) => failure.hint(
                "the limit is 294 to 546 sat, by address type; a number without a unit is in satoshis",
            ),
            BuildError::AmbiguousReference(_) => failure.hint(
                "`synod-wallet(hot) payout add --payees FILE --reference-column TITLE --request-id ID` queues a file with several invoices of one payee",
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

impl From<WalletError> for Failure {
    fn from(error: WalletError) -> Self {
        let failure = Self::of_kind(error.kind(), error.code(), &error);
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
        Self::of_kind(error.kind(), error.code(), &error).maybe_hint(error.hint())
    }
}

impl From<ContractError> for Failure {
    fn from(error: ContractError) -> Self {
        Self::of_kind(error.kind(), error.code(), &error).maybe_hint(error.hint())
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
        Self::of_kind(error.kind(), error.code(), &error)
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
        let numbers: Vec<u8> = EXIT_CODES.iter().map(|(exit, _)| exit.number()).collect();
        assert_eq!(numbers, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 130]);
    }

    #[test]
    fn messages_lose_terminal_escapes_but_keep_their_lines() {
        let failure = Failure::new(Exit::Internal, "x", "a\u{1b}[2Jb\nc");
        assert_eq!(failure.message(), "a[2Jb\nc");
    }
}
