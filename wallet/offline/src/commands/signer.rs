//! `signer list|export`, and `address show` on a device.

use clap::{Args, Subcommand, builder::PossibleValuesParser};
use serde_json::json;
use synod_wallet_core::{
    bitcoin::{Address, address::NetworkUnchecked, bip32::Fingerprint},
    descriptors::Descriptors,
    message::check_or_find_position,
    psbt::KeychainPosition,
    text::displayable,
};

use super::{
    Session,
    address::{MAX_DERIVED, parse_address},
    export::{self, ExportArgs},
};
use crate::{
    exit::{Exit, Failure},
    output::{Output, table},
    signer::{self, Device},
};

/// The commands for hardware signers.
#[derive(Debug, Clone, Subcommand)]
pub enum SignerCommand {
    /// List the connected hardware signers
    List,
    /// Export a device's public descriptors for `create --watch-only`
    Export(DeviceArgs),
}

/// Options of `signer export`.
#[derive(Debug, Clone, Args)]
pub struct DeviceArgs {
    /// The device's master key fingerprint
    #[arg(value_name = "FINGERPRINT", value_parser = crate::cli::parse_fingerprint)]
    pub signer: Fingerprint,
    /// Address type
    #[arg(long = "type", value_name = "TYPE", default_value = "wpkh", value_parser = PossibleValuesParser::new(["wpkh", "tr", "sh-wpkh", "pkh"]))]
    pub kind: String,
    /// Account number of the derivation path
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(..1 << 31))]
    pub account: u32,
    /// Where to.
    #[command(flatten)]
    pub to: ExportArgs,
}

/// Options of `address show`.
#[derive(Debug, Clone, Args)]
pub struct ShowArgs {
    /// An address of this wallet
    pub address: String,
    /// The device's master key fingerprint [default: that of this wallet's keys]
    #[arg(long, value_name = "FINGERPRINT", value_parser = crate::cli::parse_fingerprint)]
    pub signer: Option<Fingerprint>,
    /// Number of indices to search for the address in each keychain
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_DERIVED)))]
    pub limit: u32,
}

/// Runs a signer command.
///
/// # Errors
/// When HWI is not installed or fails.
pub fn run(command: &SignerCommand) -> Result<Output, Failure> {
    match command {
        SignerCommand::List => list(),
        SignerCommand::Export(args) => export(args),
    }
}

fn export(args: &DeviceArgs) -> Result<Output, Failure> {
    let accounts = signer::accounts(args.signer, args.account)?;
    let mut accounts = accounts.iter();
    let found = accounts.find(|it| it.kind().to_string() == args.kind);
    let found = found.ok_or_else(|| {
        let message = format!(
            "the device does not support addresses of type {}",
            args.kind
        );
        Failure::new(Exit::Refused, "signer-type", message)
    })?;
    let (external, internal) = (found.external(), found.internal());
    let text = format!("{external}\n{internal}");
    let data = json!({"external": external, "internal": internal});
    export::write(data, text, &args.to)
}

fn list() -> Result<Output, Failure> {
    let devices = signer::devices()?;
    let data: Vec<_> = devices
        .iter()
        .map(|device| {
            json!({
                "fingerprint": device.fingerprint, "type": device.kind, "model": device.model,
                "label": device.label, "needs_pin": device.needs_pin_sent, "error": device.error,
            })
        })
        .collect();
    let text = if devices.is_empty() {
        "No device is connected, or none is unlocked.".to_owned()
    } else {
        table(devices.iter().map(row))
    };
    Ok(Output::new(data, text))
}

fn row(device: &Device) -> [String; 4] {
    let fingerprint = device.fingerprint.as_deref().unwrap_or("-");
    let model = device.model.as_deref().unwrap_or(&device.kind);
    let label = device.label.as_deref().unwrap_or_default();
    let state = match &device.error {
        Some(error) => error.as_str(),
        None if device.needs_pin_sent => "locked: hwi promptpin, hwi sendpin",
        None => "",
    };
    [fingerprint, model, label, state].map(displayable)
}

/// Shows an address on a device, so that its owner can compare it there.
///
/// # Errors
/// When the address is not this wallet's, or the device shows another one.
pub fn show(session: &Session, args: &ShowArgs) -> Result<Output, Failure> {
    let address = parse_address(&args.address)?;
    let public = session.public_wallet()?;
    let signer = match args.signer {
        Some(signer) => signer,
        None => connected_signer(&public.descriptors)?,
    };
    let shown = show_on_device(
        (signer, &public.descriptors),
        &address,
        session.position,
        args.limit,
    )
    .map_err(|failure| match failure.code() {
        "address-not-found" => failure.hint(format!(
            "-w NAME selects a wallet other than '{}'; --limit N searches further",
            public.name.as_str()
        )),
        _ => failure,
    })?;
    let data =
        json!({"address": address.to_string(), "signer": signer.to_string(), "shown": shown});
    let mut text = format!("The device shows {shown}");
    if shown != address.to_string() {
        text.push_str(&format!(
            ", which is {address} with another network's prefix"
        ));
    }
    Ok(Output::new(data, text))
}

/// Returns the wallet's own key; of a shared wallet, the first signer whose device is connected.
fn connected_signer(descriptors: &Descriptors) -> Result<Fingerprint, Failure> {
    if descriptors.multisig().is_none() {
        return Ok(descriptors.fingerprint());
    }
    let devices = signer::devices()?;
    let mut connected = devices
        .iter()
        .filter_map(|it| it.fingerprint.as_ref()?.parse().ok());
    let signers = descriptors.signers();
    let found = connected.find(|it| signers.iter().any(|signer| signer.fingerprint() == *it));
    Ok(found.unwrap_or(descriptors.fingerprint()))
}

/// Has a device show an address of a wallet, and compares its response with what the wallet derives; `limit` indices of each
/// keychain are looked through unless its position is `known`. Returns the address as the device writes it.
///
/// # Errors
/// As [`show`].
pub fn show_on_device(
    (signer, descriptors): (Fingerprint, &Descriptors),
    address: &Address,
    known: Option<KeychainPosition>,
    limit: u32,
) -> Result<String, Failure> {
    let place = check_or_find_position(descriptors, &address.script_pubkey(), known, limit);
    let place = place.ok_or_else(|| {
        let message = format!("the address is not among the first {limit} of this wallet");
        Failure::new(Exit::NotFound, "address-not-found", message)
    })?;
    let descriptor = descriptors.at(place.keychain, place.index)?;
    let shown = signer::show_address(signer, &descriptor.to_string())?;
    // Trezor and BitBox02 know no regtest, and write the same script with testnet's prefix.
    let script = shown.parse::<Address<NetworkUnchecked>>();
    let script = script.map(|it| it.assume_checked().script_pubkey());
    if script.ok() != Some(address.script_pubkey()) {
        let message = format!("the device shows another address: {shown}");
        return Err(Failure::new(Exit::Refused, "signer-address", message)
            .hint("its keys are not this wallet's, or it cannot be trusted"));
    }
    Ok(shown)
}
