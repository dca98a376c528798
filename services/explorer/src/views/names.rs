//! Checks the names that visitors give, and keeps those that validators have registered up to date.

use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared};
use synod_explorer_index::store::{NamedRef, Tip};
use synod_primitives::hex;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};

use super::Views;
use super::filter::ScriptId;
use super::stake::all_validators;
use super::transactions::has_stake;
use crate::state::consensus_health::NODE_TIMEOUT;

/// The last reading of the registered names. Only a block changes them.
pub(super) type NamesAge = Arc<Mutex<Option<Reading>>>;

/// One reading. It is a task of its own, so it ends even if a slow node has made all requests go on without it.
#[derive(Clone)]
pub(super) struct Reading {
    tip: Option<Tip>,
    /// No request waits for it after this.
    deadline: Instant,
    has_succeeded: Shared<BoxFuture<'static, bool>>,
}

pub(super) async fn refresh(explorer: &Views) {
    if !has_stake(explorer) || !explorer.state.follower.is_connected() {
        return;
    }
    // The first reading may be that of an earlier block.
    for _ in 0..2 {
        let tip = explorer.state.snapshots.pool().tip;
        let reading = current_reading(explorer, tip).await;
        let ended = timeout_at(reading.deadline, reading.has_succeeded).await;
        if ended.is_err() || reading.tip == tip {
            return;
        }
    }
}

/// Returns the reading that runs, or that has succeeded at this tip. Otherwise it begins one.
async fn current_reading(explorer: &Views, tip: Option<Tip>) -> Reading {
    let mut last = explorer.names_age.lock().await;
    last.take_if(|it| {
        let ended = it.has_succeeded.clone().now_or_never();
        ended.is_some_and(|has_succeeded| !has_succeeded || it.tip != tip)
    });
    let reading = last.get_or_insert_with(|| {
        let explorer = explorer.clone();
        let task = tokio::spawn(async move { all_validators(&explorer).await.is_ok() });
        Reading {
            tip,
            deadline: Instant::now() + NODE_TIMEOUT,
            has_succeeded: task.map(|it| it.unwrap_or(false)).boxed().shared(),
        }
    });
    reading.clone()
}

/// Returns whether a name is for something of its kind. An empty name removes one, whatever it was given to.
pub(crate) fn has_valid_subject(name: &NamedRef) -> bool {
    let bytes = hex::decode(name.reference.as_str()).map(|it| it.len());
    match name.kind.as_str() {
        _ if name.name.is_empty() => true,
        "addr" => ScriptId::try_from(name.reference.clone()).is_ok(),
        "tx" => matches!(bytes, Ok(32)),
        // The hash of a key, a member's key, or a public key.
        _ => matches!(bytes, Ok(20 | 32 | 33 | 65)),
    }
}
