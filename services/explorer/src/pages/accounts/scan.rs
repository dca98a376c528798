//! What pages say about a wallet's scan: its gap limit, and where it stopped.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use synod_explorer_index::explore::ScanReport;
use synod_explorer_index::text;

use crate::pages::frame::failure::refusal_page;
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::Visit;
use crate::texts::Texts;
use crate::views::Views;

/// Refuses the CSV file of an incomplete scan, because a file has no place to say so.
pub(crate) fn incomplete_page(explorer: &Views, visit: &Visit) -> Response {
    let t = &visit.language.texts().lists;
    let status = StatusCode::UNPROCESSABLE_ENTITY;
    refusal_page(explorer, visit, status, t.scan_incomplete, t.scan_no_file)
}

#[derive(Template)]
#[template(path = "_scan.html")]
struct Note<'a> {
    t: &'a Texts,
    is_complete: bool,
    extent: Html,
    lacks_change: bool,
}

/// Says where a scan stopped.
pub(crate) fn note(report: &ScanReport, t: &Texts) -> Html {
    let ranged = report.branches.iter().filter(|it| it.branch.contains('*'));
    let ends = ranged.filter_map(|it| {
        let last = it.address_count.checked_sub(1)?;
        Some(branch_and_index(&it.branch, last))
    });
    let ends = Vec::from_iter(ends);
    if ends.is_empty() && report.is_complete {
        return Html::default();
    }
    let values = [
        ("gap", html::text(&text::grouped(report.gap_limit.into()))),
        ("ends", html::text(&ends.join(", "))),
    ];
    let pattern = match report.is_complete {
        true => t.lists.scan_extent,
        false => t.lists.scan_cut_off,
    };
    Html::of(&Note {
        t,
        is_complete: report.is_complete,
        extent: html::sentence(pattern, &values),
        lacks_change: report.branches.len() == 1,
    })
}

/// Writes `wpkh 0/7` for the eighth receiving address of that kind.
pub(crate) fn branch_and_index(branch: &str, index: u32) -> String {
    let kind = branch.split('(').next().unwrap_or_default();
    let path = branch.trim_end_matches(')').trim_end_matches("/*");
    match path.rsplit('/').next().filter(|part| part.len() < 12) {
        Some(branch) => format!("{kind} {branch}/{index}"),
        None => format!("{kind} {index}"),
    }
}
