//! Proofs of reserves: proof that coins exist and can be spent, without spending them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{AmountSat, HashHex};

/// Requests a proof: `POST /v1/wallets/{name}/reserves`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ProveReserves {
    /// The text that is signed; one that names the verifier and the day prevents reuse of the proof.
    #[schema(max_length = 65536)]
    pub message: String,
}

/// A proof over all confirmed coins of a wallet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReservesProof {
    /// The text.
    pub message: String,
    /// The proof (BIP322).
    pub proof: String,
    /// The coins that it names.
    pub coins: u32,
    /// Their total amount.
    pub sum_sat: AmountSat,
    /// The height that the wallet had seen.
    pub height: u32,
}

/// Verifies a proof: `POST /v1/reserves/verify`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct VerifyReserves {
    /// The text that was signed.
    #[schema(max_length = 65536)]
    pub message: String,
    /// The proof.
    pub proof: String,
}

/// The result of verifying a proof.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReservesVerdict {
    /// True when the signatures are valid for the text and every coin is unspent.
    pub valid: bool,
    /// True when the signatures are valid for the text; otherwise ignore the fields below.
    pub signed: bool,
    /// The address of the signer, where its script has one.
    pub address: Option<String>,
    /// The coins that are confirmed and unspent.
    pub coins: u32,
    /// Their total amount.
    pub sum_sat: AmountSat,
    /// The height at which all of them were unspent.
    pub height: Option<u32>,
    /// The other coins as `TXID:VOUT`: spent, unconfirmed or nonexistent.
    pub lost: Vec<String>,
}

/// Requests a proof that does not reveal the coin: `POST /v1/wallets/{name}/reserves/private`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ProvePrivateReserves {
    /// The verifier's challenge; one that names the verifier and the day prevents reuse of the proof.
    #[schema(max_length = 65536)]
    pub message: String,
    /// The amount that every coin of the proof holds at least.
    pub amount_sat: AmountSat,
    /// The fewest distinct keys to hide among, including the prover's; 16 by default. The proof has all that qualify.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 2, maximum = 4096)]
    pub anonymity_set: Option<u32>,
}

/// What a private proof claims: its author controls one of several taproot coins that were unspent at a block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PrivateReservesClaim {
    /// The amount that every coin holds at least.
    pub amount_sat: AmountSat,
    /// The number of coins, each with a different key.
    pub anonymity_set: u32,
    /// The block at which the coins were unspent.
    pub block_hash: HashHex,
}

/// A zero-knowledge proof of reserves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PrivateReservesProof {
    /// The challenge.
    pub message: String,
    /// The proof; the only field that the verifier needs.
    pub proof: String,
    /// What it claims.
    pub claim: PrivateReservesClaim,
    /// The height of its block.
    pub height: u32,
    /// How many keys of the anonymity set belong to this wallet. Do not pass this on to the verifier.
    pub own_keys: u32,
    /// The proof library and its audit status.
    pub notice: String,
}

/// Verifies a private proof: `POST /v1/reserves/private/verify`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct VerifyPrivateReserves {
    /// The challenge.
    #[schema(max_length = 65536)]
    pub message: String,
    /// The proof.
    pub proof: String,
    /// The required amount. A proof of less is then not valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount_sat: Option<AmountSat>,
}

/// What a private proof shows now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum PrivateReservesStatus {
    /// All its coins are unspent, so the prover's is.
    Unspent,
    /// Some of its coins have been spent, possibly the prover's.
    PartlySpent,
    /// All its coins have been spent, including the prover's.
    Spent,
    /// It claims less than the required amount.
    Insufficient,
    /// It does not hold for the challenge or the chain.
    Invalid,
}

/// The result of `POST /v1/reserves/private/verify`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PrivateReservesReport {
    /// What the proof shows now.
    pub status: PrivateReservesStatus,
    /// True when the proof holds for the challenge, its block is on the active chain, `lost` is empty, a required amount is
    /// met, and no coin has been spent since.
    pub valid: bool,
    /// What the proof claims; null when it does not hold for the challenge.
    pub claim: Option<PrivateReservesClaim>,
    /// The height of its block; null when that is not on the active chain.
    pub height: Option<u32>,
    /// The coins, as `TXID:VOUT`, that were not unspent at the block with the claimed key and amount.
    pub lost: Vec<String>,
    /// The number of coins spent after the block, or in the mempool. The prover's may be one of them.
    pub spent_since: u32,
    /// The proof library and its audit status.
    pub notice: String,
}
