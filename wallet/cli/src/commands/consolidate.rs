//! `consolidate`.

use std::{
    fs::File,
    io::Write as _,
    path::{Path, PathBuf},
    pin::{Pin, pin},
};

use clap::Args;
use serde_json::json;
use synod_service::errln;
use synod_wallet_core::{
    amount::{format_btc, parse_fee_rate},
    bitcoin::Amount,
    psbt::Overrides,
    text::counted,
    wallet::Consolidation,
};
use synod_wallet_hot::hot::ConsolidationRun;
use synod_wallet_offline::{
    commands::psbt::is_prompted,
    exit::{Exit, Failure},
    io::{confirm, write_output},
    output::{Output, sentence_for},
};

use super::{
    HotSession, failure,
    submit::{payment_output, suggest_psbt},
};
use crate::interrupt;

/// The most PSBTs and bytes of one file. With their signatures, they fit into what `psbt sign` and `tx broadcast` read.
const MAX_PSBTS: usize = 1000;
const MAX_FILE_BYTES: usize = 256 << 20;
/// The file name of standard output.
const STDOUT: &str = "-";

/// Options of `consolidate`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ConsolidateArgs {
    /// Merge only coins below this amount (50000sat or 0.0005btc)
    #[arg(long, value_name = "AMOUNT")]
    below: Option<String>,
    /// Fee rate in sat/vB [default: the explorer's estimate for six blocks]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Maximum number of coins in one transaction
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u16).range(2..=1000))]
    max_inputs: u16,
    /// Show the totals without signing or sending anything
    #[arg(long)]
    dry_run: bool,
    /// Write PSBTs to this new file (- for standard output), one per line, instead of sending
    #[arg(long, short = 'o', value_name = "FILE")]
    output: Option<PathBuf>,
    /// Allow a fee above the limits
    #[arg(long)]
    allow_high_fee: bool,
}

pub(crate) async fn run(hot: &HotSession, args: &ConsolidateArgs) -> Result<Output, Failure> {
    let below = match &args.below {
        Some(text) => Some(hot.wallet_amount(text).await?),
        None => None,
    };
    let given = args.fee_rate.as_deref().map(parse_fee_rate).transpose()?;
    let wallet = hot.fresh_wallet().await?;
    let wanted = Consolidation {
        below,
        fee_rate: hot.fee_rate(&wallet, given).await?,
        max_inputs: args.max_inputs.into(),
        as_psbts: args.output.is_some(),
    };
    let overrides = Overrides {
        high_fee: args.allow_high_fee,
        ..Overrides::default()
    };
    let mut run = ConsolidationRun::plan(&wallet, hot.network(), &wanted, overrides)
        .await
        .map_err(failure)?;
    if args.dry_run || run.remaining().is_empty() {
        return Ok(Output::new(run.report(), summary(&run)));
    }
    errln!("{}", sentence_for(&std::io::stderr(), &summary(&run)));
    run.check_fees(run.remaining().len()).map_err(failure)?;
    let result = match &args.output {
        Some(path) => draft(&mut run, path).await,
        None => send(hot, &mut run).await,
    };
    let report = run.into_report();
    let text = match &args.output {
        Some(path) if path.as_os_str() == STDOUT => {
            Vec::from_iter(report.psbts.iter().filter_map(|it| it.psbt.as_deref())).join("\n")
        }
        Some(path) => format!(
            "{} written to {}",
            counted(report.psbts.len(), "PSBT"),
            path.display()
        ),
        None => Vec::from_iter(report.transactions.iter().map(|it| it.txid.to_string())).join("\n"),
    };
    let rest = (report.remaining_coins > 0).then(|| {
        format!(
            "{} coins are left; repeat the command to merge them",
            report.remaining_coins
        )
    });
    match result {
        Ok(()) if args.output.is_some() => Ok(Output::new(report, text).warn_all(rest)),
        Ok(()) => Ok(Output::new(report, text).of_payment().warn_all(rest)),
        Err(error) if report.transactions.is_empty() && report.psbts.is_empty() => Err(error),
        Err(error) => {
            if let Some(rest) = rest {
                errln!("warning: {rest}");
            }
            Err(error.with_output(json!(report), text))
        }
    }
}

fn summary(run: &ConsolidationRun<'_>) -> String {
    let report = run.report();
    if report.remaining_coins == 0 {
        return "Nothing to consolidate: only confirmed, spendable coins that are worth their fee are merged. A fee above 10% of their amount needs --allow-high-fee.".to_owned();
    }
    let amount: Amount = run.remaining().iter().map(|merge| merge.amount).sum();
    format!(
        "{} coins in {}: {} return to this wallet, after {} sat in fees.",
        report.remaining_coins,
        counted(report.remaining_transactions, "transaction"),
        format_btc(amount.to_sat()),
        report.remaining_fee_sat
    )
}

async fn send(hot: &HotSession, run: &mut ConsolidationRun<'_>) -> Result<(), Failure> {
    hot.session.check_keys().map_err(suggest_psbt)?;
    if is_prompted(&hot.session, false) {
        confirm("Consolidate these coins?")?;
    }
    let keys = hot.session.wallet_keys().map_err(suggest_psbt)?;
    let mut signal = pin!(interrupt::defer());
    while has_next(run, signal.as_mut()).await? {
        let sent = run.send_next(&keys, hot.network(), interrupt::defer());
        if let Some(paid) = sent.await.map_err(failure)? {
            payment_output(&paid)?;
        }
    }
    Ok(())
}

/// Appends each PSBT as soon as it reserves its coins, so that an interrupted run leaves a usable file.
async fn draft(run: &mut ConsolidationRun<'_>, path: &Path) -> Result<(), Failure> {
    let (mut signal, mut count, mut bytes) = (pin!(interrupt::defer()), 0, 0);
    while count < MAX_PSBTS && bytes < MAX_FILE_BYTES && has_next(run, signal.as_mut()).await? {
        run.draft_next().await.map_err(failure)?;
        let Some(draft) = run.report().psbts.get(count) else {
            continue;
        };
        let line = format!("{}\n", draft.psbt.as_deref().unwrap_or_default());
        if path.as_os_str() != STDOUT
            && let Err(error) = append(path, &line, bytes)
        {
            run.release_last().await.map_err(failure)?;
            return Err(error.hint("choose another file"));
        }
        count += 1;
        bytes += line.len();
    }
    Ok(())
}

/// Adds a line to a file of `length` bytes; the first one creates it.
fn append(path: &Path, line: &str, length: usize) -> Result<(), Failure> {
    if length == 0 {
        return write_output(path, line.as_bytes(), false);
    }
    let appended = File::options()
        .append(true)
        .open(path)
        .and_then(|mut file| {
            let written = file
                .write_all(line.as_bytes())
                .and_then(|()| file.sync_all());
            written.or_else(|error| file.set_len(length as u64).and(Err(error)))
        });
    appended.map_err(|error| {
        Failure::new(
            Exit::Internal,
            "file-io",
            format!("cannot write {}: {error}", path.display()),
        )
    })
}

/// Shows the progress, and fails after a signal.
async fn has_next(
    run: &ConsolidationRun<'_>,
    signal: Pin<&mut impl Future<Output = ()>>,
) -> Result<bool, Failure> {
    let report = run.report();
    if report.remaining_transactions == 0 {
        return Ok(false);
    }
    let done = report.transactions.len() + report.psbts.len();
    if done > 0 {
        errln!(
            "{done} of {} transactions",
            done + report.remaining_transactions
        );
    }
    tokio::select! {
        biased;
        () = signal => Err(Failure::new(Exit::Interrupted, "interrupted", "interrupted")),
        () = std::future::ready(()) => Ok(true),
    }
}
