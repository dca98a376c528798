//! The wallet calls of a test, with new wallets and after many payments.

use std::time::Instant;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::Turns;
use super::server::{Server, Subject, rpc, rpc_at};
use crate::benchmarks::{PAYOUT, Size};
use crate::http::Client;
use crate::stats::{Samples, Table, elapsed_ms, grouped};

/// The payments between two blocks, which keeps their chain within the mempool's limit of 25.
const PAYMENTS_PER_BLOCK: u32 = 20;
/// The calls that one subject gets in a turn.
const CALLS_PER_TURN: u32 = 10;

type Step = fn(&mut Client) -> Result<Value>;

#[rustfmt::skip]
const STEPS: [(&str, Step); 8] = [
    ("getnewaddress", |client| call(client, "payee", "getnewaddress", &json!([]))),
    ("getbalance", |client| call(client, "payee", "getbalance", &json!([]))),
    ("listunspent", |client| call(client, "payee", "listunspent", &json!([]))),
    ("listtransactions", |client| call(client, "payee", "listtransactions", &json!([]))),
    ("getwalletinfo", |client| call(client, "payee", "getwalletinfo", &json!([]))),
    ("fund and sign a PSBT", fund_and_sign),
    ("sendtoaddress", |client| call(client, "payer", "sendtoaddress", &json!([PAYOUT, 0.001]))),
    ("pay, mine, check", pay_mine_check),
];

pub(super) fn run(subjects: &[Subject<'_>], size: &Size, table: &mut Table) -> Result<()> {
    let mut with_wallets = Vec::new();
    for subject in subjects.iter().filter(|it| !matches!(it, Subject::Rest(_))) {
        let server = subject.start()?;
        // Bitcoin Core can be built without its wallet.
        with_wallets.extend(
            server
                .time(&[rpc("listwallets", &json!([]))?])
                .ok()
                .map(|_| *subject),
        );
        server.stop()?;
    }
    whole_tests(&with_wallets, size.repeats, table)?;
    let servers = with_wallets.iter().map(|it| start_funded(*it));
    let mut turns = Turns {
        servers: servers.collect::<Result<_>>()?,
        repeats: size.repeats,
        table,
    };
    turns.compare("createwallet", size.repeats, |server, turn| {
        let name = json!([format!("spare{turn}")]);
        let time = server.time(&[rpc("createwallet", &name)?])?;
        server.time(&[rpc("unloadwallet", &name)?]).map(|_| time)
    })?;
    compare_steps(&mut turns, "")?;
    for server in &turns.servers {
        grow(&mut server.client()?, size.rpc_payments)?;
    }
    compare_steps(
        &mut turns,
        &format!(", after {} payments", grouped(size.rpc_payments)),
    )?;
    turns.servers.into_iter().try_for_each(Server::stop)
}

fn whole_tests(subjects: &[Subject<'_>], repeats: usize, table: &mut Table) -> Result<()> {
    let mut samples = vec![Samples::default(); subjects.len()];
    for _ in 0..repeats {
        for (subject, samples) in subjects.iter().zip(&mut samples) {
            let start = Instant::now();
            let server = start_funded(*subject)?;
            pay_mine_check(&mut server.client()?)?;
            server.stop()?;
            samples.0.push(elapsed_ms(start));
        }
    }
    for (subject, samples) in subjects.iter().zip(samples) {
        table.add("a whole test, ms", subject.column(), samples.median());
    }
    Ok(())
}

fn compare_steps(turns: &mut Turns<'_>, suffix: &str) -> Result<()> {
    for (row, step) in STEPS {
        turns.compare(&format!("{row}{suffix}"), turns.repeats, |server, _| {
            let mut client = server.client()?;
            // Confirms the payments of the last turn, and lets the wallets see that.
            mine(&mut client, 1, PAYOUT)?;
            call(&mut client, "payer", "getbalance", &json!([]))?;
            let start = Instant::now();
            for _ in 0..CALLS_PER_TURN {
                step(&mut client)?;
            }
            Ok(elapsed_ms(start) / f64::from(CALLS_PER_TURN))
        })?;
    }
    Ok(())
}

/// Starts a server with the wallet `payee`, and the wallet `payer` with one mature coin.
fn start_funded(subject: Subject<'_>) -> Result<Server> {
    let server = subject.start()?;
    let mut client = server.client()?;
    for name in ["payer", "payee"] {
        client.send(&rpc("createwallet", &json!([name]))?)?;
    }
    let address = call(&mut client, "payer", "getnewaddress", &json!([]))?;
    mine(&mut client, 101, address.as_str().unwrap_or_default())?;
    Ok(server)
}

fn grow(client: &mut Client, payments: u32) -> Result<()> {
    for number in 0..payments {
        if number % PAYMENTS_PER_BLOCK == 0 {
            mine(client, 1, PAYOUT)?;
        }
        pay(client)?;
    }
    Ok(())
}

fn call(client: &mut Client, wallet: &str, method: &str, params: &Value) -> Result<Value> {
    let response = client.send(&rpc_at(&format!("/wallet/{wallet}"), method, params)?)?;
    Ok(serde_json::from_slice::<Value>(&response)?["result"].take())
}

fn mine(client: &mut Client, blocks: u32, address: &str) -> Result<()> {
    client
        .send(&rpc("generatetoaddress", &json!([blocks, address]))?)
        .map(drop)
}

fn pay(client: &mut Client) -> Result<Value> {
    let address = call(client, "payee", "getnewaddress", &json!([]))?;
    call(client, "payer", "sendtoaddress", &json!([address, 0.001]))
}

fn pay_mine_check(client: &mut Client) -> Result<Value> {
    let txid = pay(client)?;
    mine(client, 1, PAYOUT)?;
    let found = call(client, "payee", "gettransaction", &json!([txid]))?;
    ensure!(
        found["confirmations"] == 1,
        "the payment is not in the block: {found}"
    );
    Ok(found)
}

fn fund_and_sign(client: &mut Client) -> Result<Value> {
    let funded = call(
        client,
        "payer",
        "walletcreatefundedpsbt",
        &json!([[], {PAYOUT: 0.001}]),
    )?;
    let signed = call(
        client,
        "payer",
        "walletprocesspsbt",
        &json!([funded["psbt"]]),
    )?;
    ensure!(
        signed["complete"] == true,
        "the PSBT is not signed: {signed}"
    );
    Ok(signed)
}
