//! `GET /control/v1/logs`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::control::NetworkLog;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};
use utoipa::IntoParams;

use super::problems::{ControlProblem, check_range};
use super::state::ControlState;
use crate::control::logs;
use crate::data_dir::log_file::LoggedService;
use crate::failure::{Exit, Failure};

/// The most lines of one response.
const MAX_LINES: u32 = 1000;

/// Selects the log lines.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct LogQuery {
    /// Only the lines of this service.
    #[param(inline)]
    service: Option<LoggedService>,
    /// The number of lines; 100 by default.
    #[serde(default = "some")]
    #[param(minimum = 1, maximum = 1000)]
    lines: u32,
    /// The number of lines, in place of `lines`.
    #[param(minimum = 1, maximum = 1000)]
    limit: Option<u32>,
    /// The `next_cursor` of the previous page; the next page has older lines.
    cursor: Option<String>,
}

fn some() -> u32 {
    100
}

/// Shows the log.
#[utoipa::path(
    get, path = "/control/v1/logs", tag = "network", operation_id = "showNetworkLog",
    summary = "Show the log",
    description = "The newest lines that the services of a network in the background have logged.",
    security(("bearer" = [])),
    params(LogQuery),
    responses((status = 200, description = "The lines", body = NetworkLog), ControlProblem, CursorGone)
)]
pub(super) async fn show(
    State(state): State<ControlState>,
    Query(filter): Query<LogQuery>,
) -> Result<Json<Paged<NetworkLog>>, ApiError> {
    check_range("lines", filter.lines, MAX_LINES)?;
    let count = filter.limit.unwrap_or(filter.lines);
    check_range("limit", count, MAX_LINES)?;
    let data = state.data().to_owned();
    let read = move || logs::newest(&data, filter.service, ALL);
    let read = tokio::task::spawn_blocking(read).await;
    // The network runs, so a retry would not help: it logs to its terminal.
    let refused = |failure: Failure| match failure.exit() {
        Exit::NotFound => failure.with_exit(Exit::Refused),
        _ => failure,
    };
    let all = read.map_err(ApiError::internal)?.map_err(refused)?.lines;
    let query = PageQuery {
        limit: None,
        cursor: filter.cursor,
    };
    // Lines may be equal, so their position is part of their key.
    let newest_first = all.into_iter().enumerate().rev();
    let page = query.select(newest_first, count as usize, |(position, line)| {
        (*position, line.event.clone())
    })?;
    Ok(Json(page.into_body(|lines| NetworkLog {
        lines: lines.into_iter().rev().map(|it| it.1).collect(),
    })))
}
