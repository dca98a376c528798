//! A permissioned network that loses its quorum for good: the halt is reported, and the survivors recover.

use std::process::Command;
use std::time::Duration;

use reqwest::StatusCode;
use synod_fixtures::{address_of, anyone};

use crate::process::support::{Data, Process, program, stderr};

/// The height at which members begin to decide.
const BOOTSTRAP: u32 = 143;
/// Longer than a test takes, also on an overloaded machine.
const TIMEOUT: Duration = Duration::from_secs(600);

/// Data directories and chain specs, by name.
pub(super) struct Deployment(pub(super) Data);

impl Deployment {
    pub(super) fn path(&self, name: &str) -> String {
        self.0.beside(name).to_str().expect("UTF-8").to_owned()
    }

    /// Runs a command on a data directory; returns what it printed, or its error.
    pub(super) fn tool(&self, node: &str, arguments: &[&str]) -> Result<String, String> {
        let output = program(arguments)
            .args(["--data", &self.path(node)])
            .output();
        let output = output.expect("the program starts");
        let printed = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        output
            .status
            .success()
            .then_some(printed)
            .ok_or_else(|| stderr(&output))
    }

    pub(super) fn key(&self, node: &str) -> String {
        self.tool(node, &["member"]).expect("a key")
    }

    fn recover(&self, node: &str, changes: &[(&str, &str)], spec: &str) -> Result<String, String> {
        let keys: Vec<_> = changes.iter().map(|(_, node)| self.key(node)).collect();
        let (old, new) = (self.path("old.toml"), self.path(spec));
        let mut arguments = vec!["recover", "--network", &old, &new];
        for ((flag, _), key) in changes.iter().zip(&keys) {
            arguments.extend([*flag, key]);
        }
        self.tool(node, &arguments)
    }

    /// Writes the chain spec `old.toml`.
    pub(super) fn create(&self, engine: &str, members: &[&str]) {
        let keys: Vec<String> = members.iter().map(|name| self.key(name)).collect();
        let spec = self.path("old.toml");
        let mut create = vec!["create-network", "--engine", engine, "--block-time", "1"];
        let payout = address_of(&anyone());
        create.extend(["--public", "--payout", &payout, &spec]);
        create.extend(keys.iter().flat_map(|key| ["--member", key]));
        self.tool(members[0], &create).expect("a network");
    }

    pub(super) fn command(&self, node: &str, spec: &str, peers: &[Process]) -> Command {
        let mut command = program(&["run", "--listen", "127.0.0.1:0", "--threads", "1"]);
        command.args(["--data", &self.path(node), "--network", &self.path(spec)]);
        command.args(peers.iter().flat_map(|it| ["--peer", &it.url]));
        command
    }

    fn try_start(&self, node: &str, spec: &str, peers: &[Process]) -> Result<Process, String> {
        Process::try_spawn(&mut self.command(node, spec, peers))
    }

    pub(super) fn start(&self, nodes: &[&str], spec: &str) -> Vec<Process> {
        let mut running = Vec::new();
        for node in nodes {
            running.push(self.try_start(node, spec, &running).expect("it starts"));
        }
        running
    }

    fn refusal(&self, node: &str, spec: &str) -> String {
        self.try_start(node, spec, &[])
            .err()
            .expect("it is refused")
    }
}

/// Waits for two more blocks on all nodes, and compares the last.
pub(super) async fn grow(nodes: &[Process]) {
    let mut goal = BOOTSTRAP;
    for node in nodes {
        goal = goal.max(node.height().await);
    }
    for node in nodes {
        node.until_height(goal + 2).await;
        assert_eq!(
            hash_at(node, goal + 2).await,
            hash_at(&nodes[0], goal + 2).await
        );
    }
}

async fn hash_at(node: &Process, height: u32) -> String {
    let block = node.client.block_at(height).await.expect("a block");
    block.header.hash.to_string()
}

async fn until_unready_because(node: &Process, cause: &str) {
    loop {
        let checks = &node.until_ready(false).await.body["checks"];
        if checks["consensus"]
            .as_str()
            .is_some_and(|it| it.contains(cause))
        {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Runs a network until it has lost members; returns the survivor with the greatest height, that height and its block.
async fn lose<'a>(
    deployment: &Deployment,
    engine: &str,
    survivors: &[&'a str],
    lost: &[&str],
) -> (&'a str, u32, String) {
    let members = [survivors, lost].concat();
    deployment.create(engine, &members);
    let mut nodes = deployment.start(&[&members[..], &["behind"]].concat(), "old.toml");
    grow(&nodes).await;
    nodes.pop().expect("the follower").stop();
    grow(&nodes).await;
    nodes
        .split_off(survivors.len())
        .into_iter()
        .for_each(Process::kill);

    let cause = format!(
        "{} of {} members are reachable",
        survivors.len(),
        members.len()
    );
    until_unready_because(&nodes[0], &cause).await;
    let mut best = ("", 0, String::new());
    for (name, node) in survivors.iter().zip(nodes) {
        let height = node.height().await;
        if height > best.1 {
            best = (name, height, hash_at(&node, height).await);
        }
        node.stop();
    }
    best
}

async fn recovers(engine: &str, survivors: &[&str], lost: &[&str], new: &[&str]) {
    let deployment = Deployment(Data::new());
    let (best, height, hash) = lose(&deployment, engine, survivors, lost).await;
    let mut changes: Vec<_> = lost.iter().map(|it| ("--remove", *it)).collect();
    if !new.is_empty() {
        let refused = deployment
            .recover(best, &changes, "new.toml")
            .expect_err("too few");
        assert!(refused.contains("at least 2 members"), "{refused}");
    }
    changes.extend(new.iter().map(|it| ("--add", *it)));
    let refused = deployment.recover(best, &[("--remove", "stranger")], "new.toml");
    assert!(refused.expect_err("no member").contains("not a member"));

    // A recovery from a node that is behind would lose final blocks.
    deployment
        .recover("behind", &changes, "low.toml")
        .expect("a spec");
    let refused = deployment.refusal(best, "low.toml");
    assert!(
        refused.contains("would discard this node's blocks"),
        "{refused}"
    );

    let summary = deployment
        .recover(best, &changes, "new.toml")
        .expect("a spec");
    assert!(summary.contains(&hash), "{summary}");
    let members = [survivors, new].concat();
    let nodes = deployment.start(&members, "new.toml");
    grow(&nodes).await;
    nodes.into_iter().for_each(Process::kill);
    let refused = deployment.refusal(best, "old.toml");
    assert!(refused.contains("lacks that recovery"), "{refused}");

    // The recovery outlives a crash, and other nodes validate the chain across it, also from the genesis block.
    let nodes = deployment.start(&[&members[..], &["behind", "fresh"]].concat(), "new.toml");
    grow(&nodes).await;
    for node in &nodes {
        assert_eq!(hash_at(node, height).await, hash);
        let status = node.client.members().await.expect("the members");
        assert_eq!((status.members.len(), status.changes), (members.len(), 1));
    }

    let returned = deployment
        .try_start(lost[0], "old.toml", &nodes[..1])
        .expect("it starts");
    until_unready_because(&returned, &format!("recovered at height {height}")).await;
    let warnings = nodes[0].client.chain().await.expect("the chain").warnings;
    assert!(
        warnings
            .iter()
            .any(|it| it.contains("without the recovery")),
        "{warnings:?}"
    );
    assert_eq!(
        returned.client.chain().await.expect("the chain").peer_count,
        0
    );
    grow(&nodes).await;
    assert_eq!(nodes[0].until_ready(true).await.status, StatusCode::OK);
}

#[tokio::test]
async fn two_of_four_bft_members_recover() {
    let test = recovers("bft", &["a", "b"], &["c", "d"], &[]);
    tokio::time::timeout(TIMEOUT, test).await.expect("in time");
}

#[tokio::test]
async fn one_of_three_raft_members_recovers() {
    let test = recovers("raft", &["a"], &["b", "c"], &[]);
    tokio::time::timeout(TIMEOUT, test).await.expect("in time");
}

#[tokio::test]
async fn one_of_three_paxos_members_recovers_with_a_new_one() {
    let test = recovers("paxos", &["a"], &["b", "c"], &["new"]);
    tokio::time::timeout(TIMEOUT, test).await.expect("in time");
}
