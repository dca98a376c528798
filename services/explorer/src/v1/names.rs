//! `/v1/names`: names of addresses, transactions and keys.

use axum::Json as Body;
use axum::extract::State;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use synod_explorer_index::names;
use synod_explorer_index::store::NamedRef;
use synod_service::page::{ALL, CursorGone, PageQuery};
use synod_service::{ApiError, Json, Query};
use utoipa::ToSchema;

use crate::actions::Actions;
use crate::actions::names::NameProblem;
use crate::views::Views;

/// A name in the format of a BIP329 label.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = Name, examples(json!({"type": "addr", "ref": "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080", "label": "Shop"})))]
#[serde(deny_unknown_fields)]
pub(crate) struct NameBody {
    /// `addr`, `tx` or `pubkey`.
    #[schema(pattern = "^(addr|tx|pubkey)$")]
    r#type: String,
    /// The address, the id or the key.
    #[schema(min_length = 1)]
    r#ref: String,
    /// The name; an empty string removes it.
    label: String,
}

/// List names
///
/// Names from the operator's label file and those set by visitors.
#[utoipa::path(
    get,
    path = "/v1/names",
    operation_id = "listNames",
    tag = "synod",
    params(PageQuery),
    responses((status = 200, description = "The names.", body = Vec<NameBody>), CursorGone),
)]
pub(crate) async fn list(
    State(explorer): State<Views>,
    Query(query): Query<PageQuery>,
) -> Result<Response, ApiError> {
    let page = query.select(all(&explorer), ALL, |it| {
        (it.r#type.clone(), it.r#ref.clone())
    })?;
    Ok(page.into_array())
}

fn all(explorer: &Views) -> Vec<NameBody> {
    let body = |name: NamedRef| NameBody {
        r#type: name.kind,
        r#ref: name.reference,
        label: name.name,
    };
    explorer.names.list().into_iter().map(body).collect()
}

/// Set names
///
/// Pages show them immediately.
#[utoipa::path(
    post,
    path = "/v1/names",
    operation_id = "giveNames",
    tag = "synod",
    security((), ("bearer" = [])),
    request_body = Vec<NameBody>,
    responses((status = 200, description = "All names.", body = Vec<NameBody>), NameProblem),
)]
pub(crate) async fn give(
    State(explorer): State<Views>,
    actions: Actions,
    Json(asked): Json<Vec<NameBody>>,
) -> Result<Body<Vec<NameBody>>, ApiError> {
    let named = asked.iter();
    let named = named.map(|it| names::named(&it.r#type, &it.r#ref, &it.label));
    let named: Option<Vec<NamedRef>> = named.collect();
    let bad = || NameProblem::BadName.error("The type of a name must be addr, tx or pubkey.");
    actions.give_names(named.ok_or_else(bad)?).await?;
    Ok(Body(all(&explorer)))
}
