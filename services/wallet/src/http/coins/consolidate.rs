//! `POST /v1/wallets/{name}/coins/consolidate`.

use axum::{Extension, extract::State, http::StatusCode};
use synod_api::wallet::{ConsolidateCoins, ConsolidationReport};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::{
    bitcoin::Amount,
    psbt::Overrides,
    wallet::{Consolidation, MAX_NAMED_COINS},
};
use synod_wallet_hot::{hot::ConsolidationRun, request::Caller};
use tokio::time::{Instant, sleep_until};

use crate::{
    AppState, OpenWallet, WalletsError,
    bodies::{broadcast_deadline, fee_rate_or_estimate},
    error::of_hot,
    idempotency::Key,
    problems::{PaymentProblem, WalletProblem},
};

/// The most PSBTs of one response; each has up to 4 MiB.
const MAX_PSBTS: usize = 10;

/// Consolidate coins
///
/// Merges the confirmed, spendable coins into one change output per transaction, which is neither a deposit nor a withdrawal.
/// A request stops early before its timeout, before its fees exceed 0.1 BTC, or when a later transaction fails. Repeat it
/// until `remaining_coins` is 0, with a new `Idempotency-Key` if you use one.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/coins/consolidate",
    operation_id = "consolidateCoins",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = ConsolidateCoins,
    responses(
        (status = 200, description = "What was merged, and what is left.", body = ConsolidationReport),
        (status = 202, description = "The last transaction is signed and stored. The service retries its broadcast.", body = ConsolidationReport),
        WalletProblem,
        PaymentProblem,
    ),
)]
pub(crate) async fn consolidate(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    key: Key,
    Path(name): Path<String>,
    Json(body): Json<ConsolidateCoins>,
) -> Result<(StatusCode, Json<ConsolidationReport>), ApiError> {
    let deadline = broadcast_deadline(&state).deadline();
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    let wanted = Consolidation {
        fee_rate: fee_rate_or_estimate(body.fee_rate_sat_vb, explorer).await?,
        below: body.below_sat.map(Amount::from_sat),
        max_inputs: body.max_inputs.unwrap_or(MAX_NAMED_COINS),
        as_psbts: body.psbt,
    };
    if !(2..=MAX_NAMED_COINS).contains(&wanted.max_inputs) {
        return Err(PaymentProblem::TooManyCoins
            .error(format!("`max_inputs` must be 2 to {MAX_NAMED_COINS}.")));
    }
    wallet.refresh(explorer).await?;
    let mut run =
        ConsolidationRun::plan(wallet.hot(), Some(explorer), &wanted, Overrides::default())
            .await
            .map_err(of_hot)?;
    run.token = caller.token();
    run.response_key = key.map(|key| key.0);
    let mut status = StatusCode::OK;
    if !body.dry_run {
        let result = Box::pin(advance(&state, &wallet, &mut run, body.psbt, deadline)).await;
        let has_progress = run.report().transactions.len() + run.report().psbts.len() > 0;
        match result {
            // The caller must learn what was done; its next request gets the error.
            Err(error) if has_progress => {
                tracing::warn!(wallet = name, %error, "consolidation stopped");
            }
            result => status = result?,
        }
    }
    Ok((status, Json(run.into_report())))
}

/// Takes as many steps as one request has time for, and at least one.
async fn advance(
    state: &AppState,
    wallet: &OpenWallet,
    run: &mut ConsolidationRun<'_>,
    as_psbts: bool,
    deadline: Instant,
) -> Result<StatusCode, WalletsError> {
    while !run.remaining().is_empty() && run.report().psbts.len() < MAX_PSBTS {
        if as_psbts {
            run.draft_next().await?;
        } else {
            let (keys, explorer) = (wallet.keys()?, Some(state.wallets.explorer()));
            if let Some(paid) = run
                .send_next(keys.as_ref(), explorer, sleep_until(deadline))
                .await?
                && wallet.announce_payment(paid).await.unsent.is_some()
            {
                return Ok(StatusCode::ACCEPTED);
            }
        }
        if Instant::now() + state.request_timeout / 2 > deadline || run.check_fees(1).is_err() {
            break;
        }
    }
    Ok(StatusCode::OK)
}
