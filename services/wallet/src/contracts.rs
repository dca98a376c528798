//! Contracts over REST: parsing contract files, mapping errors, and spending.

mod spend;

use synod_api::wallet::ContractFileBody;
use synod_service::ApiError;
use synod_wallet_core::contract::{ContractError, ContractFile};
use synod_wallet_offline::exit::{Exit, Failure};

pub(crate) use self::spend::{SpendRequest, Spent};
use super::error::of_failure;

/// Reads a contract file as the command line does.
pub(crate) fn read_contract(body: &ContractFileBody) -> Result<ContractFile, ApiError> {
    let text = serde_json::to_string(body).map_err(ApiError::internal)?;
    ContractFile::parse(&text).map_err(of_contract)
}

pub(crate) fn of_contract(error: ContractError) -> ApiError {
    refusal(&error.into())
}

/// Reports what is refused, with the way out that there is over REST.
pub(crate) fn refusal(failure: &Failure) -> ApiError {
    let error = match failure.exit() {
        // The wallet is there; what it names is not.
        Exit::NotFound => ApiError::unprocessable(failure.code(), failure.message()),
        _ => of_failure(failure),
    };
    let hint = match failure.code() {
        "contract-branch-choice" => "Select one with `branch`.",
        "contract-closed" | "contract-empty" => {
            "POST /v1/contracts/status shows coins and branches."
        }
        "contract-delay" => "Use a number of blocks such as 144, or a duration such as 30d.",
        "contract-foreign" => "Select a branch with `branch` to get a PSBT for its signers.",
        "contract-key-missing" | "contract-private-key" | "contract-repeated-key" => {
            "POST /v1/wallets/{name}/contracts/keys returns a public key of a wallet."
        }
        "contract-unsafe" => "Add pk(NAME) to that branch.",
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
