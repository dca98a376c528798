//! The validator against nodes that give it duties.

use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::support::CHAIN;
use crate::support::node::{
    FakeNode, NOW_MS, SLOT_MS, SealPlan, Validator, local_signer, sealing_key,
};
use synod_api::validator::{SignSeal, SignVote, ValidatorPhase, ValidatorStatus};
use synod_api::{HashHex, HexBytes, Payout, ValidatorClient};
use synod_seal::{Mode, Seal, find_seal};
use synod_service::Token;
use synod_service_testing::{Service, http_get, listen};
use synod_validator::signer::{LocalSigner, RemoteSigner, Signer};
use synod_validator::{Doppelganger, SignerConfig, ValidatorError};

#[tokio::test]
async fn a_duty_becomes_a_sealed_block_and_a_signed_vote_once() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    let address = node.start().await;
    node.want_seal(&SealPlan::new(&key, 5));
    node.want_vote(key.public(), 1, 2, 1);
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[address], signer, |_| ()).await;
    let status = validator
        .wait_for(|it| it.sealed == 1 && it.voted == 1)
        .await;
    assert_eq!(status.phase, ValidatorPhase::Active);
    assert_eq!(status.last_seal.expect("a seal").slot, 5);
    // The node repeats the same duties, but each is performed once.
    let asked = node.chain().asked;
    node.wait_for(|chain| chain.asked > asked + 3).await;
    let (posted, voted) = {
        let chain = node.chain();
        (chain.posted.clone(), chain.voted.len())
    };
    assert_eq!((posted.len(), voted), (1, 1));
    let seal = find_seal(&posted[0].transactions()[0]).expect("sealed");
    assert!(synod_seal::is_next_reveal(&seal.reveal, &key.anchor()));
    let keys = validator
        .wait_for(|it| it.keys[0].last_slot == Some(5))
        .await
        .keys;
    assert_eq!(keys[0].last_target, Some(2));
    validator.stop().await;
}

#[tokio::test]
async fn an_active_validator_knows_the_state_of_its_key() {
    let folder = tempfile::tempdir().expect("a folder");
    let node = FakeNode::new();
    node.chain().list_delay = Some(Duration::from_millis(50));
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[node.start().await], signer, |_| ()).await;
    let is_active = |it: &ValidatorStatus| it.phase == ValidatorPhase::Active;
    assert_eq!(validator.wait_for(is_active).await.state, "unregistered");
    validator.stop().await;
}

#[tokio::test]
async fn duties_are_performed_although_the_list_of_validators_hangs() {
    let folder = tempfile::tempdir().expect("a folder");
    let node = FakeNode::new();
    node.chain().list_delay = Some(Duration::from_secs(3600));
    node.want_seal(&SealPlan::new(&sealing_key(1), 5));
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[node.start().await], signer, |_| ()).await;
    validator.wait_for(|it| it.sealed == 1).await;
    let probe = format!("{}/v1/status?voting=true", validator.service.url);
    let answer = http_get(probe).await.expect("an answer");
    assert_eq!(answer.status(), 409);
    let problem = answer.text().await.expect("a body");
    assert!(problem.contains("no node has listed its keys"), "{problem}");
    validator.stop().await;
}

#[tokio::test]
async fn a_block_that_was_lost_during_its_slot_is_posted_again() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    let address = node.start().await;
    node.chain().lost = Some(0);
    node.want_seal(&SealPlan::new(&key, 5));
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[address], signer, |_| ()).await;
    node.wait_for(|chain| chain.lost > Some(0)).await;
    // The slot is over.
    node.chain().seals.clear();
    let asked = node.chain().asked;
    node.wait_for(|chain| chain.asked > asked + 1).await;
    node.chain().lost = None;
    let asked = node.chain().asked;
    node.wait_for(|chain| chain.asked > asked + 3).await;
    assert_eq!(node.chain().posted.len(), 1);
    validator.stop().await;
}

#[tokio::test]
async fn a_delegates_block_that_no_node_received_is_posted_after_a_restart() {
    let folder = tempfile::tempdir().expect("a folder");
    let node = FakeNode::new();
    let nodes = [node.start().await];
    node.chain().lost = Some(0);
    node.want_seal(&SealPlan::new(&sealing_key(1), 5));
    let mut seal = Seal::decode(node.chain().seals[0].seal.as_bytes()).expect("a seal");
    seal.mode = Mode::Dpos;
    node.chain().seals[0].seal = HexBytes(seal.encode());
    let signer = local_signer(folder.path(), 1).await;
    let start = || {
        Validator::start(&nodes, Signer::Local(signer.clone()), |config| {
            config.data = Some(folder.path().to_owned());
        })
    };
    let validator = start().await;
    node.wait_for(|chain| chain.lost > Some(0)).await;
    validator.stop().await;
    node.chain().seals.clear();
    let (validator, asked) = (start().await, node.chain().asked);
    node.wait_for(|chain| chain.asked > asked + 2).await;
    node.chain().lost = None;
    let asked = node.chain().asked;
    node.wait_for(|chain| chain.asked > asked + 3).await;
    assert_eq!(node.chain().posted.len(), 1);
    validator.stop().await;
}

#[tokio::test]
async fn a_lost_block_is_posted_again_although_another_one_was_refused_in_its_slot() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    node.chain().lost = Some(0);
    // The key has no reveal for the first block.
    node.want_seal(&SealPlan {
        before: [1; 32],
        ..SealPlan::new(&key, 5)
    });
    node.want_seal(&SealPlan {
        height: 18,
        ..SealPlan::new(&key, 5)
    });
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[node.start().await], signer, |_| ()).await;
    node.wait_for(|chain| chain.lost > Some(0)).await;
    node.chain().seals.clear();
    let asked = node.chain().asked;
    node.wait_for(|chain| chain.asked > asked + 1).await;
    node.chain().lost = None;
    let asked = node.chain().asked;
    node.wait_for(|chain| chain.asked > asked + 3).await;
    assert_eq!(node.chain().posted.len(), 1);
    validator.stop().await;
}

#[tokio::test]
async fn a_refused_vote_is_reported_until_a_vote_succeeds() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    node.want_vote(key.public(), 2, 3, 1);
    node.want_vote(key.public(), 1, 4, 1);
    node.want_seal(&SealPlan::new(&key, 5));
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[node.start().await], signer, |_| ()).await;
    let status = validator.wait_for(|it| it.sealed == 1).await;
    assert!(status.refused == 1 && status.last_error.is_some());
    node.want_vote(key.public(), 3, 5, 1);
    let status = validator.wait_for(|it| it.voted == 2).await;
    assert_eq!(status.last_error, None);
    validator.stop().await;
}

#[tokio::test]
async fn refusals_because_of_a_later_signature_are_counted_but_are_no_failed_duty() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    node.want_vote(key.public(), 1, 200, 1);
    node.want_seal(&SealPlan::new(&key, 802));
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[node.start().await], signer, |_| ()).await;
    validator.wait_for(|it| it.sealed + it.voted == 2).await;
    node.want_vote(key.public(), 1, 2, 1);
    node.want_seal(&SealPlan::new(&key, 10));
    let status = validator.wait_for(|it| it.refused == 2).await;
    assert_eq!((status.sealed + status.voted, status.last_error), (2, None));
    validator.stop().await;
}

#[tokio::test]
async fn s01_two_blocks_for_one_slot_get_one_seal() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    let address = node.start().await;
    node.want_seal(&SealPlan::new(&key, 5));
    node.want_seal(&SealPlan {
        height: 18,
        salt: 2,
        ..SealPlan::new(&key, 5)
    });
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[address], signer, |_| ()).await;
    let status = validator.wait_for(|it| it.sealed + it.refused == 2).await;
    assert_eq!((status.sealed, status.refused), (1, 1));
    let reason = status.last_error.expect("a reason");
    assert!(reason.contains("slot 5 was sealed already"), "{reason}");
    assert_eq!(node.chain().posted.len(), 1);
    validator.stop().await;
}

#[tokio::test]
async fn s06_a_doppelganger_stops_the_validator_before_it_signs() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    let address = node.start().await;
    node.want_seal(&SealPlan::new(&key, 9));
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[address], signer, |it| it.watch_slots = None).await;
    let status = validator
        .wait_for(|it| it.phase == ValidatorPhase::Watching)
        .await;
    assert_eq!(status.watch_slots_left, 8, "two epochs");
    node.add_foreign_block(&sealing_key(2), 7);
    node.add_foreign_block(&key, 8);
    let error = validator.service.ended().await.expect_err("it ends");
    assert!(matches!(
        error,
        ValidatorError::Doppelganger(Doppelganger::Seal { slot: 8, .. })
    ));
    assert_eq!(node.chain().posted.len(), 0);
}

#[tokio::test]
async fn each_delegate_of_a_validator_signs_after_two_turns_of_its_own() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, keys) = (FakeNode::new(), [1, 2].map(sealing_key));
    node.chain().slot_ms = 50;
    node.chain().epoch_slots = 1_000_000;
    let protection = crate::support::open(folder.path()).await.expect("opens");
    for key in &keys {
        protection
            .register(&key.public())
            .await
            .expect("registered");
    }
    let signer = LocalSigner::new([1, 2].map(sealing_key).into(), protection).await;
    let signer = Signer::Local(signer.expect("protected"));
    let validator =
        Validator::start(&[node.start().await], signer, |it| it.watch_slots = None).await;
    let announce = async |key: usize, slot: u64| {
        node.chain().seals.retain(|duty| duty.slot == 5);
        node.want_seal(&SealPlan {
            mode: Mode::Dpos,
            ..SealPlan::new(&keys[key], slot)
        });
        let asked = node.chain().asked;
        node.wait_for(|chain| chain.asked > asked + 1).await;
    };
    // The second key has one turn, whose duty stays open.
    announce(1, 5).await;
    announce(0, 6).await;
    let status = validator.client.status().await.expect("a status");
    assert_eq!((status.phase, status.sealed), (ValidatorPhase::Watching, 0));
    announce(0, 7).await;
    let status = validator.wait_for(|it| it.sealed > 0).await;
    assert_eq!((status.sealed, status.slot), (1, Some(7)));
    validator.stop().await;
}

#[tokio::test]
async fn s07_nothing_is_signed_while_the_clock_is_off_or_set_back() {
    const HOUR: i64 = 3_600_000;
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    let address = node.start().await;
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[address], signer, |_| ()).await;
    validator
        .wait_for(|it| it.phase == ValidatorPhase::Active)
        .await;
    for off in [HOUR, -HOUR] {
        validator.clock_ms.store(NOW_MS + off, Ordering::SeqCst);
        validator
            .wait_for(|it| it.phase == ValidatorPhase::ClockRefused)
            .await;
        validator.clock_ms.store(NOW_MS, Ordering::SeqCst);
        validator
            .wait_for(|it| it.phase == ValidatorPhase::Active)
            .await;
    }
    // Both clocks go back, as on one machine.
    validator.clock_ms.store(NOW_MS - HOUR, Ordering::SeqCst);
    node.clock_ms.store(NOW_MS - HOUR, Ordering::SeqCst);
    let back = |it: &synod_api::validator::ValidatorStatus| {
        it.phase == ValidatorPhase::ClockRefused
            && it
                .last_error
                .as_deref()
                .is_some_and(|it| it.contains("set back"))
    };
    validator.wait_for(back).await;
    node.want_seal(&SealPlan::new(&key, 5));
    let asked = node.chain().asked;
    node.wait_for(|chain| chain.asked > asked + 3).await;
    assert_eq!(node.chain().posted.len(), 0);
    validator.clock_ms.store(NOW_MS, Ordering::SeqCst);
    node.clock_ms.store(NOW_MS, Ordering::SeqCst);
    validator.wait_for(|it| it.sealed == 1).await;
    // After a suspension the duty's time has passed.
    let later = NOW_MS + 3 * i64::try_from(SLOT_MS).expect("small");
    validator.clock_ms.store(later, Ordering::SeqCst);
    node.clock_ms.store(later, Ordering::SeqCst);
    node.want_seal(&SealPlan::new(&key, 6));
    validator.wait_for(|it| it.missed == 1).await;
    assert_eq!(node.chain().posted.len(), 1);
    validator.stop().await;
}

#[tokio::test]
async fn the_first_healthy_node_gives_duties_and_all_get_the_block() {
    let folder = tempfile::tempdir().expect("a folder");
    let key = sealing_key(1);
    let (lagging, foreign, good) = (FakeNode::new(), FakeNode::new(), FakeNode::new());
    lagging.chain().is_synchronising = true;
    foreign.chain().chain_id = [9; 32];
    for node in [&lagging, &foreign] {
        node.want_seal(&SealPlan {
            salt: 7,
            ..SealPlan::new(&key, 5)
        });
    }
    good.want_seal(&SealPlan::new(&key, 5));
    let mut addresses = Vec::new();
    for node in [&lagging, &foreign, &good] {
        addresses.push(node.start().await);
    }
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&addresses, signer, |_| ()).await;
    let status = validator.wait_for(|it| it.sealed == 1).await;
    assert_eq!(status.node, Some(format!("http://{}", addresses[2])));
    let healthy: Vec<_> = status.nodes.iter().map(|it| it.healthy).collect();
    assert_eq!(healthy, [false, false, true]);
    lagging.wait_for(|chain| chain.posted.len() == 1).await;
    assert_eq!(good.chain().posted, lagging.chain().posted);
    validator.stop().await;
}

#[tokio::test]
async fn the_validator_fails_over_from_a_lagging_node_until_it_catches_up() {
    let folder = tempfile::tempdir().expect("a folder");
    let (cut_off, healthy) = (FakeNode::new(), FakeNode::new());
    let addresses = [cut_off.start().await, healthy.start().await];
    let first = Some(format!("http://{}", addresses[0]));
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&addresses, signer, |_| ()).await;
    validator.wait_for(|status| status.node == first).await;

    healthy.add_foreign_block(&sealing_key(2), 4);
    healthy.want_seal(&SealPlan::new(&sealing_key(1), 5));
    let status = validator.wait_for(|status| status.sealed == 1).await;
    let problem = status.nodes[0].problem.as_deref();
    assert_eq!(problem, Some("its chain is behind that of another node"));

    cut_off.add_foreign_block(&sealing_key(2), 4);
    validator.wait_for(|status| status.node == first).await;
    validator.stop().await;
}

#[tokio::test]
async fn a_key_without_a_reveal_is_reported_as_exhausted() {
    let folder = tempfile::tempdir().expect("a folder");
    let node = FakeNode::new();
    // The secret itself is the last link of the hash chain.
    node.want_seal(&SealPlan {
        before: [1; 32],
        ..SealPlan::new(&sealing_key(1), 5)
    });
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[node.start().await], signer, |_| ()).await;
    validator
        .wait_for(|status| status.last_error.is_some())
        .await;
    let report = validator.client.status().await.expect("a report");
    assert_eq!(report.state, "exhausted");
    validator.stop().await;
}

/// Like a process under SIGSTOP, the first node accepts connections and never responds.
#[tokio::test]
async fn duties_do_not_wait_for_a_paused_node() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    let paused = listen().await;
    let addresses = [paused.local_addr().expect("an address"), node.start().await];
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&addresses, signer, |_| ()).await;
    validator.wait_for(|it| it.node.is_some()).await;
    // More duties than fit into the time limit below if each waits for a timeout of five seconds.
    let all_done = async {
        for number in 1..=30 {
            node.want_vote(key.public(), number, number + 1, 1);
            validator.wait_for(|it| it.voted == number).await;
        }
    };
    let done = tokio::time::timeout(Duration::from_secs(120), all_done).await;
    done.expect("the validator waits for the paused node");
    node.want_seal(&SealPlan::new(&key, 5));
    validator.wait_for(|it| it.sealed == 1).await;

    let resumed = FakeNode::new();
    resumed.start_on(paused);
    let first = Some(format!("http://{}", addresses[0]));
    validator.wait_for(|it| it.node == first).await;
    validator.stop().await;
}

#[tokio::test]
async fn pausing_requires_the_token_and_suspends_signing_until_resumed() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    let address = node.start().await;
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[address], signer, |_| ()).await;
    validator
        .wait_for(|it| it.phase == ValidatorPhase::Active)
        .await;
    let refused = validator.open_client.stop().await.expect_err("no token");
    assert_eq!(refused.status(), Some(401));
    let paused = validator.client.stop().await.expect("stopped");
    assert_eq!(paused.phase, ValidatorPhase::Paused);
    let asked = node.chain().asked;
    node.wait_for(|chain| chain.asked > asked + 1).await;
    node.want_seal(&SealPlan::new(&key, 5));
    node.wait_for(|chain| chain.asked > asked + 5).await;
    assert_eq!(node.chain().posted.len(), 0);
    validator.client.start().await.expect("started");
    validator.wait_for(|it| it.sealed == 1).await;
    validator.stop().await;
}

#[tokio::test]
async fn the_status_reports_why_a_node_provides_no_duties() {
    let folder = tempfile::tempdir().expect("a folder");
    let (guarded, foreign) = (FakeNode::new(), FakeNode::new());
    guarded.chain().token = Some("secret".to_owned());
    foreign.chain().chain_id = [9; 32];
    let addresses = [guarded.start().await, foreign.start().await];
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let wrong = Payout::to("mainnet");
    let validator = Validator::start(&addresses, signer, |it| it.payout = Some(wrong)).await;
    let status = validator.wait_for(|it| it.last_error.is_some()).await;
    let reason = status.last_error.expect("a reason");
    for words in [
        format!("http://{}: it refuses the token", addresses[0]),
        format!("http://{}: it is on chain 0909", addresses[1]),
    ] {
        assert!(reason.contains(&words), "{reason}");
    }
    guarded.chain().token = None;
    let tells_payout = |it: &synod_api::validator::ValidatorStatus| {
        let reason = it.last_error.as_deref().unwrap_or_default();
        reason.contains("\"mainnet\" is no address")
    };
    validator.wait_for(tells_payout).await;
    validator.stop().await;
}

#[tokio::test]
async fn the_payout_address_changes_at_the_configured_height() {
    let folder = tempfile::tempdir().expect("a folder");
    let node = FakeNode::new();
    let address = node.start().await;
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let payout = Payout {
        later: Some("2=bcrt1later".parse().expect("valid")),
        ..Payout::to("bcrt1first")
    };
    let validator = Validator::start(&[address], signer, |it| it.payout = Some(payout)).await;
    node.wait_for(|chain| chain.payouts == ["bcrt1first"]).await;
    // The next block is the second one from now on.
    node.add_foreign_block(&sealing_key(2), 7);
    node.wait_for(|chain| chain.payouts == ["bcrt1first", "bcrt1later"])
        .await;
    validator.stop().await;
}

async fn start_signer(signer: LocalSigner) -> (String, Token) {
    let token = Token::generate().expect("randomness");
    let config = SignerConfig {
        signer,
        token: token.clone(),
        http: synod_service::config::HttpSettings::default(),
    };
    let run = |listener, shutdown| synod_validator::run_signer(config, listener, shutdown);
    (Service::start(run).await.url, token)
}

#[tokio::test]
async fn s06_two_validators_with_one_remote_signer_seal_a_slot_once() {
    let folder = tempfile::tempdir().expect("a folder");
    let key = sealing_key(1);
    let (url, token) = start_signer(local_signer(folder.path(), 1).await).await;
    let (mut nodes, mut validators) = (Vec::new(), Vec::new());
    for salt in [1, 2] {
        let node = FakeNode::new();
        let address = node.start().await;
        node.want_seal(&SealPlan {
            salt,
            ..SealPlan::new(&key, 5)
        });
        let signer = RemoteSigner::new(&url, token.reveal()).expect("a signer");
        validators.push(Validator::start(&[address], Signer::Remote(signer), |_| ()).await);
        nodes.push(node);
    }
    let mut sealed = 0;
    for validator in validators {
        let status = validator.wait_for(|it| it.sealed + it.refused == 1).await;
        assert_eq!(status.signer, url);
        sealed += status.sealed;
        validator.stop().await;
    }
    assert_eq!(sealed, 1);
    let posted = nodes.iter().map(|node| node.chain().posted.len());
    assert_eq!(posted.sum::<usize>(), 1);
}

#[tokio::test]
async fn s16_a_signer_signs_typed_messages_of_its_chain_only() {
    let folder = tempfile::tempdir().expect("a folder");
    let key = sealing_key(1);
    let (url, token) = start_signer(local_signer(folder.path(), 1).await).await;
    let open = ValidatorClient::new(&url).expect("a root");
    let client = open.clone().with_token(token.reveal()).expect("a token");
    let vote = |chain: [u8; 32], key: [u8; 32]| SignVote {
        chain_id: HashHex::from_bytes(chain),
        key: HashHex::from_bytes(key),
        source: synod_api::node::CheckpointBody {
            epoch: 0,
            hash: HashHex::from_bytes([1; 32]),
        },
        target: synod_api::node::CheckpointBody {
            epoch: 1,
            hash: HashHex::from_bytes([2; 32]),
        },
    };
    let ours = key.public().0;
    let status = |result: Result<_, synod_api::ClientError>| match result {
        Ok(synod_api::validator::SignatureBody { .. }) => Some(200),
        Err(error) => error.status(),
    };
    assert_eq!(status(open.sign_vote(&vote(CHAIN, ours)).await), Some(401));
    assert_eq!(open.keys().await.expect_err("no token").status(), Some(401));
    assert_eq!(
        status(client.sign_vote(&vote([9; 32], ours)).await),
        Some(403)
    );
    assert_eq!(
        status(client.sign_vote(&vote(CHAIN, [8; 32])).await),
        Some(404)
    );
    assert_eq!(
        status(client.sign_vote(&vote(CHAIN, ours)).await),
        Some(200)
    );
    // Requests whose parts are not those of a seal, such as a bare digest or empty bytes.
    let parts = |header: Vec<u8>, seal: Vec<u8>| SignSeal {
        chain_id: HashHex::from_bytes(CHAIN),
        header: HexBytes(header),
        coinbase: HexBytes(vec![7; 32]),
        branch: Vec::new(),
        seal: HexBytes(seal),
    };
    for (header, seal) in [
        (vec![0; 32], vec![0; 32]),
        (vec![0; 80], vec![0; 32]),
        (vec![], vec![]),
        (vec![0; 81], vec![1; 80]),
    ] {
        let asked = client.sign_seal(&parts(header, seal)).await;
        assert_eq!(status(asked), Some(422));
    }
    // A valid template for another chain, and one whose coinbase has no seal placeholder.
    let (block, seal) = crate::support::node::template(
        &SealPlan::new(&key, 5),
        synod_primitives::BlockHash::ZERO,
        1,
    );
    let real = |chain: [u8; 32], coinbase: Vec<u8>| SignSeal {
        chain_id: HashHex::from_bytes(chain),
        header: HexBytes(block.header().encode().to_vec()),
        coinbase: HexBytes(coinbase),
        branch: Vec::new(),
        seal: HexBytes(seal.encode()),
    };
    let coinbase = block.transactions()[0].encode_stripped();
    let other_chain = client.sign_seal(&real([9; 32], coinbase.clone())).await;
    assert_eq!(status(other_chain), Some(403));
    let mut without = coinbase.clone();
    let place = without
        .windows(4)
        .position(|it| it == [0xaa, 0x21, 0xa9, 0xed]);
    without[place.expect("a commitment")] ^= 1;
    assert_eq!(
        status(client.sign_seal(&real(CHAIN, without)).await),
        Some(422)
    );
    assert_eq!(
        status(client.sign_seal(&real(CHAIN, coinbase)).await),
        Some(200)
    );
    let keys = client.keys().await.expect("keys").keys;
    assert_eq!((keys[0].last_slot, keys[0].last_target), (Some(5), Some(1)));
}

#[tokio::test]
async fn a_validator_signs_on_a_node_that_lacks_earlier_blocks() {
    let folder = tempfile::tempdir().expect("a folder");
    let node = FakeNode::new();
    node.add_foreign_block(&sealing_key(2), 4);
    node.chain().blocks.remove(0);
    node.want_seal(&SealPlan::new(&sealing_key(1), 5));
    let signer = Signer::Local(local_signer(folder.path(), 1).await);
    let validator = Validator::start(&[node.start().await], signer, |_| ()).await;
    validator.wait_for(|it| it.sealed == 1).await;
    validator.stop().await;
}

#[tokio::test]
async fn a_delegate_states_the_sealed_height_that_only_its_remote_signer_knows() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, key) = (FakeNode::new(), sealing_key(1));
    for (slot, height) in [(5, 17), (6, 18), (7, 18)] {
        node.want_seal(&SealPlan {
            height,
            ..SealPlan::new(&key, slot)
        });
    }
    for duty in &mut node.chain().seals {
        let mut seal = Seal::decode(duty.seal.as_bytes()).expect("a seal");
        seal.mode = Mode::Dpos;
        duty.seal = HexBytes(seal.encode());
    }
    let (url, token) = start_signer(local_signer(folder.path(), 1).await).await;
    let signer = Signer::Remote(RemoteSigner::new(&url, token.reveal()).expect("a URL"));
    let validator = Validator::start(&[node.start().await], signer, |config| {
        config.data = Some(folder.path().to_owned());
    })
    .await;
    let status = validator.wait_for(|it| it.sealed + it.refused == 3).await;
    assert_eq!((status.sealed, status.refused), (2, 1));
    assert!(status.last_error.expect("a refusal").contains("but 18 was"));
    for file in std::fs::read_dir(folder.path().join("unsent")).expect("a directory") {
        let name = file.expect("a file").file_name();
        assert!(!name.to_string_lossy().starts_with("6-"), "slot 6 is sent");
    }
    let seal = find_seal(&node.chain().posted[1].transactions()[0]).expect("sealed");
    assert_eq!(seal.previously_sealed.0, 17);
    validator.stop().await;
}
