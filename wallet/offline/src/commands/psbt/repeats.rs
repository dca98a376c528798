//! Recognizes the transactions that only look like a repeated payment. Refusing those could cost coins.

use synod_wallet_core::{
    bitcoin::{
        opcodes::all::{OP_CLTV, OP_CSV},
        psbt::Input,
    },
    psbt::{Finding, Review},
};

/// Removes the finding of a repeat from a fee bump, which adds no payment, and from a spend that empties timed contracts, which
/// races their other branches.
pub(super) fn excuse(review: &mut Review) {
    let inputs = &review.psbt().inputs;
    let is_racing = review.outputs.len() == 1
        && review.contracts.len() == inputs.len()
        && inputs.iter().all(is_timed);
    if review.fee_bump.is_some() || is_racing {
        review
            .findings
            .retain(|it| !matches!(it, Finding::SamePaymentSigned(_)));
    }
}

fn is_timed(input: &Input) -> bool {
    input.witness_script.as_ref().is_some_and(|script| {
        let mut opcodes = script.instructions().filter_map(|it| it.ok()?.opcode());
        opcodes.any(|it| it == OP_CLTV || it == OP_CSV)
    })
}
