//! `synod-bench` measures the Synod programs from outside and prints the results as Markdown.
//! `docs/benchmarks.md` has the method, and `RESULTS.md` beside this crate the results.
//!
//! It uses only commands and routes that are public, so it also measures earlier releases. It runs
//! on Linux only, because CPU time and memory come from `/proc`.

mod benchmarks;
mod chain;
mod http;
mod programs;
mod report;
mod signatures;
mod stats;

use std::fs;
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use clap::{Args, Parser, ValueEnum};
use synod_fixtures::{Kind, Plan};

use benchmarks::{Benchmark, Size, Workload};
use programs::Programs;

/// Benchmarks of the Synod programs.
#[derive(Parser)]
#[command(name = "synod-bench", version)]
enum Command {
    /// Run every benchmark.
    Report {
        #[command(flatten)]
        options: Options,
        /// Also replace the generated part of this page with the results.
        #[arg(long, value_name = "FILE", conflicts_with = "baseline")]
        write: Option<PathBuf>,
    },
    /// Run some benchmarks.
    Run {
        /// The benchmarks to run.
        #[arg(required = true)]
        benchmarks: Vec<Benchmark>,
        #[command(flatten)]
        options: Options,
    },
    /// Write the reference chain as blk00000.dat, in Bitcoin Core's format.
    Chain {
        /// The output type of all coins.
        #[arg(long)]
        kind: OutputType,
        /// The directory to write to; it is created if necessary.
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
}

#[derive(Args)]
struct Options {
    /// The directory of the programs to measure [default: that of synod-bench].
    #[arg(long, value_name = "DIR")]
    programs: Option<PathBuf>,
    /// A directory of programs to compare with; the two are measured alternately.
    #[arg(long, value_name = "DIR")]
    baseline: Option<PathBuf>,
    /// A Python interpreter with pytest, to time a test through the fixture.
    #[arg(long, value_name = "FILE")]
    python: Option<PathBuf>,
    /// The directory of the Python client that belongs to the programs.
    #[arg(long, value_name = "DIR", default_value = "clients/python")]
    client: PathBuf,
    /// The directory of the Python client that belongs to the baseline [default: that of --client].
    #[arg(long, value_name = "DIR", requires = "baseline")]
    baseline_client: Option<PathBuf>,
    /// The program of Foundry's Anvil, to compare the test loop with.
    #[arg(long, value_name = "FILE")]
    anvil: Option<PathBuf>,
    /// The program etcd, version 3.4 or later, to compare finality and records with.
    #[arg(long, value_name = "FILE")]
    etcd: Option<PathBuf>,
    /// The program bitcoind of Bitcoin Core 28 or later, to compare JSON-RPC and REST with.
    #[arg(long, value_name = "FILE")]
    bitcoind: Option<PathBuf>,
    /// The program strace, to count the connections and fsyncs of a payment.
    #[arg(long, value_name = "FILE")]
    strace: Option<PathBuf>,
    /// How often each benchmark runs [default: 3; 1 for wallet-cost, wallet-growth, soak, wallets, test-steps and history, and with --quick].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=100))]
    rounds: Option<u16>,
    /// The number of full blocks in the chain [default: 60].
    // In a shorter chain, the held-back payments would depend on each other.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(16..=1_000))]
    full_blocks: Option<u32>,
    /// The chain lengths for the benchmark `history`, separated by commas [default: 100000,1000000].
    #[arg(long, value_name = "N", value_delimiter = ',', value_parser = clap::value_parser!(u32).range(10..=10_000_000))]
    final_blocks: Option<Vec<u32>>,
    /// The history lengths for the benchmark `wallet-cost`, separated by commas [default: 0,50000].
    #[arg(long, value_name = "N", value_delimiter = ',', value_parser = clap::value_parser!(u32).range(..=200_000))]
    wallet_payments: Option<Vec<u32>>,
    /// The number of payouts for the benchmark `wallet-rate` [default: 10000].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=200_000))]
    payouts: Option<u32>,
    /// The number of deposits for the benchmark `wallet-growth`, which takes half as many payouts and five times as many coins [default: 10000].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1_000..=15_000))]
    deposits: Option<u32>,
    /// The number of payments for the benchmark `soak` [default: 50000].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=400_000))]
    soak_payments: Option<u32>,
    /// The number of wallets for the benchmark `wallets` [default: 10000].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    wallets: Option<u32>,
    /// Use tiny workloads, to check that the benchmarks work.
    #[arg(long)]
    quick: bool,
}

#[derive(Clone, Copy, ValueEnum)]
enum OutputType {
    P2wpkh,
    P2tr,
}

fn main() -> Result<()> {
    match Command::parse() {
        Command::Run {
            benchmarks,
            options,
        } => options.run(&benchmarks).map(drop),
        Command::Report {
            options,
            write: None,
        } => options.run(Benchmark::value_variants()).map(drop),
        Command::Report {
            options,
            write: Some(path),
        } => {
            // A wrong path should fail now, not after minutes of measuring.
            report::update_page(&path, None)?;
            let results = options.run(Benchmark::value_variants())?;
            report::update_page(&path, Some(&results))
        }
        Command::Chain { kind, out } => {
            fs::create_dir_all(&out).with_context(|| format!("cannot create {}", out.display()))?;
            let plan = Plan::reference(match kind {
                OutputType::P2wpkh => Kind::P2wpkh,
                OutputType::P2tr => Kind::P2tr,
            });
            let path = out.join("blk00000.dat");
            chain::write(&plan, &path)?;
            let (blocks, inputs) = (plan.blocks(), plan.inputs());
            println!(
                "{}: {blocks} blocks, {inputs} signed inputs",
                path.display()
            );
            Ok(())
        }
    }
}

impl Options {
    /// Prints each table when it is complete, and returns all that was printed.
    fn run(self, benchmarks: &[Benchmark]) -> Result<String> {
        let own = std::env::current_exe()?.with_file_name("");
        let folders = self
            .baseline
            .into_iter()
            .chain([self.programs.unwrap_or(own)]);
        let mut programs: Vec<Programs> = folders.map(Programs::new).collect::<Result<_>>()?;
        if let Some(python) = &self.python {
            let baseline_client = self.baseline_client.as_ref().unwrap_or(&self.client);
            for (build, client) in programs
                .iter_mut()
                .rev()
                .zip([&self.client, baseline_client])
            {
                build.set_python(python, client)?;
            }
        }
        let mut size = if self.quick {
            Size::quick()
        } else {
            Size::full()
        };
        size.rounds = self.rounds.unwrap_or(size.rounds);
        size.long_rounds = self.rounds.unwrap_or(size.long_rounds);
        size.plan.payment_blocks = self.full_blocks.unwrap_or(size.plan.payment_blocks);
        size.final_blocks = self.final_blocks.unwrap_or(size.final_blocks);
        size.wallet_payments = self.wallet_payments.unwrap_or(size.wallet_payments);
        size.payouts = self.payouts.unwrap_or(size.payouts);
        size.deposits = self.deposits.unwrap_or(size.deposits);
        size.soak_payments = self.soak_payments.unwrap_or(size.soak_payments);
        size.wallets = self.wallets.unwrap_or(size.wallets);
        let mut results = report::introduction(&programs, &size)?;
        for other in self.anvil.iter().chain(&self.etcd) {
            let version = programs::output(std::process::Command::new(other).arg("--version"))?;
            results += &format!(
                "Compared with {}.\n",
                version.lines().next().unwrap_or_default()
            );
        }
        if let Some(core) = &self.bitcoind {
            results += &format!("Compared with {}.\n", benchmarks::core_version(core)?);
        }
        print!("{results}");
        let mut workload = Workload::new(size, self.anvil, self.etcd, self.strace)?;
        workload.bitcoind = self.bitcoind;
        for benchmark in benchmarks {
            let section = report::section(*benchmark, &benchmark.measure(&programs, &workload)?);
            print!("{section}");
            results += &section;
        }
        Ok(results)
    }
}
