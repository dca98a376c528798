//! `/v1/wallets/{name}/stamps` and `/v1/stamps`.

mod create;
mod verify;

use synod_api::wallet::MAX_STAMPED_DIGESTS;
use synod_service::ApiError;
use synod_wallet_core::{bitcoin::hashes::sha256, text::displayable};

pub(crate) use self::{create::*, verify::*};

/// The longest body, in bytes: the digests in hex, with room for indentation.
pub(crate) const MAX_STAMP_BODY_BYTES: usize = 128 * MAX_STAMPED_DIGESTS;

fn parse_digest(text: &str) -> Result<sha256::Hash, ApiError> {
    text.trim().parse().map_err(|_| {
        ApiError::bad_request(format!(
            "'{}' is not a SHA-256 digest (expected 64 hex digits).",
            displayable(text)
        ))
    })
}
