//! The references in lists of outputs. CSV files have their column only on request, since scripts depend on the released ones.

use serde::Deserialize;
use synod_references::spreadsheet::Marking;

use super::table::Column;

/// The names in [`ReferenceQuery`].
pub(crate) const PARAMETERS: &[&str] = &["references", "references_as_text"];

/// Whether a CSV file has the column `reference`.
#[derive(Deserialize)]
pub(crate) struct ReferenceQuery {
    #[serde(default)]
    references: bool,
    #[serde(default)]
    references_as_text: bool,
}

impl ReferenceQuery {
    pub(crate) fn marking(&self) -> Option<Marking> {
        Marking::of_options(self.references, self.references_as_text)
    }
}

/// Returns the columns of a file, without `reference` unless it has references.
pub(crate) fn columns<'c, R>(
    all: &[Column<'c, R>],
    marking: Option<Marking>,
) -> Vec<Column<'c, R>> {
    let is_wanted = |(name, _): &Column<'c, R>| marking.is_some() || *name != "reference";
    all.iter().copied().filter(is_wanted).collect()
}

/// Returns the text of a cell in that column.
pub(crate) fn cell(reference: Option<&str>, marking: Option<Marking>) -> Option<String> {
    Some(marking?.apply(reference?))
}
