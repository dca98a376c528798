//! The diagram under `pow`: how far the hash of each block beats its target.

use synod_explorer_index::names::Names;
use synod_explorer_index::reward::CoinbaseRules;
use synod_explorer_index::store::BlockRecord;
use synod_explorer_index::text;
use synod_primitives::Transaction;

use super::diagram::{Diagram, Label, Shape};
use super::{Palette, Proposers};
use crate::pages::frame::html;
use crate::texts::Texts;
use crate::views::blocks::proposer_ids::{Roster, miner_id};

/// The pitch and the width of the bars, the height of the tallest, and the width of the target's label.
const PITCH: usize = 14;
const BAR_WIDTH: usize = 10;
const HEIGHT: usize = 96;
const TARGET_WIDTH: usize = 110;
/// The least range of the axis, so that an easy target is near its bottom.
const MIN_BITS: f64 = 8.0;

/// The leading zero bits of a little-endian number, with a fraction: 256 minus its binary logarithm.
fn zero_bits(number: [u8; 32]) -> f64 {
    let value = number
        .iter()
        .rev()
        .fold(0.0_f64, |value, byte| value * 256.0 + f64::from(*byte));
    256.0 - value.max(1.0).log2()
}

/// Draws a bar for each block, in the color of its miner.
pub(in crate::pages) fn miners(
    newest_first: &[BlockRecord],
    coinbases: &[(u32, Transaction)],
    rules: CoinbaseRules,
    names: &Names,
    t: &Texts,
) -> Proposers {
    let ids = coinbases
        .iter()
        .filter_map(|(height, coinbase)| Some((*height, miner_id(coinbase, &rules.at(*height))?)));
    let roster = Roster::new();
    let palette = Palette::new(&roster, names, ids);
    let blocks: Vec<_> = newest_first
        .iter()
        .rev()
        .filter(|block| block.height > 0)
        .collect();
    let achieved = |block: &BlockRecord| zero_bits(block.hash.to_bytes());
    let most = blocks
        .iter()
        .copied()
        .map(achieved)
        .fold(MIN_BITS, f64::max);
    let top = |bits: f64| HEIGHT.saturating_sub(text::whole(bits / most * HEIGHT as f64) as usize);
    let mut diagram = Diagram {
        caption: html::text(t.mining_caption),
        width: blocks.len() * PITCH + TARGET_WIDTH,
        height: HEIGHT,
        ..Diagram::default()
    };
    for (column, block) in blocks.iter().enumerate() {
        let (x, y) = (column * PITCH, top(achieved(block)));
        let miner = palette.proposer_at(block.height);
        let subject = format!("{} {}", t.block, block.height);
        diagram.shapes.push(Shape {
            x,
            y,
            width: BAR_WIDTH,
            height: HEIGHT - y,
            ..Shape::square(0, 0, &subject, &miner, Some(block.height))
        });
        let required = block
            .header
            .bits
            .to_target()
            .map_or(0.0, |target| zero_bits(target.to_le_bytes()));
        let command = if column == 0 { "M0 " } else { "V" };
        diagram.threshold += &format!("{command}{}h{PITCH}", top(required));
        if column + 1 == blocks.len() {
            diagram.labels.push(Label {
                x: x + PITCH + 6,
                y: top(required),
                class: "row",
                text: format!("{} {required:.1} bit", t.target),
            });
        }
    }
    palette.finish(diagram, t)
}

#[cfg(test)]
mod tests {
    use synod_primitives::CompactTarget;

    use super::zero_bits;

    #[test]
    fn bitcoins_first_target_has_32_zero_bits_and_regtests_has_one() {
        for (compact, bits) in [(0x1d00_ffff, 32.0), (0x207f_ffff, 1.0)] {
            let target = CompactTarget(compact).to_target().expect("valid");
            assert!((zero_bits(target.to_le_bytes()) - bits).abs() < 0.001);
        }
    }
}
