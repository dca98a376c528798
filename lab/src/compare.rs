//! Measures the consensus engines under the same payment load.

mod chart;
mod energy;
mod figures;
mod html;
mod load;
mod parameters;
mod table;

use std::sync::Mutex;

use serde::Serialize;
use synod_chainspec::EngineKind;

use self::energy::Work;
use self::load::Run;
use crate::queue::Micros;
use crate::report::{Arrival, Report};
use crate::tolerance::{Tolerance, tolerance};

pub use parameters::Comparison;

/// Payments of each run.
const PAYMENTS: u32 = 40;
/// The number of payments in each run with one of the `GROWTH_SIZES`.
const GROWTH_PAYMENTS: u32 = 10;
/// The sizes that growth is fitted over. Smaller gossip networks are fully connected, and so look quadratic.
const GROWTH_SIZES: [u8; 4] = [10, 14, 20, 28];

/// The median, minimum and maximum of a measurement over all runs.
#[derive(Clone, Copy, PartialEq, Debug, Default, Serialize)]
pub struct Value {
    /// The median.
    pub median: f64,
    /// The minimum.
    pub least: f64,
    /// The maximum.
    pub most: f64,
}

/// The results of one engine.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Column {
    /// The engine's name.
    pub engine: &'static str,
    /// Its block time in seconds.
    pub block_time_s: f64,
    /// How many nodes may fail.
    pub survives: Tolerance,
    /// The 50th and 99th percentiles of the time until a payment is in a block.
    pub in_block_ms: [Value; 2],
    /// The same until they are final; under proof of work, until they have six confirmations.
    pub final_ms: [Value; 2],
    /// The percentage of connected blocks that were later disconnected.
    pub reverted_percent: Value,
    /// A limit, not a measurement: the payments a second when all blocks are full.
    pub payments_per_s: f64,
    /// Messages a second over all nodes while no block is due: heartbeats.
    pub idle_messages_per_s: f64,
    /// Messages that each block adds to those.
    pub messages: Value,
    /// The same with twice as many nodes.
    pub messages_of_twice: f64,
    /// The bytes of these messages; relayed payments do not count.
    pub bytes: Value,
    /// The same with twice as many nodes.
    pub bytes_of_twice: f64,
    /// How messages and bytes grow with the nodes.
    pub growth: Growth,
    /// Signatures of seals, votes and messages between members, for each payment.
    pub signatures: Value,
    /// Attempts to find a block for each payment, when every node mines on one core of an assumed speed.
    pub hashes: f64,
    /// The energy of all nodes for each payment, under the assumptions that the table states.
    pub joules: Value,
    /// Payments that were not final, and violated invariants; normally 0.
    pub failures: usize,
    /// How one block reached the nodes.
    pub timeline: Vec<Arrival>,
}

/// The traffic of a block in networks of several sizes, all with equal shares.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Growth {
    /// The numbers of nodes.
    pub sizes: [u8; 4],
    /// Messages per block at each size.
    pub messages: [f64; 4],
    /// Bytes per block at each size.
    pub bytes: [f64; 4],
    /// The power of the number of nodes that fits the messages best.
    pub messages_exponent: f64,
    /// The same for the bytes.
    pub bytes_exponent: f64,
}

impl Value {
    fn of(mut values: Vec<f64>) -> Self {
        values.sort_by(f64::total_cmp);
        let at = |place: usize| values.get(place).copied().unwrap_or(0.0);
        Self {
            median: at(values.len() / 2),
            least: at(0),
            most: at(values.len().saturating_sub(1)),
        }
    }
}

impl Comparison {
    /// Measures engines, as many at a time as there are cores; results keep their order. `progress` is called
    /// before each run.
    #[must_use]
    pub fn measure(
        &self,
        engines: &[&'static EngineKind],
        progress: &(dyn Fn(&str) + Sync),
    ) -> Vec<Column> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let next = Mutex::new(engines.iter().enumerate());
        let done = Mutex::new(Vec::new());
        std::thread::scope(|scope| {
            for _ in 0..cores.min(engines.len()) {
                scope.spawn(|| {
                    loop {
                        let taken = next.lock().ok().and_then(|mut it| it.next());
                        let Some((place, engine)) = taken else { return };
                        let name = format!("{} ({} of {})", engine.name, place + 1, engines.len());
                        let column =
                            measure(engine, self, &|it| progress(&format!("{name}: {it}")));
                        if let Ok(mut done) = done.lock() {
                            done.push((place, column));
                        }
                    }
                });
            }
        });
        let mut done = done.into_inner().unwrap_or_default();
        done.sort_by_key(|(place, _)| *place);
        done.into_iter().map(|(_, column)| column).collect()
    }

    /// Renders the results as a table for the terminal.
    #[must_use]
    pub fn table(&self, columns: &[Column]) -> String {
        table::render(self, columns)
    }

    /// Returns the rows of the table, grouped by whether they are descriptive, measured or derived.
    #[must_use]
    pub fn sections(columns: &[Column]) -> impl Serialize + use<> {
        figures::sections(columns)
    }

    /// Renders the results as a self-contained HTML page with plots.
    #[must_use]
    pub fn page(&self, columns: &[Column]) -> String {
        html::render(self, columns)
    }
}

fn measure(engine: &'static EngineKind, what: &Comparison, progress: &dyn Fn(&str)) -> Column {
    let base = what.base(engine, PAYMENTS);
    let run = |seed| {
        progress(&format!("run {seed} of {}", what.seeds));
        load::pay(what, &base, seed)
    };
    let runs: Vec<Run> = (1..=what.seeds.max(1)).map(run).collect();
    let idle = load::idle(what, engine, runs[0].report.lasted);
    let over_runs = |measure: &dyn Fn(&Run) -> f64| Value::of(runs.iter().map(measure).collect());
    let percentiles = |of: fn(&Report) -> Vec<Micros>| {
        [50, 99].map(|percent| over_runs(&|run| percentile(of(&run.report), percent)))
    };
    let work = |run: &Run| Work::of(what, engine, &run.rates);
    let at_size = |nodes| {
        progress(&format!("traffic of {nodes} nodes"));
        traffic(engine, what, nodes)
    };
    let growth = GROWTH_SIZES.map(at_size);
    let twice = what.nodes.saturating_mul(2);
    let known = GROWTH_SIZES.iter().position(|it| *it == twice);
    let [messages_of_twice, bytes_of_twice] = known.map_or_else(|| at_size(twice), |it| growth[it]);
    Column {
        engine: engine.name,
        block_time_s: what.block_time_of(engine).as_secs_f64(),
        in_block_ms: percentiles(Report::times_to_block),
        final_ms: percentiles(Report::times_to_final),
        reverted_percent: over_runs(&|Run { report, .. }| {
            per(report.reverted * 100, report.active * u64::from(what.nodes))
        }),
        payments_per_s: what.capacity(engine),
        idle_messages_per_s: idle.messages,
        messages: over_runs(&|run| run.rates.per_block(&idle)[0]),
        messages_of_twice,
        bytes: over_runs(&|run| run.rates.per_block(&idle)[1]),
        bytes_of_twice,
        growth: Growth::of(growth),
        signatures: over_runs(&|run| work(run).signatures),
        hashes: work(&runs[0]).hashes,
        joules: over_runs(&|run| work(run).joules()),
        failures: runs.iter().map(|it| it.report.broken.len()).sum(),
        timeline: runs[0].report.timeline.clone(),
        survives: tolerance(engine, what, progress),
    }
}

/// Returns the messages and the bytes of a block in a network of another size.
fn traffic(engine: &'static EngineKind, what: &Comparison, nodes: u8) -> [f64; 2] {
    let resized = Comparison {
        nodes,
        shares: Vec::new(),
        ..what.clone()
    };
    let run = load::pay(&resized, &resized.base(engine, GROWTH_PAYMENTS), 1);
    let idle = load::idle(&resized, engine, run.report.lasted);
    run.rates.per_block(&idle)
}

impl Growth {
    fn of(traffic: [[f64; 2]; 4]) -> Self {
        let [messages, bytes] = [0, 1].map(|place| traffic.map(|it| it[place]));
        Self {
            sizes: GROWTH_SIZES,
            messages,
            bytes,
            messages_exponent: exponent(messages),
            bytes_exponent: exponent(bytes),
        }
    }
}

/// Returns the slope of the least-squares line through the logarithms of sizes and values.
fn exponent(values: [f64; 4]) -> f64 {
    let sizes = GROWTH_SIZES.map(|it| libm::log(it.into()));
    let mean = sizes.iter().sum::<f64>() / sizes.len() as f64;
    let pairs = sizes.iter().zip(values);
    let covariance = pairs.map(|(size, value)| (size - mean) * libm::log(value));
    let variance = sizes.iter().map(|size| (size - mean) * (size - mean));
    covariance.sum::<f64>() / variance.sum::<f64>()
}

fn per(total: u64, count: u64) -> f64 {
    total as f64 / count.max(1) as f64
}

/// Returns a percentile of `times`, in milliseconds.
fn percentile(mut times: Vec<Micros>, percent: usize) -> f64 {
    times.sort_unstable();
    let rank = (times.len() * percent).div_ceil(100).max(1);
    times.get(rank - 1).map_or(0.0, |it| *it as f64 / 1000.0)
}
