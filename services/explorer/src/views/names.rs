//! Checks the names that visitors give, and keeps those that validators have registered up to date.

use std::sync::Arc;

use synod_explorer_index::store::{NamedRef, Tip};
use synod_primitives::hex;
use tokio::sync::Mutex;
use tokio::time::timeout;

use super::Views;
use super::filter::ScriptId;
use super::stake::all_validators;
use super::transactions::has_stake;
use crate::state::consensus_health::NODE_TIMEOUT;

/// The tip at which the registered names were read. Only a block changes them.
pub(super) type NamesAge = Arc<Mutex<Option<Tip>>>;

pub(super) async fn refresh(explorer: &Views) {
    if !has_stake(explorer) || !explorer.state.follower.is_connected() {
        return;
    }
    let mut read_at = explorer.names_age.lock().await;
    let tip = explorer.state.snapshots.pool().tip;
    // After a timeout the old names stay, so that a node that hangs delays only one request.
    if *read_at != tip
        && !matches!(
            timeout(NODE_TIMEOUT, Box::pin(all_validators(explorer))).await,
            Ok(Err(_))
        )
    {
        *read_at = tip;
    }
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
