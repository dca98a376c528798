//! Transactions that a query names one by one, as `?txId[]=TXID&txId[]=TXID`.

use axum::extract::{FromRequestParts, Query};
use axum::http::request::Parts;
use synod_primitives::Txid;
use utoipa::IntoParams;

use crate::state::refusal::Refusal;
use crate::views::parse;

/// The name of the parameter; it is given once for each transaction.
const NAME: &str = "txId[]";

/// Which transactions.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "it describes the query, which is read as pairs")]
pub(crate) struct TxIdsQuery {
    /// The txids; repeat the parameter for each.
    #[param(rename = "txId[]", style = Form, explode, min_items = 1, example = json!(["4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b"]))]
    txids: Vec<String>,
}

/// The transactions that a query names; there is at least one.
pub(crate) struct Txids(pub(super) Vec<Txid>);

impl<S: Sync> FromRequestParts<S> for Txids {
    type Rejection = Refusal;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Refusal> {
        let query = Query::<Vec<(String, String)>>::try_from_uri(&parts.uri);
        let Query(query) = query.map_err(|error| Refusal::bad(error.body_text()))?;
        let named = query.iter().filter(|(name, _)| name == NAME);
        let txids: Vec<Txid> = named
            .map(|(_, txid)| parse::txid(txid))
            .collect::<Result<_, _>>()?;
        if txids.is_empty() {
            return Err(Refusal::bad("Missing parameter txId[]"));
        }
        Ok(Self(txids))
    }
}
