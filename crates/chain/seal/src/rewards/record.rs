//! The coinbase output that states how a block changes the reward pool (ADR 36).

use synod_primitives::{Amount, Script, TxOut};

use crate::quantity::DelegateHash;

/// `OP_RETURN OP_PUSHDATA1`; the length follows.
const OPCODES: [u8; 2] = [0x6a, 0x4c];
const MAGIC: &[u8] = b"SYNR";
/// The size of the largest record as an output: amount, lengths, opcodes, fields, and a script of 34 bytes.
pub const MAX_POOL_RECORD_SIZE: usize = 8 + 1 + 3 + 4 + 3 * 8 + 20 + 34;

/// How a coinbase changes the reward pool. No amount exceeds 21 million coins.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PoolRecord {
    /// The balance that the parent block left.
    pub before_sat: u64,
    /// What the outputs before the record take from it.
    pub paid_sat: u64,
    /// The validator whose blocks earned those outputs; zero if there are none.
    pub paid_for: DelegateHash,
    /// The credit of the proposer's delegators.
    pub shared_sat: u64,
    /// The credit of the proposer.
    pub own_sat: u64,
    /// Where the proposer's credit will be paid; empty if the proposer is paid at once.
    pub payout: Script,
    /// What the outputs after the record pay at once.
    pub direct_sat: u64,
}

impl PoolRecord {
    /// Reads the first record among the outputs of a coinbase; `None` if there is none, or it pays more than the pool has.
    #[must_use]
    pub fn find(outputs: &[TxOut]) -> Option<Self> {
        let (index, fields) = outputs
            .iter()
            .enumerate()
            .find_map(|(index, output)| Some((index, fields(output)?)))?;
        let (before, fields) = fields.split_first_chunk()?;
        let (shared, fields) = fields.split_first_chunk()?;
        let (own, fields) = fields.split_first_chunk()?;
        let (paid_for, payout) = fields.split_first_chunk()?;
        let sat = |amount: Amount| amount.is_in_range().then(|| amount.to_sat_unsigned());
        let stated = |bytes: &[u8; 8]| sat(Amount::from_sat(i64::from_le_bytes(*bytes)));
        let total = |outputs: &[TxOut]| {
            sat(outputs
                .iter()
                .map(|output| output.value)
                .sum::<Option<Amount>>()?)
        };
        let record = Self {
            before_sat: stated(before)?,
            paid_sat: total(&outputs[..index])?,
            paid_for: DelegateHash(*paid_for),
            shared_sat: stated(shared)?,
            own_sat: stated(own)?,
            payout: Script::new(payout.to_vec()),
            direct_sat: total(&outputs[index..])?,
        };
        (record.paid_sat <= record.before_sat).then_some(record)
    }

    /// Returns the balance that the block leaves.
    #[must_use]
    pub fn after_sat(&self) -> u64 {
        self.before_sat - self.paid_sat + self.shared_sat + self.own_sat
    }

    /// Returns the subsidy and fees that the block claims.
    #[must_use]
    pub fn reward(&self) -> Amount {
        Amount::from_sat((self.shared_sat + self.own_sat + self.direct_sat).cast_signed())
    }

    /// Returns the record as an output.
    ///
    /// # Panics
    /// When the payout script has more than 207 bytes.
    #[must_use]
    pub fn output(&self) -> TxOut {
        let amounts = [self.before_sat, self.shared_sat, self.own_sat].map(u64::to_le_bytes);
        let data = [
            MAGIC,
            amounts.as_flattened(),
            &self.paid_for.0,
            self.payout.as_bytes(),
        ]
        .concat();
        let length = u8::try_from(data.len()).expect("an account's script is short");
        TxOut {
            value: Amount::ZERO,
            script_pubkey: Script::new([&OPCODES[..], &[length], &data].concat()),
        }
    }
}

fn fields(output: &TxOut) -> Option<&[u8]> {
    let (length, data) = output
        .script_pubkey
        .as_bytes()
        .strip_prefix(&OPCODES)?
        .split_first()?;
    data.strip_prefix(MAGIC)
        .filter(|_| data.len() == usize::from(*length))
}
