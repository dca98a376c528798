//! Creating wallets without keys: watch-only and multisig.

use std::path::Path;

use clap::Args;
use serde_json::{Value, json};
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    contract::ContractError,
    definition::{
        AccountFilter, Definition, DefinitionError, MAX_DEFINITION_BYTES, origin_notes, read_signer,
    },
    descriptors::{Descriptors, SignerKey},
    extended_key::main_network_note,
    keys::ScriptKind,
    keystore::create_private_file,
    text::{counted, decode},
    watch_only::WatchOnly,
};

use super::CreateArgs;
use crate::{
    commands::Session,
    exit::{Exit, Failure},
    home::WalletName,
    io::read_input,
    output::Output,
};

/// The options that a multisig wallet does not take. Each of its own names them, because clap waives `requires` when the
/// required option conflicts with another.
const NOT_SHARED: [&str; 6] = [
    "recover",
    "seed_file",
    "words",
    "bip39",
    "watch_only",
    "account",
];

/// What a wallet without keys is made of.
#[derive(Debug, Clone, Default, Args)]
pub struct PublicArgs {
    /// Create a watch-only wallet from a file, descriptor or extended public key: the output of `export`, or an export of
    /// Bitcoin Core, Sparrow, Specter, Coldcard, Electrum, BlueWallet, Caravan or Liana
    #[arg(long, value_name = "FILE|DESCRIPTOR|KEY", conflicts_with_all = ["recover", "words", "bip39"])]
    pub watch_only: Option<String>,
    /// Allow a timelock that consensus reads as a shorter one, to import an existing wallet
    #[arg(long, requires = "watch_only")]
    pub allow_weak_timelock: bool,
    /// Create a multisig wallet that requires M signatures, such as 2 or 2-of-3
    #[arg(long, value_name = "M", value_parser = parse_threshold, requires = "key", conflicts_with_all = NOT_SHARED)]
    pub multisig: Option<(usize, Option<usize>)>,
    /// A signer's key, repeated for each signer: the output of `export key`, or [FINGERPRINT/PATH]KEY
    #[arg(long, value_name = "FILE|KEY", requires = "multisig", conflicts_with_all = NOT_SHARED)]
    pub key: Vec<String>,
    /// The keys after the first in `--key *.key`. If the option took several values, it would take a name that follows it.
    #[arg(index = 2, value_name = "KEY", requires = "key", conflicts_with_all = NOT_SHARED, hide = true, value_hint = clap::ValueHint::FilePath)]
    more_keys: Vec<String>,
}

/// Parses `M` or `M-of-N`.
fn parse_threshold(text: &str) -> Result<(usize, Option<usize>), &'static str> {
    let number = |text: &str| {
        text.parse()
            .map_err(|_| "expected M or M-of-N, such as 2-of-3")
    };
    match ["-of-", "of", "/"]
        .iter()
        .find_map(|it| text.split_once(it))
    {
        Some((required, signers)) => Ok((number(required)?, Some(number(signers)?))),
        None => Ok((number(text)?, None)),
    }
}

/// A wallet without keys that was made.
#[derive(Debug)]
pub struct CreatedPublicWallet {
    /// The name.
    pub name: WalletName,
    /// The descriptors.
    pub descriptors: Descriptors,
    /// The height before which it has no coins.
    pub birthday: u32,
    /// The gap limit that its file asks for.
    pub gap_limit: Option<u32>,
    notes: Vec<String>,
}

/// Makes a wallet without keys, if one is requested.
///
/// # Errors
/// When the name is taken, or a definition or key is wrong.
pub fn create_public(
    session: &Session,
    args: &CreateArgs,
) -> Result<Option<CreatedPublicWallet>, Failure> {
    if args.public.watch_only.is_none() && args.public.multisig.is_none() {
        return Ok(None);
    }
    let name = session.home.free_name(&args.name)?;
    let definition = match (&args.public.watch_only, args.public.multisig) {
        (Some(source), _) => {
            let wanted = AccountFilter {
                kind: args.script_kind()?,
                account: args.account,
            };
            Definition::read(&definition_bytes(source)?, wanted)?
        }
        (None, required) => shared(args, required.unwrap_or_default())?,
    };
    let misread = definition.descriptors.misread_delay();
    if let Some(reason) = misread.filter(|_| !args.public.allow_weak_timelock) {
        return Err(ContractError::WeakTimelock(reason).into());
    }
    let birthday = if args.birthday > 0 {
        args.birthday
    } else {
        definition.birthday
    };
    let file = json!(WatchOnly::new(&definition.descriptors, birthday));
    session.home.make()?;
    let path = session.home.watch_only(&name);
    create_private_file(&path, format!("{file:#}\n").as_bytes())?;
    Ok(Some(CreatedPublicWallet {
        name,
        descriptors: definition.descriptors,
        birthday,
        gap_limit: definition.gap_limit,
        notes: definition.notes,
    }))
}

/// Makes a shared wallet's descriptors of its signers' keys.
fn shared(
    args: &CreateArgs,
    (required, signers): (usize, Option<usize>),
) -> Result<Definition, Failure> {
    let sources = args.public.key.iter().chain(&args.public.more_keys);
    let given = sources.clone().count();
    if let Some(signers) = signers.filter(|it| *it != given) {
        let message =
            format!("{required}-of-{signers} needs {signers} keys, but --key has {given}");
        return Err(Failure::new(Exit::Usage, "usage", message));
    }
    let keys = sources.map(|source| definition_bytes(source));
    shared_definition(args.script_kind()?, required, keys)
}

/// Makes the descriptors of a wallet of which `required` signers have to sign, of each one's key as
/// [`read_signer`] reads it.
///
/// # Errors
/// When no such wallet can be of that kind, the numbers are out of range, or a key is wrong.
pub fn shared_definition(
    kind: Option<ScriptKind>,
    required: usize,
    keys: impl Iterator<Item = Result<Vec<u8>, Failure>>,
) -> Result<Definition, Failure> {
    let kind = kind.unwrap_or(ScriptKind::Wsh);
    if !matches!(kind, ScriptKind::Wsh | ScriptKind::ShWsh | ScriptKind::Tr) {
        let message = format!("a multisig wallet cannot be of type {kind}");
        return Err(
            Failure::new(Exit::Usage, "script-kind", message).hint("use --type wsh, sh-wsh or tr")
        );
    }
    let (mut signers, mut notes) = (Vec::new(), Vec::new());
    for key in keys {
        let key = key?;
        let signer = read_signer(&key, kind)?;
        let foreign = decode(&key).ok().and_then(|text| main_network_note(&text));
        if let Some(note) = foreign.filter(|note| !notes.contains(note)) {
            notes.push(note);
        }
        signers.push(signer);
    }
    let descriptors = Descriptors::of_signers(kind, required, &signers)?;
    notes.extend(origin_notes(&descriptors));
    Ok(Definition {
        descriptors,
        birthday: 0,
        gap_limit: None,
        notes,
    })
}

/// Returns the output for a new wallet without keys.
///
/// # Errors
/// When the descriptors make no address.
pub fn public_output(watched: &CreatedPublicWallet) -> Result<Output, Failure> {
    let (name, descriptors) = (watched.name.as_str(), &watched.descriptors);
    let first = descriptors
        .address_at(KeychainKind::External, 0)?
        .to_string();
    let mut data = json!({
        "name": name, "type": descriptors.kind(), "network": "regtest", "watch_only": true,
        "fingerprint": descriptors.fingerprint().to_string(), "first_address": first,
        "external": descriptors.external(), "internal": descriptors.internal(),
    });
    add_signers(&mut data, descriptors);
    let text = match descriptors.multisig() {
        None => format!("Watch-only wallet '{name}' created. First address: {first}"),
        Some(multisig) => format!(
            "Wallet '{name}' created; {}.\nFirst address: {first}\nChecksum:      {}\nEvery signer's wallet must show the same address and checksum. Keep a backup or its descriptors: seed words alone do not restore this wallet.",
            if descriptors.is_policy() {
                format!(
                    "it has a miniscript policy of {}",
                    counted(multisig.signers, "signer")
                )
            } else {
                format!("{multisig} signers have to sign")
            },
            descriptors.checksum()
        ),
    };
    Ok(Output::new(data, text).warn_all(watched.notes.iter().cloned()))
}

/// Adds what is to be known of a wallet with several signers; nothing for others.
pub fn add_signers(data: &mut Value, descriptors: &Descriptors) {
    let Some(multisig) = descriptors.multisig() else {
        return;
    };
    let signers = descriptors.signers().iter().map(SignerKey::to_string);
    data["multisig"] = json!(multisig);
    data["signers"] = signers.collect();
    data["checksum"] = json!(descriptors.checksum());
}

/// Reads the file of that name; where there is none, the text may be the definition itself.
fn definition_bytes(source: &str) -> Result<Vec<u8>, Failure> {
    let read = read_input(source, MAX_DEFINITION_BYTES);
    if read.is_ok() || Path::new(source).exists() {
        return read;
    }
    // A path is likelier than a definition that nothing can be made of.
    //
    // Security: private keys and seed words are recognized here, so that no message repeats them as a path.
    match Definition::read(source.as_bytes(), AccountFilter::default()) {
        Err(DefinitionError::Unknown | DefinitionError::Empty) => read,
        _ => Ok(source.as_bytes().to_vec()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_with_parentheses_is_a_path() {
        let directory = tempfile::tempdir().expect("temporary directory");
        let folder = directory.path().join("My files (2)");
        std::fs::create_dir(&folder).expect("folder");
        let path = folder.join("wallet.json");
        let path = path.to_str().expect("text");
        let missing = definition_bytes(path).expect_err("not there yet");
        assert_eq!(missing.code(), "file-not-found");
        std::fs::write(path, "{}").expect("file");
        assert_eq!(definition_bytes(path), Ok(b"{}".to_vec()));
        let text = "wpkh(tpub/<0;1>/*)";
        assert_eq!(definition_bytes(text), Ok(text.as_bytes().to_vec()));
        // A secret is no path either: it is refused later, without being repeated.
        for secret in [
            "tprv8ZgxMBicQKsPd9TeAdPADNnSyH9SSUUbTVeFszDE23Ki6TBB5nCefAdHkK8Fm3qMQR6sHwA56zqRmKmxnHk37JkiFzvncDqoKmPWubu7hDF",
            "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA",
            &("abandon ".repeat(11) + "about"),
        ] {
            assert!(definition_bytes(secret).is_ok());
        }
    }
}
