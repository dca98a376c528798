//! `contract key|secret|compile|address|list|export`: the contract commands that need no chain data.

mod compile;

use std::{io::Write as _, path::PathBuf};

use clap::{Args, Subcommand};
use serde_json::json;
use synod_atomic_file::private;
use synod_cli_output::errln;
use synod_wallet_core::{
    contract::{AccountKey, ContractFile, MAX_CONTRACT_FILE_BYTES, Secret},
    descriptors::Descriptors,
};

pub use self::compile::{CompileArgs, ContractSource, add_key, make};
use super::{Session, address, export};
use crate::{
    exit::{Exit, Failure},
    io::read_text,
    output::Output,
};

/// The contract commands that need no chain.
#[derive(Debug, Clone, Subcommand)]
pub enum ContractCommand {
    /// Generate a public key of this wallet for use in a contract
    Key(KeyArgs),
    /// Generate a swap secret, write it to a file and print its SHA256
    Secret(SecretArgs),
    /// Compile a template, a policy or a miniscript into a contract file
    Compile(CompileArgs),
    /// Show a contract's address
    Address(AddressArgs),
    /// List the recorded contracts that this wallet has a key in
    List,
    /// Export the file of a recorded contract
    Export(ExportArgs),
}

/// Options of `contract export`.
#[derive(Debug, Clone, Args)]
pub struct ExportArgs {
    /// The contract's address
    pub address: String,
    /// Where to.
    #[command(flatten)]
    pub to: export::ExportArgs,
}

/// Options of `contract key`.
#[derive(Debug, Clone, Args)]
pub struct KeyArgs {
    /// Return the key at this index instead of a new one
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(..=i64::from(MAX_INDEX)))]
    pub index: Option<u32>,
}

/// Options of `contract secret`.
#[derive(Debug, Clone, Args)]
pub struct SecretArgs {
    /// The file to write; it must not exist
    pub file: PathBuf,
}

/// Options of `contract address`.
#[derive(Debug, Clone, Args)]
pub struct AddressArgs {
    /// The contract file, - for standard input
    pub file: String,
    /// Display it as a QR code
    #[arg(long)]
    pub qr: bool,
}

/// The last index of keys that seed words and public keys both give.
const MAX_INDEX: u32 = (1 << 31) - 1;

/// Runs a contract command.
///
/// # Errors
/// When a file, a key or the contract is refused.
pub fn run(session: &Session, command: &ContractCommand) -> Result<Output, Failure> {
    match command {
        ContractCommand::Key(args) => key(session, args),
        ContractCommand::Secret(args) => secret(session, args),
        ContractCommand::Compile(args) => compile::run(session, args),
        ContractCommand::Address(args) => show_address(session, args),
        ContractCommand::List => list(session),
        ContractCommand::Export(args) => export_file(session, args),
    }
}

/// Reads a contract file.
///
/// # Errors
/// When it is missing, too long, or no contract file.
pub fn read_contract(file: &str) -> Result<ContractFile, Failure> {
    let text = read_text(file, MAX_CONTRACT_FILE_BYTES)?;
    Ok(ContractFile::parse(&text)?)
}

/// Reads a contract file, and records it in the wallets that have one of its keys.
///
/// # Errors
/// When it is missing, too long, or no contract file.
pub fn open_contract(session: &Session, file: &str) -> Result<ContractFile, Failure> {
    let file = read_contract(file)?;
    for warning in record(session, &file) {
        errln!("warning: {warning}");
    }
    Ok(file)
}

/// Records a contract in the wallets of the directory and of the local network that have one of its keys. Returns warnings.
fn record(session: &Session, file: &ContractFile) -> Vec<String> {
    let mut warnings = session.home.record_contract(file);
    warnings.extend(session.neighbors.iter().filter_map(|other| {
        let public = other.public_wallet().ok()?;
        other
            .home
            .record_in(&public.name, &public.descriptors, file)
    }));
    warnings
}

fn list(session: &Session) -> Result<Output, Failure> {
    let contracts = session.home.contracts(&session.public_wallet()?.name)?;
    let lines = contracts.iter().map(|file| {
        let (address, template) = (file["address"].as_str(), file["template"].as_str());
        format!(
            "{}  {}",
            address.unwrap_or_default(),
            template.unwrap_or("contract")
        )
    });
    let text = lines.collect::<Vec<_>>().join("\n");
    Ok(Output::new(contracts, text))
}

fn export_file(session: &Session, args: &ExportArgs) -> Result<Output, Failure> {
    let (name, address) = (
        session.public_wallet()?.name,
        address::parse_address(&args.address)?,
    );
    let mut contracts = session.home.contracts(&name)?.into_iter();
    let found = contracts.find(|file| file["address"] == address.to_string());
    let file = found.ok_or_else(|| {
        let message = format!("wallet '{}' has no contract at {address}", name.as_str());
        Failure::new(Exit::NotFound, "contract-not-found", message)
            .hint("`synod-wallet contract list` shows its contracts")
    })?;
    let text = format!("{file:#}");
    export::write(file, text, &args.to)
}

/// Reads a secret from its file.
///
/// # Errors
/// When it is missing or holds no secret.
pub fn read_secret(file: &str) -> Result<Secret, Failure> {
    use synod_wallet_core::contract::MAX_SECRET_FILE_BYTES;
    let bytes = crate::io::read_input(file, MAX_SECRET_FILE_BYTES)?;
    Ok(Secret::read(&zeroize::Zeroizing::new(bytes))?)
}

/// Returns the wallet's account, to find its keys in contracts.
///
/// # Errors
/// When the wallet has several signers.
pub fn account(session: &Session) -> Result<AccountKey, Failure> {
    account_of(&session.public_wallet()?.descriptors)
}

/// Returns the account of a wallet's descriptors, to find its keys in contracts.
///
/// # Errors
/// When the wallet has several signers.
pub fn account_of(descriptors: &Descriptors) -> Result<AccountKey, Failure> {
    AccountKey::of(descriptors).ok_or_else(|| {
        let message = "a multisig wallet cannot provide keys for contracts";
        Failure::new(Exit::Refused, "contract-wallet", message)
    })
}

fn key(session: &Session, args: &KeyArgs) -> Result<Output, Failure> {
    let (key, index) = give_key(&account(session)?, args.index)?;
    Ok(Output::new(json!({"key": key, "index": index}), key))
}

/// Returns a public key of an account for contracts, a new one unless its index is given, and its index.
///
/// # Errors
/// When the index is 2^31 or more, or the system gives no random bytes.
pub fn give_key(account: &AccountKey, index: Option<u32>) -> Result<(String, u32), Failure> {
    // A wallet that comes back from its seed words does not know which numbers it gave out: any new one will do, since
    // the key carries it along.
    let index = match index {
        Some(index) => index,
        None => random_index()?,
    };
    let key = account.contract_key(index)?;
    // In a shell ' begins a quotation.
    Ok((key.to_string().replace('\'', "h"), index))
}

fn random_index() -> Result<u32, Failure> {
    let bytes = Secret::random()?.sha256();
    let bytes: &[u8] = bytes.as_ref();
    let number = bytes
        .iter()
        .take(4)
        .fold(0, |sum, byte| sum << 8 | u32::from(*byte));
    Ok(number & MAX_INDEX)
}

fn secret(session: &Session, args: &SecretArgs) -> Result<Output, Failure> {
    let secret = session.home.new_secret(None)?;
    let path = args.file.display();
    // Security: readable for its owner only, from the first byte on.
    let file = private::options()
        .write(true)
        .create_new(true)
        .open(&args.file);
    let written = file.and_then(|mut file| {
        file.write_all(secret.to_hex().as_bytes())?;
        file.write_all(b"\n")?;
        file.sync_all()
    });
    if written.is_err() {
        session.home.unpublished().forget([&secret]);
    }
    written.map_err(|error| match error.kind() {
        std::io::ErrorKind::AlreadyExists => Failure::new(
            Exit::Refused,
            "file-exists",
            format!("{path} already exists"),
        )
        .hint("choose another file: the secret in this one may still be needed"),
        _ => Failure::new(Exit::Internal, "file-io", format!("{path}: {error}")),
    })?;
    let hash = secret.sha256().to_string();
    Ok(Output::new(
        json!({"sha256": hash, "file": args.file}),
        hash,
    ))
}

fn show_address(session: &Session, args: &AddressArgs) -> Result<Output, Failure> {
    let address = open_contract(session, &args.file)?
        .contract
        .address()
        .to_string();
    if args.qr {
        return address::qr(&address::QrArgs { address });
    }
    Ok(Output::new(json!({"address": address}), address))
}
