//! Whether enough members of a permissioned network reach each other to decide on blocks.

use std::collections::BTreeSet;
use std::time::Duration;

use synod_api::node::{MemberRole, MemberStatus};
use synod_api::{ClientError, HashHex};
use tokio::time::sleep;

use super::network::Services;
use crate::failure::{Exit, Failure};

/// How often the quorum is checked while a command waits for blocks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Checks that the nodes which a command addresses can decide on blocks. Engines without members always pass, and so
/// does a network whose members cannot be read: the command's own requests report that.
///
/// # Errors
/// Too few members are reachable.
pub(super) async fn check(network: &Services) -> Result<(), Failure> {
    if !network.has_members() {
        return Ok(());
    }
    let Ok(Some((status, reachable))) = reachable_members(network).await else {
        return Ok(());
    };
    let reachable = reachable.len();
    let (all, needed) = (status.members.len(), status.quorum as usize);
    if reachable >= needed {
        return Ok(());
    }
    let verb = if reachable == 1 { "is" } else { "are" };
    let message = format!("{reachable} of {all} members {verb} reachable, {needed} are needed");
    Err(Failure::new(Exit::Refused, "no-quorum", message).hint(network.remedy()))
}

/// Returns the warning that no block can be decided, if that is so.
pub(super) async fn warning(network: &Services) -> Option<String> {
    let failure = check(network).await.err()?;
    Some(format!("no block can be decided: {failure}"))
}

/// Marks the members that are unreachable while a node is stopped or cut off, which the engine takes seconds to notice.
pub(super) async fn mark_unreachable(network: &Services, status: &mut MemberStatus) {
    if network.nodes.len() < network.all_nodes.len()
        && let Ok(Some((_, reachable))) = reachable_members(network).await
    {
        for member in &mut status.members {
            if !member.is_self && !reachable.contains(&member.key) {
                member.role = MemberRole::Silent;
                // The turn of a BFT proposer comes even while it is down.
                let is_deposed = |key: &mut HashHex| *key == member.key && !status.tolerates_lies;
                status.leader.take_if(is_deposed);
            }
        }
    }
}

/// Runs work that needs blocks, unless there is no quorum; ends it when the quorum is lost.
///
/// # Errors
/// As [`check`], or the work's own.
pub(super) async fn require<T>(
    mut network: Services,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    check(&network).await?;
    let lost = async {
        loop {
            sleep(CHECK_INTERVAL).await;
            // The work itself reports a network that has ended.
            if network.refresh_states().await.is_ok()
                && let Err(failure) = check(&network).await
            {
                return failure;
            }
        }
    };
    tokio::select! {
        biased;
        done = work => done,
        failure = lost => Err(failure),
    }
}

/// Returns the members as the most advanced node knows them, and the keys of those that are reachable.
///
/// The network's own nodes count by their state, which is known at once; the engine takes seconds to notice that a member
/// has gone or returned. Members that run elsewhere count while they are connected and send messages.
/// A node that lacks the change that adds it cannot report itself, so a lagging non-member stands for one such member.
async fn reachable_members(
    network: &Services,
) -> Result<Option<(MemberStatus, BTreeSet<HashHex>)>, ClientError> {
    let is_own = |url: &str| {
        let mut nodes = network.all_nodes.iter();
        nodes.any(|it| it.client.root() == url.trim_end_matches('/'))
    };
    let mut keys = BTreeSet::<HashHex>::new();
    let mut newest: Option<MemberStatus> = None;
    let mut non_members = Vec::new();
    for node in &network.nodes {
        let status = node.client.members().await?;
        let peers = node.client.peers().await?;
        let is_external_peer = |key| {
            let mut peers = peers.iter().filter(|it| it.is_connected);
            peers.any(|it| it.member == Some(key) && !it.url.as_deref().is_some_and(is_own))
        };
        let reachable = status.members.iter().filter(|it| {
            if it.is_self {
                return !status.needs_new_key;
            }
            it.role != MemberRole::Silent && is_external_peer(it.key)
        });
        keys.extend(reachable.map(|it| it.key));
        if !status.members.iter().any(|it| it.is_self) {
            non_members.push(status.clone());
        }
        if newest.as_ref().is_none_or(|it| it.changes < status.changes) {
            newest = Some(status);
        }
    }
    Ok(newest.map(|status| {
        for view in non_members {
            let is_added = |key: &HashHex| view.members.iter().all(|it| it.key != *key);
            let mut members = status.members.iter().map(|it| it.key);
            keys.extend(members.find(|key| is_added(key) && !keys.contains(key)));
        }
        keys.retain(|key| status.members.iter().any(|it| it.key == *key));
        (status, keys)
    }))
}
