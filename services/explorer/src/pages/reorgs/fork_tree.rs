//! The branches of the last reorganizations as a tree of headers. The log below it is its text alternative.

use std::collections::{BTreeMap, BTreeSet};

use askama::Template;
use synod_explorer_index::store::{ReorgRecord, StaleRef};

use crate::pages::frame::html::Html;
use crate::texts::Texts;

/// Distances between two blocks of a branch, and between two branches.
const STEP: usize = 46;
const LANE: usize = 30;
/// Blocks of the active chain that are shown, the newest.
const MAX_COLUMNS: usize = 40;

/// A block.
struct Node {
    x: usize,
    y: usize,
    href: String,
    class: &'static str,
}

/// A height above its blocks.
struct Label {
    x: usize,
    text: String,
}

#[derive(Template)]
#[template(path = "_tree.html")]
struct Tree {
    label: &'static str,
    width: usize,
    height: usize,
    lines: Vec<String>,
    labels: Vec<Label>,
    nodes: Vec<Node>,
}

/// Draws the branches; nothing where there are none.
pub(crate) fn draw(reorgs: &[ReorgRecord], stale: &[StaleRef], tip: u32, t: &Texts) -> Html {
    let mut branches: BTreeMap<i64, Vec<&StaleRef>> = BTreeMap::new();
    for block in stale {
        branches.entry(block.reorg).or_default().push(block);
    }
    let columns = columns(reorgs, stale, tip);
    let place = |height: u32| columns.iter().position(|it| *it == height);
    let x = |column: usize| 20 + column * STEP;
    let mut tree = Tree {
        label: t.fork_tree,
        width: x(columns.len()),
        height: 0,
        lines: vec![format!("M20 34H{}", x(columns.len().saturating_sub(1)))],
        labels: Vec::new(),
        nodes: Vec::new(),
    };
    for (column, height) in columns.iter().enumerate() {
        tree.labels.push(Label {
            x: x(column),
            text: height.to_string(),
        });
        if *height <= tip {
            tree.nodes.push(Node {
                x: x(column),
                y: 34,
                href: format!("/block/{height}"),
                class: "won",
            });
        }
    }
    // Where each lane is taken up to.
    let mut lanes: Vec<usize> = Vec::new();
    for reorg in reorgs.iter().rev() {
        let blocks = branches.get(&reorg.id).map_or(&[][..], Vec::as_slice);
        let found: Vec<_> = blocks
            .iter()
            .filter_map(|block| Some((place(block.height)?, *block)))
            .collect();
        let (Some(from), Some((last, _))) = (place(reorg.fork_height), found.last()) else {
            continue;
        };
        let lane = lanes
            .iter()
            .position(|end| *end <= from)
            .unwrap_or(lanes.len());
        lanes.resize(lanes.len().max(lane + 1), 0);
        lanes[lane] = last + 1;
        let y = 34 + (lane + 1) * LANE;
        tree.lines.push(format!(
            "M{} 34L{} {y}H{}",
            x(from),
            x(from) + STEP / 2,
            x(*last)
        ));
        tree.nodes.extend(found.iter().map(|(column, block)| Node {
            x: x(*column),
            y,
            href: format!("/block/{}", block.hash),
            class: "lost",
        }));
    }
    tree.height = 54 + lanes.len() * LANE;
    if lanes.is_empty() {
        return Html::default();
    }
    Html::of(&tree)
}

/// The heights that are shown: those around the forks.
fn columns(reorgs: &[ReorgRecord], stale: &[StaleRef], tip: u32) -> Vec<u32> {
    let forks = reorgs.iter().map(|it| it.fork_height);
    let next = reorgs.iter().map(|it| it.fork_height + 1);
    let blocks = stale.iter().map(|it| it.height);
    let heights: BTreeSet<u32> = forks.chain(next).chain(blocks).chain([tip]).collect();
    let hidden = heights.len().saturating_sub(MAX_COLUMNS);
    heights.into_iter().skip(hidden).collect()
}
