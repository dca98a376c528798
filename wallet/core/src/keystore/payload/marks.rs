//! Converts the marks of versions 1 and 2: entries in the `inputs` of a signed transaction that are not coins.
//!
//! A reference's mark has an output index that no transaction has, and is converted when the file is read. The mark of a shared
//! wallet's addresses looks like any coin unless that wallet's descriptor is known, so it is converted when that wallet next signs.

use bdk_wallet::bitcoin::{Txid, hashes::Hash as _};

use super::{Payload, Revealed};
use crate::descriptors::Descriptors;

const REFERENCE_VOUT: u32 = u32::MAX;

/// Returns the txids of the marks whose output indexes count the receiving and the change addresses.
fn revealed_txids(descriptors: &Descriptors) -> [Txid; 2] {
    [descriptors.external(), descriptors.internal()]
        .map(|it| Txid::hash(format!("revealed {it}").as_bytes()))
}

impl Payload {
    pub(in crate::keystore) fn convert_reference_marks(&mut self) {
        for record in &mut self.signed {
            let marks = record.inputs.extract_if(.., |it| it.vout == REFERENCE_VOUT);
            let hashes = marks.map(|it| it.txid.to_raw_hash());
            record.references.extend(hashes);
        }
    }

    pub(super) fn marked_revealed(&self, descriptors: &Descriptors) -> Revealed {
        let [external, internal] = revealed_txids(descriptors).map(|txid| {
            let inputs = self.signed.iter().flat_map(|it| &it.inputs);
            let numbers = inputs.filter(|it| it.txid == txid).map(|it| it.vout);
            numbers.max().unwrap_or(0)
        });
        Revealed { external, internal }
    }

    pub(super) fn remove_revealed_marks(&mut self, descriptors: &Descriptors) {
        let txids = revealed_txids(descriptors);
        for record in &mut self.signed {
            record.inputs.retain(|it| !txids.contains(&it.txid));
        }
    }
}
