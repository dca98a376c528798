//! The last steps of every command that builds a transaction: preview it, write it as a PSBT, or sign and send it.

use clap::Args;
use serde_json::json;
use synod_service::errln;
use synod_wallet_core::psbt::{Overrides, PsbtError, Review};
use synod_wallet_hot::{
    hot::{HotWallet, Order, Paid, Prepared, Preview},
    request::{Amendment, Purpose},
    responses::{payment_body, with_fields},
};
use synod_wallet_offline::{
    commands::psbt::{AllowArgs, OutputArgs, ask, is_prompted, render},
    exit::{Exit, Failure},
    output::Output,
};

use super::{
    HotSession, failure,
    psbt::{device_warning, draft_output},
};
use crate::interrupt;

/// How often the user is prompted when each transaction becomes invalid before it is confirmed.
const MAX_REVIEWS: usize = 10;

/// Options of every command that builds a transaction and can leave the signing to others.
#[derive(Debug, Clone, Args)]
pub(crate) struct SubmitArgs {
    /// Show the transaction without signing or sending it
    #[arg(long, conflicts_with = "psbt")]
    pub(crate) dry_run: bool,
    /// Create a PSBT instead of sending; implied by -o
    #[arg(long)]
    psbt: bool,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
    #[command(flatten)]
    pub(crate) allow: AllowArgs,
}

impl SubmitArgs {
    /// Returns whether a PSBT is requested.
    pub(crate) fn wants_psbt(&self) -> bool {
        self.psbt || self.output.output.is_some()
    }
}

/// A payment order that a command is processing.
pub(crate) struct Submission<'a> {
    pub(crate) hot: &'a HotSession,
    pub(crate) wallet: &'a HotWallet,
    pub(crate) order: &'a Order,
    /// Whether an input file of the command is standard input.
    pub(crate) is_stdin_taken: bool,
}

impl Submission<'_> {
    /// Shows the transaction, writes it as a PSBT, or signs and sends it.
    pub(crate) async fn run(&self, args: &SubmitArgs) -> Result<Output, Failure> {
        self.run_after(args, |_| Ok(())).await
    }

    /// As `run`. `prepare` is called once with the final transaction, before that is signed or written as a PSBT; if it fails,
    /// nothing is paid.
    pub(crate) async fn run_after(
        &self,
        args: &SubmitArgs,
        prepare: impl FnOnce(&Review) -> Result<(), Failure>,
    ) -> Result<Output, Failure> {
        if args.dry_run {
            return self.preview().await;
        }
        if !args.wants_psbt() {
            let (paid, notes) = self.pay_after(prepare).await.map_err(suggest_psbt)?;
            return Ok(payment_output(&paid)?.warn_all(notes));
        }
        let drafted = self
            .wallet
            .draft_order(self.hot.network(), self.order)
            .await;
        let (preview, payment) = drafted.map_err(failure)?;
        let output = prepare(&preview.review)
            .and_then(|()| draft_output(self.hot, &preview.review, &payment, &args.output));
        let output = release_on_failure(self.hot, payment.id, output).await?;
        Ok(output.warn_all(cancellations(&preview)))
    }

    /// Returns the review of a transaction that is neither signed nor sent.
    pub(crate) async fn preview(&self) -> Result<Output, Failure> {
        let preview = self
            .wallet
            .preview_order(self.hot.network(), self.order)
            .await
            .map_err(failure)?;
        let output = Output::new(&preview.review, render(&self.hot.session, &preview.review));
        Ok(output
            .warn_all(cancellations(&preview).chain(device_warning(self.hot, &preview.review))))
    }

    /// Builds the transaction, has it reviewed, and signs and sends exactly that one. If it has become invalid meanwhile, a new
    /// one is built and reviewed. Returns the notes of the review too.
    pub(crate) async fn pay(&self) -> Result<(Paid, Vec<String>), Failure> {
        self.pay_after(|_| Ok(())).await
    }

    /// As `pay`, and labels the outputs with their payees' names.
    pub(crate) async fn pay_payees(&self) -> Result<Output, Failure> {
        let (paid, _) = self.pay_after(|_| Ok(())).await?;
        self.wallet
            .label_recipients(paid.payment_id, &self.order.payees)
            .await;
        payment_output(&paid)
    }

    async fn pay_after(
        &self,
        prepare: impl FnOnce(&Review) -> Result<(), Failure>,
    ) -> Result<(Paid, Vec<String>), Failure> {
        let (wallet, explorer) = (self.wallet, self.hot.network());
        let is_prompted = is_prompted(&self.hot.session, self.is_stdin_taken);
        let mut unlocked = None;
        for _ in 0..MAX_REVIEWS {
            let ready = match wallet
                .prepare(explorer, self.order)
                .await
                .map_err(failure)?
            {
                Prepared::Ready(ready) => *ready,
                Prepared::Repeat(paid) => return Ok((*paid, Vec::new())),
            };
            self.hot.session.check_keys()?;
            // Without a prompt nothing waits the second time, so the wallet stays locked against other payments.
            let (ready, keys) = if let (Some(keys), false) = (&unlocked, is_prompted) {
                self.review(&ready.preview)?;
                (Some(ready), keys)
            } else {
                let preview = ready.unlock();
                self.review(&preview)?;
                let keys = match unlocked.take() {
                    Some(keys) => keys,
                    None => self.hot.session.wallet_keys()?,
                };
                if let (Some(explorer), true) = (explorer, is_prompted) {
                    // The prompt may have been open for long. An unreachable explorer is reported with the payment.
                    let _ = wallet.refresh(explorer).await;
                }
                (
                    wallet.resume(preview).await.map_err(failure)?,
                    &*unlocked.insert(keys),
                )
            };
            if let Some(ready) = ready {
                let notes = ready.preview.review.notes.clone();
                let signal = interrupt::defer();
                prepare(&ready.preview.review)?;
                let paid = ready
                    .send(keys, self.order.overrides, explorer, signal)
                    .await
                    .map_err(failure)?;
                return Ok((paid, notes));
            }
            if !self.hot.session.yes {
                errln!(
                    "The wallet has changed and this transaction is no longer valid. It was not signed."
                );
            }
        }
        let message = "the wallet changed during each review; nothing was paid";
        Err(Failure::new(Exit::Refused, "wallet-busy", message)
            .hint("try again, or skip the prompt with --yes"))
    }

    fn review(&self, preview: &Preview) -> Result<(), Failure> {
        for warning in cancellations(preview) {
            errln!("warning: {warning}");
        }
        let question = match self.order.request.purpose {
            Purpose::Amendment {
                amendment: Amendment::Cancel,
                txid,
                ..
            } => format!("Cancel payment {txid} with this transaction?"),
            _ => "Pay this?".to_owned(),
        };
        check(
            self.hot,
            &preview.review,
            self.order.overrides,
            self.is_stdin_taken,
            &question,
        )
    }
}

/// Releases the coins of a draft whose PSBT could not be written.
pub(super) async fn release_on_failure(
    hot: &HotSession,
    draft: i64,
    output: Result<Output, Failure>,
) -> Result<Output, Failure> {
    if output.is_err() {
        release(hot, draft).await;
    }
    // The output is printed outside the runtime.
    let (hot, runtime) = (hot.clone(), tokio::runtime::Handle::current());
    Ok(output?.on_write_failure(move || runtime.block_on(release(&hot, draft))))
}

/// Releases a draft. If that fails, its hold on the coins expires.
async fn release(hot: &HotSession, draft: i64) {
    if let Ok(wallet) = hot.wallet().await {
        let _ = wallet.release_unwritten(draft).await;
    }
}

/// Replaces the general hint for missing keys, which would create a new payment instead of this transaction.
pub(super) fn suggest_psbt(failure: Failure) -> Failure {
    if failure
        .hint_text()
        .is_some_and(|hint| hint.contains("psbt create"))
    {
        return failure.hint(
            "repeat this command with -o FILE, which writes a PSBT to sign where the keys are",
        );
    }
    failure
}

fn cancellations(preview: &Preview) -> impl Iterator<Item = String> {
    let cancelled = preview.cancelled.iter();
    cancelled.map(|txid| {
        format!("payment {txid} spends the change of this one and is cancelled with it")
    })
}

/// Refuses what a safety rule does, then shows the review and has it confirmed.
pub(crate) fn check(
    hot: &HotSession,
    review: &Review,
    overrides: Overrides,
    is_stdin_taken: bool,
    question: &str,
) -> Result<(), Failure> {
    let refusals = review.refusals(overrides);
    if !refusals.is_empty() {
        return Err(PsbtError::Refused(refusals).into());
    }
    ask(&hot.session, review, is_stdin_taken, question)
}

/// Reports a payment; one that is not known to have reached the network has its own exit code.
pub(crate) fn payment_output(paid: &Paid) -> Result<Output, Failure> {
    let fields = json!({
        "payment": paid.payment,
        "fee_sat": paid.fee_sat,
        "size_vb": paid.transaction.vsize(),
        "is_repeat": paid.is_repeat,
    });
    let data = with_fields(payment_body(paid), fields);
    let Some(reason) = &paid.unsent else {
        return Ok(Output::new(data, paid.txid.to_string()).of_payment());
    };
    let message = format!(
        "payment {} is signed and stored, but is not known to have been sent: {reason}",
        paid.txid
    );
    let hint = format!(
        "do not pay again: the next command that reaches the explorer sends it; `synod-wallet tx drop {}` abandons it",
        paid.txid
    );
    Err(Failure::new(Exit::Unsent, "payment-unsent", message)
        .hint(hint)
        .with_output(data, paid.txid.to_string()))
}
