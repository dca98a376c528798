//! `GET /v1/wallets/{name}/history/export`.

use std::ops::RangeInclusive;

use axum::{
    extract::State,
    http::header::CONTENT_DISPOSITION,
    response::{IntoResponse, Response},
};
use serde::Deserialize;
use synod_service::{ApiError, Path, Query};
use synod_wallet_core::references::spreadsheet::Marking;
use synod_wallet_hot::{
    history::{Order, Selection, parse_date},
    hot::ExportFormat,
};
use utoipa::IntoParams;

use crate::{
    AppState,
    download::download,
    error::of_hot,
    problems::{HistoryProblem, WalletProblem},
};

/// Which transactions the table has.
#[derive(Debug, Clone, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ExportQuery {
    /// Sort order.
    #[serde(default)]
    #[param(inline)]
    order: Order,
    /// Start date: a year, month, day or minute (UTC), such as `2026-12` or `2026-12-21T20:30`.
    since: Option<String>,
    /// End date, inclusive: a day, month or year counts to its end.
    until: Option<String>,
    /// Exports the rows of `GET /v1/wallets/{name}/history/statement` instead.
    statement: Option<bool>,
    /// Adds the column `reference`. A reference that a spreadsheet would change, such as `0001002`, has an apostrophe before it.
    references: Option<bool>,
    /// Adds that column with an apostrophe before every reference.
    references_as_text: Option<bool>,
}

/// Export a wallet's transactions as CSV
///
/// Amounts are in satoshis, and labels and references are escaped so that spreadsheets do not run them as formulas. Syncs with the explorer
/// first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/history/export",
    operation_id = "exportHistory",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), ExportQuery),
    responses(
        (status = 200, description = "The CSV file.", body = String, content_type = "text/csv"),
        WalletProblem,
        HistoryProblem,
    ),
)]
pub(crate) async fn export(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<ExportQuery>,
) -> Result<Response, ApiError> {
    let selection = Selection {
        order: query.order,
        since: date(query.since.as_deref())?,
        until: date(query.until.as_deref())?,
    };
    let wallet = state.wallets.find(&name).await?;
    wallet.refresh(state.wallets.explorer()).await?;
    let (hot, explorer) = (wallet.hot(), Some(state.wallets.explorer()));
    let references = Marking::of_options(
        query.references == Some(true),
        query.references_as_text == Some(true),
    );
    let format = match query.statement {
        Some(true) => ExportFormat::Statement { references },
        _ => ExportFormat::History { references },
    };
    let export = hot
        .export(&selection, format, explorer)
        .await
        .map_err(of_hot)?;
    let file = format!("attachment; filename=\"{}.csv\"", hot.name());
    Ok((
        [(CONTENT_DISPOSITION, file)],
        download(export, "text/csv; charset=utf-8"),
    )
        .into_response())
}

pub(super) fn date(text: Option<&str>) -> Result<Option<RangeInclusive<u64>>, ApiError> {
    let date = text.map(parse_date).transpose();
    date.map_err(|how| HistoryProblem::BadDate.error(format!("Invalid date: {how}.")))
}
