//! `address new|list|verify|qr|show` without chain data, so without knowing which addresses are used.

use clap::{Args, Subcommand};
use qrcode::{EcLevel, QrCode, render::unicode::Dense1x2};
use serde_json::json;
use synod_wallet_core::{
    bdk_wallet::KeychainKind, bitcoin::Address, keystore::Revealed,
    message::check_or_find_position, payment_text, text::grouped,
};

use super::{
    PublicWallet, Session, read_public_wallet,
    signer::{self, ShowArgs},
};
use crate::{
    exit::{Exit, Failure},
    home::WalletKind,
    output::{Output, table},
};

/// Most addresses that one call derives.
pub const MAX_DERIVED: u32 = 100_000;
/// The indices of each keychain that `address verify` searches by default.
pub const VERIFIED: u32 = 1000;

/// The address commands.
#[derive(Debug, Clone, Subcommand)]
pub enum AddressCommand {
    /// Generate the next receiving address
    New,
    /// List addresses by index
    List(ListArgs),
    /// Check that an address belongs to this wallet
    Verify(VerifyArgs),
    /// Display an address as a QR code
    Qr(QrArgs),
    /// Display an address on a hardware signer for verification
    Show(ShowArgs),
}

/// Options of `address list`.
#[derive(Debug, Clone, Args)]
pub struct ListArgs {
    /// First index
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub from: u32,
    /// Number of addresses
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub count: u32,
    /// List change addresses
    #[arg(long)]
    pub change: bool,
}

/// Options of `address verify`.
#[derive(Debug, Clone, Args)]
pub struct VerifyArgs {
    /// The address
    pub address: String,
    /// Number of indices to search in each keychain
    #[arg(long, value_name = "N", default_value_t = VERIFIED, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_DERIVED)))]
    pub limit: u32,
}

/// Options of `address qr`.
#[derive(Debug, Clone, Args)]
pub struct QrArgs {
    /// The address
    pub address: String,
}

/// Runs an address command.
///
/// # Errors
/// When there is no such wallet, or the password is needed and wrong.
pub fn run(session: &Session, command: &AddressCommand) -> Result<Output, Failure> {
    match command {
        AddressCommand::New => new(session),
        AddressCommand::List(args) => list(session, args),
        AddressCommand::Verify(args) => verify(session, args),
        AddressCommand::Qr(args) => qr(args),
        AddressCommand::Show(args) => signer::show(session, args),
    }
}

fn new(session: &Session) -> Result<Output, Failure> {
    if session.public_wallet()?.wallet_kind == WalletKind::WatchOnly {
        let message = "the cold wallet does not track the addresses of a watch-only wallet";
        return Err(Failure::new(Exit::Refused, "watch-only", message)
            .hint("`synod-wallet(hot) address new` tracks them; `synod-wallet address list` lists addresses by index"));
    }
    let mut keystore = session.keystore()?;
    // Address 0 receives the payments that are sent to the wallet's name, so it is never given to a payer.
    let index = keystore.payload().revealed().external.max(1);
    let address = keystore
        .descriptors()?
        .address_at(KeychainKind::External, index)?;
    keystore.payload_mut().raise_revealed(Revealed {
        external: index + 1,
        internal: 0,
    });
    // Correctness: durable before it is shown, so that no address is given out twice.
    keystore.save()?;
    Ok(Output::new(
        json!({"address": address.to_string(), "index": index}),
        address.to_string(),
    ))
}

fn list(session: &Session, args: &ListArgs) -> Result<Output, Failure> {
    let public = session.public_wallet()?;
    let keychain = if args.change {
        KeychainKind::Internal
    } else {
        KeychainKind::External
    };
    let (mut data, mut rows) = (Vec::new(), Vec::new());
    for index in args.from..args.from.saturating_add(args.count) {
        let address = public.descriptors.address_at(keychain, index)?.to_string();
        rows.push([index.to_string(), address.clone()]);
        data.push(json!({"index": index, "address": address}));
    }
    Ok(Output::new(data, table(rows)))
}

/// Finds an address among the first indices of both keychains. If no wallet is selected, all are searched.
///
/// # Errors
/// [`Exit::NotFound`] when it is not there.
pub fn verify(session: &Session, args: &VerifyArgs) -> Result<Output, Failure> {
    let wanted = parse_address(&args.address)?;
    let (wallets, script) = (searched_wallets(session)?, wanted.script_pubkey());
    for public in &wallets {
        let Some(place) =
            check_or_find_position(&public.descriptors, &script, session.position, args.limit)
        else {
            continue;
        };
        let (index, is_change) = (place.index, place.keychain == KeychainKind::Internal);
        let what = if is_change { "change" } else { "receiving" };
        let (address, name) = (wanted.to_string(), public.name.as_str());
        let text = format!(
            "{}\nis {what} address {index} of '{name}'",
            grouped(&address)
        );
        let data =
            json!({"address": address, "index": index, "is_change": is_change, "wallet": name});
        return Ok(Output::new(data, text));
    }
    let (searched, hint) = match &wallets[..] {
        [only] => (
            format!("'{}'", only.name.as_str()),
            "search further with --limit N",
        ),
        _ => (
            "any readable wallet in the directory".to_owned(),
            "select its wallet with -w NAME, or search further with --limit N",
        ),
    };
    let message = format!(
        "the address is not among the first {} of {searched}",
        args.limit
    );
    Err(Failure::new(Exit::NotFound, "address-not-found", message).hint(hint))
}

/// Returns the selected wallet. If there are several and none is selected, returns all that can be read.
fn searched_wallets(session: &Session) -> Result<Vec<PublicWallet>, Failure> {
    match session.public_wallet() {
        Err(failure) if failure.code() == "wallet-ambiguous" => {
            let read = |(name, kind)| read_public_wallet(&session.home, name, kind).ok();
            let all = session.home.wallets()?.into_iter();
            Ok(all.filter_map(read).collect())
        }
        selected => Ok(vec![selected?]),
    }
}

/// Draws an address as a QR code for the terminal.
///
/// # Errors
/// When the address is invalid.
pub fn qr(args: &QrArgs) -> Result<Output, Failure> {
    let address = parse_address(&args.address)?.to_string();
    // Bech32 in upper case needs less space in a code (BIP173).
    let is_bech32 = address.starts_with("bcrt1");
    let content = if is_bech32 {
        address.to_uppercase()
    } else {
        address.clone()
    };
    let drawn = draw_with(&content, EcLevel::M)?;
    let data = json!({"address": address, "content": content, "qr": drawn});
    Ok(Output::new(data, format!("{drawn}\n{}", grouped(&address))))
}

/// Draws a text as a QR code for the terminal. The error correction is the lowest, which is enough on a screen.
///
/// # Errors
/// When the text is too long for a code.
pub fn draw(content: &str) -> Result<String, Failure> {
    draw_with(content, EcLevel::L)
}

fn draw_with(content: &str, level: EcLevel) -> Result<String, Failure> {
    let code = QrCode::with_error_correction_level(content.as_bytes(), level)
        .map_err(|e| Failure::new(Exit::Internal, "qr", e))?;
    let code = code
        .render::<Dense1x2>()
        .dark_color(Dense1x2::Light)
        .light_color(Dense1x2::Dark)
        .build();
    Ok(code)
}

/// Reads an address of this network.
///
/// # Errors
/// [`Exit::InvalidData`] when it is malformed or of another network.
pub fn parse_address(text: &str) -> Result<Address, Failure> {
    Ok(payment_text::parse_address(text)?)
}
