//! `GET /evidence`.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use synod_api::node::{EvidenceBody, EvidenceKind, EvidenceStatus};
use synod_explorer_index::names::Names;
use synod_explorer_index::text;

use super::{StakeError, node_unreachable_page, validator_link, validator_name};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::table::{download, optional, plain, variant};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::stake::{has_validators, state};

/// A piece of evidence.
struct EvidenceRow {
    whose: Html,
    offence: String,
    status: Html,
    slashed_in: Html,
}

/// Who has contradicted itself.
#[derive(Template)]
#[template(path = "evidence.html")]
struct EvidenceView {
    page: Page,
    has_validators: bool,
    rows: Vec<EvidenceRow>,
}

/// Lists the keys that were caught, the newest first.
pub(crate) async fn evidence(State(explorer): State<Views>, visit: Visit) -> Response {
    let t = visit.language.texts();
    let found = if has_validators(&explorer) {
        state::evidence(&explorer).await.map_err(StakeError::from)
    } else {
        Err(StakeError::NoStake)
    };
    let (has_validators, rows) = match found {
        Ok(found) => {
            let rows = found
                .iter()
                .map(|it| EvidenceRow::of(it, &explorer.names, t));
            (true, rows.collect())
        }
        Err(StakeError::NoStake) => (false, Vec::new()),
        Err(StakeError::NodeUnreachable) => return node_unreachable_page(&explorer, &visit),
    };
    let page = Page::new(&explorer, &visit, t.evidence)
        .in_section("validators")
        .api_if(has_validators, "/v1/evidence");
    respond(
        StatusCode::OK,
        &EvidenceView {
            page,
            has_validators,
            rows,
        },
    )
}

/// `GET /evidence.csv`.
pub(crate) async fn table(State(explorer): State<Views>, visit: Visit) -> Response {
    let found = match state::evidence(&explorer).await.map_err(StakeError::from) {
        Ok(found) => found,
        Err(StakeError::NoStake) => Vec::new(),
        Err(StakeError::NodeUnreachable) => return node_unreachable_page(&explorer, &visit),
    };
    download(
        "evidence",
        &found,
        &[
            ("delegate", &|row| plain(row.delegate)),
            ("name", &|row| validator_name(row.delegate, &explorer.names)),
            ("contradiction", &|row| variant(row.contradiction)),
            ("first_at", &|row| plain(row.first_at)),
            ("second_at", &|row| plain(row.second_at)),
            ("status", &|row| variant(row.status)),
            ("included_height", &|row| optional(row.included_height)),
            ("included_txid", &|row| optional(row.included_txid)),
        ],
    )
}

impl EvidenceRow {
    fn of(body: &EvidenceBody, names: &Names, t: &Texts) -> Self {
        let (first, second) = (text::grouped(body.first_at), text::grouped(body.second_at));
        let at = if first == second {
            first
        } else {
            format!("{first}, {second}")
        };
        let offence = match body.contradiction {
            EvidenceKind::Seals => format!("{} {at}", t.two_seals),
            EvidenceKind::Votes => format!("{} {at}", t.two_votes),
        };
        let (class, words) = match body.status {
            EvidenceStatus::Open => ("pending", t.evidence_open),
            EvidenceStatus::Included => ("stale", t.evidence_included),
            EvidenceStatus::Baseless => ("quiet", t.evidence_baseless),
        };
        let slashed_in = match (body.included_txid, body.included_height) {
            (Some(txid), _) => html::link("tx", &txid.to_string()),
            (None, Some(height)) => html::height_link(height),
            (None, None) => html::text("–"),
        };
        Self {
            whose: validator_link(body.delegate, names),
            offence,
            status: html::badge(class, words),
            slashed_in,
        }
    }
}
