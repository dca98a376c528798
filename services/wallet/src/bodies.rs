//! Parsing of request bodies, and responses that only REST has.

use axum::http::{HeaderMap, StatusCode};
use synod_api::wallet::{self as wire, MAX_LABEL, WalletBody};
use synod_service::{ApiError, Json};
use synod_wallet_core::{
    amount::parse_fee_rate,
    bdk_wallet::KeychainKind,
    bitcoin::FeeRate,
    descriptors::Descriptors,
    psbt::Review,
    references::{Reference, device_warning},
    text::displayable,
};
use synod_wallet_hot::{
    explorer::Explorer,
    hot::Paid,
    responses::{payment_body, psbt_body},
};

use super::{AppState, OpenWallet, WalletsError};
use crate::problems::{LabelProblem, PaymentProblem, ReferenceProblem};

pub(crate) async fn wallet_body(wallet: &OpenWallet) -> Result<WalletBody, ApiError> {
    let hot = wallet.hot();
    let synced = hot.synced_at().await.map_err(super::error::of_hot)?;
    let height = hot.height().await.map_err(super::error::of_hot)?;
    describe_wallet(
        hot.name(),
        hot.descriptors(),
        wallet.is_watch_only(),
        synced.map(|_| height),
    )
}

pub(crate) fn describe_wallet(
    name: &str,
    descriptors: &Descriptors,
    watch_only: bool,
    height: Option<u32>,
) -> Result<WalletBody, ApiError> {
    let first = descriptors
        .address_at(KeychainKind::External, 0)
        .map_err(WalletsError::from)?;
    Ok(WalletBody {
        name: name.to_owned(),
        network: synod_wallet_core::NETWORK.to_string(),
        watch_only,
        external_descriptor: descriptors.external(),
        internal_descriptor: descriptors.internal(),
        height,
        first_address: first.to_string(),
        multisig: multisig_body(descriptors)?,
    })
}

fn multisig_body(descriptors: &Descriptors) -> Result<Option<wire::MultisigBody>, ApiError> {
    let number = |number: usize| u32::try_from(number).map_err(ApiError::internal);
    let body = descriptors.multisig().map(|multisig| {
        Ok(wire::MultisigBody {
            required: number(multisig.required)?,
            signers: number(multisig.signers)?,
            checksum: descriptors.checksum(),
        })
    });
    body.transpose()
}

/// Responds with a payment: 202 while it is not known to have reached the network.
pub(crate) fn paid_body(paid: &Paid) -> (StatusCode, Json<wire::PaymentBody>) {
    let status = match paid.unsent {
        None => StatusCode::CREATED,
        Some(_) => StatusCode::ACCEPTED,
    };
    (status, Json(payment_body(paid)))
}

/// Responds with an unsigned payment.
pub(crate) fn draft_body(review: &Review) -> Result<(StatusCode, Json<wire::PsbtBody>), ApiError> {
    Ok((StatusCode::CREATED, Json(psbt_body(review)?)))
}

/// As [`draft_body`], with the warning for a wallet that may be signed on a device.
pub(crate) fn noted_draft_body(
    wallet: &crate::OpenWallet,
    review: &Review,
) -> Result<(StatusCode, Json<wire::PsbtBody>), ApiError> {
    let (status, Json(mut draft)) = draft_body(review)?;
    let warning = device_warning(&review.psbt().unsigned_tx).filter(|_| wallet.is_watch_only());
    draft.warnings.extend(warning);
    Ok((status, Json(draft)))
}

/// Reads the label of a new payment or address; an empty one is none.
pub(crate) fn label(text: Option<String>) -> Result<Option<String>, ApiError> {
    let label = text.map(|label| displayable(&label));
    let label = label.filter(|label| !label.is_empty());
    if label
        .as_ref()
        .is_some_and(|label| label.chars().count() > MAX_LABEL)
    {
        let detail = format!("A label has at most {MAX_LABEL} characters.");
        return Err(LabelProblem::TooLong.error(detail));
    }
    Ok(label)
}

/// Reads the reference of a recipient or payout. Unlike a label it is never cleaned, because the payee compares it.
pub(crate) fn reference(text: &str) -> Result<Reference, ApiError> {
    text.parse()
        .map_err(|error| ReferenceProblem::Invalid.error(format!("Invalid reference: {error}.")))
}

/// Reads a rate in sat/vB, or fetches an estimate from the explorer.
pub(crate) async fn fee_rate_or_estimate(
    given: Option<f64>,
    explorer: &Explorer,
) -> Result<FeeRate, ApiError> {
    match given {
        Some(rate) => fee_rate(rate),
        None => {
            let estimate = explorer.fee_rate().await;
            estimate.map_err(|e| super::error::of_hot(e.into()))
        }
    }
}

/// Reads the rate in sat/vB that a request may have.
pub(crate) fn given_fee_rate(given: Option<f64>) -> Result<Option<FeeRate>, ApiError> {
    given.map(fee_rate).transpose()
}

/// Reads a rate in sat/vB; it is rounded to three decimals, then up to the wallet's unit.
///
/// # Errors
/// The rate is not between 0.001 and 100,000,000.
pub fn fee_rate(rate: f64) -> Result<FeeRate, ApiError> {
    let refused = || {
        PaymentProblem::BadFeeRate
            .error("The fee rate must be 0.001 to 100000000 sat/vB.")
            .with_hint(if rate == 0.0 {
                "Leave it out to pay the network's rate, which is 0 on a network without fees."
            } else {
                "0.0001 BTC/kvB is 10 sat/vB."
            })
    };
    if !rate.is_finite() || rate <= 0.0 {
        return Err(refused());
    }
    parse_fee_rate(&format!("{rate:.3}")).map_err(|_| refused())
}

/// Starts the time that a request may wait for the broadcast of its payment. It ends before the request's own timeout, whose
/// response would not report that the payment is stored.
pub(crate) fn broadcast_deadline(state: &AppState) -> tokio::time::Sleep {
    tokio::time::sleep(state.request_timeout * 3 / 4)
}

/// The longest idempotency key, in bytes.
const MAX_KEY_BYTES: usize = 128;

/// Reads the id that a caller gave a request.
pub(crate) fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, ApiError> {
    let Some(value) = headers.get("idempotency-key") else {
        return Ok(None);
    };
    let text = value.to_str().unwrap_or_default();
    if text.is_empty() || text.len() > MAX_KEY_BYTES {
        let detail =
            format!("The idempotency key must have 1 to {MAX_KEY_BYTES} printable characters.");
        return Err(ApiError::bad_request(detail));
    }
    Ok(Some(text.to_owned()))
}

/// The entries of a page, unless the request has a `limit`.
pub(crate) const PAGE: usize = 100;
