//! The statements of an address, a wallet, an owner of stake and a validator.

use axum::extract::State;
use futures_util::future::BoxFuture;
use serde::Deserialize;
use synod_api::KeyHashHex;
use synod_explorer_index::stake::Staker;
use synod_service::page::{PageQuery, Paged};
use synod_service::{ApiError, Json, Path, Query};
use utoipa::IntoParams;

use super::address::parse;
use super::blocks::row_limit;
use super::stake::StakeProblem;
use super::wallet::{WalletQuery, invalid};
use crate::state::refusal::read_error;
use crate::texts::ENGLISH;
use crate::views::Views;
use crate::views::filter::{Dates, Renamed};
use crate::views::stake::History;
use crate::views::statements::{AccountStatement, OpenStatement, Subject};

type Reply = Result<Json<Paged<AccountStatement>>, ApiError>;

/// The stake of a wallet.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct WalletStake {
    /// Adds the stake, rewards and slashings of this owner, whose key a descriptor does not reveal.
    owner: Option<KeyHashHex>,
}

fn read<'a>(
    explorer: &'a Views,
    subject: Subject,
    dates: &'a Dates,
    query: &'a PageQuery,
) -> BoxFuture<'a, Reply> {
    Box::pin(async move {
        let cursor = query.parse_cursor()?;
        if let Subject::Staker(_) = subject {
            // Refuses a network without stake.
            History::open(explorer).await?;
        }
        let open = OpenStatement::new(explorer, &subject, dates, &ENGLISH)
            .await
            .map_err(read_error)?
            .map_err(invalid)?;
        open.page(cursor, row_limit(query))
            .await
            .map(Json)
            .map_err(read_error)
    })
}

/// Get an address's statement
///
/// Its opening and closing balance, rewards and confirmed transactions in a period.
#[utoipa::path(
    get, path = "/v1/addresses/{address}/statement", operation_id = "getAddressStatement", tag = "synod",
    params(("address" = String, Path, description = "An address, or the SHA-256 of a script.", example = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"), Renamed<Dates>, PageQuery),
    responses((status = 200, description = "The statement.", body = AccountStatement)),
)]
pub(crate) async fn of_address(
    State(explorer): State<Views>,
    Path(address): Path<String>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Reply {
    read(&explorer, Subject::Script(parse(address)?), &dates, &query).await
}

/// Get a wallet's statement
///
/// As for an address, over the addresses of a descriptor or extended public key, until `gap_limit` in a row are unused. Change
/// is netted. `scan` says where the scan stopped, and whether it is complete.
#[utoipa::path(
    get, path = "/v1/wallet/statement", operation_id = "getWalletStatement", tag = "synod",
    params(WalletQuery, WalletStake, Renamed<Dates>, PageQuery),
    responses((status = 200, description = "The statement.", body = AccountStatement)),
)]
pub(crate) async fn of_wallet(
    State(explorer): State<Views>,
    Query(wallet): Query<WalletQuery>,
    Query(stake): Query<WalletStake>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Reply {
    read(
        &explorer,
        Subject::Wallet(wallet.q, stake.owner, wallet.gap_limit),
        &dates,
        &query,
    )
    .await
}

/// Get an owner's statement
///
/// Its rewards, slashings and stake operations in a period. The balance is its stake and rewards that are not withdrawn.
#[utoipa::path(
    get, path = "/v1/owners/{owner}/statement", operation_id = "getOwnerStatement", tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Renamed<Dates>, PageQuery),
    responses((status = 200, description = "The statement.", body = AccountStatement), StakeProblem),
)]
pub(crate) async fn of_owner(
    State(explorer): State<Views>,
    Path(owner): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Reply {
    read(
        &explorer,
        Subject::Staker(Staker::Owner(owner)),
        &dates,
        &query,
    )
    .await
}

/// Get a validator's statement
///
/// What its blocks paid in a period, and its slashings. The balance is the bonded and unbonding stake that names it.
#[utoipa::path(
    get, path = "/v1/validators/{validator}/statement", operation_id = "getValidatorStatement", tag = "synod",
    params(("validator" = KeyHashHex, Path, description = "The HASH160 of the sealing key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Renamed<Dates>, PageQuery),
    responses((status = 200, description = "The statement.", body = AccountStatement), StakeProblem),
)]
pub(crate) async fn of_validator(
    State(explorer): State<Views>,
    Path(validator): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Reply {
    read(
        &explorer,
        Subject::Staker(Staker::Validator(validator)),
        &dates,
        &query,
    )
    .await
}
