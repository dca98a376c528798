//! `/v1/wallets/{name}/tokens`.

use axum::{
    extract::State,
    http::{HeaderMap, HeaderValue, StatusCode},
};
use synod_api::wallet::{CreateWalletToken, WalletToken, WalletTokenList};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{ALL, CursorGone, PageQuery, Paged},
};

use crate::{
    AppState,
    bodies::{idempotency_key, label},
    problems::{LabelProblem, TokenProblem, WalletProblem},
};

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
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Path(name): Path<String>,
    headers: HeaderMap,
    Json(body): Json<CreateWalletToken>,
) -> Result<(StatusCode, Json<WalletToken>), ApiError> {
    let label = label(body.label)?;
    let key = idempotency_key(&headers)?;
    let credentials = headers
        .get("authorization")
        .map(HeaderValue::as_bytes)
        .unwrap_or_default();
    let token = state
        .wallets
        .create_token(&name, body.scope, label, key, credentials)
        .await?;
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

/// Revoke a wallet's token
///
/// Its running requests and event streams end. Payments and payouts that it has already stored are still sent.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}/tokens/{token_id}",
    operation_id = "revokeWalletToken",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("token_id" = String, Path, description = "The token's `id`."),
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
) -> Result<StatusCode, ApiError> {
    state.wallets.revoke_token(&name, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}
