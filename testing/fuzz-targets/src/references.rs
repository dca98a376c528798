//! The fuzz target for payment references.

use std::collections::BTreeMap;

use synod_references::{Reference, ScriptHash, encode, find, read, script_bytes};

use crate::Input;

/// The most outputs of a transaction.
const MAX_OUTPUTS: usize = 8;

/// Whatever the output scripts are, both readers agree, and what they show is one line on a unique script and round-trips.
pub(crate) fn check(bytes: &[u8]) {
    let mut input = Input(bytes);
    let mut scripts = Vec::from_iter((0..MAX_OUTPUTS).map(|_| input.sized()));
    let shown = read(scripts.iter().copied());
    for (index, script) in scripts.iter().enumerate() {
        let found = find(scripts.iter().copied(), index);
        assert_eq!(found.as_ref(), shown.get(&index));
        if let Some(reference) = found {
            assert!(!reference.as_str().contains(char::is_control));
            assert_eq!(scripts.iter().filter(|it| *it == script).count(), 1);
        }
    }
    let hashed = shown
        .iter()
        .map(|(index, it)| (ScriptHash::of(scripts[*index]), it.clone()));
    let data = encode(&BTreeMap::from_iter(hashed));
    let entry_bytes = shown.values().map(Reference::entry_bytes).sum();
    assert_eq!(data.len(), script_bytes(entry_bytes));
    for script in scripts.iter_mut().filter(|it| it.first() == Some(&0x6a)) {
        *script = &[0x6a];
    }
    scripts.push(&data);
    assert_eq!(read(scripts.iter().copied()), shown);
}
