//! `POST /v1/wallets/{name}/stake/bond`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use synod_api::{AmountSat, wallet::FullPaymentBody};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_core::bitcoin::Amount;
use synod_wallet_hot::staking::{StakeRequest, parse_registration};

use crate::{
    AppState,
    problems::{StakeProblem, WalletProblem},
    stake::{StakeQuery, refusal, submit},
};

// The type of this name in `synod_api` is exhaustive, and so cannot gain the commission.
/// Registers a validator or candidate.
#[derive(serde::Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct BondStake {
    /// The amount, at least the network's `min_bond_sat`.
    amount_sat: AmountSat,
    /// The sealing key (64 hex digits) or its hash (40), as `synod-validator key new` prints them.
    delegate: String,
    /// The anchor of the key's hash chain (64 hex digits), as `synod-validator key new` prints it.
    anchor: String,
    /// The candidate's name, under `dpos`.
    name: Option<String>,
    /// The percentage of its delegators' rewards that the validator keeps; requires stake rules version 2.
    #[serde(default)]
    #[schema(maximum = 100)]
    commission_percent: u8,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    fee_rate_sat_vb: Option<f64>,
}

/// Bond coins to a sealing key
///
/// Registers the key as a validator, or under `dpos` as a candidate with a `name`. The bond is output 1 of the transaction. It
/// is slashed if the key equivocates.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stake/bond",
    operation_id = "bondStake",
    tag = "stake",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
        StakeQuery,
    ),
    request_body = BondStake,
    responses(
        (status = 201, description = "The transaction, which was broadcast.", body = FullPaymentBody),
        (status = 202, description = "The transaction is signed and stored. The service retries the broadcast until it succeeds.", body = FullPaymentBody),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn bond(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<StakeQuery>,
    headers: HeaderMap,
    Json(body): Json<BondStake>,
) -> Result<(StatusCode, Json<FullPaymentBody>), ApiError> {
    let key = parse_registration(
        &body.delegate,
        &body.anchor,
        body.name.as_deref(),
        body.commission_percent,
    );
    let amount = Amount::from_sat(body.amount_sat.to_sat());
    let request = StakeRequest::Bond(key.map_err(refusal)?, amount);
    submit(
        &state,
        (&name, &headers),
        request,
        body.fee_rate_sat_vb,
        query,
    )
    .await
}
