//! Wallets with several signers as other programs write them.

use bdk_wallet::{
    KeychainKind,
    bitcoin::{
        base58,
        bip32::{Xpriv, Xpub},
        key::Secp256k1,
    },
};
use serde_json::json;

use super::*;
use crate::{descriptors::SignerKey, signers::signer_key};

fn signers(kind: ScriptKind) -> Vec<SignerKey> {
    let seeds = [[1; 32], [2; 32], [3; 32]];
    let keys = seeds.map(|seed| signer_key(&seed, kind, 0));
    keys.into_iter().collect::<Result<_, _>>().expect("keys")
}

fn wallet(kind: ScriptKind) -> Descriptors {
    Descriptors::of_signers(kind, 2, &signers(kind)).expect("descriptors")
}

/// SLIP-132's versions for P2WSH with several signers: of test networks and of the main network.
const VERSIONS: [u32; 2] = [0x0257_5483, 0x02aa_7ed3];

fn with_version(signer: &SignerKey, version: u32) -> String {
    let mut bytes = signer.key().encode();
    bytes[..4].copy_from_slice(&version.to_be_bytes());
    base58::encode_check(&bytes)
}

fn vpub(signer: &SignerKey) -> String {
    with_version(signer, VERSIONS[0])
}

fn read(text: &str) -> Result<Definition, DefinitionError> {
    Definition::read(text.as_bytes(), AccountFilter::default())
}

fn is_read(kind: ScriptKind, text: &str) {
    match read(text) {
        Ok(read) => assert_eq!(read.descriptors, wallet(kind), "{text}"),
        Err(error) => panic!("{error}: {text}"),
    }
}

#[test]
fn descriptors_of_every_program_are_read() {
    for kind in [ScriptKind::Wsh, ScriptKind::Tr] {
        let (external, internal) = (wallet(kind).external(), wallet(kind).internal());
        let multi = wallet(kind).multipath();
        let bare = multi.split('#').next().expect("text").to_owned();
        for text in [
            multi.clone(),
            format!("# Sparrow\r\n{multi}\r\n"),
            bare.replace("<0;1>/*", "**"),
            bare.replace("/<0;1>/*", ""),
            bare.replace("<0;1>", "{0,1}"),
            bare.replace('\'', "h"),
            external.clone(),
            format!("{external}\n{internal}"),
            json!({"label": "us", "blockheight": 1, "descriptor": external, "devices": []})
                .to_string(),
            json!([{"desc": external, "active": true}, {"desc": internal, "active": true}])
                .to_string(),
            json!(WatchOnly::new(&wallet(kind), 7)).to_string(),
        ] {
            is_read(kind, &text);
        }
    }
    for version in VERSIONS {
        let mut text = wallet(ScriptKind::Wsh).external();
        text.truncate(text.find('#').expect("a checksum"));
        for signer in signers(ScriptKind::Wsh) {
            let key = with_version(&signer, version);
            text = text.replace(&signer.key().to_string(), &key);
        }
        is_read(ScriptKind::Wsh, &text);
        let notes = read(&text).expect("read").notes;
        assert_eq!(
            notes.len(),
            usize::from(version == VERSIONS[1]),
            "{notes:?}"
        );
    }
}

#[test]
fn electrum_wallets_and_coldcard_setup_files_are_read() {
    let signers = signers(ScriptKind::Wsh);
    let mut electrum = json!({"wallet_type": "2of3", "use_encryption": false, "seed_version": 59});
    let mut setup = "# Coldcard Multisig setup file\r\n\r\nName: us\r\nPolicy: 2 of 3\r\n\
        Derivation: m/48'/1'/0'/2'\r\nFormat: P2WSH\r\n\r\n"
        .to_owned();
    for (number, signer) in (1..).zip(&signers) {
        let fingerprint = signer.fingerprint().to_string();
        electrum[format!("x{number}/")] = json!({
            "type": "bip32", "xpub": vpub(signer), "xprv": null, "derivation": "m/48h/1h/0h/2h",
            "root_fingerprint": fingerprint,
        });
        setup += &format!("{}: {}\r\n", fingerprint.to_uppercase(), signer.key());
    }
    is_read(ScriptKind::Wsh, &electrum.to_string());
    is_read(ScriptKind::Wsh, &setup);
    let code = |text: &str| read(text).expect_err(text).code();
    assert_eq!(code(&setup.replace("P2WSH", "P2SH")), "descriptor-kind");
    assert_eq!(
        code(&setup.replace("2 of 3", "2 of 4")),
        "descriptor-malformed"
    );
    assert_eq!(
        code(&setup.replace("2 of 3", "4 of 3")),
        "signers-out-of-range"
    );
}

#[test]
fn a_secure_setup_is_held_against_its_first_address() {
    let wallet = wallet(ScriptKind::Wsh);
    let address = |index| wallet.address_at(KeychainKind::External, index);
    let [first, second] = [0, 1].map(|index| address(index).expect("an address").to_string());
    let file = wallet.secure_setup().expect("a first address");
    assert!(file.starts_with("BSMS 1.0\nwsh(sortedmulti(2,[") && file.ends_with(&first));
    is_read(ScriptKind::Wsh, &file);
    let changed = file.replace(&first, &second);
    assert_eq!(read(&changed).expect_err("changed").code(), "first-address");
}

#[test]
fn keys_of_signers_are_read_from_other_programs() {
    let signer = &signers(ScriptKind::Wsh)[0];
    let (master, key) = (signer.fingerprint().to_string(), signer.key().to_string());
    let path = "m/48'/1'/0'/2'";
    for text in [
        signer.to_string(),
        format!("\u{feff} {signer} \r\n"),
        format!("# my key\n{}\n", signer.to_string().replace("h/", "'/").replace("h]", "']")),
        format!("{signer}/<0;1>/*"),
        format!("[{master}/48h/1h/0h/2h]{}", vpub(signer)),
        format!("[{master}/48h/1h/0h/2h]{}", with_version(signer, VERSIONS[1])),
        format!("[{master}/48h/1h/0h/2h]{}", with_version(signer, 0x0488_b21e)),
        format!("BSMS 1.0\n00\n{signer}\nSigner 1\n"),
        json!({"ok": true, "data": {"key": signer.to_string(), "type": "wsh"}}).to_string(),
        json!({"p2wsh_deriv": path, "p2wsh": vpub(signer), "account": "0", "xfp": master.to_uppercase()})
            .to_string(),
        json!({"chain": "XTN", "xfp": master, "xpub": "tpub", "bip48_2": {"deriv": path, "xpub": key, "xfp": "00000000"}})
            .to_string(),
    ] {
        let read = read_signer(text.as_bytes(), ScriptKind::Wsh);
        assert_eq!(read.as_ref().ok(), Some(signer), "{text}: {read:?}");
    }
    let bare = read_signer(key.as_bytes(), ScriptKind::Wsh).expect("a key");
    assert!(!bare.has_origin());
    let code = |text: &str| {
        read_signer(text.as_bytes(), ScriptKind::Wsh)
            .expect_err(text)
            .code()
    };
    assert_eq!(code(""), "definition-unknown");
    assert_eq!(code("hello"), "definition-unknown");
    assert_eq!(code(&format!("{key}\n{key}")), "descriptor-malformed");
    // Letters cannot be put in the place of others: the version is under the checksum.
    assert_eq!(
        code(&key.replacen("tpub", "xpub", 1)),
        "descriptor-malformed"
    );
}

/// The master key of the first signer.
fn master() -> Xpub {
    let key = Xpriv::new_master(crate::NETWORK, &[1; 32]).expect("a key");
    Xpub::from_priv(&Secp256k1::new(), &key)
}

#[test]
fn a_device_gives_the_account_for_the_type_or_nothing() {
    let accounts = [
        (ScriptKind::ShWsh, "bip48_1", "p2sh_p2wsh"),
        (ScriptKind::ShWsh, "bip48_1", "p2wsh_p2sh"),
        (ScriptKind::Wsh, "bip48_2", "p2wsh"),
        (ScriptKind::Tr, "bip48_3", "p2tr"),
    ];
    let (master, xfp) = (master(), master().fingerprint());
    for (exported, object, name) in accounts {
        let signer = &signers(exported)[0];
        let (key, path) = (signer.key(), format!("m/{}", signer.path()));
        for export in [
            json!({"xfp": xfp, "xpub": master, object: {"deriv": path, "xpub": key}}),
            json!({"xfp": xfp, name: key, format!("{name}_deriv"): path}),
        ] {
            for (wanted, ..) in accounts {
                let read = read_signer(export.to_string().as_bytes(), wanted);
                let expected = (wanted == exported).then_some(signer);
                assert_eq!(
                    read.as_ref().map_err(DefinitionError::code),
                    expected.ok_or("definition-no-account"),
                    "{wanted} of {export}"
                );
            }
        }
    }
}

#[test]
fn a_signers_key_without_a_type_is_taken_only_if_it_is_alone_and_derived() {
    let (wsh, tr) = (&signers(ScriptKind::Wsh)[0], &signers(ScriptKind::Tr)[0]);
    let read = |export: Value| {
        read_signer(export.to_string().as_bytes(), ScriptKind::Wsh).map_err(|it| it.code())
    };
    let alone = json!({
        "masterFingerprint": wsh.fingerprint(), "path": wsh.path(), "xpub": wsh.key(), "_pub": vpub(wsh),
    });
    assert_eq!(read(alone).as_ref(), Ok(wsh));
    for export in [
        json!({"xfp": wsh.fingerprint(), "xpub": master()}),
        json!({"ExtPubKey": wsh.key(), "TaprootExtPubKey": tr.key()}),
        json!({"xpub": wsh.key(), "accounts": [{"xpub": tr.key()}]}),
    ] {
        assert_eq!(read(export), Err("definition-no-account"));
    }
}

#[test]
fn the_master_key_beside_multisig_accounts_is_no_watch_only_wallet() {
    let (master, xfp) = (master(), master().fingerprint());
    let signer = &signers(ScriptKind::Wsh)[0];
    let (key, path) = (signer.key(), format!("m/{}", signer.path()));
    for text in [
        json!({"xfp": xfp, "xpub": master, "bip48_2": {"deriv": path, "xpub": key}}).to_string(),
        format!("# master key fingerprint: {xfp}\n{master}\n{path} => {key}\n"),
    ] {
        assert_eq!(code(&text), "descriptor-kind");
    }
    let alone = json!({"xfp": xfp, "account": 0, "xpub": master}).to_string();
    assert!(Definition::read(alone.as_bytes(), AccountFilter::default()).is_err());
    let beside = json!({"xpub": master, "wallet": wallet(ScriptKind::Wsh).multipath()});
    is_read(ScriptKind::Wsh, &beside.to_string());
}

#[test]
fn no_format_gives_another_account_than_the_wanted_one() {
    let single = AccountKeys::from_seed(&[1; 32], ScriptKind::Wpkh, 1).expect("keys");
    let single = single.descriptors();
    let key = single.signers()[0].key();
    let shared = |account| {
        let keys = [[1; 32], [2; 32]].map(|seed| signer_key(&seed, ScriptKind::Wsh, account));
        Descriptors::of_signers(ScriptKind::Wsh, 2, &keys.map(|it| it.expect("a key")))
            .expect("two")
    };
    let read = |text: &str, account| {
        let wanted = AccountFilter {
            kind: None,
            account: Some(account),
        };
        let read = Definition::read(text.as_bytes(), wanted);
        read.map(|it| it.descriptors).map_err(|it| it.code())
    };
    for (text, account) in [
        (single.multipath(), 1),
        (key.to_string(), 1),
        (format!("wpkh({key}/<0;1>/*)"), 1),
        (json!({"xpub": key, "path": "m/84h/1h/1h"}).to_string(), 1),
        (
            json!({"wallet_type": "standard", "keystore": {"xpub": key}}).to_string(),
            1,
        ),
        (json!(WatchOnly::new(&single, 0)).to_string(), 1),
        (json!(WatchOnly::new(&shared(1), 0)).to_string(), 1),
        (shared(1).multipath(), 1),
        (shared(1).secure_setup().expect("a record"), 1),
        (master().to_string(), 0),
    ] {
        for wanted in 0..3 {
            let refusal = (wanted != account).then_some("definition-no-account");
            assert_eq!(read(&text, wanted).err(), refusal, "{wanted} of {text}");
        }
    }
    let both = format!("{}\n{}", shared(0).multipath(), shared(1).multipath());
    assert_eq!(read(&both, 1), Ok(shared(1)));
}
