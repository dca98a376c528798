//! `GET /payments` and `/payments.csv`: one row for each output.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::text;

use crate::pages::frame::failure::{PageQuery, PageResult, page_or_error};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::references::{ReferenceQuery, cell, columns};
use crate::pages::frame::table::{Columns, optional, plain, stream, untrusted};
use crate::views::Views;
use crate::views::filter::Dates;
use crate::views::paths::ROWS;
use crate::views::transactions::filters::{Filters, ReferenceFilter};
use crate::views::transactions::payments::{self, OutputPayment, Position};

const COLUMNS: Columns<'_, OutputPayment> = &[
    ("time", &|row| text::iso_time(row.time)),
    ("height", &|row| optional(row.height)),
    ("txid", &|row| plain(&row.txid)),
    ("vout", &|row| plain(row.vout)),
    ("address", &|row| optional(row.address.as_ref())),
    ("name", &|row| optional(row.name.as_deref().map(untrusted))),
    ("amount_sat", &|row| plain(row.amount_sat)),
    ("is_change", &|row| plain(row.is_change)),
    ("largest_sender", &|row| {
        optional(row.largest_sender.as_ref())
    }),
    ("script", &|row| plain(&row.script)),
    ("reference", &|row| optional(row.reference.as_ref())),
];

/// `GET /payments.csv`.
pub(crate) async fn table(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(filters): PageQuery<Filters>,
    PageQuery(reference): PageQuery<ReferenceFilter>,
    PageQuery(dates): PageQuery<Dates>,
    PageQuery(query): PageQuery<ReferenceQuery>,
) -> Response {
    let marking = query.marking();
    let mark = move |row: OutputPayment| OutputPayment {
        reference: cell(row.reference.as_deref(), marking),
        ..row
    };
    let rows = payments::all(
        &explorer,
        reference.restrict(filters.resolve(&dates, &explorer)),
    )
    .await;
    let outcome = rows.map(|rows| stream("payments", &columns(COLUMNS, marking), rows.map(mark)));
    page_or_error(&explorer, &visit, outcome)
}

/// Where the page begins.
#[derive(Deserialize)]
pub(crate) struct ListStart {
    cursor: Option<String>,
}

#[derive(Template)]
#[template(path = "payments.html")]
struct PaymentsPage {
    page: Page,
    form: Html,
    rows: Vec<OutputPayment>,
    csv: String,
    rewards: Option<String>,
    newest: Option<String>,
    older: Option<String>,
}

impl PaymentsPage {
    /// Returns the link to the file with references, if the page shows any.
    fn csv_with_references(&self) -> Option<String> {
        let separator = if self.csv.contains('?') { '&' } else { '?' };
        let has_reference = self.rows.iter().any(|row| row.reference.is_some());
        has_reference.then(|| format!("{}{separator}references=true", self.csv))
    }
}

/// `GET /payments`.
pub(crate) async fn show(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(filters): PageQuery<Filters>,
    PageQuery(reference): PageQuery<ReferenceFilter>,
    PageQuery(dates): PageQuery<Dates>,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let (t, cursor) = (
        visit.language.texts(),
        start.cursor.and_then(|text| text.parse().ok()),
    );
    let link = |path, cursor: Option<Position>| reference.link(filters.link(&dates, path, cursor));
    let outcome = async {
        let filter = reference.restrict(filters.resolve(&dates, &explorer));
        let (rows, next) =
            payments::page(&explorer, &filter, cursor.unwrap_or(Position::NEWEST), ROWS).await?;
        let page = PaymentsPage {
            page: Page::new(&explorer, &visit, t.lists.by_output)
                .in_section("transactions")
                .api(link("/v1/payments", cursor)),
            form: filters.form(&dates, "/payments", Some(reference.text()), &explorer, t),
            rows,
            csv: link("/payments.csv", None),
            rewards: filters
                .rewards_link(&dates, "/payments")
                .filter(|_| reference.text().is_empty()),
            newest: cursor.map(|_| link("/payments", None)),
            older: next.map(|_| link("/payments", next)),
        };
        PageResult::Ok(respond(StatusCode::OK, &page))
    };
    page_or_error(&explorer, &visit, outcome.await)
}
