//! `GET /v1/wallets/{name}/history/statement`.

use axum::{extract::State, response::Response};
use serde::Deserialize;
use synod_service::{ApiError, Path, Query};
use synod_wallet_hot::{
    history::{Order, Selection, books::Statement},
    hot::ExportFormat,
};
use utoipa::IntoParams;

use super::export::date;
use crate::{
    AppState,
    download::download,
    error::of_hot,
    problems::{HistoryProblem, WalletProblem},
};

/// The period of a statement.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct StatementQuery {
    /// Sort order.
    #[serde(default)]
    #[param(inline)]
    order: Order,
    /// Start date: a year, month, day or minute (UTC), such as `2026-12` or `2026-12-21T20:30`.
    since: Option<String>,
    /// End date, inclusive: a day, month or year counts to its end.
    until: Option<String>,
}

/// Get a statement for accountants (apps use /account-events)
///
/// Each change of the balance or the stake in a period, and the other payments that the wallet has signed. The rows add up to
/// the difference between `closing` and `opening`. Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/history/statement",
    operation_id = "getStatement",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        StatementQuery,
    ),
    responses(
        (status = 200, description = "The statement.", body = Statement),
        WalletProblem,
        HistoryProblem,
    ),
)]
pub(crate) async fn statement(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<StatementQuery>,
) -> Result<Response, ApiError> {
    let selection = Selection {
        order: query.order,
        since: date(query.since.as_deref())?,
        until: date(query.until.as_deref())?,
    };
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    wallet.refresh(explorer).await?;
    let export = wallet
        .hot()
        .export(&selection, ExportFormat::StatementJson, Some(explorer));
    Ok(download(export.await.map_err(of_hot)?, "application/json"))
}
