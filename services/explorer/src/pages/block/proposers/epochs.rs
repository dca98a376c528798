//! The diagram under `pos` and `dpos`: a row of slots for each epoch or round.

use std::collections::BTreeMap;
use std::ops::Range;

use synod_explorer_index::names::Names;
use synod_explorer_index::text;
use synod_seal::Seal;

use super::diagram::{CELL, Diagram, LABEL_WIDTH, MAX_ROWS, NOTE_WIDTH, Shape};
use super::{MISSED, Palette, Proposer, Proposers};
use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;
use crate::views::blocks::proposer_ids::{Roster, signer_id};
use crate::views::consensus::MAX_SQUARES;

/// A longer epoch continues in the next row.
const MAX_COLUMNS: u64 = 24;

/// The progress of a network with slots. Epoch 0 begins with slot 1.
pub(in crate::pages) struct Schedule {
    /// The current slot. It is not drawn, because its block may still arrive.
    pub(in crate::pages) open_slot: u64,
    /// At least 1.
    pub(in crate::pages) epoch_slots: u64,
    /// "Epoch" or "Round".
    pub(in crate::pages) period: &'static str,
    pub(in crate::pages) final_height: Option<u32>,
    pub(in crate::pages) justified_height: Option<u32>,
    /// The ids of the validators that have missed slots, by slot, as far as they are known.
    pub(in crate::pages) missed_by: BTreeMap<u64, String>,
}

impl Schedule {
    fn epoch(&self, slot: u64) -> u64 {
        slot.saturating_sub(1) / self.epoch_slots
    }

    fn column(&self, slot: u64) -> usize {
        ((slot - 1) % self.epoch_slots % MAX_COLUMNS) as usize
    }

    fn shown_slots(&self) -> Range<u64> {
        let last_epoch = self.epoch(self.open_slot.saturating_sub(1));
        let first_epoch = last_epoch.saturating_sub(MAX_ROWS as u64 - 1);
        // One of the seals that were read may be that of the open slot.
        let oldest = self.open_slot.saturating_sub(u64::from(MAX_SQUARES) - 1);
        (first_epoch * self.epoch_slots + 1).max(oldest)..self.open_slot
    }

    /// The CSS class and the text of the note on a row whose last block has this height.
    fn finality(&self, height: u32, t: &Texts) -> (&'static str, String) {
        if Some(height) <= self.final_height {
            ("final", format!("✓ {}", t.is_final))
        } else if Some(height) <= self.justified_height {
            ("justified", t.justified.to_owned())
        } else {
            ("open", t.not_final.to_owned())
        }
    }
}

/// Draws the slots of the last epochs, including missed ones.
pub(in crate::pages) fn slots(
    seals: &[(u32, Seal)],
    schedule: &Schedule,
    roster: &Roster,
    names: &Names,
    t: &Texts,
) -> Proposers {
    let ids = seals
        .iter()
        .map(|(height, seal)| (*height, signer_id(seal)));
    let palette = Palette::new(roster, names, ids);
    let block = |slot: u64| Some(seals.iter().find(|(_, seal)| seal.slot.0 == slot)?.0);
    let missed = |slot: u64| Proposer {
        class: MISSED,
        name: match schedule.missed_by.get(&slot) {
            Some(id) => t
                .staking
                .missed_by
                .replace("{validator}", &palette.proposer(id).name),
            None => t.missed.to_owned(),
        },
    };
    let columns = schedule.epoch_slots.min(MAX_COLUMNS) as usize;
    let notes_x = LABEL_WIDTH + columns * CELL + 8;
    let mut diagram = Diagram {
        width: notes_x + NOTE_WIDTH,
        ..Diagram::default()
    };
    let slots: Vec<u64> = schedule.shown_slots().collect();
    for slots in slots.chunk_by(|_, next| schedule.column(*next) > 0) {
        let row = diagram.add_row(
            format!("{} {}", schedule.period, schedule.epoch(slots[0])),
            columns,
        );
        for &slot in slots {
            let height = block(slot);
            let proposer =
                height.map_or_else(|| missed(slot), |height| palette.proposer_at(height));
            let (column, subject) = (schedule.column(slot), format!("{} {slot}", t.slot));
            diagram
                .shapes
                .push(Shape::square(row, column, &subject, &proposer, height));
        }
        if let Some(last) = slots.iter().rev().find_map(|slot| block(*slot)) {
            let (class, note) = schedule.finality(last, t);
            diagram.add_label(row, notes_x, class, note);
        }
    }
    diagram.caption = caption(schedule.shown_slots(), &diagram.shapes, t);
    palette.finish(diagram, t)
}

fn caption(slots: Range<u64>, shapes: &[Shape], t: &Texts) -> Html {
    let missed = shapes.iter().filter(|shape| shape.block.is_none()).count();
    let values = [
        ("first", slots.start),
        ("last", slots.end.saturating_sub(1)),
        ("missed", missed as u64),
    ];
    html::sentence(
        t.slots_missed,
        &values.map(|(name, number)| (name, html::text(&text::grouped(number)))),
    )
}
