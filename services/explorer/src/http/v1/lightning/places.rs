//! Where nodes stand. The addresses of a private network tell nothing of that, so all of it is empty.

use std::collections::BTreeMap;

use axum::extract::Path;
use serde::Serialize;
use serde_json::json;
use utoipa::ToSchema;

use super::check_key;
use crate::http::reply::{Answer, CachePolicy, Reply};

/// Where a node stands; each field is null.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = LightningPlace)]
pub(super) struct PlaceBody {
    /// The number of its provider's network.
    as_number: Option<u32>,
    /// Its provider.
    as_organization: Option<String>,
    /// Degrees east.
    longitude: Option<f64>,
    /// Degrees north.
    latitude: Option<f64>,
    /// The code of its country.
    iso_code: Option<String>,
    /// The names of its country by language.
    country: Option<BTreeMap<String, String>>,
    /// Those of its region.
    subdivision: Option<BTreeMap<String, String>>,
    /// Those of its city.
    city: Option<BTreeMap<String, String>>,
}

/// List the countries that have Lightning nodes
///
/// None: the addresses of a private network tell no place.
#[utoipa::path(
    get,
    path = "/lightning/nodes/countries",
    operation_id = "listLightningCountries",
    tag = "lightning",
    responses((status = 200, description = "An empty list.", body = Vec<Object>)),
)]
pub(super) async fn countries() -> Answer {
    Reply::empty_list()
}

/// List the Lightning nodes of a country
///
/// None: the addresses of a private network tell no place.
#[utoipa::path(
    get,
    path = "/lightning/nodes/country/{country}",
    operation_id = "listLightningNodesInCountry",
    tag = "lightning",
    params(("country" = String, Path, description = "The country's code of two letters.", example = "ch")),
    responses((status = 200, description = "`country` is null, `nodes` an empty list.", body = Object)),
)]
pub(super) async fn in_country() -> Answer {
    let body = json!({ "country": null, "nodes": [] });
    Reply::json(&body, CachePolicy::Revalidate)
}

/// List the Lightning nodes of a provider
///
/// None: the addresses of a private network tell no provider.
#[utoipa::path(
    get,
    path = "/lightning/nodes/isp/{isp}",
    operation_id = "listLightningNodesAtProvider",
    tag = "lightning",
    params(("isp" = String, Path, description = "The number of the provider's network.", example = "64512")),
    responses((status = 200, description = "`isp` is null, `nodes` an empty list.", body = Object)),
)]
pub(super) async fn at_provider() -> Answer {
    let body = json!({ "isp": null, "nodes": [] });
    Reply::json(&body, CachePolicy::Revalidate)
}

/// List the channels whose ends have a place on the map
///
/// None: the addresses of a private network tell no place.
#[utoipa::path(
    get,
    path = "/lightning/channels-geo",
    operation_id = "listChannelsOnMap",
    tag = "lightning",
    responses((status = 200, description = "An empty list.", body = Vec<Vec<Value>>)),
)]
pub(super) async fn on_map() -> Answer {
    Reply::empty_list()
}

/// List a node's channels that have a place on the map
///
/// None: the addresses of a private network tell no place.
#[utoipa::path(
    get,
    path = "/lightning/channels-geo/{public_key}",
    operation_id = "listNodeChannelsOnMap",
    tag = "lightning",
    params(("public_key" = String, Path, description = "The node's key in hex.")),
    responses((status = 200, description = "An empty list.", body = Vec<Vec<Value>>)),
)]
pub(super) async fn of_node_on_map(Path(key): Path<String>) -> Answer {
    check_key(&key)?;
    Reply::empty_list()
}
