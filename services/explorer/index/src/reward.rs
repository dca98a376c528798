//! What a block earned, and for whom.

use synod_primitives::{Amount, Transaction, TxOut};
use synod_seal::PoolRecord;

/// The first height whose reward accrues (ADR 36); `u32::MAX` if the index has not reached one.
#[derive(Clone, Copy, Debug)]
pub struct PoolStart(pub u32);

impl PoolStart {
    /// Reads the coinbase of the block at `height`.
    ///
    /// Security: the ledger does not check a pool record in an earlier block, so that one may state anything.
    pub fn reward(self, height: u32, coinbase: &Transaction) -> Reward<'_> {
        let outputs = coinbase.outputs();
        let record = PoolRecord::find(outputs).filter(|_| height >= self.0);
        Reward { outputs, record }
    }
}

/// The reward of a block.
#[derive(Debug)]
pub struct Reward<'c> {
    outputs: &'c [TxOut],
    pub(crate) record: Option<PoolRecord>,
}

impl Reward<'_> {
    /// Returns the subsidy and fees that the coinbase claims. Its outputs differ from that where rewards accrue.
    pub fn sat(&self) -> i64 {
        match &self.record {
            Some(record) => record.reward().sat(),
            None => self.outputs.iter().map(|output| output.value.sat()).sum(),
        }
    }

    /// Returns what the coinbase pays or credits of it, without the accrued rewards of earlier blocks.
    pub fn outputs(&self) -> Vec<TxOut> {
        let Some(record) = &self.record else {
            return self.outputs.to_vec();
        };
        let outputs = self.outputs.iter();
        let direct = outputs.skip_while(|output| output.value > Amount::ZERO);
        let credit = TxOut {
            value: Amount::from_sat(record.own_sat.cast_signed()),
            script_pubkey: record.payout.clone(),
        };
        direct.cloned().chain([credit]).collect()
    }

    /// Returns the greatest of [`Reward::outputs`].
    pub fn payee(&self) -> Option<TxOut> {
        self.outputs().into_iter().max_by_key(|output| output.value)
    }
}
