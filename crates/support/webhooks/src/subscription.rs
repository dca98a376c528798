//! Checks of a new subscription. Each error is a sentence for the caller.

use reqwest::Url;

use crate::signature::SigningKey;

/// Confirmations that events report: by default, and at most.
const DEFAULT_CONFIRMATIONS: u32 = 6;
const MAX_CONFIRMATIONS: u32 = 100;

/// Checks the URL of a receiver.
///
/// # Errors
/// It is not an HTTP or HTTPS URL.
pub fn check_url(url: &str) -> Result<(), &'static str> {
    match Url::parse(url) {
        Ok(url) if matches!(url.scheme(), "http" | "https") && url.has_host() => Ok(()),
        _ => Err("The URL must begin with http:// or https:// and have a host."),
    }
}

/// Checks a signing secret.
///
/// # Errors
/// It does not have the form that Standard Webhooks specifies.
pub fn check_signing_secret(secret: &str) -> Result<(), &'static str> {
    SigningKey::parse(secret).map(drop).ok_or(
        "A signing secret is `whsec_` and 24 to 64 bytes in base64; leave it out to have one generated.",
    )
}

/// Returns the depth up to which confirmations are reported.
///
/// # Errors
/// The requested depth is out of range.
pub fn check_confirmations(requested: Option<u32>) -> Result<u32, &'static str> {
    match requested.unwrap_or(DEFAULT_CONFIRMATIONS) {
        depth @ 1..=MAX_CONFIRMATIONS => Ok(depth),
        _ => Err("`confirmations` must be 1 to 100."),
    }
}
