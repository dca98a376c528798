//! `bump`, `cancel` and `cpfp`: fee bumping and cancellation of unconfirmed payments.

use clap::Args;
use synod_wallet_core::amount::parse_fee_rate;
use synod_wallet_hot::hot::{AmendRequest, Amendment, HotWallet};
use synod_wallet_offline::{exit::Failure, output::Output};

use super::{
    HotSession, failure,
    submit::{Submission, SubmitArgs},
};
use crate::resolve::TxidPrefix;

/// Options of all three commands.
#[derive(Debug, Clone, Args)]
struct AmendArgs {
    /// Idempotency key: a request that is repeated with the same id is executed once
    #[arg(long, value_name = "ID", conflicts_with_all = ["psbt", "output", "encoding"])]
    request_id: Option<String>,
    #[command(flatten)]
    submit: SubmitArgs,
}

/// Options of `bump`.
#[derive(Debug, Clone, Args)]
pub(crate) struct BumpArgs {
    /// The unconfirmed transaction's id, or its first 8 digits
    txid: TxidPrefix,
    /// The new fee rate in sat/vB, including unconfirmed ancestors [default: the explorer's estimate for the next block, and at least the minimum for a replacement]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Also cancel later payments that spend this one's change; without this option the command lists them and fails
    #[arg(long)]
    cancel_later: bool,
    /// Deduct the fee from the recipient's amount if change and other coins cannot cover it; implied for payments made with
    /// --max
    #[arg(long)]
    fee_from_amount: bool,
    #[command(flatten)]
    amend: AmendArgs,
}

/// Options of `cancel`.
#[derive(Debug, Clone, Args)]
pub(crate) struct CancelArgs {
    /// The unconfirmed transaction's id, or its first 8 digits
    txid: TxidPrefix,
    /// Fee rate in sat/vB [default: the explorer's estimate, and at least the minimum for a replacement]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Also cancel later payments that spend this one's change; without this option the command lists them and fails
    #[arg(long)]
    cancel_later: bool,
    #[command(flatten)]
    amend: AmendArgs,
}

/// Options of `cpfp`.
#[derive(Debug, Clone, Args)]
pub(crate) struct CpfpArgs {
    /// The unconfirmed transaction, incoming or outgoing
    txid: TxidPrefix,
    /// Target fee rate in sat/vB for the package of the transaction, its ancestors and the child
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: String,
    #[command(flatten)]
    amend: AmendArgs,
}

pub(crate) async fn bump(hot: &HotSession, args: &BumpArgs) -> Result<Output, Failure> {
    let fee_rate = args.fee_rate.as_deref().map(parse_fee_rate).transpose()?;
    let wallet = open(hot, &args.txid).await?;
    let request = AmendRequest {
        amendment: Amendment::Bump,
        txid: args.txid.in_wallet(&wallet).await?,
        fee_rate,
        cancels_later: args.cancel_later,
        fee_from_amount: args.fee_from_amount,
        overrides: args.amend.submit.allow.overrides(),
    };
    let outcome = amend(hot, &wallet, &request, &args.amend).await;
    outcome.map_err(|failure| match failure.code() {
        "fee-too-high" | "fee-rate-too-high" | "fee-share-too-high" if fee_rate.is_none() => failure
            .hint("--allow-high-fee pays that; --fee-rate sets a lower rate, with which the payment may wait longer"),
        _ => failure,
    })
}

pub(crate) async fn cancel(hot: &HotSession, args: &CancelArgs) -> Result<Output, Failure> {
    let fee_rate = args.fee_rate.as_deref().map(parse_fee_rate).transpose()?;
    let wallet = open(hot, &args.txid).await?;
    let request = AmendRequest {
        amendment: Amendment::Cancel,
        txid: args.txid.in_wallet(&wallet).await?,
        fee_rate,
        cancels_later: args.cancel_later,
        fee_from_amount: false,
        overrides: args.amend.submit.allow.overrides(),
    };
    amend(hot, &wallet, &request, &args.amend).await
}

pub(crate) async fn cpfp(hot: &HotSession, args: &CpfpArgs) -> Result<Output, Failure> {
    let fee_rate = Some(parse_fee_rate(&args.fee_rate)?);
    let wallet = open(hot, &args.txid).await?;
    let request = AmendRequest {
        amendment: Amendment::Cpfp,
        txid: args.txid.in_wallet(&wallet).await?,
        fee_rate,
        cancels_later: false,
        fee_from_amount: false,
        overrides: args.amend.submit.allow.overrides(),
    };
    amend(hot, &wallet, &request, &args.amend).await
}

/// Opens the selected wallet. If none is selected, the error names those that have the transaction.
async fn open(hot: &HotSession, txid: &TxidPrefix) -> Result<HotWallet, Failure> {
    let failure = match hot.fresh_wallet().await {
        Err(failure) if failure.code() == "wallet-ambiguous" => failure,
        outcome => return outcome,
    };
    let mut options = Vec::new();
    for candidate in hot.searched_wallets() {
        if !txid.search(&candidate).await.is_empty() {
            options.extend(candidate.session.wallet.map(|name| format!("-w {name}")));
        }
    }
    if options.is_empty() {
        return Err(failure);
    }
    Err(failure.hint(format!(
        "select the wallet that has this transaction: {}",
        options.join(" or ")
    )))
}

/// Builds the transaction, and shows it, writes it as a PSBT, or signs and sends it.
async fn amend(
    hot: &HotSession,
    wallet: &HotWallet,
    request: &AmendRequest,
    args: &AmendArgs,
) -> Result<Output, Failure> {
    let mut order = wallet
        .amendment(hot.network(), request)
        .await
        .map_err(failure)?;
    order.request.key.clone_from(&args.request_id);
    let submission = Submission {
        hot,
        wallet,
        order: &order,
        is_stdin_taken: false,
    };
    submission.run(&args.submit).await
}
