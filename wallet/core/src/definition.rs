//! Import of wallets from other programs: descriptors, extended public keys and export files.
//!
//! The format is detected from the content, never from the file name. Descriptors are found anywhere in plain text or JSON.
//! The result is one account or one multisig wallet. A field that changes addresses is applied or refused, never ignored.

mod accounts;
mod bsms;
mod caravan;
mod electrum;
mod export;
mod key;
mod scan;
mod setup;
mod shared;
mod signer;
#[cfg(test)]
mod tests;

use serde_json::Value;

use crate::{
    descriptors::{DescriptorError, Descriptors},
    extended_key::main_network_note,
    keys::ScriptKind,
    mnemonic::SeedWords,
    text::{decode, json_text},
    watch_only::{WatchOnly, WatchOnlyError},
};
use accounts::{Accounts, describe};
pub use signer::read_signer;

/// Longest definition that is read, in bytes; wallet files of other programs hold their history too.
pub const MAX_DEFINITION_BYTES: usize = 16 * 1024 * 1024;

/// Prefixes of wallet files that only their own program can read.
const CLOSED: [(&str, &str); 6] = [
    // Base64 of "BIE1" and its like.
    ("QklFM", "an encrypted Electrum wallet file"),
    ("SPRW1", "a Sparrow wallet file"),
    ("H:2,", "a Sparrow wallet file"),
    ("SQLite format 3", "a Bitcoin Core wallet file"),
    ("UR:", "a UR-encoded QR code"),
    ("ur:", "a UR-encoded QR code"),
];

/// Why no wallet was made of a definition.
#[derive(Debug, thiserror::Error)]
pub enum DefinitionError {
    /// Nothing is in it.
    #[error("the wallet definition is empty")]
    Empty,
    /// It is not text.
    #[error(transparent)]
    NotText(#[from] synod_input::NotText),
    /// Nothing that is known is in it.
    #[error("unrecognized wallet definition: no descriptor or extended public key found")]
    Unknown,
    /// Seed words or a keystore, which hold the keys.
    #[error("the input contains {0}; a watch-only wallet accepts only public keys")]
    Keys(&'static str),
    /// A file that only the program that wrote it can read.
    #[error("cannot import {0}")]
    Closed(&'static str),
    /// A file of a known program that describes a wallet which this one cannot be.
    #[error("cannot import this {format}: {reason}")]
    Unsupported {
        /// The kind of file.
        format: &'static str,
        /// What is not supported.
        reason: String,
    },
    /// Too many signers of a shared wallet could not find their keys in its PSBTs.
    #[error(
        "cannot import this {format}: the master fingerprint or derivation path of key {key}... is missing or does not \
         match it, so the signers could not spend"
    )]
    Origin {
        /// The kind of file.
        format: &'static str,
        /// The first characters of the key.
        key: String,
    },
    /// An extended public key that was not copied whole or right.
    #[error("the extended public key '{0}...' {1}")]
    Key(String, String),
    /// A definition names its wallet's first address, and it is another.
    #[error("first address mismatch: the file says {0}, but its keys derive {1}")]
    FirstAddress(String, String),
    /// More than one account fits.
    #[error("the wallet definition has {0} accounts of type {1}")]
    Several(usize, ScriptKind),
    /// No account matches the requested one.
    #[error("account not found; the wallet definition has only {0}")]
    Missing(String),
    /// A device's export lacks the key for this kind of multisig wallet, whose BIP48 script type is the number.
    #[error("the signer's export has no multisig account of type {0} (m/48h/1h/ACCOUNTh/{1}h)")]
    NoSigner(ScriptKind, u32),
    /// An own file that is damaged, or of another version or network.
    #[error(transparent)]
    WatchOnly(#[from] WatchOnlyError),
    /// Descriptors that are wrong or not supported.
    #[error(transparent)]
    Descriptor(#[from] DescriptorError),
}

impl DefinitionError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Empty | Self::NotText(_) | Self::Unknown => "definition-unknown",
            Self::Keys(_) => "definition-keys",
            Self::Closed(_) => "definition-closed",
            Self::Unsupported { .. } => DescriptorError::Kind.code(),
            Self::Origin { .. } => "definition-origin",
            Self::Key(..) => "descriptor-malformed",
            Self::FirstAddress(..) => "first-address",
            Self::Several(..) => "definition-ambiguous",
            Self::Missing(_) | Self::NoSigner(..) => "definition-no-account",
            Self::WatchOnly(e) => e.code(),
            Self::Descriptor(e) => e.code(),
        }
    }

    /// Returns what the user can do about it.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::Empty => Some("export it again: the other program may have failed"),
            Self::Unknown => Some(
                "export the output descriptor, or the extended public key (xpub), of the other wallet",
            ),
            Self::Keys(_) => Some("use create --recover for seed words, or restore for a backup"),
            Self::Closed(_) => {
                Some("export the output descriptor or the extended public key from that program")
            }
            Self::NotText(_) | Self::Unsupported { .. } => None,
            Self::Origin { .. } => Some(
                "export the wallet's output descriptor, or add each signer's derivation path to the file",
            ),
            Self::Key(..) => Some("copy it again in full"),
            Self::FirstAddress(..) => {
                Some("do not use it: a key or the number of signatures was changed")
            }
            Self::Several(..) => {
                Some("select one with --account N, or remove the others from the file")
            }
            Self::Missing(_) => Some("see --type and --account"),
            Self::NoSigner(..) => Some(
                "export that account from the device, choose a type that it has, or give a key as [FINGERPRINT/PATH]KEY",
            ),
            Self::WatchOnly(WatchOnlyError::Descriptor(e)) | Self::Descriptor(e) => e.hint(),
            Self::WatchOnly(_) => None,
        }
    }
}

/// Which account is wanted where a definition has several.
#[derive(Debug, Clone, Copy, Default)]
pub struct AccountFilter {
    /// The kind of addresses.
    pub kind: Option<ScriptKind>,
    /// The account number (BIP44).
    pub account: Option<u32>,
}

impl AccountFilter {
    /// Returns whether a wallet is the wanted one. Each signer numbers its own accounts, so one signer's number is enough.
    fn matches(self, descriptors: &Descriptors) -> bool {
        let has_account = |number| {
            descriptors
                .signers()
                .iter()
                .any(|it| it.account() == number)
        };
        self.kind.is_none_or(|kind| kind == descriptors.kind())
            && self.account.is_none_or(has_account)
    }
}

/// The account that a definition is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Definition {
    /// Its descriptors.
    pub descriptors: Descriptors,
    /// The height before which it has no coins.
    pub birthday: u32,
    /// The gap limit that reaches all addresses that the file says may be in use.
    pub gap_limit: Option<u32>,
    /// What the user should know of how it was read.
    pub notes: Vec<String>,
}

impl Definition {
    /// Reads a definition.
    ///
    /// # Errors
    /// See [`DefinitionError`].
    pub fn read(bytes: &[u8], wanted: AccountFilter) -> Result<Self, DefinitionError> {
        if bytes.starts_with(b"SYNDWLT") {
            return Err(DefinitionError::Keys("the keys of a Synod wallet"));
        }
        if bytes.starts_with(b"SYNDBAK") {
            return Err(DefinitionError::Keys("the contents of a Synod backup"));
        }
        let text = decode(bytes).map_err(|error| {
            let closed = CLOSED
                .iter()
                .find(|(start, _)| bytes.starts_with(start.as_bytes()));
            closed.map_or(error.into(), |(_, what)| DefinitionError::Closed(what))
        })?;
        let text = text.trim();
        if text.is_empty() {
            return Err(DefinitionError::Empty);
        }
        let mut read = Self::of_text(text, wanted)?;
        read.notes.extend(main_network_note(text));
        Ok(read)
    }

    fn of_text(text: &str, wanted: AccountFilter) -> Result<Self, DefinitionError> {
        let document = document(text);
        if let Some(own) = document.as_ref().and_then(own_file) {
            return Self::of_own_file(own, wanted);
        }
        let record = bsms::Record::parse(text)?;
        let template = record.as_ref().and_then(|it| it.template.as_deref());
        let mut accounts = Accounts::default();
        match &document {
            Some(document) => export::read(document, &mut accounts)?,
            None => setup::read_text(template.unwrap_or(text), &mut accounts)?,
        }
        accounts.drop_signers();
        accounts.drop_master_keys();
        if let Some(refusal) = accounts.take_refusal() {
            return Err(refusal);
        }
        if accounts.is_empty() {
            return Err(unrecognized_text_error(text, &accounts));
        }
        let shared = accounts.take_shared(wanted)?;
        let (gap_limit, mut notes) = (accounts.gap_limit(), accounts.take_notes());
        let descriptors = match shared {
            Some(descriptors) => {
                notes.extend(origin_notes(&descriptors));
                descriptors
            }
            None => {
                let (account, more) = accounts.choose(wanted)?;
                notes.extend(more);
                account.descriptors()?
            }
        };
        if let Some(record) = record {
            record.check(&descriptors)?;
        }
        Ok(Self {
            descriptors,
            birthday: 0,
            gap_limit,
            notes,
        })
    }

    fn of_own_file(file: &Value, wanted: AccountFilter) -> Result<Self, DefinitionError> {
        let file = WatchOnly::parse(&file.to_string())?;
        let descriptors = file.descriptors()?;
        if !wanted.matches(&descriptors) {
            return Err(DefinitionError::Missing(describe(&descriptors)));
        }
        Ok(Self {
            descriptors,
            birthday: file.birthday(),
            gap_limit: file.gap_limit(),
            notes: Vec::new(),
        })
    }
}

/// Returns a warning for each signer of a shared wallet whose key has no origin.
pub fn origin_notes(descriptors: &Descriptors) -> impl Iterator<Item = String> {
    let unknown = descriptors.signers().iter().filter(|it| !it.has_origin());
    unknown.map(|signer| {
        format!(
            "the key {signer} has no key origin, so its signer may not recognize it in a PSBT; export it with its fingerprint and path"
        )
    })
}

/// Reads the JSON document that the text is, or begins with: Electrum puts later changes behind it.
fn document(text: &str) -> Option<Value> {
    let is_document = text.starts_with(['{', '[']);
    let mut documents = serde_json::Deserializer::from_str(text).into_iter::<Value>();
    let first = documents.next().filter(|_| is_document)?.ok()?;
    let rest = text[documents.byte_offset()..].trim_start();
    (rest.is_empty() || rest.starts_with(',')).then_some(first)
}

/// Finds the file that `export watch-only` writes, also where `--json` put it into an envelope.
fn own_file(document: &Value) -> Option<&Value> {
    let inner = document.get("data").unwrap_or(document);
    let is_own = inner.get("format").and_then(Value::as_str) == Some(crate::watch_only::FORMAT);
    is_own.then_some(inner)
}

/// Returns the error that describes a text without any account.
fn unrecognized_text_error(text: &str, accounts: &Accounts) -> DefinitionError {
    let closed = CLOSED.iter().find(|(start, _)| text.starts_with(start));
    if let Some((_, what)) = closed {
        return DefinitionError::Closed(what);
    }
    if accounts.has_skipped() {
        return DefinitionError::Unsupported {
            format: "Bitcoin Core descriptor list",
            reason: "none of its descriptors has keys that end in /0/* or /1/*".to_owned(),
        };
    }
    if accounts.has_unsupported() {
        return DescriptorError::Kind.into();
    }
    if scan::has_private_key(text) {
        return DescriptorError::PrivateKey.into();
    }
    if json_text(text, "seed_words").is_some() || SeedWords::parse(text).is_ok() {
        return DefinitionError::Keys("seed words");
    }
    DefinitionError::Unknown
}
