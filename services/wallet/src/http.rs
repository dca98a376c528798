//! The REST routes.

mod accounts;
mod addresses;
mod balance;
mod coins;
mod contracts;
mod events;
mod history;
mod labels;
mod messages;
mod payments;
mod payouts;
mod psbts;
mod raw;
mod reconciliation;
mod reserves;
mod signers;
mod stake;
mod stamps;
mod stores;
mod sweep;
mod tokens;
mod wallets;
mod webhooks;

use synod_service::{body_limit, routes};
use synod_wallet_core::labels::MAX_LABEL_FILE_BYTES;
use utoipa_axum::router::OpenApiRouter;

use super::{AppState, dry_run, idempotency::replayable};

/// The words of the command line and of other wallets, each with the path segment that does the job.
pub(crate) const ROUTE_WORDS: &[(&str, &str)] = &[
    ("send", "payments"),
    ("pay", "payments"),
    ("transfer", "payments"),
    ("tx", "payments"),
    ("bump", "{mending}"),
    ("cancel", "{mending}"),
    ("cpfp", "{mending}"),
    ("receive", "addresses"),
    ("utxo", "coins"),
    ("utxos", "coins"),
    ("broadcast", "transactions"),
    ("sync", "rescan"),
    ("create", "wallets"),
    ("list", "wallets"),
    ("record", "stores"),
    ("treasury", "tokens"),
    ("grant", "tokens"),
    ("vote", "delegate"),
    ("undelegate", "unbond"),
    ("unstake", "unbond"),
    ("claim", "withdraw"),
    ("rewards", "stake"),
    ("status", "stake"),
    ("webhook_endpoints", "webhooks"),
];

/// Names the right route for a path or method that users guess, and that the service lacks.
pub(crate) fn route_hint(path: &str) -> Option<&'static str> {
    Some(match path {
        "/faucet" | "/v1/faucet" => {
            "The wallet service has no faucet route; use the explorer's POST /faucet."
        }
        _ if path.contains("/stake/") => return None,
        _ if path.ends_with("/withdrawals") => {
            "POST /v1/wallets/{name}/payments creates a withdrawal, and GET /v1/wallets/{name}/withdrawals lists them."
        }
        _ if path.ends_with("/deposits") => {
            "POST /v1/wallets/{name}/addresses creates an address for deposits, and GET /v1/wallets/{name}/deposits lists them."
        }
        _ => return None,
    })
}

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    let routes = OpenApiRouter::new()
        .routes(routes!(wallets::show, wallets::delete))
        .routes(routes!(wallets::rename))
        .routes(routes!(wallets::unlock))
        .routes(routes!(wallets::lock))
        .routes(routes!(wallets::signer_key))
        .routes(routes!(tokens::list, tokens::create))
        .routes(routes!(tokens::revoke))
        .routes(replayable(routes!(addresses::list, addresses::create)))
        .routes(routes!(balance::show))
        .routes(routes!(coins::list))
        .routes(routes!(coins::freeze))
        .routes(routes!(coins::unfreeze))
        .routes(replayable(routes!(coins::consolidate, coins::release)))
        .routes(routes!(history::list))
        .routes(routes!(labels::list, labels::set))
        .merge(raw::routes())
        .merge(payouts::routes())
        .routes(routes!(contracts::compile))
        .routes(routes!(contracts::status))
        .routes(replayable(routes!(contracts::key)))
        .routes(routes!(contracts::secret))
        .routes(routes!(contracts::spend))
        .routes(routes!(messages::sign))
        .routes(routes!(messages::verify))
        .routes(replayable(routes!(psbts::create)))
        .routes(routes!(psbts::release))
        .merge(long_bodies())
        .routes(routes!(reserves::prove))
        .routes(routes!(reserves::prove_private))
        .routes(routes!(stake::show))
        .routes(routes!(stake::bond))
        .routes(routes!(stake::delegate))
        .routes(routes!(stake::unbond))
        .routes(routes!(stake::withdraw))
        .routes(routes!(stake::redelegate))
        .routes(routes!(stake::renew))
        .routes(replayable(routes!(stake::create_psbts)))
        .routes(routes!(stores::writer))
        .merge(record_writes())
        .routes(routes!(sweep::create))
        .routes(routes!(payments::list, payments::create))
        .routes(routes!(payments::show, payments::give_up))
        .routes(routes!(payments::amend))
        .routes(replayable(routes!(payments::amend_psbt)));
    dry_run::document(routes)
}

/// The routes that may have to read or index the whole history, and so get the timeout of a transfer.
pub(crate) fn long_reads() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(wallets::rescan))
        .routes(routes!(reconciliation::show, reconciliation::answer))
        .routes(routes!(history::export))
        .routes(routes!(history::statement))
        .routes(routes!(labels::export))
        .merge(label_files())
        .merge(accounts::routes())
        .merge(webhooks::routes())
}

fn label_files() -> OpenApiRouter<AppState> {
    let routes = OpenApiRouter::new().routes(routes!(labels::import));
    routes.layer(body_limit(MAX_LABEL_FILE_BYTES))
}

fn record_writes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(stores::create))
        .routes(routes!(stores::set_writers))
        .routes(routes!(stores::write))
        .layer(body_limit(stores::MAX_WRITE_BODY_BYTES))
}

fn long_bodies() -> OpenApiRouter<AppState> {
    let one = OpenApiRouter::new()
        .routes(routes!(psbts::sign))
        .routes(routes!(psbts::draw))
        .routes(routes!(psbts::finalize));
    let definitions = OpenApiRouter::new().routes(routes!(wallets::list, wallets::create));
    let several = OpenApiRouter::new().routes(routes!(psbts::combine));
    let images = OpenApiRouter::new().routes(routes!(psbts::scan));
    let proof = OpenApiRouter::new()
        .routes(routes!(reserves::verify))
        .routes(routes!(reserves::verify_private));
    let stamps = OpenApiRouter::new()
        .routes(routes!(stamps::create))
        .routes(routes!(stamps::verify));
    one.layer(body_limit(psbts::MAX_PSBT_BODY_BYTES))
        .merge(stamps.layer(body_limit(stamps::MAX_STAMP_BODY_BYTES)))
        .merge(definitions.layer(body_limit(wallets::MAX_CREATE_BODY_BYTES)))
        .merge(several.layer(body_limit(psbts::MAX_COPIES_BODY_BYTES)))
        .merge(images.layer(body_limit(psbts::MAX_SCAN_BODY_BYTES)))
        .merge(proof.layer(body_limit(reserves::MAX_PROOF_BODY_BYTES)))
}

/// The routes that move a whole wallet.
pub(crate) fn transfers() -> OpenApiRouter<AppState> {
    let restore = OpenApiRouter::new().routes(routes!(wallets::restore));
    OpenApiRouter::new()
        .routes(routes!(wallets::backup))
        .merge(restore.layer(body_limit(wallets::MAX_RESTORE_BODY_BYTES)))
}

/// The routes without a request timeout: event streams, backup files of any size, and those that wait for a hardware signer.
pub(crate) fn streams() -> OpenApiRouter<AppState> {
    let sign = OpenApiRouter::new().routes(routes!(signers::sign_psbt));
    OpenApiRouter::new()
        .routes(routes!(events::stream))
        .routes(routes!(wallets::backup_file))
        .routes(routes!(wallets::restore_file))
        .routes(routes!(signers::list))
        .routes(routes!(signers::accounts))
        .routes(routes!(signers::show_address))
        .merge(sign.layer(body_limit(psbts::MAX_PSBT_BODY_BYTES)))
}
