//! `POST /v1/mempool/admit`.

use axum::extract::State;
use synod_api::node::MAX_PACKAGE;
use synod_api::node::admission::{Admission, Admit, Admitted};
use synod_mempool::{MemberResult, Options, PackageError, PackageResult};
use synod_node_core::{Node, StorageError};
use synod_primitives::Transaction;
use synod_service::{ApiError, Json};

use super::fee_limit::limited;
use super::transaction::decode;
use crate::http::error;
use crate::http::problems::BadPackage;
use crate::http::render::{amount, narrow, txid, wtxid};
use crate::state::AppState;

/// Tests or submits transactions together.
#[utoipa::path(
    post, path = "/v1/mempool/admit", tag = "mempool", operation_id = "admitTransactions",
    summary = "Test or submit transactions, with a fee limit",
    description = "Submits a child with its unconfirmed parents, like Bitcoin Core's \
                   `submitpackage`. With `dry_run`, tests any transactions that depend on each \
                   other, like `testmempoolaccept`. No transaction is kept as an orphan.",
    request_body = Admit,
    responses((status = 200, description = "The results", body = Admitted), BadPackage)
)]
pub(crate) async fn admit_transactions(
    State(state): State<AppState>,
    Json(request): Json<Admit>,
) -> Result<Json<Admitted>, ApiError> {
    if !(1..=MAX_PACKAGE).contains(&request.transactions.len()) {
        let detail = format!("transactions must have 1 to {MAX_PACKAGE} items.");
        return Err(BadPackage::BadCount.error(detail));
    }
    let decoded = request.transactions.into_iter();
    let decoded = decoded.map(|it| decode(&it.0.into()));
    let transactions = decoded.collect::<Result<Vec<_>, _>>()?;
    let options = limited(&state, request.max_fee_sat_kvb);
    let dry_run = request.dry_run;
    let result = state.chain.run(move |node, now| match &transactions[..] {
        [single] if dry_run => test_single(node, single, options, now),
        all if dry_run => node.test_package(all, options, now),
        all => node.submit_package(all, options, now),
    });
    let result = result.await.map_err(error::unavailable)?;
    Ok(Json(Admitted {
        code: result.error.map(|it| it.code().to_owned()),
        results: result.members.into_iter().map(admission).collect(),
    }))
}

/// Unlike the members of a tested package, a single transaction may replace others.
fn test_single(
    node: &mut Node,
    transaction: &Transaction,
    options: Options,
    now: u64,
) -> Result<PackageResult, StorageError> {
    let result = node.test_transaction(transaction, options, now)?;
    Ok(PackageResult {
        error: result.is_err().then_some(PackageError::TransactionFailed),
        members: vec![result.map_or_else(MemberResult::Rejected, MemberResult::alone)],
    })
}

fn admission(result: MemberResult) -> Admission {
    match result {
        MemberResult::Accepted {
            accepted,
            effective_fee_rate,
            effective_includes,
        } => Admission::Accepted {
            vsize: narrow(accepted.vsize),
            fee_sat: amount(accepted.fee),
            effective_fee_sat_kvb: effective_fee_rate.sat_per_kvb(),
            effective_includes: effective_includes.into_iter().map(wtxid).collect(),
            replaced: accepted.replaced.into_iter().map(txid).collect(),
        },
        MemberResult::AlreadyHere { fee, vsize } => Admission::InMempool {
            vsize: narrow(vsize),
            fee_sat: amount(fee),
        },
        MemberResult::OtherWitness { wtxid: other } => Admission::OtherWitness {
            wtxid: wtxid(other),
        },
        MemberResult::Rejected(rejected) => Admission::Rejected {
            code: rejected.code().to_owned(),
            detail: rejected.to_string(),
            script_message: rejected.script_error().map(|it| it.to_string()),
        },
        MemberResult::Unfinished => Admission::NotValidated,
    }
}
