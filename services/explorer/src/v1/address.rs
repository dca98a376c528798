//! `GET /v1/addresses/{address}`.

use axum::extract::State;
use serde::Serialize;
use synod_primitives::hex;
use synod_service::{ApiError, Json, Path};
use utoipa::ToSchema;

use crate::state::refusal::read_error;
use crate::views::Views;
use crate::views::addresses;
use crate::views::filter::ScriptId;

/// The balance and totals of an address.
#[derive(Serialize, ToSchema)]
pub(crate) struct AddressBalance {
    /// Null if a script hash was requested.
    address: Option<String>,
    /// The name that the pages show; null if it has none.
    name: Option<String>,
    /// The SHA-256 of its locking script.
    script_hash: String,
    /// The confirmed balance.
    confirmed_sat: i64,
    /// What the mempool adds to it; may be negative.
    unconfirmed_sat: i64,
    /// All that it has received in blocks, including change.
    received_sat: i64,
    /// All that it has spent in blocks.
    sent_sat: i64,
    /// The number of its confirmed and unconfirmed transactions.
    tx_count: i64,
    /// The number of outputs in the confirmed balance.
    unspent_count: i64,
}

pub(super) fn parse(address: String) -> Result<ScriptId, ApiError> {
    ScriptId::try_from(address).map_err(|reason| {
        ApiError::bad_request(format!("`address` is invalid: {reason}.")).with("field", "address")
    })
}

/// Get the balance of an address
///
/// Zero for an unused one. `/v1/transactions` and `/v1/payments` list its activity, given `address`.
#[utoipa::path(
    get, path = "/v1/addresses/{address}", operation_id = "getAddressBalance", tag = "synod",
    params(("address" = String, Path, description = "An address, or the SHA-256 of a script.", example = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080")),
    responses((status = 200, description = "The address.", body = AddressBalance)),
)]
pub(crate) async fn show(
    State(explorer): State<Views>,
    Path(address): Path<String>,
) -> Result<Json<AddressBalance>, ApiError> {
    let script = parse(address)?;
    let sums = addresses::sums(&explorer, &script.key)
        .await
        .map_err(read_error)?;
    Ok(Json(AddressBalance {
        name: explorer.names.of(&script.text),
        address: script.is_address.then_some(script.text),
        script_hash: hex::encode(script.key),
        confirmed_sat: sums.confirmed_sat(),
        unconfirmed_sat: sums.pending_sat(),
        received_sat: sums.chain.funded_sat,
        sent_sat: sums.chain.spent_sat,
        tx_count: sums.chain.tx_count + sums.mempool.tx_count,
        unspent_count: sums.chain.funded_count - sums.chain.spent_count,
    }))
}
