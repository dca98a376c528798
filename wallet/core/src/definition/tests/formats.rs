//! Files as the programs' own code writes them. The expected addresses were derived with embit 0.8.0.

use bdk_wallet::{KeychainKind, bitcoin::base58, miniscript::descriptor::checksum::desc_checksum};
use serde_json::json;

use super::*;
use crate::{descriptors::SignerKey, keys::AccountKeys, signers::signer_key};

const A: &str = "[5310436b/48h/1h/0h/2h]tpubDDxT6SPRSMR9d9Ra5BEsd66tM5Urw5YUXs85DDGJuM1Ad4mwgxpa2sfypDe9RY1qun1MRdP52mmD17QQ5qt4myMF1rMoGaDh8gM1TYQiuJ4";
const B: &str = "[6ea8ef23/48h/1h/0h/2h]tpubDEZGukQLpbPEvkNXLbuS1k2z7sCyoijctirKhywgHhcYjdN2EN1mK3wWkQWWMP4t8pwBcdzYboJ2F7ibNA6jZ3TFgBoDXrhBS6USVLyLnZi";
const C: &str = "[ff846855/48h/1h/0h/2h]tpubDEajs3oxc9BDvCcE8oSFPWMyPLuSMJQym9uJkwEjcCic8KaRfBnGcMWf7SLv3B5tR9kw3sfra7hoXSS5RiwKRQE58NyLV2rfJusPtN5mMJV";
/// BIP341's unspendable point as an extended key, as Liana writes the internal key.
const UNSPENDABLE: &str = "tpubD6NzVbkrYhZ4WQgMVqcBgUZNwtMTUeTtcMvt9L18scpQgcQ54vKVBn1Ds8iHpazBvV8w29gahc6KLQdiszYjog6sZuWP6E8qapX7FxdWN5v";
/// The first addresses of two of A, B and C.
const NATIVE: &str = "bcrt1q72t6uauycw72uaptqgxtly934azagdkn6c2s0wpr0lf8u6gl8trs8kq66g";
const NESTED: &str = "2MzvqnzbQqL3YznamhmFn9VNqshsTiBx7ky";
const PATH: &str = "m/48'/1'/0'/2'";

fn read(text: &str) -> Definition {
    Definition::read(text.as_bytes(), AccountFilter::default()).expect(text)
}

fn refusal(text: &str) -> DefinitionError {
    Definition::read(text.as_bytes(), AccountFilter::default()).expect_err(text)
}

fn first(definition: &Definition) -> String {
    let address = definition.descriptors.address_at(KeychainKind::External, 0);
    address.expect("an address").to_string()
}

fn signers() -> [SignerKey; 3] {
    [A, B, C].map(|key| read_signer(key.as_bytes(), ScriptKind::Wsh).expect("a key"))
}

fn has_signers(definition: &Definition, wanted: &[SignerKey]) -> bool {
    let found = definition.descriptors.signers();
    found.len() == wanted.len() && wanted.iter().all(|it| found.contains(it))
}

fn with_version(signer: &SignerKey, version: u32) -> String {
    let mut bytes = signer.key().encode();
    bytes[..4].copy_from_slice(&version.to_be_bytes());
    base58::encode_check(&bytes)
}

fn account(kind: ScriptKind) -> Descriptors {
    let keys = AccountKeys::from_seed(&[1; 32], kind, 0);
    keys.expect("keys").descriptors()
}

/// A setup file in which each key has its own text above it.
fn setup(head: &str, signers: &[SignerKey], above: [&str; 3]) -> String {
    let lines = signers.iter().zip(above);
    let lines = lines.map(|(it, above)| format!("{above}\n{}: {}\n", it.fingerprint(), it.key()));
    format!(
        "Name: us\nPolicy: 2 of 3\n{head}\n{}",
        lines.collect::<String>()
    )
}

#[test]
fn a_commented_path_of_a_setup_file_belongs_to_the_next_key_only() {
    let comment = format!("# derivation: {PATH}");
    let all = read(&setup(
        "Format: P2WSH",
        &signers(),
        [&comment; 3].map(String::as_str),
    ));
    assert!(first(&all) == NATIVE && has_signers(&all, &signers()));
    let mut mixed = signers();
    mixed[0] = signer_key(&[1; 32], ScriptKind::Wsh, 7).expect("a key");
    let head = format!("Derivation: {PATH}\nFormat: P2WSH");
    let text = setup(&head, &mixed, ["# derivation: m/48'/1'/7'/2'", "", ""]);
    assert!(has_signers(&read(&text), &mixed));
}

#[test]
fn a_setup_file_whose_signers_could_not_spend_is_refused_by_name() {
    for head in ["Format: P2WSH", "Format: P2WSH\nDerivation: m/45'"] {
        let error = refusal(&setup(head, &signers(), [""; 3]));
        assert_eq!(error.code(), "definition-origin");
        assert!(error.to_string().contains("multisig setup file"), "{error}");
    }
    let comment = format!("# derivation: {PATH}");
    let enough = read(&setup(
        "Format: P2WSH",
        &signers(),
        [&comment, &comment, ""],
    ));
    assert!(enough.notes[0].contains("has no key origin"));
}

#[test]
fn no_field_of_a_setup_file_is_ignored() {
    let file = |more: &str| setup(&format!("Derivation: {PATH}\n{more}"), &signers(), [""; 3]);
    assert_eq!(first(&read(&file("Format: P2SH-P2WSH"))), NESTED);
    let error = refusal(&file("Format: P2WSH\nSorted: false"));
    assert!(error.to_string().contains("'sorted'"), "{error}");
    let error = refusal(&file("Format: P2WSH").replace("Policy: 2 of 3", ""));
    assert!(error.to_string().contains("no Policy line"), "{error}");
}

#[test]
fn caravan_configurations_are_read_or_refused_by_name() {
    let file = |kind: &str, path: &str| {
        let keys = signers().map(
            |it| json!({"name": "k", "bip32Path": path, "xpub": it.key(), "xfp": it.fingerprint()}),
        );
        json!({
            "name": "family", "addressType": kind, "network": "regtest", "client": {"type": "public"},
            "quorum": {"requiredSigners": 2, "totalSigners": 3}, "extendedPublicKeys": keys,
            "startingAddressIndex": 0,
        })
        .to_string()
    };
    let native = read(&file("P2WSH", PATH));
    assert!(first(&native) == NATIVE && has_signers(&native, &signers()));
    for nested in ["P2SH-P2WSH", "P2SH_P2WSH"] {
        assert_eq!(first(&read(&file(nested, PATH))), NESTED);
    }
    let unknown_masters = file("P2WSH", PATH)
        .replace("5310436b", "00000000")
        .replace("6ea8ef23", "00000000");
    for text in [
        file("P2SH", PATH),
        file("P2WSH", "Unknown"),
        file("P2WSH", "m/0/0/0/0"),
        unknown_masters,
    ] {
        assert!(refusal(&text).to_string().contains("Caravan"));
    }
    let later = read(&file("P2WSH", PATH).replace("Index\":0", "Index\":300"));
    assert_eq!(later.gap_limit, Some(325));
}

#[test]
fn electrum_files_have_the_addresses_of_their_key_version() {
    let shared = |wallet_type: &str, version| {
        let mut file = json!({"wallet_type": wallet_type, "seed_version": 59});
        for (number, signer) in (1..).zip(signers()) {
            file[format!("x{number}")] = json!({
                "type": "bip32", "xpub": with_version(&signer, version), "derivation": PATH,
                "root_fingerprint": signer.fingerprint(),
            });
        }
        file.to_string()
    };
    assert_eq!(first(&read(&shared("2of3", 0x0257_5483))), NATIVE);
    assert_eq!(first(&read(&shared("2of3", 0x0242_89ef))), NESTED);
    for text in [shared("2of3", 0x0435_87cf), shared("2fa", 0x0257_5483)] {
        assert!(refusal(&text).to_string().contains("Electrum"));
    }
    let key = *account(ScriptKind::Wpkh).signers()[0].key();
    for keystore in [
        json!({"type": "bip32", "xpub": key, "derivation": "m/84h/1h/0h"}),
        json!({"type": "bip32", "xpub": key}),
    ] {
        let file =
            json!({"wallet_type": "standard", "keystore": keystore, "labels": {"a": "tr(ip"}});
        assert_eq!(read(&file.to_string()).descriptors.kind(), ScriptKind::Pkh);
    }
}

#[test]
fn coldcard_exports_with_multisig_parts_give_the_account_of_the_device() {
    let wpkh = account(ScriptKind::Wpkh);
    let (master, key) = (wpkh.fingerprint(), wpkh.signers()[0].key());
    let generic = json!({
        "chain": "XRT", "xfp": master, "account": 0,
        "bip84": {"name": "p2wpkh", "deriv": "m/84h/1h/0h", "xpub": key, "desc": wpkh.multipath()},
        "bip48_2": {"name": "p2wsh", "deriv": PATH, "desc": format!("wsh(sortedmulti(M,{A}/0/*,...))")},
    });
    let head = format!("Derivation: {PATH}\nFormat: P2WSH");
    let summary = format!(
        "## For wallet with master key fingerprint: {master}\nm/84h/1h/0h => {key}\n\n# Your Multisig Wallets\n\n{}\n---\n",
        setup(&head, &signers(), [""; 3])
    );
    let wasabi =
        json!({"ColdCardFirmwareVersion": "5.2.0", "MasterFingerprint": master, "ExtPubKey": key});
    for text in [generic.to_string(), summary.clone(), wasabi.to_string()] {
        assert_eq!(read(&text).descriptors, wpkh, "{text}");
    }
    let wanted = AccountFilter {
        kind: Some(ScriptKind::Wsh),
        account: None,
    };
    let shared = Definition::read(summary.as_bytes(), wanted).expect("it has one");
    assert_eq!(first(&shared), NATIVE);
}

#[test]
fn the_taproot_account_of_a_wasabi_file_can_be_chosen() {
    let (wpkh, tr) = (account(ScriptKind::Wpkh), account(ScriptKind::Tr));
    let file = json!({
        "MasterFingerprint": wpkh.fingerprint(), "ExtPubKey": wpkh.signers()[0].key(), "AccountKeyPath": "84'/1'/0'",
        "TaprootExtPubKey": tr.signers()[0].key(), "TaprootAccountKeyPath": "86'/1'/0'",
    });
    let wanted = AccountFilter {
        kind: Some(ScriptKind::Tr),
        account: None,
    };
    let chosen = Definition::read(file.to_string().as_bytes(), wanted);
    assert_eq!(chosen.expect("it has one").descriptors, tr);
}

#[test]
fn keys_beside_a_descriptor_that_uses_them_are_not_wallets() {
    let keys = signers().map(|it| json!({"xpub": it.key()}));
    let file = |script: &str| {
        let descriptor = format!("{script}(sortedmulti(2,{A}/0/*,{B}/0/*,{C}/0/*))");
        json!({"recv_descriptor": descriptor, "keys": keys}).to_string()
    };
    assert_eq!(first(&read(&file("wsh"))), NATIVE);
    assert_eq!(refusal(&file("sh")).code(), "descriptor-kind");
}

#[test]
fn paths_that_change_addresses_are_not_ignored() {
    let key = *signers()[0].key();
    assert_eq!(
        refusal(&format!("{key}/5/*")).code(),
        "descriptor-key-shape"
    );
    let record = account(ScriptKind::Wpkh).secure_setup().expect("a record");
    assert_eq!(read(&record).descriptors, account(ScriptKind::Wpkh));
    let error = refusal(&record.replace("/0/*,/1/*", "/0/*,/7/*"));
    assert!(error.to_string().contains("BSMS"), "{error}");
}

#[test]
fn a_key_is_derived_to_depth_255_and_refused_past_it() {
    let at_depth = |depth| {
        let mut key = *signers()[0].key();
        key.depth = depth;
        key
    };
    first(&read(&format!("wpkh({}/0/*)", at_depth(253))));
    let error = refusal(&format!("wpkh({}/0/*)", at_depth(254)));
    assert!(error.to_string().contains("255"), "{error}");
    assert!(crate::contract::parse_key(&format!("{}/0/0", at_depth(253))).is_ok());
    assert!(crate::contract::parse_key(&format!("{}/0/0", at_depth(254))).is_err());
}

#[test]
fn nested_multisig_and_liana_descriptors_give_their_addresses() {
    let [a, b, c, nums] = [A, B, C, UNSPENDABLE].map(|key| format!("{key}/<0;1>/*"));
    let again = format!("{A}/<2;3>/*");
    for (text, receiving, second_change) in [
        (
            format!("sh(wsh(sortedmulti(2,{a},{b},{c})))"),
            NESTED,
            "2NDZfBkKBK5B4ZQYN6U863bzFZgYoR1kBxd",
        ),
        (
            format!("wsh(or_d(pk({a}),and_v(v:pkh({b}),older(52560))))"),
            "bcrt1qhuqywc375d5dtm9vg425kdswn80gwzmqx0my6c7lqxwev4dzrwdqm4nh0f",
            "bcrt1qfw07v8zdlwcp0c2wyc678a2q6h5tzcdyv5u9kkyjrqd9hp2e6m8sf4vwhs",
        ),
        (
            format!(
                "wsh(or_d(multi(2,{a},{b}),and_v(v:thresh(1,pkh({again}),a:pkh({c})),older(6))))"
            ),
            "bcrt1qjq4ygp6qyveal4l6q66k8yv35hqgtthxryrvf6tr5e3fmdnkal8skexrck",
            "bcrt1qjtqajptdsmz0q30evde3en84zn5praxrwnzwlqjmjwc3z8aasf4smu4m83",
        ),
        (
            format!("tr({a},and_v(v:pk({b}),older(6)))"),
            "bcrt1pxn5cu3t4cymp24ulj6v0cnu4yqnn4qvgtmwts9fm5pa669zknpdq7zu79r",
            "bcrt1peyk7easpuppgpdefrq5ajj9fc082t80urxueyenh0545qu9egjwqnxtndf",
        ),
        (
            format!("tr({nums},{{and_v(v:multi_a(1,{again},{c}),older(6)),multi_a(2,{a},{b})}})"),
            "bcrt1p0fax08m4zuhpxnh387xpqhwqu7zaw4u2q85vf9f6h6xwpy2fg3xsq6y3w7",
            "bcrt1putw8f5sysctgss05uqcu92yukyldwxvvsec4fdcng6cdj008w8pq38el0j",
        ),
    ] {
        let definition = read(&text);
        assert_eq!(
            (first(&definition).as_str(), definition.notes.len()),
            (receiving, 0)
        );
        let descriptors = definition.descriptors;
        let change = descriptors.address_at(KeychainKind::Internal, 1);
        assert_eq!(change.expect("an address").to_string(), second_change);
        for exported in [
            descriptors.multipath(),
            format!("{}\n{}", descriptors.external(), descriptors.internal()),
            descriptors.secure_setup().expect("a record"),
            json!(WatchOnly::new(&descriptors, 0)).to_string(),
        ] {
            assert_eq!(read(&exported).descriptors, descriptors, "{exported}");
        }
    }
}

#[test]
fn scripts_that_a_wallet_cannot_spend_from_are_refused_by_name() {
    let [a, b, nums] = [A, B, UNSPENDABLE].map(|key| format!("{key}/<0;1>/*"));
    for (text, named) in [
        (
            format!("tr({nums},sortedmulti_a(1,{a},{b}))"),
            "sortedmulti_a",
        ),
        (
            format!("wsh(and_v(v:pk({a}),older(6)))"),
            "every spending path",
        ),
        (
            format!("wsh(and_v(v:pk({a}),sha256({})))", "11".repeat(32)),
            "hash lock",
        ),
        (format!("tr({a},pk({b}))"), "internal key"),
    ] {
        assert!(refusal(&text).to_string().contains(named), "{text}");
        // Beside an account of one key, as in a wallet of Bitcoin Core, it is skipped.
        let both = format!("{text}\n{}", account(ScriptKind::Wpkh).external());
        assert_eq!(read(&both).descriptors, account(ScriptKind::Wpkh));
    }
    let policy = |chain, delay| {
        format!("wsh(or_d(pk({A}/{chain}/*),and_v(v:pkh({B}/{chain}/*),older({delay}))))")
    };
    let torn = Descriptors::parse(&policy(0, 6), &policy(1, 7));
    assert_eq!(torn, Err(DescriptorError::Mismatch));
}

fn with_checksum(descriptor: &str) -> String {
    format!("{descriptor}#{}", desc_checksum(descriptor).expect("valid"))
}

fn two_of_three(path: &str) -> String {
    format!("wsh(sortedmulti(2,{A}{path},{B}{path},{C}{path}))")
}

#[test]
fn nunchuks_wildcard_is_read_only_where_the_first_address_confirms_it() {
    let descriptor = with_checksum(&two_of_three("/*"));
    let record = format!("BSMS 1.0\n{descriptor}\nNo path restrictions\n{NATIVE}");
    let expected = read(&two_of_three("/<0;1>/*"));
    assert_eq!(read(&record), expected);
    for path in ["/**", "/<0;1>/*"] {
        assert_eq!(
            read(&record.replace(&descriptor, &two_of_three(path))),
            expected
        );
    }
    let other = refusal(&record.replace(NATIVE, NESTED));
    assert!(other.to_string().contains("BSMS"), "{other}");
    assert_eq!(
        refusal(&record.replace("(2,", "(1,")).code(),
        "descriptor-malformed"
    );
    for unconfirmed in [descriptor, record.replace(NATIVE, "")] {
        let hint = refusal(&unconfirmed).hint().expect("a hint");
        assert!(hint.contains("Nunchuk"), "{hint}");
    }
}

#[test]
fn the_key_of_one_signer_is_not_a_wallet() {
    let record = format!("BSMS 1.0\n00\n{A}\nmy public key");
    assert!(refusal(&record).to_string().contains("one signer's key"));
    assert_eq!(refusal(A).code(), "descriptor-kind");
    let signer = read_signer(record.as_bytes(), ScriptKind::Wsh);
    assert_eq!(signer.expect("a key"), signers()[0]);
}

#[test]
fn sparrows_annotations_are_under_the_checksum() {
    let text = with_checksum(&format!("{}?bh=90&gl=200", two_of_three("/<0;1>/*")));
    let definition = read(&text);
    assert_eq!(first(&definition), NATIVE);
    assert_eq!(definition.gap_limit, Some(225));
    assert_eq!(
        refusal(&text.replace("(2,", "(1,")).code(),
        "descriptor-malformed"
    );
}

#[test]
fn unsupported_wallets_of_sparrow_and_nunchuk_are_named() {
    let key = *signers()[0].key();
    let file = json!({"scriptType": "P2TR", "keystores": [{"extendedPublicKey": key}]});
    for (text, named) in [
        (format!("tr(musig({A}/*,{B}/*))"), "musig"),
        (
            "sp([5310436b/352h/1h/0h]tspscan1q)".to_owned(),
            "silent payment",
        ),
        (file.to_string(), "Sparrow"),
    ] {
        assert!(refusal(&text).to_string().contains(named), "{text}");
    }
}

#[test]
fn a_specter_wallet_has_the_addresses_of_its_descriptors() {
    let segwit = account(ScriptKind::Wpkh);
    let signer = &segwit.signers()[0];
    let taproot = |chain| format!("tr({signer}/{chain}/*)");
    let file = json!({
        "name": "savings", "description": "cold (see addr(ess book", "address_index": 40, "change_index": 3,
        "recv_descriptor": taproot(0), "change_descriptor": taproot(1),
        "keys": [{"fingerprint": signer.fingerprint(), "derivation": "m/84h/1h/0h", "xpub": signer.key()}],
    });
    let definition = read(&file.to_string());
    let expected = Descriptors::parse(&taproot(0), &taproot(1));
    assert_eq!(Ok(definition.descriptors), expected);
    assert_eq!(definition.gap_limit, Some(65));
}

#[test]
fn bitcoin_cores_list_gives_the_active_ranged_wallet_and_reports_the_rest() {
    let entry = |text: &str, active: bool| json!({"desc": text, "timestamp": 1, "active": active});
    let list = |entries: &[&Value]| json!({"wallet_name": "w", "descriptors": entries}).to_string();
    let wpkh = account(ScriptKind::Wpkh);
    let key = *account(ScriptKind::Pkh).signers()[0].key();
    let one_address = entry(&format!("wpkh({key})"), false);
    let error = refusal(&list(&[&one_address]));
    assert!(error.to_string().contains("Bitcoin Core"), "{error}");

    let imported = entry(&format!("pkh({})", key.public_key), false);
    let legacy = entry(&format!("wpkh({key}/0h/0h/*h)"), false);
    let mut active = entry(&wpkh.external(), true);
    active["next_index"] = json!(700);
    let migrated = read(&list(&[&imported, &legacy, &active]));
    assert_eq!(migrated.descriptors, wpkh);
    assert!(migrated.notes[0].contains("unsupported descriptors"));
    assert_eq!(migrated.gap_limit, Some(725));

    let multisig = entry(&two_of_three("/0/*"), true);
    let retired = entry(&wpkh.external(), false);
    assert_eq!(first(&read(&list(&[&retired, &multisig]))), NATIVE);
    assert!(read(&list(&[&active, &multisig])).notes[0].contains("--type wsh"));
}
