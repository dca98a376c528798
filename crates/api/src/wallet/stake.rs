//! A wallet's stake: `/v1/wallets/{name}/stake` and the routes below it.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{AmountSat, HashHex, HexBytes, KeyHashHex};

/// Something that may need the action of a stake owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct StakeNotice {
    /// `commission-increase`, `validator-inactive`, `validator-unchecked`, `owner-unproven`, `owner-displaced` or `still-slashable`.
    /// Among the `notes`: `stake-waiting`, `validator-waiting`, `validator-offline`, `validator-keeps-rewards` or `validator-needed`.
    pub code: String,
    /// The hash of the sealing key that it concerns.
    pub delegate: String,
    /// The notice as text.
    pub message: String,
}

impl StakeNotice {
    /// Creates a notice.
    #[must_use]
    pub fn new(code: &str, delegate: String, message: String) -> Self {
        Self {
            code: code.to_owned(),
            delegate,
            message,
        }
    }
}

/// A wallet's stake and rewards: `GET /v1/wallets/{name}/stake`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WalletStakeReport)]
pub struct WalletStake {
    /// The height of the chain.
    pub height: u32,
    /// The network's staking parameters.
    pub terms: WalletStakeTerms,
    /// The sum of bonds, delegations and votes.
    pub bonded_sat: AmountSat,
    /// The sum of unbonding stake, including `free_sat`.
    pub unbonding_sat: AmountSat,
    /// The unbonding stake that can be withdrawn now.
    pub free_sat: AmountSat,
    /// The sum that was lost to slashing.
    pub slashed_sat: AmountSat,
    /// The block rewards that were paid to this wallet, as a validator or as a delegator. First balances do not count.
    pub earned_sat: AmountSat,
    /// The unspent stake outputs, oldest first.
    pub stake: Vec<WalletStakeOutput>,
    /// The slashed stake outputs, oldest first.
    pub slashed: Vec<WalletSlashedStake>,
    /// The rewards of delegated stake that are not withdrawn yet.
    #[serde(default)]
    pub rewards_sat: AmountSat,
    /// The first block that can withdraw the oldest of them.
    pub rewards_free_height: Option<u32>,
    /// The rewards that have accrued to its delegations and to its own validators, and are not yet in `earned_sat`; absent where
    /// each block pays its own, or if the node is unreachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accrued_sat: Option<AmountSat>,
    /// The first block that can pay some of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accrued_due_height: Option<u32>,
    /// The hash of the key that owns the stake, for `synod-validator key prove`.
    pub owner: Option<KeyHashHex>,
    /// Whether the network's stake amendment is in force.
    #[serde(default)]
    pub is_amended: bool,
    /// What may need the owner's action.
    #[serde(default)]
    pub notices: Vec<StakeNotice>,
    /// Why other stake earns nothing for now, and which of the wallet's validators finality still needs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<StakeNotice>,
}

/// The staking parameters that a wallet applies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletStakeTerms {
    /// The consensus engine: `pos` or `dpos`.
    pub engine: String,
    /// The minimum amount of a bond.
    pub min_bond_sat: AmountSat,
    /// The minimum amount of a delegation or vote.
    pub min_delegation_sat: AmountSat,
    /// The unbonding period in blocks.
    pub unbonding_blocks: u32,
    /// The percentage of an equivocating key's stake that is slashed.
    pub slash_percent: u32,
    /// The maximum fee that an unbonding may deduct from the stake.
    pub fee_cap_sat: AmountSat,
    /// Whether delegations are votes; absent where that follows from the engine (true under `dpos` only).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub liquid_votes: Option<bool>,
}

/// An unspent stake output.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletStakeOutput {
    /// Its outpoint, `TXID:VOUT`.
    pub outpoint: String,
    /// `bond`, `delegation`, `vote`, `unbonding`, or the `remainder` of slashed stake.
    pub kind: String,
    /// Its amount.
    pub amount_sat: AmountSat,
    /// The hash of its delegate's sealing key, 40 hex digits.
    pub delegate: String,
    /// Its address.
    pub address: String,
    /// The candidate's name that a bond registers under `dpos`.
    pub name: Option<String>,
    /// Its block's height; null while unconfirmed.
    pub height: Option<u32>,
    /// The first block that can withdraw it; null unless it is confirmed unbonding stake.
    pub free_height: Option<u32>,
    /// True when its unbonding period is over.
    pub is_free: bool,
}

/// A stake output that was slashed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletSlashedStake {
    /// Its outpoint, `TXID:VOUT`.
    pub outpoint: String,
    /// The slashing transaction.
    pub txid: HashHex,
    /// The hash of the key that equivocated.
    pub delegate: String,
    /// Its amount.
    pub amount_sat: AmountSat,
    /// The part of it that was lost.
    pub lost_sat: AmountSat,
    /// The height of the slashing; null while unconfirmed.
    pub height: Option<u32>,
}

/// Delegates coins to a registered key, or votes for it under `dpos`: `POST /v1/wallets/{name}/stake/delegate`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DelegateStake {
    /// The amount, at least the network's `min_delegation_sat`.
    pub amount_sat: AmountSat,
    /// The sealing key (64 hex digits) or its hash (40), as the node's `GET /v1/validators` lists them.
    pub delegate: String,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// Returns stake to the wallet's balance: `POST /v1/wallets/{name}/stake/withdraw`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WithdrawStake {
    /// Unbonded stake or votes as `TXID:VOUT`; up to 100 outputs of stake and rewards whose unbonding period is over, when absent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 100)]
    pub outputs: Vec<String>,
    /// The fee rate in sat/vB; the network's estimate, when absent. The fee is deducted from the stake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// A page of a delegator's unspent rewards: the explorer's `GET /v1/rewards/{owner}/outputs`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UnspentRewards {
    /// The rewards, newest first.
    pub items: Vec<UnspentReward>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// A reward with all that a wallet needs to withdraw it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UnspentReward {
    /// The transaction that pays it, without its witness.
    pub coinbase: HexBytes,
    /// Its index among the outputs.
    pub vout: u32,
    /// The height of its block.
    pub height: u32,
}

impl UnspentReward {
    /// Describes an output of a coinbase transaction.
    #[must_use]
    pub fn new(coinbase: HexBytes, vout: u32, height: u32) -> Self {
        Self {
            coinbase,
            vout,
            height,
        }
    }
}
