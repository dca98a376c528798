//! Maintenance of a permissioned network: full disks, reindexing, restores and membership changes.

use std::path::Path;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use synod_faults::{FaultyDisk, NO_SPACE};
use synod_fixtures::Draft;
use synod_primitives::Block;

use crate::process::operate::damage;
use crate::process::recovery::{Deployment, grow};
use crate::process::support::{Data, Process, token};

const SPEC: &str = "old.toml";
const VOTING: &str = "/v1/chain/committed?voting=true";

async fn network(engine: &str, members: &[&str]) -> (Deployment, Vec<Process>) {
    let deployment = Deployment(Data::new());
    deployment.create(engine, members);
    let nodes = deployment.start(members, SPEC);
    grow(&nodes).await;
    (deployment, nodes)
}

async fn request_change(node: &Process, data: &str, method: Method, body: &Value) -> StatusCode {
    let query = if method == Method::POST {
        "?force=true"
    } else {
        ""
    };
    let url = format!("{}/v1/members/changes{query}", node.url);
    let request = node
        .http
        .request(method, url)
        .bearer_auth(token(Path::new(data)));
    request
        .json(body)
        .send()
        .await
        .expect("a response")
        .status()
}

/// Of two members both are needed for every block.
#[tokio::test]
async fn a_member_votes_again_after_a_reindex_and_after_a_full_disk() {
    let Some(shim) = FaultyDisk::build() else {
        return;
    };
    for engine in ["raft", "paxos", "bft"] {
        let (deployment, mut nodes) = network(engine, &["a", "b"]).await;
        nodes.pop().expect("b").stop();
        let mut command = deployment.command("b", SPEC, &nodes);
        command.arg("--reindex");
        let (node, disk) = Process::with_disk(&shim, &deployment.0.beside("b"), command);
        nodes.push(node);
        grow(&nodes).await;

        disk.fail(NO_SPACE).expect("the disk is full");
        nodes[1].until_logged("the disk is full").await;
        assert_eq!(nodes[1].json(VOTING).await["code"], "not-voting");
        disk.mend().expect("the disk has space");
        grow(&nodes).await;
    }
}

#[tokio::test]
async fn a_member_with_damaged_votes_is_reindexed_only_without_its_key() {
    let (deployment, mut nodes) = network("raft", &["a"]).await;
    nodes.pop().expect("a").stop();
    let data = deployment.0.beside("a");
    // The name of the engine's record.
    damage(&data, b"engine");
    let reindex = || Process::try_spawn(deployment.command("a", SPEC, &[]).arg("--reindex"));
    let error = reindex().err().expect("it is refused");
    assert!(error.contains("votes cannot be read"), "{error}");
    std::fs::remove_file(data.join("member.key")).expect("the key");
    reindex().expect("it starts").stop();
}

#[tokio::test]
async fn a_network_is_restored_from_backups_of_different_ages() {
    for engine in ["bft", "raft", "paxos"] {
        let (members, copies) = (["a", "b"], ["a-copy", "b-copy"]);
        let (deployment, nodes) = network(engine, &members).await;
        let height = nodes[1].height().await;
        let hash = nodes[1].hash_at(height).await;
        for (member, copy) in members.into_iter().zip(copies) {
            grow(&nodes).await;
            deployment
                .tool(member, &["backup", &deployment.path(copy)])
                .expect("a backup");
            let key = |name| deployment.0.beside(name).join("member.key");
            std::fs::copy(key(member), key(copy)).expect("the key");
            grow(&nodes).await;
        }
        drop(nodes);

        let (old, new) = (deployment.path(SPEC), deployment.path("new.toml"));
        let recover = ["recover", "--keep-members", "--network", &old, &new];
        deployment.tool("b-copy", &recover).expect("a spec");
        if engine == "raft" {
            // A node that cannot reach the block of the recovery reports it.
            let alone = deployment.start(&["a-copy"], "new.toml");
            alone[0].until_logged("is overdue").await;
        }
        let nodes = deployment.start(&copies, "new.toml");
        grow(&nodes).await;
        assert_eq!(nodes[0].hash_at(height).await, hash, "{engine}");
    }
}

/// The chain is several windows long, so both nodes read headers from disk.
#[tokio::test]
async fn a_node_validates_a_snapshot_of_a_member_up_to_its_last_block() {
    let (deployment, mut nodes) = network("raft", &["a"]).await;
    nodes.pop().expect("a").stop();
    let [spec, file, config] =
        [SPEC, "coins.snapshot", "node.toml"].map(|name| deployment.path(name));
    let snapshot =
        |node, action| deployment.tool(node, &["snapshot", action, "--network", &spec, &file]);
    let trust = snapshot("a", "write").expect("a snapshot");
    let rules = std::fs::read_to_string(&spec).expect("the spec");
    std::fs::write(&spec, format!("{rules}\n{trust}")).expect("written");
    snapshot("new", "load").expect("it is trusted");

    std::fs::write(&config, "final_window = 16").expect("written");
    for name in ["a", "new"] {
        let mut command = deployment.command(name, SPEC, &nodes);
        nodes.push(Process::spawn(command.args(["--config", &config])));
    }
    nodes[1]
        .wait_for("/v1/chain", |chain| chain["snapshot"]["validated"] == true)
        .await;
    grow(&nodes).await;
}

#[tokio::test]
async fn an_empty_change_is_refused_and_an_approval_can_be_withdrawn() {
    let (deployment, nodes) = network("raft", &["a", "b"]).await;
    let (data, empty) = (deployment.path("a"), json!({}));
    let status = request_change(&nodes[0], &data, Method::POST, &empty).await;
    assert_eq!(status, StatusCode::UNPROCESSABLE_ENTITY);

    let change = json!({"joins": deployment.key("c")});
    for (method, body, proposed) in [
        (Method::POST, &change, 1),
        (Method::DELETE, &empty, 0),
        (Method::POST, &change, 1),
    ] {
        assert!(
            request_change(&nodes[0], &data, method, body)
                .await
                .is_success()
        );
        for node in &nodes {
            node.wait_for("/v1/members", |status| {
                status["proposed"].as_array().map_or(0, Vec::len) == proposed
            })
            .await;
        }
    }
}

#[tokio::test]
async fn a_member_with_a_new_key_does_not_ask_for_another_after_a_restart() {
    let (deployment, mut nodes) = network("raft", &["a", "b", "c"]).await;
    deployment
        .tool("c", &["backup", &deployment.path("copy")])
        .expect("a backup");
    grow(&nodes).await;
    grow(&nodes).await;
    nodes.pop().expect("c").kill();
    let key = |name| deployment.0.beside(name).join("member.key");
    std::fs::copy(key("c"), key("copy")).expect("the key");
    let start = |peers: &[Process]| Process::spawn(&mut deployment.command("copy", SPEC, peers));
    let restored = start(&nodes);
    restored
        .wait_for("/v1/members", |status| status["needs_new_key"] == true)
        .await;
    restored
        .wait_for(VOTING, |problem| problem["code"] == "not-voting")
        .await;
    nodes[0]
        .wait_for(VOTING, |block| block["height"].is_u64())
        .await;
    drop(restored);

    std::fs::remove_file(key("copy")).expect("the key");
    let change = json!({"joins": deployment.key("copy"), "leaves": deployment.key("c")});
    let rekeyed = start(&nodes);
    for (node, name) in nodes.iter().zip(["a", "b"]) {
        let status = request_change(node, &deployment.path(name), Method::POST, &change).await;
        assert_eq!(status, StatusCode::OK);
    }
    rekeyed
        .wait_for("/v1/members", |status| {
            status["changes"] == 1 && status["leader"].is_string()
        })
        .await;
    rekeyed.kill();
    assert_ne!(
        start(&nodes).json("/v1/members").await["needs_new_key"],
        true
    );
}

#[tokio::test]
async fn elections_and_disk_syncs_are_reported() {
    let (_deployment, nodes) = network("raft", &["a", "b"]).await;
    nodes[0].until_logged("a leader was elected").await;
    let response = nodes[0]
        .http
        .get(format!("{}/metrics", nodes[0].url))
        .send()
        .await;
    let metrics = response.expect("a response").text().await.expect("text");
    for name in [
        "synod_deciding_elections_total ",
        "synod_storage_syncs_total ",
        "synod_storage_sync_seconds_total ",
    ] {
        let value = metrics.lines().find_map(|line| line.strip_prefix(name));
        assert!(
            value.expect(name).parse::<f64>().expect("a number") > 0.0,
            "{name}"
        );
    }
}

/// A member that ignored a forwarded payment would request it again. So may one that has it in a block already, which
/// is why there is no quorum.
#[tokio::test]
async fn a_forwarded_payment_is_posted_only_once() {
    const PAYMENTS: u32 = 8;
    let deployment = Deployment(Data::new());
    deployment.create("raft", &["a", "b", "c", "d"]);
    let nodes = deployment.start(&["a", "b"], SPEC);
    nodes[1].until_height(nodes[0].height().await).await;
    for node in &nodes {
        node.wait_for("/v1/members", |status| {
            let mut members = status["members"].as_array().into_iter().flatten();
            members.any(|member| member["last_heard_ms"].is_number())
        })
        .await;
    }
    let (receiver, sender) = (&nodes[0], &nodes[1]);
    for height in 1..=PAYMENTS {
        let raw = sender.raw(sender.hash_at(height).await).await;
        let block = Block::decode(&raw).expect("a block");
        let coinbase = &block.transactions()[0];
        let value = coinbase.outputs()[0].value.sat() - 1_000;
        let payment = Draft::new(&[coinbase.outpoint(0)], &[value]).build();
        sender.submit(&payment).await;
        receiver
            .wait_for("/v1/mempool", |mempool| mempool["transactions"] == height)
            .await;
    }
    let response = receiver
        .http
        .get(format!("{}/metrics", receiver.url))
        .send()
        .await;
    let metrics = response.expect("a response").text().await.expect("text");
    let series =
        r#"http_requests_total{method="POST",route="/p2p/v1/push/transactions",status="200"} "#;
    let posts = metrics.lines().find_map(|line| line.strip_prefix(series));
    let posts: u32 = posts.expect("some posts").parse().expect("a number");
    assert!(posts <= PAYMENTS, "{posts}");
}
