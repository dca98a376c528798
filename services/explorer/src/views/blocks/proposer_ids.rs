//! Who has proposed or mined a block.

use std::collections::BTreeMap;

use synod_explorer_index::names::Names;
use synod_explorer_index::reward::CoinbaseLayout;
use synod_primitives::Transaction;
use synod_seal::{Mode, Seal, find_seal};
use tokio::time::timeout;

use crate::state::Explorer;
use crate::state::consensus_health::NODE_TIMEOUT;
use crate::views::members;
use crate::views::scripts::address_of;
use crate::views::stake::roster::fetch_validator_roster;

/// The validators or members of a page by their ids, with their names.
pub(crate) type Roster = BTreeMap<String, Option<String>>;

/// The id of a seal's signer in a [`Roster`]: a member's key, or a validator's delegate hash.
pub(crate) fn signer_id(seal: &Seal) -> String {
    if seal.mode.has_members() {
        seal.key.to_string()
    } else {
        seal.key.delegate_hash().to_string()
    }
}

/// As on `/miners`, a miner is identified by the largest output of its reward.
pub(crate) fn miner_id(coinbase: &Transaction, layout: &CoinbaseLayout) -> Option<String> {
    address_of(layout.reward(coinbase).payee()?.script_pubkey.as_bytes())
}

/// Returns the id of a block's proposer or miner. Bootstrap blocks have none.
pub(crate) fn proposer_id(
    explorer: &Explorer,
    coinbase: &Transaction,
    layout: &CoinbaseLayout,
) -> Option<String> {
    if explorer
        .follower
        .network()
        .is_none_or(|network| !network.is_sealed)
    {
        return miner_id(coinbase, layout);
    }
    let seal = find_seal(coinbase).ok()?;
    (seal.mode != Mode::Bootstrap).then(|| signer_id(&seal))
}

/// Returns a proposer's name on the roster, or else its label.
pub(crate) fn proposer_name(id: &str, roster: &Roster, names: &Names) -> Option<String> {
    roster.get(id).cloned().flatten().or_else(|| names.of(id))
}

/// Fetches the current validators or members; `None` under proof of work, or if the node does not respond.
pub(crate) async fn fetch_roster(explorer: &Explorer) -> Option<Roster> {
    let network = explorer.follower.network()?;
    if network.has_validators() {
        timeout(NODE_TIMEOUT, fetch_validator_roster(explorer))
            .await
            .ok()?
            .ok()
    } else if network.has_members() {
        let status = timeout(NODE_TIMEOUT, explorer.node.members())
            .await
            .ok()?
            .ok()?;
        Some(members::roster(&status, &explorer.names))
    } else {
        None
    }
}
