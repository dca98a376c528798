//! A validator whose key reaches the end of its hash chain.

use synod_service::Token;
use synod_service_testing::Service;
use synod_validator::signer::{RemoteSigner, Signer};
use synod_validator::{SignerConfig, run_signer};

use crate::support::{
    BOOTSTRAP, DPOS, Network, POS, SHORT_KEY, Validator, begin_slot, local_signer, run_slots,
};

fn engines() -> [(&'static str, String); 2] {
    [
        ("pos", POS.to_owned()),
        ("dpos", DPOS.replace("seats = 4", "seats = 1")),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_behind_a_remote_signer_renews_itself() {
    for (engine, settings) in engines() {
        let network = Network::new(
            engine,
            &[SHORT_KEY],
            &format!("{settings}\nrules_version = 2"),
        )
        .await;
        let node = network.node("node").await;
        let token = Token::generate().expect("randomness");
        let config = SignerConfig {
            signer: local_signer(&network.spec, &network.path("signer"), SHORT_KEY).await,
            token: token.clone(),
            http: synod_service::config::HttpSettings::default(),
        };
        let signer =
            Service::start(|listener, shutdown| run_signer(config, listener, shutdown)).await;
        let remote = RemoteSigner::new(&signer.url, token.reveal()).expect("a URL");
        let validator = Validator::paying(Signer::Remote(remote), SHORT_KEY, &[&node], 1).await;
        run_slots(1..=12, &[&node], &[&validator]).await;
        assert_eq!(node.tip().await.0, BOOTSTRAP + 12, "{engine}");
        validator.stop().await;
        signer.stop().await;
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_network_whose_keys_have_expired_continues_after_a_recovery() {
    for (engine, settings) in engines() {
        let mut network = Network::new(engine, &[SHORT_KEY], &settings).await;
        let node = network.node("node").await;
        let validator = network.validator(SHORT_KEY, &[&node]).await;
        run_slots(1..=3, &[&node], &[&validator]).await;
        begin_slot(4);
        validator.wait_for_state("exhausted").await;
        validator.stop().await;

        let node = network
            .recover_with(node, vec!["--renew-keys".to_owned()])
            .await;
        let validator = network.validator(SHORT_KEY, &[&node]).await;
        run_slots(5..=20, &[&node], &[&validator]).await;
        let chain = node.client.chain().await.expect("the chain");
        assert!(
            chain
                .finalized
                .is_some_and(|block| block.height > BOOTSTRAP + 3),
            "{engine}"
        );
        validator.stop().await;
        node.stop().await;
    }
}
