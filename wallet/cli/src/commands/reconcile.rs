//! `reconcile`: the open steps of a restore.

use clap::Args;
use synod_api::{
    HashHex,
    wallet::{Reconcile, Reconciliation, RestoreCause, RestoreStepKind, StepRequest, TokenName},
};
use synod_service::errln;
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{HotWallet, Surroundings},
    responses::txid_hex,
};
use synod_wallet_offline::{
    commands::read_public_wallet,
    exit::{Exit, Failure},
    output::Output,
};

use super::HotSession;
use crate::{failure::failure, resolve::TxidPrefix};

const OLD_SPENDS: &str = "No request has claimed the earlier spends of these keys. If applications have made them, have those repeat their \
     requests first; --json lists each spend.";

/// Options of `reconcile`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ReconcileArgs {
    /// Confirm that a token was not revoked; can be repeated
    #[arg(long, value_name = "ID")]
    confirm_token: Vec<String>,
    /// Let an unsent payment or a PSBT of the copy be sent; can be repeated
    #[arg(long, value_name = "TXID")]
    approve_payment: Vec<TxidPrefix>,
    /// Let a payout of the copy claim its batch, or else be paid; can be repeated
    #[arg(long, value_name = "ID")]
    approve_payout: Vec<i64>,
    /// Declare that a transaction without the mark of a batch has paid payouts; can be repeated
    #[arg(long, value_name = "TXID")]
    batch: Vec<TxidPrefix>,
    /// Declare that no application will repeat what an unexplained spend has paid; can be repeated
    #[arg(long, value_name = "TXID")]
    dismiss: Vec<TxidPrefix>,
    /// Dismiss all spends that were confirmed before this UTC date or time, such as 2026-12-21
    #[arg(long, value_name = "DATE")]
    dismiss_before: Option<String>,
    /// Skip the move of all coins, although a transaction that the old machine has signed could then pay a request again
    #[arg(long)]
    waive_move: bool,
    /// End the restore at once, because the original was not used after the copy, as in a planned move to another disk
    #[arg(long)]
    nothing_newer: bool,
    /// Declare that another program spends the coins too, so that its spends open no restore; =false takes that back
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", hide_possible_values = true)]
    keys_used_elsewhere: Option<bool>,
}

/// What the restore of a synced wallet depends on.
struct Restoring<'a> {
    explorer: &'a Explorer,
    sweep_target: Option<HotWallet>,
    tokens: Vec<TokenName>,
}

pub(crate) async fn run(hot: &HotSession, args: &ReconcileArgs) -> Result<Output, Failure> {
    let wallet = hot.wallet().await?;
    let mut answers = Reconcile::default();
    answers.nothing_newer = args.nothing_newer;
    answers.keys_used_elsewhere = args.keys_used_elsewhere;
    // Seed words that are used nowhere else can be put into service before their network runs.
    if hot.offline && args.nothing_newer && wallet.restore().await.map_err(failure)?.is_unsynced() {
        Box::pin(wallet.reconcile(&answers, &[]))
            .await
            .map_err(failure)?;
        return Ok(output(hot, args, &Reconciliation::default()));
    }
    let restoring = Box::pin(Restoring::load(hot, &wallet)).await?;
    answers.confirm_tokens.clone_from(&args.confirm_token);
    answers.approve_payments = txids(&args.approve_payment, &wallet).await?;
    answers.approve_payouts.clone_from(&args.approve_payout);
    answers.batches = txids(&args.batch, &wallet).await?;
    answers.dismiss = txids(&args.dismiss, &wallet).await?;
    answers.dismiss_before.clone_from(&args.dismiss_before);
    answers.waive_move = args.waive_move;
    let answered = wallet.reconcile(&answers, &restoring.tokens);
    Box::pin(answered).await.map_err(failure)?;
    let list = wallet.payouts().reconciliation(restoring.around()).await;
    Ok(output(hot, args, &list.map_err(failure)?))
}

/// Ends the restore of a wallet, if it has one.
pub(super) async fn end(hot: &HotSession, wallet: &HotWallet) -> Result<(), Failure> {
    if !wallet.restore().await.map_err(failure)?.lacks_requests() {
        return Ok(());
    }
    let restoring = Box::pin(Restoring::load(hot, wallet)).await?;
    let ended = wallet.payouts().finish_reconciliation(restoring.around());
    Box::pin(ended).await.map_err(failure)?;
    if !hot.as_json {
        errln!("The restore has ended.");
    }
    Ok(())
}

impl<'a> Restoring<'a> {
    async fn load(hot: &'a HotSession, wallet: &HotWallet) -> Result<Self, Failure> {
        let Some(explorer) = hot.network() else {
            let message = "what was paid after the copy cannot be found offline; repeat this without --offline";
            return Err(Failure::new(Exit::Refused, "payouts-restored", message));
        };
        wallet.refresh(explorer).await.map_err(failure)?;
        let (home, queue) = (&hot.session.home, wallet.payouts().queue().await);
        let queue = queue.map_err(failure)?;
        if queue.restored {
            wallet.review_stake(explorer).await;
        }
        let mut sweep_target = None;
        if let Some((name, kind)) = queue.sweep.and_then(|it| home.find(Some(&it.to)).ok()) {
            let public = read_public_wallet(home, name, kind)?;
            let target = hot
                .open(&public.name, &public.descriptors, public.birthday)
                .await?;
            target.refresh(explorer).await.map_err(failure)?;
            sweep_target = Some(target);
        }
        let checksum = wallet.descriptors().checksum();
        let tokens = synod_wallet_service::token_names(home.dir(), wallet.name(), &checksum)
            .map_err(|message| Failure::new(Exit::Internal, "tokens-unreadable", message))?;
        Ok(Self {
            explorer,
            sweep_target,
            tokens,
        })
    }

    fn around(&self) -> Surroundings<'_> {
        Surroundings {
            explorer: self.explorer,
            sweep_target: self.sweep_target.as_ref(),
            tokens: &self.tokens,
        }
    }
}

async fn txids(prefixes: &[TxidPrefix], wallet: &HotWallet) -> Result<Vec<HashHex>, Failure> {
    let mut txids = Vec::new();
    for prefix in prefixes {
        txids.push(txid_hex(prefix.in_wallet(wallet).await?));
    }
    Ok(txids)
}

fn output(hot: &HotSession, args: &ReconcileArgs, list: &Reconciliation) -> Output {
    let describe = |request: &StepRequest, indent: &str| {
        let command = hot
            .invocation
            .complete_text(&format!("`{}`", request.command));
        let condition = request.when.iter().map(|it| format!("{indent}If {it}:"));
        Vec::from_iter(condition.chain([format!("{indent}   {}", command.trim_matches('`'))]))
    };
    let dismisses = |it: &&StepRequest| it.body.iter().any(|it| it.get("dismiss_before").is_some());
    let mut lines = Vec::new();
    if list.cause == Some(RestoreCause::Spend) {
        lines.push("The chain has a spend that this wallet has not made. If it is not yours, the keys are stolen: move the coins to a new wallet.".to_owned());
    }
    for shortcut in list.shortcuts.iter().filter(|it| !dismisses(it)) {
        lines.extend(describe(shortcut, ""));
        lines.push("Otherwise:".to_owned());
    }
    // The history of seed words is one step, however long it is.
    let (dismissal, mut number) = (list.shortcuts.iter().find(dismisses), 0_u32);
    let is_spend = |kind| kind == RestoreStepKind::Spend;
    for steps in list
        .steps
        .chunk_by(|a, b| dismissal.is_some() && is_spend(a.kind) && is_spend(b.kind))
    {
        number += 1;
        let (detail, requests) = match dismissal.filter(|_| is_spend(steps[0].kind)) {
            Some(dismissal) => (OLD_SPENDS, std::slice::from_ref(dismissal)),
            None => (steps[0].detail.as_str(), &steps[0].requests[..]),
        };
        lines.push(format!("{number}. {detail}"));
        lines.extend(requests.iter().flat_map(|it| describe(it, "   ")));
    }
    if lines.is_empty() {
        lines.push("No restore is open.".to_owned());
    }
    if let Some(is_used) = args.keys_used_elsewhere {
        let effect = if is_used {
            "Recorded that another program spends these coins too, so its spends open no further restore."
        } else {
            "Recorded that no other program spends these coins."
        };
        lines.insert(0, effect.to_owned());
    }
    Output::new(list, lines.join("\n"))
}
