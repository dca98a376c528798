//! The explanations of headers, Merkle paths and inputs, compared with rust-bitcoin.

use bitcoin::consensus::{deserialize, serialize};
use bitcoin::hashes::Hash;
use bitcoin::hex::DisplayHex;
use bitcoin::key::{CompressedPublicKey, Secp256k1, TapTweak};
use bitcoin::opcodes::all::{OP_CHECKMULTISIG, OP_CHECKSIG, OP_CHECKSIGADD, OP_NUMEQUAL};
use bitcoin::script::{Builder, PushBytesBuf};
use bitcoin::secp256k1::SecretKey;
use bitcoin::taproot::{LeafVersion, TaprootBuilder};
use bitcoin::{Address, Network, ScriptBuf, Txid, XOnlyPublicKey};
use synod_primitives::{CompactTarget, Height, Script, Transaction, TxIn, Witness};
use synod_seal::{Certificate, Mode, SealKey, Sections};

use super::engines::serve;
use super::words;
use crate::sealed::seal;
use crate::support::{Chain, FakeNode, p2wpkh, pay, start};

const REGTEST: Network = Network::Regtest;

/// Returns each text between two marks.
fn between<'a>(html: &'a str, start: &str, end: &str) -> Vec<&'a str> {
    let parts = html.split(start).skip(1);
    parts.map(|it| it.split(end).next().unwrap_or(it)).collect()
}

fn reference_block(chain: &Chain, height: usize) -> bitcoin::Block {
    let block = &chain.blocks[height];
    let transactions = block.transactions().iter();
    bitcoin::Block {
        header: deserialize(&block.header().encode()).expect("a header"),
        txdata: Vec::from_iter(transactions.map(|it| deserialize(it.raw()).expect("decodes"))),
    }
}

fn shown_header_bytes(html: &str) -> Vec<&str> {
    between(html, "<code class=\"mono wrap\">", "<")
}

#[tokio::test]
async fn a_mined_header_shows_its_bytes_and_the_hash_of_any_nonce() {
    let mut chain = Chain::genesis();
    chain.bits = CompactTarget(0x200f_ffff);
    chain.mine_many(1, &p2wpkh(1));
    let header = reference_block(&chain, 1).header;
    let (explorer, _node, _data) = serve("pow", chain).await;
    let html = explorer.text("/block/1").await;
    let bytes = shown_header_bytes(&html);
    assert_eq!(
        Vec::from_iter(bytes.iter().map(|it| it.len() / 2)),
        [4, 32, 32, 4, 4, 4]
    );
    assert_eq!(bytes.concat(), serialize(&header).to_lower_hex_string());
    assert!(words(&html).contains(&format!("Previous hash {}", header.prev_blockhash)));
    assert!(words(&html).contains("About 1 in 16 nonces") && html.contains("id=\"details\">"));
    let nonces = (0..40).chain([header.nonce]).map(|it| (it.to_string(), it));
    let typed = [("4,294,967,295", u32::MAX), ("+0xFF+", 255), ("１２", 12)];
    let mut results = Vec::new();
    for (typed, nonce) in nonces.chain(typed.map(|(text, it)| (text.to_owned(), it))) {
        let html = explorer.text(&format!("/block/1?nonce={typed}")).await;
        let hash = bitcoin::block::Header { nonce, ..header }.block_hash();
        let text = words(&html.replace("<mark>", "").replace("</mark>", ""));
        let target = header.target().to_be_bytes().to_lower_hex_string();
        assert!(
            text.contains(&format!("this nonce {hash} Target {target}")),
            "{typed}: {text}"
        );
        assert_eq!(
            text.contains("Meets the target"),
            header.target().is_met_by(hash)
        );
        assert!(html.contains("id=\"details\" open>"));
        results.push(text.contains("Above the target"));
    }
    assert!(results.contains(&true) && results.contains(&false));
    for typed in ["4294967296", "-1", "1.5", "", "%22%3E%3Cscript%3E"] {
        let html = explorer.text(&format!("/block/1?nonce={typed}")).await;
        assert!(html.contains("A nonce is a whole number") && !html.contains("\"><script>"));
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_decided_block_names_the_members_who_certified_it() {
    let mut chain = Chain::genesis();
    let hash = chain.mine_sealed(&seal(Mode::Raft, 1, 2));
    let certificate = Certificate {
        height: Height(1),
        hash,
        round: 0,
        signatures: vec![(SealKey([1; 32]), [0; 64]), (SealKey([2; 32]), [0; 64])],
    };
    let mut next = seal(Mode::Raft, 1, 2);
    next.sections = Sections::of_members(Some(certificate), None);
    chain.mine_sealed(&next);
    let header = serialize(&reference_block(&chain, 1).header);
    let (explorer, _node, _data) = serve("raft", chain).await;
    let html = explorer.text("/block/1?nonce=1").await;
    assert_eq!(
        shown_header_bytes(&html).concat(),
        header.to_lower_hex_string()
    );
    let [first, second] = ["01", "02"].map(|it| it.repeat(32));
    let certified = format!("Certified by key-1 {first} key-2 {second}");
    assert!(words(&html).contains(&certified), "{}", words(&html));
    assert!(!html.contains("name=\"nonce\""));
    // Its seal has the certificate of its parent, and none of its own.
    assert!(!explorer.text("/block/2").await.contains("Certified by"));
    explorer.stop().await.expect("a clean stop");
}

/// Follows the path on a transaction's page, and checks each row and the root.
fn check_path(html: &str, block: &bitcoin::Block, position: usize) {
    let [path] = between(html, "<ol class=\"merkle\">", "</ol>")[..] else {
        panic!("no path: {html}");
    };
    let mut rows = between(path, "<li>", "</li>");
    let root = rows.pop().expect("the root");
    let parse = |text: &str| text.parse::<Txid>().expect("a hash");
    let mut hash = block.txdata[position].compute_txid();
    for (level, row) in rows.iter().enumerate() {
        let pair = Vec::from_iter(between(row, "title=\"", "\"").into_iter().map(parse));
        let side = (position >> level) & 1;
        assert_eq!((pair.len(), pair[side]), (2, hash));
        assert!(between(row, "<div", ">")[side].contains("on-path"));
        assert_eq!(row.contains("Repeated"), pair[0] == pair[1]);
        hash = bitcoin::merkle_tree::calculate_root(pair.into_iter()).expect("two hashes");
    }
    let expected = block.compute_merkle_root().expect("a transaction");
    assert_eq!(hash.to_byte_array(), expected.to_byte_array());
    assert_eq!(between(root, "mono wrap\">", "<"), [expected.to_string()]);
}

#[tokio::test]
async fn the_merkle_path_of_each_position_leads_to_the_root() {
    /// The payments of one input and one output that fill a block.
    const FULL: u32 = 9_140;
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let wide = pay(
        &[chain.coin(1)],
        &vec![(p2wpkh(2), 1_000); FULL as usize + 35],
    );
    chain.mine(p2wpkh(1), vec![wide.clone()]);
    let mut spends = (0..).map(|vout| pay(&[wide.outpoint(vout)], &[(p2wpkh(3), 800)]));
    for count in (2..=8).chain([FULL]) {
        chain.mine(p2wpkh(1), spends.by_ref().take(count as usize).collect());
    }
    let node = FakeNode::serve(chain.clone()).await;
    let explorer = start(&node).await;
    for height in 1..chain.blocks.len() {
        let block = reference_block(&chain, height);
        let count = block.txdata.len();
        let is_full = block.weight().to_wu() > 3_990_000;
        assert_eq!(is_full, height + 1 == chain.blocks.len());
        let positions = match is_full {
            true => vec![0, 4_095, 8_192, count - 2, count - 1],
            false => (0..count).collect(),
        };
        for position in positions {
            let path = format!("/tx/{}", block.txdata[position].compute_txid());
            check_path(&explorer.text(&path).await, &block, position);
        }
    }
    explorer.stop().await.expect("a clean stop");
}

/// An input, and the phrases of its explanation in their order; none if it must have no labels.
struct Spend {
    locking: ScriptBuf,
    pushes: Vec<Vec<u8>>,
    witness: Vec<Vec<u8>>,
    phrases: Vec<String>,
}

fn key(seed: u8) -> CompressedPublicKey {
    let secret = SecretKey::from_slice(&[seed; 32]).expect("a key");
    CompressedPublicKey(secret.public_key(&Secp256k1::new()))
}

fn spend(address: &Address, [pushes, witness]: [&[&[u8]]; 2], phrases: &[String]) -> Spend {
    let owned = |items: &[&[u8]]| items.iter().map(|it| it.to_vec()).collect();
    Spend {
        locking: address.script_pubkey(),
        pushes: owned(pushes),
        witness: owned(witness),
        phrases: [phrases, &[format!(": {address}")]].concat(),
    }
}

fn single_key_spends() -> Vec<Spend> {
    let (key, signature) = (key(1), [0x30; 71]);
    let stack: &[&[u8]] = &[&signature, &key.to_bytes()];
    let named = [
        format!("Signature {}", "30".repeat(71)),
        format!("Public key {key}"),
        format!("RIPEMD-160): {}", key.pubkey_hash()),
    ];
    let redeem = ScriptBuf::new_p2wpkh(&key.wpubkey_hash());
    let wrapping = [redeem.to_hex_string(), redeem.script_hash().to_string()];
    let output_key = XOnlyPublicKey::from(key.0).dangerous_assume_tweaked();
    let taproot = Address::p2tr_tweaked(output_key, REGTEST);
    let schnorr = [
        format!("Signature {}", "07".repeat(64)),
        format!("Public key {output_key}"),
    ];
    let nested = Address::p2shwpkh(&key, REGTEST);
    vec![
        spend(&Address::p2pkh(key, REGTEST), [stack, &[]], &named),
        spend(&Address::p2wpkh(&key, REGTEST), [&[], stack], &named),
        spend(
            &nested,
            [&[redeem.as_bytes()], stack],
            &[&named[..], &wrapping].concat(),
        ),
        spend(&taproot, [&[], &[&[7; 64]]], &schnorr),
        spend(&taproot, [&[], &[&[7; 64], &[0x50, 1]]], &schnorr),
    ]
}

fn multisig_spends() -> Vec<Spend> {
    let keys = [1, 2, 3].map(key);
    let builder = Builder::new().push_int(2);
    let builder = keys
        .iter()
        .fold(builder, |it, key| it.push_slice(key.to_bytes()));
    let script = builder
        .push_int(3)
        .push_opcode(OP_CHECKMULTISIG)
        .into_script();
    let stack: &[&[u8]] = &[&[], &[0x31; 71], &[0x32; 71], script.as_bytes()];
    let named = [
        format!("Signatures {} {}", "31".repeat(71), "32".repeat(71)),
        format!("Public keys {} {} {}", keys[0], keys[1], keys[2]),
        "2 of these 3 keys".to_owned(),
    ];
    let with = |hash: String| [&named[..], &[script.to_hex_string(), hash]].concat();
    let (legacy, redeem) = (
        Address::p2sh(&script, REGTEST).expect("short"),
        script.to_p2wsh(),
    );
    let hashed = with(script.wscript_hash().to_string());
    let bare = Spend {
        locking: script.clone(),
        phrases: named.to_vec(),
        ..spend(&legacy, [&stack[..3], &[]], &[])
    };
    vec![
        spend(
            &legacy,
            [stack, &[]],
            &with(script.script_hash().to_string()),
        ),
        spend(&Address::p2wsh(&script, REGTEST), [&[], stack], &hashed),
        spend(
            &Address::p2shwsh(&script, REGTEST),
            [&[redeem.as_bytes()], stack],
            &hashed,
        ),
        bare,
        taproot_multisig_spend(),
    ]
}

fn taproot_multisig_spend() -> Spend {
    let [first, second, internal] = [1, 2, 9].map(|it| XOnlyPublicKey::from(key(it).0));
    let builder = Builder::new()
        .push_x_only_key(&first)
        .push_opcode(OP_CHECKSIG);
    let builder = builder.push_x_only_key(&second).push_opcode(OP_CHECKSIGADD);
    let script = builder.push_int(1).push_opcode(OP_NUMEQUAL).into_script();
    let tree = TaprootBuilder::new()
        .add_leaf(0, script.clone())
        .expect("a leaf");
    let tree = tree
        .finalize(&Secp256k1::new(), internal)
        .expect("a whole tree");
    let control = tree.control_block(&(script.clone(), LeafVersion::TapScript));
    let control = control.expect("its leaf").serialize();
    let phrases = [
        format!("Signatures {}", "07".repeat(64)),
        format!("Public keys {first} {second} A spend needs signatures by 1 of these 2"),
        internal.to_string(),
        tree.output_key().to_string(),
    ];
    let address = Address::p2tr_tweaked(tree.output_key(), REGTEST);
    spend(
        &address,
        [&[], &[&[], &[7; 64], script.as_bytes(), &control]],
        &phrases,
    )
}

/// Returns spends that only resemble the known forms: those of another address, and a script that checks no signature.
fn other_spends() -> Vec<Spend> {
    let script = ScriptBuf::from_bytes(vec![0x6d, 0x51]);
    let witness: &[&[u8]] = &[&[0x30; 71], &key(1).to_bytes(), script.as_bytes()];
    let mut spends = vec![spend(
        &Address::p2wsh(&script, REGTEST),
        [&[], witness],
        &[],
    )];
    for mut spend in single_key_spends()
        .into_iter()
        .take(3)
        .chain(multisig_spends())
    {
        let mut locking = spend.locking.to_bytes();
        // A byte of the hash or key; of bare multisig, the number of signatures.
        locking[if spend.locking.is_multisig() { 0 } else { 10 }] ^= 1;
        spend.locking = ScriptBuf::from_bytes(locking);
        spends.push(spend);
    }
    spends.iter_mut().for_each(|it| it.phrases.clear());
    spends
}

#[tokio::test]
async fn inputs_name_their_signatures_and_keys_only_in_known_forms() {
    let spends = [single_key_spends(), multisig_spends(), other_spends()];
    let spends = Vec::from_iter(spends.into_iter().flatten());
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let outputs = spends
        .iter()
        .map(|it| (Script::new(it.locking.to_bytes()), 1_000));
    let funding = pay(&[chain.coin(1)], &Vec::from_iter(outputs));
    let inputs = (0..).zip(&spends).map(|(vout, spend)| {
        let push = |script: Builder, item: &Vec<u8>| {
            script.push_slice(PushBytesBuf::try_from(item.clone()).expect("short"))
        };
        TxIn {
            prevout: funding.outpoint(vout),
            script_sig: Script::new(spend.pushes.iter().fold(Builder::new(), push).into_bytes()),
            sequence: 0,
            witness: Witness::from_items(&Vec::from_iter(spend.witness.iter().map(Vec::as_slice))),
        }
    });
    let spending = Transaction::new(2, inputs.collect(), funding.outputs()[..1].to_vec(), 0);
    let path = format!("/tx/{}", spending.txid());
    chain.mine(p2wpkh(1), vec![funding, spending]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let html = explorer.text(&path).await;
    let shown = between(&html, "<li id=\"input-", "</details>");
    assert_eq!(shown.len(), spends.len());
    for (html, spend) in shown.iter().zip(&spends) {
        let text = words(html);
        let is_labeled = text.contains("Signature") || text.contains("Public key");
        assert_eq!(is_labeled, !spend.phrases.is_empty(), "{text}");
        let mut rest = text.as_str();
        for phrase in &spend.phrases {
            let found = rest.split_once(phrase.as_str());
            rest = found
                .unwrap_or_else(|| panic!("{phrase} is not next in {text}"))
                .1;
        }
    }
    let labels = Vec::from_iter(
        between(&html, "<text", "</text>")
            .into_iter()
            .map(|it| words(&format!("<{it}"))),
    );
    assert_eq!(labels[0], "#0 0.00001 BTC");
    assert_eq!(
        labels[7..],
        ["#7–18 0.00012 BTC", "#0 0.00001 BTC", "Fee 0.00018 BTC"]
    );
    explorer.stop().await.expect("a clean stop");
}
