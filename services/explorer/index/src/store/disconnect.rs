//! Disconnects blocks from the active chain and keeps them as stale blocks.

use synod_primitives::{Block, BlockHash, OutPoint, Transaction, Txid, Work, sha256};

use super::bulk::Bulk;
use super::value::{Value, bytes_column};
use super::{HashPrefix, StoreError, Tip, TxNumber, WriteTx};

/// Transactions of stale blocks that are handed back at most, newest block first; the node's
/// mempool reports the others.
const MAX_HANDED_BACK: usize = 20_000;

/// Where the active chain is left, and for what.
#[derive(Clone, Debug)]
pub(crate) struct Fork {
    /// Unix seconds.
    pub time: i64,
    /// The height of the last block that stays.
    pub height: u32,
    pub old_tip: BlockHash,
    pub old_height: u32,
    pub old_work: Work,
    pub new_tip: BlockHash,
    pub new_height: u32,
    pub new_work: Work,
    pub is_node_change: bool,
}

/// The transactions of a block without the coinbase.
pub(super) fn payments(block: &Block) -> &[Transaction] {
    block.transactions().get(1..).unwrap_or_default()
}

/// The id of the transaction that makes a block's new coins, by which its page is found.
pub(super) fn coinbase_of(block: &Block) -> Vec<u8> {
    let coinbase = block.transactions().first();
    coinbase.map_or_else(Vec::new, |it| it.txid().as_bytes().to_vec())
}

impl WriteTx<'_> {
    /// Takes every block above the fork off the active chain, keeps them as stale blocks and
    /// records the reorganization. Returns their transactions, excluding coinbases.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) fn disconnect(&mut self, fork: &Fork) -> Result<Vec<Transaction>, StoreError> {
        self.changes.is_reorganized = true;
        let reorg = self.insert_reorg(fork)?;
        let mut handed_back: Vec<Transaction> = Vec::new();
        let mut dropped = Vec::new();
        for height in (fork.height + 1..=fork.old_height).rev() {
            let block = self.read_block(height)?;
            self.keep_stale(reorg, height, &block)?;
            self.undo(height, &block)?;
            let payments = payments(&block);
            dropped.extend(payments.iter().map(|tx| (tx.txid(), block.hash())));
            if handed_back.len() < MAX_HANDED_BACK {
                // Parents come before children: the block's order, older blocks first.
                handed_back.splice(0..0, payments.iter().cloned());
            }
        }
        self.insert_dropped(reorg, &dropped)?;
        self.undo_payloads(fork.height)?;
        self.undo_references(fork.height + 1)?;
        self.undo_stake(fork.height + 1)?;
        self.undo_totals(fork.height + 1)?;
        for part in &mut self.parts {
            part.last_height = part.last_height.min(fork.height);
        }
        let sql = "UPDATE parts SET last_height = $1 WHERE last_height > $1";
        self.tx.run(sql, &[fork.height.into()])?;
        Ok(handed_back)
    }

    /// Returns the last height that the branch of an earlier tip shares with the active chain, if the index has that branch.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) fn fork_height(&self, tip: Tip) -> Result<Option<u32>, StoreError> {
        // In a header, the parent's hash follows the four bytes of the version.
        let sql = "SELECT substr(raw, 5, 32) AS parent FROM stale_blocks WHERE hash = $1";
        let mut hash = tip.hash;
        for height in (0..=tip.height).rev() {
            let active = self.blocks_down_from(height, 1)?;
            if active.iter().any(|it| it.tip.hash == hash) {
                return Ok(Some(height));
            }
            let parent = self.tx.first(sql, &[hash.as_bytes()[..].into()], |row| {
                bytes_column(row, "stale_blocks", "parent")
            })?;
            let Some(parent) = parent else { break };
            hash = BlockHash::from_bytes(parent);
        }
        Ok(None)
    }

    fn insert_reorg(&self, fork: &Fork) -> Result<i64, StoreError> {
        let id = self.tx.first(
            "INSERT INTO reorgs (time, fork_height, depth, old_tip, old_height, old_work, new_tip,
             new_height, new_work, is_node_change, dropped)
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, 0) RETURNING id",
            &[
                fork.time.into(),
                fork.height.into(),
                (fork.old_height - fork.height).into(),
                fork.old_tip.as_bytes()[..].into(),
                fork.old_height.into(),
                fork.old_work.to_be_bytes().to_vec().into(),
                fork.new_tip.as_bytes()[..].into(),
                fork.new_height.into(),
                fork.new_work.to_be_bytes().to_vec().into(),
                i64::from(fork.is_node_change).into(),
            ],
            |row| row.get(0),
        )?;
        id.ok_or_else(|| StoreError::bad_row("reorgs", "id", fork.height))
    }

    /// Puts a block of the active chain together.
    ///
    /// # Errors
    /// The database failed, or there is no such block.
    pub(crate) fn read_block(&self, height: u32) -> Result<Block, StoreError> {
        let sql = "SELECT header FROM blocks WHERE height = $1";
        let header: Option<Vec<u8>> = self.tx.first(sql, &[height.into()], |row| row.get(0))?;
        let range = [TxNumber::new(height, 0), TxNumber::new(height + 1, 0)].map(Value::from);
        let sql = "SELECT raw FROM transactions WHERE id >= $1 AND id < $2 ORDER BY id";
        let raws: Vec<Vec<u8>> = self.tx.rows(sql, &range, |row| row.get(0))?;
        let block = header.and_then(|header| super::block_of(header, &raws));
        block.ok_or_else(|| StoreError::bad_row("blocks", "raw", height))
    }

    fn keep_stale(&self, reorg: i64, height: u32, block: &Block) -> Result<(), StoreError> {
        self.tx.run(
            "INSERT INTO stale_blocks (hash, height, median_time, fees_sat, output_sat,
             chainwork, seen_at, reorg_id, raw, coinbase)
             SELECT hash, height, median_time, fees_sat, output_sat, chainwork, seen_at, $1, $2, $3
             FROM blocks WHERE height = $4
             ON CONFLICT (hash) DO UPDATE SET reorg_id = excluded.reorg_id",
            &[
                reorg.into(),
                block.raw()[..].into(),
                coinbase_of(block).into(),
                height.into(),
            ],
        )?;
        self.insert_stale_terms(block)?;
        self.insert_stale_inputs(block)
    }

    /// Deletes all rows of the last block.
    fn undo(&self, height: u32, block: &Block) -> Result<(), StoreError> {
        const HISTORY: Bulk = Bulk {
            head: "WITH given (part, script, first) AS (",
            tail: ") DELETE FROM history WHERE (part, script, tx_id) IN (
                       SELECT own.part, own.script, own.tx_id FROM given CROSS JOIN history AS own
                       WHERE own.part = given.part AND own.script = given.script AND own.tx_id >= given.first)",
        };
        let part = self.part_of(height).map_or(0, |part| part.id);
        // Inputs first: they may restore outputs of this same block.
        let mut scripts = self.undo_inputs(part, block)?;
        let mut outputs = Vec::new();
        for (position, transaction) in (0..).zip(block.transactions()) {
            for (vout, output) in (0..).zip(transaction.outputs()) {
                let script = HashPrefix::of(&sha256(output.script_pubkey.as_bytes()));
                outputs.push((script, (TxNumber::new(height, position), vout)));
            }
        }
        self.remove_unspent(outputs.iter().map(|(script, place)| (part, script, *place)))?;
        self.delete_tx_keys(part, height, block)?;
        scripts.extend(outputs.iter().map(|(script, _)| *script));
        scripts.sort_unstable();
        scripts.dedup();
        let first = TxNumber::new(height, 0);
        let rows = scripts
            .iter()
            .map(|script| [part.into(), script.column().into(), first.into()]);
        self.tx.run_bulk(&HISTORY, rows)?;
        self.tx
            .run("DELETE FROM outputs WHERE tx_id >= $1", &[first.into()])?;
        self.tx
            .run("DELETE FROM transactions WHERE id >= $1", &[first.into()])?;
        self.tx
            .run("DELETE FROM blocks WHERE height >= $1", &[height.into()])?;
        Ok(())
    }

    /// Marks the outputs that a block spends as unspent; returns their scripts.
    fn undo_inputs(&self, part: i64, block: &Block) -> Result<Vec<HashPrefix>, StoreError> {
        const SPENDS: Bulk = Bulk {
            head: "WITH given (part, tx_id, vout) AS (",
            tail: ") DELETE FROM spends WHERE (part, tx_id, vout) IN (SELECT * FROM given)",
        };
        let inputs = payments(block).iter().flat_map(Transaction::inputs);
        let spent: Vec<OutPoint> = inputs.map(|input| input.prevout).collect();
        let spent = self.find_outputs(&spent)?;
        let rows = spent
            .iter()
            .map(|(outpoint, found)| [part.into(), found.number.into(), outpoint.vout.into()]);
        self.tx.run_bulk(&SPENDS, rows)?;
        self.add_unspent(spent.iter().map(|(outpoint, found)| {
            let place = (found.number, outpoint.vout);
            ((found.part, &found.script, place), found.output.value.sat())
        }))?;
        Ok(spent.values().map(|found| found.script).collect())
    }

    fn delete_tx_keys(&self, part: i64, height: u32, block: &Block) -> Result<(), StoreError> {
        const KEYS: Bulk = Bulk {
            head: "WITH given (part, head, tx_id) AS (",
            tail: ") DELETE FROM tx_keys WHERE (part, head, tx_id) IN (SELECT * FROM given)",
        };
        let rows = (0..).zip(block.transactions()).map(|(position, tx)| {
            let number = TxNumber::new(height, position);
            [
                part.into(),
                HashPrefix::of_txid(tx.txid()).into(),
                number.into(),
            ]
        });
        self.tx.run_bulk(&KEYS, rows)?;
        Ok(())
    }

    fn insert_dropped(&self, reorg: i64, dropped: &[(Txid, BlockHash)]) -> Result<(), StoreError> {
        let rows = (0i64..).zip(dropped).map(|(position, (txid, block))| {
            [
                reorg.into(),
                position.into(),
                txid.as_bytes()[..].into(),
                block.as_bytes()[..].into(),
            ]
        });
        let sql = "INSERT INTO dropped_transactions (reorg_id, position, txid, block)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        let count = i64::try_from(dropped.len()).unwrap_or(i64::MAX);
        let sql = "UPDATE reorgs SET dropped = $1 WHERE id = $2";
        self.tx.run(sql, &[count.into(), reorg.into()])?;
        Ok(())
    }
}
