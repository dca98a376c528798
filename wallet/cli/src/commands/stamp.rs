//! `stamp FILE...` and `stamp verify`: document timestamps.

mod files;
mod receipts;
mod verify;

use clap::{Args, Subcommand};
use serde_json::json;
use synod_service::errln;
use synod_wallet_core::{
    amount::parse_fee_rate,
    bitcoin::hashes::sha256,
    psbt::Review,
    stamp::{Batch, Locator},
    text::counted,
};
use synod_wallet_hot::hot::Order;
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::Output,
};

use self::{
    files::{Document, FileArgs},
    receipts::NewReceipts,
};
use super::{
    HotSession, explorer_failure,
    submit::{Submission, SubmitArgs},
};

/// Options of `stamp`.
#[derive(Debug, Clone, Args)]
#[command(subcommand_negates_reqs = true, disable_help_subcommand = true)]
pub(crate) struct StampArgs {
    #[command(subcommand)]
    command: Option<StampCommand>,
    #[command(flatten)]
    files: FileArgs,
    /// Also stamp files that have a receipt; the old receipt is kept as FILE.ots.1, FILE.ots.2, ...
    #[arg(long)]
    again: bool,
    /// Fee rate in sat/vB [default: the explorer's estimate for six blocks]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    #[command(flatten)]
    submit: SubmitArgs,
}

#[derive(Debug, Clone, Subcommand)]
enum StampCommand {
    /// Check files against their receipts and show when they existed; completes pending receipts, and needs no wallet
    Verify(verify::VerifyArgs),
}

pub(crate) async fn run(hot: &HotSession, args: &StampArgs) -> Result<Output, Failure> {
    match &args.command {
        None => stamp(hot, args).await,
        Some(StampCommand::Verify(verify)) if args.files.is_empty() => {
            verify::run(hot, verify).await
        }
        Some(_) => Err(
            Failure::new(Exit::Usage, "usage", "`verify` must precede the files")
                .hint("write ./verify for a file of that name"),
        ),
    }
}

async fn stamp(hot: &HotSession, args: &StampArgs) -> Result<Output, Failure> {
    let fee_rate = args.fee_rate.as_deref().map(parse_fee_rate).transpose()?;
    // Hashing may take long, so a missing wallet is reported before it.
    hot.session.public_wallet()?;
    let (named, again) = (args.files.clone(), args.again);
    let (documents, digests) = blocking(move || read(&named, again)).await??;
    let batch =
        Batch::new(&digests).map_err(|e| Failure::new(Exit::Internal, "stamp-failed", e))?;

    let wallet = hot.fresh_wallet().await?;
    let fee_rate = hot.fee_rate(&wallet, fee_rate).await?;
    let chain_id = match hot.network() {
        Some(explorer) => explorer.chain_id().await,
        None => None,
    };
    let count = counted(documents.len(), "file");
    let overrides = args.submit.allow.overrides();
    let mut order = Order::of_data(batch.root()[..].to_vec(), fee_rate, overrides);
    if !hot.session.yes {
        errln!("Stamping {count}; the Merkle root is {}.", batch.root());
    }
    order.request.label = Some(format!("timestamp of {count}"));
    let submission = Submission {
        hot,
        wallet: &wallet,
        order: &order,
        is_stdin_taken: args.files.is_stdin_taken(),
    };

    // Correctness: the nonces exist only in the receipts, so these are durable before the transaction is signed.
    let mut receipts = NewReceipts::default();
    let outcome = submission.run_after(&args.submit, |review: &Review| {
        let input = review.inputs.first().map(|input| input.outpoint);
        let locator = Locator {
            input: input.unwrap_or_default(),
            chain_id,
        };
        receipts.write(&documents, again, |at| batch.receipt(at, locator).encode())
    });
    let files = documents.iter().zip(&digests).map(|(document, digest)| {
        json!({"file": document.file.to_string_lossy(), "receipt": document.receipt.to_string_lossy(), "sha256": digest})
    });
    let (root, files) = (json!(batch.root()), files.collect());
    match outcome.await {
        Ok(output) => Ok(output
            .with("root", root)
            .with("files", files)
            .warn_all(receipts.notice())),
        Err(failure) if failure.exit() == Exit::Unsent => Err(failure),
        Err(failure) => {
            receipts.undo();
            Err(failure)
        }
    }
}

/// Lists and hashes the files. What would prevent a receipt is reported before any file is read.
fn read(named: &FileArgs, again: bool) -> Result<(Vec<Document>, Vec<sha256::Hash>), Failure> {
    let documents = files::without_receipts(named.paths()?.into_iter().map(Document::new));
    for document in &documents {
        files::check_regular(&document.file)?;
        receipts::check_free(&document.receipt, again)?;
    }
    let digests = documents.iter().map(|it| files::hash(&it.file));
    let digests = digests.collect::<Result<_, _>>()?;
    Ok((documents, digests))
}

/// Runs file operations off the main task, which must stay responsive to Ctrl-C.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Failure> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Failure::new(Exit::Internal, "runtime", error))
}
