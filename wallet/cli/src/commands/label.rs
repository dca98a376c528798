//! `label set|list|import|export`: labels in the wallet database, which need no password.

use clap::{Args, Subcommand};
use serde_json::json;
use synod_service::errln;
use synod_wallet_core::{
    keystore::Keystore,
    labels::{LabelKind, normal_reference},
    text::counted,
};
use synod_wallet_hot::{
    clock::Clock,
    hot::{HotError, HotWallet},
};
pub(super) use synod_wallet_offline::commands::label::parse_label;
use synod_wallet_offline::{
    commands::{Session, label as offline},
    exit::Failure,
    home::WalletName,
    output::Output,
};
use tokio::{runtime::Handle, task::block_in_place};

use super::{HotSession, failure};
use crate::resolve::TxidPrefix;

/// The label commands.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum LabelCommand {
    /// Label an address, transaction or coin; omit the text to remove the label
    Set(offline::SetArgs),
    /// List the labels
    List,
    /// Import labels (BIP329, one JSON object per line)
    Import(ImportArgs),
    /// Export all labels (BIP329)
    Export(offline::ExportArgs),
}

/// Options of `label import`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ImportArgs {
    /// The file, - for standard input
    #[arg(required_unless_present = "sealed")]
    file: Option<String>,
    /// Migrate the labels that earlier versions stored in the keystore; requires the password
    #[arg(long, conflicts_with = "file")]
    sealed: bool,
}

pub(crate) async fn run(hot: &HotSession, command: &LabelCommand) -> Result<Output, Failure> {
    match command {
        LabelCommand::Set(args) => set(hot, args).await,
        LabelCommand::List => {
            let labels = hot.wallet().await?.labels().await.map_err(failure)?;
            let labels = labels.iter();
            Ok(offline::list(
                labels.map(|(name, label)| (name.as_str(), label.as_str())),
            ))
        }
        LabelCommand::Import(args) => import(hot, args).await,
        LabelCommand::Export(args) => {
            let labels = hot
                .wallet()
                .await?
                .export_with_payees()
                .await
                .map_err(failure)?;
            offline::export(&labels, args)
        }
    }
}

async fn set(hot: &HotSession, args: &offline::SetArgs) -> Result<Output, Failure> {
    let mut reference = normal_reference(LabelKind::of(&args.reference), &args.reference);
    let label = &args.text;
    let wallet = hot.wallet().await?;
    if let Ok(prefix) = reference.parse::<TxidPrefix>()
        && let Ok(txid) = prefix.in_wallet(&wallet).await
    {
        reference = txid.to_string();
    }
    wallet.set_label(&reference, label).await.map_err(failure)?;
    let mut output = Output::new(
        json!({"reference": reference, "label": label}),
        String::new(),
    );
    if !label.is_empty() && !wallet.has_reference(&reference).await.map_err(failure)? {
        output = output.warn(format!(
            "{reference} is not known to this wallet yet; the label was saved"
        ));
    }
    Ok(output)
}

async fn import(hot: &HotSession, args: &ImportArgs) -> Result<Output, Failure> {
    let Some(file) = &args.file else {
        return take_over(hot).await;
    };
    let file = offline::read(&offline::ImportArgs { file: file.clone() })?;
    let wallet = hot.fresh_wallet().await?;
    let done = wallet.import_labels(&file).await.map_err(failure)?;
    hot.show_notices(&wallet).await;
    let mut text = format!("Labels imported: {}", done.imported);
    for (count, what) in [
        (done.frozen, "Coins frozen"),
        (done.thawed, "Coins unfrozen"),
        (
            done.foreign,
            "Skipped because this wallet does not know what they name, or their origin is another wallet",
        ),
    ] {
        if count > 0 {
            text += &format!("\n{what}: {count}");
        }
    }
    Ok(Output::new(done, text).warn_all(file.remarks()))
}

/// Migrates the keystore's labels on request, so a failure is an error instead of a warning.
async fn take_over(hot: &HotSession) -> Result<Output, Failure> {
    let mut session = hot.session.clone();
    session.opened = None;
    let mut keystore = session.keystore()?;
    let wallet = hot.wallet().await?;
    let taken = wallet.take_sealed_labels(&mut keystore).await;
    let count = taken.map_err(failure)?;
    hot.show_notices(&wallet).await;
    let text = format!("{} migrated from the keystore.", counted(count, "label"));
    Ok(Output::new(json!({"sealed": true, "labels": count}), text))
}

/// Takes over the labels that earlier versions kept sealed, and the addresses that the cold wallet has handed out,
/// whenever a command has opened the keystore.
pub(crate) fn take_sealed(session: &Session, name: &WalletName, keystore: &mut Keystore) {
    if keystore.payload().labels().is_empty() && keystore.payload().revealed().external == 0 {
        return;
    }
    let taken = block_in_place(|| Handle::current().block_on(take(session, name, keystore)));
    match taken {
        Ok(0) => {}
        Ok(count) => errln!(
            "note: {} migrated from the keystore to the wallet database, where no password is needed",
            counted(count, "label")
        ),
        // The command continues; the next command tries again.
        Err(error) => {
            errln!("warning: could not migrate the keystore's labels: {error}");
        }
    }
}

async fn take(
    session: &Session,
    name: &WalletName,
    keystore: &mut Keystore,
) -> Result<usize, HotError> {
    let (descriptors, birthday) = (keystore.descriptors(), keystore.header().birthday);
    let Ok(descriptors) = descriptors else {
        return Ok(0);
    };
    let directory = session.home.dir();
    crate::network::copies::follow_chain(directory).map_err(HotError::Lock)?;
    let wallet = HotWallet::open(
        directory,
        name.as_str(),
        &descriptors,
        birthday,
        Clock::system(),
    )
    .await?;
    wallet
        .skip_addresses(keystore.payload().revealed().external)
        .await?;
    let count = wallet.take_sealed_labels(keystore).await?;
    for notice in wallet.take_notices().await {
        errln!("warning: {notice}");
    }
    wallet.close().await;
    Ok(count)
}
