//! A network's staking parameters.

use serde::{Deserialize, Serialize};

use super::StakeCoin;

/// The terms of a network's stake, as its explorer reports them.
///
/// Nothing in a transaction binds a network to these numbers, so a signer that cannot query the network
/// itself takes them as a claim.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StakeTerms {
    /// The engine: `pos` or `dpos`.
    pub engine: String,
    /// The least amount of a bond, in satoshis.
    pub min_bond_sat: u64,
    /// The least amount of another stake output that counts, in satoshis.
    pub min_delegation_sat: u64,
    /// Blocks after which unbonding stake can be taken out.
    pub unbonding_blocks: u32,
    /// How much of a guilty key's stake is lost, in hundredths.
    pub slash_percent: u32,
    /// The most that moving stake may take of it, in satoshis.
    pub fee_cap_sat: u64,
    /// Whether stake outputs past the registrations are votes, where the engine's name does not imply it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub liquid_votes: Option<bool>,
    /// Whether the stake amendment (ADR 28) applies to the next block.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_amended: bool,
}

impl StakeTerms {
    /// Returns whether stake outputs past the registrations are votes, which are never slashed and
    /// can be taken out at any time.
    pub fn has_liquid_votes(&self) -> bool {
        self.liquid_votes.unwrap_or(self.engine == "dpos")
    }

    /// Returns whether a stake output is a vote.
    pub fn is_vote(&self, coin: &StakeCoin) -> bool {
        self.has_liquid_votes() && coin.is_delegation()
    }

    /// Applies what the network reports about its votes. The terms of engines that earlier wallets know stay
    /// as those write them.
    #[must_use]
    pub fn with_liquid_votes(mut self, told: Option<bool>) -> Self {
        self.liquid_votes = told.filter(|it| *it != self.has_liquid_votes());
        self
    }
}
