//! `GET /validator/{delegate}`.

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use synod_api::KeyHashHex;
use synod_api::node::ValidatorDetails;
use synod_explorer_index::stake::Staker;
use synod_explorer_index::text;
use synod_primitives::{OutPoint, Txid};

use super::lists::{ListQuery, Sections};
use super::tables::Tables;
use super::validators::{SlotRow, amount, commission, rate, turns, unattributed_note, uptime};
use super::{history_error_page, owner_link, percent, standing};
use crate::pages::frame::failure::{PageQuery, not_found_page};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::{Fact, fact, mono, rich};
use crate::pages::transaction::inputs_outputs::output_link;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::filter::Dates;
use crate::views::stake::lists::Accrued;
use crate::views::stake::{History, HistoryError, ValidatorReport, commission_rules, weight};

/// Slots to come that are listed.
const TURNS: usize = 16;

/// A validator.
#[derive(Template)]
#[template(path = "validator.html")]
struct ValidatorView {
    page: Page,
    title: String,
    delegate: KeyHashHex,
    standing: Html,
    explanation: Vec<String>,
    is_overview: bool,
    stake: Vec<Fact>,
    work: Vec<Fact>,
    unattributed: Option<String>,
    sections: Vec<Html>,
    turns: Vec<SlotRow>,
}

/// Shows a validator.
pub(crate) async fn validator(
    State(explorer): State<Views>,
    visit: Visit,
    Path(delegate): Path<String>,
    PageQuery(query): PageQuery<ListQuery>,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let t = visit.language.texts();
    let Ok(delegate) = delegate.parse::<KeyHashHex>() else {
        return not_found_page(&explorer, &visit, t.not_found, t.no_such_validator);
    };
    match load(&explorer, &visit, delegate, query, dates).await {
        Ok(view) => respond(StatusCode::OK, &view),
        Err(error) => history_error_page(&explorer, &visit, error),
    }
}

async fn load(
    explorer: &Views,
    visit: &Visit,
    delegate: KeyHashHex,
    query: ListQuery,
    dates: Dates,
) -> Result<ValidatorView, HistoryError> {
    let (t, staker) = (visit.language.texts(), Staker::Validator(delegate));
    let (rules, accrued) = (
        commission_rules(explorer).await?,
        Accrued::read(explorer, delegate).await,
    );
    let (mut history, report) = History::of_validator(explorer, delegate).await?;
    let (mut sections, tables) = (
        Sections::new(staker, query, dates, t),
        Tables::new(explorer, t),
    );
    sections.restrict(&mut history).await?;
    let window = sections.window;
    if sections.shows("slashings") && report.slashed_sat > 0 {
        let page = history.slashings(delegate, window).await?;
        sections.add("slashings", tables.slashings(page));
    }
    if sections.is_overview() {
        sections.add_income(&history.income(staker, window.heights).await?);
    }
    if sections.shows("delegators") {
        let page = sections.cut(history.delegators(delegate, &accrued).await?);
        sections.add("delegators", tables.delegators(page));
    }
    if sections.shows("commissions") {
        let page = sections.cut(history.commissions(delegate, rules, window.heights).await?);
        sections.add(
            "commissions",
            tables.commissions(page, history.tip_height()),
        );
    }
    if sections.shows("blocks") {
        let page = history.blocks(delegate, window).await?;
        sections.add("blocks", tables.blocks(page));
    }
    if sections.shows("missed-slots") {
        let page = history.missed_slots(delegate, window).await?;
        sections.add("missed-slots", tables.missed_slots(page));
    }
    if sections.shows("events") {
        let page = history.events(staker, window).await?;
        sections.add("events", tables.events(page, staker));
    }
    Ok(ValidatorView::new(explorer, visit, &report, sections))
}

impl ValidatorView {
    fn new(explorer: &Views, visit: &Visit, report: &ValidatorReport, sections: Sections) -> Self {
        let t = visit.language.texts();
        let name = report.name.as_deref();
        let title = name.unwrap_or(t.validator).to_owned();
        let (current, is_online) = (report.current.as_ref(), report.history.is_online);
        let (badge, mut stake) = match current {
            Some(details) => (
                standing::badge(details, is_online, t),
                stake_facts(report, details, explorer, t),
            ),
            None => (html::badge("quiet", t.staking.unregistered), Vec::new()),
        };
        if report.unconfirmed_bonded_sat != 0 {
            let change = html::change(report.unconfirmed_bonded_sat);
            stake.push(rich(t.lists.unconfirmed_bonded, change));
        }
        stake.push(rich(t.staking.lost, amount(report.slashed_sat)));
        Self {
            is_overview: sections.is_overview(),
            page: Page::new(explorer, visit, title.clone())
                .in_section("validators")
                .api(sections.json),
            title,
            delegate: report.delegate,
            standing: badge,
            explanation: current.map_or_else(
                || vec![t.staking.no_seat_text.to_owned()],
                |it| standing::explanation(it, is_online, t),
            ),
            stake,
            work: work_facts(report, t),
            unattributed: unattributed_note(report.unattributed_slots, t),
            sections: sections.rendered,
            turns: turns(&report.turns, TURNS, explorer, t),
        }
    }
}

fn stake_facts(
    report: &ValidatorReport,
    details: &ValidatorDetails,
    explorer: &Views,
    t: &Texts,
) -> Vec<Fact> {
    let network = explorer.network();
    let engine = network.as_ref().map_or("", |it| &it.engine);
    let weight_label = if engine == "dpos" {
        t.votes
    } else {
        t.voting_weight
    };
    let (own, total) = weight(
        details,
        engine,
        report.total_active_sat,
        report.total_bonded_sat,
    );
    let mut facts = vec![
        fact(t.rank, details.rank),
        rich(t.bond, amount(details.bond_sat.to_sat())),
        rich(t.delegated, amount(details.delegated_sat.to_sat())),
        rich(weight_label, amount(own)),
        fact(standing::share_label(engine, t), percent(own, total)),
        fact(t.commission, commission(details, t)),
        fact(t.annual_yield, rate(details.yield_percent)),
        rich(t.staking.income_1d, amount(report.history.income_1d_sat)),
        rich(t.staking.income_7d, amount(report.history.income_7d_sat)),
        rich(t.staking.income_31d, amount(report.history.income_31d_sat)),
    ];
    if let Some(is_proven) = details.owner_proven {
        let words = if is_proven {
            t.ownership_proven
        } else {
            t.ownership_unproven
        };
        facts.push(fact(t.ownership, words));
    }
    if let Some(bond) = &details.bond {
        let txid = Txid::from_bytes(bond.txid.to_internal());
        let link = output_link(OutPoint::new(txid, bond.vout));
        facts.push(rich(t.registered_by, link));
    }
    if let Some(height) = details.since_height {
        facts.push(rich(t.since_block, html::height_link(height)));
    }
    if let Some(owner) = details.owner {
        facts.push(rich(t.stake_owner, owner_link(owner, &explorer.names)));
    }
    facts
}

fn work_facts(report: &ValidatorReport, t: &Texts) -> Vec<Fact> {
    let (history, words) = (&report.history, &t.staking);
    let mut facts = vec![
        fact(words.uptime, uptime(history)),
        fact(t.sealed, text::grouped(history.blocks)),
        fact(t.missed, text::grouped(history.missed_slots)),
    ];
    if history.missed_in_a_row > 0 {
        facts.push(fact(
            words.missed_in_a_row,
            text::grouped(history.missed_in_a_row),
        ));
    }
    facts.extend([
        rich(words.rewards, amount(history.rewards_sat)),
        rich(
            words.to_validator,
            amount(history.rewards_sat - history.shared_sat),
        ),
        rich(words.to_delegators, amount(history.shared_sat)),
    ]);
    facts.extend(
        report
            .accrued_sat
            .map(|sat| rich(words.own_accrued, amount(sat))),
    );
    let Some(details) = &report.current else {
        return facts;
    };
    let numbers = [
        (t.seat, details.seat.map(|seat| u64::from(seat) + 1)),
        (t.last_slot, history.last_slot),
        (t.last_vote, details.last_vote_epoch),
        (t.next_slot, details.next_slot),
        (t.jailed_until, details.jailed_until),
    ];
    for (name, number) in numbers {
        facts.extend(number.map(|number| fact(name, text::grouped(number))));
    }
    let jailed = details.last_jailed_height.map(html::height_link);
    facts.extend(jailed.map(|link| rich(words.last_jailed, link)));
    facts.extend(details.key.map(|key| mono(t.sealing_key, key)));
    facts
}
