//! The tables of an export, and how a block fills them.

use std::fs::{self, File};
use std::path::Path;

use anyhow::Context;
use parquet::file::reader::SerializedFileReader;
use parquet::record::RowAccessor;
use synod_api::records::RecordWrite;
use synod_explorer_index::explore::TxView;
use synod_explorer_index::reward::Reward;
use synod_explorer_index::store::BlockRecord;
use synod_primitives::TxOut;
use synod_records::Change;
use synod_script::esplora_type;

use super::table_writer::{Column, FILE, Kind, PARTITION_PREFIX, TableWriter};
use crate::views::scripts::address_of;

pub(super) const BLOCKS_FOLDER: &str = "blocks";
pub(super) const RECORDS_FOLDER: &str = "records";
const FOLDERS: [&str; 5] = [
    BLOCKS_FOLDER,
    "transactions",
    "inputs",
    "outputs",
    RECORDS_FOLDER,
];

const BLOCKS: [Column; 12] = [
    ("height", Kind::Number),
    ("hash", Kind::Text),
    // Unix seconds.
    ("time", Kind::Number),
    ("tx_count", Kind::Number),
    ("size", Kind::Number),
    ("weight", Kind::Number),
    ("fees_sat", Kind::Number),
    ("reward_sat", Kind::Number),
    ("output_sat", Kind::Number),
    ("median_rate", Kind::Decimal),
    ("difficulty", Kind::Decimal),
    ("miner", Kind::Text),
];
const TRANSACTIONS: [Column; 9] = [
    ("height", Kind::Number),
    ("position", Kind::Number),
    ("txid", Kind::Text),
    ("input_count", Kind::Number),
    ("output_count", Kind::Number),
    ("output_sat", Kind::Number),
    ("fee_sat", Kind::Number),
    ("vsize", Kind::Number),
    ("time", Kind::Number),
];
const INPUTS: [Column; 7] = [
    ("height", Kind::Number),
    ("txid", Kind::Text),
    ("input", Kind::Number),
    ("spent_txid", Kind::Text),
    ("spent_output", Kind::Number),
    ("value_sat", Kind::Number),
    ("address", Kind::Text),
];
/// The last column is written only on request.
const OUTPUTS: [Column; 7] = [
    ("height", Kind::Number),
    ("txid", Kind::Text),
    ("output", Kind::Number),
    ("value_sat", Kind::Number),
    ("type", Kind::Text),
    ("address", Kind::Text),
    ("reference", Kind::Text),
];
const RECORDS: [Column; 9] = [
    ("height", Kind::Number),
    ("position", Kind::Number),
    ("txid", Kind::Text),
    ("store", Kind::Text),
    ("key", Kind::Text),
    ("value", Kind::Text),
    ("is_deleted", Kind::Number),
    ("writer", Kind::Text),
    ("time", Kind::Number),
];

/// The files of a partition.
pub(super) struct Tables {
    blocks: TableWriter,
    transactions: TableWriter,
    inputs: TableWriter,
    outputs: TableWriter,
    records: TableWriter,
}

impl Tables {
    pub(super) fn create(out: &Path, first: u32, with_references: bool) -> anyhow::Result<Self> {
        let writer = |name: &str, columns| TableWriter::create(&out.join(name), first, columns);
        let [blocks, transactions, inputs, outputs, records] = FOLDERS;
        Ok(Self {
            blocks: writer(blocks, &BLOCKS)?,
            transactions: writer(transactions, &TRANSACTIONS)?,
            inputs: writer(inputs, &INPUTS)?,
            outputs: writer(
                outputs,
                &OUTPUTS[..OUTPUTS.len() - usize::from(!with_references)],
            )?,
            records: writer(records, &RECORDS)?,
        })
    }

    /// Removes the partitions that begin above a height, which an export of a longer chain left.
    pub(super) fn remove_above(out: &Path, height: u32) -> anyhow::Result<()> {
        for table in FOLDERS
            .map(|it| out.join(it))
            .iter()
            .filter(|it| it.is_dir())
        {
            for entry in fs::read_dir(table)? {
                let folder = entry?.path();
                let name = folder.file_name().and_then(|it| it.to_str());
                let first = name.and_then(|it| it.strip_prefix(PARTITION_PREFIX)?.parse().ok());
                let file = folder.join(FILE);
                if first > Some(height) && file.exists() {
                    fs::remove_file(&file)
                        .with_context(|| format!("cannot remove {}", file.display()))?;
                    // The folder stays if it has files that are not ours.
                    let _ = fs::remove_dir(&folder);
                }
            }
        }
        Ok(())
    }

    /// Adds a block with its transactions.
    pub(super) fn add(&mut self, record: &BlockRecord, views: &[TxView]) -> anyhow::Result<()> {
        let reward = views.first().and_then(TxView::reward);
        self.blocks.row([
            record.height.into(),
            record.hash.to_string().into(),
            record.header.time.into(),
            record.tx_count.into(),
            record.size.into(),
            record.weight.into(),
            record.fees_sat.into(),
            reward.as_ref().map_or(0, Reward::sat).into(),
            record.output_sat.into(),
            record.rates.unwrap_or_default().median().into(),
            record.header.bits.difficulty().into(),
            address(reward.as_ref().and_then(Reward::payee).as_ref()).into(),
        ])?;
        for (position, view) in views.iter().enumerate() {
            self.add_transaction(record, position, view)?;
        }
        Ok(())
    }

    fn add_transaction(
        &mut self,
        record: &BlockRecord,
        position: usize,
        view: &TxView,
    ) -> anyhow::Result<()> {
        let transaction = &view.transaction;
        let txid = transaction.txid().to_string();
        self.transactions.row([
            record.height.into(),
            position.into(),
            txid.clone().into(),
            transaction.inputs().len().into(),
            transaction.outputs().len().into(),
            view.output_sat().into(),
            view.fee_sat.into(),
            transaction.weight().vsize().into(),
            record.header.time.into(),
        ])?;
        let inputs = transaction.inputs().iter().zip(&view.prevouts);
        // The input of a coinbase spends nothing.
        for (index, (input, prevout)) in inputs.enumerate().filter(|_| position > 0) {
            self.inputs.row([
                record.height.into(),
                txid.clone().into(),
                index.into(),
                input.prevout.txid.to_string().into(),
                input.prevout.vout.into(),
                prevout.as_ref().map_or(0, |it| it.value.sat()).into(),
                address(prevout.as_ref()).into(),
            ])?;
        }
        let scripts = transaction
            .outputs()
            .iter()
            .map(|it| it.script_pubkey.as_bytes());
        let references = synod_references::read(scripts);
        for (index, output) in transaction.outputs().iter().enumerate() {
            let script = output.script_pubkey.as_bytes();
            self.outputs.row([
                record.height.into(),
                txid.clone().into(),
                index.into(),
                output.value.sat().into(),
                esplora_type(script).to_owned().into(),
                address(Some(output)).into(),
                references
                    .get(&index)
                    .map(ToString::to_string)
                    .unwrap_or_default()
                    .into(),
            ])?;
        }
        Ok(())
    }

    /// Adds the changes of a batch that was applied.
    pub(super) fn add_changes(
        &mut self,
        (record, position): (&BlockRecord, usize),
        write: &RecordWrite,
        changes: Vec<Change>,
    ) -> anyhow::Result<()> {
        for Change { key, value } in changes {
            let is_deleted = u32::from(value.is_none());
            self.records.row([
                record.height.into(),
                position.into(),
                write.version.to_string().into(),
                write.store.clone().into(),
                key.into(),
                value.unwrap_or_default().into(),
                is_deleted.into(),
                write.writer.clone().into(),
                record.header.time.into(),
            ])?;
        }
        Ok(())
    }

    pub(super) fn close(self) -> anyhow::Result<()> {
        self.blocks.close()?;
        self.transactions.close()?;
        self.inputs.close()?;
        self.records.close()?;
        self.outputs.close()
    }
}

/// Reads the hash in the last row of a file of blocks.
pub(super) fn last_block_hash(path: &Path) -> Option<String> {
    let reader = SerializedFileReader::new(File::open(path).ok()?).ok()?;
    let row = reader.into_iter().last()?.ok()?;
    let column = BLOCKS.iter().position(|(name, _)| *name == "hash")?;
    row.get_string(column).ok().cloned()
}

/// The address of an output; empty where it has none.
fn address(output: Option<&TxOut>) -> String {
    let address = output.and_then(|it| address_of(it.script_pubkey.as_bytes()));
    address.unwrap_or_default()
}
