//! `GET /statement` and `/statement.csv`: the balances, rewards and transactions of a period.

use std::ops::Range;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use synod_api::KeyHashHex;
use synod_explorer_index::explore::{Account, ExploreError, StatementEntry, StatementTotals};
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::stake::Staker;
use synod_explorer_index::store::TxNumber;
use synod_explorer_index::text;
use synod_service::page::Paged;
use utoipa::ToSchema;

use super::failure::{PageQuery, PageResult, page_or_error, refusal_page};
use super::filter::{Dates, ScriptId, unless_empty};
use super::html::{self, Html};
use super::page::{Page, Visit, respond};
use super::parts::ROWS;
use super::stake::{history_error_page, operation_label};
use super::table::{BATCH, Columns, optional, plain, stream};
use super::texts::Texts;
use super::wallet;
use crate::http::state::Explorer;
use crate::stake::History;

/// Whose statement it is.
pub(super) enum Subject {
    Script(ScriptId),
    /// With the stake of an owner.
    Wallet(String, Option<KeyHashHex>),
    Staker(Staker),
}

/// The owner of a wallet's stake: the given one, or else that of a demo wallet.
fn stake_owner(explorer: &Explorer, wallet: &str, given: Option<KeyHashHex>) -> Option<KeyHashHex> {
    given.or_else(|| explorer.names.stake_owner(wallet)?.parse().ok())
}

/// The totals of a period, and a page of its transactions.
#[derive(Serialize, ToSchema)]
pub(crate) struct AccountStatement {
    /// The first block of the period; null if it has none.
    first_height: Option<u32>,
    /// The last one.
    last_height: Option<u32>,
    /// The sums of the whole period, not only of this page.
    totals: StatementTotals,
    /// The transactions, the oldest first.
    items: Vec<StatementEntry>,
}

/// A statement whose entries have not been read yet.
pub(super) struct OpenStatement {
    snapshot: Snapshot,
    account: Account,
    blocks: Range<TxNumber>,
    totals: StatementTotals,
}

impl OpenStatement {
    /// The inner error says what is wrong with a wallet.
    pub(super) async fn new(
        explorer: &Explorer,
        subject: &Subject,
        dates: &Dates,
        t: &Texts,
    ) -> Result<Result<Self, String>, ExploreError> {
        let mut snapshot = explorer.snapshot().await?;
        let (scripts, staker) = match subject {
            Subject::Script(script) => (vec![script.key], None),
            Subject::Staker(staker) => (Vec::new(), Some(*staker)),
            Subject::Wallet(query, owner) => {
                match wallet::scan(explorer, &mut snapshot, query, t).await? {
                    Ok(found) => (
                        found
                            .iter()
                            .map(|address| script_key(&address.script))
                            .collect(),
                        stake_owner(explorer, query, *owner).map(Staker::Owner),
                    ),
                    Err(reason) => return Ok(Err(reason)),
                }
            }
        };
        let account = snapshot.account(scripts, staker).await?;
        let blocks = snapshot.blocks_of(&dates.seconds()).await?;
        let totals = snapshot.statement_totals(&account, &blocks).await?;
        Ok(Ok(Self {
            snapshot,
            account,
            blocks,
            totals,
        }))
    }

    pub(super) async fn page(
        mut self,
        cursor: Option<i64>,
        limit: u32,
    ) -> Result<Paged<AccountStatement>, ExploreError> {
        let Range { start, end } = self.blocks;
        let from = cursor
            .map_or(start, TxNumber::from_column)
            .clamp(start, end);
        let (items, next) = self
            .snapshot
            .statement_entries(&self.account, from..end, limit)
            .await?;
        let body = AccountStatement {
            first_height: (start < end).then(|| start.height()),
            last_height: (start < end).then(|| end.height() - 1),
            totals: self.totals,
            items,
        };
        Ok(Paged {
            body,
            next_cursor: next.map(|next| plain(next.column())),
        })
    }

    /// Sends the entries between a row for the opening and one for the closing balance.
    async fn download(self, explorer: &Explorer) -> PageResult {
        let (Range { start, end }, totals) = (self.blocks, self.totals);
        let balance = |kind, balance_sat| StatementEntry {
            kind,
            balance_sat,
            ..StatementEntry::default()
        };
        let read = move |mut snapshot: Snapshot, (account, from): (Account, TxNumber)| async move {
            let (mut rows, next) = snapshot
                .statement_entries(&account, from..end, BATCH)
                .await?;
            if from == start {
                rows.insert(0, balance("opening", totals.opening_sat));
            }
            if next.is_none() {
                rows.push(balance("closing", totals.closing_sat));
            }
            Ok((rows, next.map(|next| (account, next))))
        };
        stream(
            explorer,
            "statement",
            COLUMNS,
            (self.snapshot, (self.account, start)),
            read,
        )
        .await
    }
}

const COLUMNS: Columns<'_, StatementEntry> = &[
    ("time", &|row| {
        optional((!row.txid.is_empty()).then(|| text::iso_time(row.time)))
    }),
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
    cursor: Option<i64>,
}

impl StatementQuery {
    /// Returns whether another parameter names the subject.
    pub(super) fn ignores_q(&self) -> bool {
        self.address.is_some() || self.wallet.is_some() || self.validator.is_some()
    }
}

#[derive(Template)]
#[template(path = "statement.html")]
struct StatementView<'a> {
    page: Page,
    /// A link to the subject.
    whose: Html,
    parameters: &'a [(&'a str, Option<&'a str>)],
    days: [String; 2],
    is_validator: bool,
    /// Whether it is of a wallet whose stake is unknown.
    lacks_owner: bool,
    statement: AccountStatement,
    csv: String,
    first: Option<String>,
    later: Option<String>,
}

impl StatementView<'_> {
    fn amount(entry: &StatementEntry) -> Html {
        html::change(entry.reward_sat + entry.transfer_sat - entry.slashed_sat)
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
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(query): PageQuery<StatementQuery>,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let t = visit.language.texts();
    let wallet = if query.ignores_q() {
        query.wallet
    } else {
        query.q
    };
    let subject = match (query.address, wallet, query.owner, query.validator) {
        (Some(script), None, None, None) => Subject::Script(script),
        (None, Some(wallet), owner, None) => Subject::Wallet(wallet, owner),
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
            Err(reason) => Ok(wallet::invalid_page(&explorer, &visit, &reason)),
            Ok(open) if visit.path.starts_with("/statement.csv") => open.download(&explorer).await,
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
    explorer: &Explorer,
    visit: &Visit,
    subject: &Subject,
    dates: &Dates,
    found: Paged<AccountStatement>,
    is_continued: bool,
) -> Response {
    let t = visit.language.texts();
    let (kind, collection, id, owner) = match subject {
        Subject::Script(script) => ("address", "addresses", script.text.clone(), None),
        Subject::Wallet(query, owner) => (
            "wallet",
            "",
            query.clone(),
            stake_owner(explorer, query, *owner).map(plain),
        ),
        Subject::Staker(Staker::Owner(key)) => ("owner", "owners", plain(key), None),
        Subject::Staker(Staker::Validator(key)) => ("validator", "validators", plain(key), None),
    };
    let parameters = [(kind, Some(id.as_str())), ("owner", owner.as_deref())];
    let json = dates.link(&format!("/v1/{collection}/{id}/statement"), &[], None);
    let (whose, json) = match subject {
        Subject::Wallet(..) => (
            wallet::link(&id),
            dates.link(
                "/v1/wallet/statement",
                &[("q", Some(&id)), parameters[1]],
                None,
            ),
        ),
        Subject::Script(script) if !script.is_address => (html::link("scripthash", &id), json),
        _ => (
            html::named_link(kind, &id, explorer.names.of(&id).as_deref()),
            json,
        ),
    };
    let page = StatementView {
        page: Page::new(explorer, visit, t.lists.statement).api(json),
        whose,
        parameters: &parameters,
        days: dates.days(),
        is_validator: kind == "validator",
        lacks_owner: kind == "wallet" && owner.is_none(),
        statement: found.body,
        csv: dates.link("/statement.csv", &parameters, None),
        first: is_continued.then(|| dates.link("/statement", &parameters, None)),
        later: found
            .next_cursor
            .map(|next| dates.link("/statement", &parameters, Some(&next))),
    };
    respond(StatusCode::OK, &page)
}
