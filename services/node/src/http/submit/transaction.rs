//! `POST /v1/transactions`.

use axum::extract::State;
use bytes::Bytes;
use serde::Deserialize;
use synod_api::HashHex;
use synod_api::node::SubmitTransaction;
use synod_mempool::{Options, Rejected, RejectionClass};
use synod_node_core::{Admission, SubmittedTransaction};
use synod_primitives::{PeerId, Transaction};
use synod_service::{ApiError, Json, Query, RawOrHex};
use utoipa::IntoParams;

use super::fee_limit::limited;
use crate::http::error;
use crate::http::problems::{BadTransaction, UndecidedProblem};
use crate::locks::read;
use crate::monitor::may_be_behind;
use crate::state::AppState;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SubmitQuery {
    /// Whether a transaction with missing parents is kept until they arrive; true by default.
    hold_orphan: Option<bool>,
    /// Rejects a transaction whose fee rate is higher, in satoshis per 1000 virtual bytes, as `max-fee-exceeded`. The default is
    /// 10,000,000, unless the network's minimum is that high; 4294967295 allows any fee.
    max_fee_sat_kvb: Option<u32>,
}

/// Submits a transaction to the mempool.
#[utoipa::path(
    post, path = "/v1/transactions", tag = "transactions", operation_id = "submitTransaction",
    summary = "Submit a transaction",
    description = "Submits a transaction, raw or in hex, to the mempool. The same transaction may \
                   be submitted again. A rejection has Bitcoin Core's reject string. A \
                   transaction whose parents are missing gets 422 with `orphan: true`: it is kept \
                   in memory for up to 20 minutes, outside the mempool, and accepted by itself \
                   when its parents come. With `hold_orphan=false` it is only rejected.",
    params(SubmitQuery),
    request_body(content((Vec<u8> = "application/octet-stream"), (String = "text/plain"))),
    responses(
        (status = 200, description = "The transaction is in the mempool", body = SubmitTransaction),
        BadTransaction,
        UndecidedProblem,
    )
)]
pub(crate) async fn submit_transaction(
    State(state): State<AppState>,
    Query(query): Query<SubmitQuery>,
    RawOrHex(raw): RawOrHex,
) -> Result<Json<SubmitTransaction>, ApiError> {
    let transaction = decode(&raw)?;
    let ids = SubmitTransaction {
        txid: HashHex::from_internal(transaction.txid().to_bytes()),
        wtxid: HashHex::from_internal(transaction.wtxid().to_bytes()),
    };
    let (relay, wtxid) = (state.peers.relay(), transaction.wtxid());
    if relay.announces_only_submitted()
        && read(state.chain.mempool())
            .find(&transaction.txid())
            .is_some()
    {
        relay.announce_transactions(&[wtxid]);
    }
    // A transaction that is safely in the mempool need not wait in the queue.
    if state.chain.has_durable_transaction(&wtxid) {
        return Ok(Json(ids));
    }
    let offer = SubmittedTransaction {
        transaction,
        options: Options {
            discard_orphan: query.hold_orphan == Some(false),
            ..limited(&state, query.max_fee_sat_kvb)
        },
        from: PeerId::LOCAL,
    };
    match state.chain.admit(offer).await.map_err(error::unavailable)? {
        Admission::Accepted(_) => Ok(Json(ids)),
        Admission::Rejected(rejected) if rejected.is_known() => Ok(Json(ids)),
        Admission::Rejected(rejected) => {
            check_decided(&state, &rejected).and(Err(error::rejected(&rejected)))
        }
        Admission::Held(rejected) => {
            check_decided(&state, &rejected).and(Err(error::held(&rejected)))
        }
    }
}

/// Fails with 503 if blocks that the node may lack could make a rejected transaction valid.
pub(super) fn check_decided(state: &AppState, rejected: &Rejected) -> Result<(), ApiError> {
    let needs_blocks = matches!(
        rejected.class(),
        RejectionClass::Premature | RejectionClass::MissingInputs
    );
    if !needs_blocks || !may_be_behind(state) {
        return Ok(());
    }
    let detail = format!(
        "The transaction is not valid at height {} ({}), but this node may be behind its network. Submit it again later.",
        state.chain.view().height,
        rejected.code()
    );
    Err(UndecidedProblem::Behind
        .error(detail)
        .with_retry_after(error::RETRY_AFTER))
}

/// Decodes a transaction from a request's body.
pub(crate) fn decode(raw: &Bytes) -> Result<Transaction, ApiError> {
    Transaction::decode(raw).map_err(|error| {
        let refusal =
            BadTransaction::Malformed.error(format!("The body is not a transaction: {error}."));
        match raw.trim_ascii_start().first() {
            Some(b'{' | b'[' | b'"') => refusal.with_hint("Send the bare hex, not JSON."),
            _ => refusal,
        }
    })
}
