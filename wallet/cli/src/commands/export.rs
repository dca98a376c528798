//! `export`: the offline command, plus the gap limit that a copy of the wallet needs.

use synod_wallet_hot::{store::Store, sweep::MAX_GAP};
use synod_wallet_offline::{
    commands::export::{self as offline, ExportCommand},
    exit::Failure,
    output::Output,
};

use super::{HotSession, failure};

pub(crate) async fn run(hot: &HotSession, command: &ExportCommand) -> Result<Output, Failure> {
    if matches!(command, ExportCommand::Key(_)) {
        return offline::run(&hot.session, command);
    }
    let carries_gap = matches!(command, ExportCommand::WatchOnly(_));
    let needed = needed_gap_limit(hot, carries_gap).await;
    let gap = needed.as_ref().ok().copied().flatten();
    let output = offline::run_with_gap_limit(&hot.session, command, gap)?;
    match needed {
        Ok(None) => {}
        Ok(Some(gap)) if gap <= MAX_GAP && carries_gap => {}
        Ok(Some(gap)) if gap <= MAX_GAP => hot.warn(format!(
            "this wallet has issued addresses beyond the default gap limit, and only `synod-wallet export watch-only` records that; sync a copy from this format with --full --gap-limit {gap}, and give the explorer's statement gap_limit={gap}"
        )),
        Ok(Some(gap)) => hot.warn(format!(
            "a copy of this wallet would need --gap-limit {gap}, but the maximum is {MAX_GAP}; to reach the last addresses, use --min-index with the copy's next new address"
        )),
        // The export itself needs no database, and is a way to leave a broken one.
        Err(error) => hot.warn(format!(
            "cannot tell which gap limit a copy of this wallet needs: {}",
            error.message()
        )),
    }
    Ok(output)
}

async fn needed_gap_limit(hot: &HotSession, carries_gap: bool) -> Result<Option<u32>, Failure> {
    let name = hot.session.public_wallet()?.name;
    if !Store::path(hot.session.home.dir(), name.as_str()).exists() {
        return Ok(None);
    }
    let wallet = hot.wallet().await?;
    let needed = wallet.gap_limit_for_copies(hot.network()).await;
    // A copy does not know which addresses its original has issued, so it passes on the limit that it was given.
    let raised = wallet.raised_gap_limit().filter(|_| carries_gap);
    Ok(needed.map_err(failure)?.max(raised))
}
