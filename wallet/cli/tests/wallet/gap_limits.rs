//! How far a copy of a wallet scans, and what its owner's export says about that.

use serde_json::{Value, json};
use sqlx::Connection as _;
use synod_wallet_core::{bdk_wallet::KeychainKind, bitcoin::Address};
use synod_wallet_hot::{hot::SyncScope, store::Store};

use crate::{
    hot_program::HotProgram,
    mock_explorer::MockExplorer,
    support::{explorer, keys, open},
};

fn own(index: u32) -> Address {
    let address = keys(1)
        .descriptors()
        .address_at(KeychainKind::External, index);
    address.expect("an address")
}

/// A program with a watch-only copy of the wallet, for each kind of explorer, with its default gap limit.
fn copies() -> [(HotProgram, u32); 2] {
    [
        (MockExplorer::start(), 500),
        (MockExplorer::start_plain(), 50),
    ]
    .map(|(mock, gap)| {
        let program = HotProgram {
            mock,
            ..HotProgram::new()
        };
        let descriptors = keys(1).descriptors();
        program.write(
            "shop.txt",
            format!("{}\n{}", descriptors.external(), descriptors.internal()),
        );
        program.ok(&["create", "shop", "--watch-only", "shop.txt"]);
        (program, gap)
    })
}

/// The balance after a sync, its gap limit, and the addresses that it covered.
fn sync(program: &HotProgram, options: &[&str]) -> Value {
    let data = program.ok(&[&["sync"], options].concat());
    json!([
        data["balance"]["total_sat"],
        data["scan"]["gap_limit"],
        data["scan"]["address_count"]
    ])
}

#[test]
fn every_sync_of_a_copy_looks_past_the_default_gap_and_a_given_one_stays() {
    for (program, gap) in copies() {
        let fund = |index, sat| program.mock.fund(&own(index), &[sat]);
        fund(gap - 1, 1_000);
        assert_eq!(sync(&program, &[]), json!([1_000, gap, 2 * gap]));
        // The first of these brings the second into reach. The third is one too far.
        fund(2 * gap - 1, 2_000);
        fund(2 * gap + 30, 4_000);
        // A plain scan sends four requests at once, and so may look that much further.
        let slack = if gap == 50 { 4 } else { 0 };
        let (far, wider) = (3 * gap + 31 + slack, gap + 1 + slack);
        fund(far, 8_000);
        for options in [&[][..], &["--full"]] {
            assert_eq!(sync(&program, options), json!([7_000, gap, 3 * gap + 31]));
        }
        let scanned = sync(&program, &["--gap-limit", &wider.to_string()]);
        assert_eq!(scanned, json!([15_000, wider, far + 1 + wider]));
        assert_eq!(sync(&program, &[])[1], if gap == 50 { 50 } else { 501 });
    }
}

#[test]
fn new_keys_need_no_scan_but_a_keystore_without_its_database_does() {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    assert_eq!(sync(&program, &[]), json!([0, 25, 25]));
    let issued = program.ok(&["address", "new", "--min-index", "40"]);
    let issued = crate::support::address(issued["address"].as_str().expect("text"));
    program.mock.fund(&issued, &[1_000]);
    for entry in std::fs::read_dir(program.path("wallets"))
        .expect("a directory")
        .flatten()
    {
        if entry.file_name().to_string_lossy().contains(".sqlite") {
            std::fs::remove_file(entry.path()).expect("removed");
        }
    }
    assert_eq!(program.ok(&["balance"])["total_sat"], 1_000);
}

#[test]
fn an_export_names_the_gap_limit_that_reaches_every_issued_address() {
    for (program, gap) in copies() {
        let export = |format| {
            let output = program.command(&["export", format]).output().expect("runs");
            assert!(output.status.success());
            (
                output.stdout,
                String::from_utf8_lossy(&output.stderr).into_owned(),
            )
        };
        program.ok(&["address", "new", "--min-index", &(gap - 1).to_string()]);
        let limit_in_file = || program.ok(&["export", "watch-only"])["gap_limit"].clone();
        let (file, warning) = export("descriptors");
        assert_eq!((warning.as_str(), limit_in_file()), ("", Value::Null));
        program.ok(&["address", "new"]);
        // A payment bridges the gap only once it cannot be replaced.
        program.mock.pay(&own(20), &[1_000]);
        program.ok(&["sync"]);
        let after = export("descriptors");
        assert_eq!(after.0, file);
        assert!(
            after.1.contains(&format!("--gap-limit {},", gap + 1)),
            "{}",
            after.1
        );
        assert_eq!(
            (export("watch-only").1, limit_in_file()),
            (String::new(), json!(gap + 1))
        );
        program.mock.mine();
        program.ok(&["sync"]);
        assert_eq!(export("descriptors").1, "");
    }
}

#[test]
fn a_copy_finds_a_payment_beyond_the_default_gap_by_the_limit_in_its_file() {
    for (program, gap) in copies() {
        let index = gap + 40;
        program.ok(&["address", "new", "--min-index", &index.to_string()]);
        program.mock.fund(&own(index), &[1_000]);
        program.ok(&["sync"]);
        program.ok(&["export", "watch-only", "-o", "own.json"]);
        let descriptor = keys(1).descriptors().external();
        let core = json!({"descriptors": [{"desc": descriptor, "timestamp": 1, "active": true, "next_index": index + 1}]});
        program.write("core.json", core.to_string());
        for name in ["own", "core"] {
            program.ok(&["create", name, "--watch-only", &format!("{name}.json")]);
            assert_eq!(
                program.ok(&["balance", "-w", name])["total_sat"],
                1_000,
                "{name}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_migration_makes_an_existing_copy_find_what_it_has_missed() {
    let migration = include_str!("../../../../migrations/wallet/0031_gap_limit.sql");
    for (issued, expected_sat) in [("0", 0), ("NULL", 1_000)] {
        let (mock, directory) = (
            MockExplorer::start(),
            tempfile::tempdir().expect("a directory"),
        );
        mock.fund(&own(40), &[1_000]);
        let wallet = open(directory.path()).await;
        wallet.refresh(&explorer(&mock)).await.expect("syncs");
        wallet.close().await;
        let options = sqlx::sqlite::SqliteConnectOptions::new()
            .filename(Store::path(directory.path(), "shop"));
        let mut connection = sqlx::SqliteConnection::connect_with(&options)
            .await
            .expect("opens");
        let statements = format!(
            "DROP TABLE gap_limit; UPDATE wallet SET is_first_address_issued = {issued}; {migration}"
        );
        sqlx::raw_sql(sqlx::AssertSqlSafe(statements))
            .execute(&mut connection)
            .await
            .expect("migrates");
        let wallet = open(directory.path()).await;
        wallet.refresh(&explorer(&mock)).await.expect("syncs");
        assert_eq!(
            wallet.balance().await.expect("a balance").total_sat,
            expected_sat
        );
    }
}

/// The wallet stays open, as in the service, and so keeps the scripts that the scan has derived.
#[tokio::test(flavor = "multi_thread")]
async fn a_wide_scan_does_not_widen_later_syncs_with_a_plain_server() {
    let mock = MockExplorer::start_plain();
    let directory = tempfile::tempdir().expect("a directory");
    let (wallet, explorer) = (open(directory.path()).await, explorer(&mock));
    let gap = wallet.choose_gap_limit(&explorer, Some(120)).await;
    let scope = SyncScope::Everything(gap.expect("stored"));
    wallet.sync(&explorer, scope).await.expect("scans");
    mock.chain().requests.clear();
    wallet.refresh(&explorer).await.expect("syncs");
    let requests = mock.chain().requests.clone();
    let scripts = requests.iter().filter(|path| path.contains("scripthash"));
    // Receiving and change addresses.
    assert_eq!(scripts.count(), 50 + 25);
}
