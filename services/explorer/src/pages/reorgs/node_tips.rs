//! The chain tip of each node.

use axum::extract::State;
use axum::response::Response;
use futures_util::future::join_all;
use synod_explorer_index::node::{Node, NodeChain};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::Tip;
use synod_explorer_index::text;
use tokio::time::timeout;

use crate::pages::frame::html::{self, Html};
use crate::pages::frame::table::{download, optional, untrusted};
use crate::state::Explorer;
use crate::state::consensus_health::NODE_TIMEOUT;
use crate::texts::Texts;

/// A node with its tip.
pub(crate) struct TipRow {
    pub(crate) node: String,
    pub(crate) height: String,
    pub(crate) tip: Html,
    pub(crate) state: Html,
}

/// Queries the explorer's own node and the other configured ones concurrently.
async fn ask_all(explorer: &Explorer) -> Vec<(&Node, Option<NodeChain>)> {
    let mut asked = Vec::new();
    let followed = explorer.node.url();
    let others = explorer
        .other_nodes
        .iter()
        .filter(|it| it.url() != followed);
    for node in [&explorer.node].into_iter().chain(others) {
        asked.push(async move { (node, node.chain_or_timeout().await) });
    }
    join_all(asked).await
}

/// `GET /tips.csv`: the tip of each node; none where it is unreachable.
pub(crate) async fn table(State(explorer): State<Explorer>) -> Response {
    download(
        "tips",
        &ask_all(&explorer).await,
        &[
            ("node", &|(node, _)| untrusted(&node.url())),
            ("height", &|(_, chain)| {
                optional(chain.as_ref().map(|chain| chain.tip.height))
            }),
            ("block", &|(_, chain)| {
                optional(chain.as_ref().map(|chain| chain.tip.hash))
            }),
        ],
    )
}

impl TipRow {
    /// Lists all nodes, by name under `synod up` and otherwise by URL.
    pub(crate) async fn list(explorer: &Explorer, snapshot: &mut Snapshot, t: &Texts) -> Vec<Self> {
        let mut rows = Vec::new();
        for (node, chain) in ask_all(explorer).await {
            rows.push(match chain {
                Some(chain) => Self::of(node, chain.tip, snapshot, t).await,
                None => Self {
                    node: node.url(),
                    height: "–".to_owned(),
                    tip: Html::default(),
                    state: html::badge("stale", t.unreachable),
                },
            });
        }
        if let Some(console) = &explorer.console
            && let Ok(Ok(listed)) = timeout(NODE_TIMEOUT, console.operator.control.nodes()).await
        {
            for row in &mut rows {
                if let Some(node) = listed.nodes.iter().find(|node| node.url == row.node) {
                    row.node.clone_from(&node.name);
                }
            }
        }
        rows
    }

    async fn of(node: &Node, tip: Tip, snapshot: &mut Snapshot, t: &Texts) -> Self {
        let (standing, link) = Standing::of(Some(node), tip, snapshot).await;
        let (class, words) = standing.describe(t.tip, t);
        Self {
            node: node.url(),
            height: text::grouped(u64::from(tip.height)),
            tip: link,
            state: html::badge(class, &words),
        }
    }
}

/// A node's tip relative to the explorer's chain.
#[derive(Clone, Copy)]
pub(crate) enum Standing {
    /// On the same chain, by this many blocks; 0 at the same tip.
    Behind(u32),
    Ahead,
    OtherBranch,
}

impl Standing {
    /// Also returns the tip's hash, linked if the explorer has that block. Without a node to query, any unknown block
    /// above the explorer's tip counts as ahead.
    pub(crate) async fn of(node: Option<&Node>, tip: Tip, snapshot: &mut Snapshot) -> (Self, Html) {
        let hash = tip.hash.to_string();
        if let Some(block) = snapshot.block(tip.hash).await.ok().flatten() {
            let standing = match block.stale {
                None => Self::Behind(snapshot.tip.height.saturating_sub(tip.height)),
                Some(_) => Self::OtherBranch,
            };
            return (standing, html::link("block", &hash));
        }
        let is_ahead = match node {
            Some(node) => node.has_block_or_timeout(snapshot.tip).await,
            None => tip.height > snapshot.tip.height,
        };
        let standing = if is_ahead {
            Self::Ahead
        } else {
            Self::OtherBranch
        };
        (standing, html::short(&hash))
    }

    /// Returns the class and the words of a badge.
    pub(crate) fn describe(self, same_tip: &str, t: &Texts) -> (&'static str, String) {
        match self {
            Self::Behind(0) => ("ok", same_tip.to_owned()),
            Self::Behind(blocks) => ("pending", format!("{} {blocks}", t.blocks_behind)),
            Self::Ahead => ("pending", t.ahead.to_owned()),
            Self::OtherBranch => ("stale", t.other_branch.to_owned()),
        }
    }
}
