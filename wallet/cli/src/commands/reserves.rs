//! `reserves sign|verify`: proofs of reserves, by BIP322 or in zero knowledge.

mod private;

use std::{path::PathBuf, sync::Arc};

use clap::{Args, Subcommand, builder::RangedU64ValueParser};
use serde_json::{Value, json};
use synod_api::AmountSat;
use synod_api::wallet::{ProvePrivateReserves, ReservesVerdict};
use synod_wallet_core::{
    amount::format_btc,
    message::{
        MAX_PROOF_BYTES, MessageError, Proof,
        private_reserves::{MAX_KEYS, MIN_KEYS, is_private_proof},
        verify_reserves,
    },
};
use synod_wallet_hot::{
    explorer::{Explorer, ExplorerError},
    reserves::{
        check_coins,
        private::{prove as prove_private, verify as verify_private},
        prove,
    },
    responses::amount,
};
use synod_wallet_offline::{
    commands::message::TextArgs,
    exit::{Exit, Failure},
    io::{read_text, write_public},
    output::Output,
};

use super::{HotSession, explorer_failure};
use crate::failure::failure;

/// The most lost coins that are shown.
const MAX_SHOWN: usize = 10;

/// The commands for proofs of reserves.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum ReservesCommand {
    /// Sign a message that proves control of this wallet's confirmed coins
    #[command(visible_alias = "prove")]
    Sign(SignArgs),
    /// Verify a proof and check that its coins are unspent; needs no wallet
    Verify(VerifyArgs),
}

/// Options of `reserves sign`.
#[derive(Debug, Clone, Args)]
pub(crate) struct SignArgs {
    #[command(flatten)]
    text: TextArgs,
    /// Prove control of one taproot coin of at least --amount without revealing which (unaudited)
    #[arg(long, requires = "amount")]
    private: bool,
    /// The amount that a private proof claims: 50000sat or 0.0005btc
    #[arg(long, requires = "private")]
    amount: Option<String>,
    /// The fewest keys that a private proof may hide among; it has all that qualify [default: 16]
    #[arg(long, value_name = "N", requires = "private", value_parser = RangedU64ValueParser::<u32>::from(MIN_KEYS as u64..=MAX_KEYS as u64))]
    anonymity_set: Option<u32>,
    /// Allow a set of only those keys that begin like yours, if more than 4,096 qualify
    #[arg(long, requires = "private")]
    allow_partial_set: bool,
    /// Write to this file instead of standard output
    #[arg(long, short = 'o', value_name = "FILE")]
    output: Option<PathBuf>,
    /// Overwrite the file if it exists
    #[arg(long)]
    force: bool,
}

/// Options of `reserves verify`.
#[derive(Debug, Clone, Args)]
pub(crate) struct VerifyArgs {
    /// The proof, - for standard input
    #[arg(value_name = "FILE")]
    proof: String,
    #[command(flatten)]
    text: TextArgs,
    /// Fail if the proof is for less than this amount
    #[arg(long)]
    amount: Option<String>,
    /// Accept a private proof for its block, although some of its coins have been spent since
    #[arg(long)]
    allow_partly_spent: bool,
}

pub(crate) async fn run(hot: &HotSession, command: &ReservesCommand) -> Result<Output, Failure> {
    match command {
        ReservesCommand::Sign(args) => match &args.amount {
            Some(min) => sign_private(hot, args, min).await,
            None => sign(hot, args).await,
        },
        ReservesCommand::Verify(args) => verify(hot, args).await,
    }
}

async fn sign(hot: &HotSession, args: &SignArgs) -> Result<Output, Failure> {
    let text = args.text.read()?;
    let keys = hot.session.account_keys()?;
    let wallet = hot.fresh_wallet().await?;
    let made = prove(&wallet, &text, Arc::new(keys))
        .await
        .map_err(failure)?;
    let sum = format_btc(made.sum_sat.to_sat());
    let summary = format!("{sum} in {} coins at height {}", made.coins, made.height);
    deliver(args, json!(made), &made.proof, &summary)
}

async fn sign_private(hot: &HotSession, args: &SignArgs, min: &str) -> Result<Output, Failure> {
    let request = ProvePrivateReserves {
        amount_sat: amount(hot.wallet_amount(min).await?.to_sat()).map_err(failure)?,
        message: args.text.read()?,
        anonymity_set: args.anonymity_set,
    };
    let explorer = online(hot)?;
    let keys = Arc::new(hot.session.account_keys()?);
    let made = prove_private(
        &hot.wallet().await?,
        explorer,
        request,
        keys,
        args.allow_partial_set,
    )
    .await
    .map_err(failure)?;
    let summary = private::describe(&made.claim, made.height);
    let output = deliver(args, json!(made), &made.proof, &summary)?;
    Ok(output.warn(&made.notice))
}

/// Prints a proof, or writes it to the requested file and prints its summary.
fn deliver(
    args: &SignArgs,
    mut data: Value,
    proof: &str,
    summary: &str,
) -> Result<Output, Failure> {
    let Some(path) = &args.output else {
        return Ok(Output::new(data, proof));
    };
    write_public(path, format!("{proof}\n").as_bytes(), args.force)?;
    data["file"] = json!(path);
    let text = format!("{summary}, written to {}", path.display());
    Ok(Output::new(data, text))
}

async fn verify(hot: &HotSession, args: &VerifyArgs) -> Result<Output, Failure> {
    let required = match &args.amount {
        Some(text) => Some(amount(hot.amount(text).await?.to_sat()).map_err(failure)?),
        None => None,
    };
    let written = read_text(&args.proof, MAX_PROOF_BYTES)?;
    let forms = args.text.read_forms()?;
    hot.find_ticker().await;
    if is_private_proof(&written) {
        return private::output(
            &verify_private(online(hot)?, written, forms, required)
                .await
                .map_err(failure)?,
            args.allow_partly_spent,
        );
    }
    let proof = check(&written, &forms)?;
    output(
        &proof,
        &check_coins(online(hot)?, &proof).await.map_err(failure)?,
        required,
    )
}

fn insufficient(proven: AmountSat) -> Failure {
    let message = format!(
        "the proof is for {}, which is less than --amount",
        format_btc(proven.to_sat())
    );
    Failure::new(Exit::InvalidData, "reserves-insufficient", message)
        .hint("request a proof of that amount")
}

fn online(hot: &HotSession) -> Result<&Explorer, Failure> {
    let explorer = hot.network();
    explorer.ok_or_else(|| explorer_failure(&ExplorerError::Offline))
}

/// Verifies the signatures; the text may have been signed with the line end of its file.
fn check(written: &str, forms: &[String]) -> Result<Proof, MessageError> {
    let mut outcome = Err(MessageError::Invalid);
    for text in forms {
        outcome = verify_reserves(written, text.as_bytes());
        if outcome != Err(MessageError::Invalid) {
            break;
        }
    }
    outcome
}

fn output(
    proof: &Proof,
    seen: &ReservesVerdict,
    required: Option<AmountSat>,
) -> Result<Output, Failure> {
    let data = json!(seen);
    let (sum, lost) = (format_btc(seen.sum_sat.to_sat()), &seen.lost);
    let height = seen.height.unwrap_or_default();
    let text = format!("{sum} in {} coins at height {height}", seen.coins);
    if lost.is_empty() {
        if required.is_some_and(|required| seen.sum_sat < required) {
            return Err(insufficient(seen.sum_sat));
        }
        let text = format!("valid: the signer can spend {text}");
        return Ok(Output::new(data, text));
    }
    let message = format!(
        "{} of {} coins are spent, unconfirmed or do not exist: {}",
        lost.len(),
        proof.coins.len(),
        shorten(lost)
    );
    let text = format!("remaining: {text}");
    Err(Failure::new(Exit::InvalidData, "reserves-lost", message)
        .hint("request a new proof")
        .with_output(data, text))
}

/// Lists the first of some coins.
fn shorten(coins: &[String]) -> String {
    let shown = coins[..coins.len().min(MAX_SHOWN)].join(", ");
    let rest = if coins.len() > MAX_SHOWN { " ..." } else { "" };
    format!("{shown}{rest}")
}
