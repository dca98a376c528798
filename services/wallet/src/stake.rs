//! Stake transactions of the service, each made at most once per `Idempotency-Key`.

pub(crate) mod bodies;

use axum::{
    http::HeaderMap,
    response::{IntoResponse, Response},
};
use synod_service::ApiError;
use synod_wallet_core::psbt::{MAX_BATCH_PSBTS, Overrides, Review};
use synod_wallet_hot::{
    hot::HotWallet,
    request::Request,
    staking::{StakeRequest, Staking, StakingError},
    store::RequestKey,
};

use self::bodies::Operation;
use super::{
    AppState,
    bodies::{fee_rate_or_estimate, given_fee_rate, idempotency_key, paid_body},
    error::{of_hot, of_staking},
    spend::Spend,
};

/// The query of the routes that check the validator.
#[derive(Debug, Default, serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct StakeQuery {
    /// Proceed even if the key is unknown, slashed, or the last validator.
    #[serde(default)]
    force: bool,
}

/// Builds, signs, stores and broadcasts the transaction of a request, or previews it.
pub(crate) async fn submit(
    state: &AppState,
    name: &str,
    headers: &HeaderMap,
    operation: Operation,
    query: StakeQuery,
    is_dry_run: bool,
) -> Result<Response, ApiError> {
    let Operation {
        request,
        fee_rate_sat_vb,
    } = operation;
    let stored = Request::new(idempotency_key(headers)?, request.purpose())
        .with_fee_rate(given_fee_rate(fee_rate_sat_vb)?);
    let has_key = stored.key.is_some();
    let (wallet, explorer) = (state.wallets.find(name).await?, state.wallets.explorer());
    let spend = Spend::new(state, &wallet, stored);
    if let Some(paid) = spend.repeat_or_sync(is_dry_run).await? {
        return Ok(paid_body(&paid).into_response());
    }
    let order = Box::pin(async {
        let mut staking = Staking::new(wallet.hot(), explorer)
            .await
            .map_err(of_staking)?;
        staking.is_forced = query.force;
        let fee_rate = fee_rate_or_estimate(fee_rate_sat_vb, explorer).await?;
        match staking
            .order(&request, fee_rate, Overrides::default())
            .await
        {
            Ok((order, _)) => Ok(order),
            Err(failure) => Err(held_or_refused(wallet.hot(), &request, has_key, failure).await),
        }
    });
    spend.respond(order.await, is_dry_run).await
}

/// Builds the PSBTs of a request.
pub(crate) async fn draft(
    state: &AppState,
    name: &str,
    operation: Operation,
    query: StakeQuery,
    key: Option<&RequestKey>,
) -> Result<Vec<Review>, ApiError> {
    let (wallet, explorer) = (state.wallets.find(name).await?, state.wallets.explorer());
    let fee_rate = fee_rate_or_estimate(operation.fee_rate_sat_vb, explorer).await?;
    wallet.refresh(explorer).await?;
    let mut staking = Staking::new(wallet.hot(), explorer)
        .await
        .map_err(of_staking)?;
    staking.is_forced = query.force;
    let (request, overrides) = (operation.request, Overrides::default());
    let refuse = |failure| held_or_refused(wallet.hot(), &request, key.is_some(), failure);
    if matches!(&request, StakeRequest::Withdraw(outputs) if outputs.is_empty()) {
        let drafted = staking.draft_withdrawals(MAX_BATCH_PSBTS, fee_rate, overrides, key);
        return match drafted.await {
            Ok((reviews, _)) => Ok(reviews),
            Err(failure) => Err(refuse(failure).await),
        };
    }
    let mut order = match staking.order(&request, fee_rate, overrides).await {
        Ok((order, _)) => order,
        Err(failure) => return Err(refuse(failure).await),
    };
    order.request.key = key.map(|key| key.id.clone());
    order.response_key = key.map(|key| key.before_psbts(&[]));
    let (preview, _) = wallet
        .hot()
        .draft_order(Some(explorer), &order)
        .await
        .map_err(of_hot)?;
    Ok(vec![preview.review])
}

/// As [`of_staking`], unless the request has a key and may have failed because a transaction that a restore has lost fulfilled it.
async fn held_or_refused(
    wallet: &HotWallet,
    request: &StakeRequest,
    has_key: bool,
    failure: StakingError,
) -> ApiError {
    if has_key && let Err(error) = wallet.check_stake_request(&request.purpose()).await {
        return of_hot(error);
    }
    of_staking(failure)
}
