//! A third of the stake is lost for good: finality stalls, the node reports it, and the operators recover.

use synod_harness::until;
use synod_testkit::{Author, Bond, SealedChain, SealedSpec};
use synod_validator::signer::Signer;

use crate::support::{
    BOND, BOOTSTRAP, DPOS, Network, POS, START, TestNode, Validator, begin_slot, local_signer,
    run_slots,
};

async fn final_height(node: &TestNode) -> u32 {
    let chain = node.client.chain().await.expect("the chain");
    chain.finalized.expect("the bootstrap is final").height
}

async fn has_warning(node: &TestNode, text: &str) -> bool {
    let chain = node.client.chain().await.expect("the chain");
    chain.warnings.iter().any(|it| it.contains(text))
}

/// Waits until the health check has a text; returns whether the node is ready then.
async fn is_ready_with(node: &TestNode, text: &str) -> bool {
    let health = || synod_service_testing::http_get(format!("{}/health/ready", node.url));
    let body = async || {
        health()
            .await
            .expect("a response")
            .text()
            .await
            .expect("text")
    };
    until(text, async || body().await.contains(text)).await;
    health().await.expect("a response").status().is_success()
}

async fn recovers(engine: &str, settings: &str) {
    let mut network = Network::new(engine, &[1, 2, 3], settings).await;
    let node = network.node("node").await;
    let mut validators = Vec::new();
    for number in 1..=3 {
        validators.push(network.validator(number, &[&node]).await);
    }
    run_slots(1..=16, &[&node], &validators.iter().collect::<Vec<_>>()).await;
    assert!(final_height(&node).await > BOOTSTRAP);
    assert!(!has_warning(&node, "not final").await);
    validators.pop().expect("the third").stop().await;
    let mut slot = 16;
    while !has_warning(&node, "not final").await {
        slot += 1;
        assert!(slot < 200, "no warning");
        run_slots(
            slot..=slot,
            &[&node],
            &validators.iter().collect::<Vec<_>>(),
        )
        .await;
    }
    assert!(!is_ready_with(&node, "not final").await);
    for validator in validators.drain(..) {
        validator.stop().await;
    }

    let (height, hash) = node.tip().await;
    let node = network.recover(node, &[3]).await;
    // Whoever starts the validators waits for the node first.
    assert!(is_ready_with(&node, "not final").await);
    for number in 1..=2 {
        validators.push(network.validator(number, &[&node]).await);
    }
    run_slots(
        slot + 1..=slot + 32,
        &[&node],
        &validators.iter().collect::<Vec<_>>(),
    )
    .await;
    until("finality", async || final_height(&node).await > height).await;
    assert!(!has_warning(&node, "not final").await);
    validators.push(network.validator(3, &[&node]).await);
    validators[2].wait_for_state("excluded").await;
    for validator in validators {
        validator.stop().await;
    }

    let node = node.restart().await;
    let fresh = network
        .node_with_peers("fresh", vec![node.url.clone()])
        .await;
    until("the sync", async || fresh.tip().await == node.tip().await).await;
    assert!(final_height(&fresh).await > height);
    let block = fresh.client.block_at(height).await.expect("a block");
    assert_eq!(block.header.hash, hash);
    let url = node.url.clone();
    node.stop().await;
    fresh.stop().await;

    let alone = network.node_with_peers("alone", vec![url]).await;
    assert!(!has_warning(&alone, "No block for").await);
    begin_slot(slot + 100);
    assert!(has_warning(&alone, "No block for").await);
    assert!(is_ready_with(&alone, "cut off from its peers").await);
    alone.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn finality_resumes_without_a_third_of_the_stake() {
    recovers("pos", POS).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn finality_resumes_without_a_third_of_the_delegates() {
    recovers("dpos", DPOS).await;
}

#[test]
fn finality_resumes_after_a_stall_of_more_epochs_than_votes_are_kept_for() {
    let bonds = [1, 2, 3].map(|seed| Bond {
        seed,
        amount_sat: BOND,
    });
    let spec = SealedSpec {
        engine: "pos",
        rules: String::new(),
        settings: "epoch_slots = 4".to_owned(),
        time: START,
        blocks: BOOTSTRAP,
        bonds: bonds.into(),
    };
    let mut chain = SealedChain::new(spec.spec(), &[1, 2]);
    chain.run(1..=280);
    let stalled = chain.node.view();
    assert_eq!(stalled.finalized.map(|it| it.height.0), Some(BOOTSTRAP));
    chain.author = Author::new(spec.spec(), &[1, 2, 3]);
    chain.run(281..=296);
    assert!(chain.node.view().finalized.map(|it| it.height) > Some(stalled.height));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_needs_no_handover_from_the_lost_validators() {
    for (engine, settings) in [("pos", POS), ("dpos", DPOS)] {
        recovers(engine, &format!("{settings}\nrules_version = 2")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn conflicting_finality_makes_a_node_unready() {
    let network = Network::new("dpos", &[1], DPOS).await;
    let nodes = [network.node("one").await, network.node("two").await];
    // The only key seals both chains, each with its own slashing protection and payout address.
    let mut validators = Vec::new();
    for (node, payout) in nodes.iter().zip([7, 8]) {
        let data = network.path(&format!("validator-{payout}"));
        let signer = Signer::Local(local_signer(&network.spec, &data, 1).await);
        validators.push(Validator::paying(signer, 1, &[node], payout).await);
        assert!(has_warning(node, "stake rules version 1").await);
    }
    run_slots(1..=4, &nodes.each_ref(), &[&validators[0]]).await;
    for validator in validators {
        validator.stop().await;
    }
    for (node, peer) in nodes.iter().zip(nodes.iter().rev()) {
        node.client.add_peer(&peer.url).await.expect("added");
    }
    for node in &nodes {
        assert!(!is_ready_with(node, "Conflicting finality").await);
    }
    for node in nodes {
        node.stop().await;
    }
}
