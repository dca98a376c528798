//! Payment references: short public texts, such as invoice numbers, that one `OP_RETURN` output binds to the other outputs of
//! its transaction. `docs/adr/0041` specifies the bytes.
//!
//! Depends on none of our crates, so that the wallet, the explorer and the checker of proofs can all use it. The ledger must
//! never know it.

mod encoding;
pub mod spreadsheet;
mod text;

use std::collections::BTreeMap;

pub use encoding::{ScriptHash, encode, is_data_script, script_bytes};
pub use text::{MAX_REFERENCE_BYTES, Reference, ReferenceError};

use self::encoding::{OP_RETURN, entries};

/// Returns the references of a transaction by output index, given the scripts of all its outputs.
///
/// An output has a reference if exactly one entry has its hash, no other output has that hash, and the text is valid. Everything
/// else is ignored, so no input fails.
pub fn read<'s>(scripts: impl Iterator<Item = &'s [u8]> + Clone) -> BTreeMap<usize, Reference> {
    let mut bindings = BTreeMap::<ScriptHash, (Vec<&[u8]>, Vec<usize>)>::new();
    for (hash, text) in scripts.clone().filter_map(entries).flatten() {
        bindings.entry(hash).or_default().0.push(text);
    }
    if bindings.is_empty() {
        return BTreeMap::new();
    }
    for (index, hash) in payable(scripts) {
        if let Some((_, outputs)) = bindings.get_mut(&hash) {
            outputs.push(index);
        }
    }
    let bound = bindings.into_values();
    bound
        .filter_map(|(texts, outputs)| bind(&texts, &outputs))
        .collect()
}

/// Returns what [`read`] has for one output.
///
/// Speed: a caller that visits each output of a large transaction does not build the whole map each time.
pub fn find<'s>(
    scripts: impl Iterator<Item = &'s [u8]> + Clone,
    index: usize,
) -> Option<Reference> {
    let own = ScriptHash::of(scripts.clone().nth(index)?);
    let all = scripts.clone().filter_map(entries).flatten();
    let texts = Vec::from_iter(all.filter(|it| it.0 == own).map(|it| it.1));
    if texts.is_empty() {
        return None;
    }
    let outputs = Vec::from_iter(payable(scripts).filter(|it| it.1 == own).map(|it| it.0));
    let (bound, reference) = bind(&texts, &outputs)?;
    (bound == index).then_some(reference)
}

/// Returns the index and the hash of each output that is not data.
fn payable<'s>(
    scripts: impl Iterator<Item = &'s [u8]>,
) -> impl Iterator<Item = (usize, ScriptHash)> {
    scripts
        .enumerate()
        .filter(|(_, script)| script.first() != Some(&OP_RETURN))
        .map(|(index, script)| (index, ScriptHash::of(script)))
}

/// Pairs the entries and the outputs that have one hash.
fn bind(texts: &[&[u8]], outputs: &[usize]) -> Option<(usize, Reference)> {
    let ([text], [index]) = (texts, outputs) else {
        return None;
    };
    Some((*index, str::from_utf8(text).ok()?.parse().ok()?))
}
