//! The explorer's Network page, with the requests that its script sends.

mod partitions;

use std::path::Path;

use synod_api::NodeClient;
use synod_api::endpoints::EndpointsFile;
use synod_explorer::{ExplorerConfig, Listeners};
use synod_service::Shutdown;
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

use crate::support::TIMEOUT;
use crate::support::cli::{StopAtEnd, type_in};

/// A browser at a network.
struct Browser {
    client: reqwest::Client,
    endpoints: EndpointsFile,
    token: String,
}

impl Browser {
    fn new(endpoints: EndpointsFile) -> Self {
        // A snapshot closes open connections.
        let client = synod_api::client::http_builder()
            .no_proxy()
            .pool_max_idle_per_host(0);
        Self {
            client: client.build().expect("a client"),
            endpoints,
            token: String::new(),
        }
    }

    /// Starts a network and enters its control token.
    async fn open(here: &Path, options: &str) -> Self {
        let output = type_in(here, &format!("up --detach --ports auto {options}"));
        assert!(output.status.success(), "{output:?}");
        let file = std::fs::read_to_string(here.join(".synod/endpoints.json")).expect("written");
        let endpoints = EndpointsFile::parse("endpoints.json", &file).expect("valid");
        let control = endpoints.control.clone().expect("a control plane");
        let mut browser = Self::new(endpoints);
        let (status, token) = browser.post("session", &control.token, "").await;
        assert_eq!(status, 200, "{token}");
        browser.token = token;
        browser
    }

    async fn post(&self, route: &str, secret: &str, form: &str) -> (u16, String) {
        let url = format!("{}/network/{route}", self.endpoints.explorer.url);
        let request = self
            .client
            .post(url)
            .bearer_auth(secret)
            .body(form.to_owned());
        let response = request.send().await.expect("a response");
        (
            response.status().as_u16(),
            response.text().await.expect("text"),
        )
    }

    async fn act(&self, form: &str) {
        let (status, problem) = self.post("actions", &self.token, form).await;
        assert!(matches!(status, 202 | 204), "{form}: {problem}");
    }

    /// Reloads a page, as its script does, until its text has a phrase; returns its HTML.
    async fn sees(&self, path: &str, phrase: &str) -> String {
        let mut text = String::new();
        let reloading = async {
            loop {
                let request = self
                    .client
                    .get(format!("{}{path}", self.endpoints.explorer.url));
                if let Ok(response) = request.send().await {
                    let html = response.text().await.unwrap_or_default();
                    text = text_of(&html);
                    if text.contains(phrase) {
                        return html;
                    }
                }
                sleep(std::time::Duration::from_millis(200)).await;
            }
        };
        let found = timeout(TIMEOUT, reloading).await;
        found.unwrap_or_else(|_| panic!("{path} lacks {phrase:?}: {text}"))
    }

    async fn shows(&self, phrase: &str) -> String {
        self.sees("/network", phrase).await
    }
}

fn text_of(html: &str) -> String {
    let parts = html.split('<').filter_map(|it| Some(it.split_once('>')?.1));
    parts
        .flat_map(str::split_whitespace)
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the value of the first hidden field of a name.
fn field<'h>(html: &'h str, name: &str) -> &'h str {
    let (_, rest) = html
        .split_once(&format!("name=\"{name}\" value=\""))
        .expect("the field");
    rest.split('"').next().expect("its value")
}

async fn only_an_authorized_browser_operates(browser: &Browser, here: &Path) {
    let control = browser.endpoints.control.as_ref().expect("a control plane");
    for secret in ["", "wrong"] {
        assert_eq!(browser.post("session", secret, "").await.0, 401);
        assert_eq!(
            browser
                .post("actions", secret, "action=stop&node=node-2")
                .await
                .0,
            401
        );
    }
    let second = browser.post("session", &control.token, "").await;
    assert!(second.0 == 200 && second.1 != browser.token);
    let html = browser.shows("node-2 miner-2 In sync").await;
    let log = String::from_utf8(type_in(here, "logs").stdout).expect("text");
    for secret in [&browser.token, &control.token] {
        assert!(!html.contains(secret) && !log.contains(secret));
    }
    for form in [
        "action=x",
        "action=stop-producer&producer=node-1",
        "action=mine&blocks=-1",
        "action=pay&wallet=faucet&to=demo-bob&amount=1",
    ] {
        assert_eq!(
            browser.post("actions", &browser.token, form).await.0,
            400,
            "{form}"
        );
    }
}

async fn faults_are_injected_and_shown(browser: &Browser) {
    browser
        .shows("Links: node-2 · followed by this explorer")
        .await;
    browser.act("action=delay&node=node-2&delay_ms=20").await;
    browser.shows("+20 ms").await;
    browser.shows("Links: node-2").await;
    browser.act("action=partition&node-2=on").await;
    browser.act("action=mine&blocks=1&node=node-1").await;
    browser.act("action=mine&blocks=2&node=node-2").await;
    let html = browser.shows("node-2 miner-2 On another branch").await;
    assert!(html.contains("class=\"cut\"") && !html.contains("class=\"link"));
    browser.act("action=heal").await;
    browser.shows("node-2 miner-2 In sync").await;
    browser.act("action=stop&node=node-1").await;
    browser.shows("node-1 Stopped").await;
    browser.act("action=start&node=node-1").await;
    browser.shows("node-1 miner In sync").await;
}

/// Starts another explorer for the first node, as a user does by hand.
async fn peers_are_shown_without_their_addresses(endpoints: &EndpointsFile, here: &Path) {
    let (node, peer) = (&endpoints.nodes[0], &endpoints.nodes[1]);
    let client = NodeClient::new(&node.url).and_then(|it| it.with_token(&node.token));
    let with_token = (client.ok(), "In sync Block");
    for (peers_source, shown) in [(None, "Peer 1 Connected"), with_token] {
        let main = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let mut endpoints = endpoints.clone();
        endpoints.explorer.url = format!("http://{}", main.local_addr().expect("bound"));
        let config = ExplorerConfig {
            peers_source,
            ..ExplorerConfig::new(&node.url, here.join("by-hand"))
        };
        let (listeners, stop) = (
            Listeners {
                main,
                esplora_root: None,
                electrum: None,
            },
            Shutdown::new(),
        );
        let running = tokio::spawn(synod_explorer::run(config, listeners, stop.clone()));
        let visitor = Browser::new(endpoints);
        let html = visitor.shows("This node In sync").await;
        let (_, listed) = html.split_once("data-node=\"Peer ").expect("a peer");
        assert!(text_of(listed).contains(shown), "{listed}");
        assert!(!html.contains(peer.url.trim_start_matches("http://")));
        stop.begin();
        running.await.expect("no panic").expect("a clean stop");
    }
}

#[tokio::test]
async fn the_printed_link_lets_one_browser_operate_the_network_and_pay() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    let browser = Browser::open(here, "--preset regtest --nodes 2 --miners 2 --mine manual").await;
    only_an_authorized_browser_operates(&browser, here).await;
    browser.shows("Links: node-2").await;
    peers_are_shown_without_their_addresses(&browser.endpoints, here).await;
    faults_are_injected_and_shown(&browser).await;
    let second = &browser.endpoints.other_miners[0];
    let miner =
        synod_api::MinerClient::new(&second.url).and_then(|it| it.with_token(&second.token));
    miner.expect("a client").mine(1).await.expect("a block");
    assert!(
        browser
            .sees("/", "miner-2")
            .await
            .contains("class=\"proposer\" title=\"miner\"")
    );

    browser.act("action=create&wallet=all").await;
    browser.act("action=mine&blocks=1").await;
    // The services restart, after which the browser is still authorized and the wallets are locked.
    browser.act("action=snapshot&name=funded").await;
    let html = browser.shows("Revert to funded").await;
    assert!(html.contains("<title>Block 101: miner</title>"));
    browser.shows("node-1 miner In sync").await;
    browser.shows("demo-bob 10. 00000000 BTC Top up").await;
    browser
        .act("action=pay&wallet=demo-alice&to=demo-bob&amount=0.25")
        .await;
    let paid = browser.shows("demo-alice → demo-bob 0.25").await;
    let txid = field(&paid, "txid");
    browser
        .act(&format!("action=bump&wallet=demo-alice&txid={txid}"))
        .await;
    browser.sees(&format!("/tx/{txid}"), "replaced by").await;
    browser.act("action=mine&blocks=2").await;
    browser.shows("Confirmations 2/6").await;
    // Ten coins, less the payment and its fee. The change is not listed as a recipient.
    let alice = browser
        .sees("/wallet?q=demo-alice", "Confirmed 9.7499")
        .await;
    let alice = text_of(&alice);
    assert!(
        alice.contains("demo-alice : 0.25 000000 BTC to demo-bob")
            && !alice.contains("to demo-bob and")
    );
    browser.sees("/reorgs", "node-2").await;
    browser.act("action=reorg&depth=1").await;
    browser.sees("/reorgs", "Blocks replaced").await;
    browser.act("action=revert&name=funded").await;
    browser.shows("demo-bob 10. 00000000 BTC Top up").await;
}

#[tokio::test]
async fn a_halted_bft_network_shows_the_prevotes_that_it_has() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    let browser = Browser::open(here, "--engine bft --block-time 1s").await;
    browser.sees("/", "was decided in round").await;
    // The explorer follows the first of them.
    browser.act("action=stop&node=node-1").await;
    browser.act("action=stop&node=node-2").await;
    let node = NodeClient::new(&browser.endpoints.nodes[2].url).expect("a root");
    let stuck = async {
        loop {
            let latest = node.member_votes().await.expect("the votes").latest;
            match latest.filter(|it| !it.is_decided && it.prevotes.len() >= 2) {
                Some(round) => return round,
                None => sleep(std::time::Duration::from_millis(100)).await,
            }
        }
    };
    let round = timeout(TIMEOUT, stuck).await.expect("an open round");
    let members = node.members().await.expect("the members").members;
    for vote in round.prevotes {
        assert!(members.iter().any(|it| it.key == vote.member));
    }
    let html = browser.sees("/", "Voting on block").await;
    assert!(html.contains("Prevotes") && html.contains(": no vote received"));
}

#[tokio::test]
async fn demo_wallets_stake_and_take_their_stake_back() {
    for (engine, action) in [("pos", "unbond"), ("dpos", "withdraw")] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let _end = StopAtEnd(here);
        let browser = Browser::open(
            here,
            &format!("--engine {engine} --nodes 1 --validators 1 --slot-time 1s"),
        )
        .await;
        browser.act("action=create&wallet=all").await;
        let html = browser.shows("demo-carol 20. 00000000 BTC Top up").await;
        let (list, _) = html
            .split_once("\">validator-1</option>")
            .expect("the validator");
        let (_, validator) = list.rsplit_once('"').expect("its hash");
        browser
            .act(&format!(
                "action=delegate&wallet=demo-carol&validator={validator}&amount=10"
            ))
            .await;
        let button = if engine == "pos" {
            "Unbond"
        } else {
            "Withdraw"
        };
        let html = browser
            .shows(&format!(
                "10. 00000000 BTC staked with validator-1 {button}"
            ))
            .await;
        browser
            .act(&format!(
                "action={action}&wallet=demo-carol&output={}",
                field(&html, "output")
            ))
            .await;
        browser
            .shows(if engine == "pos" {
                "unbonding until block"
            } else {
                "demo-carol 19.9999"
            })
            .await;
        browser
            .sees("/", "demo-carol : 10. 00000000 BTC staked with validator-1")
            .await;
        browser.sees("/", "unbonded from validator-1").await;
    }
}
