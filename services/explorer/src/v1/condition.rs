//! `GET /v1/network/condition`.

use axum::extract::State;
use serde::Serialize;
use synod_service::Json;
use utoipa::ToSchema;

use crate::state::consensus_health::{ConsensusHealth, Halt};
use crate::texts::ENGLISH;
use crate::views::Views;
use crate::views::network::condition::Condition;

/// The state of consensus that the header of every page shows.
#[derive(Serialize, ToSchema)]
pub(crate) struct NetworkCondition {
    /// `running`, `idle`, `halted`, `finality_delayed`, `conflicting_finality`, `abandoned`, `sync_stopped`, `isolated`,
    /// `warning`, `syncing` or `unknown`.
    state: &'static str,
    /// When halted: `no_miner`, `no_validator`, `no_node`, `no_quorum` or `block_overdue`. When syncing: `indexing`. When
    /// unknown: `node_unreachable` or `node_pruned`. With a warning: `setting_mismatch`, if that is one. Otherwise null.
    cause: Option<&'static str>,
    /// The banner of the pages, in English; null if they show none.
    detail: Option<String>,
    /// Whether no block is to be expected: halted, in conflict, abandoned, or with sync stopped.
    is_halted: bool,
    /// Whether the nodes of `synod up` are partitioned. The state is then that of the followed node's side.
    is_partitioned: bool,
}

fn halt_code(halt: Halt) -> &'static str {
    match halt {
        Halt::Miners | Halt::NoMiner => "no_miner",
        Halt::Validators | Halt::NoValidator => "no_validator",
        Halt::NoNode => "no_node",
        Halt::NoQuorum { .. } => "no_quorum",
        Halt::Members | Halt::Overdue => "block_overdue",
    }
}

/// Get the network's condition
///
/// Whether blocks arrive and become final, and if not, why. It is sampled every second, and also served while the node is unreachable.
#[utoipa::path(
    get, path = "/v1/network/condition", operation_id = "getNetworkCondition", tag = "synod",
    responses((status = 200, description = "The condition.", body = NetworkCondition)),
)]
pub(crate) async fn show(State(explorer): State<Views>) -> Json<NetworkCondition> {
    let status = Condition::of(&explorer, &ENGLISH);
    let (state, cause) = match status.health {
        ConsensusHealth::Unknown => ("unknown", None),
        ConsensusHealth::NodeUnreachable => ("unknown", Some("node_unreachable")),
        ConsensusHealth::NodePruned => ("unknown", Some("node_pruned")),
        ConsensusHealth::Indexing => ("syncing", Some("indexing")),
        ConsensusHealth::Syncing => ("syncing", None),
        ConsensusHealth::Running => ("running", None),
        ConsensusHealth::Idle => ("idle", None),
        ConsensusHealth::Warning => ("warning", None),
        ConsensusHealth::SettingsDiffer => ("warning", Some("setting_mismatch")),
        ConsensusHealth::Isolated => ("isolated", None),
        ConsensusHealth::FinalityLag => ("finality_delayed", None),
        ConsensusHealth::Halted(halt) => ("halted", Some(halt_code(halt))),
        ConsensusHealth::NeedsCheckpoint => ("sync_stopped", None),
        ConsensusHealth::Abandoned => ("abandoned", None),
        ConsensusHealth::Conflict => ("conflicting_finality", None),
    };
    Json(NetworkCondition {
        state,
        cause,
        detail: status.whole_notice(&ENGLISH),
        is_halted: status.health.is_halted(),
        is_partitioned: status.is_partitioned,
    })
}
