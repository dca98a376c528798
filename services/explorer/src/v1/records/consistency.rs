//! Selects the state that a read with a `consistency` comes from.

use std::time::Duration;

use synod_api::ClientError;
use synod_api::records::Consistency;
use synod_explorer_index::explore::{OpenStore, ReadPoint};
use synod_service::ApiError;
use tokio::time::Instant;

use super::{failed, open};
use crate::views::Views;
use crate::views::records::{Records, committed_block, default_consistency, wait_for};

/// How long a linearizable read waits for the index to reach the committed block.
const INDEX_TIMEOUT: Duration = Duration::from_secs(10);

synod_service::problems! {
    /// Why nothing is final.
    FinalityProblem {
        /// Blocks of this network never become final
        Never = 409 => "engine-without-finality",
    }

    /// Why there is no linearizable read.
    BarrierProblem {
        /// `linearizable` needs the engine bft, raft or paxos, and a node that is a member
        Unsupported = 409 => "linearizable-unsupported",
        /// The explorer's node cannot reach a quorum of members
        NoQuorum = 503 => "no-quorum",
    }
}

/// Opens a store in a snapshot that has the requested consistency.
pub(super) async fn open_store(
    explorer: &Views,
    name: &str,
    consistency: Option<Consistency>,
) -> Result<(Records, OpenStore), ApiError> {
    let consistency = consistency.unwrap_or_else(|| default_consistency(explorer));
    let (mut snapshot, committed) = match consistency {
        Consistency::Linearizable => committed(explorer)
            .await
            .map(|(it, height)| (it, Some(height)))?,
        _ => (Records::current(explorer).await.map_err(failed)?, None),
    };
    let point = match consistency {
        Consistency::Latest => ReadPoint::Latest,
        Consistency::Confirmed => ReadPoint::Height(snapshot.tip().height),
        Consistency::Final | Consistency::Linearizable => {
            let Some(height) = snapshot.final_height().max(committed) else {
                check_finality(explorer)?;
                return Err(ApiError::unavailable("The index has no final block yet."));
            };
            ReadPoint::Height(height)
        }
    };
    let store = open(&mut snapshot, name, point).await?;
    Ok((snapshot, store))
}

/// Refuses to read or wait for final state under proof of work.
pub(super) fn check_finality(explorer: &Views) -> Result<(), ApiError> {
    if explorer.network().is_none_or(|it| it.is_sealed) {
        return Ok(());
    }
    let error = FinalityProblem::Never.error("Under proof of work no block is ever final.");
    Err(error.with_hint("Use `confirmed`."))
}

/// Takes a snapshot with all blocks that the network had committed before this call; returns the height of the last.
async fn committed(explorer: &Views) -> Result<(Records, u32), ApiError> {
    let block = committed_block(explorer).await;
    let block = block.map_err(|error| barrier_error(&error))?;
    let deadline = Instant::now() + INDEX_TIMEOUT;
    let mut other_branch = None;
    while wait_for(explorer, None, deadline, |view| {
        view.tip != other_branch && view.tip.is_some_and(|it| it.height >= block.height)
    })
    .await
    {
        let mut snapshot = Records::indexed(explorer).await.map_err(failed)?;
        if snapshot.has_block(block).await.map_err(failed)? {
            return Ok((snapshot, block.height));
        }
        other_branch = Some(snapshot.tip());
    }
    let detail = format!(
        "The index has not reached the committed block {}.",
        block.height
    );
    Err(ApiError::unavailable(detail))
}

fn barrier_error(error: &ClientError) -> ApiError {
    let ClientError::Problem(problem) = error else {
        return ApiError::unavailable("The node is unreachable.");
    };
    let detail = format!(
        "The explorer's node cannot confirm what is committed. {}",
        problem.detail
    );
    match (problem.status, problem.code.as_str()) {
        (404 | 409, _) => BarrierProblem::Unsupported.error(detail).with_hint(
            "A linearizable read needs bft, raft or paxos, and an explorer whose node is a member of release 0.3.0 or later.",
        ),
        (_, "no-quorum") => BarrierProblem::NoQuorum
            .error(detail)
            .with_hint("Try again, or accept a stale value with `consistency=final`."),
        _ => ApiError::unavailable(detail),
    }
}
