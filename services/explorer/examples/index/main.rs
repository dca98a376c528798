//! How fast the index takes in blocks, what it costs, and how fast the explorer answers from it.
//!
//! `cargo run --release -p synod-explorer --example index [TRANSACTIONS]` makes blocks of payments, always
//! the same, and adds them to a new index as the explorer does while it catches up. It prints the rate of
//! every 100,000 transactions by the clock and by processor time, then seconds, memory and bytes. Making the
//! blocks is not counted. Then it runs the explorer on that index and asks it over HTTP.

mod answers;
mod maker;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use synod_explorer_index::index::Index;

use crate::maker::Maker;

/// Transactions unless the command line says otherwise.
const TRANSACTIONS: usize = 1_700_000;
/// Transactions between two lines of the report.
const STRIDE: usize = 100_000;

#[tokio::main]
async fn main() -> Result<()> {
    let wanted = match std::env::args().nth(1) {
        Some(text) => text.parse().context("the number of transactions")?,
        None => TRANSACTIONS,
    };
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("explorer.sqlite");
    let mut index = Index::open(&file).await?;
    let mut maker = Maker::new();
    let (mut done, mut reported) = (0, 0);
    let (mut spent, mut last) = (Cost::default(), Cost::default());
    println!(
        "{:>12} {:>14} {:>20}",
        "transactions", "a second", "a processor second"
    );
    while done < wanted {
        let blocks = maker.batch(wanted - done);
        done += blocks
            .iter()
            .map(|it| it.transactions().len())
            .sum::<usize>();
        let started = (Instant::now(), processor_time());
        index.add(blocks).await?;
        spent.add(started);
        if done - reported >= STRIDE || done >= wanted {
            let count = (done - reported) as f64;
            let by_clock = count / (spent.clock - last.clock).as_secs_f64();
            let by_processor = count / (spent.processor - last.processor).as_secs_f64();
            println!("{done:>12} {by_clock:>14.0} {by_processor:>20.0}");
            (reported, last) = (done, spent);
        }
    }
    let started = (Instant::now(), processor_time());
    index.close().await;
    spent.add(started);
    let bytes = std::fs::metadata(&file)?.len();
    println!("seconds: {:.1}", spent.clock.as_secs_f64());
    println!("processor seconds: {:.1}", spent.processor.as_secs_f64());
    println!("bytes a transaction: {:.0}", bytes as f64 / done as f64);
    match peak_memory(Path::new("/proc/self/status")) {
        Some(kib) => println!("peak memory: {} MB", kib / 1000),
        None => println!("peak memory: not known on this system"),
    }
    answers::measure(folder.path()).await
}

/// What the index took.
#[derive(Clone, Copy, Default)]
struct Cost {
    clock: Duration,
    processor: Duration,
}

impl Cost {
    fn add(&mut self, (clock, processor): (Instant, Duration)) {
        self.clock += clock.elapsed();
        self.processor += processor_time().saturating_sub(processor);
    }
}

/// The processor time that this process has had; zero on systems that do not say it.
fn processor_time() -> Duration {
    /// Linux counts it in hundredths of a second for every program.
    const TICK: Duration = Duration::from_millis(10);
    let text = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields = text.rsplit(") ").next().unwrap_or_default();
    let times = fields.split(' ').skip(11).take(2);
    times.filter_map(|it| it.parse::<u32>().ok()).sum::<u32>() * TICK
}

/// The most memory that this process has had, in KiB.
fn peak_memory(status: &Path) -> Option<u64> {
    let text = std::fs::read_to_string(status).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    line.trim().trim_end_matches("kB").trim().parse().ok()
}
