//! `GET /v1/wallet`.

use axum::extract::State;
use serde::{Deserialize, Serialize};
use synod_explorer_index::explore::{ImmatureCoin, ScanReport, WalletAddress};
use synod_service::{ApiError, Json, Query};
use utoipa::{IntoParams, ToSchema};

use crate::state::refusal::read_error;
use crate::texts::ENGLISH;
use crate::views::Views;
use crate::views::filter::unless_empty;
use crate::views::scripts::address_of;
use crate::views::transactions::TransactionSummary;
use crate::views::wallet_scan::{GapLimit, scan};
use crate::views::wallets::WalletSummary;

/// Which wallet.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct WalletQuery {
    /// A public descriptor, an extended public key, or the name of a demo wallet.
    #[param(example = "wpkh(0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798)")]
    pub(super) q: String,
    /// The unused addresses in a row after which the scan of a branch stops; 500 by default.
    #[serde(default, deserialize_with = "unless_empty")]
    #[param(value_type = Option<u32>, minimum = 1, maximum = 10_000)]
    pub(super) gap_limit: Option<GapLimit>,
}

/// The balance, addresses and latest transactions of a wallet.
#[derive(Serialize, ToSchema)]
pub(crate) struct ScannedWallet {
    /// The confirmed balance, without stake.
    confirmed_sat: i64,
    /// The part of it that cannot be spent yet; null until the explorer has reached its node.
    immature_sat: Option<i64>,
    /// The coins of that part, the oldest first.
    immature_coins: Option<Vec<ImmatureCoin>>,
    /// What the mempool adds to the confirmed balance; may be negative.
    unconfirmed_sat: i64,
    /// All that it has received, including change.
    received_sat: i64,
    /// Its addresses.
    addresses: Vec<ScannedAddress>,
    /// Its latest 20 transactions, the newest first.
    transactions: Vec<TransactionSummary>,
    /// Whether there are older ones; `/v1/wallet/statement` lists all confirmed ones.
    has_more_transactions: bool,
    /// Where the scan stopped.
    scan: ScanReport,
}

/// An address of a wallet.
#[derive(Serialize, ToSchema)]
pub(crate) struct ScannedAddress {
    /// The descriptor of its branch.
    branch: String,
    /// Its index on the branch.
    index: u32,
    /// Null for a script without an address.
    address: Option<String>,
    /// The number of its confirmed and unconfirmed transactions.
    tx_count: i64,
    /// The confirmed balance.
    confirmed_sat: i64,
    /// What the mempool adds to it; may be negative.
    unconfirmed_sat: i64,
}

impl ScannedAddress {
    fn new(found: &WalletAddress) -> Self {
        Self {
            branch: found.branch.clone(),
            index: found.index,
            address: address_of(found.script.as_bytes()),
            tx_count: found.sums.chain.tx_count + found.sums.mempool.tx_count,
            confirmed_sat: found.sums.confirmed_sat(),
            unconfirmed_sat: found.sums.pending_sat(),
        }
    }
}

pub(super) fn invalid(reason: String) -> ApiError {
    ApiError::bad_request(reason).with("field", "q")
}

/// Scan a descriptor or extended public key
///
/// Each branch is scanned until `gap_limit` addresses in a row are unused. A request derives at most 100,000 keys; check
/// `scan.is_complete`.
#[utoipa::path(
    get,
    path = "/v1/wallet",
    operation_id = "scanWallet",
    tag = "synod",
    params(WalletQuery),
    responses((status = 200, description = "The wallet.", body = ScannedWallet)),
)]
pub(crate) async fn show(
    State(explorer): State<Views>,
    Query(query): Query<WalletQuery>,
) -> Result<Json<ScannedWallet>, ApiError> {
    let mut scanned = scan(&explorer, &query.q, query.gap_limit, &ENGLISH)
        .await
        .map_err(read_error)?
        .map_err(invalid)?;
    let sums = WalletSummary::read(&explorer, &mut scanned)
        .await
        .map_err(read_error)?;
    let transactions = sums
        .summaries(&explorer, &mut scanned)
        .await
        .map_err(read_error)?;
    Ok(Json(ScannedWallet {
        confirmed_sat: sums.confirmed_sat,
        immature_sat: sums.immature_sat(),
        immature_coins: sums.immature,
        unconfirmed_sat: sums.unconfirmed_sat,
        received_sat: sums.received_sat,
        addresses: scanned
            .wallet
            .addresses
            .iter()
            .map(ScannedAddress::new)
            .collect(),
        transactions,
        has_more_transactions: sums.has_more,
        scan: scanned.wallet.report,
    }))
}
