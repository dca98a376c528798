//! The Network page without `synod up`, and the finality line.

use axum::Router;
use axum::http::StatusCode;
use synod_api::NodeClient;
use synod_explorer::ExplorerConfig;
use synod_seal::Mode;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};

use super::{page, words};
use crate::sealed::{members, seal, stake};
use crate::support::{Chain, FakeNode, p2wpkh, start, start_with};

#[tokio::test]
async fn a_member_shows_the_others_with_their_roles_and_offers_no_controls() {
    let mut chain = Chain::genesis();
    chain.mine_sealed(&seal(Mode::Raft, 1, 2));
    let node = FakeNode::serve(chain).await;
    let mut status = members("raft", &["follower", "leader", "silent"]);
    status["leader"] = "02".repeat(32).into();
    node.set_members(status);
    let explorer = start(&node).await;
    let (_, html) = page(&explorer, "/network").await;
    let text = words(&html);
    let [one, two, three] = ["01", "02", "03"].map(|byte| byte.repeat(32));
    for expected in [
        &format!("{one} Follower In sync"),
        &format!("{two} Leader In sync Block 1 Links: {one}"),
        &format!("{three} Follower Unreachable Block 1 Links: –"),
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(!html.contains("data-action"));
    let action = explorer
        .client
        .post(format!("{}/network/actions", explorer.url));
    assert_eq!(action.send().await.expect("a response").status(), 404);
    node.set_away(true);
    let (status, html) = page(&explorer, "/network").await;
    assert!(status == 200 && words(&html).contains("This node Unreachable"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_node_is_behind_only_by_the_blocks_that_came_before_it_was_queried() {
    let mut chain = Chain::genesis();
    chain.mine_many(3, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    // The other member reports height 1.
    node.set_members(members("raft", &["leader", "follower"]));
    // The page requests the peers after the tips. That request waits until the test lets it fail.
    let (sender, mut requests) = mpsc::channel(1);
    let peers = Router::new().fallback(async move || {
        let (release, released) = oneshot::channel::<()>();
        sender.send(release).await.expect("the test waits");
        let _ = released.await;
        StatusCode::UNAUTHORIZED
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    tokio::spawn(async move { axum::serve(listener, peers).await });
    let data = tempfile::tempdir().expect("a folder");
    let config = ExplorerConfig {
        peers_source: Some(NodeClient::new(&url).expect("a root")),
        ..ExplorerConfig::new(node.url(), data.path())
    };
    let explorer = start_with(config).await;
    explorer.wait_ready().await;
    let block_in_between = async {
        let _release = requests.recv().await;
        node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
        explorer
            .wait_tip(&node.chain().tip().hash().to_string())
            .await;
    };
    let ((_, html), ()) = tokio::join!(page(&explorer, "/network"), block_in_between);
    let text = words(&html);
    for expected in ["Leader In sync Block 3", "blocks behind: 2 Block 1"] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_finality_line_stays_in_view_however_far_finality_lags() {
    let mut chain = Chain::genesis();
    chain.mine_many(70, &p2wpkh(1));
    for (last_final, before_the_line) in [(70, 0), (65, 5), (64, 4), (2, 4)] {
        let node = FakeNode::serve(chain.clone()).await;
        node.set_stake(stake("pos", &[], last_final));
        let explorer = start(&node).await;
        let (_, html) = page(&explorer, "/").await;
        let (before, behind) = html.split_once("final-line").expect("the line");
        assert_eq!(before.matches("Not final yet").count(), before_the_line);
        let skipped = 70 - last_final as usize - before_the_line;
        assert_eq!(before.contains(&format!(">+{skipped}<")), skipped > 0);
        let (_, first) = behind.split_once("<strong>").expect("a tile");
        assert!(first.starts_with(&format!("{last_final}<")));
        explorer.stop().await.expect("a clean stop");
    }
}
