//! The path from a transaction to the Merkle root in its block's header.

use askama::Template;
use synod_explorer_index::text;
use synod_primitives::{BlockHash, Txid, merkle};

use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;
use crate::views::transactions::page::TransactionView;

/// One of the two hashes of a row, written as transaction ids are.
struct Node {
    label: Html,
    hash: Html,
    /// Whether it is computed from the transaction.
    is_on_path: bool,
}

#[derive(Template)]
#[template(path = "_merkle_path.html")]
struct MerklePath<'a> {
    t: &'a Texts,
    position: usize,
    /// From the transaction to the root, each with its left and right hash.
    rows: Vec<[Node; 2]>,
    root: Txid,
    block: BlockHash,
    place: Html,
}

/// Draws the path of a confirmed transaction; nothing for any other.
pub(crate) fn draw(found: &TransactionView, t: &Texts) -> Html {
    let Some((proof, block)) = &found.inclusion else {
        return Html::default();
    };
    let (position, count) = (proof.position as usize, block.tx_count as usize);
    let mut hash = found.tx.view.transaction.txid();
    let mut rows = Vec::new();
    for (level, sibling) in proof.branch.iter().copied().enumerate() {
        let index = position >> level;
        let label = match level {
            0 => t.explain.path_start,
            _ => t.explain.path_computed,
        };
        let mut row = [
            Node::new(html::text(label), hash, true),
            Node::new(covered(index ^ 1, level, count, t), sibling, false),
        ];
        row.rotate_left(index % 2);
        rows.push(row);
        let parent = merkle::fold_branch(hash.to_bytes(), index, &[sibling.to_bytes()]);
        hash = Txid::from_bytes(parent);
    }
    let height = html::text(&text::grouped(block.height.into()));
    Html::of(&MerklePath {
        t,
        position,
        rows,
        root: hash,
        block: block.hash,
        place: html::sentence(t.explain.path_header, &[("height", height)]),
    })
}

impl Node {
    fn new(label: Html, hash: Txid, is_on_path: bool) -> Self {
        Self {
            label,
            hash: html::short(&hash.to_string()),
            is_on_path,
        }
    }
}

/// Names the transactions below a node of the tree, in a block of `count`.
fn covered(index: usize, level: usize, count: usize, t: &Texts) -> Html {
    let (first, end) = (index << level, ((index + 1) << level).min(count));
    let number = |position: usize| html::text(&position.to_string());
    match end.saturating_sub(first) {
        0 => html::text(t.explain.path_copy),
        1 => html::sentence(t.explain.path_neighbor, &[("position", number(first))]),
        _ => html::sentence(
            t.explain.path_range,
            &[("first", number(first)), ("last", number(end - 1))],
        ),
    }
}
