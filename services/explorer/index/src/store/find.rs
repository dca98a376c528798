//! Finding outputs for the writer.

use std::collections::{HashMap, HashSet};

use synod_primitives::{Amount, OutPoint, Script, TxOut, Txid, sha256};

use super::bulk::Bulk;
use super::value::{Row, bytes_column, number_column};
use super::{HashPrefix, StoreError, TxNumber, UnspentOutput, WriteTx};

/// An output of the active chain.
#[derive(Clone, Debug)]
pub(crate) struct StoredOutput {
    /// The part of the index that its transaction is in.
    pub(super) part: i64,
    pub number: TxNumber,
    pub output: TxOut,
    /// Of the hash of its script.
    pub script: HashPrefix,
}

impl StoredOutput {
    fn as_unspent(&self) -> UnspentOutput {
        UnspentOutput {
            part: self.part,
            number: self.number,
            value_sat: self.output.value.sat(),
            script: self.script,
        }
    }
}

/// An output of the active chain that can be, or was, spent.
#[derive(Clone, Debug)]
pub struct Coin {
    pub output: TxOut,
    pub(crate) is_spent: bool,
}

/// Reads the columns that identify an output.
fn output_key(row: &Row) -> Result<(TxNumber, u32), StoreError> {
    let number = TxNumber::from_column(row.try_get("tx_id")?);
    Ok((number, number_column(row, "outputs", "vout")?))
}

impl WriteTx<'_> {
    /// Looks up outputs of the active chain with whether they are spent on it; those that are not there
    /// are left out.
    ///
    /// # Errors
    /// The database failed.
    pub fn coins(&self, outpoints: &[OutPoint]) -> Result<HashMap<OutPoint, Coin>, StoreError> {
        const UNSPENT: Bulk = Bulk {
            head: "WITH asked (part, script, tx_id, vout) AS (",
            tail: ") SELECT unspent.tx_id, unspent.vout FROM asked CROSS JOIN unspent
                   WHERE unspent.part = asked.part AND unspent.script = asked.script
                       AND unspent.tx_id = asked.tx_id AND unspent.vout = asked.vout",
        };
        let found = self.find_outputs(outpoints)?;
        let places = found.iter().map(|(outpoint, found)| {
            [
                found.part.into(),
                found.script.column().into(),
                found.number.into(),
                outpoint.vout.into(),
            ]
        });
        let rows = self.tx.run_bulk(&UNSPENT, places)?.rows;
        let unspent: HashSet<_> = rows.iter().map(output_key).collect::<Result<_, _>>()?;
        Ok(found
            .into_iter()
            .map(|(outpoint, found)| {
                let is_spent = !unspent.contains(&(found.number, outpoint.vout));
                let output = found.output;
                (outpoint, Coin { output, is_spent })
            })
            .collect())
    }

    /// Finds the outputs that a batch spends; those that are not there are left out.
    ///
    /// # Errors
    /// The database failed.
    pub(super) fn find_spent(
        &self,
        outpoints: &[OutPoint],
    ) -> Result<HashMap<OutPoint, UnspentOutput>, StoreError> {
        let mut found = HashMap::with_capacity(outpoints.len());
        let mut older = Vec::new();
        for outpoint in outpoints {
            // Correctness: after a reorganization what is remembered is of the branch that was left.
            let recent = (!self.changes.is_reorganized).then(|| self.recent.get(outpoint));
            match recent.flatten() {
                Some(output) => {
                    found.insert(*outpoint, output);
                }
                None => older.push(*outpoint),
            }
        }
        let stored = self.find_outputs(&older)?;
        found.extend(stored.iter().map(|(at, output)| (*at, output.as_unspent())));
        Ok(found)
    }

    /// Looks up outputs of the active chain; those that are not there are left out.
    ///
    /// # Errors
    /// The database failed.
    pub(super) fn find_outputs(
        &self,
        outpoints: &[OutPoint],
    ) -> Result<HashMap<OutPoint, StoredOutput>, StoreError> {
        const OUTPUTS: Bulk = Bulk {
            head: "WITH asked (tx_id, vout) AS (",
            tail: ") SELECT outputs.tx_id, outputs.vout, value_sat, script FROM asked CROSS JOIN outputs
                   WHERE outputs.tx_id = asked.tx_id AND outputs.vout = asked.vout",
        };
        let places = self.find_transactions(outpoints.iter().map(|outpoint| outpoint.txid))?;
        let place = |outpoint: &OutPoint| {
            let (part, number) = *places.get(&outpoint.txid)?;
            Some((number, part, *outpoint))
        };
        let mut wanted: Vec<_> = outpoints.iter().filter_map(place).collect();
        // In the order of the chain, in which the outputs are stored.
        wanted.sort_unstable();
        let keys = wanted
            .iter()
            .map(|(number, _, outpoint)| [(*number).into(), outpoint.vout.into()]);
        let mut outputs = HashMap::with_capacity(wanted.len());
        for row in self.tx.run_bulk(&OUTPUTS, keys)?.rows {
            let output = TxOut {
                value: Amount::from_sat(row.try_get("value_sat")?),
                script_pubkey: Script::new(row.try_get::<Vec<u8>>("script")?),
            };
            outputs.insert(output_key(&row)?, output);
        }
        Ok(wanted
            .into_iter()
            .filter_map(|(number, part, outpoint)| {
                let output = outputs.remove(&(number, outpoint.vout))?;
                let script = HashPrefix::of(&sha256(output.script_pubkey.as_bytes()));
                let stored = StoredOutput {
                    part,
                    number,
                    output,
                    script,
                };
                Some((outpoint, stored))
            })
            .collect())
    }

    /// Finds the part and the place of transactions, the newest where several have one id.
    pub(crate) fn find_transactions(
        &self,
        txids: impl Iterator<Item = Txid>,
    ) -> Result<HashMap<Txid, (i64, TxNumber)>, StoreError> {
        const KEYS: Bulk = Bulk {
            head: "WITH asked (part, head) AS (",
            tail: ") SELECT tx_keys.head, tx_id FROM asked CROSS JOIN tx_keys
                   WHERE tx_keys.part = asked.part AND tx_keys.head = asked.head",
        };
        let mut missing: Vec<(HashPrefix, Txid)> = txids
            .map(|txid| (HashPrefix::of_txid(txid), txid))
            .collect();
        missing.sort_unstable();
        missing.dedup();
        let mut places = HashMap::with_capacity(missing.len());
        // Most outputs are spent soon, so the newest part has most of them.
        for part in &self.parts {
            if missing.is_empty() {
                break;
            }
            let keys = missing
                .iter()
                .map(|(prefix, _)| [part.id.into(), prefix.column().into()]);
            let mut newest = HashMap::<HashPrefix, TxNumber>::new();
            for row in self.tx.run_bulk(&KEYS, keys)?.rows {
                let prefix = bytes_column(&row, "tx_keys", "head")?.into();
                let number = TxNumber::from_column(row.try_get("tx_id")?);
                let known = newest.entry(prefix).or_insert(number);
                *known = number.max(*known);
            }
            missing.retain(|(prefix, txid)| {
                let found = newest.get(prefix);
                places.extend(found.map(|number| (*txid, (part.id, *number))));
                found.is_none()
            });
        }
        Ok(places)
    }
}
