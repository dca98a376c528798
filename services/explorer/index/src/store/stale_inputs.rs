//! Finds the transactions of stale blocks by the outputs that they spend.

use std::collections::HashSet;

use synod_primitives::{Block, BlockHash, OutPoint, Transaction};

use super::bulk::Bulk;
use super::disconnect::payments;
use super::value::bytes_column;
use super::{Reader, StoreError, WriteTx};

impl WriteTx<'_> {
    pub(super) fn insert_stale_inputs(&self, block: &Block) -> Result<(), StoreError> {
        const INPUTS: Bulk = Bulk {
            head: "INSERT INTO stale_inputs (txid, vout, block)",
            tail: "ON CONFLICT DO NOTHING",
        };
        let hash = block.hash();
        let inputs = payments(block).iter().flat_map(Transaction::inputs);
        let rows = inputs.map(|input| {
            let OutPoint { txid, vout } = input.prevout;
            [txid.into(), vout.into(), hash.as_bytes()[..].into()]
        });
        self.tx.run_bulk(&INPUTS, rows)?;
        Ok(())
    }

    /// Stores the inputs and terms of one block that an earlier release disconnected; false if none is left.
    pub(super) fn apply_stale_backlog(&self) -> Result<bool, StoreError> {
        let sql = "SELECT raw FROM stale_backlog JOIN stale_blocks USING (hash) LIMIT 1";
        let Some(raw) = self.tx.first(sql, &[], |row| row.get::<Vec<u8>>(0))? else {
            return Ok(false);
        };
        let block = Block::decode(&raw.into());
        let block = block.map_err(|_| StoreError::bad_row("stale_blocks", "raw", ""))?;
        self.insert_stale_inputs(&block)?;
        self.insert_stale_terms(&block)?;
        let sql = "DELETE FROM stale_backlog WHERE hash = $1";
        self.tx.run(sql, &[block.hash().as_bytes()[..].into()])?;
        Ok(true)
    }
}

impl Reader {
    /// Lists the transactions of stale blocks that spend one of the outputs, once for each such block.
    pub(crate) async fn stale_spenders(
        &mut self,
        outpoints: &[OutPoint],
    ) -> Result<Vec<Transaction>, StoreError> {
        const BLOCKS: Bulk = Bulk {
            head: "WITH asked (txid, vout) AS (",
            tail: ") SELECT DISTINCT block FROM asked CROSS JOIN stale_inputs
                   WHERE stale_inputs.txid = asked.txid AND stale_inputs.vout = asked.vout",
        };
        let rows = BLOCKS
            .fetch(&mut self.tx, outpoints, |outpoint| {
                [outpoint.txid.as_bytes()[..].into(), outpoint.vout.into()]
            })
            .await?;
        let hashes: HashSet<BlockHash> = rows
            .iter()
            .map(|row| bytes_column(row, "stale_inputs", "block").map(BlockHash::from_bytes))
            .collect::<Result<_, _>>()?;
        let wanted: HashSet<&OutPoint> = outpoints.iter().collect();
        let mut found = Vec::new();
        for hash in hashes {
            if let Some((_, block)) = self.block(hash).await?.and_then(|record| record.stale) {
                let spenders = payments(&block).iter().filter(|it| {
                    it.inputs()
                        .iter()
                        .any(|input| wanted.contains(&input.prevout))
                });
                found.extend(spenders.cloned());
            }
        }
        Ok(found)
    }
}
