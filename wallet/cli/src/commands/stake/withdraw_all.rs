//! `stake withdraw --all`. A delegator gets an output per block of its validator, far more than one transaction spends.

use std::pin::pin;

use serde_json::json;
use synod_service::errln;
use synod_wallet_core::{
    bitcoin::FeeRate,
    psbt::{MAX_BATCH_PSBTS, Overrides, Review},
};
use synod_wallet_hot::{
    hot::HotWallet,
    staking::{StakeRequest, Staking, StakingError, WITHDRAWAL_INPUTS},
};
use synod_wallet_offline::{
    commands::psbt::{ask, batch_output, render_batch},
    exit::{Exit, Failure},
    output::Output,
};

use crate::{
    commands::{
        HotSession, failure,
        psbt::draft_output,
        submit::{SubmitArgs, payment_output, release_on_failure, suggest_psbt},
    },
    interrupt,
};

/// Has the first withdrawal reviewed, then withdraws until nothing is free. A failure also lists what was sent.
pub(super) async fn run(
    hot: &HotSession,
    wallet: &HotWallet,
    staking: &Staking<'_>,
    fee_rate: FeeRate,
    overrides: Overrides,
) -> Result<Output, Failure> {
    let request = StakeRequest::Withdraw(Vec::new());
    let (mut order, _) = staking
        .order(&request, fee_rate, overrides)
        .await
        .map_err(failure)?;
    let preview = wallet
        .preview_order(hot.network(), &order)
        .await
        .map_err(failure)?;
    hot.session.check_keys().map_err(suggest_psbt)?;
    let question = "Withdraw this, and the rest at the same fee rate?";
    ask(&hot.session, &preview.review, false, question)?;
    let keys = hot.session.wallet_keys()?;

    let mut signal = pin!(interrupt::defer());
    let (mut txids, mut fee_sat) = (Vec::new(), 0_u64);
    let result: Result<(), Failure> = async {
        loop {
            let paid = wallet
                .pay_order(&keys, hot.network(), &order, interrupt::defer())
                .await
                .map_err(failure)?;
            txids.push(paid.txid.to_string());
            fee_sat += paid.fee_sat.unwrap_or(0);
            payment_output(&paid)?;
            // Every block can release another reward, so waiting for none to be left might never end.
            if paid.transaction.input.len() < WITHDRAWAL_INPUTS {
                return Ok(());
            }
            order = tokio::select! {
                biased;
                () = &mut signal => return Err(Failure::new(Exit::Interrupted, "interrupted", "interrupted")),
                next = staking.order(&request, fee_rate, overrides) => match next {
                    Err(StakingError::NothingFree(_)) => return Ok(()),
                    next => next.map_err(failure)?.0,
                },
            };
        }
    }
    .await;

    let data = json!({"txids": txids, "fee_sat": fee_sat});
    match result {
        Err(error) => Err(error.with_output(data, txids.join("\n"))),
        Ok(()) => Ok(Output::new(data, txids.join("\n")).of_payment()),
    }
}

/// Writes one PSBT that withdraws what is free, or with `all` as many as that takes.
pub(super) async fn draft(
    hot: &HotSession,
    staking: &Staking<'_>,
    fee_rate: FeeRate,
    args: &SubmitArgs,
    all: bool,
) -> Result<Output, Failure> {
    let limit = if all { MAX_BATCH_PSBTS } else { 1 };
    let (reviews, draft) = staking
        .draft_withdrawals(limit, fee_rate, args.allow.overrides(), None)
        .await
        .map_err(failure)?;
    let output = if all {
        errln!("{}", render_batch(&hot.session, &reviews));
        let fee_sat: u64 = reviews.iter().filter_map(|review| review.fee_sat).sum();
        batch_output(
            reviews.iter().map(Review::psbt),
            &args.output,
            json!({"fee_sat": fee_sat}),
        )
    } else {
        draft_output(hot, &reviews[0], &draft, &args.output)
    };
    release_on_failure(hot, draft.id, output).await
}
