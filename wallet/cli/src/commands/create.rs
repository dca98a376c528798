//! `create NAME`: the offline command, plus the wallet's database and the scan after a recovery.

use synod_wallet_hot::hot::SyncScope;
use synod_wallet_offline::{
    commands::create::{self as offline, CreateArgs},
    exit::Failure,
    output::Output,
};

use super::{HotSession, failure, recover};

pub(crate) async fn run(hot: &HotSession, args: &CreateArgs) -> Result<Output, Failure> {
    if let Some(watched) = offline::create_public(&hot.session, args)? {
        let wallet = hot
            .open(&watched.name, &watched.descriptors, watched.birthday)
            .await?;
        wallet.mark_used_elsewhere().await.map_err(failure)?;
        let mut warning = None;
        if let Some(gap) = watched.gap_limit
            && wallet
                .adopt_gap_limit(gap, hot.network())
                .await
                .map_err(failure)?
            && let Err(error) = wallet.sync(&hot.explorer, SyncScope::Everything(gap)).await
        {
            let name = wallet.name();
            warning = Some(format!(
                "{error}; `synod-wallet sync --full --gap-limit {gap} -w {name}` finds its coins"
            ));
        }
        return Ok(offline::public_output(&watched)?.warn_all(warning));
    }
    let secrets = offline::Secrets::ask(&hot.session, args)?;
    let search = recover::look(hot, args, secrets.words()).await?;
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
    let wallet = hot.open(&created.name, &descriptors, birthday).await?;
    if args.recover {
        wallet.mark_used_elsewhere().await.map_err(failure)?;
    } else {
        wallet.mark_new_keys().await.map_err(failure)?;
    }
    let output = offline::output(&created)?;
    let mut output = recover::finish(hot, (args, &wallet), search.as_ref(), output).await;
    let restore = wallet.restore().await;
    if restore.is_ok_and(|it| it.is_open() && !it.is_unsynced()) {
        output = output.warn(format!(
            "these seed words were used before, so a restore is open; `synod-wallet reconcile -w {}` lists its steps",
            wallet.name()
        ));
    }
    Ok(output)
}
