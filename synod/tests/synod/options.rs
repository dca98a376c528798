//! The options of `synod up` across restarts, and where its services say that their token is.

use std::path::Path;

use serde_json::Value;
use synod_api::WalletClient;
use synod_api::miner::MiningPolicy;

use crate::support::Network;
use crate::support::cli::{StopAtEnd, ask, refused};

const UP: &str = "up --detach --ports auto";

fn policy(here: &Path) -> Value {
    let status = ask(here, "status");
    let mut services = status["services"].as_array().expect("a list").iter();
    services.find(|it| it["name"] == "miner").expect("a miner")["policy"].clone()
}

#[test]
fn options_persist_across_restarts_until_overridden() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    ask(
        here,
        &format!("{UP} --nodes 2 --mine manual --compat nigiri"),
    );
    ask(here, "down");
    let again = ask(here, "up --detach");
    assert!(again["nigiri"].is_string(), "{again}");
    assert_ne!(again["nodes"][0]["url"], "http://127.0.0.1:9330");
    assert_eq!(policy(here), "manual");
    ask(here, "down");
    ask(
        here,
        "up --detach --block-time 1000s --compat none --nodes 1",
    );
    ask(here, "down");
    let again = ask(here, "up --detach");
    assert!(
        again["nigiri"].is_null() && again["nodes"][1].is_null(),
        "{again}"
    );
    assert_eq!(policy(here), "interval");
}

#[tokio::test]
async fn the_latest_mining_policy_wins_whether_set_by_flag_or_over_rest() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = folder.path();
    let network = Network::start(data, &["--preset=regtest", "--nodes=1", "--mine=manual"]);
    let miner = network.miner();
    miner
        .set_policy(MiningPolicy::OnTx, None)
        .await
        .expect("set");
    network.stop();
    for (options, wanted) in [
        (&[][..], MiningPolicy::OnTx),
        (&["--mine=manual"], MiningPolicy::Manual),
        (&[], MiningPolicy::Manual),
    ] {
        let network = Network::start(data, options);
        let status = network.miner().status().await.expect("a status");
        assert_eq!(status.policy, wanted, "{options:?}");
        network.stop();
    }
}

#[test]
fn an_option_that_cannot_be_applied_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    let first = format!(
        "{UP} --engine pos --nodes 1 --validators 1 --slot-time 1s --seed a --wallet shop=1btc"
    );
    ask(here, &first);
    ask(here, "down");
    for (option, part) in [
        ("--seed b", "--seed is fixed"),
        ("--wallet shop=2btc", "first coins already"),
        ("--threads 2", "has no miners"),
        ("--full-speed", "has no miners"),
        ("--block-time 5s", "--slot-time"),
        ("--time 2026-02-01", "preset regtest"),
    ] {
        let (_, text) = refused(here, &format!("{UP} {option}"));
        assert!(text.contains(part), "{option}: {text}");
    }
    ask(here, &first);
}

#[test]
fn a_network_starts_and_mines_at_any_time_after_genesis() {
    for (time, options) in [
        ("2026-02-01T00:00:00Z", ""),
        ("2011-02-02T23:16:43Z", "--preset regtest"),
        ("2020-01-01T00:00:00Z", "--seed a"),
        ("2100-01-01T00:00:00Z", "--preset regtest"),
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let _end = StopAtEnd(here);
        ask(here, &format!("{UP} --nodes 2 --time {time} {options}"));
        assert_eq!(ask(here, "time show")["utc"], time);
        ask(
            here,
            "faucet bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk 1btc --wait",
        );
        ask(here, "mine 12");
    }
}

#[test]
fn a_time_that_would_block_mining_is_refused_and_not_kept() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    for (options, part) in [
        // Bitcoin's regtest genesis block is of 1296688602.
        ("--time 1296688602", "genesis"),
        ("--time 4294967295", "the latest time"),
        ("--time 2026-02-01 --preset devnet", "preset regtest"),
    ] {
        let (_, text) = refused(here, &format!("{UP} {options}"));
        assert!(text.contains(part), "{options}: {text}");
    }
    ask(here, &format!("{UP} --nodes 1 --time 2026-02-01"));
    ask(here, "down");
    let (_, text) = refused(here, &format!("{UP} --time 2026-01-01"));
    assert!(text.contains("the earliest time is 2026-01-31"), "{text}");
    ask(here, UP);
    assert_eq!(ask(here, "time show")["utc"], "2026-02-01T00:00:00Z");
}

#[tokio::test]
async fn a_401_names_the_file_that_holds_the_token() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let data = here.join(".synod");
    let network = Network::start(&data, &["--preset=regtest", "--nodes=1"]);
    let wrong = WalletClient::new(&network.endpoints.wallet.url).and_then(|it| it.with_token("x"));
    let error = wrong
        .expect("a client")
        .wallets()
        .await
        .expect_err("a wrong token");
    let text = error.to_string();
    let file = text.split('`').nth(1).expect("a file's name");
    let token = std::fs::read_to_string(data.join("wallet").join(file)).expect(&text);
    assert_eq!(token.trim(), network.endpoints.wallet.token);
    network.stop();
}

#[tokio::test]
async fn regtest_relays_83_bytes_of_data_until_the_limit_is_raised() {
    use synod_primitives::{Amount, OutPoint, Script, Transaction, TxIn, TxOut, Txid, Witness};
    let input = TxIn {
        prevout: OutPoint::new(Txid::from_bytes([1; 32]), 0),
        script_sig: Script::default(),
        sequence: u32::MAX,
        witness: Witness::EMPTY,
    };
    let output = TxOut {
        value: Amount::from_sat(0),
        script_pubkey: Script::new([&[0x6a, 0x4c, 81][..], &[7; 81]].concat()),
    };
    let transaction = Transaction::new(2, vec![input], vec![output], 0);
    let folder = tempfile::tempdir().expect("a folder");
    let too_large = "has 84 bytes, and this node relays at most 83; raise max_data_bytes";
    // Inputs are looked up after the outputs have passed. The last start remembers the limit.
    for (option, expected) in [
        ("--preset=regtest", too_large),
        ("--max-data-bytes=84", "missing"),
        ("--preset=regtest", "missing"),
    ] {
        let network = Network::start(folder.path(), &["--nodes=1", option]);
        let submitted = network.nodes()[0]
            .submit_transaction(transaction.raw().clone())
            .await;
        let error = submitted.expect_err("its input does not exist").to_string();
        assert!(error.contains(expected), "{option}: {error}");
        network.stop();
    }
}
