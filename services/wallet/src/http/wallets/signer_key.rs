//! `GET /v1/wallets/{name}/signer-key`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::wallet::SignerKeyBody;
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_core::keys::ScriptKind;
use utoipa::IntoParams;

use crate::{
    AppState,
    problems::{CreateProblem, WalletProblem},
};

/// For which shared wallet.
#[derive(Debug, Clone, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SharedKind {
    /// The address type: `wsh` (default), `sh-wsh` or `tr`.
    #[serde(rename = "type")]
    kind: Option<String>,
    /// The account number of the derivation path.
    #[serde(default)]
    account: u32,
}

/// Get a wallet's public key for a multisig wallet
///
/// `POST /v1/wallets` takes the public keys of all signers as `keys`. The wallet's own keys must be unlocked.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/signer-key",
    operation_id = "getSignerKey",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), SharedKind),
    responses(
        (status = 200, description = "The public key.", body = SignerKeyBody),
        WalletProblem,
        CreateProblem,
    ),
)]
pub(crate) async fn signer_key(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(wanted): Query<SharedKind>,
) -> Result<Json<SignerKeyBody>, ApiError> {
    let kind = match wanted.kind.as_deref() {
        None | Some("wsh") => ScriptKind::Wsh,
        Some("sh-wsh") => ScriptKind::ShWsh,
        Some("tr") => ScriptKind::Tr,
        Some(_) => {
            let detail = "Shared wallets are of type `wsh`, `sh-wsh` or `tr`.";
            return Err(CreateProblem::BadScriptKind.error(detail));
        }
    };
    if wanted.account >= 1 << 31 {
        let detail = "The account number must be less than 2147483648.";
        return Err(CreateProblem::BadAccount.error(detail));
    }
    let key = state.wallets.signer_key(&name, (kind, wanted.account));
    let key = key.await?.to_string();
    Ok(Json(SignerKeyBody { key }))
}
