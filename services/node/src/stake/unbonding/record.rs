//! The stored form of the unbonding stake: the bonded outputs, then the unbonding ones, each after their count in
//! 8 bytes. Numbers are little-endian, and an unspent output has 0 as the height of its spend.

use synod_primitives::encode::write_var_bytes;
use synod_primitives::{Amount, Height, OutPoint, Reader, Txid};
use synod_seal::StakeProgram;

use super::{Origin, UnbondingOutput, UnbondingStake};

impl UnbondingStake {
    pub(in crate::stake) fn encode(&self, out: &mut Vec<u8>) {
        out.extend((self.bonded.len() as u64).to_le_bytes());
        for (outpoint, (created, spent)) in &self.bonded {
            write_output(out, outpoint, *created, *spent);
        }
        out.extend((self.outputs.len() as u64).to_le_bytes());
        for (outpoint, output) in &self.outputs {
            write_output(out, outpoint, output.created, output.spent);
            write_var_bytes(out, output.program.script().as_bytes());
            out.extend(output.amount.sat().to_le_bytes());
            out.extend(output.origin.bonded.0.to_le_bytes());
            out.push(output.origin.has_registration.into());
        }
    }

    pub(in crate::stake) fn decode(reader: &mut Reader<'_>) -> Option<Self> {
        let mut stake = Self::default();
        for _ in 0..reader.read_u64().ok()? {
            let (outpoint, created, spent) = read_output(reader)?;
            stake.bonded.insert(outpoint, (created, spent));
        }
        for _ in 0..reader.read_u64().ok()? {
            let (outpoint, created, spent) = read_output(reader)?;
            let output = UnbondingOutput {
                program: StakeProgram::of_script(&reader.read_var_bytes().ok()?)?,
                amount: Amount::from_sat(i64::from_le_bytes(reader.read_array().ok()?)),
                created,
                origin: Origin {
                    bonded: Height(reader.read_u32().ok()?),
                    has_registration: reader.read_u8().ok()? != 0,
                },
                spent,
            };
            stake.outputs.insert(outpoint, output);
        }
        Some(stake)
    }
}

fn write_output(out: &mut Vec<u8>, outpoint: &OutPoint, created: Height, spent: Option<Height>) {
    out.extend(outpoint.txid.as_bytes());
    for number in [outpoint.vout, created.0, spent.unwrap_or(Height::GENESIS).0] {
        out.extend(number.to_le_bytes());
    }
}

fn read_output(reader: &mut Reader<'_>) -> Option<(OutPoint, Height, Option<Height>)> {
    let txid = Txid::from_bytes(reader.read_array().ok()?);
    let outpoint = OutPoint::new(txid, reader.read_u32().ok()?);
    let (created, spent) = (reader.read_u32().ok()?, reader.read_u32().ok()?);
    Some((
        outpoint,
        Height(created),
        (spent > 0).then_some(Height(spent)),
    ))
}
