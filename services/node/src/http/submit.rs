//! Submitting blocks and transactions.

mod admission;
mod block;
mod fee_limit;
mod package;
mod test_transaction;
mod transaction;

pub(crate) use block::submit as submit_assembled;
use synod_api::node::{MAX_BLOCK_BYTES, MAX_PACKAGE, MAX_TRANSACTION_BYTES};
use synod_service::{body_limit, routes};
pub(crate) use transaction::decode as decode_transaction;
use utoipa_axum::router::OpenApiRouter;

use crate::state::AppState;

/// The transaction of the request examples: well-formed, but its coin does not exist, so the result is a rejection.
const EXAMPLE_TRANSACTION: &str = "020000000111111111111111111111111111111111111111111111111111111111111111110000000000fdffffff01e803000000000000160014751e76e8199196d454941c45d1b3a323f1433bd600000000";

/// Hex takes two characters per byte, and may end with a line break.
const HEX_AND_LINE_END: usize = 2;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    let hex = |bytes: usize| body_limit(2 * bytes + HEX_AND_LINE_END);
    let blocks = OpenApiRouter::new()
        .routes(routes!(block::submit_block))
        .layer(hex(MAX_BLOCK_BYTES));
    let transactions = OpenApiRouter::new()
        .routes(routes!(transaction::submit_transaction))
        .routes(routes!(test_transaction::test_transaction))
        .layer(hex(MAX_TRANSACTION_BYTES));
    let packages = OpenApiRouter::new()
        .routes(routes!(package::submit_package))
        .routes(routes!(admission::admit_transactions))
        .layer(body_limit(2 * MAX_PACKAGE * 101_000 + 4 * MAX_PACKAGE));
    blocks.merge(transactions).merge(packages)
}
