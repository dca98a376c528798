//! `GET /owner/{owner}`.

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use synod_api::KeyHashHex;
use synod_explorer_index::stake::Staker;

use super::history_error_page;
use super::lists::{ListQuery, Sections};
use super::tables::Tables;
use super::validators::amount;
use crate::pages::frame::failure::{PageQuery, not_found_page};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::{Fact, rich};
use crate::views::Views;
use crate::views::filter::Dates;
use crate::views::stake::state::current_validators;
use crate::views::stake::{History, HistoryError, OwnerReport};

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
    State(explorer): State<Views>,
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

async fn load(
    explorer: &Views,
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
    sections.restrict(&mut history).await?;
    let (terms, window) = (history.terms, sections.window);
    if sections.shows("outputs") {
        let page = sections.cut(history.outputs(owner).await?);
        sections.add(
            "outputs",
            tables.outputs(page, terms.unbonding_blocks, validators.as_deref()),
        );
    }
    if sections.is_overview() {
        sections.add_income(&history.income(staker, window.heights).await?);
    }
    if sections.shows("rewards") {
        let page = history.rewards(owner, window).await?;
        sections.add("rewards", tables.rewards(page));
    }
    if sections.shows("events") {
        let page = history.events(staker, window).await?;
        sections.add("events", tables.events(page, staker));
    }
    Ok(OwnerView::new(explorer, visit, report, sections))
}

impl OwnerView {
    fn new(explorer: &Views, visit: &Visit, report: OwnerReport, sections: Sections) -> Self {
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
