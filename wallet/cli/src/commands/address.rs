//! `address new|unused|list|verify|qr|show`.

use clap::Subcommand;
use synod_wallet_hot::{hot::SyncScope, responses::address_body};
use synod_wallet_offline::{
    commands::{Session, address as offline, label::shown, message, signer},
    exit::Failure,
    output::{Output, table},
};

use super::{HotSession, failure, label::parse_label};

/// The address commands.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum AddressCommand {
    /// Generate a new receiving address
    New {
        /// Label of the address; payments to it inherit the label
        #[arg(long, value_name = "TEXT", value_parser = parse_label)]
        label: Option<String>,
        /// Skip the addresses below this index, such as those issued after the copy that was restored
        #[arg(long, value_name = "N")]
        min_index: Option<u32>,
    },
    /// Show a spare receiving address, which stays the same until it is paid or labelled
    Unused,
    /// List the generated receiving addresses
    List,
    /// Check that an address belongs to this wallet
    Verify(offline::VerifyArgs),
    /// Display an address as a QR code
    Qr(offline::QrArgs),
    /// Display an address on a hardware signer for verification
    Show(signer::ShowArgs),
}

pub(crate) async fn run(hot: &HotSession, command: &AddressCommand) -> Result<Output, Failure> {
    match command {
        AddressCommand::New { label, min_index } => new(hot, label.as_deref(), *min_index).await,
        AddressCommand::Unused => {
            let wallet = hot.fresh_wallet().await?;
            let unused = wallet.unused_address_for_payer().await.map_err(failure)?;
            Ok(Output::new(
                address_body(&unused, None),
                unused.address.to_string(),
            ))
        }
        AddressCommand::List => list(hot).await,
        AddressCommand::Verify(args) => {
            with_position(hot, &args.address, |it| offline::verify(it, args)).await
        }
        AddressCommand::Qr(args) => offline::qr(args),
        AddressCommand::Show(args) => {
            with_position(hot, &args.address, |it| signer::show(it, args)).await
        }
    }
}

/// Runs `message sign`.
///
/// Speed: the database is asked before the keys are searched to the end.
pub(crate) async fn sign_message(
    hot: &HotSession,
    args: &message::SignArgs,
) -> Result<Output, Failure> {
    let within = |limit| {
        message::MessageCommand::Sign(message::SignArgs {
            limit,
            ..args.clone()
        })
    };
    let near = within(args.limit.min(offline::VERIFIED));
    match with_position(hot, &args.address, |it| message::run(it, &near)).await {
        Err(failure) if failure.code() == "address-not-found" => {
            message::run(&hot.session, &within(args.limit))
        }
        outcome => outcome,
    }
}

/// Runs a command that searches the keys for an address. If that gives up, it runs again with the position in the database.
async fn with_position(
    hot: &HotSession,
    address: &str,
    command: impl Fn(&Session) -> Result<Output, Failure>,
) -> Result<Output, Failure> {
    let not_found = match command(&hot.session) {
        Err(failure) if failure.code() == "address-not-found" => failure,
        outcome => return outcome,
    };
    let Ok(wallet) = Box::pin(hot.wallet()).await else {
        return Err(not_found);
    };
    let position = wallet.position_of(&offline::parse_address(address)?).await;
    // A lower index is missed only by a search that `--limit` has shortened on purpose.
    match position
        .map_err(failure)?
        .filter(|it| it.index >= offline::VERIFIED)
    {
        None => Err(not_found),
        position => command(&Session {
            position,
            ..hot.session.clone()
        }),
    }
}

async fn new(
    hot: &HotSession,
    label: Option<&str>,
    min_index: Option<u32>,
) -> Result<Output, Failure> {
    let wallet = hot.wallet().await?;
    if let Some(index) = min_index {
        wallet.resume_addresses(index).await.map_err(failure)?;
    }
    // Another copy of the keys may have received on further addresses. This sends no stored payment.
    let synced = match hot.network() {
        Some(explorer) => wallet
            .syncer()
            .sync_scripts(explorer, SyncScope::Incremental)
            .await
            .map(drop),
        None => Ok(()),
    };
    if let Err(error) = synced {
        tracing::debug!(%error, "the address is chosen from the stored data");
    }
    // The index also answers a restore that this sync has begun.
    if let Some(index) = min_index {
        wallet.resume_addresses(index).await.map_err(failure)?;
    }
    hot.show_notices(&wallet).await;
    wallet.skip_labelled_addresses().await.map_err(failure)?;
    let label = label.filter(|it| !it.is_empty());
    let mut issued = wallet
        .issue_address(label, None, false)
        .await
        .map_err(failure)?;
    let warning = issued.warning.take().map(|text| {
        format!("{text}; `synod-wallet address unused` returns the same one until it is paid")
    });
    Ok(Output::new(&issued, &issued.address).warn_all(warning))
}

async fn list(hot: &HotSession) -> Result<Output, Failure> {
    let wallet = hot.wallet().await?;
    let addresses = wallet.addresses().await.map_err(failure)?;
    let labels = wallet.labels().await.map_err(failure)?;
    let (mut data, mut rows) = (Vec::new(), Vec::new());
    for at in &addresses {
        let address = at.address.to_string();
        let label = labels.get(&address).map(String::as_str);
        data.push(address_body(at, label));
        let state = if at.is_used { "used" } else { "unused" };
        let label = label.map(shown).unwrap_or_default();
        rows.push([at.index.to_string(), address, state.to_owned(), label]);
    }
    Ok(Output::new(data, table(rows)))
}
