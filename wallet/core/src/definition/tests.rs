mod formats;
mod multisig;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Address, address::NetworkUnchecked, base58},
    miniscript::descriptor::checksum::desc_checksum,
};
use serde_json::json;

use super::*;
use crate::keys::AccountKeys;

/// The account of BIP39's first words ("abandon ... about").
fn about(kind: ScriptKind) -> Descriptors {
    let words = SeedWords::parse(&("abandon ".repeat(11) + "about")).expect("valid words");
    AccountKeys::from_seed(&words.seed()[..], kind, 0)
        .expect("keys")
        .descriptors()
}

/// What is between the parentheses of a descriptor: origin, key, path.
fn parts(kind: ScriptKind) -> (String, String) {
    let external = about(kind).external();
    let (origin, rest) = external.split_once(']').expect("an origin");
    let (_, origin) = origin.split_once('[').expect("an origin");
    let (key, _) = rest.split_once('/').expect("a path");
    (origin.to_owned(), key.to_owned())
}

/// Writes a key with the version bytes of another kind (SLIP-132).
fn with_version(key: &str, version: u32) -> String {
    let mut bytes = base58::decode_check(key).expect("a key");
    bytes[..4].copy_from_slice(&version.to_be_bytes());
    base58::encode_check(&bytes)
}

fn read(text: &str) -> Result<Definition, DefinitionError> {
    Definition::read(text.as_bytes(), AccountFilter::default())
}

fn code(text: &str) -> &'static str {
    read(text).expect_err(text).code()
}

/// Expects that the text is read as the account of this kind.
fn is_read(kind: ScriptKind, text: &str) {
    match read(text) {
        Ok(read) => assert_eq!(read.descriptors, about(kind), "{text}"),
        Err(error) => panic!("{error}: {text}"),
    }
}

/// A descriptor for both branches, without checksum.
fn multipath(kind: ScriptKind) -> String {
    let external = about(kind).external();
    let (text, _) = external.split_once('#').expect("a checksum");
    text.replace("/0/*", "/<0;1>/*")
}

#[test]
fn descriptors_are_found_however_they_are_written() {
    for kind in ScriptKind::ALL {
        let (external, internal) = (about(kind).external(), about(kind).internal());
        let multi = multipath(kind);
        let sum = desc_checksum(&multi).expect("valid characters");
        let with_h = multi.replace('\'', "h");
        let (start, end) = external.split_at(60);
        for text in [
            multi.clone(),
            format!("{multi}#{sum}"),
            format!("{multi}#{sum} # my wallet"),
            with_h.clone(),
            with_h.replace("84h/1h/0h", "84H/1H/0H"),
            multi.replace('\'', "’"),
            multi.replace("<0;1>", "{0,1}"),
            multi.replace("<0;1>/*", "**"),
            multi.replace("/<0;1>/*", ""),
            external.clone(),
            format!("{external}\n{internal}\n"),
            format!("{internal}\r\n{external}\r\n"),
            format!("# Change (old):\n# pkh(...)\rReceive: {external}\rChange: {internal}"),
            format!("\"{external}\",\"{internal}\""),
            format!("{start}\n   {end}"),
            format!("importdescriptors '[{{\"desc\": \"{external}\", \"internal\": false}}]'"),
        ] {
            is_read(kind, &text);
        }
    }
}

#[test]
fn extended_keys_are_read_with_and_without_origin() {
    for (kind, version) in [
        (ScriptKind::Wpkh, 0x045f_1cf6),
        (ScriptKind::ShWpkh, 0x044a_5262),
        (ScriptKind::Pkh, 0x0435_87cf),
        (ScriptKind::Tr, 0x0435_87cf),
    ] {
        let (origin, key) = parts(kind);
        let key = with_version(&key, version);
        is_read(kind, &format!("[{origin}]{key}\n"));
        is_read(kind, &multipath(kind).replace(&parts(kind).1, &key));
        let bare = read(&format!(" {key}/0/* ")).expect("a key is enough");
        let first = |it: &Descriptors| it.address_at(KeychainKind::External, 0);
        if version == 0x0435_87cf {
            assert_eq!(bare.descriptors.kind(), ScriptKind::Wpkh);
            assert!(bare.notes[0].contains("--type"), "{:?}", bare.notes);
        } else {
            assert_eq!(first(&bare.descriptors), first(&about(kind)));
            assert_eq!(bare.notes, [""; 0]);
        }
    }
}

/// Accounts of BIP39's first words on the main network with their first addresses: the examples of SLIP-132 (BIP44, BIP49,
/// BIP84) and of BIP86.
const MAIN_ACCOUNTS: [(ScriptKind, &str, &str, &str); 4] = [
    (
        ScriptKind::Pkh,
        "44h/0h/0h",
        "xpub6BosfCnifzxcFwrSzQiqu2DBVTshkCXacvNsWGYJVVhhawA7d4R5WSWGFNbi8Aw6ZRc1brxMyWMzG3DSSSSoekkudhUd9yLb6qx39T9nMdj",
        "1LqBGSKuX5yYUonjxT5qGfpUsXKYYWeabA",
    ),
    (
        ScriptKind::ShWpkh,
        "49h/0h/0h",
        "ypub6Ww3ibxVfGzLrAH1PNcjyAWenMTbbAosGNB6VvmSEgytSER9azLDWCxoJwW7Ke7icmizBMXrzBx9979FfaHxHcrArf3zbeJJJUZPf663zsP",
        "37VucYSaXLCAsxYyAPfbSi9eh4iEcbShgf",
    ),
    (
        ScriptKind::Wpkh,
        "84h/0h/0h",
        "zpub6rFR7y4Q2AijBEqTUquhVz398htDFrtymD9xYYfG1m4wAcvPhXNfE3EfH1r1ADqtfSdVCToUG868RvUUkgDKf31mGDtKsAYz2oz2AGutZYs",
        "bc1qcr8te4kr609gcawutmrza0j4xv80jy8z306fyu",
    ),
    (
        ScriptKind::Tr,
        "86h/0h/0h",
        "xpub6BgBgsespWvERF3LHQu6CnqdvfEvtMcQjYrcRzx53QJjSxarj2afYWcLteoGVky7D3UKDP9QyrLprQ3VCECoY49yfdDEHGCtMMj92pReUsQ",
        "bc1p5cyxnuxmeuwuvkwfem96lqzszd02n6xdcjrs20cac6yqjjwudpxqkedrcr",
    ),
];

#[test]
fn keys_of_the_main_network_give_the_same_scripts_here() {
    let script = |address: &str| {
        let address = address.parse::<Address<NetworkUnchecked>>();
        address
            .expect("an address")
            .assume_checked()
            .script_pubkey()
    };
    for (kind, path, key, address) in MAIN_ACCOUNTS {
        let (before, behind) = match kind {
            ScriptKind::ShWpkh => ("sh(wpkh(", "))"),
            ScriptKind::Pkh => ("pkh(", ")"),
            ScriptKind::Tr => ("tr(", ")"),
            _ => ("wpkh(", ")"),
        };
        let with_origin = format!("[73c5da0a/{path}]{key}");
        let descriptor = format!("{before}{with_origin}/<0;1>/*{behind}");
        let sum = desc_checksum(&descriptor).expect("valid characters");
        let wasabi =
            json!({"ExtPubKey": key, "MasterFingerprint": "73c5da0a", "AccountKeyPath": path});
        let core =
            json!({"descriptors": [{"desc": format!("{descriptor}#{sum}"), "active": true}]});
        let mut texts = vec![
            with_origin,
            descriptor,
            wasabi.to_string(),
            core.to_string(),
        ];
        if !key.starts_with("xpub") {
            texts.push(key.to_owned());
        }
        for text in texts {
            let read = read(&text).expect(&text);
            assert_eq!(read.descriptors.kind(), kind, "{text}");
            let first = read.descriptors.address_at(KeychainKind::External, 0);
            let first = first.expect("an address");
            assert_eq!(first.script_pubkey(), script(address), "{text}");
            assert!(!address.starts_with(&first.to_string()[..4]), "{first}");
            assert!(read.notes[0].contains("main network"), "{:?}", read.notes);
            assert_eq!(read.notes.len(), 1, "{:?}", read.notes);
        }
    }
    // BIP32's own version says nothing of the addresses.
    let bare = read(MAIN_ACCOUNTS[0].2).expect("a key");
    assert_eq!(bare.descriptors.kind(), ScriptKind::Wpkh);
    assert_eq!(bare.notes.len(), 2, "{:?}", bare.notes);
}

#[test]
fn exports_of_other_programs_are_read() {
    let wpkh = about(ScriptKind::Wpkh);
    let (origin, key) = parts(ScriptKind::Wpkh);
    let (fingerprint, path) = origin.split_once('/').expect("a path");
    let vpub = with_version(&key, 0x045f_1cf6);
    let legacy = parts(ScriptKind::Pkh).1;
    let electrum = json!({
        "keystore": {
            "type": "bip32", "xpub": vpub, "xprv": null, "derivation": format!("m/{path}"),
            "root_fingerprint": fingerprint, "pw_hash_version": 1,
        },
        "wallet_type": "standard", "use_encryption": false, "seed_version": 59,
    });
    let coldcard = json!({
        "chain": "XTN", "xfp": fingerprint.to_uppercase(), "account": 0, "xpub": legacy,
        "bip44": {
            "name": "p2pkh", "xfp": "B7908B26", "deriv": "m/44'/1'/0'", "xpub": legacy,
        },
        "bip84": {
            "name": "p2wpkh", "xfp": "78CF94E5", "deriv": format!("m/{path}"), "xpub": key,
            "_pub": vpub, "first": "tb1q",
        },
        "bip48_2": {"name": "p2wsh", "deriv": "m/48'/1'/0'/2'", "xpub": legacy},
    });
    let number = u32::from_str_radix(fingerprint, 16)
        .expect("hex")
        .swap_bytes();
    for export in [
        json!({"label": "shop", "blockheight": 481_824, "descriptor": wpkh.external(), "devices": []}),
        json!({"data": {"external": wpkh.external(), "internal": wpkh.internal()}, "ok": true}),
        json!([{"desc": wpkh.external(), "active": true}, {"desc": wpkh.internal()}]),
        json!({"ExtPubKey": vpub, "MasterFingerprint": fingerprint, "AccountKeyPath": path}),
        json!({"keystore": {
            "type": "hardware", "hw_type": "coldcard", "ckcc_xfp": number, "ckcc_xpub": legacy,
            "derivation": format!("m/{path}"), "xpub": vpub,
        }, "wallet_type": "standard"}),
        coldcard,
        electrum.clone(),
    ] {
        is_read(ScriptKind::Wpkh, &export.to_string());
        is_read(ScriptKind::Wpkh, &format!("{export:#}\r\n"));
    }
    is_read(
        ScriptKind::Wpkh,
        &format!("{electrum},\n{{\"op\": \"add\", \"path\": \"/labels/x\"}}"),
    );
    is_read(
        ScriptKind::Wpkh,
        &format!(
            "# Coldcard Wallet Summary File\n## For wallet with master key fingerprint: {}\n\n{legacy}\n\nm/{path} => {key}\nm/{path} => {vpub}   ##SLIP-132##\n",
            fingerprint.to_uppercase()
        ),
    );
}

#[test]
fn own_exports_keep_the_birthday() {
    let file = json!(WatchOnly::new(&about(ScriptKind::Tr), 42));
    for text in [
        file.to_string(),
        json!({"schema_version": 1, "ok": true, "data": file}).to_string(),
    ] {
        let read = read(&text).expect("our own file");
        assert_eq!(
            (read.descriptors, read.birthday),
            (about(ScriptKind::Tr), 42)
        );
    }
    let newer = file.to_string().replace("\"version\":1", "\"version\":4");
    assert!(
        read(&newer)
            .expect_err("newer")
            .to_string()
            .ends_with("version 4 (expected at most 3); use the newer program that wrote it")
    );
}

#[test]
fn of_several_accounts_the_wanted_one_is_taken() {
    let all = ScriptKind::ALL
        .map(|kind| about(kind).external())
        .join("\n");
    let read = |kind, account| Definition::read(all.as_bytes(), AccountFilter { kind, account });
    let first = read(None, None).expect("the usual kind");
    assert_eq!(first.descriptors, about(ScriptKind::Wpkh));
    assert!(first.notes[0].contains("--type"), "{:?}", first.notes);
    let taproot = read(Some(ScriptKind::Tr), Some(0)).expect("there is one");
    assert_eq!(taproot.descriptors, about(ScriptKind::Tr));
    let none = read(None, Some(1)).expect_err("there is none");
    assert_eq!(none.code(), "definition-no-account");

    let words = SeedWords::parse(&("abandon ".repeat(11) + "about")).expect("valid words");
    let second = AccountKeys::from_seed(&words.seed()[..], ScriptKind::Wpkh, 1).expect("keys");
    let second = second.descriptors();
    let both = format!("{all}\n{}", second.external());
    assert_eq!(code(&both), "definition-ambiguous");
    let wanted = AccountFilter {
        kind: None,
        account: Some(1),
    };
    let chosen = Definition::read(both.as_bytes(), wanted).expect("named");
    assert_eq!(chosen.descriptors, second);
    let torn = format!(
        "{}\n{}",
        about(ScriptKind::Wpkh).external(),
        second.internal()
    );
    assert_eq!(code(&torn), "descriptor-mismatch");
}

#[test]
fn what_cannot_be_watched_is_refused_with_its_cause() {
    let (_, key) = parts(ScriptKind::Wpkh);
    let multisig = format!("sh(sortedmulti(2,{key}/0/*,{key}/1/*))");
    let private = with_version(&key, 0x0435_8394);
    for (text, wanted) in [
        (String::new(), "definition-unknown"),
        ("hello".to_owned(), "definition-unknown"),
        ("{\"a\": 1}".to_owned(), "definition-unknown"),
        (multisig, "descriptor-kind"),
        (with_version(&key, 0x0257_5483), "descriptor-kind"),
        (with_version(&key, 0x02aa_7ed3), "descriptor-kind"),
        (private.clone(), "descriptor-private-key"),
        (with_version(&key, 0x0488_ade4), "descriptor-private-key"),
        (with_version(&key, 0x04b2_430c), "descriptor-private-key"),
        (format!("wpkh({private}/0/*)"), "descriptor-private-key"),
        ("abandon ".repeat(11) + "about", "definition-keys"),
        ("SYNDWLT\u{1}".to_owned(), "definition-keys"),
        ("QklFMQNj".to_owned(), "definition-closed"),
        (format!("wpkh({key}/0/*"), "descriptor-malformed"),
        (format!("wpkh({key}/5/*)"), "descriptor-key-shape"),
        (format!("wpkh({}/0/*)", &key[..100]), "descriptor-malformed"),
    ] {
        let error = read(&text).expect_err(&text);
        assert_eq!(error.code(), wanted, "{text}");
        assert!(!error.to_string().contains(&private[..8]), "{error}");
    }
    let mistyped = about(ScriptKind::Wpkh)
        .external()
        .replacen("tpubDC8ms", "tpubDC8mz", 1);
    assert!(
        read(&mistyped)
            .expect_err("mistyped")
            .to_string()
            .contains("typing error at character")
    );
}

/// Reads a file that another program wrote; `None`, with a notice, where the files are absent.
fn outside_file(name: &str) -> Option<Vec<u8>> {
    synod_prerequisites::vectors(&format!("inputs/{name}"))
}

#[test]
fn files_that_other_programs_wrote_are_read() {
    let wanted = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
    for name in [
        "core-listdescriptors.json",
        "sparrow-descriptor.txt",
        "two-lines.txt",
        "vpub.txt",
    ] {
        let Some(bytes) = outside_file(name) else {
            continue;
        };
        let read = Definition::read(&bytes, AccountFilter::default()).expect(name);
        let first = read.descriptors.address_at(KeychainKind::External, 0);
        assert_eq!(first.expect("an address").to_string(), wanted, "{name}");
    }
    for (name, wanted) in [
        (
            "words-18.txt",
            "bcrt1q2j0xggsn0ts95vlfshmc3k6qpze78xttjlh75e",
        ),
        ("words-numbered.txt", wanted),
    ] {
        let Some(bytes) = outside_file(name) else {
            continue;
        };
        let words = SeedWords::parse(&decode(&bytes).expect("text")).expect(name);
        let keys = AccountKeys::from_seed(&words.seed()[..], ScriptKind::Wpkh, 0).expect("keys");
        let first = keys.descriptors().address_at(KeychainKind::External, 0);
        assert_eq!(first.expect("an address").to_string(), wanted, "{name}");
    }
    if let Some(bytes) = outside_file("pay-v2.psbt") {
        let psbt = crate::psbt::decode(&bytes).expect("version 2");
        assert!(!psbt.inputs.is_empty() && !psbt.outputs.is_empty());
    }
}
