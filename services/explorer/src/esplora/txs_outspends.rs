//! `GET /txs/outspends`.

use axum::extract::{Query, State};
use serde::Deserialize;
use synod_primitives::Txid;
use utoipa::IntoParams;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::bodies::OutspendBody;
use crate::views::parse;

/// Transactions in one request.
const MAX_TXIDS: usize = 50;

/// Which transactions.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct TxidsQuery {
    /// Up to 50 comma-separated txids.
    #[param(
        pattern = "^[0-9a-fA-F]{64}(,[0-9a-fA-F]{64}){0,49}$",
        example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b"
    )]
    txids: String,
}

/// List the transactions that spend outputs of several others
///
/// One list for each transaction, in request order; empty for an unknown transaction.
#[utoipa::path(
    get,
    path = "/txs/outspends",
    operation_id = "listTxsOutspends",
    tag = "esplora",
    params(TxidsQuery),
    responses((status = 200, description = "The spending transactions.", body = Vec<Vec<OutspendBody>>)),
)]
pub(crate) async fn txs_outspends(
    State(explorer): State<Explorer>,
    Query(query): Query<TxidsQuery>,
) -> HandlerResult {
    let txids = query.txids.split(',').map(parse::txid);
    let txids: Vec<_> = txids.collect::<Result<_, _>>()?;
    outspends(&explorer, &txids).await
}

/// Lists what spends the outputs of transactions.
pub(crate) async fn outspends(explorer: &Explorer, txids: &[Txid]) -> HandlerResult {
    if txids.len() > MAX_TXIDS {
        return Err(Refusal::bad("Exceeded maximum of 50 transactions"));
    }
    let mut snapshot = explorer.snapshot().await?;
    let mut lists: Vec<Vec<OutspendBody>> = Vec::with_capacity(txids.len());
    for txid in txids {
        let outspends = match snapshot.tx(*txid).await? {
            Some(view) => snapshot.outspends(&view).await?,
            None => Vec::new(),
        };
        let bodies = outspends.iter().map(|it| OutspendBody::of(it.as_ref()));
        lists.push(bodies.collect());
    }
    Reply::json(&lists, CachePolicy::Revalidate)
}
