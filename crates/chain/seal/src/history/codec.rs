//! The stored history: the moved outputs, then the keys. Lists follow their length in 4 bytes, fields are in the
//! order of their declaration, and a backing that has not ended has 0 as its last height.

use synod_primitives::{Amount, Height, Reader};

use super::{Backing, History, MovedStake};
use crate::ownership::{Commission, KeyRecord};
use crate::program::{STAKE_PROGRAM_SIZE, StakeProgram};
use crate::quantity::{DelegateHash, OwnerHash};
use crate::stake_codec::{put_count, put_outpoint, read_outpoint};

impl History {
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        put_count(out, self.moved.len());
        for (outpoint, stake) in &self.moved {
            put_outpoint(out, outpoint);
            out.extend(stake.program.script().as_bytes());
            out.extend(stake.amount.sat().to_le_bytes());
            put_count(out, stake.backings.len());
            for backing in &stake.backings {
                out.extend(backing.delegate.0);
                out.extend(backing.from.0.to_le_bytes());
                out.extend(backing.left.unwrap_or(Height::GENESIS).0.to_le_bytes());
                out.push(backing.is_registration.into());
            }
        }
        put_count(out, self.keys.len());
        for (delegate, record) in &self.keys {
            out.extend(delegate.0);
            out.extend(record.owner.0);
            out.push(record.is_proven.into());
            put_outpoint(out, &record.registration);
            out.extend(record.anchor);
            put_outpoint(out, &record.anchored_by);
            out.extend([
                record.commission.former_percent,
                record.commission.declared_percent,
            ]);
            out.extend(record.commission.from.0.to_le_bytes());
        }
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Option<Self> {
        Some(Self {
            moved: read_list(reader, |reader| {
                Some((read_outpoint(reader)?, read_moved(reader)?))
            })?,
            keys: read_list(reader, |reader| {
                Some((DelegateHash(reader.read_array().ok()?), read_key(reader)?))
            })?,
        })
    }
}

fn read_list<T, C: FromIterator<T>>(
    reader: &mut Reader<'_>,
    read: fn(&mut Reader<'_>) -> Option<T>,
) -> Option<C> {
    (0..reader.read_u32().ok()?).map(|_| read(reader)).collect()
}

fn read_moved(reader: &mut Reader<'_>) -> Option<MovedStake> {
    Some(MovedStake {
        program: StakeProgram::of_script(&reader.read_bytes(2 + STAKE_PROGRAM_SIZE).ok()?)?,
        amount: Amount::from_sat(i64::from_le_bytes(reader.read_array().ok()?)),
        backings: read_list(reader, read_backing)?,
    })
}

fn read_backing(reader: &mut Reader<'_>) -> Option<Backing> {
    Some(Backing {
        delegate: DelegateHash(reader.read_array().ok()?),
        from: Height(reader.read_u32().ok()?),
        left: Some(Height(reader.read_u32().ok()?)).filter(|left| *left > Height::GENESIS),
        is_registration: reader.read_u8().ok()? != 0,
    })
}

fn read_key(reader: &mut Reader<'_>) -> Option<KeyRecord> {
    Some(KeyRecord {
        owner: OwnerHash(reader.read_array().ok()?),
        is_proven: reader.read_u8().ok()? != 0,
        registration: read_outpoint(reader)?,
        anchor: reader.read_array().ok()?,
        anchored_by: read_outpoint(reader)?,
        commission: Commission {
            former_percent: reader.read_u8().ok()?,
            declared_percent: reader.read_u8().ok()?,
            from: Height(reader.read_u32().ok()?),
        },
    })
}
