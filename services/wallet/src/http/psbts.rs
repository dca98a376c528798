//! `/v1/wallets/{name}/psbts` and `/v1/psbts`.

mod codes;
mod combine;
mod create;
mod finalize;
mod release;
mod scan;
mod sign;

use synod_service::ApiError;
use synod_wallet_core::{
    bitcoin::Psbt,
    codes::{CodeError, MAX_IMAGE_BYTES},
    psbt::{MAX_PSBT_BYTES, PsbtError, decode},
};
use synod_wallet_offline::exit::Failure;

pub(crate) use self::{codes::*, combine::*, create::*, finalize::*, release::*, scan::*, sign::*};
use crate::error::of_failure;

/// The largest body with one PSBT, in bytes, allowing for its text encoding.
pub(crate) const MAX_PSBT_BODY_BYTES: usize = 2 * MAX_PSBT_BYTES;
/// The longest body with several PSBTs, in bytes.
pub(crate) const MAX_COPIES_BODY_BYTES: usize = 8 * MAX_PSBT_BYTES;
/// The longest body with scanned codes, in bytes: an image of the greatest length in Base64 fits.
pub(crate) const MAX_SCAN_BODY_BYTES: usize = MAX_IMAGE_BYTES / 2 * 3;

pub(super) fn read(psbt: &str) -> Result<Psbt, ApiError> {
    decode(psbt.as_bytes()).map_err(refused)
}

fn refused(error: PsbtError) -> ApiError {
    let is_incomplete = matches!(error, PsbtError::Incomplete(_));
    let way = match &error {
        PsbtError::Codes(codes) => codes.hint(),
        _ => None,
    };
    let refused = of_failure(&Failure::from(error));
    if let Some(way) = way {
        return refused.with_hint(way);
    }
    if is_incomplete {
        let hint = "POST /v1/psbts/combine combines the PSBTs of several signers, or restores missing input data from the original.";
        return refused.with_hint(hint);
    }
    refused
}

fn of_codes(error: CodeError) -> ApiError {
    refused(error.into())
}
