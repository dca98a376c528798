//! The mark by which a restored wallet tells a batch from a payment: the sequence number of its inputs.

use synod_wallet_core::bitcoin::{Sequence, Transaction};

/// Like the usual number, it signals replaceability, enables the lock time, and is no relative lock. The last byte is free,
/// because it is lowered to make a txid distinct.
const MARK: Sequence = Sequence(0xffff_baff);

/// Marks the inputs whose sequence number has no other purpose.
pub fn mark(batch: &mut Transaction) {
    for input in &mut batch.input {
        if input.sequence == Sequence::ENABLE_RBF_NO_LOCKTIME {
            input.sequence = MARK;
        }
    }
}

/// Returns whether a transaction has the mark.
pub fn is_marked(transaction: &Transaction) -> bool {
    let mut inputs = transaction.input.iter();
    inputs.any(|it| it.sequence.0 >> 8 == MARK.0 >> 8)
}

#[cfg(test)]
mod tests {
    use synod_wallet_core::bitcoin::{TxIn, absolute::LockTime, transaction::Version};

    use super::*;

    #[test]
    fn the_mark_changes_no_lock_and_survives_a_lowered_number() {
        let (usual, delay) = (Sequence::ENABLE_RBF_NO_LOCKTIME, Sequence::from_height(5));
        let input = |sequence| TxIn {
            sequence,
            ..TxIn::default()
        };
        let mut batch = Transaction {
            version: Version::TWO,
            lock_time: LockTime::ZERO,
            input: vec![input(usual), input(delay)],
            output: Vec::new(),
        };
        assert!(!is_marked(&batch));
        mark(&mut batch);
        let marked = batch.input[0].sequence;
        assert!(marked.is_rbf() && marked.enables_absolute_lock_time());
        assert!(!marked.is_relative_lock_time());
        assert_eq!(batch.input[1].sequence, delay);
        batch.input[0].sequence.0 -= 255;
        assert!(is_marked(&batch));
    }
}
