//! Nodes that start from a snapshot of a sealed chain.

use std::path::{Path, PathBuf};

use synod_node::app::open_node;
use synod_node::tools::snapshot::{self, FileHeader, Reader};
use synod_node::{NodeConfig, tools};
use synod_node_core::Placement;
use synod_primitives::Block;
use tempfile::TempDir;

use super::sealed::{feed, start};
use super::sealed_chain::{BOOTSTRAP, SealedChain, now};
use super::support::{until, until_at};
use crate::rest::support::{NodeBuilder, TestNode};

/// Both engines with stake.
const ENGINES: [(&str, &str); 2] = [("pos", "epoch_slots = 4"), ("dpos", "seats = 4")];
/// The bytes of a file before the engine's state.
const STATE_AT: usize = 120 + 4;

/// A sealed chain, a node's directory with it, and a snapshot of that.
struct Written {
    sealed: SealedChain,
    network: String,
    directory: TempDir,
    data: Option<TempDir>,
    file: PathBuf,
    head: FileHeader,
}

impl Written {
    async fn new((engine, settings): (&'static str, &str)) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let mut sealed = SealedChain::new(engine, settings, 200);
        let network = sealed.network(directory.path());
        sealed.run(1..=30);
        let node = start(&network, &[]).await;
        feed(&node, &sealed.blocks).await;
        let data = node.stop().await;
        let file = directory.path().join("coins.snapshot");
        let head = snapshot::write(&config(&network, data.path()), &file).await;
        Self {
            sealed,
            network,
            directory,
            data: Some(data),
            file,
            head: head.expect("written"),
        }
    }

    /// Writes the spec of somebody who trusts a snapshot.
    fn trusting(&self, head: &FileHeader) -> String {
        let path = self.directory.path().join("trusting.toml");
        let text = format!("{}\n{}", self.sealed.spec.text(), head.to_trust().to_toml());
        std::fs::write(&path, text).expect("written");
        path.to_str().expect("text").to_owned()
    }
}

fn config(network: &str, data: &Path) -> NodeConfig {
    NodeConfig {
        network: network.to_owned(),
        threads: Some(1),
        ..NodeConfig::new(data.to_owned())
    }
}

async fn run(network: &str, data: Option<TempDir>, peer: Vec<String>) -> TestNode {
    let builder = data
        .map_or_else(NodeBuilder::new, NodeBuilder::in_directory)
        .network(network)
        .with(|it| it.peer = peer);
    builder.start().await
}

/// Lets the node of a directory take in blocks, and then seal and vote in slots of its own.
async fn seal(
    config: &NodeConfig,
    sealed: &SealedChain,
    blocks: &[Block],
    slots: std::ops::RangeInclusive<u64>,
) -> Vec<Block> {
    let spec = config.spec().expect("a spec");
    let (mut node, reader, maintenance) = open_node(config, &spec).await.expect("opened");
    let before = node.chain().finality().expect("a final block").0;
    let made = tokio::task::block_in_place(move || {
        for block in blocks {
            let taken = synod_testkit::submit(&mut node, block, now());
            assert_eq!(taken, Ok(Placement::Active));
        }
        let made = slots.flat_map(|slot| sealed.author.run_slot(&mut node, slot));
        let made: Vec<Block> = made.collect();
        let after = node.chain().finality().expect("a final block").0;
        assert!(
            after.height > before.height,
            "blocks become final as before"
        );
        made
    });
    reader.close().await;
    maintenance.close().await.expect("closed");
    made
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_started_from_a_snapshot_seals_syncs_and_writes_snapshots() {
    for engine in ENGINES {
        let mut written = Written::new(engine).await;
        let head = written.head;
        let tip = u32::try_from(written.sealed.blocks.len()).expect("a short chain");
        assert!(BOOTSTRAP < head.height.0 && head.height.0 < tip, "{head:?}");
        let new = tempfile::tempdir().expect("a directory");
        let refused = snapshot::load(&config(&written.network, new.path()), &written.file).await;
        let refused = refused.expect_err("nobody trusts it").to_string();
        assert!(refused.contains("engine_state = "), "{refused}");
        let network = written.trusting(&head);
        let settings = config(&network, new.path());
        let loaded = snapshot::load(&settings, &written.file).await;
        assert_eq!(loaded.expect("loaded"), head);

        // It seals and votes, and others take its blocks.
        let above = &written.sealed.blocks[head.height.0 as usize..];
        let made = seal(&settings, &written.sealed, above, 31..=42).await;
        assert_eq!(made.len(), 12);
        for block in &made {
            let taken = synod_testkit::submit(&mut written.sealed.node, block, now());
            assert_eq!(taken, Ok(Placement::Active));
        }

        // It follows the network, and checks its past meanwhile.
        let one = run(&written.network, written.data.take(), Vec::new()).await;
        feed(&one, &made).await;
        let two = run(&network, Some(new), vec![one.url.clone()]).await;
        until(async || {
            let chain = two.client.chain().await.expect("the chain");
            chain.snapshot.expect("it started from one").validated
        })
        .await;
        let before = written.sealed.blocks.len();
        written.sealed.run(43..=50);
        feed(&one, &written.sealed.blocks[before..]).await;
        until_at(&two, one.tip().await).await;
        let finalized = async |node: &TestNode| {
            let chain = node.client.chain().await.expect("the chain");
            chain.finalized.expect("a final block")
        };
        assert_eq!(finalized(&two).await, finalized(&one).await);
        let new = two.stop().await;
        one.stop().await;

        // Its own snapshot starts a third one.
        let file = written.directory.path().join("second.snapshot");
        let second = snapshot::write(&config(&network, new.path()), &file).await;
        let second = second.expect("written");
        assert!(second.height > head.height);
        let third = tempfile::tempdir().expect("a directory");
        let settings = config(&written.trusting(&second), third.path());
        let loaded = snapshot::load(&settings, &file).await;
        assert_eq!(loaded.expect("loaded"), second);
        let level = tools::verify::Level::REPLAY;
        let report = tools::verify::run(&settings, level, 10).await;
        let report = report.expect("verified");
        assert!(report.is_sound(), "{report}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trusted_snapshot_with_forged_engine_state_fails_background_validation() {
    for engine in ENGINES {
        let mut written = Written::new(engine).await;
        let mut bytes = std::fs::read(&written.file).expect("a file");
        // What the reveals were mixed to: with one validator nothing else shows it.
        bytes[STATE_AT + 64] ^= 1;
        let file = written.directory.path().join("false.snapshot");
        std::fs::write(&file, bytes).expect("written");
        let network = written.trusting(&written.head);
        let new = tempfile::tempdir().expect("a directory");
        let refused = snapshot::load(&config(&network, new.path()), &file).await;
        assert!(refused.is_err(), "the digest of the state is trusted too");

        let head = *Reader::open(&file).expect("a snapshot").head();
        let network = written.trusting(&head);
        let loaded = snapshot::load(&config(&network, new.path()), &file).await;
        loaded.expect("loaded");
        let one = run(&written.network, written.data.take(), Vec::new()).await;
        let two = run(&network, Some(new), vec![one.url.clone()]).await;
        let why = two.ended().await;
        assert!(why.contains("the snapshot is invalid"), "{why}");
        one.stop().await;
    }
}
