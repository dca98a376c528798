//! `GET /validator/{delegate}`.

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use synod_api::KeyHashHex;
use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{ValidatorBody, ValidatorDetails, ValidatorsQuery};
use synod_explorer_index::text;
use synod_primitives::{OutPoint, Txid};

use super::validators::{
    SlotRow, ValidatorPage, amount, commission, named_validators, rate, standing, turns,
};
use super::{StakeError, has_validators, node_unreachable_page, percent};
use crate::http::state::Explorer;
use crate::pages::failure::not_found_page;
use crate::pages::html::{self, Html};
use crate::pages::inputs_outputs::output_link;
use crate::pages::page::{Page, Visit, respond};
use crate::pages::parts::{Fact, fact, mono, rich};
use crate::pages::texts::Texts;

/// Pages of the node's list that are looked through for one validator.
const MAX_PAGES: usize = 20;
/// Slots to come that are listed.
const TURNS: usize = 16;

/// A validator.
#[derive(Template)]
#[template(path = "validator.html")]
struct ValidatorView {
    page: Page,
    title: String,
    delegate: String,
    standing: Html,
    stake: Vec<Fact>,
    work: Vec<Fact>,
    turns: Vec<SlotRow>,
}

/// Shows a validator.
pub(crate) async fn validator(
    State(explorer): State<Explorer>,
    visit: Visit,
    Path(delegate): Path<String>,
) -> Response {
    let t = visit.language.texts();
    let wanted = delegate.parse::<KeyHashHex>().ok();
    let Some(wanted) = wanted.filter(|_| has_validators(&explorer)) else {
        return not_found_page(&explorer, &visit, t.not_found, t.no_validators);
    };
    match find(&explorer, |it| it.delegate == wanted).await {
        Ok(Some((found, body))) => respond(
            StatusCode::OK,
            &ValidatorView::of(&explorer, &visit, &found, &body),
        ),
        Ok(None) => not_found_page(&explorer, &visit, t.not_found, t.no_such_validator),
        Err(StakeError::NoStake) => not_found_page(&explorer, &visit, t.not_found, t.no_validators),
        Err(StakeError::NodeUnreachable) => node_unreachable_page(&explorer, &visit),
    }
}

/// Finds the page of a validator by its hash, its sealing key or its name; `None` also where the
/// node is unreachable.
pub(crate) async fn page_of(explorer: &Explorer, query: &str) -> Option<String> {
    if !has_validators(explorer) {
        return None;
    }
    let is_wanted = |it: &ValidatorBody| {
        it.name.as_deref() == Some(query)
            || it.delegate.to_string() == query
            || it.key.is_some_and(|key| key.to_string() == query)
    };
    let (_, found) = find(explorer, is_wanted).await.ok()??;
    Some(format!("/validator/{}", found.body.delegate))
}

/// Looks through the node's list; returns the page with the validator.
async fn find(
    explorer: &Explorer,
    is_wanted: impl Fn(&ValidatorBody) -> bool,
) -> Result<Option<(ValidatorPage, ValidatorDetails)>, StakeError> {
    let mut query = ValidatorsQuery {
        cursor: None,
        limit: Some(MAX_VALIDATORS_PAGE),
    };
    for _ in 0..MAX_PAGES {
        let page = named_validators(explorer, &query).await?;
        let body = page.validators.iter().find(|it| is_wanted(&it.body));
        if let Some(body) = body.cloned() {
            return Ok(Some((page, body)));
        }
        query.cursor = page.next_cursor;
        if query.cursor.is_none() {
            break;
        }
    }
    Ok(None)
}

impl ValidatorView {
    fn of(
        explorer: &Explorer,
        visit: &Visit,
        found: &ValidatorPage,
        details: &ValidatorDetails,
    ) -> Self {
        let body = &details.body;
        let (t, now) = (visit.language.texts(), explorer.clock.now());
        let name = body.name.clone();
        let title = name.unwrap_or_else(|| t.validator.to_owned());
        let own = ValidatorPage {
            turns: found
                .turns
                .iter()
                .filter(|turn| turn.delegate == body.delegate)
                .copied()
                .collect(),
            ..found.clone()
        };
        Self {
            page: Page::new(explorer, visit, title.clone())
                .in_section("validators")
                .api("/v1/validators".to_owned()),
            title,
            delegate: body.delegate.to_string(),
            standing: standing(details.state(), t),
            stake: stake_facts(found, details, t),
            work: work_facts(found, details, t),
            turns: turns(&own, TURNS, now, t),
        }
    }
}

fn stake_facts(found: &ValidatorPage, details: &ValidatorDetails, t: &Texts) -> Vec<Fact> {
    let body = &details.body;
    let active = found.totals.active_sat.to_sat();
    let mut facts = vec![
        fact(t.rank, body.rank),
        rich(t.bond, amount(body.bond_sat.to_sat())),
        rich(t.delegated, amount(body.delegated_sat.to_sat())),
        rich(t.voting_weight, amount(body.active_sat.to_sat())),
        fact(t.weight_share, percent(body.active_sat.to_sat(), active)),
        fact(t.commission, commission(details, t)),
        fact(t.annual_yield, rate(details.yield_percent)),
    ];
    if let Some(is_proven) = details.owner_proven {
        let words = if is_proven {
            t.ownership_proven
        } else {
            t.ownership_unproven
        };
        facts.push(fact(t.ownership, words));
    }
    if let Some(bond) = &body.bond {
        let txid = Txid::from_bytes(bond.txid.to_internal());
        let link = output_link(OutPoint::new(txid, bond.vout));
        facts.push(rich(t.registered_by, link));
    }
    if let Some(height) = body.since_height {
        facts.push(rich(t.since_block, html::height_link(height)));
    }
    if let Some(owner) = body.owner {
        facts.push(mono(t.stake_owner, owner));
    }
    if let Some(key) = body.key {
        facts.push(mono(t.sealing_key, key));
    }
    facts
}

fn work_facts(found: &ValidatorPage, details: &ValidatorDetails, t: &Texts) -> Vec<Fact> {
    let body = &details.body;
    let counted = text::grouped(found.counted_slots);
    let mut facts = vec![
        fact(t.sealed, text::grouped(body.sealed)),
        fact(t.missed, text::grouped(body.missed)),
        fact(t.slots_counted, counted),
    ];
    facts.extend(
        details
            .rewards_sat
            .map(|sat| rich(t.recent_rewards, amount(sat.to_sat()))),
    );
    let numbers = [
        (t.seat, body.seat.map(u64::from)),
        (t.last_slot, body.last_slot),
        (t.last_vote, body.last_vote_epoch),
        (t.next_slot, body.next_slot),
        (t.jailed_until, body.benched_until),
    ];
    for (name, number) in numbers {
        facts.extend(number.map(|number| fact(name, text::grouped(number))));
    }
    facts
}
