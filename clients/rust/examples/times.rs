//! How long a test waits for a network and for its snapshots (docs/benchmarks.md).
//!
//! `SYNOD_BIN=target/release cargo run -p synod-client --example times`

use std::error::Error;
use std::time::{Duration, Instant};

use synod_api::AmountSat;
use synod_api::wallet::{CreatePayment, Recipient};
use synod_client::Network;

/// Runs of each figure.
const RUNS: usize = 7;
/// The coins of a snapshot.
const COINS: usize = 100_000;
/// The coins that one payment makes.
const RECIPIENTS: usize = 250;
/// The payments of a block: a mempool takes only so many that spend each other.
const PAYMENTS_PER_BLOCK: usize = 10;
const SOMEBODY: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    for nodes in [1, 3, 10] {
        let mut times = Vec::new();
        for _ in 0..RUNS {
            let started = Instant::now();
            let network = Network::builder().nodes(nodes).start().await?;
            times.push(started.elapsed());
            network.stop().await?;
        }
        print(&format!("ready, nodes: {nodes}"), times);
    }
    let network = Network::builder().nodes(3).start().await?;
    measure_snapshots(&network, "new").await?;
    make_coins(&network).await?;
    measure_snapshots(&network, "full").await?;
    Ok(network.stop().await?)
}

async fn make_coins(network: &Network) -> Result<(), Box<dyn Error>> {
    let recipient = Recipient {
        address: SOMEBODY.to_owned(),
        amount_sat: AmountSat::new(1000)?,
    };
    let payment = CreatePayment {
        recipients: vec![recipient; RECIPIENTS],
        ..CreatePayment::default()
    };
    let wallets = network.wallets()?;
    for _ in 0..COINS / RECIPIENTS / PAYMENTS_PER_BLOCK {
        for _ in 0..PAYMENTS_PER_BLOCK {
            wallets.pay("faucet", &payment, None).await?;
        }
        network.mine(1).await?;
    }
    Ok(())
}

async fn measure_snapshots(network: &Network, name: &str) -> Result<(), Box<dyn Error>> {
    let (mut saved, mut reverted) = (Vec::new(), Vec::new());
    for run in 0..RUNS {
        let name = format!("{name}-{run}");
        let started = Instant::now();
        network.control().save_snapshot(&name).await?;
        saved.push(started.elapsed());
        network.mine(1).await?;
        let started = Instant::now();
        network.control().revert_to_snapshot(&name).await?;
        reverted.push(started.elapsed());
    }
    let coins = network.node(0)?.state().await?.coins;
    print(&format!("snapshot, coins: {coins}"), saved);
    print(&format!("revert, coins: {coins}"), reverted);
    Ok(())
}

fn print(what: &str, mut times: Vec<Duration>) {
    times.sort_unstable();
    let [least, median, most] = [0, RUNS / 2, RUNS - 1].map(|it| times[it].as_millis());
    println!("{what:<26} {median:>6} ms  ({least} to {most})");
}
