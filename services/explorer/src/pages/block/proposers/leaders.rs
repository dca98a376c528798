//! The diagrams of permissioned networks: the rotation of proposers, or the terms of leaders.

use synod_explorer_index::names::Names;
use synod_seal::{Mode, Seal};

use super::diagram::{CELL, Diagram, LABEL_WIDTH, MAX_ROWS, NOTE_WIDTH, SIDE, Shape};
use super::{Palette, Proposers};
use crate::pages::frame::html;
use crate::texts::Texts;
use crate::views::blocks::proposer_ids::{Roster, signer_id};

/// The blocks that show the rotation.
const ROTATION_BLOCKS: usize = 16;
/// The width of all terms together, in columns.
const TERM_COLUMNS: usize = 14;
/// The characters of a name that fit before a row; the legend has the whole name.
const LABEL_CHARS: usize = 11;

/// Draws the last blocks of a permissioned network.
pub(in crate::pages) fn rounds(
    seals: &[(u32, Seal)],
    roster: &Roster,
    names: &Names,
    t: &Texts,
) -> Proposers {
    let ids = seals
        .iter()
        .map(|(height, seal)| (*height, signer_id(seal)));
    let palette = Palette::new(roster, names, ids);
    let diagram = match seals.last().map(|(_, seal)| seal.mode) {
        Some(Mode::Raft) => terms(seals, &palette, t.term, t),
        Some(Mode::Paxos) => terms(seals, &palette, t.ballot, t),
        _ => rotation(seals, &palette, t),
    };
    palette.finish(diagram, t)
}

/// A row for each member and a column for each block, marked with its round if that is not the first.
fn rotation(seals: &[(u32, Seal)], palette: &Palette<'_>, t: &Texts) -> Diagram {
    let mut diagram = Diagram {
        caption: html::text(t.rotation_caption),
        width: LABEL_WIDTH + ROTATION_BLOCKS * CELL,
        ..Diagram::default()
    };
    let seals = &seals[seals.len().saturating_sub(ROTATION_BLOCKS)..];
    for member in palette.legend(t) {
        let row = diagram.add_row(
            member.name.chars().take(LABEL_CHARS).collect(),
            ROTATION_BLOCKS,
        );
        for (column, (height, seal)) in seals.iter().enumerate() {
            let proposer = palette.proposer_at(*height);
            if proposer.class != member.class {
                continue;
            }
            let subject = format!("{} {height}", t.block);
            let square = Shape::square(row, column, &subject, &proposer, Some(*height));
            if seal.round > 0 {
                diagram.add_label(row, square.x + SIDE / 2, "mark", seal.round.to_string());
            }
            diagram.shapes.push(square);
        }
    }
    diagram
}

/// A row for each term or ballot, with a bar that spans its blocks.
fn terms(seals: &[(u32, Seal)], palette: &Palette<'_>, period: &str, t: &Texts) -> Diagram {
    let notes_x = LABEL_WIDTH + TERM_COLUMNS * CELL + 8;
    let mut diagram = Diagram {
        caption: html::text(t.terms_caption),
        width: notes_x + NOTE_WIDTH,
        ..Diagram::default()
    };
    let terms: Vec<_> = seals
        .chunk_by(|(_, a), (_, b)| (a.slot, a.key) == (b.slot, b.key))
        .collect();
    let terms = &terms[terms.len().saturating_sub(MAX_ROWS)..];
    let total: usize = terms.iter().map(|blocks| blocks.len()).sum();
    let scale = |blocks: usize| blocks * TERM_COLUMNS * CELL / total.max(TERM_COLUMNS);
    let mut earlier = 0;
    for blocks in terms {
        let ((first, seal), (last, _)) = (&blocks[0], &blocks[blocks.len() - 1]);
        let subject = format!("{period} {}", seal.slot.0);
        let row = diagram.add_row(subject.clone(), TERM_COLUMNS);
        diagram.shapes.push(Shape {
            x: LABEL_WIDTH + scale(earlier),
            width: scale(blocks.len()),
            ..Shape::square(row, 0, &subject, &palette.proposer_at(*last), Some(*last))
        });
        let heights = if first == last {
            first.to_string()
        } else {
            format!("{first}–{last}")
        };
        diagram.add_label(row, notes_x, "row", heights);
        earlier += blocks.len();
    }
    diagram
}
