//! `backup` and `restore`, with the wallet's database.

use synod_wallet_hot::recovery::scan_restored;
use synod_wallet_offline::{
    backup::Progress,
    commands::backup::{self as offline, BackupArgs, PendingBackup, RestoreArgs},
    exit::Failure,
    output::Output,
};

use super::{HotSession, failure};

pub(crate) async fn run(hot: &HotSession, args: &BackupArgs) -> Result<Output, Failure> {
    hot.session.check_not_seeded()?;
    // Opening the keystore may move its labels into the database, so the copy is made after that.
    let pending = PendingBackup::begin(&hot.session, args)?;
    let (wallet, mut progress) = (hot.wallet().await?, Progress::on_stderr());
    let databases = wallet.copy_databases(&mut progress).await;
    pending.write(Some(databases.map_err(failure)?))
}

pub(crate) async fn restore(hot: &HotSession, args: &RestoreArgs) -> Result<Output, Failure> {
    let restored = offline::restore(&hot.session, args)?;
    let public = &restored.public;
    let wallet = hot
        .open(&public.name, &public.descriptors, public.birthday)
        .await?;
    wallet.begin_restore().await.map_err(failure)?;
    wallet.mark_used_elsewhere().await.map_err(failure)?;
    let unscanned = scan_restored(hot.network(), &wallet).await;
    hot.show_notices(&wallet).await;
    let next = format!(
        "its restore is open; `synod-wallet reconcile -w {}` lists what it waits for",
        public.name.as_str()
    );
    Ok(offline::restored_output(&restored)
        .warn_all(unscanned)
        .warn(next))
}
