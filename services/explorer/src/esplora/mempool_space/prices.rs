//! `GET /api/v1/prices` and `/api/v1/historical-price`.
//!
//! Coins of a private chain have no price. The responses are those of mempool.space on test networks, which its clients
//! handle.

use std::collections::BTreeMap;

use axum::extract::Query;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::refusal::Refusal;
use crate::views::parse;

/// The currencies of mempool.space's responses.
const CURRENCIES: [&str; 7] = ["USD", "EUR", "GBP", "CAD", "CHF", "AUD", "JPY"];
/// The placeholder for an unknown price.
const UNKNOWN: i64 = -1;
/// The timestamp of the placeholder price, in Unix seconds: 19 July 2010.
const NO_PRICE_YET: i64 = 1_279_497_600;

/// What a coin is worth, by the names of currencies, and at which `time` in Unix seconds.
type Prices = BTreeMap<String, i64>;

fn prices_at(time: i64, currencies: &[&str], price: i64) -> Prices {
    let prices = currencies.iter().map(|name| ((*name).to_owned(), price));
    prices.chain([("time".to_owned(), time)]).collect()
}

/// Get the price of a coin
///
/// A private chain has no price: the time is 0 and each price is -1.
#[utoipa::path(
    get,
    path = "/prices",
    operation_id = "getPrices",
    tag = "mempool-v1",
    responses((status = 200, description = "The price in each currency.", body = BTreeMap<String, i64>)),
)]
pub(crate) async fn prices() -> HandlerResult {
    Reply::json(&prices_at(0, &CURRENCIES, UNKNOWN), CachePolicy::Revalidate)
}

/// Which price.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PriceQuery {
    /// A currency, such as `EUR`.
    #[param(pattern = "^[A-Z]{3}$")]
    currency: Option<String>,
    /// The timestamp in Unix seconds.
    #[param(value_type = Option<u32>)]
    timestamp: Option<String>,
}

/// Prices of a coin.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = PriceHistory)]
pub(crate) struct HistoryBody {
    /// The price in each currency, and its time in Unix seconds.
    prices: Vec<BTreeMap<String, i64>>,
    /// Exchange rates, by names such as `USDEUR`.
    exchange_rates: BTreeMap<String, i64>,
}

/// Get a historical price
///
/// A private chain has no price: each price is 0.
#[utoipa::path(
    get,
    path = "/historical-price",
    operation_id = "getHistoricalPrice",
    tag = "mempool-v1",
    params(PriceQuery),
    responses((status = 200, description = "The price.", body = HistoryBody)),
)]
pub(crate) async fn historical_price(Query(query): Query<PriceQuery>) -> HandlerResult {
    let currency = query.currency.as_deref().filter(|it| !it.is_empty());
    let is_currency = |it: &str| it.len() == 3 && it.bytes().all(|byte| byte.is_ascii_uppercase());
    if currency.is_some_and(|it| !is_currency(it)) {
        return Err(Refusal::bad("Invalid currency"));
    }
    if let Some(time) = query.timestamp.filter(|it| !it.is_empty()) {
        parse::number(&time)?;
    }
    let prices = match currency {
        Some(currency) => prices_at(NO_PRICE_YET, &["USD", currency], 0),
        None => prices_at(NO_PRICE_YET, &CURRENCIES, 0),
    };
    let rates = CURRENCIES[1..].iter().map(|name| (format!("USD{name}"), 0));
    let body = HistoryBody {
        prices: vec![prices],
        exchange_rates: rates.collect(),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}
