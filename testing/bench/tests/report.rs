//! `synod-bench` against the programs of this build, at its smallest size.

use std::fs;
use std::path::Path;
use std::process::Command;

const BENCH: &str = env!("CARGO_BIN_EXE_synod-bench");
const BEGIN: &str = "<!-- begin synod-bench report -->";
const END: &str = "<!-- end synod-bench report -->";

/// Returns the standard output, or the standard error if the command fails.
fn bench(arguments: &[&str]) -> Result<String, String> {
    let output = Command::new(BENCH)
        .args(arguments)
        .output()
        .expect("it starts");
    let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
    match output.status.success() {
        true => Ok(text(output.stdout)),
        false => Err(text(output.stderr)),
    }
}

/// Returns the directory of the programs, or reports the test as skipped.
fn programs() -> Option<&'static str> {
    let folder = Path::new(BENCH).parent().expect("a directory");
    for name in [
        "synod",
        "synod-node",
        "synod-explorer",
        "synod-miner",
        "synod-wallet",
    ] {
        if !folder.join(name).exists() {
            let reason = format!("{name} is not built; `cargo test --workspace` builds it");
            synod_prerequisites::missing(&reason);
            return None;
        }
    }
    folder.to_str()
}

/// Returns the cells of a row after its name.
fn cells<'a>(report: &'a str, row: &str) -> Vec<&'a str> {
    let start = format!("| {row} |");
    let line = report.lines().find_map(|line| line.strip_prefix(&start));
    let line = line.unwrap_or_else(|| panic!("no row {row:?} in {report}"));
    line.split_terminator('|').map(str::trim).collect()
}

fn is_positive(cell: &str) -> bool {
    cell.replace(',', "")
        .parse::<f64>()
        .is_ok_and(|it| it > 0.0)
}

#[test]
#[ignore = "the sweep benchmarks runs it"]
fn a_report_runs_every_benchmark_and_replaces_the_generated_part_of_the_page() {
    if programs().is_none() {
        return;
    }
    let original = include_str!("../RESULTS.md");
    let page = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&page, original).expect("written");
    let path = page.path().to_str().expect("UTF-8");
    let report = bench(&["report", "--quick", "--write", path]).unwrap_or_else(|it| panic!("{it}"));
    for row in [
        "P2WPKH",
        "P2TR",
        "chain status",
        "payment, 16 connections",
        "64 clients query state, mempool and tips",
        "sync of the chain from a peer",
        "relay of a full block",
        "indexing, payments",
        "address history",
        "bft",
        "raft",
        "paxos",
        "through the nodes",
        "through the explorer",
        "pow, 4 nodes",
        "raft, 4 nodes",
        "bft, any member",
        "raft, leader",
        "paxos, follower",
        "put, bft",
        "put, raft",
        "read, 20 keys",
        "after 0 payments",
        "payouts",
        "single payments",
        "payment, with 20 coins against 1",
        "payment 5",
        "3 wallets",
        "1 node, 5 blocks",
        "pay and wait, --mine on-tx",
        "snapshot and revert, 3 nodes",
        "mine 3 --to",
        "2 blocks, raft",
        "getblockcount, ms",
        "getrawtransaction, verbose, ms",
        "send a signed payment, mine, check, ms",
        "a whole test, ms",
        "listunspent, after 2 payments, ms",
        "node, 50 blocks",
        "explorer, 50 blocks",
    ] {
        assert!(is_positive(cells(&report, row)[0]), "{row}: {report}");
    }
    for row in [
        "start to ready",
        "pay, mine, check",
        "mine 101 blocks",
        "snapshot and revert",
    ] {
        let [durable, ephemeral] = cells(&report, row)[..] else {
            panic!("{row}: {report}");
        };
        assert!(
            is_positive(durable) && is_positive(ephemeral),
            "{row}: {report}"
        );
    }
    assert!(!report.contains("NaN"), "{report}");
    let (head, _) = original.split_once(BEGIN).expect("the first marker");
    let (_, tail) = original.split_once(END).expect("the second marker");
    let updated = fs::read_to_string(&page).expect("text");
    assert_eq!(updated, format!("{head}{BEGIN}\n\n{report}\n{END}{tail}"));
    // Other pages link to these headings.
    for heading in report.lines().filter(|line| line.starts_with('#')) {
        assert!(original.lines().any(|line| line == heading), "{heading}");
    }
}

#[test]
fn a_baseline_is_measured_in_every_round_and_compared() {
    let Some(folder) = programs() else { return };
    let report = bench(&[
        "run",
        "import",
        "--quick",
        "--rounds=2",
        "--baseline",
        folder,
    ]);
    let report = report.unwrap_or_else(|it| panic!("{it}"));
    let [before, after, ratio] = cells(&report, "P2TR: inputs/s")[..] else {
        panic!("{report}");
    };
    assert!(before.contains('–') && after.contains('–'), "{report}");
    assert!(ratio.parse::<f64>().is_ok(), "{report}");
}

#[test]
fn wrong_arguments_are_errors_that_say_what_is_expected() {
    let error = |arguments: &[&str]| bench(arguments).expect_err("it fails");
    assert!(error(&["run", "write"]).contains("import, rest, contention"));
    let folder = tempfile::tempdir().expect("a directory");
    let path = folder.path().to_str().expect("UTF-8");
    assert!(error(&["report", "--programs", path]).contains("synod-node not found in"));
    let page = format!("{path}/page.md");
    fs::write(&page, "# No markers\n").expect("written");
    assert!(error(&["report", "--write", &page]).contains("has no generated part"));
}

#[test]
fn the_drop_in_is_refused_as_bitcoin_core() {
    let Some(folder) = programs() else { return };
    let links = tempfile::tempdir().expect("a directory");
    let link = links.path().join("bitcoind");
    std::os::unix::fs::symlink(Path::new(folder).join("synod"), &link).expect("a link");
    let link = link.to_str().expect("UTF-8");
    let error = bench(&["run", "bitcoind", "--quick", "--bitcoind", link]).expect_err("it fails");
    assert!(
        error.contains("is not Bitcoin Core, but \"Synod"),
        "{error}"
    );
}
