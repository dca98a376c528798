//! Keeps the keys that may be peers equal to the current members and the listed followers (ADR 48).

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use synod_engine::MemberOverview;
use synod_gossip::member::{Access, Admission};
use synod_gossip::{MemberId, Members};
use synod_seal::ApprovedChange;
use tokio::time::timeout;

use crate::config::NodeConfig;
use crate::http::members::history::decided_changes;
use crate::peers::admission::{CLOSING_FILE, member_keys};
use crate::peers::followers::FollowersFile;
use crate::peers::member_key::listed_keys;
use crate::state::AppState;

/// The time between two updates.
const INTERVAL: Duration = Duration::from_millis(500);

/// Updates the admitted keys until shutdown, on a network with members.
pub(super) async fn run(config: NodeConfig, state: AppState) {
    let has_members = state.spec.consensus.engine.kind().has_members;
    let Some(members) = state.peers.members().filter(|_| has_members) else {
        return;
    };
    let mut keys = Keys {
        // A node with a malformed key has not started.
        configured: listed_keys(&config, &state.spec).unwrap_or_default(),
        file: FollowersFile::new(&config.data),
        ever_members: BTreeSet::new(),
        scanned_changes: None,
        ignored: BTreeSet::new(),
    };
    let mut previous = BTreeSet::new();
    loop {
        let overview = match state.chain.members() {
            Some(shared) => Some(shared),
            None => crate::http::members::overview(&state)
                .await
                .ok()
                .map(Into::into),
        };
        if let Some(overview) = overview {
            let followers = keys.followers(&state, &overview).await;
            let current = &followers | &member_keys(&overview);
            if let Some(changes) = keys.scanned_changes {
                members.set_followers(changes, followers);
            }
            let mut admission =
                assess(&state, members, &overview, config.data.join(CLOSING_FILE)).await;
            // A removed member stays for one more interval, so that it gets the block that removes it. It is cleared for no later one.
            admission.keys = &current | &previous;
            state.peers.set_admission(&admission);
            previous = current;
        }
        if timeout(INTERVAL, state.shutdown.stopping()).await.is_ok() {
            return;
        }
    }
}

/// Returns what follows from the connections with members, and ends [`Access::Closing`] once all of them sign.
async fn assess(
    state: &AppState,
    members: &Members,
    overview: &MemberOverview,
    closing_file: PathBuf,
) -> Admission {
    let connections = state.peers.registry().connections();
    let signing = connections.iter().filter_map(|it| it.member);
    let signing: BTreeSet<MemberId> = signing.chain([members.id()]).collect();
    let keys = member_keys(overview);
    let reached = keys.intersection(&signing).count();
    let mut access = members.access();
    // No quorum depends on a follower.
    if access == Access::Closing && (reached == keys.len() || !keys.contains(&members.id())) {
        access = Access::Closed;
        tracing::info!("the node is closed: it no longer dials peers that do not sign");
        let removed = tokio::task::spawn_blocking(move || std::fs::remove_file(closing_file));
        if let Ok(Err(error)) = removed.await {
            tracing::error!(%error, "cannot delete the file `{CLOSING_FILE}` of the data directory");
        }
    }
    Admission {
        access,
        keys,
        lacks_quorum: reached < overview.quorum as usize,
    }
}

/// The sources of the admitted keys.
struct Keys {
    /// The keys of `--member` and of the chain spec's `members`.
    configured: BTreeSet<MemberId>,
    file: FollowersFile,
    /// The keys that are or were members, as far as that is known.
    ever_members: BTreeSet<MemberId>,
    /// The number of membership changes at the last complete scan of them.
    scanned_changes: Option<u32>,
    /// The listed keys of former members that were logged.
    ignored: BTreeSet<MemberId>,
}

impl Keys {
    /// Returns the listed keys that have never been members.
    ///
    /// Security: a member is listed before it joins. That entry must not outlast the vote that removes it.
    async fn followers(
        &mut self,
        state: &AppState,
        overview: &MemberOverview,
    ) -> BTreeSet<MemberId> {
        let members = member_keys(overview);
        self.ever_members.extend(&members);
        let listed = self.file.read().await | &self.configured;
        let followers = &listed - &members;
        if !followers.is_empty() && self.scanned_changes != Some(overview.changes) {
            self.scan(state, overview).await;
        }
        if self.scanned_changes.is_none() {
            return BTreeSet::new();
        }
        let former = &followers & &self.ever_members;
        for key in former.difference(&self.ignored) {
            tracing::info!(%key, "a listed key is refused as a former member's; a follower needs a new key");
        }
        self.ignored = former;
        &followers - &self.ignored
    }

    /// Reads who has been a member. A long scan continues at the next update, so that it delays no member.
    async fn scan(&mut self, state: &AppState, overview: &MemberOverview) {
        let Ok(Ok(changes)) = timeout(INTERVAL, decided_changes(state)).await else {
            return;
        };
        let decided = changes
            .iter()
            .filter(|it| it.height <= overview.at.height.0);
        let decided = decided.filter_map(|it| ApprovedChange::decode(&it.approved.0).ok());
        let joined = decided.filter_map(|it| Some(it.change.joins?.0));
        let recoveries = state.spec.recoveries.iter();
        let recovered = recoveries.filter(|it| it.height <= overview.at.height);
        let founders = state.spec.consensus.engine.settings().founding_members();
        let named = recovered.flat_map(|it| &it.members).chain(founders);
        self.ever_members
            .extend(named.copied().chain(joined).map(MemberId));
        self.scanned_changes = Some(overview.changes);
    }
}
