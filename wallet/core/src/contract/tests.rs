//! Contracts without a chain: what is compiled, refused, signed and finished.

use std::collections::BTreeMap;

use bdk_wallet::{
    bitcoin::{
        Amount, FeeRate, OutPoint, Psbt, ScriptBuf, Transaction, TxIn, TxOut, Txid,
        absolute::LockTime, hashes::Hash as _, transaction::Version,
    },
    miniscript::DefiniteDescriptorKey,
};

use super::*;
use crate::{
    keys::{AccountKeys, ScriptKind},
    psbt::{Context, Finding, Overrides, PsbtError, Review, finalize, review},
};

const SOMEBODY: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

fn party(number: u8) -> AccountKeys {
    AccountKeys::from_seed(&[number; 32], ScriptKind::Wpkh, 0).expect("keys")
}

fn key(number: u8) -> DefiniteDescriptorKey {
    let account = AccountKey::of(&party(number).descriptors()).expect("one signer");
    account.contract_key(u32::from(number)).expect("in range")
}

/// Keys by names: the parties 1, 2 and so on.
fn keys(names: &[&str]) -> BTreeMap<String, DefiniteDescriptorKey> {
    let numbered = (1..).zip(names);
    numbered
        .map(|(number, name)| ((*name).to_owned(), key(number)))
        .collect()
}

fn secret() -> Secret {
    Secret::read(&[7; 32]).expect("32 bytes")
}

fn template(template: Template, names: &[&str]) -> Contract {
    let delay = (template != Template::Escrow).then(|| parse_delay("144").expect("a delay"));
    let hash = (template == Template::Swap).then(|| secret().sha256());
    let keys = keys(names);
    template
        .fill(&TemplateValues { keys, delay, hash })
        .expect("sane")
}

fn coin(contract: &Contract) -> ContractCoin {
    let input = TxIn {
        previous_output: OutPoint::new(Txid::hash(&[1]), 0),
        ..TxIn::default()
    };
    let output = TxOut {
        value: Amount::from_sat(1_000_000),
        script_pubkey: contract.script_pubkey(),
    };
    ContractCoin {
        previous: Transaction {
            version: Version::TWO,
            lock_time: LockTime::ZERO,
            input: vec![input],
            output: vec![output],
        },
        vout: 0,
        height: Some(10),
        median_time_before: None,
    }
}

fn unsigned(contract: &Contract, branch: &str, secrets: &[Secret]) -> Psbt {
    let to = crate::payment_text::parse_address(SOMEBODY).expect("an address");
    let plan = SpendPlan {
        ancestor_fee: Amount::ZERO,
        branch: contract.branch(branch).expect("a branch"),
        coins: &[
            coin(contract),
            ContractCoin {
                vout: 0,
                ..coin(contract)
            },
        ][..1],
        to: &to,
        shares: &[],
        fee_rate: FeeRate::from_sat_per_vb(10).expect("a rate"),
        secrets,
        height: 20,
    };
    contract.spend(&plan).expect("built")
}

fn reviewed(psbt: Psbt, number: u8) -> Review {
    let descriptors = party(number).descriptors();
    let context = Context {
        descriptors: Some(&descriptors),
        ..Context::default()
    };
    review(psbt, context)
}

/// Has the parties sign one after the other, each with nothing but the PSBT, and finishes it.
fn finish(mut psbt: Psbt, signers: &[u8]) -> Result<Transaction, PsbtError> {
    for number in signers {
        let permitted = reviewed(psbt, *number).permit(Overrides::default())?;
        psbt = permitted.sign(&party(*number))?.psbt;
    }
    finalize(psbt).map(|(_, transaction)| transaction)
}

/// Branches with the parties that sign them.
type Branches<'t> = &'t [(&'t str, &'t [u8])];

#[test]
fn every_branch_of_every_template_is_spendable_with_its_signers_and_not_one_fewer() {
    let all: [(Template, &[&str], Branches<'_>); 4] = [
        (
            Template::Escrow,
            &["buyer", "seller", "arbiter"],
            &[
                ("buyer+seller", &[1, 2]),
                ("Arbiter+buyer", &[3, 1]),
                ("seller+arbiter", &[2, 3]),
            ],
        ),
        (
            Template::Vault,
            &["hot", "recovery"],
            &[("hot", &[1]), ("recovery", &[2])],
        ),
        (
            Template::Inheritance,
            &["owner", "heir"],
            &[("owner", &[1]), ("heir", &[2])],
        ),
        (
            Template::Swap,
            &["receiver", "sender"],
            &[("receiver", &[1]), ("sender", &[2])],
        ),
    ];
    for (kind, names, branches) in all {
        let contract = template(kind, names);
        assert_eq!(contract.branches().len(), branches.len(), "{kind}");
        for (branch, signers) in branches {
            let psbt = unsigned(&contract, branch, &[secret()]);
            let finished = finish(psbt.clone(), signers).expect(branch);
            let fee = 1_000_000 - finished.output[0].value.to_sat();
            let size = finished.vsize() as u64;
            assert!(
                fee >= size * 10 && fee <= (size + 2) * 10,
                "{branch}: {fee} for {size}"
            );
            let missing = finish(psbt, &signers[1..]).map_err(|error| error.code());
            assert_eq!(missing, Err("psbt-incomplete"), "{branch}");
        }
    }
}

#[test]
fn the_receiver_cannot_spend_a_swap_without_the_preimage() {
    let contract = template(Template::Swap, &["receiver", "sender"]);
    let finished = finish(unsigned(&contract, "receiver", &[]), &[1]);
    assert_eq!(
        finished.map_err(|error| error.code()),
        Err("psbt-incomplete")
    );
}

#[test]
fn the_spending_conditions_of_a_branch_are_described_in_words() {
    let needs = |contract: Contract| -> Vec<String> {
        contract.branches().iter().map(Branch::needs).collect()
    };
    let vault = template(Template::Vault, &["hot", "recovery"]);
    assert_eq!(
        needs(vault),
        [
            "recovery signs",
            "hot signs, 144 blocks after the coins were confirmed"
        ]
    );
    let text = "or(99@and(pk(a),pk(b)),1@and(pk(c),after(1798761600)))";
    let own = compile(text, &keys(&["a", "b", "c"])).expect("sane");
    assert_eq!(
        needs(own),
        ["a and b sign", "c signs, from 2027-01-01T00:00:00Z on"]
    );
    let swap = template(Template::Swap, &["receiver", "sender"]);
    let hash = secret().sha256();
    assert_eq!(
        needs(swap)[0],
        format!("receiver signs and shows the secret with SHA256 {hash}")
    );
}

#[test]
fn a_signer_sees_what_the_script_asks_for_without_the_contract_file() {
    // The compiler hides the key of the unlikely branch behind a hash; the PSBT names it.
    let text = "or(99@pk(a),1@and(pk(b),older(144)))";
    let contract = compile(text, &keys(&["a", "b"])).expect("sane");
    let psbt = unsigned(&contract, "b", &[]);
    let seen = reviewed(psbt.clone(), 2);
    assert_eq!(seen.findings, []);
    assert!(seen.inputs[0].is_own);
    let open = &seen.contracts[0].needs;
    assert_eq!(
        open[1],
        "this wallet signs, 144 blocks after the coins were confirmed"
    );
    assert!(open[0].starts_with("key 0"), "{open:?}");
    assert!(finish(psbt, &[2]).is_ok());
    // The other key is of no use to this transaction once its delay is gone.
    let other = reviewed(unsigned(&contract, "a", &[]), 2);
    assert_eq!(other.findings, [Finding::ContractClosed(0)]);
    // To a stranger it is a stranger's.
    assert!(
        reviewed(unsigned(&contract, "b", &[]), 3)
            .contracts
            .is_empty()
    );
}

#[test]
fn an_unparsable_or_mismatched_witness_script_is_not_signed() {
    let contract = template(Template::Vault, &["hot", "recovery"]);
    let refused = |psbt: Psbt| finish(psbt, &[1]).map_err(|error| error.code());
    let mut hidden = unsigned(&contract, "hot", &[]);
    let script = hidden.inputs[0].witness_script.clone().expect("a script");
    let odd = ScriptBuf::from_bytes([script.as_bytes(), &[0x61]].concat());
    hidden.inputs[0].witness_script = Some(odd.clone());
    assert_eq!(
        refused(hidden.clone()),
        Err("nothing-to-sign"),
        "another script"
    );
    let input = &mut hidden.inputs[0];
    let previous = input.non_witness_utxo.as_mut().expect("a transaction");
    previous.output[0].script_pubkey = odd.to_p2wsh();
    input.witness_utxo = Some(previous.output[0].clone());
    let previous = hidden.inputs[0]
        .non_witness_utxo
        .as_ref()
        .map(Transaction::compute_txid);
    hidden.unsigned_tx.input[0].previous_output.txid = previous.expect("a transaction");
    assert_eq!(refused(hidden), Err("contract-unreadable"));
    let mut unproven = unsigned(&contract, "hot", &[]);
    unproven.inputs[0].non_witness_utxo = None;
    assert_eq!(refused(unproven), Err("missing-previous-transaction"));
}

#[test]
fn a_foreign_input_causes_a_warning() {
    let contract = template(Template::Vault, &["hot", "recovery"]);
    let mut psbt = unsigned(&contract, "hot", &[]);
    let mut foreign = psbt.inputs[0].clone();
    foreign.bip32_derivation.clear();
    psbt.unsigned_tx
        .input
        .push(psbt.unsigned_tx.input[0].clone());
    psbt.inputs.push(foreign);
    assert!(
        reviewed(psbt, 1)
            .findings
            .contains(&Finding::ForeignInputs(1))
    );
}

#[test]
fn contracts_that_are_not_sane_are_refused_with_the_cause() {
    let names = keys(&["a", "b", "c"]);
    let with = |count: usize| -> BTreeMap<String, DefiniteDescriptorKey> {
        names
            .iter()
            .take(count)
            .map(|(name, key)| (name.clone(), key.clone()))
            .collect()
    };
    let many: Vec<String> = (0..21)
        .map(|number| format!("pk({})", key(number + 1)))
        .collect();
    let crowd: Vec<String> = (0..12)
        .map(|number| format!("pk({})", key(number + 1)))
        .collect();
    for (text, count, code) in [
        ("or(pk(a),older(10))", 1, "contract-unsafe"),
        ("or_i(pk(a),older(10))", 1, "contract-unsafe"),
        (
            "or(and(pk(a),older(10)),and(pk(a),after(10)))",
            1,
            "contract-repeated-key",
        ),
        (
            "and(pk(a),and(older(10),older(4194305)))",
            1,
            "contract-mixed-locks",
        ),
        ("and_v(v:pk(a),sha256(12))", 1, "contract-malformed"),
        ("and(pk(a),pk(b),pk(c))", 3, "contract-malformed"),
        ("pk(a)", 2, "contract-key-unused"),
        ("and(pk(a),pk(d))", 1, "contract-key-missing"),
        ("tr(a)", 1, "contract-malformed"),
        ("wsh(pk(a", 1, "contract-malformed"),
        ("hello", 0, "contract-malformed"),
        (
            &format!("thresh(2,{})", many.join(",")),
            0,
            "contract-too-large",
        ),
        (
            &format!("thresh(6,{})", crowd.join(",")),
            0,
            "contract-too-large",
        ),
        (
            &" ".repeat(MAX_CONTRACT_TEXT_BYTES + 1),
            0,
            "contract-malformed",
        ),
    ] {
        let refused = compile(text, &with(count)).map(|it| it.descriptor());
        assert_eq!(refused.map_err(|error| error.code()), Err(code), "{text}");
    }
    let twice = BTreeMap::from([("a".to_owned(), key(1)), ("b".to_owned(), key(1))]);
    let refused = compile("and(pk(a),pk(b))", &twice).map_err(|error| error.code());
    assert_eq!(refused.err(), Some("contract-repeated-key"));
}

#[test]
fn a_private_key_is_refused_and_not_echoed_in_the_error() {
    let wif = "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA";
    let extended = "tprv8ZgxMBicQKsPd9TeAdPADNnSyH9SSUUbTVeFszDE23Ki6TBB5nCefAdHkK8Fm3qMQR6sHwA56zqRmKmxnHk37JkiFzvncDqoKmPWubu7hDF";
    for private in [wif, extended] {
        let errors = [
            parse_key(private).expect_err("refused"),
            compile(&format!("pk({private})"), &BTreeMap::new()).expect_err("refused"),
            compile(&format!("and(pk({private}),"), &BTreeMap::new()).expect_err("refused"),
        ];
        for error in errors {
            assert_eq!(error, ContractError::PrivateKey);
        }
    }
}

#[test]
fn public_keys_are_parsed_in_common_notations_and_malformed_ones_rejected() {
    let plain = key(1).to_string();
    let bare = plain.rsplit(']').next().expect("a key");
    for text in [
        plain.clone(),
        plain.replace('\'', "h"),
        format!(" {plain} \r\n"),
    ] {
        assert_eq!(
            parse_key(&text).map(|it| it.to_string()).as_ref(),
            Ok(&plain),
            "{text}"
        );
    }
    assert!(parse_key(&bare.to_uppercase()).is_ok());
    let external = party(1).descriptors().external();
    let account = external.split(['(', ')']).nth(1).expect("a key");
    let refused = parse_key(account).map_err(|error| error.to_string());
    assert!(refused.is_err_and(|it| it.contains("/0/0")), "{account}");
    let first = parse_key(&account.replace("/0/*", "/0/0")).expect("one key");
    assert!(
        AccountKey::of(&party(1).descriptors())
            .expect("one signer")
            .has(&first)
    );
    // BIP84's example: the key of its first receiving address.
    let main = "zpub6rFR7y4Q2AijBEqTUquhVz398htDFrtymD9xYYfG1m4wAcvPhXNfE3EfH1r1ADqtfSdVCToUG868RvUUkgDKf31mGDtKsAYz2oz2AGutZYs";
    let first = parse_key(&format!("{main}/0/0")).expect("a public key");
    assert_eq!(
        first.to_public_key().to_string(),
        "0330d54fd0dd420a6e5f8d3624f5f3482cae350f79d5f0753bf5beef9c2d91af3c"
    );
    let mistyped = parse_key(&format!("{}/0/0", main.replace("AGut", "AGuu")));
    assert!(mistyped.is_err_and(|it| it.to_string().contains("typing error")));
    for text in [
        "",
        "02",
        &bare[2..],
        "xpub6CUGRUo",
        &format!("05{}", &bare[2..]),
    ] {
        assert!(parse_key(text).is_err(), "{text}");
    }
}

#[test]
fn version_1_contract_files_round_trip_byte_for_byte() {
    let golden = include_str!("../../tests/golden/contract-v1.json");
    let made = ContractFile {
        contract: template(Template::Swap, &["receiver", "sender"]),
        template: Some(Template::Swap),
    };
    assert_eq!(format!("{:#}\n", made.to_json()), golden);
    let read = ContractFile::parse(golden).expect("read");
    assert_eq!(read.to_json(), made.to_json());
}

#[test]
fn inconsistent_or_unsupported_contract_files_are_rejected() {
    let contract = template(Template::Vault, &["hot", "recovery"]);
    let file = ContractFile {
        contract,
        template: Some(Template::Vault),
    };
    let good = file.to_json();
    let changed = |name: &str, value: serde_json::Value| {
        let mut json = good.clone();
        json[name] = value;
        ContractFile::parse(&json.to_string())
            .map(|_| ())
            .map_err(|error| error.code())
    };
    assert_eq!(changed("branches", serde_json::json!("anything")), Ok(()));
    for (name, value) in [
        ("format", serde_json::json!("other")),
        ("version", serde_json::json!(2)),
        ("network", serde_json::json!("bitcoin")),
        ("address", serde_json::json!(SOMEBODY)),
        ("descriptor", serde_json::json!("wsh(pk(02))")),
    ] {
        assert_eq!(changed(name, value), Err("contract-file"), "{name}");
    }
    assert!(changed("keys", serde_json::json!({"hot": key(5).to_string()})).is_err());
}

#[test]
fn timelocks_expire_when_the_next_block_can_include_the_spend() {
    let contract = template(Template::Vault, &["hot", "recovery"]);
    let hot = contract.branch("hot").expect("a branch");
    let at = |height| Clock {
        height,
        median_time: None,
        coinbase_maturity: crate::USUAL_COINBASE_MATURITY,
    };
    let coin = coin(&contract);
    // Confirmed in block 10, free in block 154.
    assert_eq!(hot.waits(&coin, at(152)), [Wait::Block(154)]);
    assert_eq!(hot.waits(&coin, at(153)), []);
    let pending = ContractCoin {
        height: None,
        ..coin.clone()
    };
    assert_eq!(hot.waits(&pending, at(153)), [Wait::Confirmation]);
    let recovery = contract.branch("recovery").expect("a branch");
    assert_eq!(recovery.waits(&pending, at(0)), []);
    let own = compile("and(pk(a),after(100))", &keys(&["a"])).expect("sane");
    assert_eq!(own.branches()[0].waits(&coin, at(99)), [Wait::Block(101)]);
    assert_eq!(own.branches()[0].waits(&coin, at(100)), []);
    let timed = compile("and(pk(a),older(4194305))", &keys(&["a"])).expect("sane");
    let coin = ContractCoin {
        median_time_before: Some(1000),
        ..coin
    };
    let time = |median| Clock {
        height: 20,
        median_time: Some(median),
        coinbase_maturity: crate::USUAL_COINBASE_MATURITY,
    };
    assert_eq!(
        timed.branches()[0].waits(&coin, time(1511)),
        [Wait::Time(1512)]
    );
    assert_eq!(timed.branches()[0].waits(&coin, time(1512)), []);
}
