//! `GET /statement` and `/statement.csv`: the balances, rewards and transactions of a period.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_api::KeyHashHex;
use synod_explorer_index::explore::StatementEntry;
use synod_explorer_index::stake::Staker;
use synod_explorer_index::text;
use synod_primitives::{hex, sha256};
use synod_references::spreadsheet::Marking;
use synod_service::page::Paged;

use super::scan;
use crate::pages::frame::failure::{PageQuery, page_or_error, refusal_page};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::name_of_kind;
use crate::pages::frame::references::{ReferenceQuery, cell, columns};
use crate::pages::frame::refused_filter::invalid_wallet;
use crate::pages::frame::table::{Columns, optional, plain, stream};
use crate::pages::stake::{history_error_page, operation_label};
use crate::views::Views;
use crate::views::filter::{Dates, ScriptId, unless_empty};
use crate::views::paths::{ROWS, encode};
use crate::views::stake::History;
use crate::views::statements::{AccountStatement, OpenStatement, Subject, stake_owner};
use crate::views::wallet_scan::GapLimit;

/// Names a file after its subject and its period, such as `statement-alice-from-2026-01-01-to-2026-03-31`.
fn file_name(explorer: &Views, subject: &Subject, dates: &Dates) -> String {
    let whose = match subject {
        Subject::Script(script) => script.text.clone(),
        Subject::Staker(Staker::Owner(key) | Staker::Validator(key)) => key.to_string(),
        Subject::Wallet(query, ..) => match explorer.names.wallet(query) {
            Some(wallet) => wallet
                .name
                .replace(|it: char| !it.is_ascii_alphanumeric(), "-"),
            // A file's name should not reveal a wallet's keys.
            None => format!("wallet-{}", hex::encode(&sha256(query.as_bytes())[..4])),
        },
    };
    let days = ["from", "to"]
        .into_iter()
        .zip(dates.days())
        .filter(|(_, day)| !day.is_empty());
    days.fold(format!("statement-{whose}"), |name, (word, day)| {
        format!("{name}-{word}-{day}")
    })
}

fn with_references(mut row: StatementEntry, marking: Option<Marking>) -> StatementEntry {
    if !row.references.is_empty() {
        row.references = Vec::from_iter(cell(Some(&row.references.join("; ")), marking));
    }
    row
}

/// The references that a row of the page shows.
const SHOWN_REFERENCES: usize = 3;

const COLUMNS: Columns<'_, StatementEntry> = &[
    ("time", &|row| text::iso_time(row.time)),
    ("height", &|row| {
        optional((!row.txid.is_empty()).then_some(row.height))
    }),
    ("txid", &|row| plain(&row.txid)),
    ("kind", &|row| plain(row.kind)),
    ("reward_sat", &|row| plain(row.reward_sat)),
    ("shared_sat", &|row| plain(row.shared_sat)),
    ("transfer_sat", &|row| plain(row.transfer_sat)),
    ("slashed_sat", &|row| plain(row.slashed_sat)),
    ("balance_sat", &|row| plain(row.balance_sat)),
    ("reference", &|row| optional(row.references.first())),
];

/// The subject, and where the page begins.
#[derive(Deserialize)]
pub(crate) struct StatementQuery {
    address: Option<ScriptId>,
    wallet: Option<String>,
    /// The name of `wallet` in `/v1/wallet/statement`.
    #[serde(default, deserialize_with = "unless_empty")]
    q: Option<String>,
    #[serde(default, deserialize_with = "unless_empty")]
    owner: Option<KeyHashHex>,
    validator: Option<KeyHashHex>,
    #[serde(default, deserialize_with = "unless_empty")]
    gap_limit: Option<GapLimit>,
    cursor: Option<i64>,
}

impl StatementQuery {
    pub(crate) fn is_of_wallet(&self) -> bool {
        self.wallet.is_some() || (self.q.is_some() && !self.ignores_q())
    }

    /// Returns whether another parameter names the subject.
    pub(crate) fn ignores_q(&self) -> bool {
        self.address.is_some() || self.wallet.is_some() || self.validator.is_some()
    }
}

#[derive(Template)]
#[template(path = "statement.html")]
struct StatementView<'a> {
    page: Page,
    /// A link to the subject.
    whose: Html,
    /// The address or key hash of a subject that `whose` shows by its name.
    named_id: Option<&'a str>,
    scan: Html,
    parameters: &'a [(&'a str, Option<&'a str>)],
    days: [String; 2],
    is_validator: bool,
    /// Whether it is of a wallet whose stake is unknown.
    lacks_owner: bool,
    received: Option<Html>,
    sent: Option<Html>,
    statement: AccountStatement,
    csv: String,
    first: Option<String>,
    later: Option<String>,
}

impl StatementView<'_> {
    fn amount(entry: &StatementEntry) -> Html {
        html::change(entry.reward_sat + entry.transfer_sat - entry.slashed_sat)
    }

    /// Returns the link to the file with references, if the page shows any.
    fn csv_with_references(&self) -> Option<String> {
        let mut entries = self.statement.items.iter();
        let has_reference = entries.any(|entry| !entry.references.is_empty());
        has_reference.then(|| format!("{}&references=true", self.csv))
    }

    /// Counts the references of a batch that are not shown.
    fn more_references(&self, entry: &StatementEntry) -> Html {
        match entry.references.len().saturating_sub(SHOWN_REFERENCES) {
            0 => Html::default(),
            count => html::sentence(
                self.page.t.lists.and_more,
                &[("count", html::text(&plain(count)))],
            ),
        }
    }

    fn shown_references(entry: &StatementEntry) -> &[String] {
        &entry.references[..entry.references.len().min(SHOWN_REFERENCES)]
    }

    fn label(&self, entry: &StatementEntry) -> &'static str {
        let t = self.page.t;
        match (entry.operation, entry.kind) {
            (Some(operation), _) => operation_label(operation, t),
            (None, _) if entry.has_first_balance => t.lists.first_balance,
            // With stake, it may be a payment of what many blocks have earned.
            (None, "reward") if self.page.has_validators && !self.is_validator => t.staking.rewards,
            (None, "reward") => t.reward,
            (None, "sent") => t.lists.sent,
            (None, _) => t.lists.received,
        }
    }
}

/// Serves the page or the CSV file, as the path says.
pub(crate) async fn statement(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(query): PageQuery<StatementQuery>,
    PageQuery(dates): PageQuery<Dates>,
    PageQuery(references): PageQuery<ReferenceQuery>,
) -> Response {
    let t = visit.language.texts();
    let (field, wallet) = if query.ignores_q() {
        ("wallet", query.wallet)
    } else {
        ("q", query.q)
    };
    let subject = match (query.address, wallet, query.owner, query.validator) {
        (Some(script), None, None, None) => Subject::Script(script),
        (None, Some(wallet), owner, None) => Subject::Wallet(wallet, owner, query.gap_limit),
        (None, None, Some(owner), None) => Subject::Staker(Staker::Owner(owner)),
        (None, None, None, Some(validator)) => Subject::Staker(Staker::Validator(validator)),
        _ => {
            return refusal_page(
                &explorer,
                &visit,
                StatusCode::BAD_REQUEST,
                t.bad_request,
                t.lists.one_subject,
            );
        }
    };
    if matches!(subject, Subject::Staker(_))
        && let Err(error) = History::open(&explorer).await
    {
        return history_error_page(&explorer, &visit, error);
    }
    let outcome = async {
        match OpenStatement::new(&explorer, &subject, &dates, t).await? {
            Err(reason) => Ok(invalid_wallet(&explorer, &visit, field, &reason)),
            Ok(open) if visit.path.starts_with("/statement.csv") => {
                if open.scan.as_ref().is_some_and(|scan| !scan.is_complete) {
                    return Ok(scan::incomplete_page(&explorer, &visit));
                }
                let (rows, marking) =
                    (open.entries(&explorer, &dates).await?, references.marking());
                let rows = rows.map(move |row| with_references(row, marking));
                Ok(stream(
                    &file_name(&explorer, &subject, &dates),
                    &columns(COLUMNS, marking),
                    rows,
                ))
            }
            Ok(open) => {
                let found = open.page(query.cursor, ROWS as u32).await?;
                Ok(show(
                    &explorer,
                    &visit,
                    &subject,
                    &dates,
                    found,
                    query.cursor.is_some(),
                ))
            }
        }
    };
    page_or_error(&explorer, &visit, outcome.await)
}

fn show(
    explorer: &Views,
    visit: &Visit,
    subject: &Subject,
    dates: &Dates,
    found: Paged<AccountStatement>,
    is_continued: bool,
) -> Response {
    let t = visit.language.texts();
    let (kind, collection, id, owner) = match subject {
        Subject::Script(script) => ("address", "addresses", script.text.clone(), None),
        Subject::Wallet(query, owner, _) => (
            "wallet",
            "",
            query.clone(),
            stake_owner(explorer, query, *owner).map(plain),
        ),
        Subject::Staker(Staker::Owner(key)) => ("owner", "owners", plain(key), None),
        Subject::Staker(Staker::Validator(key)) => ("validator", "validators", plain(key), None),
    };
    let gap_limit = match subject {
        Subject::Wallet(_, _, gap_limit) => gap_limit.map(|gap| plain(gap.0)),
        _ => None,
    };
    let parameters = [
        (kind, Some(id.as_str())),
        ("owner", owner.as_deref()),
        ("gap_limit", gap_limit.as_deref()),
    ];
    let name = name_of_kind(kind, &id, &explorer.names).filter(|_| kind != "wallet");
    let json = dates.link(&format!("/v1/{collection}/{id}/statement"), &[], None);
    let (whose, json) = match subject {
        Subject::Wallet(_, _, gap_limit) => (
            html::linked(
                &format!(
                    "/wallet?q={}{}",
                    encode(&id),
                    GapLimit::parameter(*gap_limit)
                ),
                html::text(&id),
            ),
            dates.link(
                "/v1/wallet/statement",
                &[("q", Some(&id)), parameters[1], parameters[2]],
                None,
            ),
        ),
        Subject::Script(script) if !script.is_address => (html::link("scripthash", &id), json),
        _ => (html::named_link(kind, &id, name.as_deref()), json),
    };
    let page = StatementView {
        page: Page::new(explorer, visit, t.lists.statement).api(json),
        whose,
        named_id: name.is_some().then_some(&id),
        scan: (found.body.scan.as_ref()).map_or_else(Html::default, |it| scan::note(it, t)),
        // The gap limit has a visible field.
        parameters: &parameters[..2],
        days: dates.days(),
        is_validator: kind == "validator",
        lacks_owner: kind == "wallet" && owner.is_none(),
        received: found.body.received_sat.map(html::amount),
        sent: found.body.sent_sat.map(html::amount),
        statement: found.body,
        csv: dates.link("/statement.csv", &parameters, None),
        first: is_continued.then(|| dates.link("/statement", &parameters, None)),
        later: found
            .next_cursor
            .map(|next| dates.link("/statement", &parameters, Some(&next))),
    };
    respond(StatusCode::OK, &page)
}
