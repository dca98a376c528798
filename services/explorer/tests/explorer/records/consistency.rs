//! Final and linearizable reads, and proofs.

use synod_api::records::{InclusionProof, Record};
use synod_primitives::merkle;

use super::*;
use crate::support::FakeStake;

fn finalize(node: &FakeNode, final_height: u32) {
    node.set_stake(FakeStake {
        engine: "pos",
        final_height,
        validators: Value::Null,
        finality: Value::Null,
        evidence: Value::Null,
    });
}

async fn serve_final(ledger: &Ledger, final_height: u32) -> (FakeNode, Running) {
    let node = FakeNode::serve(ledger.chain.clone()).await;
    finalize(&node, final_height);
    let explorer = start(&node).await;
    (node, explorer)
}

#[tokio::test]
async fn a_final_read_omits_later_blocks_until_they_are_final() {
    let mut ledger = Ledger::new();
    let base = ledger.write(
        OWNER,
        &batch(&[], &["b", "c", "d"].map(|it| (it, Some("0")))),
    );
    let later = ledger.write(
        OWNER,
        &batch(&[], &[("a", Some("1")), ("b", None), ("d", Some("1"))]),
    );
    let last = ledger.write(OWNER, &batch(&[], &[("b", Some("2")), ("d", Some("2"))]));
    ledger.mine(&[&base]);
    ledger.mine(&[&later, &last]);
    let (node, explorer) = serve_final(&ledger, 4).await;
    assert_eq!(
        list(&explorer, "/records?consistency=final").await,
        ["b=0", "c=0", "d=0"]
    );
    assert_eq!(
        list(&explorer, "/history?key=d&consistency=final").await,
        ["d=0"]
    );
    assert_eq!(
        read(&explorer, "/record?key=b&consistency=final").await["state"],
        "final"
    );
    assert_eq!(read(&explorer, "/record?key=b").await["state"], "confirmed");

    let wait = format!("/v1/writes/{}?wait=final", last.txid());
    let (written, ()) = tokio::join!(explorer.json(&wait), async {
        assert_eq!(outcomes(&explorer, &[&last]).await, ["applied confirmed"]);
        // Finality without a new block.
        finalize(&node, 5);
        node.set_chain(ledger.chain.clone());
    });
    assert_eq!(written["state"], "final");
    assert_eq!(
        list(&explorer, "/records?consistency=final").await,
        ["a=1", "b=2", "c=0", "d=2"]
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_linearizable_read_waits_for_the_committed_block_and_needs_a_quorum() {
    let mut ledger = Ledger::new();
    let [old, new, pending] = ["old", "new", "pending"].map(|value| ledger.put(OWNER, "a", value));
    ledger.mine(&[&old]);
    let (node, explorer) = serve_final(&ledger, 4).await;
    broadcast(&explorer, &pending).await;
    ledger.mine(&[&new]);
    node.set_chain_silently(ledger.chain.clone());
    finalize(&node, 5);
    let route = "/record?key=a&consistency=linearizable";
    let (record, ()) = tokio::join!(read(&explorer, route), async {
        // The index learns of the block only after the read has begun.
        read(&explorer, "/records").await;
        node.set_chain(ledger.chain.clone());
    });
    assert_eq!([&record["value"], &record["state"]], ["new", "final"]);

    node.set_warning("halted", "no quorum");
    let path = format!("/v1/stores/{STORE}{route}");
    assert_eq!(problem(&explorer, &path).await, "503 no-quorum");
    assert_eq!(
        read(&explorer, "/record?key=a&consistency=final").await["value"],
        "new"
    );
    explorer.stop().await.expect("a clean stop");
}

fn assert_proves(proof: &InclusionProof, ledger: &Ledger, write: &Transaction) {
    assert_eq!(proof.transaction.as_bytes(), write.raw());
    assert_eq!(proof.previous_transaction.as_bytes(), ledger.funding.raw());
    let header = ledger.chain.blocks[proof.height as usize].header();
    assert_eq!(proof.header.as_bytes(), header.encode());
    let mut hash = write.txid().to_bytes();
    for (level, sibling) in proof.merkle_path.iter().enumerate() {
        let mut pair = vec![hash, sibling.to_internal()];
        pair.rotate_left((proof.position as usize >> level) & 1);
        hash = merkle::root(pair).hash;
    }
    assert_eq!(hash, header.merkle_root.to_bytes());
}

#[tokio::test]
async fn a_proof_has_the_write_and_the_grant_that_preceded_it() {
    let mut ledger = Ledger::new();
    let writes = [
        ledger.put(OWNER, "b", "1"),
        ledger.put(WRITER, "a", "1"),
        ledger.write(OWNER, &set_writers(&[])),
    ];
    ledger.mine(&writes.each_ref());
    let (_node, explorer) = serve_final(&ledger, 3).await;
    let record = read(&explorer, "/record?key=a&proof=true").await;
    let record: Record = serde_json::from_value(record).expect("a record");
    let proof = record.proof.expect("a proof");
    assert_proves(&proof.write, &ledger, &writes[1]);
    assert_proves(&proof.grant, &ledger, &ledger.creation);
    let certified = [proof.grant, proof.write].map(|it| it.finality.map(|it| it.hash.to_string()));
    assert_eq!(certified, [Some(ledger.chain.hash(3).to_string()), None]);
    explorer.stop().await.expect("a clean stop");
}
