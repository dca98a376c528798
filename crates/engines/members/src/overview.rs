//! The members, as people see them.

use synod_engine::{MemberOverview, MemberRole, MemberSigner, MemberSummary, Millis};

use crate::chain::MemberChain;
use crate::context::Link;
use crate::member_set::FaultModel;
use crate::protocol::Protocol;

/// How long a member counts as there after its last message, beside the time of an idle block.
const SILENT_MS: u64 = 5_000;

pub(crate) fn members<P: Protocol>(
    chain: &MemberChain,
    link: &Link,
    protocol: &P,
    now: Millis,
) -> MemberOverview {
    let set = chain.members();
    let own = link.signer.as_ref().map(MemberSigner::key);
    let leadership = protocol.leadership();
    let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    let patience = chain.settings().block_time_ms.saturating_add(SILENT_MS);
    let members = set.keys().iter().map(|key| {
        let is_self = own == Some(*key);
        let last_heard = link.last_heard(key);
        let is_heard = is_self || last_heard.is_some_and(|at| now <= at.plus(patience));
        MemberSummary {
            key: *key,
            role: if leadership.leader == Some(*key) && is_heard {
                MemberRole::Leader
            } else if is_heard {
                MemberRole::Follower
            } else {
                MemberRole::Silent
            },
            is_self,
            height: chain.stated_height(key),
            last_heard,
            contradictions: protocol.contradictions(key),
        }
    });
    MemberOverview {
        at: chain.tip(),
        term: leadership.term,
        leader: leadership.leader,
        quorum: count(set.quorum()),
        tolerated: count(set.tolerated()),
        tolerates_lies: set.faults() == FaultModel::Byzantine,
        changes: chain.changes(),
        has_lost_memory: protocol.has_lost_memory(),
        proposed: link.approvals.proposed(),
        members: members.collect(),
    }
}
