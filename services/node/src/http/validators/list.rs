//! `GET /v1/validators`.

use std::collections::BTreeMap;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{
    DelegateStatus, KeyState, OutputRef, StakeTotals, Turn, ValidatorDetails, ValidatorPage,
    ValidatorsQuery,
};
use synod_api::{AmountSat, HashHex, KeyHashHex};
use synod_engine::{Millis, ValidatorOverview, ValidatorStatus, ValidatorSummary};
use synod_node_core::Chain;
use synod_primitives::Height;
use synod_seal::{DelegateHash, KeyRecord};
use synod_service::{ApiError, Query};

use super::rewards::Emission;
use super::slot_schedule;
use crate::clock;
use crate::http::problems::{CursorProblem, StakeProblem};
use crate::http::render::page_limit::PageLimit;
use crate::http::render::{block_ref, response, satoshis, txid};
use crate::monitor;
use crate::state::AppState;

/// The query of the list.
#[derive(Deserialize)]
pub(crate) struct Page {
    cursor: Option<KeyHashHex>,
    #[serde(default)]
    limit: PageLimit<MAX_VALIDATORS_PAGE>,
}

/// Lists validators.
#[utoipa::path(
    get, path = "/v1/validators", tag = "validators", operation_id = "listValidators",
    summary = "List validators",
    description = "The validators under `pos` or candidates under `dpos`, greatest stake first, \
                   with the stake, commission and yield of each and the blocks that it sealed and missed; and the \
                   validators of the next slots.",
    params(ValidatorsQuery),
    responses(
        (status = 200, description = "A page of validators", body = ValidatorPage),
        StakeProblem,
        CursorProblem,
    )
)]
pub(crate) async fn list_validators(
    State(state): State<AppState>,
    Query(page): Query<Page>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    slot_schedule(&state)?;
    let is_shared = state.spec.terms().founding().shares_rewards;
    let engine = state.spec.consensus.engine.name().to_owned();
    let has_equal_seats = state.spec.consensus.engine.kind().has_elections;
    let overview = state
        .long_reads
        .query(&state.chain, move |node, _| {
            let chain = node.chain();
            let overview = chain.engine().validators(Millis(clock::now_ms()));
            Ok(overview.map(|it| {
                let emission = Emission::new(chain.rules(), &it, is_shared, has_equal_seats);
                let records = key_records(chain, &it).unwrap_or_default();
                (it, emission, records)
            }))
        })
        .await?;
    let (overview, emission, records) =
        overview.ok_or_else(|| ApiError::internal("the engine lists no validators"))?;
    let is_halted = monitor::is_halted(&state);
    let mut page = body(engine, &overview, &emission, &records, &page, is_halted)?;
    let seal = state.spec.consensus.bootstrap_seal.iter();
    for bond in seal
        .flat_map(|it| &it.bonds)
        .filter(|it| !it.name.is_empty())
    {
        let key = KeyHashHex::from_bytes(bond.delegate);
        if let Some(founder) = page.validators.iter_mut().find(|it| it.delegate == key) {
            founder.founder_name = Some(bond.name.clone());
        }
    }
    response::json(&headers, &page)
}

/// Returns the owners and commissions of the registered keys; `None` before the stake amendment.
fn key_records(
    chain: &Chain,
    overview: &ValidatorOverview,
) -> Option<BTreeMap<DelegateHash, KeyRecord>> {
    let (rules, table) = (chain.rules().stake.as_ref()?, chain.engine().stake_table()?);
    let records = overview
        .validators
        .iter()
        .filter(|summary| summary.registration.is_some())
        .filter_map(|summary| {
            Some((
                summary.delegate,
                table.key_record(&summary.delegate, rules.bootstrap_height)?,
            ))
        });
    rules
        .has_history(overview.at.height.next())
        .then(|| records.collect())
}

fn body(
    engine: String,
    overview: &ValidatorOverview,
    emission: &Emission,
    records: &BTreeMap<DelegateHash, KeyRecord>,
    page: &Page,
    is_halted: bool,
) -> Result<ValidatorPage, ApiError> {
    let listed = &overview.validators;
    let start = match page.cursor {
        None => 0,
        Some(cursor) => {
            let last = listed.iter().position(|it| delegate(it) == cursor);
            last.map(|it| it + 1).ok_or_else(|| {
                let detail = "The validator of the cursor is no longer listed.";
                CursorProblem::Gone.error(detail)
            })?
        }
    };
    let end = start.saturating_add(page.limit.count()).min(listed.len());
    let ranked = (1..).zip(listed).skip(start).take(end - start);
    let validators: Vec<_> = ranked
        .map(|(rank, summary)| {
            let mut details = details(
                rank,
                summary,
                emission,
                records.get(&summary.delegate),
                overview.at.height.next(),
            );
            details.is_online = overview.is_online(summary, is_halted);
            details
        })
        .collect();
    let is_last = end == listed.len();
    let last = validators.last().filter(|_| !is_last);
    Ok(ValidatorPage {
        engine,
        tip: block_ref(&overview.at),
        slot: overview.slot.0,
        epoch: overview.epoch.0,
        start_time: overview.start_time,
        slot_s: overview.slot_s,
        epoch_slots: overview.epoch_slots.into(),
        seats: overview.seats,
        counted_slots: overview.counted_slots,
        totals: totals(overview, emission.supply_sat),
        turns: turns(overview, &overview.turns),
        next_cursor: last.map(|last| last.delegate.to_string()),
        validators,
    })
}

fn totals(overview: &ValidatorOverview, supply_sat: u64) -> StakeTotals {
    let active = overview.validators.iter().map(|it| it.active_sat).sum();
    let share = overview.bonded_sat.saturating_mul(1_000_000);
    let share = share.checked_div(supply_sat.into()).unwrap_or(0);
    StakeTotals {
        validators: u64::try_from(overview.validators.len()).unwrap_or(u64::MAX),
        bonded_sat: wide(overview.bonded_sat),
        active_sat: wide(active),
        supply_sat: satoshis(supply_sat),
        turnout_ppm: u32::try_from(share.min(1_000_000)).unwrap_or(1_000_000),
    }
}

pub(super) fn turns(overview: &ValidatorOverview, turns: &[synod_engine::Turn]) -> Vec<Turn> {
    let turns = turns.iter().map(|turn| {
        let since = turn.slot.0.saturating_mul(overview.slot_s.into());
        let time = since.saturating_add(overview.start_time.into());
        Turn {
            slot: turn.slot.0,
            time: u32::try_from(time).unwrap_or(u32::MAX),
            delegate: KeyHashHex::from_bytes(turn.delegate.0),
        }
    });
    turns.collect()
}

fn details(
    rank: u32,
    summary: &ValidatorSummary,
    emission: &Emission,
    record: Option<&KeyRecord>,
    height: Height,
) -> ValidatorDetails {
    let status = match summary.state {
        ValidatorStatus::Pending => DelegateStatus::Pending,
        ValidatorStatus::Active => DelegateStatus::Active,
        ValidatorStatus::Standby | ValidatorStatus::Excluded => DelegateStatus::Standby,
        ValidatorStatus::Jailed(_) => DelegateStatus::Benched,
        ValidatorStatus::Unbonding => DelegateStatus::Unbonding,
        ValidatorStatus::Slashed => DelegateStatus::Slashed,
    };
    let state = match summary.state {
        ValidatorStatus::Excluded => KeyState::Excluded,
        _ => status.into(),
    };
    let bond = summary.registration.as_ref();
    let bond_sat = bond.map_or(0, |it| it.amount.to_sat_unsigned());
    let commission = summary.registration.map(|bond| {
        emission.commission_percent(record.map_or(bond.commission_percent, |record| {
            record.commission.percent_at(height)
        }))
    });
    let announced = record
        .map(|record| record.commission)
        .filter(|next| height < next.from);
    let next_commission_percent = announced.map(|next| next.declared_percent);
    // An announced increase applies for most of the year.
    let yearly_commission = commission.max(next_commission_percent);
    let (yield_percent, max_yield_percent) = yearly_commission
        .map(|percent| emission.yields(summary, percent))
        .unwrap_or_default();
    ValidatorDetails {
        delegate: delegate(summary),
        key: summary.key.map(|it| HashHex::from_bytes(it.0)),
        name: summary.name.clone(),
        status,
        state,
        rank,
        seat: summary.seat,
        owner: bond.map(|it| KeyHashHex::from_bytes(it.owner.0)),
        bond: bond.map(|it| OutputRef {
            txid: txid(it.outpoint.txid),
            vout: it.outpoint.vout,
        }),
        bond_sat: satoshis(bond_sat),
        delegated_sat: wide(summary.amount_sat.saturating_sub(bond_sat.into())),
        active_sat: wide(summary.active_sat),
        since_height: bond.map(|it| it.height.0),
        jailed_until: match summary.state {
            ValidatorStatus::Jailed(until) => Some(until.0),
            _ => None,
        },
        sealed: summary.sealed,
        missed: summary.missed,
        last_slot: summary.last_slot.map(|it| it.0),
        last_vote_epoch: summary.last_vote.map(|it| it.0),
        next_slot: summary.next_slot.map(|it| it.0),
        founder_name: None,
        is_voter: Some(summary.is_voter),
        is_online: None,
        votes_above_height: summary.votes_above.map(|it| it.0),
        is_renewed: (state == KeyState::Jailed).then_some(summary.is_renewed),
        last_jailed_height: summary.last_jailed.map(|it| it.0),
        is_outvoted: summary.is_outvoted,
        commission_percent: commission,
        next_commission_percent,
        next_commission_height: announced.map(|next| next.from.0),
        owner_proven: record.map(|record| record.is_proven),
        rewards_sat: Some(satoshis(emission.rewards_sat(summary.sealed))),
        yield_percent,
        max_yield_percent,
        history: None,
    }
}

fn delegate(validator: &ValidatorSummary) -> KeyHashHex {
    KeyHashHex::from_bytes(validator.delegate.0)
}

fn wide(sum: u128) -> AmountSat {
    satoshis(u64::try_from(sum).unwrap_or(u64::MAX))
}
