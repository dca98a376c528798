//! A block as a map: one square for each transaction, sized by its virtual size and colored by fee rate. The
//! transaction list has the same data as text.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use askama::Template;
use synod_explorer_index::text;

use crate::pages::frame::html::Html;
use crate::pages::frame::parts::{legend_with, level};
use crate::texts::Texts;

/// The most squares that are links with tooltips. More are drawn as one path for each color, which keeps the page small.
const MAX_LINKED: usize = 400;
/// The virtual bytes of the smallest square: a payment with one input and two outputs.
const UNIT_VBYTES: f64 = 141.0;
const MIN_COLUMNS: usize = 40;
/// Width to height, for a map that has more than the minimum of columns.
const ASPECT: usize = 4;

/// A transaction on the map.
pub(crate) struct MappedTransaction {
    pub(crate) vsize: f64,
    /// Its fee rate in sat/vB.
    pub(crate) rate: f64,
    /// Where it is shown.
    pub(crate) href: String,
}

/// A square in cells of the grid.
#[derive(Clone, Copy)]
struct Square {
    x: usize,
    y: usize,
    side: usize,
}

/// Coordinates are tenths of a cell; the last tenth of a square is the gap to the next.
#[derive(Template)]
#[template(path = "_map.html")]
struct Map {
    columns: usize,
    rows: usize,
    linked: Vec<(Square, &'static str, String, String)>,
    paths: BTreeMap<&'static str, String>,
    legend: Html,
}

/// Draws transactions, those with the highest fee rate first.
pub(crate) fn draw(mut transactions: Vec<MappedTransaction>, t: &Texts) -> Html {
    if transactions.is_empty() {
        return Html::default();
    }
    transactions.sort_by(|a, b| b.rate.total_cmp(&a.rate));
    let side = |it: &MappedTransaction| text::whole((it.vsize / UNIT_VBYTES).sqrt().round());
    let sides = transactions
        .iter()
        .map(|it| usize::try_from(side(it)).unwrap_or(1).max(1));
    let (columns, squares) = pack(&sides.collect::<Vec<_>>());
    let mut map = Map {
        columns,
        rows: squares.iter().map(|it| it.y + it.side).max().unwrap_or(0),
        linked: Vec::new(),
        paths: BTreeMap::new(),
        legend: legend_with(
            t.legend_square,
            transactions.iter().map(|tx| level(tx.rate)),
            t,
        ),
    };
    let is_linked = squares.len() <= MAX_LINKED;
    let mut previous = None;
    for (square, it) in squares.into_iter().zip(transactions) {
        let class = level(it.rate);
        if is_linked {
            let title = format!("{} vB, {} sat/vB", it.vsize, text::rate(it.rate));
            map.linked.push((square, class, it.href, title));
            continue;
        }
        let path = map.paths.entry(class).or_default();
        let Square { x, y, side } = square;
        // Relative moves repeat, and so compress well. Writing to a string does not fail.
        let _ = match previous.replace((class, square)) {
            Some((last, at)) if last == class && at.y == y && at.x < x => {
                write!(path, "m{}0 0", x - at.x)
            }
            _ => write!(path, "M{} {}", x * 10, y * 10),
        };
        let _ = write!(path, "h{0}v{0}h-{0}z", side * 10 - 1);
    }
    Html::of(&map)
}

/// Puts each square as high as it fits below the earlier ones. Returns the number of columns too.
fn pack(sides: &[usize]) -> (usize, Vec<Square>) {
    let area: usize = sides.iter().map(|it| it * it).sum();
    let widest = sides.iter().copied().max().unwrap_or(0);
    let columns = (area * ASPECT)
        .isqrt()
        .max(widest * ASPECT)
        .max(MIN_COLUMNS);
    let mut filled = vec![0; columns];
    let mut place = |side: usize| {
        let tops = filled
            .windows(side)
            .map(|it| it.iter().copied().max().unwrap_or(0));
        let (y, x) = tops.zip(0..).min().unwrap_or_default();
        filled[x..x + side].fill(y + side);
        Square { x, y, side }
    };
    (columns, sides.iter().map(|it| place(*it)).collect())
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;
    use crate::texts::ENGLISH;

    #[test]
    fn every_transaction_has_a_square() {
        for count in [1, MAX_LINKED, MAX_LINKED + 1, 3_000] {
            let transaction = |index: usize| MappedTransaction {
                vsize: 100.0 + (index * 37 % 900) as f64,
                rate: index as f64 / 10.0,
                href: index.to_string(),
            };
            let html = draw((0..count).map(transaction).collect(), &ENGLISH).to_string();
            let (map, legend) = html.split_once("</svg>").expect("a map");
            assert_eq!(
                map.matches("<rect").count() + map.matches("h-").count(),
                count
            );
            assert!(legend.contains("sat/vB"));
        }
    }

    #[test]
    fn squares_stay_in_the_frame_and_do_not_overlap() {
        let sides: Vec<usize> = (0..500).map(|it| 1 + it * it % 7).chain([85]).collect();
        let (columns, squares) = pack(&sides);
        let mut taken = HashSet::new();
        for Square { x, y, side } in squares {
            assert!(x + side <= columns);
            for cell in 0..side * side {
                assert!(taken.insert((x + cell % side, y + cell / side)));
            }
        }
    }
}
