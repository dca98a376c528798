//! `GET /api/v1/lightning/statistics/…`: the whole network, now and day by day.

use axum::extract::Path;
use serde::Serialize;
use synod_explorer_index::lightning::{DAY, Network, NetworkType, Sums, mean_and_median};
use synod_explorer_index::text::iso_time;
use utoipa::ToSchema;

use super::Announced;
use crate::esplora::mempool_space::statistics::period;
use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::refusal::Refusal;

/// Open channels and their nodes.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningCounts)]
pub(super) struct CountsBody {
    /// Channels.
    channel_count: u64,
    /// Nodes with a channel.
    node_count: usize,
    /// The total capacity in satoshis.
    total_capacity: i64,
    /// Nodes that are reached by Tor or I2P alone.
    tor_nodes: usize,
    /// Nodes that are reached by IP addresses or names alone.
    clearnet_nodes: usize,
    /// Nodes that are reached in both ways.
    clearnet_tor_nodes: usize,
    /// Nodes that announce no address.
    unannounced_nodes: usize,
}

/// The network at one time.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningState)]
pub(super) struct StateBody {
    /// The number of the day since 1970.
    id: i64,
    /// The time, as `2026-11-21T10:00:00Z`.
    added: String,
    #[serde(flatten)]
    counts: CountsBody,
    /// The mean channel capacity in satoshis.
    avg_capacity: i64,
    /// Its median.
    med_capacity: i64,
    /// The mean proportional fee in parts per million.
    avg_fee_rate: i64,
    /// Their median.
    med_fee_rate: i64,
    /// The mean base fee in millisatoshis.
    avg_base_fee_mtokens: i64,
    /// Their median.
    med_base_fee_mtokens: i64,
}

/// The network now and before.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningLatest)]
pub(super) struct LatestBody {
    /// At the last block.
    latest: StateBody,
    /// A week before it, with the fees and addresses that are announced now.
    previous: StateBody,
}

/// The network at the end of a day.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningDay)]
pub(super) struct DayBody {
    /// When the day begins, in Unix seconds.
    added: i64,
    #[serde(flatten)]
    counts: CountsBody,
}

impl CountsBody {
    fn of(sums: &Sums) -> Self {
        Self {
            channel_count: sums.open.channels,
            node_count: sums.nodes(),
            total_capacity: sums.open.capacity_sat,
            tor_nodes: sums.nodes_by(NetworkType::Hidden),
            clearnet_nodes: sums.nodes_by(NetworkType::Clear),
            clearnet_tor_nodes: sums.nodes_by(NetworkType::Both),
            unannounced_nodes: sums.nodes_by(NetworkType::Unknown),
        }
    }
}

impl StateBody {
    fn at(network: &Network, time: i64) -> Self {
        let capacities = network.open_at(time).map(|it| it.funding.capacity_sat);
        let policies = || network.open_at(time).flat_map(|it| it.policies).flatten();
        let (avg_capacity, med_capacity) = mean_and_median(capacities);
        let (avg_fee_rate, med_fee_rate) = mean_and_median(policies().map(|it| it.fee_ppm.into()));
        let (avg_base_fee_mtokens, med_base_fee_mtokens) =
            mean_and_median(policies().map(|it| it.fee_base_msat.into()));
        Self {
            id: time / DAY,
            added: iso_time(time),
            counts: CountsBody::of(&network.sums_at(time)),
            avg_capacity,
            med_capacity,
            avg_fee_rate,
            med_fee_rate,
            avg_base_fee_mtokens,
            med_base_fee_mtokens,
        }
    }
}

/// Get Lightning network statistics
///
/// All routes under `/api/v1/lightning` show the announced channels that the `--lightning` node knows and whose funding
/// transaction is confirmed; without that option there are none. They respond with 503 while that node is unreachable.
#[utoipa::path(
    get,
    path = "/lightning/statistics/latest",
    operation_id = "getLightningSums",
    tag = "lightning",
    responses((status = 200, description = "The statistics now and a week earlier.", body = LatestBody)),
)]
pub(super) async fn latest(Announced(network): Announced) -> HandlerResult {
    let body = LatestBody {
        latest: StateBody::at(&network, network.time),
        previous: StateBody::at(&network, network.time - 7 * DAY),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}

/// List Lightning network statistics by day
///
/// From the day of the last block back, as far as there were channels.
#[utoipa::path(
    get,
    path = "/lightning/statistics/{interval}",
    operation_id = "listLightningDays",
    tag = "lightning",
    params(("interval" = String, Path, description = "`24h`, `3d`, `1w`, `1m`, `3m`, `6m`, `1y`, `2y`, `3y`, `4y` or `all`.", pattern = "^(24h|3d|1w|1m|3m|6m|1y|2y|3y|4y|all)$", example = "1w")),
    responses((status = 200, description = "The statistics at the end of each day.", body = Vec<DayBody>)),
)]
pub(super) async fn history(
    Path(interval): Path<String>,
    Announced(network): Announced,
) -> HandlerResult {
    let (since, _) =
        period(&interval, network.time).ok_or_else(|| Refusal::bad("Invalid interval"))?;
    let first = network.members.iter().map(|it| it.first_seen).min();
    let days = network.days_since(since.max(first.unwrap_or(i64::MAX)));
    let bodies = days.map(|(added, end)| DayBody {
        added,
        counts: CountsBody::of(&network.sums_at(end)),
    });
    let bodies: Vec<_> = bodies.collect();
    let has_older = bodies.last().is_some_and(|day| Some(day.added) > first);
    Reply::capped(&bodies, interval == "all" && has_older)
}
