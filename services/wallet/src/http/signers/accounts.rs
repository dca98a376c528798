//! `GET /v1/signers/{fingerprint}/accounts`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::wallet::{SignerAccount, SignerAccounts};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{ALL, CursorGone, PageQuery, Paged},
};
use synod_wallet_core::{bdk_wallet::KeychainKind, descriptors::Descriptors};
use synod_wallet_offline::signer;
use utoipa::IntoParams;

use crate::{
    AppState, WalletsError,
    problems::{CreateProblem, SignerProblem},
    signers::{call_device, fingerprint},
};

/// Which account.
#[derive(Debug, Clone, Copy, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct AccountNumber {
    /// The account number of the derivation path.
    #[serde(default)]
    account: u32,
}

/// Read the public keys of a hardware signer
///
/// Pass both descriptors of an account to `POST /v1/wallets` to create a watch-only wallet for the device.
#[utoipa::path(
    get,
    path = "/v1/signers/{fingerprint}/accounts",
    operation_id = "listSignerAccounts",
    tag = "signers",
    security(("bearer" = [])),
    params(("fingerprint" = String, Path, description = "The signer's fingerprint."), AccountNumber, PageQuery),
    responses(
        (status = 200, description = "One account per address type.", body = SignerAccounts),
        SignerProblem,
        CreateProblem,
        CursorGone,
    ),
)]
pub(crate) async fn accounts(
    State(state): State<AppState>,
    Path(signer): Path<String>,
    Query(wanted): Query<AccountNumber>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<SignerAccounts>>, ApiError> {
    let signer = fingerprint(&signer)?;
    if wanted.account >= 1 << 31 {
        let detail = "The account number must be less than 2147483648.";
        return Err(CreateProblem::BadAccount.error(detail));
    }
    let accounts = call_device(&state, move || signer::accounts(signer, wanted.account)).await?;
    let accounts: Vec<SignerAccount> = accounts.iter().map(body).collect::<Result<_, _>>()?;
    let page = query.select(accounts, ALL, |it| it.kind.clone())?;
    Ok(Json(page.into_body(|accounts| SignerAccounts { accounts })))
}

fn body(account: &Descriptors) -> Result<SignerAccount, ApiError> {
    let first = account.address_at(KeychainKind::External, 0);
    Ok(SignerAccount {
        kind: account.kind().to_string(),
        external_descriptor: account.external(),
        internal_descriptor: account.internal(),
        first_address: first.map_err(WalletsError::from)?.to_string(),
    })
}
