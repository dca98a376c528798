//! `GET /owner/{owner}`.

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use synod_api::KeyHashHex;
use synod_api::node::ValidatorDetails;
use synod_explorer_index::stake::Staker;
use tokio::time::timeout;

use super::history_error_page;
use super::lists::{ListQuery, Sections};
use super::tables::Tables;
use super::validators::amount;
use crate::pages::frame::failure::{PageQuery, not_found_page};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::{Fact, rich};
use crate::state::Explorer;
use crate::state::consensus_health::NODE_TIMEOUT;
use crate::views::filter::Dates;
use crate::views::stake::{History, HistoryError, OwnerReport, add_histories, find_validators};

#[derive(Template)]
#[template(path = "owner.html")]
struct OwnerView {
    page: Page,
    title: String,
    owner: KeyHashHex,
    is_overview: bool,
    stake: Vec<Fact>,
    rewards: Vec<Fact>,
    sections: Vec<Html>,
}

/// Shows an owner's stake, rewards and release dates.
pub(crate) async fn owner(
    State(explorer): State<Explorer>,
    visit: Visit,
    Path(owner): Path<String>,
    PageQuery(query): PageQuery<ListQuery>,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let t = visit.language.texts();
    let Ok(owner) = owner.parse::<KeyHashHex>() else {
        return not_found_page(&explorer, &visit, t.not_found, t.staking.no_such_owner);
    };
    match load(&explorer, &visit, owner, query, dates).await {
        Ok(view) => respond(StatusCode::OK, &view),
        Err(error) => history_error_page(&explorer, &visit, error),
    }
}

/// Returns `None` if the node does not respond; the rest of the page needs only the index.
async fn current_validators(explorer: &Explorer) -> Option<Vec<ValidatorDetails>> {
    let listing = timeout(NODE_TIMEOUT, find_validators(explorer, |_| true));
    let mut page = listing.await.ok()?.ok()?;
    add_histories(explorer, &mut page).await.ok()?;
    Some(page.validators)
}

async fn load(
    explorer: &Explorer,
    visit: &Visit,
    owner: KeyHashHex,
    query: ListQuery,
    dates: Dates,
) -> Result<OwnerView, HistoryError> {
    let (t, staker) = (visit.language.texts(), Staker::Owner(owner));
    let validators = current_validators(explorer).await;
    let (mut history, report) = History::of_owner(explorer, owner, &dates).await?;
    let (mut sections, tables) = (
        Sections::new(staker, query, dates, t),
        Tables::new(explorer, t),
    );
    sections.restrict(&mut history.snapshot).await?;
    let (reader, terms, window) = (&mut history.snapshot.reader, history.terms, sections.window);
    if sections.shows("outputs") {
        let page = sections.cut(reader.owned_stake(owner, terms).await?);
        sections.add(
            "outputs",
            tables.outputs(page, terms.unbonding_blocks, validators.as_deref()),
        );
    }
    if sections.is_overview() {
        sections.add_income(&reader.income(staker, window.heights).await?);
    }
    if sections.shows("rewards") {
        let page = reader
            .delegator_rewards(owner, history.reward_blocks, window)
            .await?;
        sections.add("rewards", tables.rewards(page));
    }
    if sections.shows("events") {
        let page = reader.stake_events(staker, window).await?;
        sections.add("events", tables.events(page, staker));
    }
    Ok(OwnerView::new(explorer, visit, report, sections))
}

impl OwnerView {
    fn new(explorer: &Explorer, visit: &Visit, report: OwnerReport, sections: Sections) -> Self {
        let t = visit.language.texts();
        let (words, totals) = (&t.staking, report.totals);
        let title = report.name.unwrap_or_else(|| words.owner.to_owned());
        let of_period = report.period.into_iter().flat_map(|sums| {
            [
                rich(t.lists.earned_in_period, html::amount(sums.rewards_sat)),
                rich(t.lists.lost_in_period, html::amount(sums.slashed_sat)),
            ]
        });
        Self {
            is_overview: sections.is_overview(),
            page: Page::new(explorer, visit, title.clone())
                .in_section("validators")
                .api(sections.dates.link(&sections.json, &[], None)),
            title,
            owner: report.owner,
            stake: [
                rich(t.bonded, amount(totals.bonded_sat)),
                rich(t.standing_unbonding, amount(totals.unbonding_sat)),
                rich(words.withdrawable, amount(totals.released_sat)),
                rich(words.lost, amount(totals.slashed_sat)),
            ]
            .into_iter()
            .chain((totals.unconfirmed_bonded_sat != 0).then(|| {
                rich(
                    t.lists.unconfirmed_bonded,
                    html::change(totals.unconfirmed_bonded_sat),
                )
            }))
            .collect(),
            rewards: [
                rich(words.earned, amount(totals.rewards_sat)),
                rich(words.locked, amount(totals.locked_rewards_sat)),
                rich(words.withdrawable, amount(totals.released_rewards_sat)),
                rich(words.withdrawn, amount(totals.withdrawn_rewards_sat)),
            ]
            .into_iter()
            .chain(
                report
                    .accrued_sat
                    .map(|sat| rich(words.accrued, amount(sat))),
            )
            .chain(of_period)
            .collect(),
            sections: sections.rendered,
        }
    }
}
