//! Mining one block with chosen contents: `POST /dev/v1/blocks`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{HashHex, HexBytes};

/// The contents of a block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"payout_script": "51", "transactions": []}))]
pub struct DevBlock {
    /// The script that the coinbase transaction pays.
    pub payout_script: HexBytes,
    /// The transactions in block order, whose fees are not claimed; by default those of the mempool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactions: Option<Vec<HexBytes>>,
    /// True to validate the block without connecting it.
    #[serde(default)]
    pub dry_run: bool,
}

/// A valid block on the tip.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DevBlockMined {
    /// Its hash.
    pub hash: HashHex,
    /// The whole block.
    pub raw: HexBytes,
}
