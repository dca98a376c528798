//! `/v1/wallets/{name}/reserves` and `/v1/reserves`.

mod private;
mod prove;
mod verify;

use synod_wallet_core::message::MAX_PROOF_BYTES;

pub(crate) use self::{private::*, prove::*, verify::*};

/// The longest body with a proof, in bytes.
pub(crate) const MAX_PROOF_BODY_BYTES: usize = MAX_PROOF_BYTES + 1024 * 1024;
