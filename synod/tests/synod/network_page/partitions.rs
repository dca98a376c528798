//! The sides of a partition, the timeline and the things to try, under every engine.

use super::{Browser, text_of};
use crate::support::cli::{StopAtEnd, ask, refused};

impl Browser {
    async fn get(&self, path: &str) -> String {
        let request = self
            .client
            .get(format!("{}{path}", self.endpoints.explorer.url));
        request
            .send()
            .await
            .expect("a response")
            .text()
            .await
            .expect("text")
    }

    /// Checks that the first load of a page has these phrases in this order.
    async fn assert_page(&self, path: &str, phrases: &[&str]) {
        let text = text_of(&self.get(path).await);
        let mut rest = text.as_str();
        for phrase in phrases {
            let Some((_, after)) = rest.split_once(phrase) else {
                panic!("{path} lacks {phrase:?} at its place: {text}");
            };
            rest = after;
        }
    }

    async fn assert_double_spend_is_refused_before_paying(&self) {
        let before = self.get("/api/mempool/txids").await;
        let height = self.tip_height().await;
        let (status, problem) = self
            .post("actions", &self.token, "action=try-double-spend")
            .await;
        assert_eq!(status, 409, "{problem}");
        assert_eq!(self.get("/api/mempool/txids").await, before);
        assert_eq!(self.tip_height().await, height);
    }

    async fn tip_height(&self) -> u32 {
        self.get("/api/blocks/tip/height")
            .await
            .parse()
            .expect("a height")
    }
}

#[tokio::test]
async fn a_minority_of_members_stalls_while_the_majority_finalizes() {
    for (engine, members, quorum) in [("bft", 4, 3), ("raft", 3, 2), ("paxos", 3, 2)] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let _end = StopAtEnd(here);
        let browser = Browser::open(here, &format!("--engine {engine} --mine manual")).await;
        browser.act("action=try-double-spend").await;
        browser
            .assert_page("/network", &["Double spend failed", "demo-bob 10.5"])
            .await;
        let height = browser.tip_height().await;
        ask(here, "net partition node-1");
        let cause = format!("1 of {members} members reachable, {quorum} needed");
        browser
            .assert_page(
                "/network",
                &[
                    &format!("node-1 Stalled {cause}"),
                    &format!("Reachable 1 / {members}"),
                ],
            )
            .await;
        browser
            .assert_page(
                "/blocks",
                &[
                    ", partitioned",
                    &format!("view of node-1. Stalled: {cause}"),
                ],
            )
            .await;
        let html = browser
            .shows(&format!("Finalizing {quorum} of {members} members"))
            .await;
        assert!(!html.contains("In sync") && !html.contains(", halted"));
        assert_eq!(html.contains("<strong>Election"), engine != "bft");
        browser.assert_double_spend_is_refused_before_paying().await;

        // Commands move with the explorer.
        assert!(
            refused(here, "mine")
                .1
                .contains(&format!("{quorum} are needed"))
        );
        browser.act("action=follow&node=node-2").await;
        ask(here, "mine 2");
        assert_eq!(browser.tip_height().await, height + 2);
        browser
            .assert_page(
                "/network",
                &[
                    "view of node-2. Finalizing",
                    "is final on node-",
                    "Explorer moved",
                ],
            )
            .await;
        assert!(!text_of(&browser.get("/network").await).contains("node-1 Leader"));
        ask(here, "node follow node-1");
        assert_eq!(browser.tip_height().await, height + 2);

        ask(here, "node stop node-3");
        browser
            .assert_page("/network", &[", halted", "Stopped node-3"])
            .await;
        assert!(
            refused(here, "node follow node-3")
                .1
                .contains("node-3 is not running")
        );
        assert!(
            refused(here, "node follow node-9")
                .1
                .contains("no node node-9")
        );
        ask(here, "net heal");
        browser
            .shows(&format!("agree on block {}", height + 2))
            .await;
    }
}

#[tokio::test]
async fn only_a_side_with_more_than_two_thirds_of_the_validators_finalizes() {
    for (engine, [one, two, three]) in [
        ("pos", ["25 %", "50 %", "75 %"]),
        ("dpos", ["1 of 4", "2 of 4", "3 of 4"]),
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let _end = StopAtEnd(here);
        let browser = Browser::open(
            here,
            &format!("--engine {engine} --nodes 3 --validators 4 --mine manual"),
        )
        .await;
        browser.act("action=try-partition").await;
        let (majority, minority) = (
            format!("node-1, node-2 Finalizing {three}"),
            format!("node-3 Not finalizing {one}"),
        );
        browser
            .assert_page("/network", &[&majority, &minority])
            .await;
        browser.assert_double_spend_is_refused_before_paying().await;
        ask(here, "mine 24");
        browser.shows("is final on node-").await;

        browser
            .act("action=stop-producer&producer=validator-3")
            .await;
        browser
            .assert_page(
                "/network",
                &["node-3 Stalled no running validator", "validator-3 Stopped"],
            )
            .await;
        browser
            .act("action=stop-producer&producer=validator-4")
            .await;
        browser.act("action=heal").await;
        browser
            .assert_page(
                "/network",
                &[
                    "finality delayed",
                    &format!("All nodes Not finalizing {two}"),
                ],
            )
            .await;
        browser
            .act("action=start-producer&producer=validator-4")
            .await;
        browser
            .assert_page("/network", &[&format!("All nodes Finalizing {three}")])
            .await;
    }
}

#[tokio::test]
async fn the_timeline_follows_a_mined_fork_to_its_reorganization() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    let browser = Browser::open(here, "--preset regtest --nodes 1 --mine manual").await;
    let height = browser.tip_height().await;
    browser.act("action=try-partition").await;
    browser
        .assert_page(
            "/network",
            &["node-1 Idle", "node-2 Stalled no running miner"],
        )
        .await;
    browser.act("action=heal").await;
    browser
        .shows(&format!("agree on block {}", height + 2))
        .await;
    let reorganized = format!("node-2 abandoned a branch of height {}", height + 1);
    browser.sees("/reorgs", "Blocks replaced 1").await;
    browser
        .assert_page(
            "/network",
            &[&reorganized, "Healed", "Competing tips", "node-1 | node-2"],
        )
        .await;

    ask(here, "node follow node-2");
    ask(here, "snapshot save second");
    browser.act("action=try-double-spend").await;
    browser
        .assert_page(
            "/network",
            &[
                "running · node-2",
                "returns the coins to demo-alice",
                "node-1, node-2 abandoned",
                "demo-bob 10. 00000000",
            ],
        )
        .await;
    browser.act("action=stop-producer&producer=miner").await;
    browser
        .assert_page("/", &["PoW, halted: no running miner"])
        .await;
    browser
        .assert_page("/network", &["Nodes", "node-1 Stalled Block"])
        .await;
    ask(here, "net drop node-2 100%");
    browser
        .assert_page("/network", &["node-1 Stalled", "node-2 Stalled"])
        .await;
    ask(here, "snapshot revert second");
    assert!(
        !browser
            .shows("reverted to a snapshot")
            .await
            .contains("abandoned")
    );
}
