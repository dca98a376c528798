//! The proof of a payment: `GET /v1/transactions/{txid}/proof`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::node::DecidedChange;
use crate::{HashHex, HexBytes};

/// Shows that a transaction is in a block, and in a permissioned network that the block is final.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PaymentProof {
    /// The version of this format: 1.
    pub version: u32,
    /// The network's chain id.
    pub chain_id: HashHex,
    /// The transaction without its witnesses.
    pub transaction: HexBytes,
    /// Its position in the block.
    pub position: u32,
    /// Its Merkle path from the leaf up, in the byte order of txids, as Esplora's `merkle-proof` has it.
    pub merkle_path: Vec<HashHex>,
    /// The block's header.
    pub header: HexBytes,
    /// The block's height.
    pub height: u32,
    /// The members' signatures on the block or a later one; null for a bootstrap block, and under `pow`, `pos` and `dpos`.
    pub certificate: Option<HexBytes>,
    /// The headers after the block, up to the one that the members have signed; usually none.
    pub later_headers: Vec<HexBytes>,
    /// The changes that lead from the chain spec's members to those who signed the certificate.
    pub member_changes: Vec<DecidedChange>,
}

impl PaymentProof {
    /// The version that this crate reads and writes.
    pub const VERSION: u32 = 1;

    /// Makes a proof without a certificate.
    #[must_use]
    pub fn new(
        chain_id: HashHex,
        transaction: HexBytes,
        position: u32,
        merkle_path: Vec<HashHex>,
        header: HexBytes,
        height: u32,
    ) -> Self {
        Self {
            version: Self::VERSION,
            chain_id,
            transaction,
            position,
            merkle_path,
            header,
            height,
            certificate: None,
            later_headers: Vec::new(),
            member_changes: Vec::new(),
        }
    }
}
