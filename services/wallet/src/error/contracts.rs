//! The statuses and hints of the routes for contracts.

use synod_service::ApiError;
use synod_wallet_core::{ErrorKind, contract::ContractError};
use synod_wallet_hot::contract::SpendError;
use synod_wallet_offline::exit::Failure;

use super::refusal::Refusal;

/// Converts the error of a contract spend.
pub fn of_spend(error: SpendError) -> ApiError {
    let response = respond(Refusal::new(error.kind(), error.code(), &error));
    match error {
        SpendError::OtherAccount(other) => response.with_hint(format!(
            "Create a wallet from the same `seed_words` with `type` {} and `account` {}.",
            other.kind, other.account
        )),
        SpendError::RecipientAmount => response.with_hint("Given amounts go into `recipients`."),
        SpendError::Empty(Some(_)) => response.with_hint(
            "An unconfirmed transaction spends them; `?replace=true` with a higher `fee_rate_sat_vb` replaces it.",
        ),
        _ => response,
    }
}

pub(crate) fn of_contract(error: ContractError) -> ApiError {
    of_spend(error.into())
}

/// Converts an error of the contract code that the service shares with the offline commands.
pub(crate) fn of_contract_failure(failure: &Failure) -> ApiError {
    respond(failure.into())
}

/// Reports what is refused, with the remedy that there is over REST.
fn respond(refusal: Refusal) -> ApiError {
    let code = refusal.code.clone();
    // The wallet is there; what it names is not.
    let error = if matches!(refusal.kind, ErrorKind::NotFound | ErrorKind::FileMissing) {
        ApiError::unprocessable(&code, refusal.detail)
    } else {
        refusal.into()
    };
    let hint = match code.as_str() {
        "contract-branch-choice" => "Select one with `branch`.",
        "contract-closed" => {
            "POST /v1/contracts/status shows coins and branches; `secrets` supplies a secret."
        }
        "contract-empty" => "POST /v1/contracts/status shows coins and branches.",
        "contract-delay" => "Use a number of blocks such as 144, or a duration such as 30d.",
        "contract-foreign" => "Select a branch with `branch` to get a PSBT for its signers.",
        "contract-key-missing" | "contract-private-key" | "contract-repeated-key" => {
            "POST /v1/wallets/{name}/contracts/keys returns a public key of a wallet."
        }
        "contract-unsafe" => "Add pk(NAME) to that branch.",
        "contract-unsafe-claim" => {
            "If the swap has failed, keep the secret and take your own refund. `?allow_unsafe_claim=true` on the contract spend lifts this check."
        }
        "weak-timelock" => "Choose another timelock; `?allow_weak_timelock=true` accepts this one.",
        "contract-value-missing" => "Set `delay` or `hash`.",
        "conflicts-with-signed" => {
            "Repeat the request with its original `Idempotency-Key` to get the transaction that was signed."
        }
        "same-payment-signed"
        | "fee-too-high"
        | "fee-rate-too-high"
        | "fee-share-too-high"
        | "fee-share-notable" => {
            "To override this check, run `synod-wallet contract spend FILE --to ADDRESS -w NAME --dir WALLET_DIR`, which names the option for it."
        }
        _ => return error,
    };
    error.with_hint(hint)
}
