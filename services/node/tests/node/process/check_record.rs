//! `synod-node check-record` on proofs that are built here, valid and forged.

use serde_json::{Value, json};
use synod_api::{HashHex, HexBytes};
use synod_chainspec::{ChainSpec, Recovery, genesis_block};
use synod_primitives::{
    Amount, Header, Height, MerkleRoot, OutPoint, Script, Transaction, TxIn, TxOut, Txid, Witness,
    merkle,
};
use synod_records::{Change, Condition, Payload};
use synod_script::{Address, Network};
use synod_seal::{ApprovedChange, Certificate, MemberChange};
use synod_testkit::{member_key, member_signer, member_spec};

use crate::process::support::{Data, OTHER_PAYOUT, PAYOUT, program, stderr};

const OWNER: &str = PAYOUT;
const WRITER: &str = OTHER_PAYOUT;
/// The seeds of a quorum of the spec's members.
const QUORUM: &[u8] = &[1, 2, 3];

fn spec() -> ChainSpec {
    member_spec("bft", &[1, 2, 3, 4], 10)
}

fn script(address: &str) -> Vec<u8> {
    let address = Address::parse(address, Network::Regtest).expect("an address");
    address.script_pubkey().as_bytes().to_vec()
}

fn transaction(prevout: OutPoint, script: Vec<u8>) -> Transaction {
    let input = TxIn {
        prevout,
        script_sig: Script::default(),
        sequence: u32::MAX,
        witness: Witness::EMPTY,
    };
    let output = TxOut {
        value: Amount::from_sat(0),
        script_pubkey: Script::new(script),
    };
    Transaction::new(2, vec![input], vec![output], 0)
}

/// A record transaction, and the one that it spends.
struct Authored(Transaction, Transaction);

impl Authored {
    fn new(author: &str, payload: &Payload) -> Self {
        let previous = transaction(OutPoint::new(Txid::from_bytes([1; 32]), 0), script(author));
        let payload = payload.to_script().expect("within the limits");
        Self(transaction(previous.outpoint(0), payload), previous)
    }

    fn grant(store: &str, writers: &[&str]) -> Self {
        let (store, writers) = (store.into(), writers.iter().map(|it| script(it)).collect());
        Self::new(OWNER, &Payload::Create { store, writers })
    }

    fn write(author: &str, conditions: Vec<Condition>) -> Self {
        let change = Change {
            key: "acme".into(),
            value: Some("approved".into()),
        };
        let batch = Payload::Batch {
            store: "registry".into(),
            conditions,
            changes: vec![change],
        };
        Self::new(author, &batch)
    }

    fn leaf(&self) -> [u8; 32] {
        self.0.txid().to_bytes()
    }

    /// Proves it in a block of its own.
    fn at(&self, height: u32, signers: &[u8]) -> Value {
        self.among(&[[7; 32], self.leaf(), [8; 32]], height, signers)
    }

    /// Proves it in a block with these txids, which the members with these seeds have signed.
    fn among(&self, leaves: &[[u8; 32]], height: u32, signers: &[u8]) -> Value {
        self.under(&spec(), leaves, height, signers)
    }

    fn under(&self, spec: &ChainSpec, leaves: &[[u8; 32]], height: u32, signers: &[u8]) -> Value {
        let position = leaves.iter().position(|it| *it == self.leaf());
        let position = position.expect("it is in the block");
        let path = merkle::branch(leaves.to_vec(), position).into_iter();
        let header = Header {
            merkle_root: MerkleRoot::from_bytes(merkle::root(leaves.to_vec()).hash),
            ..*genesis_block().header()
        };
        let hash = header.block_hash();
        let digest = Certificate::digest(&spec.chain_id().0, Height(height), 0, &hash);
        let sign = |seed: &u8| (member_key(*seed), member_signer(*seed).sign(digest));
        let mut signatures = Vec::from_iter(signers.iter().map(sign));
        signatures.sort_unstable();
        let certificate = Certificate {
            height: Height(height),
            hash,
            round: 0,
            signatures,
        };
        let finality = json!({
            "hash": hash.to_string(), "height": height, "engine": "bft", "proof": hex(&certificate.encode()),
        });
        json!({
            "transaction": hex(self.0.raw()),
            "previous_transaction": hex(self.1.raw()),
            "position": position,
            "merkle_path": Vec::from_iter(path.map(HashHex::from_internal)),
            "header": hex(&header.encode()),
            "height": height,
            "finality": (!signers.is_empty()).then_some(finality),
        })
    }

    /// Returns the explorer's response for this write at height 9.
    fn response(&self, writer: &str, write: &Value, grant: &Value) -> Value {
        json!({
            "store": "registry", "key": "acme", "value": "approved", "version": self.0.txid().to_string(),
            "writer": writer, "state": "final", "height": 9, "time": genesis_block().header().time,
            "proof": {"write": write, "grant": grant},
        })
    }
}

fn hex(bytes: &[u8]) -> Value {
    json!(HexBytes::from(bytes))
}

/// Returns the exit code, and both outputs.
fn check_under(spec: &ChainSpec, arguments: &[&str], response: &Value) -> (i32, String) {
    let data = Data::new();
    let (network, file) = (data.beside("network.toml"), data.beside("proof.json"));
    std::fs::write(&network, spec.format()).expect("written");
    std::fs::write(&file, response.to_string()).expect("written");
    let mut command = program(&["check-record"]);
    command.args(arguments).arg("--network").arg(network);
    let output = command.arg(file).output().expect("the program starts");
    let text = String::from_utf8_lossy(&output.stdout).into_owned() + &stderr(&output);
    (output.status.code().expect("it exits"), text)
}

fn check(response: &Value) -> (i32, String) {
    check_under(&spec(), &["--owner", OWNER, "--inclusion-only"], response)
}

#[track_caller]
fn assert_rejected(response: &Value, reason: &str) {
    let (code, text) = check(response);
    assert!(code == 1 && text.contains(reason), "{reason}: {text}");
}

/// Returns a write by `WRITER`, its grant, and their response.
fn valid(signers: &[u8]) -> (Authored, Authored, Value) {
    let write = Authored::write(WRITER, Vec::new());
    let grant = Authored::grant("registry", &[WRITER]);
    let response = write.response(WRITER, &write.at(9, signers), &grant.at(8, signers));
    (write, grant, response)
}

#[test]
fn the_output_for_a_valid_proof_lists_what_is_not_proven() {
    let (code, text) = check(&valid(QUORUM).2);
    assert!(code == 0 && text.starts_with("verified"), "{text}");
    assert!(text.contains("is the latest") && text.contains("was not removed"));
    assert!(!text.contains("conditions"), "{text}");

    // The owner needs no entry among the writers, and may write in the block of the grant.
    let absent = Condition {
        key: "acme".into(),
        version: None,
    };
    let write = Authored::write(OWNER, vec![absent]);
    let grant = Authored::grant("registry", &[]);
    let block = [[7; 32], grant.leaf(), write.leaf()];
    let proofs = [&write, &grant].map(|it| it.among(&block, 9, QUORUM));
    let (code, text) = check(&write.response(OWNER, &proofs[0], &proofs[1]));
    assert!(code == 0 && text.contains("conditions held"), "{text}");
    assert!(
        !text.contains("verified") && !text.contains("was set"),
        "{text}"
    );
}

#[test]
fn only_an_unconditional_write_by_the_owner_is_reported_as_effective() {
    let grant = Authored::grant("registry", &[WRITER]).at(8, QUORUM);
    let absent = Condition {
        key: "acme".into(),
        version: None,
    };
    for (author, conditions, expected) in [
        (OWNER, vec![], (0, true)),
        (OWNER, vec![absent], (3, false)),
        (WRITER, vec![], (3, false)),
    ] {
        let write = Authored::write(author, conditions);
        let response = write.response(author, &write.at(9, QUORUM), &grant);
        for arguments in [
            &["--owner", OWNER][..],
            &["--owner", OWNER, "--require-effect"],
        ] {
            let (code, text) = check_under(&spec(), arguments, &response);
            assert_eq!((code, text.contains("took effect")), expected, "{text}");
        }
    }
}

/// Change `number`, at height 7 + `number`, replaces member 1 + `number` by 5 + `number`.
fn replacement(number: u8, approvers: &[u8], chain: &ChainSpec) -> Value {
    let change = MemberChange {
        joins: Some(member_key(5 + number)),
        leaves: Some(member_key(1 + number)),
        number: number.into(),
    };
    let digest = change.digest(&chain.chain_id().0);
    let approve = |seed: &u8| (member_key(*seed), member_signer(*seed).sign(digest));
    let mut approvals = Vec::from_iter(approvers.iter().map(approve));
    approvals.sort_unstable();
    json!({"height": 7 + number, "approved": hex(&ApprovedChange { change, approvals }.encode())})
}

#[test]
fn membership_changes_in_a_proof_need_a_quorum_of_the_previous_members() {
    let (write, grant, _) = valid(QUORUM);
    let mut response = write.response(WRITER, &write.at(9, &[4, 5, 6]), &grant.at(8, &[2, 3, 5]));
    let first = replacement(0, QUORUM, &spec());
    let second = |approvers: &[u8]| replacement(1, approvers, &spec());
    response["member_changes"] = json!([first, second(&[2, 3, 5])]);
    assert_eq!(check(&response).0, 0);
    let other_chain = member_spec("bft", &[1, 2, 3, 4], 11);
    for (changes, reason) in [
        (json!([first]), "is not a member"),
        (json!([second(QUORUM)]), "change at height 8"),
        (json!([first, second(&[2, 3])]), "change at height 8"),
        (json!([first, second(QUORUM)]), "change at height 8"),
        (
            json!([replacement(0, QUORUM, &other_chain)]),
            "change at height 7",
        ),
        (json!([{"height": 7, "approved": "00"}]), "malformed"),
    ] {
        response["member_changes"] = changes;
        assert_rejected(&response, reason);
    }
}

#[test]
fn a_replayed_change_does_not_readmit_a_member_that_a_recovery_has_removed() {
    // Member 5 joins at height 7, and the recovery restores the first four.
    let mut recovered = spec();
    recovered.recoveries.push(Recovery {
        height: Height(10),
        hash: genesis_block().header().block_hash(),
        members: (1..=4).map(|seed| member_key(seed).0).collect(),
        excluded: Vec::new(),
        renew_keys: false,
        justified_epoch: None,
        signed_height: None,
    });
    let (write, grant, _) = valid(QUORUM);
    for (height, signers, changed_at, expected) in [
        (9, [2, 3, 5], 7, 0),
        (12, [1, 2, 3], 7, 3),
        (12, [2, 3, 5], 7, 1),
        (12, [2, 3, 5], 11, 1),
    ] {
        let mut response =
            write.response(WRITER, &write.at(height, &signers), &grant.at(6, QUORUM));
        response["height"] = json!(height);
        response["member_changes"] = json!([replacement(0, QUORUM, &spec())]);
        response["member_changes"][0]["height"] = json!(changed_at);
        let (code, text) = check_under(
            &recovered,
            &["--owner", OWNER, "--inclusion-only"],
            &response,
        );
        assert_eq!(code, expected, "{text}");
        assert_eq!(text.contains("may have discarded"), code == 3, "{text}");
    }
}

#[test]
fn without_certificates_only_inclusion_is_shown() {
    let (regtest, uncertified) = (synod_registry::preset("regtest"), valid(&[]).2);
    let regtest = regtest.expect("a preset");
    let (code, text) = check_under(&regtest, &["--owner", OWNER], &uncertified);
    assert!(code == 3 && text.starts_with("inclusion only"), "{text}");
    assert_rejected(&uncertified, "no finality certificate");
    let (code, text) = check_under(&regtest, &["--owner", OWNER], &valid(QUORUM).2);
    assert!(code == 1 && text.contains("--network"), "{text}");
}

#[test]
fn the_members_may_change_between_the_grant_and_the_write() {
    let (write, grant, older) = valid(QUORUM);
    let response = write.response(WRITER, &write.at(9, &[5, 6]), &grant.at(8, QUORUM));
    assert_rejected(&response, "is not a member");
    let keys = [5, 6].map(|seed| format!("--member={}", member_key(seed)));
    let arguments = ["--owner", OWNER, "--inclusion-only", &keys[0], &keys[1]];
    assert_eq!(check_under(&spec(), &arguments, &response).0, 0);
    assert_eq!(check_under(&spec(), &arguments, &older).0, 1);
}

#[test]
fn a_grant_of_a_single_former_member_is_not_blamed_on_missing_members() {
    let (write, grant, _) = valid(QUORUM);
    let founded = member_spec("bft", &[1], 10);
    let written = write.under(&founded, &[[7; 32], write.leaf()], 9, &[5, 6]);
    let granted = grant.under(&founded, &[[7; 32], grant.leaf()], 8, &[1]);
    let response = write.response(WRITER, &written, &granted);
    let keys = [5, 6].map(|seed| format!("--member={}", member_key(seed)));
    let arguments = ["--owner", OWNER, "--inclusion-only", &keys[0], &keys[1]];
    let (code, text) = check_under(&founded, &arguments, &response);
    assert!(code == 3 && text.contains("not its grant"), "{text}");
    assert!(!text.contains("--member"), "{text}");
}

#[test]
fn every_changed_field_is_detected() {
    let (write, grant, valid) = valid(QUORUM);
    let other = Authored::write(OWNER, Vec::new());
    let hash = json!("11".repeat(32));
    let certificate = |height, signers| write.at(height, signers)["finality"].clone();
    let changes = [
        ("/value", json!("rejected"), "response's value"),
        ("/value", Value::Null, "response's value"),
        ("/key", json!("other"), "response's key"),
        ("/store", json!("other"), "response's store"),
        ("/version", hash.clone(), "response's version"),
        ("/writer", json!(OWNER), "response's writer"),
        ("/height", json!(10), "response's height"),
        ("/time", json!(1), "response's time"),
        ("/proof", Value::Null, "proof=true"),
        (
            "/proof/write/transaction",
            hex(other.0.raw()),
            "does not lead",
        ),
        ("/proof/write/transaction", hex(write.1.raw()), "no record"),
        ("/proof/write/transaction", hex(&[2]), "malformed"),
        (
            "/proof/write/previous_transaction",
            hex(other.1.raw()),
            "does not spend",
        ),
        ("/proof/write/merkle_path/0", hash.clone(), "does not lead"),
        ("/proof/grant/merkle_path/1", hash, "the grant: its Merkle"),
        ("/proof/write/position", json!(0), "does not lead"),
        ("/proof/write/position", json!(5), "too high"),
        ("/proof/write/header", hex(&[0; 79]), "80 bytes"),
        ("/proof/grant/height", json!(7), "another block or height"),
        (
            "/proof/grant/finality",
            certificate(8, QUORUM),
            "another block",
        ),
        (
            "/proof/write/finality",
            certificate(9, &[1, 2]),
            "3 are required",
        ),
        (
            "/proof/write/finality/proof",
            certificate(8, QUORUM)["proof"].clone(),
            "at height 8",
        ),
        ("/proof/write", grant.at(9, QUORUM), "changes no keys"),
        ("/proof/grant", other.at(8, QUORUM), "neither creates"),
        ("/proof/grant", grant.at(9, QUORUM), "does not precede"),
        ("/proof/grant", grant.at(10, QUORUM), "does not precede"),
        (
            "/proof/grant",
            Authored::grant("other", &[WRITER]).at(8, QUORUM),
            "another store",
        ),
        (
            "/proof/grant",
            Authored::grant("registry", &[]).at(8, QUORUM),
            "does not name",
        ),
    ];
    for (pointer, value, reason) in changes {
        let mut response = valid.clone();
        *response.pointer_mut(pointer).expect(pointer) = value;
        assert_rejected(&response, reason);
    }
    let (code, text) = check_under(&spec(), &["--owner", WRITER], &valid);
    assert!(code == 1 && text.contains("not written by"), "{text}");
    let other_chain = member_spec("bft", &[1, 2, 3, 4], 11);
    let (code, text) = check_under(&other_chain, &["--owner", OWNER], &valid);
    assert!(code == 1 && text.contains("signature is invalid"), "{text}");
}

#[test]
fn a_write_cannot_be_moved_behind_its_grant_by_a_duplicated_subtree() {
    let (write, grant, _) = valid(QUORUM);
    let block = [
        [4; 32],
        [5; 32],
        [6; 32],
        [7; 32],
        write.leaf(),
        grant.leaf(),
    ];
    let proofs = [&write, &grant].map(|it| it.among(&block, 9, QUORUM));
    let mut response = write.response(WRITER, &proofs[0], &proofs[1]);
    assert_rejected(&response, "does not precede");
    // The last pair is hashed with itself, so the same path also leads from position 6 to the root.
    response["proof"]["write"]["position"] = json!(6);
    assert_rejected(&response, "past the block's last transaction");
}

#[test]
fn a_transaction_of_64_bytes_cannot_pose_as_an_inner_node() {
    // The forged txid is its first half, whose fifth byte is the number of inputs.
    let conditions = (0..).map(|number: u32| Condition {
        key: number.to_string(),
        version: None,
    });
    let mut writes = conditions.map(|it| Authored::write(WRITER, vec![it]));
    let forged = writes.find(|it| it.leaf()[4] == 1).expect("one in 256");
    let template = transaction(OutPoint::new(Txid::from_bytes([1; 32]), 0), vec![0x51; 4]);
    let second_half = &template.raw()[32..];
    let small = Transaction::decode(&[&forged.leaf(), second_half].concat().into());
    let small = Authored(small.expect("a transaction"), forged.1.clone());
    let mut write = small.at(9, QUORUM);
    write["transaction"] = hex(forged.0.raw());
    write["position"] = json!(2);
    let sibling = HashHex::from_internal(second_half.try_into().expect("32 bytes"));
    let path = write["merkle_path"].as_array_mut().expect("a path");
    path.insert(0, json!(sibling));
    let grant = Authored::grant("registry", &[WRITER]).at(8, QUORUM);
    assert_rejected(&forged.response(WRITER, &write, &grant), "64 bytes");
}
