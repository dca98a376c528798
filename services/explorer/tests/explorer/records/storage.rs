//! Upgrades, shared databases and the export.

use std::fs::File;

use parquet::file::reader::SerializedFileReader;
use synod_explorer::ExplorerConfig;

use super::*;
use crate::support::{execute, start_in, start_with};

#[tokio::test]
async fn records_in_blocks_that_an_earlier_release_indexed_are_found_and_exported() {
    const DROP: &str =
        "DROP TABLE kv_writes; DROP TABLE kv_stores; DROP TABLE kv_versions; DROP TABLE kv_keys;
        DROP TABLE kv_backlog;";
    let mut ledger = Ledger::new();
    let put = ledger.write(WRITER, &batch(&[], &[("a", Some("1")), ("b", Some("1"))]));
    let swap = ledger.write(OWNER, &batch(&[("a", Some(&put))], &[("a", None)]));
    let forged = ledger.put(OUTSIDER, "b", "forged");
    ledger.mine(&[&put]);
    ledger.mine(&[&swap, &forged]);
    let node = FakeNode::serve(ledger.chain.clone()).await;
    let [data, out] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    start_in(&node, data.path())
        .await
        .stop()
        .await
        .expect("a clean stop");
    let sqlite = format!("{DROP} DELETE FROM _sqlx_migrations WHERE version = 8");
    let postgres = format!("{DROP} DELETE FROM schema_steps WHERE step >= 4;
        DROP TABLE stake_blocks, stake_rewards, stake_earnings, stake_outputs, stake_events, stake_gaps, stake_misses, stake_backlog;");
    execute(data.path(), [&sqlite, &postgres]).await;

    for reindex in [false, true] {
        node.set_away(!reindex);
        let mut config = ExplorerConfig::new(node.url(), data.path());
        config.reindex = reindex;
        let explorer = start_with(config).await;
        explorer
            .wait_tip(&ledger.chain.tip().hash().to_string())
            .await;
        assert_eq!(list(&explorer, "/records?").await, ["b=1"]);
        assert_eq!(list(&explorer, "/history?key=a").await, ["-a", "a=1"]);
        explorer.stop().await.expect("a clean stop");
    }

    crate::export::export(data.path(), out.path(), "0").await;
    let file = File::open(out.path().join("records/first_height=0/part-0.parquet"));
    let rows = SerializedFileReader::new(file.expect("a file")).expect("Parquet");
    let rows: Vec<String> = rows
        .into_iter()
        .map(|it| it.expect("a row").to_string())
        .collect();
    let expected = [
        (4, &put, "a", "1", WRITER),
        (4, &put, "b", "1", WRITER),
        (5, &swap, "a", "", OWNER),
    ];
    let expected = expected.map(|(height, write, key, value, author)| {
        let (txid, deleted, writer) = (write.txid(), u8::from(value.is_empty()), address(author));
        let time = ledger.chain.blocks[height].header().time;
        format!(
            "{{height: {height}, position: 1, txid: \"{txid}\", store: \"{STORE}\", key: \"{key}\", value: \"{value}\", \
             is_deleted: {deleted}, writer: \"{writer}\", time: {time}}}"
        )
    });
    assert_eq!(rows, expected);
}

#[tokio::test]
async fn explorers_that_share_a_database_show_the_same_records() {
    let mut ledger = Ledger::new();
    let Some([(first_node, first), (second_node, second)]) =
        crate::shared::two(&ledger.chain).await
    else {
        return;
    };
    // Each explorer writes one branch.
    for (blocks, value, node, writer) in [
        (0, "1", &first_node, &first),
        (1, "2", &second_node, &second),
    ] {
        let put = ledger.write(OWNER, &batch(&[("a", None)], &[("a", Some(value))]));
        ledger.chain = ledger.chain.fork_at(3);
        ledger.mine(&[&put]);
        ledger.chain.mine_many(blocks, &p2wpkh(8));
        ledger.publish(node, writer).await;
        for explorer in [&first, &second] {
            assert_eq!(
                list(explorer, "/history?key=a").await,
                [format!("a={value}")]
            );
        }
    }
    first.stop().await.expect("a clean stop");
    second.stop().await.expect("a clean stop");
}
