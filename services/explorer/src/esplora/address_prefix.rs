//! `GET /address-prefix/{prefix}`.

use axum::extract::{Path, State};

use super::reply::{HandlerResult, Reply};
use crate::state::Explorer;

/// Addresses in one response.
const PAGE: usize = 10;

/// Search addresses by prefix
///
/// Up to ten addresses that have received coins on the active chain, with `X-Truncated: true` if there may be more.
#[utoipa::path(
    get,
    path = "/address-prefix/{prefix}",
    operation_id = "findAddresses",
    tag = "esplora",
    params(("prefix" = String, Path, description = "The first characters of an address.", example = "bcrt1q")),
    responses((status = 200, description = "The addresses in their order.", body = Vec<String>)),
)]
pub(crate) async fn address_prefix(
    State(explorer): State<Explorer>,
    Path(prefix): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let (addresses, is_truncated) = snapshot.addresses_with(&prefix, PAGE).await?;
    Reply::capped(&addresses, is_truncated)
}
