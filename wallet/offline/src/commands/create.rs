//! `create NAME`: a wallet from new or existing seed words, or a watch-only wallet.

mod public;

use std::path::{Path, PathBuf};

use clap::{Args, builder::PossibleValuesParser};
use serde_json::json;
use synod_wallet_core::{
    keys::ScriptKind,
    keystore::{KdfParams, Keystore, NewKeystore},
    mnemonic::{MnemonicError, SeedWords, WordCount},
};
use zeroize::Zeroizing;

pub use self::public::{
    CreatedPublicWallet, PublicArgs, add_signers, create_public, public_output, shared_definition,
};
use super::Session;
use crate::{
    exit::{Exit, Failure},
    hints::quote,
    home::WalletName,
    io::{is_interactive, read_text},
    output::Output,
    password::{from_file, prompt},
    secret_prompt,
};

/// Longest text that seed words are read from, in bytes.
const MAX_SEED_BYTES: usize = 4096;

/// What a wallet that was recovered from seed words lacks.
pub const NOT_IN_SEED: &str = "Seed words restore coins and stake. They do not restore contracts, shared wallets, labels, frozen coins or request ids; a backup file does.";

/// Options of `create`.
#[derive(Debug, Clone, Args)]
pub struct CreateArgs {
    /// Name of the new wallet: a-z, 0-9, - and _
    pub name: String,
    /// Address type [default: wpkh, or wsh for multisig]
    #[arg(long = "type", value_name = "TYPE", value_parser = PossibleValuesParser::new(["wpkh", "tr", "sh-wpkh", "pkh", "wsh", "sh-wsh"]))]
    pub kind: Option<String>,
    /// Account number of the derivation path [default: 0]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(..1 << 31))]
    pub account: Option<u32>,
    /// Number of new seed words: 12 or 24
    #[arg(long, value_name = "COUNT", default_value = "12", value_parser = PossibleValuesParser::new(["12", "24"]), conflicts_with = "recover")]
    pub words: String,
    /// Recover from existing seed words, entered at a prompt or read from --seed-file
    #[arg(long)]
    pub recover: bool,
    /// File with the seed words to recover from, - for standard input
    // Clap waives `requires` when the required option conflicts with another, so this one repeats those conflicts.
    #[arg(long, value_name = "FILE", requires = "recover", conflicts_with_all = ["words", "watch_only"])]
    pub seed_file: Option<String>,
    /// The BIP39 passphrase of the seed words, if they have one.
    #[command(flatten)]
    pub passphrase: PassphraseArgs,
    /// What a wallet without keys is made of.
    #[command(flatten)]
    pub public: PublicArgs,
    /// Height before which the wallet has no coins
    #[arg(long, value_name = "HEIGHT", default_value_t = 0)]
    pub birthday: u32,
}

impl CreateArgs {
    /// Returns the options that read the same seed words and BIP39 passphrase again, each after a space.
    pub fn seed_options(&self) -> String {
        let mut options = String::from(" --recover");
        // A pipe cannot be read twice: without the option the words are prompted for.
        if let Some(file) = self.seed_file.as_ref().filter(|it| Path::new(it).is_file()) {
            options.push_str(&format!(" --seed-file {}", quote(file)));
        }
        let passphrase = &self.passphrase;
        match &passphrase.bip39_passphrase_file {
            Some(file) if file.is_file() => {
                let file = quote(&file.to_string_lossy());
                options.push_str(&format!(" --bip39-passphrase-file {file}"));
            }
            None if !passphrase.bip39_passphrase && passphrase.bip39_passphrase_fd.is_none() => {}
            _ => options.push_str(" --bip39-passphrase"),
        }
        options
    }

    /// Returns the requested address type.
    ///
    /// # Errors
    /// Never for what the command line lets through.
    pub fn script_kind(&self) -> Result<Option<ScriptKind>, Failure> {
        let kind = self.kind.as_deref().map(str::parse).transpose();
        kind.map_err(|e| Failure::new(Exit::Usage, "script-kind", e))
    }
}

/// Where BIP39's passphrase comes from, the "25th word" of some wallets; never from the command line's values.
#[derive(Debug, Clone, Default, Args)]
#[group(id = "bip39", multiple = false)]
pub struct PassphraseArgs {
    /// Prompt for a BIP39 passphrase
    #[arg(long)]
    pub bip39_passphrase: bool,
    /// Read the BIP39 passphrase from the first line of this file
    #[arg(long, value_name = "FILE")]
    pub bip39_passphrase_file: Option<PathBuf>,
    /// Read the BIP39 passphrase from the first line of this open file descriptor
    #[arg(long, value_name = "N")]
    pub bip39_passphrase_fd: Option<u32>,
}

impl PassphraseArgs {
    fn read(&self) -> Result<Option<Zeroizing<String>>, Failure> {
        if let Some(fd) = self.bip39_passphrase_fd {
            return from_file(&PathBuf::from(format!("/dev/fd/{fd}"))).map(Some);
        }
        if let Some(file) = &self.bip39_passphrase_file {
            return from_file(file).map(Some);
        }
        if !self.bip39_passphrase {
            return Ok(None);
        }
        // Correctness: every passphrase is valid and leads to a wallet, a mistyped one to an empty one.
        let passphrase = ask("BIP39 passphrase: ")?;
        if *ask("Repeat to confirm: ")? == *passphrase {
            return Ok(Some(passphrase));
        }
        let message = "the two BIP39 passphrases differ";
        Err(Failure::new(Exit::Locked, "passphrases-differ", message))
    }
}

/// Correctness: every passphrase leads to a wallet, so one that is not as the user sees it is noticed only in a recovery.
fn with_passphrase(
    words: SeedWords,
    passphrase: Zeroizing<String>,
    is_recovery: bool,
) -> Result<SeedWords, Failure> {
    let passphrase = crate::password::check_new(passphrase)?;
    // A pasted passphrase may have the byte-order mark of its file.
    let passphrase = passphrase.trim_start_matches('\u{feff}');
    if !is_recovery && passphrase.trim() != passphrase {
        let message =
            "the BIP39 passphrase begins or ends with a space, which a copy on paper would lose";
        return Err(
            Failure::new(Exit::InvalidData, "passphrase-space", message).hint("remove the space")
        );
    }
    Ok(words.with_passphrase(passphrase))
}

fn ask(question: &str) -> Result<Zeroizing<String>, Failure> {
    prompt(question).map_err(|failure| match failure.code() {
        "password-needed" => {
            let message = "cannot prompt for the BIP39 passphrase: there is no terminal";
            Failure::new(Exit::Locked, "passphrase-needed", message)
                .hint("use --bip39-passphrase-file FILE")
        }
        _ => failure,
    })
}

/// A wallet that was made.
#[derive(Debug)]
pub struct Created {
    /// The name.
    pub name: WalletName,
    /// The keystore, opened.
    pub keystore: Keystore,
    /// Whether the seed words are new and must be written down.
    pub is_new_seed: bool,
}

/// Runs `create`.
///
/// # Errors
/// When the name is taken, the seed words are wrong, or there is no password.
pub fn run(session: &Session, args: &CreateArgs) -> Result<Output, Failure> {
    if let Some(watched) = create_public(session, args)? {
        return public_output(&watched);
    }
    let created = create_keystore(session, args)?;
    output(&created)
}

/// Makes the keystore.
///
/// # Errors
/// As [`run`].
pub fn create_keystore(session: &Session, args: &CreateArgs) -> Result<Created, Failure> {
    let secrets = Secrets::ask(session, args)?;
    let kind = args.script_kind()?.unwrap_or_default();
    secrets.seal(session, args, kind, args.account.unwrap_or(0))
}

/// What a new wallet is made of, before its kind of addresses and its account are settled.
pub struct Secrets {
    name: WalletName,
    words: SeedWords,
    password: Zeroizing<String>,
}

impl Secrets {
    /// Checks the name, and reads or makes the seed words and the password.
    ///
    /// # Errors
    /// As [`run`].
    pub fn ask(session: &Session, args: &CreateArgs) -> Result<Self, Failure> {
        let name = session.home.free_name(&args.name).map_err(|failure| {
            let is_recovery = args.recover && failure.code() == "wallet-exists";
            failure.maybe_hint(is_recovery.then_some(super::RECOVER_AGAIN))
        })?;
        if args.script_kind()?.is_some_and(ScriptKind::is_shared) {
            let message = "the types wsh and sh-wsh are for multisig wallets";
            return Err(Failure::new(Exit::Usage, "script-kind", message).hint(
                "each signer runs `synod-wallet export key`; then `synod-wallet create NAME --multisig M --key KEY1 --key KEY2` creates the shared wallet",
            ));
        }
        let words = seed_words(session, args)?;
        let words = match args.passphrase.read()? {
            Some(passphrase) => with_passphrase(words, passphrase, args.recover)?,
            None => words,
        };
        let password = session.password.read_new()?;
        Ok(Self {
            name,
            words,
            password,
        })
    }

    /// Returns the seed words.
    pub fn words(&self) -> &SeedWords {
        &self.words
    }

    /// Makes the keystore.
    ///
    /// # Errors
    /// When the name was taken meanwhile or the system refuses.
    pub fn seal(
        self,
        session: &Session,
        args: &CreateArgs,
        kind: ScriptKind,
        account: u32,
    ) -> Result<Created, Failure> {
        session.home.make()?;
        let new = NewKeystore {
            words: self.words,
            kind,
            account,
            birthday: args.birthday,
            kdf: KdfParams::default(),
        };
        let path = session.home.keystore(&self.name);
        let keystore = Keystore::create(&path, &new, &self.password)?;
        Ok(Created {
            name: self.name,
            keystore,
            is_new_seed: !args.recover,
        })
    }
}

/// Returns the output for a new wallet; new seed words are included this once.
///
/// # Errors
/// When the descriptors make no address.
pub fn output(created: &Created) -> Result<Output, Failure> {
    let descriptors = created.keystore.descriptors()?;
    let first = descriptors
        .address_at(synod_wallet_core::bdk_wallet::KeychainKind::External, 0)?
        .to_string();
    let words = created
        .is_new_seed
        .then(|| created.keystore.payload().words());
    let kind: ScriptKind = descriptors.kind();
    let data = json!({
        "name": created.name.as_str(), "type": kind, "network": "regtest",
        "fingerprint": descriptors.fingerprint().to_string(), "first_address": first,
        "external": descriptors.external(), "internal": descriptors.internal(), "seed_words": words,
    });
    let mut text = format!(
        "Wallet '{}' ({kind}) created. First address: {first}",
        created.name.as_str()
    );
    if let Some(words) = words {
        text.push_str("\nSeed words, shown this once; anyone who has them can spend the coins:\n");
        let numbered = words
            .split(' ')
            .enumerate()
            .map(|(n, word)| format!("{:>4}. {word}", n + 1));
        text.push_str(&numbered.collect::<Vec<_>>().join("\n"));
    }
    if created.is_new_seed {
        return Ok(Output::new(data, text));
    }
    let electrum = created.keystore.payload().seed_words()?.electrum_note();
    let output = Output::new(data, format!("{text}\n{NOT_IN_SEED}"));
    Ok(output.with("note", json!(NOT_IN_SEED)).warn_all(electrum))
}

fn seed_words(session: &Session, args: &CreateArgs) -> Result<SeedWords, Failure> {
    if !args.recover {
        let count = if args.words == "24" {
            WordCount::TwentyFour
        } else {
            WordCount::Twelve
        };
        return Ok(SeedWords::generate(count)?);
    }
    let text = match args.seed_file.as_deref() {
        Some("-") if session.password.password_stdin => {
            let message = "cannot read both the password and the seed words from standard input";
            return Err(Failure::new(Exit::Usage, "stdin-twice", message));
        }
        Some(file) => Zeroizing::new(read_text(file, MAX_SEED_BYTES)?),
        None if is_interactive() => {
            // The first 12 of 24 words fail the checksum, not the count.
            let is_partial = |text: &str| {
                let words = text
                    .split_whitespace()
                    .filter(|word| word.contains(char::is_alphabetic));
                // Further words cannot correct a misspelled one.
                words.count() < 24
                    && SeedWords::parse(text)
                        .is_err_and(|it| !matches!(it, MnemonicError::UnknownWord(_)))
            };
            secret_prompt::read("Seed words: ", MAX_SEED_BYTES, is_partial)?
        }
        None => {
            let message = "cannot prompt for the seed words: there is no terminal";
            return Err(Failure::new(Exit::Usage, "seed-needed", message)
                .hint("use --seed-file FILE, or --seed-file - for standard input"));
        }
    };
    Ok(SeedWords::parse(&text)?)
}
