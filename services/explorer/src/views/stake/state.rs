//! The present state of all validators, mostly as the node reports it.

use synod_api::ClientError;
use synod_api::node::{
    EpochVotes, EvidenceBody, Handover, Turn, ValidatorDetails, ValidatorPage, ValidatorsQuery,
};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::stake::PastTurn;
use synod_seal::Seal;
use tokio::time::timeout;

use super::{add_histories, apply_names, find_validators};
use crate::state::consensus_health::NODE_TIMEOUT;
use crate::views::consensus::MAX_SQUARES;
use crate::views::{Views, names};

/// A page of validators, with what the page shows around them.
pub(crate) struct ValidatorList {
    pub(crate) page: ValidatorPage,
    pub(crate) handover: Option<Handover>,
    pub(crate) seals: Vec<(u32, Seal)>,
    pub(crate) past_turns: Vec<PastTurn>,
    /// The empty slots whose validator is unknown.
    pub(crate) unattributed_slots: u64,
}

impl ValidatorList {
    pub(crate) async fn around(
        explorer: &Views,
        mut page: ValidatorPage,
    ) -> Result<Self, ExploreError> {
        apply_names(explorer, &mut page);
        let handover = explorer
            .state
            .node
            .finality()
            .await
            .ok()
            .and_then(|it| it.handover);
        let mut snapshot = explorer.snapshot().await?;
        Ok(Self {
            page,
            handover,
            seals: snapshot.seals(MAX_SQUARES).await?,
            past_turns: snapshot.reader.recent_turns(MAX_SQUARES).await?,
            unattributed_slots: snapshot.reader.unattributed_slots().await?,
        })
    }
}

/// Lists all validators; `None` if the node does not respond.
pub(crate) async fn current_validators(explorer: &Views) -> Option<Vec<ValidatorDetails>> {
    let listing = timeout(NODE_TIMEOUT, find_validators(explorer, |_| true));
    let mut page = listing.await.ok()?.ok()?;
    add_histories(explorer, &mut page).await.ok()?;
    Some(page.validators)
}

/// Lists the slots to come.
pub(crate) async fn next_turns(explorer: &Views) -> Result<Vec<Turn>, ClientError> {
    names::refresh(explorer).await;
    Ok(explorer
        .state
        .node
        .validators(&ValidatorsQuery::default())
        .await?
        .turns)
}

pub(crate) async fn checkpoint_votes(explorer: &Views) -> Result<Vec<EpochVotes>, ClientError> {
    names::refresh(explorer).await;
    Ok(explorer.state.node.finality().await?.epochs)
}

/// Lists the keys that were caught, the newest first.
pub(crate) async fn evidence(explorer: &Views) -> Result<Vec<EvidenceBody>, ClientError> {
    names::refresh(explorer).await;
    Ok(explorer.state.node.evidence().await?.evidence)
}
