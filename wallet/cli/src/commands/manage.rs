//! `rename OLD NEW` and `delete NAME`, with the wallet's database.

use synod_wallet_hot::manage::{data_lost_with, hold};
use synod_wallet_offline::{
    commands::{
        manage::{self as offline, DeleteArgs, RenameArgs},
        read_public_wallet,
    },
    exit::Failure,
    output::Output,
};

use super::HotSession;

pub(crate) async fn rename(hot: &HotSession, args: &RenameArgs) -> Result<Output, Failure> {
    let home = &hot.session.home;
    let (old, _) = home.find(Some(&args.old))?;
    let new = home.hold(&home.free_name(&args.new)?)?;
    home.rename(&hold(home, &old).await?, &new)?;
    Ok(offline::renamed(args))
}

pub(crate) async fn delete(hot: &HotSession, args: &DeleteArgs) -> Result<Output, Failure> {
    let home = &hot.session.home;
    let (name, wallet_kind) = home.find(Some(&args.name))?;
    let mut lost = offline::lost_files(home, &name, wallet_kind);
    if !hot.session.yes
        && let Ok(public) = read_public_wallet(home, name.clone(), wallet_kind)
    {
        let (descriptors, birthday) = (&public.descriptors, public.birthday);
        let opened = hot.open(&name, descriptors, birthday).await;
        // A wallet whose database is damaged can be deleted too.
        if let Ok(wallet) = opened {
            lost.extend(data_lost_with(home, &wallet, wallet_kind, hot.network()).await?);
            wallet.close().await;
        }
    }
    offline::confirm_loss(&hot.session, &args.name, &lost)?;
    home.delete(&hold(home, &name).await?)?;
    Ok(offline::deleted(args))
}
