//! `psbt create`, and the offline PSBT commands with data from the wallet database and the explorer.

use std::io::Write as _;

use clap::{Args, Subcommand};
use serde_json::json;
use synod_wallet_core::{
    bitcoin::{Psbt, Transaction},
    psbt::{self, ChainState, Review},
    references,
};
use synod_wallet_hot::{
    hot::{HotWallet, unsigned_txid},
    inputs::lacks_proof,
    store::{PaymentRow, Store, Work},
};
use synod_wallet_offline::{
    commands::psbt::{self as offline, OutputArgs, psbt_output, render_prompt},
    exit::Failure,
    home::WalletKind,
    output::Output,
};

use super::{HotSession, failure, send::PaymentArgs, submit::release_on_failure};

/// The PSBT commands.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum PsbtCommand {
    /// Create an unsigned PSBT; its coins are reserved for a day
    Create(Box<DraftArgs>),
    #[command(flatten)]
    Local(offline::PsbtCommand),
}

/// Options of `psbt create`.
#[derive(Debug, Clone, Args)]
pub(crate) struct DraftArgs {
    #[command(flatten)]
    payment: PaymentArgs,
    /// Idempotency key: it pays these recipients once, by a PSBT or by `send`
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
    /// Let the request id pay after its PSBT was abandoned or has expired
    #[arg(long, requires = "request_id")]
    retry: bool,
    #[command(flatten)]
    output: OutputArgs,
}

pub(crate) async fn run(hot: &HotSession, command: PsbtCommand) -> Result<Output, Failure> {
    let args = match command {
        PsbtCommand::Create(args) => args,
        PsbtCommand::Local(offline::PsbtCommand::Finalize(args)) => {
            let mut psbts = [offline::read_psbt(&args.file)?];
            complete(hot, &mut psbts).await?;
            let [psbt] = psbts;
            return offline::finalize(&args, psbt);
        }
        PsbtCommand::Local(offline::PsbtCommand::Inspect(args)) => {
            let psbts = read_whole(hot, &args.file).await?;
            let owner = owner(hot, &psbts[0]).await;
            let refusal = check_all_unpaid(hot, owner.as_ref(), &psbts).await.err();
            let refusal = refusal.map(|it| format!("`psbt sign` refuses this: {}", it.message()));
            let chain_state = chain_state(hot, owner.as_ref(), &psbts[0]).await;
            return Ok(offline::inspect(&hot.session, &args, psbts, chain_state)?.warn_all(refusal));
        }
        PsbtCommand::Local(offline::PsbtCommand::Sign(args)) => {
            let psbts = read_whole(hot, &args.file).await?;
            let owner = owner(hot, &psbts[0]).await;
            check_all_unpaid(hot, owner.as_ref(), &psbts).await?;
            let chain_state = chain_state(hot, owner.as_ref(), &psbts[0]).await;
            let transactions = Vec::from_iter(psbts.iter().map(|it| it.unsigned_tx.clone()));
            let output = offline::run_sign(&hot.session, &args, psbts, chain_state)?;
            if let Some(wallet) = owner {
                for transaction in &transactions {
                    wallet
                        .expect_signature(transaction)
                        .await
                        .map_err(failure)?;
                }
            }
            return Ok(output);
        }
        PsbtCommand::Local(command) => return offline::run(&hot.session, &command),
    };
    let wallet = hot.fresh_wallet().await?;
    let payees = args.payment.read_payees(hot).await?;
    let mut order = args
        .payment
        .order(hot, &wallet, args.request_id.clone(), payees)
        .await?;
    order.request.is_single = !args.retry;
    let (preview, payment) = wallet
        .draft_order(hot.network(), &order)
        .await
        .map_err(failure)?;
    wallet.label_recipients(payment.txid, &order.payees).await;
    let output = draft_output(hot, &preview.review, &payment, &args.output);
    release_on_failure(hot, payment.id, output).await
}

/// Reads PSBTs and puts in the previous transactions that prove their amounts: many programs leave them out. Taproot
/// signatures prove the amounts by themselves.
async fn read_whole(hot: &HotSession, file: &str) -> Result<Vec<Psbt>, Failure> {
    let mut psbts = offline::read_psbts(file)?;
    if psbts.iter().any(lacks_proof)
        && let Ok(wallet) = hot.fresh_wallet().await
    {
        for psbt in &mut psbts {
            wallet.complete_psbt(psbt).await.map_err(failure)?;
        }
    }
    // The review names what is missing still.
    Ok(psbts)
}

/// Puts back what a signer has removed from PSBTs, as far as the selected wallet or those that have created them know it.
pub(super) async fn complete(hot: &HotSession, psbts: &mut [Psbt]) -> Result<(), Failure> {
    let mut short = Vec::from_iter(
        psbts
            .iter_mut()
            .filter(|it| psbt::finalize((**it).clone()).is_err()),
    );
    if short.is_empty() {
        return Ok(());
    }
    let work = Vec::from_iter(
        short
            .iter()
            .map(|it| Work::Psbt(it.unsigned_tx.compute_txid())),
    );
    let mut wallets = Vec::from_iter(hot.wallet().await.ok());
    for (name, _) in hot.session.home.wallets().unwrap_or_default() {
        let is_open = wallets.iter().any(|it| it.name() == name.as_str());
        if !is_open && has_work(hot, name.as_str(), &work).await {
            wallets.extend(open(hot, name.as_str()).await);
        }
    }
    for wallet in &wallets {
        for psbt in &mut short {
            wallet.complete_psbt(psbt).await.map_err(failure)?;
        }
    }
    Ok(())
}

/// Returns whether a wallet has any of this work, without opening it.
async fn has_work(hot: &HotSession, name: &str, work: &[Work]) -> bool {
    let path = Store::last_path(hot.session.home.dir(), name, &hot.explorer).await;
    let summary = Store::summary(&path).await.unwrap_or_default();
    work.iter().any(|it| summary.work.contains(it))
}

/// Opens the wallet that a PSBT spends from, if there is one.
async fn owner(hot: &HotSession, psbt: &Psbt) -> Option<HotWallet> {
    let public = offline::wallet_for(&hot.session, psbt).ok()??;
    open(hot, public.name.as_str()).await
}

async fn open(hot: &HotSession, name: &str) -> Option<HotWallet> {
    let mut named = hot.clone();
    named.session.wallet = Some(name.to_owned());
    named.wallet().await.ok()
}

/// As [`check_unpaid`], in the wallets that have created the PSBTs of some transactions. `-w` may name another wallet, such as a signer.
/// Returns those wallets.
pub(super) async fn check_sendable(
    hot: &HotSession,
    transactions: &[Transaction],
) -> Result<Vec<HotWallet>, Failure> {
    let (home, mut opened) = (&hot.session.home, Vec::new());
    let work = Vec::from_iter(
        transactions
            .iter()
            .map(|it| Work::Psbt(unsigned_txid(it.clone()))),
    );
    for (name, _) in home.wallets().unwrap_or_default() {
        if has_work(hot, name.as_str(), &work).await
            && let Some(wallet) = open(hot, name.as_str()).await
        {
            for transaction in transactions {
                check_unpaid(hot, &wallet, transaction).await?;
            }
            opened.push(wallet);
        }
    }
    Ok(opened)
}

async fn check_all_unpaid(
    hot: &HotSession,
    owner: Option<&HotWallet>,
    psbts: &[Psbt],
) -> Result<(), Failure> {
    if let Some(wallet) = owner {
        for psbt in psbts {
            check_unpaid(hot, wallet, &psbt.unsigned_tx).await?;
        }
    }
    Ok(())
}

/// Fails if another copy of the wallet may have paid the request of a PSBT.
async fn check_unpaid(
    hot: &HotSession,
    wallet: &HotWallet,
    transaction: &Transaction,
) -> Result<(), Failure> {
    let sync = wallet.refresh(&hot.explorer);
    Box::pin(wallet.check_psbt(transaction, hot.network(), sync))
        .await
        .map_err(failure)
}

/// Returns what the wallet that a PSBT spends from knows for its review; without such a wallet, what a cold one does.
async fn chain_state(hot: &HotSession, owner: Option<&HotWallet>, psbt: &Psbt) -> ChainState {
    let known = async { owner?.chain_state(hot.network(), psbt).await.ok() };
    known.await.unwrap_or_else(offline::offline_chain_state)
}

/// Prints the review of an unsigned payment and returns its PSBT.
pub(crate) fn draft_output(
    hot: &HotSession,
    review: &Review,
    payment: &PaymentRow,
    output: &OutputArgs,
) -> Result<Output, Failure> {
    // The reader of a long review may quit early; the signer shows it again.
    let _ = writeln!(std::io::stderr(), "{}", render_prompt(&hot.session, review));
    let data = json!({"payment": payment.id, "fee_sat": review.fee_sat, "held_until": payment.held_until()});
    let warnings = review.warnings();
    let output = psbt_output(review.psbt(), output, data)?;
    let warnings = warnings.iter().map(ToString::to_string);
    Ok(output.warn_all(warnings.chain(device_warning(hot, review))))
}

/// Warns of references that hardware signers refuse, if the wallet is watch-only.
pub(super) fn device_warning(hot: &HotSession, review: &Review) -> Option<String> {
    let warning = references::device_warning(&review.psbt().unsigned_tx)?;
    let kind = hot.session.public_wallet().ok()?.wallet_kind;
    (kind == WalletKind::WatchOnly).then_some(warning)
}
