//! Draws the topology: the nodes of each side of a partition on an ellipse, and the sides next to each other. The list
//! of nodes has the same data as text.

use std::collections::{BTreeMap, BTreeSet};
use std::f64::consts::{FRAC_PI_2, PI, TAU};

use askama::Template;

use super::NodeCard;
use crate::pages::frame::html::Html;
use crate::texts::Texts;
use crate::views::network::progress::ProgressLabel;

/// The space of a node with its margin; the template draws it around its center.
const NODE_WIDTH: f64 = 200.0;
const NODE_HEIGHT: f64 = 140.0;
/// The vertical radius of an ellipse: at least the first, and the second for each node.
const MIN_RADIUS: f64 = 135.0;
const RADIUS_PER_NODE: f64 = 27.0;
/// Between the sides of a partition.
const GAP: f64 = 40.0;
/// The characters of a name or role that fit into a node.
const MAX_LABEL: usize = 17;

type Point = (f64, f64);

struct Link {
    from: Point,
    to: Point,
    class: &'static str,
}

#[derive(Template)]
#[template(path = "_topology.html")]
struct Diagram<'a> {
    t: &'a Texts,
    width: f64,
    height: f64,
    /// The left edge, the width and the color class of each side; empty without a partition.
    sides: Vec<(f64, f64, &'static str)>,
    /// Where the cuts between them are.
    cuts: Vec<f64>,
    links: Vec<Link>,
    nodes: Vec<(Point, &'a NodeCard)>,
}

impl Diagram<'_> {
    fn shorten(&self, label: &str) -> String {
        match label.chars().nth(MAX_LABEL) {
            Some(_) => label.chars().take(MAX_LABEL - 1).chain(['…']).collect(),
            None => label.to_owned(),
        }
    }

    /// One producer and the number of the others, or the node's role or state.
    fn caption(&self, node: &NodeCard) -> String {
        match node.seen.producers.as_slice() {
            [first, _, rest @ ..] => format!("{first} +{}", rest.len() + 1),
            _ if node.role.is_empty() => self.shorten(&node.state),
            _ => self.shorten(&node.role),
        }
    }
}

/// Places nodes on an ellipse whose bounding box starts at the origin, and returns the size of that box.
fn ellipse(count: usize, is_only_side: bool) -> (Vec<Point>, Point) {
    let radius = MIN_RADIUS.max(RADIUS_PER_NODE * count as f64);
    let stretch = match count {
        ..=4 if !is_only_side => 0.9,
        ..=3 => 1.25,
        _ => 1.6,
    };
    let first = if is_only_side && count == 2 {
        PI
    } else {
        -FRAC_PI_2
    };
    let angles = (0..count).map(|it| first + TAU * it as f64 / count as f64);
    let points: Vec<Point> = angles
        .map(|it| (it.cos() * radius * stretch, it.sin() * radius))
        .collect();
    let fold = |start, pick: fn(f64, f64) -> f64| {
        let points = points.iter();
        points.fold((start, start), |all, it| {
            (pick(all.0, it.0), pick(all.1, it.1))
        })
    };
    let (low, high) = (fold(f64::MAX, f64::min), fold(f64::MIN, f64::max));
    let placed = points
        .iter()
        .map(|(x, y)| (x - low.0 + NODE_WIDTH / 2.0, y - low.1 + NODE_HEIGHT / 2.0));
    let size = (high.0 - low.0 + NODE_WIDTH, high.1 - low.1 + NODE_HEIGHT);
    (placed.collect(), (size.0.round(), size.1.round()))
}

pub(super) fn draw(nodes: &[NodeCard], links: &BTreeSet<(usize, usize)>, t: &Texts) -> Html {
    let mut groups: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for (index, node) in nodes.iter().enumerate() {
        groups.entry(node.seen.side).or_default().push(index);
    }
    // The side of the first node is on the left.
    let groups: Vec<Vec<usize>> = groups.into_values().collect();
    let is_whole = groups.len() == 1;
    let shapes: Vec<_> = groups
        .iter()
        .map(|it| ellipse(it.len(), is_whole))
        .collect();
    let height = shapes.iter().map(|(_, size)| size.1).fold(0.0, f64::max);
    let (mut centers, mut sides, mut left) = (vec![(0.0, 0.0); nodes.len()], Vec::new(), 0.0);
    for (members, (points, size)) in groups.iter().zip(shapes) {
        for (index, (x, y)) in members.iter().zip(points) {
            centers[*index] = ((left + x).round(), (y + (height - size.1) / 2.0).round());
        }
        let progress = nodes[members[0]].seen.progress;
        let class = progress.map_or("", |progress| ProgressLabel::new(progress, t).class);
        sides.push((left, size.0, class));
        left += size.0 + GAP;
    }
    let link = |(from, to): &(usize, usize)| Link {
        from: centers[*from],
        to: centers[*to],
        class: match nodes[*from].fault.is_empty() && nodes[*to].fault.is_empty() {
            true => "link",
            false => "link slow",
        },
    };
    Html::of(&Diagram {
        t,
        width: left - GAP,
        height,
        cuts: sides
            .iter()
            .skip(1)
            .map(|(left, ..)| left - GAP / 2.0)
            .collect(),
        sides: if is_whole { Vec::new() } else { sides },
        links: links.iter().map(link).collect(),
        nodes: centers.iter().copied().zip(nodes).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_do_not_overlap() {
        // The size of a node in the template.
        let (width, height) = (156.0, 92.0);
        for (count, is_only_side) in (1..=33).flat_map(|it| [(it, true), (it, false)]) {
            let (points, _) = ellipse(count, is_only_side);
            for (index, a) in points.iter().enumerate() {
                for b in &points[..index] {
                    let is_apart = (a.0 - b.0).abs() > width || (a.1 - b.1).abs() > height;
                    assert!(is_apart, "{count} nodes: {a:?} and {b:?}");
                }
            }
        }
    }
}
