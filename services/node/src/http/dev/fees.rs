//! `PUT /dev/v1/fees`.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use axum::extract::State;
use axum::http::StatusCode;
use synod_api::control::{FeeLevel, MAX_STEP_SAT_PER_VB};
use synod_service::{ApiError, Json};

use crate::http::error;
use crate::state::AppState;

/// The record with the rate in sat/vB, as a little-endian double; empty if none is set.
const FEE_LEVEL_RECORD: &str = "fee_level";

/// The value of [`FEE_LEVEL_RECORD`], once it has been read or written.
#[derive(Clone, Default)]
pub(super) struct CachedFeeLevel(Arc<ArcSwapOption<Option<f64>>>);

impl CachedFeeLevel {
    fn set(&self, rate: Option<f64>) {
        self.0.store(Some(Arc::new(rate)));
    }

    async fn get_or_load(
        &self,
        load: impl Future<Output = Result<Option<f64>, ApiError>>,
    ) -> Result<Option<f64>, ApiError> {
        if let Some(rate) = self.0.load_full() {
            return Ok(*rate);
        }
        let loaded = load.await?;
        // Correctness: a rate that was set during the read stays.
        let set = self
            .0
            .compare_and_swap(&None::<Arc<_>>, Some(Arc::new(loaded)));
        Ok(set.as_deref().copied().unwrap_or(loaded))
    }
}

/// Overrides the fee estimates.
#[utoipa::path(
    put, path = "/dev/v1/fees", tag = "dev", operation_id = "setFees",
    summary = "Override the fee estimates",
    description = "Makes `GET /v1/fees` report this rate for every target, also after a restart; null ends that. The \
                   mempool accepts the same transactions as before.",
    security(("bearer" = [])),
    request_body = FeeLevel,
    responses((status = 204, description = "The level is set"))
)]
pub(crate) async fn set_fees(
    State(state): State<AppState>,
    Json(request): Json<FeeLevel>,
) -> Result<StatusCode, ApiError> {
    let rate = request.sat_per_vb;
    if rate.is_some_and(|it| !(1.0..=MAX_STEP_SAT_PER_VB).contains(&it)) {
        let detail = format!("sat_per_vb must be 1 to {MAX_STEP_SAT_PER_VB}.");
        return Err(ApiError::bad_request(detail));
    }
    let record: Vec<u8> = rate.into_iter().flat_map(f64::to_le_bytes).collect();
    let cache = state.dev.as_ref().map(|it| it.fee_level.clone());
    // Correctness: the chain thread updates the cache, in the order of the writes and even if the client disconnects.
    let saving = state.chain.run(move |node, _| {
        node.set_record(FEE_LEVEL_RECORD, record.into())?;
        if let Some(cache) = cache {
            cache.set(rate);
        }
        Ok(())
    });
    saving.await.map_err(error::unavailable)?;
    Ok(StatusCode::NO_CONTENT)
}

/// Returns the rate that overrides the estimates, in sat/vB. It applies only while the routes for tests exist.
pub(crate) async fn fee_level(state: &AppState) -> Result<Option<f64>, ApiError> {
    match &state.dev {
        Some(dev) => dev.fee_level.get_or_load(stored_level(state)).await,
        None => Ok(None),
    }
}

async fn stored_level(state: &AppState) -> Result<Option<f64>, ApiError> {
    let record = state.reader.record(FEE_LEVEL_RECORD).await;
    let record = record.map_err(ApiError::internal)?;
    Ok(record.and_then(|it| Some(f64::from_le_bytes(*it.first_chunk()?))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_stored_fee_rate_is_loaded_once_and_cached() {
        let cache = CachedFeeLevel::default();
        for stored in [None, Some(2.0)] {
            let rate = cache.get_or_load(async { Ok(stored) }).await;
            assert_eq!(rate.expect("read"), None);
        }
    }

    #[tokio::test]
    async fn a_slow_read_does_not_replace_a_newer_rate() {
        let cache = CachedFeeLevel::default();
        let overtaken = async {
            cache.set(Some(3.0));
            Ok(Some(2.0))
        };
        cache.get_or_load(overtaken).await.expect("read");
        let rate = cache.get_or_load(async { Ok(None) }).await;
        assert_eq!(rate.expect("read"), Some(3.0));
    }
}
