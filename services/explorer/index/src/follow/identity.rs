//! Checks that the index and the node belong to the same network.

use synod_api::node::StakeTerms;
use synod_service::upstreams::Defect;

use super::handle::NodeFault;
use crate::index::{IndexError, Indexer};
use crate::node::{Node, NodeChain, NodeError};
use crate::store::Tip;

/// Why the index does not belong to the node.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// The node is on another network than the index.
    #[error(
        "the index belongs to the network with chain id {ours}, the node at {node} to {theirs}; \
         choose another data directory or start with --reindex"
    )]
    OtherNetwork {
        /// The index's chain id.
        ours: String,
        /// The node's chain id.
        theirs: String,
        /// The node's address.
        node: String,
    },
    /// The node's chain has nothing but block 0 in common with the index, and less work.
    #[error(
        "the node at {node} was reset: its chain ends at height {theirs} and shares only block 0 \
         with this index, which ends at {ours}; start with --reindex to rebuild the index"
    )]
    Reset {
        /// The index's height.
        ours: u32,
        /// The node's height.
        theirs: u32,
        /// The node's address.
        node: String,
    },
}

impl IdentityError {
    /// Returns whether no other node of the pool can take over, now or once it is up.
    pub(super) fn applies_to_all(&self, node: &Node) -> bool {
        let defects = node.pool.defects();
        defects.len() == 1
            || defects.iter().all(|defect| match self {
                Self::OtherNetwork { .. } => matches!(defect, Some(Defect::OtherChain { .. })),
                Self::Reset { .. } => defect.is_none(),
            })
    }
}

/// The public properties of the network.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Network {
    /// Its name in the chain spec.
    pub name: String,
    /// The chain id in hex.
    pub chain_id: String,
    /// The name of its consensus engine.
    pub engine: String,
    /// Validators seal the blocks; else miners search for them.
    pub is_sealed: bool,
    /// The confirmations after which a coinbase can be spent; `None` if the node has not reported that.
    pub coinbase_maturity: Option<u32>,
    /// `None` under an engine without stake.
    pub stake: Option<StakeTerms>,
}

const CHAIN_ID: &str = "chain_id";

/// Compares the node's chain id with the one that the index was made for, or writes it down.
///
/// # Errors
/// Another chain id, or the database failed.
pub(super) async fn check_network(
    indexer: &Indexer,
    chain: &NodeChain,
    node: &Node,
) -> Result<(), FollowError> {
    let theirs = chain.status.chain_id.to_string();
    let ours = indexer.meta_or_set(CHAIN_ID, theirs.clone()).await?;
    let url = node.url();
    node.pool.expect_chain(ours.clone());
    if ours == theirs {
        return Ok(());
    }
    Err(FollowError::Identity(IdentityError::OtherNetwork {
        ours,
        theirs,
        node: url,
    }))
}

/// Returns whether a node was reset: at the start of the explorer its chain leaves ours at block 0
/// and has less work.
pub(super) fn check_reset(
    indexer: &Indexer,
    chain: &NodeChain,
    fork_height: u32,
    node: &str,
) -> Result<(), IdentityError> {
    let ours = indexer.tip().map_or(0, |tip: Tip| tip.height);
    if fork_height == 0 && ours > 0 && chain.work < indexer.work() {
        let theirs = chain.tip.height;
        return Err(IdentityError::Reset {
            ours,
            theirs,
            node: node.to_owned(),
        });
    }
    Ok(())
}

impl Network {
    /// Returns whether the network is permissioned.
    pub fn has_members(&self) -> bool {
        self.is_sealed && self.stake.is_none()
    }

    /// Returns whether validators with stake seal the blocks.
    pub fn has_validators(&self) -> bool {
        self.is_sealed && !self.has_members()
    }

    /// Reads the network's properties from the node's chain status.
    pub fn of(chain: &NodeChain) -> Self {
        Self {
            name: chain.status.network.clone(),
            chain_id: chain.status.chain_id.to_string(),
            engine: chain.status.engine.clone(),
            is_sealed: !chain.status.is_mined(),
            coinbase_maturity: chain.status.coinbase_maturity,
            stake: chain.status.stake,
        }
    }
}

/// Why following stopped or paused.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FollowError {
    /// The node returned no usable response; trying again may help.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The index could not be written.
    #[error(transparent)]
    Index(#[from] IndexError),
    /// The node is not the one that the index belongs to.
    #[error(transparent)]
    Identity(#[from] IdentityError),
}

impl FollowError {
    /// Classifies an error that the node caused; `None` if it is unreachable or unavailable.
    pub(super) fn node_fault(&self) -> Option<NodeFault> {
        let Self::Node(NodeError::Client(error)) = self else {
            return Some(NodeFault::InvalidResponse);
        };
        match error.status() {
            _ if error.is_transient() => None,
            _ if error.code() == Some("block-pruned") => Some(NodeFault::Pruned),
            Some(status) => Some(NodeFault::Refused(status)),
            None => Some(NodeFault::InvalidResponse),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_with_sealed_blocks_and_no_stake_is_permissioned() {
        let terms = r#"{"min_bond_sat": 1, "min_delegation_sat": 1, "unbonding_blocks": 1,
            "slash_percent": 1, "reporter_divisor": 1, "fee_cap_sat": 1}"#;
        let terms: Option<StakeTerms> = serde_json::from_str(terms).expect("valid terms");
        for (engine, is_sealed, stake, has_members) in [
            ("pow", false, None, false),
            ("pos", true, terms, false),
            ("dpos", true, terms, false),
            ("raft", true, None, true),
            ("other", true, None, true),
        ] {
            let network = Network {
                name: String::new(),
                chain_id: String::new(),
                engine: engine.to_owned(),
                is_sealed,
                coinbase_maturity: None,
                stake,
            };
            assert_eq!(network.has_members(), has_members, "{engine}");
        }
    }
}
