//! Joins the index's history of stake with the node's present state, for both the pages and the `/v1` routes.

mod attendance;
pub(crate) mod lists;
mod online;
mod ranking;
pub(crate) mod rewards;
pub(crate) mod roster;
pub(crate) mod state;

use axum::http::StatusCode;
use futures_util::future::BoxFuture;
use serde::Serialize;
use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{
    KeyState, StakeTerms, Turn, ValidatorDetails, ValidatorHistory, ValidatorPage, ValidatorsQuery,
};
use synod_api::{ClientError, HashHex, KeyHashHex};
use synod_explorer_index::explore::{ExploreError, StatementTotals};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::stake::{CommissionRules, KeyOwner, OwnerTotals, Staker};
use utoipa::ToSchema;

use self::attendance::Attendance;
use self::online::Observation;
pub(crate) use self::online::has_renewed_since_jail;
pub(crate) use self::ranking::{Order, RankingQuery, ranked_validators};
use super::filter::Dates;
use crate::state::missed_slots::attribute_slots;
use crate::state::refusal::Refusal;
use crate::views::Views;

/// Why the history cannot be shown.
pub(crate) enum HistoryError {
    NoStake,
    UnknownValidator,
    Failed(Refusal),
}

impl<E: Into<ExploreError>> From<E> for HistoryError {
    fn from(error: E) -> Self {
        let error: ExploreError = error.into();
        Self::Failed(error.into())
    }
}

fn node_unreachable() -> HistoryError {
    HistoryError::Failed(Refusal {
        status: StatusCode::SERVICE_UNAVAILABLE,
        text: "the node is unreachable".to_owned(),
    })
}

/// A validator's present state and its totals.
#[derive(Serialize, ToSchema)]
pub(crate) struct ValidatorReport {
    /// The hash of its sealing key.
    pub(crate) delegate: KeyHashHex,
    /// Its name in this explorer, or else the one that it has registered.
    pub(crate) name: Option<String>,
    /// Its state as the node reports it; null if it is not registered.
    pub(crate) current: Option<ValidatorDetails>,
    /// Whose registrations of its key count; absent if anyone may register it.
    #[serde(skip_serializing_if = "Option::is_none")]
    key_owner: Option<KeyOwner>,
    /// Its totals.
    pub(crate) history: ValidatorHistory,
    /// Its own share, accrued and not yet paid; absent where each block pays its own, or if the node is unreachable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) accrued_sat: Option<u64>,
    /// The first block that can pay some of that share.
    #[serde(skip_serializing_if = "Option::is_none")]
    accrued_due_height: Option<u32>,
    /// What its owner and delegators lost to slashing.
    pub(crate) slashed_sat: u64,
    /// The empty slots of the whole chain whose validator is unknown, and which therefore count for none.
    pub(crate) unattributed_slots: u64,
    /// The weight of all active validators.
    pub(crate) total_active_sat: u64,
    /// All bonds and delegations, which under `dpos` are the votes.
    pub(crate) total_bonded_sat: u64,
    /// Its next slots.
    pub(crate) turns: Vec<Turn>,
    /// What the mempool adds to its bonded stake; may be negative.
    pub(crate) unconfirmed_bonded_sat: i64,
}

/// An owner of stake.
#[derive(Serialize, ToSchema)]
pub(crate) struct OwnerReport {
    /// The hash of its key.
    pub(crate) owner: KeyHashHex,
    /// Its name in this explorer.
    pub(crate) name: Option<String>,
    /// Its stake and rewards.
    pub(crate) totals: OwnerTotals,
    /// The sums of the requested period; absent without `since` or `until`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) period: Option<StatementTotals>,
    /// Its further rewards, accrued and not yet paid; absent where each block pays its own, or if the node is unreachable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) accrued_sat: Option<u64>,
}

/// One state of the index of a network with stake.
pub(crate) struct History {
    snapshot: Snapshot,
    pub(crate) terms: StakeTerms,
    /// For how many blocks a reward is locked: it unbonds, and it is in a coinbase.
    reward_blocks: u32,
}

impl History {
    pub(crate) fn open(explorer: &Views) -> BoxFuture<'_, Result<Self, HistoryError>> {
        Box::pin(async move {
            let snapshot = attributed_snapshot(explorer).await?;
            let network = explorer.network().ok_or_else(node_unreachable)?;
            let terms = network.stake.ok_or(HistoryError::NoStake)?;
            Ok(Self {
                snapshot,
                terms,
                reward_blocks: terms
                    .unbonding_blocks
                    .max(network.coinbase_maturity.unwrap_or(0)),
            })
        })
    }

    /// Opens the history and reports on an owner. The node is asked first, so that no connection waits for it.
    pub(crate) async fn of_owner(
        explorer: &Views,
        owner: KeyHashHex,
        dates: &Dates,
    ) -> Result<(Self, OwnerReport), HistoryError> {
        let pool = explorer
            .state
            .node
            .accrued_rewards(Staker::Owner(owner))
            .await;
        let mut opened = Self::open(explorer).await?;
        let mut period = None;
        if dates.is_given() {
            let snapshot = &mut opened.snapshot;
            let account = snapshot
                .account(Vec::new(), Some(Staker::Owner(owner)))
                .await?;
            let blocks = snapshot.blocks_of(&dates.seconds()).await?;
            period = Some(snapshot.statement_totals(&account, &blocks).await?);
        }
        let report = OwnerReport {
            owner,
            period,
            name: explorer.names.of(&owner.to_string()),
            totals: opened
                .snapshot
                .owner_totals(owner, opened.terms, opened.reward_blocks)
                .await?,
            accrued_sat: pool.map(|pool| pool.accrued_sat.to_sat()),
        };
        Ok((opened, report))
    }

    /// Opens the history and reports on a validator. The node is asked first, so that no connection waits for it.
    pub(crate) async fn of_validator(
        explorer: &Views,
        delegate: KeyHashHex,
    ) -> Result<(Self, ValidatorReport), HistoryError> {
        let found = find_validators(explorer, |body| body.delegate == delegate).await;
        let pool = explorer
            .state
            .node
            .accrued_rewards(Staker::Validator(delegate))
            .await;
        let rules = commission_rules(explorer).await;
        let mut opened = Self::open(explorer).await?;
        let mut page = found.map_err(|_| node_unreachable())?;
        complete(explorer, &mut opened.snapshot, &mut page).await?;
        let mut current = page.validators.pop();
        let history = if let Some(history) = current.as_mut().and_then(|it| it.history.take()) {
            history
        } else {
            let mut histories = opened.snapshot.validator_histories(&[delegate]).await?;
            histories.remove(&delegate).unwrap_or_default()
        };
        let staker = Staker::Validator(delegate);
        let is_announced = opened.snapshot.has_staked_outside_chain(staker).await?;
        let unconfirmed_bonded_sat = opened.snapshot.unconfirmed_bonded_sat(staker);
        let reader = &mut opened.snapshot.reader;
        if current.is_none() && !is_announced && !reader.has_staked(staker).await? {
            return Err(HistoryError::UnknownValidator);
        }
        page.turns.retain(|turn| turn.delegate == delegate);

        let report = ValidatorReport {
            delegate,
            name: explorer.names.of_validator(&delegate.to_string()),
            current,
            key_owner: reader.key_owner(delegate, rules?).await?,
            history,
            accrued_due_height: pool
                .as_ref()
                .and_then(|pool| Some(pool.accounts.first()?.due_height)),
            accrued_sat: pool.map(|pool| pool.accrued_sat.to_sat()),
            unconfirmed_bonded_sat,
            slashed_sat: reader.slashed_sat(staker).await?,
            unattributed_slots: reader.unattributed_slots().await?,
            total_active_sat: page.totals.active_sat.to_sat(),
            total_bonded_sat: page.totals.bonded_sat.to_sat(),
            turns: page.turns,
        };
        Ok((opened, report))
    }
}

/// Asks the node for the rules of commissions, since a restart can change the height of the amendment.
pub(crate) async fn commission_rules(explorer: &Views) -> Result<CommissionRules, HistoryError> {
    explorer.state.follower.catch_up().await;
    let network = explorer.network().ok_or_else(node_unreachable)?;
    let terms = network.stake.ok_or(HistoryError::NoStake)?;
    let parameters = explorer
        .state
        .node
        .parameters()
        .await
        .map_err(|_| node_unreachable())?;
    Ok(CommissionRules {
        chain_id: HashHex::parse(&network.chain_id)
            .expect("it was formatted from a hash")
            .to_bytes(),
        terms,
        amendment_height: parameters.amendment_height,
        shares_rewards: parameters.shares_rewards.unwrap_or(true),
    })
}

/// Replaces registered names by those that the operator has given.
fn apply_names(explorer: &Views, page: &mut ValidatorPage) {
    for validator in &mut page.validators {
        if let Some(name) = explorer.names.of(&validator.delegate.to_string()) {
            validator.name = Some(name);
        }
    }
}

/// Searches the node's list; returns a page with only the matches.
pub(crate) async fn find_validators(
    explorer: &Views,
    is_wanted: impl Fn(&ValidatorDetails) -> bool,
) -> Result<ValidatorPage, ClientError> {
    let mut page = all_validators(explorer).await?;
    apply_names(explorer, &mut page);
    page.validators.retain(is_wanted);
    Ok(page)
}

/// Reads the whole list, and notes the registered names for all pages.
pub(super) async fn all_validators(explorer: &Views) -> Result<ValidatorPage, ClientError> {
    let mut query = ValidatorsQuery {
        cursor: None,
        limit: Some(MAX_VALIDATORS_PAGE),
    };
    let mut found = Vec::new();
    loop {
        let mut page = explorer.state.node.validators(&query).await?;
        found.append(&mut page.validators);
        query.cursor = page.next_cursor.take();
        if query.cursor.is_none() {
            let names = found
                .iter()
                .filter_map(|it| Some((it.delegate.to_string(), it.name.clone()?)));
            explorer.names.set_registered(names.collect());
            page.validators = found;
            return Ok(page);
        }
    }
}

/// Gives each validator of a page its totals.
pub(crate) async fn add_histories(
    explorer: &Views,
    page: &mut ValidatorPage,
) -> Result<(), ExploreError> {
    complete(explorer, &mut attributed_snapshot(explorer).await?, page).await
}

async fn complete(
    explorer: &Views,
    snapshot: &mut Snapshot,
    page: &mut ValidatorPage,
) -> Result<(), ExploreError> {
    let delegates: Vec<KeyHashHex> = page
        .validators
        .iter()
        .map(|details| details.delegate)
        .collect();
    let mut histories = snapshot.validator_histories(&delegates).await?;
    let tip_slot = snapshot.reader.sealed_range().await?.slot;
    let observation = Observation::new(explorer, page, tip_slot);
    let attendance = Attendance::read(snapshot).await?;
    page.counted_slots = attendance.slots().unwrap_or(page.counted_slots);
    for details in &mut page.validators {
        // The node lists the seat of an expelled key until the epoch ends, although the key cannot use it.
        details
            .seat
            .take_if(|_| matches!(details.state, KeyState::Slashed | KeyState::Excluded));
        let mut history = histories.remove(&details.delegate).unwrap_or_default();
        history.is_online = observation.is_online(details, &history);
        attendance.apply(details, &history);
        details.history = Some(history);
    }
    Ok(())
}

/// Returns a validator's weight, and that of all. Under `dpos` these are votes, which a candidate without a seat has too.
pub(crate) fn weight(
    details: &ValidatorDetails,
    engine: &str,
    total_active_sat: u64,
    total_bonded_sat: u64,
) -> (u64, u64) {
    if engine == "dpos" {
        let votes = details.bond_sat.to_sat() + details.delegated_sat.to_sat();
        (votes, total_bonded_sat)
    } else {
        (details.active_sat.to_sat(), total_active_sat)
    }
}

/// Takes a snapshot after asking the node whose the new empty slots were.
fn attributed_snapshot(explorer: &Views) -> BoxFuture<'_, Result<Snapshot, ExploreError>> {
    Box::pin(async move {
        let mut snapshot = explorer.snapshot().await?;
        if !snapshot.reader.has_pending_gaps().await? {
            return Ok(snapshot);
        }
        drop(snapshot);
        attribute_slots(&explorer.state).await;
        Ok(explorer.state.snapshots.take().await?)
    })
}

/// Returns whether the network's blocks are sealed by validators; a network that is not known yet
/// counts as one, so that the node is asked.
pub(crate) fn has_validators(explorer: &Views) -> bool {
    let network = explorer.network();
    network.is_none_or(|it| it.is_sealed)
}
