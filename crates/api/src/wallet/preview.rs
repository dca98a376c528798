//! The response to a spend with `dry_run`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The transaction that a spend would build now. The spend itself may select other coins.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SpendPreview {
    /// Its fee.
    pub fee_sat: u64,
    /// Its estimated size in virtual bytes, once it is signed.
    pub vsize: u64,
    /// The outputs that it spends, as `TXID:VOUT`.
    pub inputs: Vec<String>,
    /// Its outputs, including change.
    pub outputs: Vec<PreviewOutput>,
    /// Remarks for people.
    pub notes: Vec<String>,
}

/// An output of a previewed transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PreviewOutput {
    /// Its address, if its script has one.
    pub address: Option<String>,
    /// Its amount.
    pub amount_sat: u64,
    /// Its public reference; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}

impl PreviewOutput {
    /// Describes an output.
    #[must_use]
    pub fn new(address: Option<String>, amount_sat: u64) -> Self {
        Self {
            address,
            amount_sat,
            reference: None,
        }
    }
}
