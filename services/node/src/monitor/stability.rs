//! Logs what delays the blocks of a permissioned network: elections and slow disk syncs.

use synod_engine::MemberOverview;
use synod_seal::SealKey;
use synod_sqlite::SyncStats;

/// What has been logged so far.
#[derive(Default)]
pub(crate) struct Stability {
    /// The last known leader, with its term.
    leader: Option<(SealKey, u64)>,
    /// The elections since the start.
    pub(crate) elections: u64,
    slow_syncs: u64,
}

impl Stability {
    /// Logs what has happened since the last call.
    pub(crate) fn observe(&mut self, members: &MemberOverview, syncs: &SyncStats) {
        // Under bft the proposer changes with every block.
        if let Some(leader) = members.leader.filter(|_| !members.tolerates_lies)
            && self.leader != Some((leader, members.term))
        {
            self.leader = Some((leader, members.term));
            self.elections += 1;
            tracing::info!(%leader, term = members.term, "a leader was elected");
        }
        let count = syncs.slow_count().saturating_sub(self.slow_syncs);
        if count > 0 {
            self.slow_syncs += count;
            tracing::warn!(
                count,
                "disk syncs took a second or more; a slow disk delays blocks and causes elections"
            );
        }
    }
}
