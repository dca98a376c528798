//! What a node keeps when it is stopped or killed and started again.

mod events;
mod mempool;
mod payments;
mod state;

use std::path::Path;

use synod_fixtures::Draft;
use synod_primitives::{OutPoint, Transaction};

use crate::process::support::{Process, run_parallel};

/// The subsidy of the first blocks in satoshis.
const SUBSIDY: u64 = 5_000_000_000;

/// Starts a node that saves its mempool at this interval.
fn start_saving_every(seconds: u32, data: &Path) -> Process {
    let mut command = run_parallel(data, &[]);
    Process::spawn(command.env("SYNOD_NODE_MEMPOOL_SAVE_S", seconds.to_string()))
}

/// Spends outputs that need no key, to outputs of the same kind.
fn spend(outpoints: &[OutPoint], values: &[u64]) -> Transaction {
    let values: Vec<i64> = values.iter().map(|sat| sat.cast_signed()).collect();
    Draft::new(outpoints, &values).build()
}

fn txid(transaction: &Transaction) -> String {
    transaction.txid().to_string()
}
