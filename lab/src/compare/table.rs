//! The comparison as a table for the terminal.

use std::iter::once;

use comfy_table::{CellAlignment, ColumnConstraint, Table, Width, presets::NOTHING};
use textwrap::{Options, WordSplitter};

use super::figures::{notes, parameters, sections};
use super::{Column, Comparison};

/// The width at which cells wrap.
const WIDTH: u16 = 14;
/// The spaces between two columns.
const GAP: u16 = 2;
/// The width at which notes wrap.
const NOTE_WIDTH: usize = 110;

pub(super) fn render(what: &Comparison, columns: &[Column]) -> String {
    let mut text = format!("{}\n{}\n", paragraph(&parameters(what)), table(columns));
    for note in notes() {
        text += &format!("\n{}\n", paragraph(&note));
    }
    text
}

/// Wraps text at spaces only, so that the names of commands stay whole.
fn paragraph(text: &str) -> String {
    let options = Options::new(NOTE_WIDTH).word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(text, options)
}

fn table(columns: &[Column]) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING);
    for section in sections(columns) {
        let engines = columns.iter().map(|it| it.engine.to_owned());
        table.add_row([""]);
        table.add_row(once(section.basis.to_uppercase()).chain(engines));
        for row in section.rows {
            let cells = row.cells.iter().map(|lines| lines.join("\n"));
            table.add_row(once(row.name.to_owned()).chain(cells));
        }
    }
    for column in table.column_iter_mut() {
        column.set_padding((0, 0));
    }
    for column in table.column_iter_mut().skip(1) {
        column
            .set_padding((GAP, 0))
            .set_constraint(ColumnConstraint::Absolute(Width::Fixed(GAP + WIDTH)))
            .set_cell_alignment(CellAlignment::Right);
    }
    table.trim_fmt()
}
