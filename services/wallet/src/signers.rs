//! Access to hardware signers from request handlers.

use std::sync::Arc;

use axum::http::StatusCode;
use synod_service::ApiError;
use synod_wallet_core::bitcoin::bip32::Fingerprint;
use synod_wallet_offline::exit::Failure;
use tokio::sync::oneshot;

use super::{AppState, error::of_failure, problems::SignerProblem};

/// Calls a device, one request at a time: HWI opens the device for each.
///
/// A prompt on a device can stay open for long and cannot be cancelled, so this runs on its own thread, which shutdown does
/// not wait for.
pub(crate) async fn call_device<T: Send + 'static>(
    state: &AppState,
    request: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, ApiError> {
    let Ok(turn) = Arc::clone(&state.device).try_lock_owned() else {
        let detail = "Another request is waiting for confirmation on a device.";
        return Err(SignerProblem::Busy.error(detail));
    };
    let (sender, response) = oneshot::channel();
    std::thread::spawn(move || {
        let response = request();
        drop(turn);
        // The client may have disconnected.
        let _ = sender.send(response);
    });
    let response = response.await.map_err(ApiError::internal)?;
    response.map_err(|failure| refusal(&failure))
}

/// Reports what HWI or the device refuses, with the way out that there is over REST.
fn refusal(failure: &Failure) -> ApiError {
    let detail = failure.message();
    let refused = match failure.code() {
        "hwi-missing" => SignerProblem::NotInstalled.error(detail),
        "hwi-answer" => SignerProblem::Unclear.error(detail),
        "signer-failed" => SignerProblem::NotFound
            .error(detail)
            .with_hint("GET /v1/signers lists the connected devices."),
        // The wallet is there; the address is not.
        code @ "address-not-found" => ApiError::new(StatusCode::NOT_FOUND, code, detail),
        _ => of_failure(failure),
    };
    match (failure.code(), failure.hint_text()) {
        ("hwi-missing" | "hwi-answer" | "signer-locked" | "signer-address", Some(hint)) => {
            refused.with_hint(hint)
        }
        _ => refused,
    }
}

/// Reads the name of a device.
pub(crate) fn fingerprint(text: &str) -> Result<Fingerprint, ApiError> {
    let read = text.parse();
    read.map_err(|_| ApiError::bad_request("A signer's fingerprint must have 8 hex digits."))
}
