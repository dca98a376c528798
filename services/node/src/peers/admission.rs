//! Whom a node admits as peers when it starts (ADR 48). `tasks::admit_peers` keeps that up to date, and
//! [`MembershipFeed`] which blocks they may get.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::{Context, Result};
use synod_api::hex::NodeIdHex;
use synod_chainspec::ChainSpec;
use synod_engine::{MemberOverview, Millis};
use synod_gossip::member::{Access, Admission, Membership};
use synod_gossip::{MemberId, Members};
use synod_node_core::Node;
use synod_primitives::Height;
use synod_service::atomic_file::{self, Mode};

use super::member_key::{find_member_key, listed_keys, load_members, own_member_key};
use crate::app::peer_sessions::random;
use crate::clock;
use crate::config::NodeConfig;
use crate::tools::network;

/// The empty file that a data directory has during [`Access::Closing`].
pub(crate) const CLOSING_FILE: &str = "closing";

/// Returns whether this start closes a node that was open. The database must still have its former spec.
pub(crate) async fn begins_closing(config: &NodeConfig, spec: &ChainSpec) -> bool {
    if !spec.is_closed() || !config.member.is_empty() || !spec.members.is_empty() {
        return false;
    }
    let stored = network::of_directory(&config.data).await;
    matches!(stored, Ok(Some(stored)) if !stored.is_closed())
}

/// Returns this node's key with the keys that it admits; `None` for an open node without a key. A closed node
/// generates its key.
///
/// # Errors
/// A listed key is malformed, this node's key is unusable, or the data directory cannot be written.
pub(crate) fn open_members(
    config: &NodeConfig,
    spec: &ChainSpec,
    node: &Node,
    begins_closing: bool,
) -> Result<Option<Members>> {
    let run = NodeIdHex::from_bytes(random()?);
    let Some(overview) = node.chain().engine().members(Millis(clock::now_ms())) else {
        return load_members(config, spec, run);
    };
    let closing = config.data.join(CLOSING_FILE);
    if begins_closing {
        atomic_file::replace(&closing, &[], Mode::Private)
            .with_context(|| format!("writing {}", closing.display()))?;
    }
    let access = if !listed_keys(config, spec)?.is_empty() {
        Access::Closed
    } else if !spec.is_closed() {
        Access::Open
    } else if closing.exists() {
        Access::Closing
    } else {
        Access::Closed
    };
    let key = match access {
        Access::Open => find_member_key(&config.data)?,
        Access::Closing | Access::Closed => Some(own_member_key(&config.data)?),
    };
    let admission = Admission {
        access,
        keys: member_keys(&overview),
        lacks_quorum: true,
    };
    Ok(key.map(|key| Members::with_admission(key, spec.chain_id().0, run, admission)))
}

/// Passes the members at each new tip from the chain thread to the peer sessions.
pub(crate) struct MembershipFeed {
    members: Arc<Members>,
    /// The height after the tip that was passed on last.
    next: Option<Height>,
}

impl MembershipFeed {
    pub(crate) fn new(members: Arc<Members>) -> Self {
        Self {
            members,
            next: None,
        }
    }

    /// Catches up with the engine; returns the height of the next block, or `None` under an engine without members.
    pub(crate) fn follow(&mut self, node: &Node, now: Millis) -> Option<Height> {
        let engine = node.chain().engine();
        let next = engine.last_connected()?.height.next();
        if self.next != Some(next) {
            let overview = engine.members(now)?;
            self.members.set_membership(Membership {
                next,
                changes: overview.changes,
                keys: member_keys(&overview),
            });
            self.next = Some(next);
        }
        self.next
    }
}

/// Returns the keys of the members that decide the next block.
pub(crate) fn member_keys(overview: &MemberOverview) -> BTreeSet<MemberId> {
    let members = overview.members.iter();
    members.map(|it| MemberId(it.key.0)).collect()
}
