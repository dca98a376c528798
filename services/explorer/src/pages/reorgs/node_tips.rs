//! The chain tip of each node.

use axum::extract::State;
use axum::response::Response;
use synod_explorer_index::text;

use crate::pages::frame::failure::page_or_error;
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::Visit;
use crate::pages::frame::table::{download, name, optional, plain, untrusted};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::network::tips::{Standing, tips};
use crate::views::network::topology::SeenNode;

/// A node with its tip.
pub(crate) struct TipRow {
    pub(crate) node: String,
    pub(crate) height: String,
    pub(crate) tip: Html,
    pub(crate) state: Html,
}

/// `GET /tips.csv`: the tip of each node; none where it is unreachable.
pub(crate) async fn table(State(explorer): State<Views>, visit: Visit) -> Response {
    let outcome = tips(&explorer).await.map(|nodes| {
        download(
            "tips",
            &nodes,
            &[
                ("node", &|row| name(row.url.as_ref())),
                ("height", &|row| optional(row.height)),
                ("block", &|row| optional(row.hash)),
                ("name", &|row| untrusted(&row.name)),
                ("state", &|row| plain(state_code(row.standing))),
            ],
        )
    });
    page_or_error(&explorer, &visit, outcome)
}

fn state_code(standing: Option<Standing>) -> &'static str {
    match standing {
        Some(Standing::Behind(0)) => "in_sync",
        Some(Standing::Behind(_)) => "behind",
        Some(Standing::Ahead) => "ahead",
        Some(Standing::OtherBranch) => "other_branch",
        None => "unreachable",
    }
}

impl TipRow {
    pub(crate) fn of(node: &SeenNode, t: &Texts) -> Self {
        let (class, words) = node
            .standing
            .map_or(("stale", t.unreachable.to_owned()), |it| {
                describe(it, t.tip, t)
            });
        Self {
            node: node.name.clone(),
            height: height(node),
            tip: tip(node),
            state: html::badge(class, &words),
        }
    }
}

pub(crate) fn height(node: &SeenNode) -> String {
    node.height
        .map_or_else(|| "–".to_owned(), |it| text::grouped(it.into()))
}

/// The hash of a node's tip, linked if the explorer has that block.
pub(crate) fn tip(node: &SeenNode) -> Html {
    match node.hash.map(|hash| hash.to_string()) {
        Some(hash) if node.has_known_tip => html::link("block", &hash),
        Some(hash) => html::short(&hash),
        None => Html::default(),
    }
}

/// Returns the class and the words of a badge.
pub(crate) fn describe(standing: Standing, same_tip: &str, t: &Texts) -> (&'static str, String) {
    match standing {
        Standing::Behind(0) => ("ok", same_tip.to_owned()),
        Standing::Behind(blocks) => ("pending", format!("{} {blocks}", t.blocks_behind)),
        Standing::Ahead => ("pending", t.ahead.to_owned()),
        Standing::OtherBranch => ("stale", t.other_branch.to_owned()),
    }
}
