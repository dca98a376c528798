//! Several nodes that hear of blocks, votes and evidence from each other only.

use synod_harness::until;

use crate::support::{BOOTSTRAP, DPOS, Network, POS, TestNode, Validator, run_slots};

/// Starts three nodes that know each other, and four validators, each on one of the nodes.
async fn start(network: &Network) -> (Vec<TestNode>, Vec<Validator>) {
    let mut nodes: Vec<TestNode> = Vec::new();
    for name in ["a", "b", "c"] {
        let known = nodes.iter().map(|it| it.url.clone()).collect();
        nodes.push(network.node_with_peers(name, known).await);
    }
    for node in &nodes {
        until("peers", async || {
            node.client.chain().await.expect("the chain").peer_count == 2
        })
        .await;
    }
    let mut validators = Vec::new();
    for (number, place) in (1..=4).zip([0, 1, 2, 0]) {
        validators.push(network.validator(number, &[&nodes[place]]).await);
    }
    (nodes, validators)
}

async fn stop(nodes: Vec<TestNode>, validators: Vec<Validator>) {
    for it in validators {
        it.stop().await;
    }
    for it in nodes {
        it.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn three_nodes_agree_on_what_four_validators_seal_and_vote_for() {
    let network = Network::new("pos", &[1, 2, 3, 4], POS).await;
    let (nodes, validators) = start(&network).await;
    let all: Vec<&TestNode> = nodes.iter().collect();
    let running: Vec<&Validator> = validators.iter().collect();
    run_slots(1..=16, &all, &running).await;
    let tip = nodes[0].tip().await;
    assert_eq!(tip.0, BOOTSTRAP + 16, "no slot stayed empty");
    for node in &nodes {
        assert_eq!(node.tip().await, tip);
        // Two of four votes reach a node by its peers alone: without them nothing is final.
        until("finality", async || {
            let finality = node.client.finality_status().await.expect("finality");
            finality
                .finalized
                .is_some_and(|it| it.height >= BOOTSTRAP + 8)
        })
        .await;
    }
    stop(nodes, validators).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn three_nodes_agree_on_what_four_delegates_seal() {
    let network = Network::new("dpos", &[1, 2, 3, 4], DPOS).await;
    let (nodes, validators) = start(&network).await;
    let all: Vec<&TestNode> = nodes.iter().collect();
    let running: Vec<&Validator> = validators.iter().collect();
    run_slots(1..=16, &all, &running).await;
    let last = nodes[0].client.finality_status().await.expect("finality");
    let last = last.finalized.expect("final");
    assert!(last.height > BOOTSTRAP);
    for node in &nodes {
        let finality = node.client.finality_status().await.expect("finality");
        assert_eq!(finality.finalized, Some(last));
        let proof = node.client.finality(last.hash).await.expect("a proof");
        assert_eq!((proof.engine.as_str(), proof.height), ("dpos", last.height));
    }
    stop(nodes, validators).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_jailed_delegate_reports_its_state_and_the_remedy() {
    let settings = DPOS.replace("jail_misses = 12", "jail_misses = 2");
    let network = Network::new("dpos", &[1, 2, 3, 4], &settings).await;
    let node = network.node("node").await;
    let mut validators = Vec::new();
    for number in 1..=3 {
        validators.push(network.validator(number, &[&node]).await);
    }
    run_slots(1..=32, &[&node], &validators.iter().collect::<Vec<_>>()).await;
    let jailed = network.validator(4, &[&node]).await;
    jailed.wait_for_state("jailed").await;
    let remedy = jailed.status().await.last_error.expect("a remedy");
    assert!(remedy.contains("stake renew"), "{remedy}");
    assert_eq!(
        node.validator(4).await.status.name(),
        "benched",
        "the released field"
    );
    jailed.stop().await;
    stop(vec![node], validators).await;
}
