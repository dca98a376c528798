//! Computes the rows that a batch of blocks adds to the index, without database access.
//!
//! Invariant: after [`Batch::resolve`] every input of the batch is matched with the output that
//! it spends, made in the batch itself or found in the index before.

use std::collections::HashMap;

use bytes::Bytes;
use synod_primitives::{
    Block, BlockHash, Header, OutPoint, Script, Transaction, Txid, Work, sha256,
};

use crate::stake::events::stake_transactions;
use crate::store::{
    BlockPayload, FeeRates, HashPrefix, ReferenceRow, ScriptStats, SpentOutput, StoreError,
    TxNumber, UnspentOutput,
};

/// What is known of a block beside its bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BlockStamp {
    pub height: u32,
    pub median_time: u32,
    pub chainwork: Work,
    /// Unix seconds at which the block was seen; `None` when it was caught up on.
    pub seen_at: Option<i64>,
}

/// A row of `blocks`.
#[derive(Debug)]
pub(crate) struct BlockRow {
    pub height: u32,
    pub hash: BlockHash,
    pub header: Header,
    pub median_time: u32,
    pub tx_count: u32,
    pub size: i64,
    pub weight: i64,
    pub fees_sat: i64,
    pub output_sat: i64,
    pub chainwork: Work,
    pub seen_at: Option<i64>,
    pub rates: FeeRates,
}

/// A row of `transactions`.
#[derive(Debug)]
pub(crate) struct TransactionRow {
    pub number: TxNumber,
    pub txid: Txid,
    pub fee_sat: i64,
    pub vsize: u64,
    pub raw: Bytes,
}

/// A row of `outputs`.
#[derive(Debug)]
pub(crate) struct OutputRow {
    pub outpoint: OutPoint,
    pub number: TxNumber,
    pub vout: u32,
    pub value_sat: i64,
    pub script: Script,
    /// Of the hash of its script.
    pub hash: HashPrefix,
    /// An input of the batch spends it.
    pub(crate) is_spent: bool,
}

/// A row of `spends`: an output, and the input that spends it.
#[derive(Debug)]
pub(crate) struct SpendRow {
    pub number: TxNumber,
    pub vout: u32,
    pub by: (TxNumber, u32),
}

/// What a transaction did to a script.
#[derive(Clone, Copy, Debug)]
pub struct HistoryRow {
    /// The start of the hash of the script.
    pub script: HashPrefix,
    /// The transaction's block and position.
    pub number: TxNumber,
    /// What the transaction paid to it and spent from it.
    pub sums: ScriptStats,
}

/// An input of the batch.
#[derive(Clone, Copy, Debug)]
struct Input {
    /// The output that it spends.
    outpoint: OutPoint,
    /// The index of its transaction in the batch.
    transaction: usize,
    vin: u32,
}

/// Rows of consecutive blocks.
#[derive(Default, Debug)]
pub(crate) struct Batch {
    pub blocks: Vec<BlockRow>,
    pub transactions: Vec<TransactionRow>,
    pub outputs: Vec<OutputRow>,
    /// Sorted by what is spent.
    pub spends: Vec<SpendRow>,
    /// Outputs made before the batch that it spends, in index order.
    pub spent: Vec<SpentOutput>,
    /// What its transactions write to key-value stores, in chain order.
    pub payloads: Vec<BlockPayload>,
    pub references: Vec<ReferenceRow>,
    /// The transactions that concern stake, in chain order.
    pub stake: Vec<(TxNumber, Transaction)>,
    output_index: HashMap<OutPoint, usize>,
    /// The inputs whose outputs were made before the batch.
    outside: Vec<Input>,
    touched: Vec<HistoryRow>,
}

impl Batch {
    /// Adds the next block.
    pub(crate) fn push(&mut self, block: &Block, stamp: BlockStamp) {
        let mut output_sat = 0;
        for (position, transaction) in (0..).zip(block.transactions()) {
            let number = TxNumber::new(stamp.height, position);
            output_sat += self.push_transaction(transaction, number);
            self.references
                .extend(ReferenceRow::of(transaction, number));
            self.payloads.extend(BlockPayload::of(transaction, number));
        }
        self.stake.extend(stake_transactions(block, stamp.height));
        self.blocks.push(BlockRow {
            height: stamp.height,
            hash: block.hash(),
            header: *block.header(),
            median_time: stamp.median_time,
            tx_count: u32::try_from(block.transactions().len()).unwrap_or(u32::MAX),
            size: i64::try_from(block.size()).unwrap_or(i64::MAX),
            weight: i64::try_from(block.weight().0).unwrap_or(i64::MAX),
            fees_sat: 0,
            output_sat,
            chainwork: stamp.chainwork,
            seen_at: stamp.seen_at,
            rates: FeeRates::default(),
        });
    }

    /// Adds a transaction; returns the sum of its outputs.
    fn push_transaction(&mut self, transaction: &Transaction, number: TxNumber) -> i64 {
        let index = self.transactions.len();
        let outputs = transaction
            .outputs()
            .iter()
            .map(|output| output.value.sat());
        let output_sat = outputs.fold(0i64, i64::saturating_add);
        let is_coinbase = transaction.is_coinbase();
        self.transactions.push(TransactionRow {
            number,
            txid: transaction.txid(),
            // Inputs are added as they are matched.
            fee_sat: if is_coinbase { 0 } else { -output_sat },
            vsize: transaction.weight().vsize(),
            raw: transaction.raw().clone(),
        });
        if !is_coinbase {
            for (vin, input) in (0..).zip(transaction.inputs()) {
                self.push_input(input.prevout, index, vin);
            }
        }
        for (vout, output) in (0..).zip(transaction.outputs()) {
            let script = &output.script_pubkey;
            if synod_script::is_unspendable(script.as_bytes()) {
                continue;
            }
            let value_sat = output.value.sat();
            let hash = HashPrefix::of(&sha256(script.as_bytes()));
            let funded = ScriptStats {
                funded_count: 1,
                funded_sat: value_sat,
                ..ScriptStats::default()
            };
            self.touched.push(HistoryRow {
                script: hash,
                number,
                sums: funded,
            });
            let outpoint = transaction.outpoint(vout);
            self.output_index.insert(outpoint, self.outputs.len());
            self.outputs.push(OutputRow {
                outpoint,
                number,
                vout,
                value_sat,
                script: script.clone(),
                hash,
                is_spent: false,
            });
        }
        output_sat
    }

    fn push_input(&mut self, outpoint: OutPoint, transaction: usize, vin: u32) {
        let input = Input {
            outpoint,
            transaction,
            vin,
        };
        let Some(&index) = self.output_index.get(&outpoint) else {
            self.outside.push(input);
            return;
        };
        let output = &mut self.outputs[index];
        output.is_spent = true;
        let (number, script, value_sat) = (output.number, output.hash, output.value_sat);
        self.spend(input, number, script, value_sat);
    }

    /// Records that an input spends an output of the transaction `number`.
    fn spend(&mut self, input: Input, number: TxNumber, script: HashPrefix, value_sat: i64) {
        let row = &mut self.transactions[input.transaction];
        row.fee_sat += value_sat;
        let (vout, by) = (input.outpoint.vout, (row.number, input.vin));
        self.spends.push(SpendRow { number, vout, by });
        let sums = ScriptStats {
            spent_count: 1,
            spent_sat: value_sat,
            ..ScriptStats::default()
        };
        self.touched.push(HistoryRow {
            script,
            number: by.0,
            sums,
        });
    }

    /// Lists the outputs made before the batch that it spends.
    pub(crate) fn external_spends(&self) -> Vec<OutPoint> {
        self.outside.iter().map(|input| input.outpoint).collect()
    }

    /// Matches the inputs that spend outputs made before the batch.
    ///
    /// # Errors
    /// [`StoreError::MissingCoin`] for one that is not there.
    pub(crate) fn resolve(
        &mut self,
        outputs: &HashMap<OutPoint, UnspentOutput>,
    ) -> Result<(), StoreError> {
        for input in std::mem::take(&mut self.outside) {
            let outpoint = input.outpoint;
            let found = outputs
                .get(&outpoint)
                .ok_or(StoreError::MissingCoin(outpoint))?;
            self.spend(input, found.number, found.script, found.value_sat);
            self.spent.push((outpoint, *found));
        }
        self.spends
            .sort_unstable_by_key(|row| (row.number, row.vout));
        // Parts follow the chain, and scripts are sorted within each.
        self.spent
            .sort_unstable_by_key(|(outpoint, found)| (found.place(), outpoint.vout));
        self.sum_fees();
        Ok(())
    }

    fn sum_fees(&mut self) {
        let mut transactions = self.transactions.iter();
        for block in &mut self.blocks {
            let of_block = transactions.by_ref().take(block.tx_count as usize);
            let payments: Vec<&TransactionRow> = of_block.skip(1).collect();
            block.fees_sat = payments.iter().map(|row| row.fee_sat).sum();
            let rate = |row: &&TransactionRow| row.fee_sat as f64 / row.vsize.max(1) as f64;
            block.rates = FeeRates::of(payments.iter().map(rate).collect());
        }
    }

    /// Merges what was touched into one row for each script and transaction, sorted.
    pub(crate) fn take_history(&mut self) -> Vec<HistoryRow> {
        let mut touched = std::mem::take(&mut self.touched);
        touched.sort_unstable_by_key(|row| (row.script, row.number));
        let mut history: Vec<HistoryRow> = Vec::with_capacity(touched.len());
        for row in touched {
            match history.last_mut() {
                Some(last) if (last.script, last.number) == (row.script, row.number) => {
                    last.sums = last.sums.plus(row.sums);
                }
                _ => {
                    let sums = ScriptStats {
                        tx_count: 1,
                        ..row.sums
                    };
                    history.push(HistoryRow { sums, ..row });
                }
            }
        }
        history
    }
}
