//! What a block earned, and for whom.

use synod_primitives::{Amount, Transaction, TxOut};
use synod_seal::{Mode, PoolRecord, find_seal};

/// Returns the pool record of a validator's block (ADR 36).
pub(crate) fn pool_record(coinbase: &Transaction) -> Option<PoolRecord> {
    let record = PoolRecord::find(coinbase.outputs())?;
    matches!(find_seal(coinbase).ok()?.mode, Mode::Pos | Mode::Dpos).then_some(record)
}

/// Returns the subsidy and fees that a coinbase claims. Its outputs differ from that where rewards accrue.
pub fn reward_sat(coinbase: &Transaction) -> i64 {
    match pool_record(coinbase) {
        Some(record) => record.reward().sat(),
        None => coinbase
            .outputs()
            .iter()
            .map(|output| output.value.sat())
            .sum(),
    }
}

/// Returns what a coinbase pays or credits of its own reward, without the accrued rewards of earlier blocks.
pub fn reward_outputs(coinbase: &Transaction) -> Vec<TxOut> {
    let Some(record) = pool_record(coinbase) else {
        return coinbase.outputs().to_vec();
    };
    let direct = coinbase
        .outputs()
        .iter()
        .skip_while(|output| output.value > Amount::ZERO)
        .cloned();
    let credit = TxOut {
        value: Amount::from_sat(record.own_sat.cast_signed()),
        script_pubkey: record.payout,
    };
    direct.chain([credit]).collect()
}

/// Returns the greatest of [`reward_outputs`].
pub fn payee(coinbase: &Transaction) -> Option<TxOut> {
    reward_outputs(coinbase)
        .into_iter()
        .max_by_key(|output| output.value)
}
