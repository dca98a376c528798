//! `synod faucet`.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::Stdio;

use serde_json::Value;
use synod_api::wallet::{PaymentRequest, Recipient};
use synod_harness::sweep_size;

use crate::support::cli::{FAILED, ask, command, refused, type_in};
use crate::support::{Network, amount};

const SOMEBODY: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

fn start(here: &Path, options: &str) -> Network {
    let options: Vec<&str> = options.split(' ').collect();
    Network::start(&here.join(".synod"), &options)
}

#[test]
fn coins_can_be_spent_as_soon_as_wait_returns() {
    spend_after_waiting_on(&[
        "--preset=devnet",
        "--preset=regtest --block-time=1s",
        "--engine=dpos --slot-time=1s --validators=1",
        "--engine=bft",
    ]);
}

#[test]
#[ignore = "the sweep engines runs it"]
fn coins_can_be_spent_as_soon_as_wait_returns_under_the_other_engines() {
    spend_after_waiting_on(&[
        "--engine=pos --slot-time=1s --validators=1",
        "--engine=raft",
        "--engine=paxos",
    ]);
}

fn spend_after_waiting_on(networks: &[&str]) {
    // Each of them mostly waits for blocks.
    std::thread::scope(|scope| {
        for options in networks {
            scope.spawn(|| spend_after_waiting(options));
        }
    });
}

#[tokio::main(flavor = "current_thread")]
async fn spend_after_waiting(options: &str) {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(
        here,
        &format!("{options} --nodes=2 --wallet=a=1000sat --wallet=b=1000sat"),
    );
    let wallets = network.wallets();
    let by_url = format!("--explorer {}", network.endpoints.explorer.url);
    for (wallet, place) in [("a", ""), ("b", by_url.as_str())] {
        let address = wallets.new_address(wallet, None).await;
        let address = address.expect("an address").address;
        ask(here, &format!("faucet {address} 1btc --wait {place}"));
        let payment = PaymentRequest {
            recipients: vec![Recipient {
                address: SOMEBODY.to_owned(),
                amount_sat: amount(50_000),
            }],
            ..PaymentRequest::default()
        };
        let paid = wallets.send_payment(wallet, &payment, None).await;
        assert!(paid.is_ok(), "{options} {place}: {paid:?}");
    }
    network.stop();
}

#[test]
fn with_manual_mining_wait_mines_one_block() {
    for rules in ["--preset=regtest", "--engine=dpos"] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let network = start(here, &format!("{rules} --nodes=1 --mine=manual"));
        let height = || ask(here, "wait --synced")["height"].as_u64();
        let before = height().expect("a height");
        ask(here, &format!("faucet {SOMEBODY} 1btc --wait --timeout 1m"));
        assert_eq!(height(), Some(before + 1), "{rules}");
        network.stop();
    }
}

#[test]
fn with_a_long_block_time_wait_suggests_synod_mine() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, "--preset=regtest --nodes=1 --block-time=86400s");
    let line = format!("faucet {SOMEBODY} 1btc --wait");
    let mut waiting = command(here, &line)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("synod starts");
    let mut notes = BufReader::new(waiting.stderr.take().expect("it is piped")).lines();
    let note = notes.next().expect("a note").expect("text");
    assert!(note.contains("run `synod mine`"), "{note}");
    ask(here, "mine");
    let output = waiting.wait_with_output().expect("it ends");
    assert!(output.status.success(), "{output:?}");

    // After a timeout the caller still learns the id of the payment.
    let by_url = format!("--explorer {}", network.endpoints.explorer.url);
    for place in ["", &by_url] {
        let output = type_in(here, &format!("{line} --timeout 100ms --json {place}"));
        assert_eq!(output.status.code(), Some(FAILED));
        let answer: Value = serde_json::from_slice(&output.stdout).expect("one document");
        assert_eq!(answer["error"]["code"], "timeout");
        let hint = answer["error"]["hint"].as_str().expect("a hint");
        assert!(hint.contains("`synod mine`"), "{hint}");
        assert!(answer["data"]["txid"].is_string(), "{answer}");
    }
    network.stop();
}

#[tokio::test]
async fn many_payments_need_no_block() {
    let payments = sweep_size("SYNOD_FAUCET_PAYMENTS", 100);
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, "--preset=regtest --nodes=1 --mine=manual");
    // One more reward matures. The wallet prefers it to smaller coins until it reaches the mempool's chain limit.
    ask(here, "mine");
    let explorer = network.explorer();
    for number in 1..=payments {
        let paid = explorer.faucet(SOMEBODY, amount(1000)).await;
        assert!(paid.is_ok(), "payment {number}: {paid:?}");
    }
    let chain = network.nodes()[0].chain().await.expect("a chain");
    assert_eq!((chain.height, chain.mempool_count), (102, payments));
    network.stop();
}

#[tokio::test]
async fn a_faucet_at_the_mempool_chain_limit_suggests_mining_a_block() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, "--nodes=1 --mine=manual --seed=s --time=2026-02-01");
    // Two mature coins, and 25 unconfirmed descendants of each.
    for _ in 0..50 {
        let paid = network.explorer().faucet(SOMEBODY, amount(1000)).await;
        paid.expect("it pays");
    }
    let line = format!("faucet {SOMEBODY} 1000sat");
    let (_, text) = refused(here, &line);
    assert!(text.contains("mine a block"), "{text}");
    ask(here, "mine");
    ask(here, &line);
    network.stop();
}
