//! How many addresses of a shared wallet its signers have seen in use, so that their limit on change moves with the wallet.
//!
//! A keystore's own numbers are those of its single-signature wallet, and 0.8.0 refuses further fields. The numbers are therefore
//! marks among the inputs of each signed record: coins that nothing spends, whose output index is the number.

use synod_wallet_core::{
    bitcoin::{OutPoint, Txid, hashes::Hash as _},
    descriptors::Descriptors,
    keystore::{Revealed, SignedRecord},
    psbt::ApprovedPsbt,
};

/// Returns the txids of the marks for the receiving and the change addresses.
fn marks(descriptors: &Descriptors) -> [Txid; 2] {
    [descriptors.external(), descriptors.internal()]
        .map(|it| Txid::hash(format!("revealed {it}").as_bytes()))
}

/// Returns the highest numbers that some records have for a shared wallet.
pub(super) fn remembered(descriptors: &Descriptors, records: &[SignedRecord]) -> Revealed {
    let [external, internal] = marks(descriptors).map(|mark| {
        let inputs = records.iter().flat_map(|it| &it.inputs);
        let numbers = inputs.filter(|it| it.txid == mark).map(|it| it.vout);
        numbers.max().unwrap_or(0)
    });
    Revealed { external, internal }
}

/// Returns the record of a shared wallet's PSBT. It repeats the `known` numbers, because old records are forgotten.
pub(super) fn record(
    descriptors: &Descriptors,
    approved: &ApprovedPsbt,
    known: Revealed,
) -> SignedRecord {
    let Revealed { external, internal } = known.max_each(approved.revealed());
    let marks = marks(descriptors).into_iter().zip([external, internal]);
    let mut record = approved.record().clone();
    record
        .inputs
        .extend(marks.map(|(txid, number)| OutPoint::new(txid, number)));
    record
}
