//! `synod mine` with many blocks.

use synod_harness::{Process, until};

use crate::support::Network;
use crate::support::cli::{ask, command};

#[tokio::test]
async fn mining_101_blocks_leaves_the_difficulty_of_the_default_network_unchanged() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = Network::start(&here.join(".synod"), &["--nodes=1"]);
    let node = network.nodes().remove(0);
    let chain = async || node.chain().await.expect("the chain");
    ask(here, "mine");
    let before = chain().await;
    ask(here, "mine 101");
    let after = chain().await;
    assert!(after.height >= before.height + 101);
    assert_eq!(after.bits, before.bits);
    until("a block without a request", async || {
        chain().await.height > after.height
    })
    .await;
    network.stop();
}

#[test]
fn until_final_mines_six_blocks_under_pow() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = Network::start(&here.join(".synod"), &["--nodes=1"]);
    let mined = ask(here, "mine --until-final");
    assert_eq!(mined["blocks"].as_array().map(Vec::len), Some(6));
    network.stop();
}

#[tokio::test]
async fn an_interrupted_command_stops_mining_and_lets_the_next_step_run() {
    for options in ["--preset=devnet", "--engine=raft"] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let network = Network::start(
            &here.join(".synod"),
            &["--nodes=1", "--mine=manual", options],
        );
        let node = network.nodes().remove(0);
        let height = async || node.chain().await.expect("the chain").height;
        let before = height().await;
        let mut mining = Process::spawn(&mut command(here, "mine 10000")).expect("synod starts");
        until("the first block", async || height().await > before).await;
        mining.kill();
        ask(here, "mine");
        assert!(height().await < before + 10_000, "{options}");
        network.stop();
    }
}
