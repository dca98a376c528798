//! The engine's current step, and the latest blocks with their proposers.

use synod_api::ClientError;
use synod_api::node::{FinalityStatus, MemberStatus, ValidatorPage, VotingRound};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::reward::CoinbaseRules;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::stake::PastTurn;
use synod_explorer_index::store::BlockRecord;
use synod_primitives::Transaction;
use synod_seal::Seal;

use super::Views;
use super::stake::roster::FIRST_PAGE;
use crate::state::monitor::promptly;

/// The most slots or blocks that a diagram of proposers covers.
pub(crate) const MAX_SQUARES: u32 = 120;
/// The blocks whose intervals are known.
const PACED: u32 = 60;

#[derive(Default)]
pub(crate) struct ConsensusView {
    /// The last blocks, the newest first.
    pub(crate) blocks: Vec<BlockRecord>,
    /// Block 1.
    first: Option<BlockRecord>,
    pub(crate) rules: CoinbaseRules,
    pub(crate) seals: Vec<(u32, Seal)>,
    pub(crate) turns: Vec<PastTurn>,
    /// Read only where the seals do not name the proposers: under proof of work, or without the node.
    pub(crate) coinbases: Vec<(u32, Transaction)>,
    /// What the node reports; `None` under other engines, or if it does not respond.
    pub(crate) stake: Option<(ValidatorPage, FinalityStatus)>,
    pub(crate) members: Option<MemberStatus>,
    /// Only Byzantine protocols have voting rounds.
    pub(crate) round: Option<VotingRound>,
}

impl ConsensusView {
    pub(super) async fn read(
        explorer: &Views,
        snapshot: &mut Snapshot,
    ) -> Result<Self, ExploreError> {
        let mut view = Self {
            blocks: snapshot
                .reader
                .blocks_down_from(snapshot.tip.height, PACED + 1)
                .await?,
            first: snapshot.reader.block_at(1).await?,
            rules: snapshot.reader.coinbase_rules().await?,
            ..Self::default()
        };
        let (network, node) = (explorer.network(), &explorer.state.node);
        if network.as_ref().is_some_and(|it| it.has_validators()) {
            view.seals = snapshot.seals(MAX_SQUARES).await?;
            view.turns = snapshot.reader.recent_turns(MAX_SQUARES).await?;
            let both = async {
                Ok::<_, ClientError>((node.validators(&FIRST_PAGE).await?, node.finality().await?))
            };
            view.stake = promptly(both).await;
        } else if network.is_some_and(|it| it.has_members()) {
            view.seals = snapshot.seals(MAX_SQUARES).await?;
            view.members = promptly(node.members())
                .await
                .map(|status| explorer.state.monitor.with_faults(status));
            if view.members.as_ref().is_some_and(|it| it.tolerates_lies) {
                view.round = promptly(node.member_votes()).await.and_then(|it| it.latest);
            }
        }
        if view.seals.is_empty() || (view.stake.is_none() && view.members.is_none()) {
            view.coinbases = snapshot.coinbases(MAX_SQUARES).await?;
        }
        Ok(view)
    }

    /// Pairs blocks with their parents, the oldest first.
    ///
    /// A new network starts with premined blocks, which say nothing about its pace. They are dated exactly one second apart
    /// from block 1 on. So are the blocks of a network with one-second slots, but those are indexed one at a time.
    pub(crate) fn paced_blocks(&self) -> Vec<(&BlockRecord, &BlockRecord)> {
        let Some(first) = &self.first else {
            return Vec::new();
        };
        let offset = |block: &BlockRecord| i64::from(block.header.time) - i64::from(block.height);
        let is_premined = |block: &BlockRecord, parent: &BlockRecord| {
            offset(block) == offset(first) && block.seen_at == parent.seen_at
        };
        let pairs = self.blocks.windows(2).rev();
        // Block 0 is years older than block 1.
        let pairs = pairs.filter(|pair| pair[0].height > 1 && !is_premined(&pair[0], &pair[1]));
        pairs.map(|pair| (&pair[0], &pair[1])).collect()
    }
}

/// Reads the seals of the last blocks, the oldest first.
pub(crate) async fn recent_seals(explorer: &Views) -> Result<Vec<(u32, Seal)>, ExploreError> {
    explorer.snapshot().await?.seals(MAX_SQUARES).await
}
