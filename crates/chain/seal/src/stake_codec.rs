//! Serializes a stake table, so that an engine's state at a block can be stored.
//!
//! The number of outputs in 4 bytes, and of each: its outpoint, kind (0 bonded, 1 unbonding),
//! owner, delegate, amount in 8 bytes, height in 4, 0 or (1 + commission) with the anchor,
//! 0 or 1 with the candidate's name after its length in 2 bytes. Then the number of guilty delegates, and of
//! each its hash and count in 4 bytes. Numbers are little-endian. Under the amendment that number has its highest
//! bit set, and the history follows. With the next bit set, the reward pool follows, and with the third the departures.

use synod_primitives::{Amount, Height, OutPoint, Reader, Txid};

use crate::departure;
use crate::history::History;
use crate::program::{StakeKind, StakeProgram};
use crate::quantity::{DelegateHash, OwnerHash};
use crate::rewards::RewardPool;
use crate::stake::{StakeCoin, StakeTable};

const HAS_HISTORY: u32 = 1 << 31;
const HAS_POOL: u32 = 1 << 30;
const HAS_DEPARTURES: u32 = 1 << 29;

impl StakeTable {
    /// Appends the table.
    ///
    /// # Panics
    /// When it holds 2^32 outputs.
    pub fn encode(&self, out: &mut Vec<u8>) {
        put_count(out, self.coins.len());
        for (outpoint, coin) in &self.coins {
            put_outpoint(out, outpoint);
            put_coin(out, coin);
        }
        let has_pool = self.pool.balance_sat > 0;
        let has_departures = !self.departures.is_empty();
        let flags = HAS_HISTORY * u32::from(self.history.is_some())
            + HAS_POOL * u32::from(has_pool)
            + HAS_DEPARTURES * u32::from(has_departures);
        put_count(out, self.guilty.len() | flags as usize);
        for (delegate, count) in &self.guilty {
            out.extend_from_slice(&delegate.0);
            out.extend_from_slice(&count.to_le_bytes());
        }
        if let Some(history) = &self.history {
            history.encode(out);
        }
        if has_pool {
            self.pool.encode(out);
        }
        if has_departures {
            departure::encode(&self.departures, out);
        }
    }

    /// Reads what [`StakeTable::encode`] wrote; `None` for anything else.
    #[must_use]
    pub fn decode(reader: &mut Reader<'_>) -> Option<Self> {
        let mut table = Self::default();
        for _ in 0..reader.read_u32().ok()? {
            let outpoint = read_outpoint(reader)?;
            let is_next = table
                .coins
                .last_key_value()
                .is_none_or(|(last, _)| *last < outpoint);
            table.insert(outpoint, read_coin(reader).filter(|_| is_next)?);
        }
        let count = reader.read_u32().ok()?;
        for _ in 0..count & !(HAS_HISTORY | HAS_POOL | HAS_DEPARTURES) {
            let delegate = DelegateHash(reader.read_array().ok()?);
            let is_next = table
                .guilty
                .last_key_value()
                .is_none_or(|(last, _)| *last < delegate);
            table
                .guilty
                .insert(delegate, reader.read_u32().ok().filter(|_| is_next)?);
        }
        if count & HAS_HISTORY != 0 {
            table.history = Some(History::decode(reader)?);
        }
        if count & HAS_POOL != 0 {
            table.pool = RewardPool::decode(reader)?;
        }
        if count & HAS_DEPARTURES != 0 {
            table.departures = departure::decode(reader)?;
        }
        Some(table)
    }
}

/// Appends a count in 4 bytes, little-endian.
///
/// # Panics
/// When it is 2^32 or more.
pub fn put_count(out: &mut Vec<u8>, count: usize) {
    let count = u32::try_from(count).expect("memory holds fewer than 2^32 items");
    out.extend_from_slice(&count.to_le_bytes());
}

/// Appends an outpoint as a transaction's input has it.
pub fn put_outpoint(out: &mut Vec<u8>, outpoint: &OutPoint) {
    out.extend_from_slice(outpoint.txid.as_bytes());
    out.extend_from_slice(&outpoint.vout.to_le_bytes());
}

/// Reads what [`put_outpoint`] wrote; `None` if the bytes end early.
#[must_use]
pub fn read_outpoint(reader: &mut Reader<'_>) -> Option<OutPoint> {
    let txid = Txid::from_bytes(reader.read_array().ok()?);
    Some(OutPoint::new(txid, reader.read_u32().ok()?))
}

fn put_coin(out: &mut Vec<u8>, coin: &StakeCoin) {
    out.push(u8::from(coin.program.kind == StakeKind::Unbonding));
    out.extend_from_slice(&coin.program.owner.0);
    out.extend_from_slice(&coin.program.delegate.0);
    out.extend_from_slice(&coin.amount.sat().to_le_bytes());
    out.extend_from_slice(&coin.height.0.to_le_bytes());
    out.push(coin.anchor.map_or(0, |_| 1 + coin.commission_percent));
    out.extend_from_slice(coin.anchor.as_ref().map_or(&[], |it| it));
    out.push(u8::from(coin.candidate.is_some()));
    if let Some(name) = &coin.candidate {
        let length = u16::try_from(name.len()).expect("a name fits its output");
        out.extend_from_slice(&length.to_le_bytes());
        out.extend_from_slice(name.as_bytes());
    }
}

fn read_coin(reader: &mut Reader<'_>) -> Option<StakeCoin> {
    let kind = match reader.read_u8().ok()? {
        0 => StakeKind::Bonded,
        1 => StakeKind::Unbonding,
        _ => return None,
    };
    let program = StakeProgram {
        kind,
        owner: OwnerHash(reader.read_array().ok()?),
        delegate: DelegateHash(reader.read_array().ok()?),
    };
    let amount = Amount::from_sat(i64::from_le_bytes(reader.read_array().ok()?));
    let height = Height(reader.read_u32().ok()?);
    let (anchor, commission_percent) = match reader.read_u8().ok()? {
        0 => (None, 0),
        marker @ 1..=101 => (Some(reader.read_array().ok()?), marker - 1),
        _ => return None,
    };
    let candidate = match reader.read_u8().ok()? {
        0 => None,
        1 => {
            let length = u16::from_le_bytes(reader.read_array().ok()?);
            let name = reader.read_bytes(length.into()).ok()?;
            Some(String::from_utf8(name.to_vec()).ok()?)
        }
        _ => return None,
    };
    Some(StakeCoin {
        program,
        amount,
        height,
        anchor,
        candidate,
        commission_percent,
    })
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::stake::StakeChange;

    fn coin(kind: StakeKind, anchor: Option<[u8; 32]>, name: Option<&str>) -> StakeCoin {
        StakeCoin {
            program: StakeProgram {
                kind,
                owner: OwnerHash([1; 20]),
                delegate: DelegateHash([2; 20]),
            },
            amount: Amount::from_sat(12_345),
            height: Height(7),
            anchor,
            candidate: name.map(str::to_owned),
            commission_percent: anchor.map_or(0, |_| 100),
        }
    }

    #[test]
    fn the_stake_table_round_trips_and_truncated_encodings_are_rejected() {
        let outpoint = |byte| OutPoint::new(Txid::from_bytes([byte; 32]), byte.into());
        let mut table = StakeTable::default();
        let change = StakeChange {
            pool: None,
            created: vec![
                (
                    outpoint(1),
                    coin(StakeKind::Bonded, Some([3; 32]), Some("first")),
                ),
                (outpoint(2), coin(StakeKind::Bonded, None, None)),
                (outpoint(3), coin(StakeKind::Unbonding, None, Some(""))),
            ],
            spent: Vec::new(),
            guilty: vec![DelegateHash([5; 20]), DelegateHash([5; 20])],
            history: None,
        };
        table.apply(&change).expect("fits");
        let mut out = Vec::new();
        table.encode(&mut out);
        let bytes = Bytes::from(out);
        let read = |bytes: &Bytes| {
            let mut reader = Reader::new(bytes);
            let table = StakeTable::decode(&mut reader)?;
            reader.finish().ok().map(|()| table)
        };
        assert_eq!(read(&bytes), Some(table));
        for cut in 0..bytes.len() {
            assert_eq!(read(&bytes.slice(..cut)), None, "{cut}");
        }
    }
}
