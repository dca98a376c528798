//! `create NAME`: the offline command, plus the wallet's database and the scan after a recovery.

use synod_wallet_core::descriptors::Descriptors;
use synod_wallet_hot::hot::HotWallet;
use synod_wallet_offline::{
    commands::create::{self as offline, CreateArgs},
    exit::Failure,
    home::WalletName,
    output::Output,
};

use super::{HotSession, failure, recover};

pub(crate) async fn run(hot: &HotSession, args: &CreateArgs) -> Result<Output, Failure> {
    if let Some(watched) = offline::create_public(&hot.session, args)? {
        open(hot, &watched.name, &watched.descriptors, watched.birthday).await?;
        return offline::public_output(&watched);
    }
    let secrets = offline::Secrets::ask(&hot.session, args)?;
    let search = recover::look(hot, args, secrets.words()).await;
    let (kind, account) = match recover::chosen(search.as_ref()) {
        Some(found) => found,
        None => (
            args.script_kind()?.unwrap_or_default(),
            args.account.unwrap_or(0),
        ),
    };
    let created = secrets.seal(&hot.session, args, kind, account)?;
    let descriptors = created.keystore.descriptors()?;
    let birthday = created.keystore.header().birthday;
    let wallet = open(hot, &created.name, &descriptors, birthday).await?;
    let output = offline::output(&created)?;
    Ok(recover::finish(hot, (args, &wallet), search.as_ref(), output).await)
}

/// Makes the wallet's database.
async fn open(
    hot: &HotSession,
    name: &WalletName,
    descriptors: &Descriptors,
    birthday: u32,
) -> Result<HotWallet, Failure> {
    let directory = hot.session.home.dir();
    let opened = HotWallet::open(directory, name.as_str(), descriptors, birthday).await;
    opened.map_err(failure)
}
