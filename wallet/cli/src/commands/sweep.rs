//! `sweep`.

use clap::Args;
use serde_json::json;
use synod_wallet_core::{
    amount::parse_fee_rate,
    psbt::PsbtError,
    sweep::{MAX_SWEEP_ADDRESSES, MAX_SWEEP_KEYS_BYTES},
    text::counted,
};
use synod_wallet_hot::{
    responses::txid_hex,
    sweep::{DEFAULT_GAP, MAX_GAP, PreparedSweep},
};
use synod_wallet_offline::{
    commands::psbt::{AllowArgs, ask, render},
    exit::{Exit, Failure},
    io::read_secret_text,
    output::Output,
};

use super::{HotSession, explorer_failure};
use crate::failure::failure;

/// Options of `sweep`.
#[derive(Debug, Clone, Args)]
pub(crate) struct SweepArgs {
    /// File with private keys (WIF) or private descriptors, one per line, or a node's member.key; - for standard input [default: prompt]
    #[arg(long, value_name = "FILE")]
    key_file: Option<String>,
    /// Fee rate in sat/vB [default: the explorer's estimate for six blocks]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Number of consecutive unused addresses after which the scan of a descriptor stops
    #[arg(long, value_name = "N", default_value_t = DEFAULT_GAP, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_GAP)))]
    gap_limit: u32,
    /// Show the sweep without signing or sending it
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    allow: AllowArgs,
}

pub(crate) async fn run(hot: &HotSession, args: &SweepArgs) -> Result<Output, Failure> {
    let explorer = hot.network().ok_or_else(|| {
        let message = "a sweep needs the explorer to find its coins";
        Failure::new(Exit::Usage, "sweep-offline", message).hint("remove --offline")
    })?;
    let wallet = hot.fresh_wallet().await?;
    let keys = read_keys(args.key_file.as_deref())?;
    let fee_rate = match &args.fee_rate {
        Some(text) => parse_fee_rate(text)?,
        None => explorer
            .fee_rate()
            .await
            .map_err(|error| explorer_failure(&error))?,
    };
    let sweep = PreparedSweep::new(
        (&wallet, explorer),
        &keys,
        fee_rate,
        args.gap_limit,
        args.dry_run,
    )
    .await
    .map_err(failure)?;
    let review = &sweep.review;
    let mut data = sweep.body.clone();
    let left = remainder(&sweep);
    if args.dry_run {
        return Ok(Output::new(data, render(&hot.session, review)).warn_all(left));
    }
    let refusals = review.refusals(args.allow.overrides());
    if !refusals.is_empty() {
        return Err(PsbtError::Refused(refusals).into());
    }
    let is_stdin_taken = args.key_file.as_deref() == Some("-");
    ask(&hot.session, review, is_stdin_taken, "Sweep this?")?;
    let txid = sweep
        .send(&wallet, explorer, crate::interrupt::defer)
        .await
        .map_err(failure)?;
    data.txid = Some(txid_hex(txid));
    match left {
        // A refusal could lose a race for leaked keys, so the sweep is sent first.
        Some(left) => Err(Failure::new(Exit::Timeout, "sweep-partial", left)
            .with_output(json!(data), txid.to_string())),
        None => Ok(Output::new(data, txid.to_string())),
    }
}

/// Says why the keys are still needed after a sweep.
fn remainder(sweep: &PreparedSweep) -> Option<String> {
    if sweep.body.scan_incomplete {
        return Some(format!(
            "the scan is incomplete: it stopped at {MAX_SWEEP_ADDRESSES} addresses of a descriptor, and later ones may hold coins; keep the keys"
        ));
    }
    sweep.has_rest.then(|| {
        format!(
            "{} not swept (immature, unconfirmed, or too many for one transaction): keep the keys and sweep again",
            counted(sweep.body.coins_left as usize, "coin")
        )
    })
}

/// Reads the keys from a file or a hidden prompt; they are never an argument, which other users could see.
fn read_keys(file: Option<&str>) -> Result<zeroize::Zeroizing<String>, Failure> {
    let read = read_secret_text(file, "Private key or descriptor: ", MAX_SWEEP_KEYS_BYTES);
    read.map_err(|failure| {
        failure.hint("--key-file takes the path of a file with the keys, or - for standard input")
    })
}
