//! The references in lists of outputs. CSV files have their column only on request, since scripts depend on the released ones.

use std::collections::{BTreeSet, HashMap};

use serde::Deserialize;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::TxNumber;
use synod_primitives::{OutPoint, Transaction};
use synod_references::spreadsheet::Marking;

use crate::views::transactions::references;

/// The names in [`ReferenceQuery`].
pub(crate) const PARAMETERS: &[&str] = &["references", "references_as_text"];
/// The most transactions that are in memory at once.
const STRIDE: usize = 50;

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

/// Returns the columns of a file, without the last unless it has references.
pub(crate) fn columns<C>(all: &[C], marking: Option<Marking>) -> &[C] {
    &all[..all.len() - usize::from(marking.is_none())]
}

/// Returns the text of a cell in that column.
pub(crate) fn cell(reference: Option<&str>, marking: Option<Marking>) -> Option<String> {
    Some(marking?.apply(reference?))
}

/// Returns the references of some outputs. Those of the chain come with the number of their transaction.
pub(crate) async fn of_outputs(
    snapshot: &mut Snapshot,
    outputs: &[(OutPoint, Option<TxNumber>)],
) -> Result<HashMap<OutPoint, String>, ExploreError> {
    let mut found: HashMap<_, _> = outputs.iter().map(|(it, _)| (*it, String::new())).collect();
    let mut add = |transaction: &Transaction| {
        for (vout, reference) in references(transaction) {
            let outpoint = u32::try_from(vout).map(|it| OutPoint::new(transaction.txid(), it));
            if let Some(text) = outpoint.ok().and_then(|it| found.get_mut(&it)) {
                *text = reference.to_string();
            }
        }
    };
    let txids = BTreeSet::from_iter(outputs.iter().map(|(it, _)| it.txid));
    for entry in txids.iter().filter_map(|it| snapshot.pool.get(it)) {
        add(&entry.transaction);
    }
    let mut numbers = Vec::from_iter(outputs.iter().filter_map(|(_, number)| *number));
    numbers.dedup();
    for numbers in numbers.chunks(STRIDE) {
        for stored in snapshot.reader.transactions(numbers).await? {
            add(&stored.transaction);
        }
    }
    found.retain(|_, text| !text.is_empty());
    Ok(found)
}
