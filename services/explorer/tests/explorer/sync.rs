//! What wallets keep up by: `/state` and `/scripthashes/sync`.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use synod_api::HashHex;
use synod_api::node::BlockRef;
use synod_api::sync::{
    ConfirmedTransaction, ExplorerState, MAX_KNOWN, MAX_SCRIPTS, StateQuery, SyncAnswer, SyncBlock,
    SyncRequest,
};
use synod_primitives::{Transaction, Txid, sha256};

use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start, start_in};

fn scripthash(tag: u8) -> HashHex {
    HashHex::from_bytes(sha256(p2wpkh(tag).as_bytes()))
}

fn reference(chain: &Chain, height: u32) -> BlockRef {
    let hash = HashHex::from_internal(chain.hash(height).to_bytes());
    BlockRef { height, hash }
}

fn ask(tags: &[u8], known_blocks: Vec<BlockRef>) -> SyncRequest {
    SyncRequest {
        scripthashes: tags.iter().map(|tag| scripthash(*tag)).collect(),
        known_blocks,
        known_txids: Vec::new(),
    }
}

async fn sync(explorer: &Running, request: &SyncRequest) -> SyncAnswer {
    explorer.typed().sync(request).await.expect("an answer")
}

fn txid(raw: &[u8]) -> Txid {
    let raw = bytes::Bytes::copy_from_slice(raw);
    Transaction::decode(&raw).expect("a transaction").txid()
}

fn ids(confirmed: &[ConfirmedTransaction]) -> Vec<(u32, Txid)> {
    let id = |it: &ConfirmedTransaction| (it.block.height, txid(it.raw.as_bytes()));
    confirmed.iter().map(id).collect()
}

fn block(chain: &Chain, height: u32) -> SyncBlock {
    let BlockRef { height, hash } = reference(chain, height);
    let time = chain.blocks[height as usize].header().time;
    SyncBlock { height, hash, time }
}

#[tokio::test]
async fn a_growing_chain_is_answered_from_the_highest_known_block() {
    let mut chain = Chain::genesis();
    chain.mine_many(3, &p2wpkh(1));
    chain.mine_many(2, &p2wpkh(2));
    let node = FakeNode::serve(chain.clone()).await;
    let explorer = start(&node).await;
    let all = sync(&explorer, &ask(&[1, 9], vec![])).await;
    assert_eq!(all.common, None);
    let coinbase = |height: u32| (height, chain.coinbase(height).txid());
    assert_eq!(ids(&all.confirmed), [1, 2, 3].map(coinbase));
    assert_eq!(all.confirmed[0].block, block(&chain, 1));
    assert_eq!((all.covered, all.tip), (block(&chain, 5), block(&chain, 5)));

    let payment = pay(&[chain.coin(2)], &[(p2wpkh(9), 7), (p2wpkh(9), 8)]);
    chain.mine(p2wpkh(1), vec![payment.clone()]);
    node.set_chain(chain.clone());
    explorer.wait_tip(&chain.tip().hash().to_string()).await;
    // In any order, with some that are not there.
    let known = vec![
        reference(&chain, 1),
        reference(&chain, 5),
        BlockRef {
            height: 6,
            hash: scripthash(1),
        },
        BlockRef {
            height: 70,
            hash: scripthash(1),
        },
        reference(&chain, 3),
    ];
    let new = sync(&explorer, &ask(&[9, 1, 9], known)).await;
    assert_eq!(new.common, Some(reference(&chain, 5)));
    let expected = [(6, chain.coinbase(6).txid()), (6, payment.txid())];
    assert_eq!(ids(&new.confirmed), expected, "each transaction once");
    assert_ne!(new.state, all.state);
    let none = sync(&explorer, &ask(&[1, 9], vec![reference(&chain, 6)])).await;
    assert_eq!((none.confirmed.len(), none.covered), (0, none.tip));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_long_answer_ends_with_a_block_and_goes_on_after_it() {
    const MANY: usize = 5_100;
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let outputs = vec![(p2wpkh(2), 1000); MANY + 10];
    let source = pay(&[chain.coin(1)], &outputs);
    chain.mine(p2wpkh(1), vec![source.clone()]);
    let spends: Vec<Transaction> = (0..)
        .take(MANY + 10)
        .map(|vout| pay(&[source.outpoint(vout)], &[(p2wpkh(3), 900)]))
        .collect();
    chain.mine(p2wpkh(1), spends[..MANY].to_vec());
    chain.mine(p2wpkh(1), spends[MANY..].to_vec());
    let node = FakeNode::serve(chain.clone()).await;
    let explorer = start(&node).await;
    let mut known = Vec::new();
    let mut seen = Vec::new();
    // Blocks are whole: the one with more than an answer has alone is one answer.
    for (covered, count) in [(3, 1), (4, MANY), (5, 10)] {
        let answer = sync(&explorer, &ask(&[2, 3], known)).await;
        assert_eq!(answer.covered, block(&chain, covered));
        assert_eq!(answer.tip.height, 5);
        assert_eq!(answer.confirmed.len(), count);
        seen.extend(ids(&answer.confirmed).into_iter().map(|(_, txid)| txid));
        known = vec![reference(&chain, covered)];
    }
    let expected: Vec<Txid> = std::iter::once(&source)
        .chain(&spends)
        .map(Transaction::txid)
        .collect();
    assert_eq!(seen, expected, "in the order of the chain, none twice");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn what_a_branch_took_back_is_above_the_common_block() {
    let mut base = Chain::genesis();
    base.mine_many(4, &p2wpkh(1));
    let mut old = base.clone();
    old.mine_many(2, &p2wpkh(2));
    let node = FakeNode::serve(old.clone()).await;
    let explorer = start(&node).await;
    let known = vec![
        reference(&old, 6),
        reference(&old, 5),
        reference(&old, 4),
        reference(&old, 0),
    ];
    let mut new = base.clone();
    new.mine_many(3, &p2wpkh(3));
    node.set_chain(new.clone());
    explorer.wait_tip(&new.tip().hash().to_string()).await;
    let answer = sync(&explorer, &ask(&[2, 3], known.clone())).await;
    assert_eq!(answer.common, Some(reference(&base, 4)));
    let coinbase = |height: u32| (height, new.coinbase(height).txid());
    assert_eq!(ids(&answer.confirmed), [5, 6, 7].map(coinbase));

    if std::env::var_os("SYNOD_POSTGRES").is_some() {
        // An index that others may share does not go back with one node.
        return;
    }
    // The chain ends below what the caller knows.
    let short = base.fork_at(3);
    node.set_chain(short.clone());
    explorer.wait_tip(&short.tip().hash().to_string()).await;
    let answer = sync(&explorer, &ask(&[1, 2], known)).await;
    assert_eq!(answer.common, Some(reference(&base, 0)));
    assert_eq!(answer.confirmed.len(), 3);
    assert_eq!(answer.covered, block(&base, 3));

    // Blocks of another chain have at most the first one in common.
    let mut other = Chain::genesis();
    other.mine_with(p2wpkh(1), vec![], b"other");
    let foreign = vec![reference(&other, 1), reference(&other, 0)];
    let answer = sync(&explorer, &ask(&[1], foreign.clone())).await;
    assert_eq!(answer.common, Some(reference(&base, 0)));
    let answer = sync(&explorer, &ask(&[1], foreign[..1].to_vec())).await;
    assert_eq!((answer.common, answer.confirmed.len()), (None, 3));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_mempool_comes_parents_first_and_without_the_bytes_that_are_known() {
    let mut base = Chain::genesis();
    base.mine_many(5, &p2wpkh(1));
    let outputs = [(p2wpkh(2), 4_999_999_000), (p2wpkh(4), 100)];
    let parent = pay(&[base.coin(1)], &outputs);
    let between = pay(&[parent.outpoint(0)], &[(p2wpkh(7), 4_999_998_000)]);
    let child = pay(&[between.outpoint(0)], &[(p2wpkh(3), 4_999_997_000)]);
    let mut old = base.clone();
    old.mine(p2wpkh(1), vec![parent.clone()]);
    let node = FakeNode::serve(old.clone()).await;
    node.insert(&between);
    node.insert(&child);
    let explorer = start(&node).await;
    // The parent leaves its block, and arrives after its descendants.
    let mut new = base.clone();
    new.mine_many(2, &p2wpkh(1));
    node.insert(&parent);
    node.set_chain(new.clone());
    explorer.wait_tip(&new.tip().hash().to_string()).await;
    let holds_all = |it: Value| it["count"] == 3;
    explorer
        .wait_until("the mempool", |it| async move {
            holds_all(it.json("/api/mempool").await)
        })
        .await;
    let mut request = ask(&[3, 4], vec![reference(&new, 7)]);
    let shown = |answer: &SyncAnswer| -> Vec<(HashHex, Option<Txid>)> {
        let raw = |it: &synod_api::HexBytes| txid(it.as_bytes());
        let pending = answer.pending.iter();
        pending
            .map(|it| (it.txid, it.raw.as_ref().map(raw)))
            .collect()
    };
    let wire = |tx: &Transaction| HashHex::from_internal(tx.txid().to_bytes());
    let answer = sync(&explorer, &request).await;
    let all = [&parent, &child].map(|tx| (wire(tx), Some(tx.txid())));
    assert_eq!(shown(&answer), all);
    request.known_txids = vec![wire(&parent), wire(&between)];
    let answer = sync(&explorer, &request).await;
    assert_eq!(shown(&answer), [(wire(&parent), None), all[1]]);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn it_says_what_the_esplora_routes_say() {
    let mut chain = Chain::genesis();
    for round in 0..40 {
        chain.mine_many(1, &p2wpkh(1 + round % 4));
        let outputs = [(p2wpkh(round % 7), 1000), (p2wpkh(round % 3), 2000)];
        let payment = pay(&[chain.coin(chain.height())], &outputs);
        chain.mine(p2wpkh(5), vec![payment]);
    }
    let node = FakeNode::serve(chain.clone()).await;
    for height in [1, 3] {
        let outputs = [(p2wpkh(1), 10), (p2wpkh(2), 20)];
        node.insert(&pay(&[chain.coin(2 * height + 2)], &outputs));
    }
    let explorer = start(&node).await;
    let tags = [0, 1, 2, 3, 200];
    let answer = sync(&explorer, &ask(&tags, vec![])).await;
    let (mut confirmed, mut pending) = (BTreeSet::new(), BTreeSet::new());
    let id = |tx: &Value| tx["txid"].as_str().expect("an id").to_owned();
    for tag in tags {
        let path = format!("/api/scripthash/{}/txs", scripthash(tag));
        let waiting = explorer.json(&format!("{path}/mempool")).await;
        pending.extend(waiting.as_array().expect("a list").iter().map(id));
        let mut page = explorer.json(&format!("{path}/chain")).await;
        while let Some(last) = page.as_array().and_then(|page| page.last()) {
            let next = format!("{path}/chain/{}", id(last));
            let items = page.as_array().expect("a list").iter();
            confirmed.extend(items.map(|tx| (tx["status"]["block_height"].as_u64(), id(tx))));
            page = explorer.json(&next).await;
        }
    }
    let found = ids(&answer.confirmed).into_iter();
    let found = found.map(|(height, txid)| (Some(u64::from(height)), txid.to_string()));
    assert_eq!(found.collect::<BTreeSet<_>>(), confirmed);
    assert!(confirmed.len() > 40);
    let found: BTreeSet<String> = answer
        .pending
        .iter()
        .map(|it| it.txid.to_string())
        .collect();
    assert_eq!(found, pending);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn lists_at_their_limit_are_taken_and_longer_ones_refused() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    let hashes = |count: usize| vec![scripthash(1); count];
    let blocks = |count: usize| {
        let block = BlockRef {
            height: u32::MAX,
            hash: scripthash(1),
        };
        vec![block; count]
    };
    let most = SyncRequest {
        scripthashes: hashes(MAX_SCRIPTS),
        known_blocks: blocks(MAX_KNOWN),
        known_txids: hashes(MAX_KNOWN),
    };
    assert_eq!(sync(&explorer, &most).await.tip.height, 0);
    let (mut first, mut second, mut third) = (most.clone(), most.clone(), most);
    first.scripthashes = hashes(MAX_SCRIPTS + 1);
    second.known_blocks = blocks(MAX_KNOWN + 1);
    third.known_txids = hashes(MAX_KNOWN + 1);
    for (request, name) in [
        (first, "scripthashes"),
        (second, "known_blocks"),
        (third, "known_txids"),
    ] {
        let refused = explorer.typed().sync(&request).await.expect_err("too many");
        assert_eq!(refused.status(), Some(400));
        assert!(refused.to_string().contains(name), "{refused}");
    }
    // The bare root has both routes as well, and pages of any site may use them.
    let body = json!({ "scripthashes": [scripthash(1)] }).to_string();
    let request = explorer
        .client
        .post(format!("{}/scripthashes/sync", explorer.root_url))
        .header("origin", "https://wallet.example")
        .header("content-type", "application/json")
        .body(body);
    let answer = request.send().await.expect("an answer");
    assert_eq!(answer.status(), 200);
    let answer: SyncAnswer = answer.json().await.expect("json");
    let state = explorer.client.get(format!("{}/state", explorer.root_url));
    let state = state.send().await.expect("an answer");
    let state: ExplorerState = state.json().await.expect("json");
    assert_eq!(state.state, answer.state);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_state_changes_with_the_chain_and_the_mempool_and_can_be_waited_for() {
    let mut chain = Chain::genesis();
    chain.mine_many(5, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_in(&node, data.path()).await;
    let client = explorer.typed();
    let wait = |after: &str, wait_ms| {
        let (client, after) = (client.clone(), after.to_owned());
        async move {
            let query = StateQuery {
                after: Some(after),
                wait_ms: Some(wait_ms),
            };
            client.state(&query).await.expect("a state").state
        }
    };
    let first = client.state(&StateQuery::default()).await;
    let first = first.expect("a state").state;
    assert_eq!(wait(&first, 1).await, first, "nothing happens");
    assert_eq!(wait("another", 60_000).await, first, "at once");
    let waiting = tokio::spawn(wait(&first, 60_000));
    node.add_to_mempool(&pay(&[chain.coin(1)], &[(p2wpkh(2), 1)]));
    let second = waiting.await.expect("no panic");
    let waiting = tokio::spawn(wait(&second, 60_000));
    node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
    let third = waiting.await.expect("no panic");
    let query = StateQuery {
        after: None,
        wait_ms: Some(60_001),
    };
    let refused = client.state(&query).await.expect_err("too long");
    assert_eq!(refused.status(), Some(400));
    explorer.stop().await.expect("a clean stop");
    // Neither a new start nor another index ever gives the same state again.
    let explorer = start_in(&node, data.path()).await;
    let other = start(&node).await;
    let mut states = vec![first, second, third];
    for running in [&explorer, &other] {
        let state = running.typed().state(&StateQuery::default()).await;
        states.push(state.expect("a state").state);
    }
    let distinct: BTreeSet<&String> = states.iter().collect();
    assert_eq!(distinct.len(), states.len(), "{states:?}");
    explorer.stop().await.expect("a clean stop");
    other.stop().await.expect("a clean stop");
}
