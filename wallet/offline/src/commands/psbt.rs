//! `psbt inspect|verify|sign|combine|finalize|qr`.

mod batch;
mod contract;
mod device;
mod inspect;
mod output;
mod qr;
mod show;
mod sign;
mod sign_shared;
mod stake;

use std::time::{SystemTime, UNIX_EPOCH};

use clap::{Args, Subcommand};
use serde_json::json;
use synod_wallet_core::{
    amount::Ticker,
    bitcoin::{Psbt, Transaction, bip32::Fingerprint, consensus::encode::serialize_hex},
    psbt::{self, ChainState, Overrides, Review},
    stake::find_ticker,
};

pub use self::{
    batch::{batch_output, read_batch_file, read_psbts, render_batch},
    device::{DeviceSigned, REFERENCE_FAILURES, sign_on_device},
    inspect::inspect,
    output::{OutputArgs, psbt_output},
    qr::QrArgs,
    show::{render, render_prompt},
    sign::{
        Approval, Approved, approve_unattended, ask, check_unattended, is_prompted, run_sign, sign,
        sign_with,
    },
    sign_shared::{missing_signatures, sign_shared},
};
use super::{PublicWallet, Session, address::VERIFIED, read_public_wallet, shared};
use crate::{
    exit::{Exit, Failure},
    hints::quote_file,
    output::Output,
};

/// The PSBT commands.
#[derive(Debug, Clone, Subcommand)]
pub enum PsbtCommand {
    /// Review a PSBT: amounts, fee, warnings and reasons to refuse it
    Inspect(InspectArgs),
    /// Verify that a returned PSBT matches the original
    Verify(VerifyArgs),
    /// Review a PSBT and sign this wallet's inputs
    Sign(SignArgs),
    /// Combine the signatures of several copies of a PSBT
    Combine(CombineArgs),
    /// Finalize a fully signed PSBT
    Finalize(FinalizeArgs),
    /// Display a PSBT as QR codes, for signers with a camera
    Qr(QrArgs),
}

/// Options of `psbt inspect`.
#[derive(Debug, Clone, Args)]
pub struct InspectArgs {
    /// The PSBT, or a batch with one per line; - for standard input
    pub file: String,
    /// Exit with code 9 unless it is fully signed
    #[arg(long)]
    pub require_complete: bool,
}

/// Options of `psbt verify`.
#[derive(Debug, Clone, Args)]
pub struct VerifyArgs {
    /// The returned PSBT, - for standard input
    pub file: String,
    /// The original PSBT
    #[arg(long, value_name = "FILE")]
    pub against: String,
    /// Exit with code 9 unless it is fully signed
    #[arg(long)]
    pub require_complete: bool,
}

/// Options of `psbt sign`.
#[derive(Debug, Clone, Args)]
pub struct SignArgs {
    /// The PSBT, or a batch with one per line; - for standard input
    pub file: String,
    /// Where the signed PSBT goes.
    #[command(flatten)]
    pub output: OutputArgs,
    /// Sign with the hardware signer that has this master key fingerprint (requires HWI)
    #[arg(long, value_name = "FINGERPRINT", value_parser = crate::cli::parse_fingerprint)]
    pub signer: Option<Fingerprint>,
    /// What is allowed.
    #[command(flatten)]
    pub allow: AllowArgs,
    /// Exit with code 9 unless it is fully signed
    #[arg(long)]
    pub require_complete: bool,
}

/// Refusals that can be allowed, each by its own name.
#[derive(Debug, Clone, Copy, Default, Args)]
pub struct AllowArgs {
    /// Allow a fee above the limits
    #[arg(long)]
    pub allow_high_fee: bool,
    /// Allow outputs that are marked as change but cannot be verified
    #[arg(long)]
    pub allow_unverified_change: bool,
    /// Allow sighash types other than ALL and DEFAULT
    #[arg(long)]
    pub allow_sighash: bool,
    /// Allow signing a transaction that conflicts with one signed before, and is not its fee bump
    #[arg(long)]
    pub allow_replacement: bool,
    /// Allow a payment that repeats a signed or drafted one from other coins
    #[arg(long)]
    pub allow_repeat: bool,
    /// Allow an amount to OP_RETURN or to a script of an unknown type
    #[arg(long)]
    pub allow_unspendable: bool,
}

impl AllowArgs {
    /// Returns the review's overrides.
    pub fn overrides(self) -> Overrides {
        Overrides {
            high_fee: self.allow_high_fee,
            unverified_change: self.allow_unverified_change,
            sighash: self.allow_sighash,
            replacement: self.allow_replacement,
            repeat: self.allow_repeat,
            unspendable: self.allow_unspendable,
        }
    }
}

/// Options of `psbt combine`.
#[derive(Debug, Clone, Args)]
pub struct CombineArgs {
    /// The PSBTs
    #[arg(required = true, num_args = 2..)]
    pub files: Vec<String>,
    /// Where the joined PSBT goes.
    #[command(flatten)]
    pub output: OutputArgs,
}

/// Options of `psbt finalize`.
#[derive(Debug, Clone, Args)]
pub struct FinalizeArgs {
    /// The PSBT, - for standard input
    pub file: String,
}

/// Runs a PSBT command.
///
/// # Errors
/// See the commands; nothing is signed that a rule refuses.
pub fn run(session: &Session, command: &PsbtCommand) -> Result<Output, Failure> {
    match command {
        PsbtCommand::Inspect(args) => inspect(
            session,
            args,
            read_psbts(&args.file)?,
            offline_chain_state(),
        ),
        PsbtCommand::Verify(args) => verify(args),
        PsbtCommand::Sign(args) => run_sign(
            session,
            args,
            read_psbts(&args.file)?,
            offline_chain_state(),
        ),
        PsbtCommand::Combine(args) => combine(args),
        PsbtCommand::Finalize(args) => finalize(args, read_psbt(&args.file)?),
        PsbtCommand::Qr(args) => qr::run(args),
    }
}

/// Returns what a reviewer without a network knows: the time.
pub fn offline_chain_state() -> ChainState {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    ChainState {
        now_unix: now.map_or(0, |since| since.as_secs()),
        ..ChainState::default()
    }
}

/// Reads a PSBT from a file or standard input: in any encoding, as the text of scanned QR codes, or as an image of them.
///
/// # Errors
/// When it is missing, too long or invalid.
pub fn read_psbt(file: &str) -> Result<Psbt, Failure> {
    batch::single(read_psbts(file)?)
}

/// Finds the wallet that a PSBT is reviewed for. Without one, all inputs and outputs count as foreign.
///
/// # Errors
/// When the wallet that was named cannot be read.
pub fn wallet_for(session: &Session, psbt: &Psbt) -> Result<Option<PublicWallet>, Failure> {
    if let Some(shared) = shared::find(session, psbt)? {
        return Ok(Some(shared.public));
    }
    match session.public_wallet() {
        Ok(public) => Ok(Some(public)),
        Err(_) if session.wallet.is_none() => Ok(None),
        Err(failure) => Err(failure),
    }
}

/// Names the wallets of the directory that outputs pay; damaged files are left out.
fn name_paid_wallets(session: &Session, reviews: &mut [Review]) {
    let wallets = session.home.wallets().unwrap_or_default();
    // Speed: the directory of a wallet service can have thousands of wallets.
    let count = if wallets.len() <= 20 { VERIFIED } else { 20 };
    for (name, kind) in wallets {
        if let Ok(public) = read_public_wallet(&session.home, name, kind) {
            psbt::name_paid_wallet(reviews, public.name.as_str(), &public.descriptors, count);
        }
    }
}

/// Names the coin as the file does, unless the network has named it.
fn adopt_ticker(psbts: &[Psbt]) {
    Ticker::select(Ticker::current().or_else(|| find_ticker(psbts.first()?)));
}

/// Reports how many signatures a shared wallet's payment still needs.
fn missing_text(missing: usize, is_complete: bool) -> String {
    match missing {
        _ if is_complete => "fully signed and ready for `tx broadcast`".to_owned(),
        0 => "there are enough signatures, but one of them is invalid".to_owned(),
        1 => "1 more signature is needed".to_owned(),
        missing => format!("{missing} more signatures are needed"),
    }
}

fn verify(args: &VerifyArgs) -> Result<Output, Failure> {
    let comparison = psbt::compare(&read_psbt(&args.file)?, &read_psbt(&args.against)?);
    if !comparison.is_faithful() {
        let what = if comparison.is_same_transaction {
            "a coin's description"
        } else {
            "the transaction"
        };
        let message = format!("{what} was changed: do not use this PSBT");
        return Err(Failure::new(Exit::Refused, "psbt-changed", message));
    }
    if args.require_complete && !comparison.is_complete {
        return Err(Failure::new(
            Exit::Incomplete,
            "psbt-incomplete",
            "unchanged, but not fully signed",
        ));
    }
    let signed = comparison.newly_signed.len();
    let complete = if comparison.is_complete {
        "fully signed"
    } else {
        "not fully signed"
    };
    let inputs = if signed == 1 { "input" } else { "inputs" };
    let text = format!("The transaction is unchanged; {signed} {inputs} newly signed; {complete}.");
    Ok(Output::new(comparison, text))
}

fn combine(args: &CombineArgs) -> Result<Output, Failure> {
    let psbts: Vec<Psbt> = args
        .files
        .iter()
        .map(|file| read_psbt(file))
        .collect::<Result<_, _>>()?;
    let mut psbts = psbts.into_iter();
    let first = psbts
        .next()
        .ok_or_else(|| Failure::new(Exit::Usage, "usage", "no PSBT was given"))?;
    let joined = psbt::combine(first, psbts)?;
    psbt_output(&joined, &args.output, json!({}))
}

/// Makes the transaction of a fully signed PSBT.
///
/// # Errors
/// [`Exit::Incomplete`] when a signature is missing, or the coin that it signs for.
pub fn finalize(args: &FinalizeArgs, psbt: Psbt) -> Result<Output, Failure> {
    let transaction = final_transaction(&args.file, psbt, None)?;
    let hex = serialize_hex(&transaction);
    let data =
        json!({"txid": transaction.compute_txid(), "hex": hex, "size_vb": transaction.vsize()});
    Ok(Output::new(data, hex))
}

/// Returns the transaction of a fully signed PSBT, which was read from `file`. `number` is its place in a batch, from 1.
///
/// # Errors
/// As [`finalize`].
pub fn final_transaction(
    file: &str,
    psbt: Psbt,
    number: Option<usize>,
) -> Result<Transaction, Failure> {
    let lacks_coins = psbt
        .inputs
        .iter()
        .any(|input| input.witness_utxo.is_none() && input.non_witness_utxo.is_none());
    let (_, transaction) = psbt::finalize(psbt).map_err(|error| {
        let failure = Failure::from(error);
        let file = quote_file(file);
        if let Some(number) = number {
            return failure.about(&format!("PSBT {number} of the batch")).hint(if lacks_coins {
                "the signer returned its signatures only; `psbt combine` restores the rest, for one line of the batch at a time".to_owned()
            } else {
                format!("`synod-wallet psbt inspect {file}` shows the missing signatures; have the next signer sign the same file")
            });
        }
        failure.hint(if lacks_coins {
            format!("the signer returned its signatures only; `synod-wallet psbt combine ORIGINAL {file}` restores the rest")
        } else {
            format!("`synod-wallet psbt inspect {file}` shows the missing signatures; `synod-wallet psbt combine {file} OTHER` adds those of another signer")
        })
    })?;
    Ok(transaction)
}
