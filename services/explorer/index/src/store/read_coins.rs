//! Reads prevouts and the inputs that spend outputs.

use std::collections::HashMap;

use synod_primitives::{Amount, OutPoint, Script, TxOut, Txid};

use super::bulk::Bulk;
use super::value::{bytes_column, number_column};
use super::{HashPrefix, Reader, StoreError, TxNumber};

/// The input that spends an output.
#[derive(Clone, Copy, Debug)]
pub struct Spender {
    /// The spending transaction.
    pub txid: Txid,
    /// The index of its input.
    pub vin: u32,
    /// `None` while the spender is in the mempool.
    pub number: Option<TxNumber>,
}

impl Reader {
    /// Looks up outputs of the active chain, spent or not; those that are not there are left out.
    pub async fn outputs(
        &mut self,
        outpoints: &[OutPoint],
    ) -> Result<HashMap<OutPoint, TxOut>, StoreError> {
        const OUTPUTS: Bulk = Bulk {
            head: "WITH asked (half, txid, vout) AS (",
            tail: ") SELECT asked.txid, outputs.vout, outputs.value_sat, outputs.script
                   FROM asked CROSS JOIN parts CROSS JOIN tx_keys CROSS JOIN transactions CROSS JOIN outputs
                   WHERE tx_keys.part = parts.id AND tx_keys.head = asked.half
                       AND transactions.id = tx_keys.tx_id AND transactions.txid = asked.txid
                       AND outputs.tx_id = tx_keys.tx_id AND outputs.vout = asked.vout",
        };
        self.read_outputs(&OUTPUTS, outpoints).await
    }

    /// Looks up what transactions of the active chain spend. These outputs exist, so half of a txid identifies them.
    pub(crate) async fn confirmed_prevouts(
        &mut self,
        outpoints: &[OutPoint],
    ) -> Result<HashMap<OutPoint, TxOut>, StoreError> {
        const PREVOUTS: Bulk = Bulk {
            head: "WITH asked (half, txid, vout) AS (",
            tail: ") SELECT asked.txid, outputs.vout, outputs.value_sat, outputs.script
                   FROM asked CROSS JOIN parts CROSS JOIN tx_keys CROSS JOIN outputs
                   WHERE tx_keys.part = parts.id AND tx_keys.head = asked.half
                       AND outputs.tx_id = tx_keys.tx_id AND outputs.vout = asked.vout",
        };
        self.read_outputs(&PREVOUTS, outpoints).await
    }

    async fn read_outputs(
        &mut self,
        statement: &Bulk,
        outpoints: &[OutPoint],
    ) -> Result<HashMap<OutPoint, TxOut>, StoreError> {
        let rows = statement
            .fetch(&mut self.tx, outpoints, |outpoint| {
                let txid = outpoint.txid.as_bytes();
                let half = HashPrefix::of_txid(outpoint.txid).into();
                [half, txid[..].into(), outpoint.vout.into()]
            })
            .await?;
        let mut outputs = HashMap::with_capacity(rows.len());
        for row in rows {
            let txid = Txid::from_bytes(bytes_column(&row, "transactions", "txid")?);
            let script: Vec<u8> = row.try_get("script")?;
            let output = TxOut {
                value: Amount::from_sat(row.try_get("value_sat")?),
                script_pubkey: Script::new(script),
            };
            let outpoint = OutPoint::new(txid, number_column(&row, "outputs", "vout")?);
            outputs.insert(outpoint, output);
        }
        Ok(outputs)
    }

    /// Returns who spends the outputs of transactions of the active chain, on that chain.
    pub async fn spenders(
        &mut self,
        numbers: &[TxNumber],
    ) -> Result<HashMap<(TxNumber, u32), Spender>, StoreError> {
        const SPENDERS: Bulk = Bulk {
            head: "WITH asked (id) AS (",
            tail: ") SELECT spends.tx_id, spends.vout, spends.spent_by, spends.spent_vin,
                       transactions.txid
                   FROM asked CROSS JOIN parts CROSS JOIN spends CROSS JOIN transactions
                   WHERE spends.part = parts.id AND spends.tx_id = asked.id
                       AND transactions.id = spends.spent_by",
        };
        let rows = SPENDERS
            .fetch(&mut self.tx, numbers, |number| [number.column().into()])
            .await?;
        let mut spenders = HashMap::with_capacity(rows.len());
        for row in rows {
            let number = TxNumber::from_column(row.try_get("tx_id")?);
            let spender = Spender {
                txid: Txid::from_bytes(bytes_column(&row, "transactions", "txid")?),
                vin: number_column(&row, "spends", "spent_vin")?,
                number: Some(TxNumber::from_column(row.try_get("spent_by")?)),
            };
            spenders.insert((number, number_column(&row, "spends", "vout")?), spender);
        }
        Ok(spenders)
    }
}
