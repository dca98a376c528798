//! The shapes and labels of a proposer diagram, in SVG coordinates.

use askama::Template;

use super::Proposer;
use crate::pages::frame::html::Html;

/// The pitch of rows and columns, and the side of a square in them.
pub(super) const CELL: usize = 22;
pub(super) const SIDE: usize = 18;
/// The width of the labels before a row, and of the notes after it.
pub(super) const LABEL_WIDTH: usize = 92;
pub(super) const NOTE_WIDTH: usize = 120;
/// The most epochs or terms.
pub(super) const MAX_ROWS: usize = 6;

#[derive(Default, Template)]
#[template(path = "_strip.html")]
pub(super) struct Diagram {
    pub(super) caption: Html,
    pub(super) width: usize,
    pub(super) height: usize,
    pub(super) shapes: Vec<Shape>,
    pub(super) labels: Vec<Label>,
    /// Path data of the faint lines behind the shapes, and of the dashed line over them.
    pub(super) guides: String,
    pub(super) threshold: String,
    pub(super) legend: Vec<Proposer>,
}

/// A slot, a block, or the blocks of a term.
pub(super) struct Shape {
    pub(super) x: usize,
    pub(super) y: usize,
    pub(super) width: usize,
    pub(super) height: usize,
    pub(super) class: &'static str,
    pub(super) tooltip: String,
    /// The height that it links to; `None` for a missed slot.
    pub(super) block: Option<u32>,
}

/// Text that is centered vertically on `y`.
pub(super) struct Label {
    pub(super) x: usize,
    pub(super) y: usize,
    pub(super) class: &'static str,
    pub(super) text: String,
}

impl Shape {
    pub(super) fn square(
        row: usize,
        column: usize,
        subject: &str,
        proposer: &Proposer,
        block: Option<u32>,
    ) -> Self {
        Self {
            x: LABEL_WIDTH + column * CELL,
            y: row * CELL + (CELL - SIDE) / 2,
            width: SIDE,
            height: SIDE,
            class: proposer.class,
            tooltip: format!("{subject}: {}", proposer.name),
            block,
        }
    }
}

impl Diagram {
    /// Adds a labeled row with a guide line across `columns`, and returns its index.
    pub(super) fn add_row(&mut self, label: String, columns: usize) -> usize {
        let row = self.height / CELL;
        self.add_label(row, 0, "row", label);
        let length = (columns * CELL).saturating_sub(CELL - SIDE);
        self.guides += &format!("M{LABEL_WIDTH} {}h{length}", self.height + CELL / 2);
        self.height += CELL;
        row
    }

    pub(super) fn add_label(&mut self, row: usize, x: usize, class: &'static str, text: String) {
        let y = row * CELL + CELL / 2;
        self.labels.push(Label { x, y, class, text });
    }
}
