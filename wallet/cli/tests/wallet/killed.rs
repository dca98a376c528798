//! Payments at the same time, and payments whose process is killed: no coin is used twice, nothing is lost or repeated.

use std::{
    collections::BTreeSet,
    fs,
    process::{Command, Stdio},
    sync::{Arc, mpsc},
    thread,
    time::Duration,
};

use synod_api::{
    AmountSat, WalletClient,
    wallet::{PaymentRequest, Recipient},
};
use synod_faults::{FaultyDisk, PowerCut};
use synod_wallet_service::{Config, open_wallets};

use crate::{hot_program::HotProgram, support::ELSEWHERE};

/// Payments of each kind at the same time.
const AT_ONCE: usize = 10;
/// What each payment of these tests sends, in satoshis.
const SENT_SAT: u64 = 60_000;

/// Serves a program's wallets until the runtime ends; returns a client.
async fn serve(program: &HotProgram) -> WalletClient {
    let mut config = Config::new(program.path("wallets"), program.path("data"));
    config.explorer = program.mock.url().to_owned();
    config.unlock = vec![("shop".to_owned(), program.path("password"))];
    let wallets = open_wallets(&config).await.expect("opened");
    crate::running::serve(config, wallets).await.1
}

/// K18, from outside: half of the payments come over REST, half from programs of their own.
#[test]
fn payments_over_rest_and_from_the_command_line_never_share_a_coin() {
    let program = Arc::new(HotProgram::funded(&[100_000; 2 * AT_ONCE]));
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let client = runtime.block_on(serve(&program));
    let over_rest: Vec<_> = (0..AT_ONCE)
        .map(|_| {
            let client = client.clone();
            runtime.spawn(async move {
                let payment = PaymentRequest {
                    recipients: vec![Recipient {
                        address: ELSEWHERE.to_owned(),
                        amount_sat: AmountSat::new(SENT_SAT).expect("an amount"),
                    }],
                    fee_rate_sat_vb: Some(2.0),
                    ..PaymentRequest::default()
                };
                let paid = client
                    .send_payment("shop", &payment, None)
                    .await
                    .expect("paid");
                paid.txid.to_string()
            })
        })
        .collect();
    let typed: Vec<_> = (0..AT_ONCE)
        .map(|_| {
            let program = Arc::clone(&program);
            thread::spawn(move || {
                let to = format!("{ELSEWHERE}:{SENT_SAT}");
                let paid = program.ok(&["send", "--to", &to, "--fee-rate", "2"]);
                paid["txid"].as_str().expect("txid").to_owned()
            })
        })
        .collect();
    let mut paid: BTreeSet<String> = typed
        .into_iter()
        .map(|it| it.join().expect("no panic"))
        .collect();
    for payment in over_rest {
        paid.insert(runtime.block_on(payment).expect("no panic"));
    }
    assert_eq!(paid.len(), 2 * AT_ONCE);
    // A payment that used a coin of another would have replaced it, or been refused.
    let posted = program.mock.chain().posted.clone();
    assert_eq!(posted.len(), 2 * AT_ONCE);
    assert!(posted.iter().all(|txid| program.mock.chain().has(*txid)));
}

/// A wallet with coins, to be copied for each try.
struct Prepared {
    program: HotProgram,
}

impl Prepared {
    fn new() -> Self {
        let program = HotProgram::funded(&[100_000, 100_000]);
        program.ok(&["sync"]);
        fs::rename(program.path("wallets"), program.path("prepared")).expect("moved");
        Self { program }
    }

    /// Begins anew: the wallet as it was, and a network without payments.
    fn reset(&self) {
        self.program.copy_directory("prepared", "wallets");
        self.program.mock.lose_mempool();
        self.program.mock.chain().posted.clear();
    }

    fn send(&self) -> Command {
        let to = format!("{ELSEWHERE}:{SENT_SAT}");
        let words = ["send", "--request-id", "order", "--fee-rate", "2", "--to"];
        self.command(&[&words[..], &[&to]].concat())
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_synod-wallet"));
        command
            .env_clear()
            .env("SYNOD_EXPLORER", self.program.mock.url())
            .env("SYNOD_WALLET_DIR", self.program.path("wallets"))
            .env("SYNOD_WALLET_PASSWORD_FILE", self.program.path("password"))
            .args(words)
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        command
    }

    /// What was killed is either not paid, or arrives by itself; asked for again, it is paid once.
    fn check(&self, context: &str) {
        let balance = self.program.ok(&["balance"]);
        let posted = self.program.mock.chain().posted.clone();
        assert!(posted.len() <= 1, "{context}: {posted:?}");
        let is_whole = balance["spendable_sat"] == 200_000;
        assert_eq!(is_whole, posted.is_empty(), "{context}: {balance}");
        assert_eq!(balance["held_sat"], 0, "{context}");
        let again = self.send().status().expect("runs");
        assert!(again.success(), "{context}");
        let paid = self.program.mock.chain().posted.clone();
        assert_eq!(paid.len(), 1, "{context}: {paid:?}");
        assert!(posted.is_empty() || posted == paid, "{context}");
    }
}

/// Kills a command at writes and syncs spread over its run, the last first; `SYNOD_KILLS` says at how many. Each time the
/// scene is set anew, and checked afterwards.
fn kill_at_writes(prepared: &Prepared, words: &[&str], set: impl Fn(), check: impl Fn(&str)) {
    let Some(disk) = FaultyDisk::build() else {
        return;
    };
    let (wallets, counted) = (
        prepared.program.path("wallets"),
        prepared.program.path("count"),
    );
    set();
    let mut command = prepared.command(words);
    disk.count(&mut command, &wallets, &counted);
    assert!(command.status().expect("runs").success());
    let writes = fs::read_to_string(&counted).expect("a count");
    let writes: u64 = writes.trim().parse().expect("a number");
    assert!(writes > 5, "{writes}");
    let tries = synod_harness::sweep_size("SYNOD_KILLS", 8);
    let (mut at, mut step, mut kills) = (writes, writes / tries, 0);
    while at > 0 {
        set();
        let mut command = prepared.command(words);
        disk.kill_at(&mut command, &wallets, at);
        let ended = command.status().expect("runs");
        if ended.code().is_none() {
            kills += 1;
        } else {
            // The process may exit before SQLite's closing checkpoint, so spread the kills over the earlier writes.
            step = at / tries;
        }
        check(&format!("killed at write {at} of {writes}"));
        at = at.saturating_sub(step.max(1));
    }
    assert!(kills > 4, "only {kills} were killed");
}

/// K17: building and signing write nothing, so the writes and syncs of the database are all steps there are, with the
/// moments before and after the network takes the payment (the test after the next).
#[test]
fn a_payment_is_neither_lost_nor_repeated_when_its_process_is_killed_at_any_write() {
    let prepared = Prepared::new();
    let to = format!("{ELSEWHERE}:{SENT_SAT}");
    let words = [
        "send",
        "--request-id",
        "order",
        "--fee-rate",
        "2",
        "--to",
        &to,
    ];
    let check = |context: &str| prepared.check(context);
    kill_at_writes(&prepared, &words, || prepared.reset(), check);
}

#[test]
fn a_power_cut_at_any_write_makes_no_copy() {
    let Some(disk) = FaultyDisk::build() else {
        return;
    };
    let prepared = Prepared::new();
    prepared.reset();
    // Each run starts from what the cut before it has left.
    for at in 1.. {
        let mut command = prepared.command(&["--offline", "address", "new"]);
        let cut = PowerCut {
            at,
            seed: at % 2 * at,
            syncs_lie: false,
        };
        disk.cut_power(&mut command, &prepared.program.path("wallets"), cut);
        let ended = command.status().expect("runs");
        let queue = prepared.program.ok(&["--offline", "payout", "queue"]);
        assert!(
            queue["settings"].is_object() && queue["restored"].is_null(),
            "{at}: {queue}"
        );
        if ended.code().is_some() {
            assert!(ended.success() && at > 5, "{at}");
            break;
        }
    }
}

/// K16: a keystore is written whole or not at all.
#[test]
fn k16_a_keystore_opens_when_its_process_is_killed_at_any_write() {
    let Some(disk) = FaultyDisk::build() else {
        return;
    };
    let prepared = Prepared::new();
    let (wallets, counted) = (
        prepared.program.path("wallets"),
        prepared.program.path("count"),
    );
    fs::write(prepared.program.path("new"), "other").expect("file");
    let new = prepared.program.path("new").display().to_string();
    let words = ["passwd", "--new-password-file", &new];
    prepared.reset();
    let mut command = prepared.command(&words);
    disk.count(&mut command, &wallets, &counted);
    assert!(command.status().expect("runs").success());
    let writes = fs::read_to_string(&counted).expect("a count");
    let writes: u64 = writes.trim().parse().expect("a number");
    assert!(writes > 1, "{writes}");
    for at in 1..=writes {
        prepared.reset();
        let mut command = prepared.command(&words);
        disk.kill_at(&mut command, &wallets, at);
        assert_eq!(command.status().expect("runs").code(), None, "killed");
        let opens = |words: &[&str]| {
            let output = prepared.program.command(words).output().expect("runs");
            usize::from(output.status.success())
        };
        let opened = opens(&["seed"]) + opens(&["seed", "--password-file", &new]);
        assert_eq!(opened, 1, "killed at write {at} of {writes}");
    }
}

#[test]
fn a_fee_bump_killed_at_any_write_leaves_exactly_one_pending_transaction() {
    let prepared = Prepared::new();
    prepared.reset();
    assert!(prepared.send().status().expect("runs").success());
    let first = prepared.program.mock.chain().posted[0];
    let transaction = prepared.program.mock.transaction(first);
    let (wallets, paid) = (
        prepared.program.path("wallets"),
        prepared.program.path("prepared"),
    );
    fs::remove_dir_all(&paid).expect("removed");
    fs::rename(wallets, paid).expect("moved");
    let set = || {
        prepared.reset();
        let taken = prepared.program.mock.chain().accept(transaction.clone());
        taken.expect("as before");
    };
    let txid = first.to_string();
    let check = |context: &str| {
        let history = prepared.program.ok(&["history"]);
        let entries = history.as_array().expect("a list").iter();
        let mut pending = entries.filter(|entry| entry["height"].is_null());
        let standing = pending.next().expect("one of both")["txid"].clone();
        assert!(pending.next().is_none(), "{context}: {history}");
        let last = *prepared.program.mock.chain().posted.last().expect("posted");
        assert!(prepared.program.mock.chain().has(last), "{context}");
        assert_eq!(standing, last.to_string(), "{context}");
        assert_eq!(
            prepared.program.ok(&["balance"])["held_sat"],
            0,
            "{context}"
        );
    };
    let words = ["bump", &txid, "--fee-rate", "10"];
    kill_at_writes(&prepared, &words, set, check);
}

#[test]
fn a_payment_is_neither_lost_nor_repeated_when_its_process_is_killed_while_it_sends() {
    let prepared = Prepared::new();
    for is_taken in [false, true] {
        prepared.reset();
        let (arrived, arrival) = mpsc::channel();
        prepared.program.mock.chain().hangs = Some((arrived, is_taken));
        let mut sending = prepared.send().spawn().expect("runs");
        let timeout = Duration::from_secs(60);
        arrival.recv_timeout(timeout).expect("it is sent");
        sending.kill().expect("killed");
        sending.wait().expect("ended");
        {
            let mut chain = prepared.program.mock.chain();
            chain.hangs = None;
            assert_eq!(chain.posted.len(), usize::from(is_taken));
        }
        prepared.check(&format!("the network had it: {is_taken}"));
        assert_eq!(prepared.program.mock.chain().posted.len(), 1);
    }
}
