//! `/v1/wallets/{name}/tokens`.

use axum::{
    extract::State,
    http::{HeaderMap, HeaderValue, StatusCode},
};
use serde::Deserialize;
use synod_api::wallet::{CreateWalletToken, TokenLimits, TokenScope, WalletToken, WalletTokenList};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{ALL, CursorGone, PageQuery, Paged},
};
use synod_wallet_core::bitcoin::FeeRate;
use synod_wallet_offline::commands::address::parse_address;
use utoipa::IntoParams;

use crate::{
    AppState,
    bodies::{idempotency_key, label},
    error::{of_failure, of_hot},
    problems::{LabelProblem, LimitsProblem, TokenProblem, WalletProblem},
};

/// The most allowed addresses of a token.
const MAX_ADDRESSES: usize = 100;

/// Validates limits, and gives their addresses the spelling that payouts have.
fn normalize(limits: &mut TokenLimits, scope: TokenScope) -> Result<(), ApiError> {
    let refuse = |detail: &str| Err(LimitsProblem::Invalid.error(detail));
    if scope != TokenScope::Spend {
        return refuse("Only a token with the scope `spend` has limits.");
    }
    if limits.per_payment_sat.or(limits.per_day_sat).is_none() && limits.addresses.is_none() {
        return refuse("Set a limit per payment, a limit per day, or allowed addresses.");
    }
    if limits.hold_s == Some(0) {
        return refuse("A hold lasts at least one second.");
    }
    if limits
        .addresses
        .as_ref()
        .is_some_and(|it| it.len() > MAX_ADDRESSES)
    {
        return refuse(&format!(
            "A token has at most {MAX_ADDRESSES} allowed addresses."
        ));
    }
    for address in limits.addresses.iter_mut().flatten() {
        *address = parse_address(address)
            .map_err(|error| of_failure(&error).with("field", "limits.addresses"))?
            .to_string();
    }
    Ok(())
}

/// Create a token for one wallet
///
/// The token permits the routes of its scope on this wallet until it is revoked. Only this response has the secret; the
/// service stores its hash. Tokens follow a rename, are deleted with the wallet, and are not part of its backup.
/// With the header `Idempotency-Key` a repeated request gets the same token.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/tokens",
    operation_id = "createWalletToken",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = CreateWalletToken,
    responses(
        (status = 201, description = "The token, with its secret.", body = WalletToken),
        WalletProblem,
        TokenProblem,
        LabelProblem,
        LimitsProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Path(name): Path<String>,
    headers: HeaderMap,
    Json(mut body): Json<CreateWalletToken>,
) -> Result<(StatusCode, Json<WalletToken>), ApiError> {
    body.label = label(body.label)?;
    if let Some(limits) = &mut body.limits {
        normalize(limits, body.scope)?;
        if limits.per_payment_sat.or(limits.per_day_sat).is_some() {
            let wallet = state.wallets.find(&name).await?;
            let (payouts, explorer) = (wallet.hot().payouts(), state.wallets.explorer());
            let settings = payouts.queue().await.map_err(of_hot)?.settings;
            if settings.max_fee_rate_sat_vb.is_none()
                && payouts.fee_rate(settings, Some(explorer)).await.ok() != Some(FeeRate::ZERO)
            {
                return Err(LimitsProblem::Invalid.error(format!(
"A limit includes fees, so it needs a fee cap. First set `max_fee_rate_sat_vb` with PUT /v1/wallets/{name}/payout-queue."
)));
            }
        }
    }
    let key = idempotency_key(&headers)?;
    let credentials = headers
        .get("authorization")
        .map(HeaderValue::as_bytes)
        .unwrap_or_default();
    // Opening a copy begins its restore, which would suspend the new token.
    let wallet = state.wallets.find(&name).await?;
    let token = state
        .wallets
        .create_token(&name, body, key, credentials)
        .await?;
    wallet
        .hot()
        .permits()
        .add_token(&token.id)
        .await
        .map_err(of_hot)?;
    Ok((StatusCode::CREATED, Json(token)))
}

/// List a wallet's tokens
///
/// Oldest first, without their secrets.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/tokens",
    operation_id = "listWalletTokens",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), PageQuery),
    responses(
        (status = 200, description = "The tokens.", body = WalletTokenList),
        WalletProblem,
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<WalletTokenList>>, ApiError> {
    let tokens = state.wallets.tokens(&name).await?;
    let page = query.select(tokens, ALL, |token| token.id.clone())?;
    Ok(Json(page.into_body(WalletTokenList::from)))
}

/// What becomes of the payouts of a revoked token.
#[derive(Debug, Clone, Copy, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct Revocation {
    /// True to pay its queued payouts without approval, as when a token that has not leaked is replaced.
    #[serde(default)]
    keep_payouts: bool,
}

/// Revoke a wallet's token
///
/// Its running requests and event streams end. Its queued payouts are held for approval, and so are the retries of its failed
/// ones, unless `keep_payouts` is true. Signed payments and batches are still sent.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}/tokens/{token_id}",
    operation_id = "revokeWalletToken",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("token_id" = String, Path, description = "The token's `id`."),
        Revocation,
    ),
    responses(
        (status = 204, description = "The token was revoked."),
        WalletProblem,
        TokenProblem,
    ),
)]
pub(crate) async fn revoke(
    State(state): State<AppState>,
    Path((name, id)): Path<(String, String)>,
    Query(query): Query<Revocation>,
) -> Result<StatusCode, ApiError> {
    state
        .wallets
        .revoke_token(&name, &id, query.keep_payouts)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
