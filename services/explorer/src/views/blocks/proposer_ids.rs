//! Who has proposed or mined a block.

use std::collections::BTreeSet;

use synod_explorer_index::reward::CoinbaseLayout;
use synod_primitives::Transaction;
use synod_seal::{Mode, Seal, find_seal};
use tokio::time::timeout;

use crate::state::consensus_health::NODE_TIMEOUT;
use crate::views::Views;
use crate::views::members;
use crate::views::scripts::address_of;
use crate::views::stake::roster::fetch_validator_roster;

/// The ids of the validators or members of a page.
pub(crate) type Roster = BTreeSet<String>;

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
    explorer: &Views,
    coinbase: &Transaction,
    layout: &CoinbaseLayout,
) -> Option<String> {
    if explorer.network().is_none_or(|network| !network.is_sealed) {
        return miner_id(coinbase, layout);
    }
    let seal = find_seal(coinbase).ok()?;
    (seal.mode != Mode::Bootstrap).then(|| signer_id(&seal))
}

/// Fetches the current validators or members; `None` under proof of work, or if the node does not respond.
pub(super) async fn fetch_roster(explorer: &Views) -> Option<Roster> {
    let network = explorer.network()?;
    if network.has_validators() {
        timeout(NODE_TIMEOUT, fetch_validator_roster(explorer))
            .await
            .ok()?
            .ok()
    } else if network.has_members() {
        let status = timeout(NODE_TIMEOUT, explorer.state.node.members())
            .await
            .ok()?
            .ok()?;
        Some(members::roster(&status))
    } else {
        None
    }
}
