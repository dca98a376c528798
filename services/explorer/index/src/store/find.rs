//! Finding outputs for the writer.

use std::collections::HashMap;

use synod_primitives::{Amount, OutPoint, Script, TxOut, Txid, sha256};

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

impl WriteTx<'_> {
    /// Looks up outputs of the active chain with whether they are spent on it; those that are not there
    /// are left out.
    ///
    /// # Errors
    /// The database failed.
    pub fn coins(&self, outpoints: &[OutPoint]) -> Result<HashMap<OutPoint, Coin>, StoreError> {
        let found: Vec<_> = self.find_outputs(outpoints)?.into_iter().collect();
        let places = found.iter().map(|(outpoint, found)| {
            [
                found.part.into(),
                found.script.column().into(),
                found.number.into(),
                outpoint.vout.into(),
            ]
        });
        let unspent = self.tx.first_each(
            "SELECT vout FROM unspent WHERE part = ? AND script = ? AND tx_id = ? AND vout = ?",
            places,
            |_| Ok(()),
        )?;
        let coins = found.into_iter().zip(unspent);
        Ok(coins
            .map(|((outpoint, found), unspent)| {
                let (output, is_spent) = (found.output, unspent.is_none());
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
            // Correctness: after a reorganisation what is remembered is of the branch that was left.
            let recent = (!self.changes.is_reorganised).then(|| self.recent.get(outpoint));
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
        let places = self.find_transactions(outpoints.iter().map(|outpoint| outpoint.txid))?;
        let place = |outpoint: &OutPoint| {
            let (part, number) = *places.get(&outpoint.txid)?;
            Some((number, part, *outpoint))
        };
        let mut wanted: Vec<_> = outpoints.iter().filter_map(place).collect();
        // In the order of the chain, in which the outputs stand.
        wanted.sort_unstable();
        let outputs = self.tx.first_each(
            "SELECT value_sat, script FROM outputs WHERE tx_id = ? AND vout = ?",
            wanted
                .iter()
                .map(|(number, _, outpoint)| [(*number).into(), outpoint.vout.into()]),
            |row| {
                Ok(TxOut {
                    value: Amount::from_sat(row.get(0)?),
                    script_pubkey: Script::new(row.get::<Vec<u8>>(1)?),
                })
            },
        )?;
        let found = wanted.into_iter().zip(outputs);
        Ok(found
            .filter_map(|((number, part, outpoint), output)| {
                let output = output?;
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
    fn find_transactions(
        &self,
        txids: impl Iterator<Item = Txid>,
    ) -> Result<HashMap<Txid, (i64, TxNumber)>, StoreError> {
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
            let found = self.tx.first_each(
                "SELECT tx_id FROM tx_keys WHERE part = ? AND head = ? ORDER BY tx_id DESC LIMIT 1",
                missing
                    .iter()
                    .map(|(prefix, _)| [part.id.into(), prefix.column().into()]),
                |row| row.get(0).map(TxNumber::from_column),
            )?;
            let mut left = Vec::new();
            for ((prefix, txid), found) in missing.into_iter().zip(found) {
                match found {
                    Some(number) => {
                        places.insert(txid, (part.id, number));
                    }
                    None => left.push((prefix, txid)),
                }
            }
            missing = left;
        }
        Ok(places)
    }
}
