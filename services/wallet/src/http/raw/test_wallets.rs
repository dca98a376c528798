//! `/v1/test-wallets`.

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::journal::BLANK;
use synod_api::wallet::raw::{SelectTestWallet, TestWallet, TestWalletPage};
use synod_service::{
    ApiError, Json, Query,
    page::{CursorGone, PageQuery},
};
use synod_wallet_core::keys::ScriptKind;

use super::DEFAULT_LIMIT;
use crate::{
    AppState,
    problems::{CreateProblem, NameProblem, WalletProblem},
};

/// List test wallets
///
/// Test wallets have unencrypted keys, and are the wallets of the JSON-RPC interface. The faucet and the other wallets that
/// `synod up` derives from its seed are among them.
#[utoipa::path(
    get,
    path = "/v1/test-wallets",
    operation_id = "listTestWallets",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(PageQuery),
    responses(
        (status = 200, description = "A page of wallets.", body = TestWalletPage),
        CursorGone,
    ),
)]
pub(super) async fn list(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<TestWalletPage>, ApiError> {
    let wallets = state.wallets.test_wallets().await;
    let page = query.select(wallets, DEFAULT_LIMIT, |it| it.alias.clone())?;
    Ok(Json(TestWalletPage {
        items: page.items,
        next_cursor: page.next_cursor,
    }))
}

/// Create and load a test wallet
///
/// Its new seed words are stored without encryption, in a file that only the service's user can read. While it is loaded, the
/// routes under `/v1/wallets/{name}` serve it too.
#[utoipa::path(
    post,
    path = "/v1/test-wallets",
    operation_id = "createTestWallet",
    tag = "test-wallets",
    security(("bearer" = [])),
    request_body = SelectTestWallet,
    responses(
        (status = 201, description = "The new wallet.", body = TestWallet),
        WalletProblem,
        NameProblem,
        CreateProblem,
    ),
)]
pub(super) async fn create(
    State(state): State<AppState>,
    Json(body): Json<SelectTestWallet>,
) -> Result<(StatusCode, Json<TestWallet>), ApiError> {
    let kind = match body.kind.as_deref() {
        None => Some(ScriptKind::Wpkh),
        Some(BLANK) => None,
        Some(name) => {
            let kind = name
                .parse::<ScriptKind>()
                .ok()
                .filter(|kind| !kind.is_shared());
            let detail = "The type must be wpkh, tr, sh-wpkh, pkh or blank.";
            Some(kind.ok_or_else(|| CreateProblem::BadScriptKind.error(detail))?)
        }
    };
    let wallets = &state.wallets;
    let wallet = wallets.create_test_wallet(&body.alias, kind, body.load_on_startup);
    Ok((StatusCode::CREATED, Json(wallet.await?)))
}

/// Load a test wallet
///
/// Fails with `wallet-loaded` if it is loaded already.
#[utoipa::path(
    post,
    path = "/v1/test-wallets/load",
    operation_id = "loadTestWallet",
    tag = "test-wallets",
    security(("bearer" = [])),
    request_body = SelectTestWallet,
    responses(
        (status = 200, description = "The wallet.", body = TestWallet),
        WalletProblem,
    ),
)]
pub(super) async fn load(
    State(state): State<AppState>,
    Json(body): Json<SelectTestWallet>,
) -> Result<Json<TestWallet>, ApiError> {
    let wallets = &state.wallets;
    let wallet = wallets.set_test_wallet_loaded(&body.alias, true, body.load_on_startup);
    Ok(Json(wallet.await?))
}

/// Unload a test wallet
///
/// Its files are kept. Fails with `wallet-not-loaded` if it is not loaded.
#[utoipa::path(
    post,
    path = "/v1/test-wallets/unload",
    operation_id = "unloadTestWallet",
    tag = "test-wallets",
    security(("bearer" = [])),
    request_body = SelectTestWallet,
    responses(
        (status = 200, description = "The wallet.", body = TestWallet),
        WalletProblem,
    ),
)]
pub(super) async fn unload(
    State(state): State<AppState>,
    Json(body): Json<SelectTestWallet>,
) -> Result<Json<TestWallet>, ApiError> {
    let wallets = &state.wallets;
    let wallet = wallets.set_test_wallet_loaded(&body.alias, false, body.load_on_startup);
    Ok(Json(wallet.await?))
}
