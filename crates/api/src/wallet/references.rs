//! References: public texts of up to 35 bytes, such as invoice numbers, that a payer attaches to outputs.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The reference of an output. The payer has chosen its text, so treat it as untrusted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct OutputReference {
    /// The output's index in the transaction.
    pub vout: u32,
    /// The text.
    pub reference: String,
}

impl OutputReference {
    /// Describes a reference.
    #[must_use]
    pub fn new(vout: u32, reference: String) -> Self {
        Self { vout, reference }
    }
}
