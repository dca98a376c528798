//! `payout`: the queue of payments that are sent in batches.

mod add;

use clap::{Args, Subcommand};
use serde_json::json;
use synod_api::wallet::{ConfigurePayouts, Payout, PayoutQueue, PayoutState, TokenName};
use synod_wallet_core::{dates::utc, text::displayable};
use synod_wallet_hot::{
    hot::{Batch, BatchOptions, HotWallet},
    request::Caller,
    store::PayoutFilter,
};
use synod_wallet_offline::{
    exit::Failure,
    home::WalletKind,
    output::{Output, sentence_for, shown_amount},
};
use synod_wallet_service::valid_tokens_if_unheld;

use self::add::AddArgs;
use super::{
    HotSession,
    history::shown_reference,
    row_limit::{RowLimit, SCREEN},
    submit::{Submission, SubmitArgs},
    tx::parse_state,
};
use crate::{failure::failure, resolve::TxidPrefix};

/// The payout commands.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum PayoutCommand {
    /// Queue a payout, or a file of them; `payout flush` pays, or a service that has the wallet unlocked
    Add(AddArgs),
    /// List payouts, newest first
    List(ListArgs),
    /// Show a payout
    Show {
        /// The payout's id
        id: i64,
    },
    /// Cancel a payout that is queued, or whose batch can no longer confirm
    Cancel {
        /// The payout's id
        id: i64,
    },
    /// Pay one batch of queued payouts now
    Flush(SubmitArgs),
    /// Pay the batch of a failed payout with a transaction that excludes its earlier attempts
    Retry {
        /// The id of any payout of the batch
        id: i64,
        #[command(flatten)]
        submit: SubmitArgs,
    },
    /// Show the queue, or change its settings
    Queue(QueueArgs),
}

/// The payouts that `payout list` reads at a time.
const PAGE: usize = 1000;

/// Options of `payout list`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ListArgs {
    /// Only payouts in this state: queued, cancelled, draft, unsent, pending, confirmed or failed
    #[arg(long, value_name = "STATE", value_parser = parse_state::<PayoutState>)]
    state: Option<PayoutState>,
    /// Only the payout with this idempotency key
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
    /// Only the payouts of the batch with this stable id
    #[arg(long, value_name = "ID")]
    payment_id: Option<TxidPrefix>,
    /// Maximum number of payouts [default: 50 on a terminal; all in a pipe or as JSON]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
}

/// Options of `payout queue`.
#[derive(Debug, Clone, Default, PartialEq, Args)]
pub(crate) struct QueueArgs {
    /// Most payouts in a batch, 1 to 1000; the service pays as soon as this many are queued
    #[arg(long, value_name = "N")]
    batch_size: Option<u32>,
    /// Time after which the service pays a smaller batch, such as 30s or 10m
    #[arg(long, value_name = "TIME", value_parser = synod_service::seconds_in(0..=u32::MAX))]
    max_age: Option<u32>,
    /// Fee rate of batches in sat/vB
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<f64>,
    /// Use the explorer's fee estimate instead of a fixed rate
    #[arg(long, conflicts_with = "fee_rate")]
    estimate_fee: bool,
    /// The highest fee rate in sat/vB; the service raises waiting batches to the estimate, up to it
    #[arg(long, value_name = "SAT_PER_VB")]
    max_fee_rate: Option<f64>,
    /// Do not raise fees or cap their rate
    #[arg(long, conflicts_with = "max_fee_rate")]
    no_max_fee_rate: bool,
    /// Let the service retry each failed batch as soon as that is safe, unless you cancelled it
    #[arg(long)]
    retry_failed: bool,
    /// Retry failed batches only on request
    #[arg(long, conflicts_with = "retry_failed")]
    no_retry_failed: bool,
    /// Pay batches only on request
    #[arg(long)]
    pause: bool,
    /// Let the service pay batches when they are due
    #[arg(long, conflicts_with = "pause")]
    resume: bool,
    /// Declare that the wallet is a copy that it cannot notice, such as a snapshot of a disk, and begin a restore
    #[arg(long)]
    restored: bool,
    /// End the restore, unless `reconcile` lists another step; the queue then pays what is unpaid
    #[arg(long)]
    reconciled: bool,
    /// Declare that an unexplained spend has paid no request, which releases those that it blocks; can be repeated
    #[arg(long, value_name = "TXID")]
    dismiss: Vec<TxidPrefix>,
}

pub(crate) async fn run(hot: &HotSession, command: PayoutCommand) -> Result<Output, Failure> {
    let wallet = match command {
        PayoutCommand::Add(_) | PayoutCommand::Cancel { .. } | PayoutCommand::Queue(_) => {
            hot.wallet().await?
        }
        _ => hot.fresh_wallet().await?,
    };
    // The service may not have paid a batch since the upgrade, which is when it holds these.
    if matches!(
        command,
        PayoutCommand::Flush(_) | PayoutCommand::Retry { .. }
    ) && let Some(valid) = valid_tokens_if_unheld(hot.session.home.dir(), &wallet)
    {
        let held = Box::pin(wallet.payouts().hold_tokens_except(&valid));
        held.await.map_err(failure)?;
    }
    let explorer = hot.network();
    let show = |payout: Payout| Output::new(&payout, format_payout(&payout));
    match command {
        PayoutCommand::Add(args) => add::run(hot, &wallet, args).await,
        PayoutCommand::List(args) => list(hot, &wallet, args).await,
        PayoutCommand::Show { id } => wallet
            .payouts()
            .find(id, explorer)
            .await
            .map(show)
            .map_err(failure),
        PayoutCommand::Cancel { id } => {
            if let Some(explorer) = explorer {
                let synced = wallet.refresh(explorer).await;
                if wallet.payouts().may_be_paid(id).await.map_err(failure)? {
                    synced.map_err(failure)?;
                }
                hot.show_notices(&wallet).await;
            }
            let cancelled = wallet
                .payouts()
                .cancel(id, &Caller::Operator, explorer)
                .await;
            cancelled.map(show).map_err(failure)
        }
        PayoutCommand::Flush(args) => match wallet
            .payouts()
            .next_batch(explorer, batch_options(hot, &wallet, &args))
            .await
            .map_err(failure)?
        {
            Some(batch) => pay(hot, &wallet, batch, &args).await,
            None => Ok(Output::new(json!({"payouts": []}), "").warn("no payouts are queued")),
        },
        PayoutCommand::Retry { id, submit } => {
            let batch = wallet
                .payouts()
                .retry_batch(id, explorer, batch_options(hot, &wallet, &submit))
                .await
                .map_err(failure)?;
            pay(hot, &wallet, batch, &submit).await
        }
        PayoutCommand::Queue(args) => queue(hot, &wallet, &args).await,
    }
}

async fn list(hot: &HotSession, wallet: &HotWallet, args: ListArgs) -> Result<Output, Failure> {
    let mut filter = PayoutFilter {
        state: args.state,
        request_id: args.request_id,
        payment_id: match &args.payment_id {
            Some(id) => Some(id.in_wallet(wallet).await?),
            None => None,
        },
        before: None,
    };
    let (mut payouts, limit) = (Vec::new(), RowLimit::new(hot, args.limit, SCREEN));
    while let missing @ 1.. = limit.missing(payouts.len()) {
        let page = wallet
            .payouts()
            .list(filter.clone(), missing.min(PAGE), hot.network())
            .await
            .map_err(failure)?;
        payouts.extend(page.items);
        filter.before = page.next_cursor.and_then(|cursor| cursor.parse().ok());
        if filter.before.is_none() {
            break;
        }
    }
    let more = limit.cut(&mut payouts);
    let lines = Vec::from_iter(payouts.iter().map(format_payout));
    Ok(Output::new(payouts, lines.join("\n")).warn_all(more))
}

/// The dry run of a watch-only wallet shows the batch that its PSBT would have.
fn batch_options(hot: &HotSession, wallet: &HotWallet, args: &SubmitArgs) -> BatchOptions {
    let found = hot.session.home.find(Some(wallet.name()));
    let is_watch_only = found.is_ok_and(|(_, kind)| kind == WalletKind::WatchOnly);
    BatchOptions {
        is_psbt: args.wants_psbt() || (args.dry_run && is_watch_only),
        is_dry_run: args.dry_run,
        ..BatchOptions::default()
    }
}

async fn pay(
    hot: &HotSession,
    wallet: &HotWallet,
    mut batch: Batch<'_>,
    args: &SubmitArgs,
) -> Result<Output, Failure> {
    batch.order.overrides = args.allow.overrides();
    let submission = Submission {
        hot,
        wallet,
        order: &batch.order,
        is_stdin_taken: false,
    };
    let output = submission.run(args).await?;
    wallet.payouts().keep_due(&batch).await;
    Ok(output.with("payouts", json!(batch.payouts)))
}

async fn queue(hot: &HotSession, wallet: &HotWallet, args: &QueueArgs) -> Result<Output, Failure> {
    let mut dismissed = Vec::new();
    for prefix in &args.dismiss {
        dismissed.push(prefix.in_wallet(wallet).await?);
    }
    if *args != QueueArgs::default() {
        let mut settings = ConfigurePayouts::default();
        (settings.batch_size, settings.max_age_s) = (args.batch_size, args.max_age);
        settings.fee_rate_sat_vb =
            (args.estimate_fee || args.fee_rate.is_some()).then_some(args.fee_rate);
        settings.paused = (args.pause || args.resume).then_some(args.pause);
        settings.max_fee_rate_sat_vb =
            (args.no_max_fee_rate || args.max_fee_rate.is_some()).then_some(args.max_fee_rate);
        settings.retry_failed =
            (args.retry_failed || args.no_retry_failed).then_some(args.retry_failed);
        wallet
            .payouts()
            .configure(settings)
            .await
            .map_err(failure)?;
    }
    if args.restored {
        wallet.payouts().declare_restored().await.map_err(failure)?;
    }
    if let Some(explorer) = hot.network()
        && (args.restored || !dismissed.is_empty())
        && wallet.payouts().queue().await.map_err(failure)?.restored
    {
        wallet.refresh(explorer).await.map_err(failure)?;
        wallet.review_stake(explorer).await;
        hot.show_notices(wallet).await;
    }
    for txid in dismissed {
        wallet.dismiss_spend(txid).await.map_err(failure)?;
    }
    if args.reconciled {
        Box::pin(super::reconcile::end(hot, wallet)).await?;
    }
    let queue = wallet
        .payouts()
        .describe_queue(hot.network())
        .await
        .map_err(failure)?;
    let spends = queue.unexplained_spends.iter();
    let warnings = Vec::from_iter(spends.map(|txid| {
        format!("no stored request explains the spend {txid}; see docs/wallet-restore.md")
    }));
    Ok(Output::new(&queue, format_queue(&queue))
        .warn_all(queue.error)
        .warn_all(warnings))
}

pub(super) fn format_payout(payout: &Payout) -> String {
    let mut fields = vec![
        payout.id.to_string(),
        utc(payout.created_at),
        payout.address.clone(),
        shown_amount(payout.amount_sat.to_sat()),
        json!(payout.state).as_str().unwrap_or_default().to_owned(),
    ];
    fields.extend(
        payout
            .txid
            .zip(payout.vout)
            .map(|(txid, vout)| format!("{txid}:{vout}")),
    );
    fields.extend(payout.label.clone());
    fields.extend(payout.reference.as_deref().map(shown_reference));
    fields.extend(
        payout
            .metadata
            .iter()
            .map(|(key, value)| displayable(&format!("{key}={value}"))),
    );
    let who = |token: &TokenName| displayable(token.label.as_ref().unwrap_or(&token.id));
    if payout.hold.is_some() || payout.decision.is_some() {
        fields.extend(
            payout
                .requested_by
                .as_ref()
                .map(|it| format!("requested by {}", who(it))),
        );
    }
    fields.extend(payout.decision.as_ref().map(|it| {
        let verb = if it.approved { "approved" } else { "rejected" };
        format!(
            "{verb} by {}",
            it.decided_by
                .as_ref()
                .map_or("the operator".to_owned(), who)
        )
    }));
    fields.extend(
        payout
            .error
            .as_deref()
            .map(|it| sentence_for(&std::io::stdout(), it)),
    );
    fields.join("  ")
}

pub(super) fn format_queue(queue: &PayoutQueue) -> String {
    let settings = queue.settings;
    let idle = if settings.paused { "paused" } else { "none" };
    let fee_rate = settings
        .fee_rate_sat_vb
        .map(|rate| format!("{rate} sat/vB"));
    let mut lines = vec![
        format!(
            "queued      {} ({})",
            queue.queued,
            shown_amount(queue.queued_sat.to_sat())
        ),
        format!(
            "next batch  {}",
            queue.due_at.map(utc).as_deref().unwrap_or(idle)
        ),
        format!("batch size  {}", settings.batch_size),
        format!("max age     {} s", settings.max_age_s),
        format!("fee rate    {}", fee_rate.as_deref().unwrap_or("estimated")),
    ];
    lines.extend(
        settings
            .max_fee_rate_sat_vb
            .map(|rate| format!("max rate    {rate} sat/vB")),
    );
    lines.extend(
        settings
            .retry_failed
            .then(|| "retries     automatic".to_owned()),
    );
    lines.extend((queue.set_aside > 0).then(|| format!("set aside   {}", queue.set_aside)));
    lines.extend(queue.held.map(|it| format!("held        {it}")));
    lines.extend(
        queue
            .shortfall_sat
            .map(|it| format!("short by    {}", shown_amount(it.to_sat()))),
    );
    lines.extend(queue.sweep.as_ref().map(|it| {
        format!(
            "sweep       above {} to {}",
            shown_amount(it.above_sat.to_sat()),
            it.to
        )
    }));
    lines.join("\n")
}
