//! Warnings that consensus is halted, forked or without this member.

use std::collections::BTreeSet;

use synod_chainspec::ChainSpec;
use synod_engine::{Finality, FinalityConflict, MemberOverview, MemberRole, Millis};
use synod_gossip::MemberId;
use synod_gossip::member::Access;
use synod_node_core::ChainView;
use synod_primitives::Height;
use synod_seal::{DelegateHash, Epoch, SealKey};

use crate::config::DevControl;
use crate::state::AppState;

/// How many seconds a block may be overdue before the chain counts as halted.
const HALTED_S: u64 = 10;
/// How many epochs of blocks may lie above the final one; up to three are normal.
const MAX_LAG_EPOCHS: u32 = 8;
/// How many seconds after its start a node may need to learn of new blocks.
const START_GRACE_S: u64 = 30;

/// Returns for how many seconds the next block is overdue.
pub(crate) fn overdue_s(overview: &MemberOverview, now: Millis) -> u64 {
    overview
        .block_due
        .map_or(0, |due| now.0.saturating_sub(due.0) / 1000)
}

/// Returns a warning if miners or validators have made no block for too long.
pub(super) fn stall(state: &AppState, view: &ChainView, now: u64) -> Option<String> {
    let is_sealed = state.spec.consensus.engine.kind().is_sealed();
    // `synod up` can make blocks on request only, and its miners follow a policy.
    match state.stake.dev_control {
        DevControl::OnRequest => return None,
        DevControl::Clock if !is_sealed => return None,
        DevControl::Clock | DevControl::Off => {}
    }
    let limit_s = state.monitor.thresholds.idle_s?;
    let running_s = now.saturating_sub(state.monitor.started);
    let mut idle_s = now.saturating_sub(view.header.time.into());
    if view.height <= state.spec.bootstrap_height() || running_s < START_GRACE_S {
        idle_s = idle_s.min(running_s);
    }
    let cause = if is_sealed {
        "the validators are down, or this node is cut off from them; check each with `synod doctor --validator URL`"
    } else {
        "the miners are down or too slow for the difficulty, or this node is cut off from them; start a miner, or add a peer"
    };
    (idle_s > limit_s).then(|| format!("No block for {idle_s} s: {cause}"))
}

/// Returns a warning if blocks of a chain with stake no longer become final.
pub(super) fn finality_lag(
    spec: &ChainSpec,
    view: &ChainView,
    finality: Option<&Finality>,
) -> Option<String> {
    spec.consensus.engine.settings().slots()?;
    let epoch = spec.terms().at(view.height).cycle_slots;
    let finalized = view.finalized.map(|it| it.height).unwrap_or_default();
    let lag = view
        .height
        .0
        .saturating_sub(finalized.max(spec.bootstrap_height()).0);
    (lag > MAX_LAG_EPOCHS.saturating_mul(epoch)).then(|| {
        let signed = spec.recoveries.iter().filter_map(|it| it.signed_height).max();
        if let Some(height) = signed.filter(|it| view.height.0.saturating_sub(it.0) <= MAX_LAG_EPOCHS.saturating_mul(epoch)) {
            return format!("The last {lag} blocks are not final: after the recovery, finality resumes above height {height}");
        }
        format!("The last {lag} blocks are not final: {}", lag_cause(finality))
    })
}

fn lag_cause(finality: Option<&Finality>) -> String {
    const DOWN: &str = "a third of the validators or more are down or unreachable";
    let voters = finality.iter().flat_map(|it| &it.voters);
    if voters.clone().any(|set| set.voters.is_empty()) {
        return "all voters have unbonded or were expelled; start the validators that GET /v1/validators lists, or bond one with `synod-wallet stake bond`".to_owned();
    }
    let mut down = finality.map(Finality::missing_voters).unwrap_or_default();
    let withheld = voters
        .flat_map(|set| &set.voters)
        .filter_map(|voter| Some((voter.votes_above?, voter.delegate)))
        .filter(|(_, key)| down.remove(key));
    let withheld = BTreeSet::from_iter(withheld);
    let start = format!(
        "{DOWN}: {}; `synod doctor --validator URL` shows why",
        list(&down)
    );
    if withheld.is_empty() && down.is_empty() {
        return format!(
            "{DOWN}; GET /v1/validators shows which, and `synod doctor --validator URL` why"
        );
    } else if withheld.is_empty() {
        return start;
    }
    let keys = withheld
        .iter()
        .map(|(height, key)| format!("{key} votes only above height {height}"));
    let keys = Vec::from_iter(keys).join(", ");
    let remove =
        "have the network run `synod-node recover --remove KEY` for each key that does not vote";
    if down.is_empty() {
        format!(
            "finality needs keys that do not vote yet, as after a restore: {keys}. Wait for that height, or {remove}"
        )
    } else {
        format!(
            "{start}. Start them first, since {keys}. If they are lost, wait for that height, or {remove}"
        )
    }
}

/// Returns a warning if something is happening that the term `orderly_turnover` prevents, and the chain could adopt it.
pub(super) fn missing_term(spec: &ChainSpec, finality: &Finality) -> Option<String> {
    let terms = *spec.terms().latest();
    let mut effects = Vec::new();
    if !finality.unjailed.is_empty() {
        effects.push(format!(
            "Delegates that do not seal keep their seats, so fewer failures can stop finality: {}",
            list(&finality.unjailed)
        ));
    }
    if !finality.leaving.is_empty() {
        effects.push(format!(
            "Validators that have unbonded lose the whole reward of their last blocks to their delegators: {}",
            list(&finality.leaving)
        ));
    }
    (terms.has_handover && !terms.orderly_turnover && !effects.is_empty()).then(|| {
        format!(
            "{}. To prevent this, have the network adopt the term orderly_turnover with `synod-node amend`",
            effects.join(". ")
        )
    })
}

fn list<'a>(keys: impl IntoIterator<Item = &'a DelegateHash>) -> String {
    Vec::from_iter(keys.into_iter().map(ToString::to_string)).join(", ")
}

pub(super) fn missing_votes(source: Epoch) -> String {
    format!(
        "Validators vote from the checkpoint of epoch {source}, but the votes that justify it are missing here; start and \
         connect all nodes, and if this warning stays, have the network run `synod-node recover --resume-finality`"
    )
}

/// The validator that has the key repeats this warning in its status.
pub(super) fn blocked_key((key, height): (SealKey, Height)) -> String {
    format!(
        "The key {key} cannot seal: it has signed up to height {height} on a branch that its node has discarded, as after \
         a late amendment, and must not contradict those blocks. It resumes when the chain has overtaken that branch. If \
         no block becomes final without it, have the network run `synod-node recover --resume-sealing {height}`"
    )
}

/// Returns a warning if this node refuses the connections of a key that is proposed as a member.
pub(crate) fn unlisted_members(state: &AppState, overview: &MemberOverview) -> Option<String> {
    let list = state
        .peers
        .members()
        .filter(|it| it.access() != Access::Open)?;
    let mut joining = overview
        .proposed
        .iter()
        .filter_map(|(change, _)| change.joins);
    let key = joining.find(|key| !list.contains(&MemberId(key.0)))?;
    Some(format!(
        "The proposed member {key} cannot sync from this node before the change is decided. To let it, add a line \
         with that key to the file `followers` in the data directory"
    ))
}

/// Returns the risks that remain on a chain with stake rules version 1.
pub(crate) fn legacy_rules(spec: &ChainSpec) -> Option<String> {
    spec.consensus.engine.settings().stake()?;
    (!spec.terms().founding().has_handover).then(|| {
        let expiry = if spec.renews_keys() {
            ""
        } else {
            ". Validator keys expire until the operators run `synod-node recover --renew-keys`"
        };
        "This chain has stake rules version 1: stake changes during a partition can finalize \
         conflicting blocks. Do not change stake while finality lags"
            .to_owned()
            + expiry
    })
}

pub(super) fn conflict(conflict: &FinalityConflict) -> String {
    let signers: Vec<String> = conflict.signers.iter().map(ToString::to_string).collect();
    format!(
        "Conflicting finality at height {}: this node has block {}, but members {} have signed block {}; \
         stop payments and compare the members' chains",
        conflict.own.height,
        conflict.own.hash,
        signers.join(", "),
        conflict.other,
    )
}

pub(super) fn lost_votes(overview: &MemberOverview) -> Option<String> {
    let remedy = if overview.needs_new_key() {
        "replace its key with a new one"
    } else {
        "it resumes when the other members have decided a new block"
    };
    overview.has_lost_memory.then(|| {
        format!("This member has stopped voting: its data lacks votes that it has cast; {remedy}. If all members \
             were restored from backups, run `synod-node recover --keep-members`")
    })
}

pub(super) fn halt(overview: &MemberOverview, now: Millis) -> Option<String> {
    let overdue_s = Some(overdue_s(overview, now)).filter(|it| *it >= HALTED_S)?;
    let members = &overview.members;
    let cause = if members.iter().any(|it| it.is_self) {
        let heard = members.iter().filter(|it| it.role != MemberRole::Silent);
        format!(
            "{} of {} members are reachable, this one included, and {} are needed for a quorum",
            heard.count(),
            members.len(),
            overview.quorum
        )
    } else {
        "the members have halted, or this node is cut off from them".to_owned()
    };
    let height = overview.at.height.next();
    Some(format!(
        "Block {height} is overdue by {overdue_s} s: {cause}"
    ))
}
