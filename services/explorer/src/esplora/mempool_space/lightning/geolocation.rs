//! Geolocation of Lightning nodes. Private addresses have none, so all responses are empty.

use std::collections::BTreeMap;

use axum::extract::Path;
use serde::Serialize;
use serde_json::json;
use utoipa::ToSchema;

use super::check_key;
use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};

/// The location of a node; all fields are null.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = LightningPlace)]
pub(super) struct PlaceBody {
    /// Its autonomous system number.
    as_number: Option<u32>,
    /// Its provider.
    as_organization: Option<String>,
    /// The longitude.
    longitude: Option<f64>,
    /// The latitude.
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
/// Always empty: private addresses have no geolocation.
#[utoipa::path(
    get,
    path = "/lightning/nodes/countries",
    operation_id = "listLightningCountries",
    tag = "lightning",
    responses((status = 200, description = "An empty list.", body = Vec<Object>)),
)]
pub(super) async fn countries() -> HandlerResult {
    Reply::empty_list()
}

/// List the Lightning nodes of a country
///
/// Always empty: private addresses have no geolocation.
#[utoipa::path(
    get,
    path = "/lightning/nodes/country/{country}",
    operation_id = "listLightningNodesInCountry",
    tag = "lightning",
    params(("country" = String, Path, description = "The two-letter country code.", example = "ch")),
    responses((status = 200, description = "`country` is null, `nodes` an empty list.", body = Object)),
)]
pub(super) async fn in_country() -> HandlerResult {
    let body = json!({ "country": null, "nodes": [] });
    Reply::json(&body, CachePolicy::Revalidate)
}

/// List the Lightning nodes of a provider
///
/// Always empty: private addresses have no ISP.
#[utoipa::path(
    get,
    path = "/lightning/nodes/isp/{isp}",
    operation_id = "listLightningNodesAtProvider",
    tag = "lightning",
    params(("isp" = String, Path, description = "The autonomous system number.", example = "64512")),
    responses((status = 200, description = "`isp` is null, `nodes` an empty list.", body = Object)),
)]
pub(super) async fn at_provider() -> HandlerResult {
    let body = json!({ "isp": null, "nodes": [] });
    Reply::json(&body, CachePolicy::Revalidate)
}

/// List geolocated channels
///
/// Always empty: private addresses have no geolocation.
#[utoipa::path(
    get,
    path = "/lightning/channels-geo",
    operation_id = "listChannelsOnMap",
    tag = "lightning",
    responses((status = 200, description = "An empty list.", body = Vec<Vec<Value>>)),
)]
pub(super) async fn on_map() -> HandlerResult {
    Reply::empty_list()
}

/// List the geolocated channels of a node
///
/// Always empty: private addresses have no geolocation.
#[utoipa::path(
    get,
    path = "/lightning/channels-geo/{public_key}",
    operation_id = "listNodeChannelsOnMap",
    tag = "lightning",
    params(("public_key" = String, Path, description = "The node's key in hex.")),
    responses((status = 200, description = "An empty list.", body = Vec<Vec<Value>>)),
)]
pub(super) async fn of_node_on_map(Path(key): Path<String>) -> HandlerResult {
    check_key(&key)?;
    Reply::empty_list()
}
