use std::{collections::BTreeSet, fs, os::unix::fs::PermissionsExt};

use bdk_wallet::bitcoin::{
    OutPoint, Txid,
    hashes::Hash as _,
    hex::{DisplayHex, FromHex},
};

use super::*;

const ABOUT: &str =
    "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

/// Parameters that take no time; nothing but these tests accepts them.
pub(super) fn weak_kdf() -> KdfParams {
    let params = r#"{"algorithm":"argon2id","memory_kib":8,"passes":1,"lanes":1}"#;
    serde_json::from_str(params).expect("parameters")
}

fn new_keystore() -> NewKeystore {
    NewKeystore {
        words: SeedWords::parse(ABOUT).expect("valid words"),
        kind: ScriptKind::Wpkh,
        account: 0,
        birthday: 7,
        kdf: weak_kdf(),
    }
}

fn created() -> (tempfile::TempDir, PathBuf) {
    let directory = tempfile::tempdir().expect("temporary directory");
    let path = directory.path().join("vault.wallet");
    Keystore::create(&path, &new_keystore(), "right").expect("created");
    (directory, path)
}

fn code(path: &Path, password: &str) -> Result<(), &'static str> {
    Keystore::open(path, password)
        .map(|_| ())
        .map_err(|e| e.code())
}

#[test]
fn a_keystore_for_tests_opens_with_the_key_that_its_passphrase_derives() {
    let directory = tempfile::tempdir().expect("temporary directory");
    let path = directory.path().join("vault.wallet");
    Keystore::create_for_tests(&path, &new_keystore()).expect("created");
    let keystore = Keystore::open(&path, TEST_PASSPHRASE).expect("opens");
    assert_eq!(keystore.payload().words(), ABOUT);
    assert_eq!(keystore.header().kdf, KdfParams::default());
}

#[test]
fn a_keystore_opens_with_its_password_only() {
    let (_directory, path) = created();
    let keystore = Keystore::open(&path, "right").expect("opens");
    assert_eq!(keystore.payload().words(), ABOUT);
    assert_eq!(keystore.header().birthday, 7);
    drop(keystore);
    assert_eq!(code(&path, "wrong"), Err("bad-password"));
    assert_eq!(code(&path, ""), Err("bad-password"));
}

#[test]
fn a_keystore_is_opened_again_as_it_is_now_until_its_password_changes() {
    let (_directory, path) = created();
    let mut keystore = Keystore::open(&path, "right").expect("opens");
    let key = keystore.reopening_key();
    let payload = keystore.payload_mut();
    payload.set_label("till", "written later").expect("room");
    keystore.save().expect("saved");
    drop(keystore);
    let mut again = Keystore::reopen(&path, &key).expect("opens");
    assert_eq!(again.payload().labels()["till"], "written later");
    let kdf = weak_kdf();
    again.change_password("new", kdf).expect("changed");
    drop(again);
    let refused = Keystore::reopen(&path, &key).map(|_| ());
    assert!(matches!(refused, Err(KeystoreError::BadPassword)));
}

#[test]
fn every_changed_byte_is_noticed() {
    let (_directory, path) = created();
    let bytes = fs::read(&path).expect("file");
    for at in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[at] ^= 1;
        fs::write(&path, &changed).expect("write");
        let error = code(&path, "right").expect_err("changed byte accepted");
        // Each refusal is one of the file's own, never a panic nor a half-open wallet.
        let known = [
            "bad-password",
            "keystore-malformed",
            "keystore-version",
            "keystore-kdf-out-of-range",
            "wrong-network",
            "descriptor-malformed",
            "descriptor-key-shape",
            "descriptor-mismatch",
            "descriptor-kind",
        ];
        assert!(known.contains(&error), "byte {at}: {error}");
    }
}

#[test]
fn every_shorter_file_is_refused() {
    let (_directory, path) = created();
    let bytes = fs::read(&path).expect("file");
    for length in 0..bytes.len() {
        fs::write(&path, &bytes[..length]).expect("write");
        assert!(code(&path, "right").is_err(), "length {length}");
    }
    fs::write(&path, [bytes.as_slice(), &[0]].concat()).expect("write");
    assert_eq!(code(&path, "right"), Err("bad-password"));
}

#[test]
fn demands_for_huge_memory_are_refused_before_it_is_allocated() {
    let (_directory, path) = created();
    let text = fs::read(&path).expect("file");
    let needle = b"\"memory_kib\":8";
    let at = text
        .windows(needle.len())
        .position(|w| w == needle)
        .expect("parameter");
    let mut changed = text[..at].to_vec();
    changed.extend_from_slice(b"\"memory_kib\":4294967295");
    changed.extend_from_slice(&text[at + needle.len()..]);
    let length = u32::from_le_bytes(changed[8..12].try_into().expect("four")) + 9;
    changed[8..12].copy_from_slice(&length.to_le_bytes());
    fs::write(&path, changed).expect("write");
    assert_eq!(code(&path, "right"), Err("keystore-kdf-out-of-range"));
}

/// The first address of a new file, after it was opened again.
fn kept(words: SeedWords) -> String {
    let directory = tempfile::tempdir().expect("temporary directory");
    let path = directory.path().join("vault.wallet");
    let expected = words.as_str().to_owned();
    let new = NewKeystore {
        words,
        ..new_keystore()
    };
    drop(Keystore::create(&path, &new, "right").expect("created"));
    let keystore = Keystore::open(&path, "right").expect("opens");
    assert_eq!(keystore.payload().words(), expected);
    let descriptors = keystore.keys().expect("keys").descriptors();
    let first = descriptors.address_at(bdk_wallet::KeychainKind::External, 0);
    first.expect("an address").to_string()
}

#[test]
fn words_of_every_length_and_language_and_their_passphrase_are_kept() {
    let words = |text: &str| SeedWords::parse(text).expect("valid words");
    let first = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
    assert_eq!(kept(words(ABOUT)), first);
    assert_eq!(kept(words(ABOUT).with_passphrase("")), first);
    assert_ne!(kept(words(ABOUT).with_passphrase("TREZOR")), first);
    for other in [
        "abandon ".repeat(23) + "art",
        "abandon ".repeat(17) + "agent",
        "a\u{301}baco ".repeat(11) + "abierto",
    ] {
        assert_ne!(kept(words(&other)), first);
    }
}

#[test]
fn a_file_of_a_newer_program_is_refused_with_the_way_out() {
    let (_directory, path) = created();
    let mut bytes = fs::read(&path).expect("file");
    bytes[7] = VERSION + 1;
    fs::write(&path, bytes).expect("write");
    let error = Keystore::open(&path, "right").expect_err("newer");
    assert_eq!(
        error.to_string(),
        "unsupported keystore version 4 (expected at most 3); use the newer program that wrote it"
    );
}

#[test]
fn a_byte_order_mark_is_no_part_of_the_password() {
    let directory = tempfile::tempdir().expect("temporary directory");
    let path = directory.path().join("vault.wallet");
    drop(Keystore::create(&path, &new_keystore(), "\u{feff}right").expect("created"));
    assert_eq!(code(&path, "right"), Ok(()));
    assert_eq!(code(&path, "\u{feff}right"), Ok(()));
    // A file that an earlier program sealed with the mark.
    let bytes = fs::read(&path).expect("file");
    let sealed = format::parse(&bytes).expect("readable");
    let key = |password| sealed.header.derive_key(password).expect("a key");
    let payload = format::open(&sealed, &key("right")).expect("opens");
    let earlier = format::seal(&sealed.header, &key("\u{feff}right"), &payload).expect("sealed");
    fs::write(&path, earlier).expect("write");
    assert_eq!(code(&path, "\u{feff}right"), Ok(()));
    assert_eq!(code(&path, "right"), Ok(()));
    assert_eq!(code(&path, "wrong"), Err("bad-password"));
}

#[test]
fn saved_changes_are_read_back() {
    let (_directory, path) = created();
    let mut keystore = Keystore::open(&path, "right").expect("opens");
    keystore.payload_mut().raise_revealed(Revealed {
        external: 3,
        internal: 1,
    });
    keystore
        .payload_mut()
        .set_label("bcrt1qx", "rent")
        .expect("label");
    keystore.save().expect("saved");
    let before = keystore.payload().clone();
    drop(keystore);
    let mut keystore = Keystore::open(&path, "right").expect("opens");
    assert_eq!(keystore.payload(), &before);
    keystore.payload_mut().raise_revealed(Revealed {
        external: 1,
        internal: 2,
    });
    assert_eq!(
        keystore.payload().revealed(),
        Revealed {
            external: 3,
            internal: 2
        },
        "numbers never fall"
    );
}

#[test]
fn a_changed_password_replaces_the_old_one() {
    let (_directory, path) = created();
    let mut keystore = Keystore::open(&path, "right").expect("opens");
    keystore
        .change_password("new", weak_kdf())
        .expect("changed");
    drop(keystore);
    assert_eq!(code(&path, "right"), Err("bad-password"));
    assert_eq!(code(&path, "new"), Ok(()));
}

#[test]
fn files_are_private_and_never_replaced_by_create() {
    let (directory, path) = created();
    let mode = fs::metadata(&path).expect("file").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let again = Keystore::create(&path, &new_keystore(), "other")
        .map(|_| ())
        .map_err(|e| e.code());
    assert_eq!(again, Err("wallet-exists"));
    assert_eq!(code(&path, "right"), Ok(()));
    let names = fs::read_dir(directory.path())
        .expect("directory")
        .map(|entry| entry.expect("entry").file_name());
    let leftovers = names
        .filter(|name| name.to_string_lossy().ends_with(".tmp"))
        .count();
    assert_eq!(leftovers, 0);
}

#[test]
fn files_that_others_can_read_and_links_are_refused() {
    let (directory, path) = created();
    let link = directory.path().join("link.wallet");
    std::os::unix::fs::symlink(&path, &link).expect("link");
    assert_eq!(code(&link, "right"), Err("keystore-not-regular"));
    assert_eq!(code(directory.path(), "right"), Err("keystore-not-regular"));
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).expect("mode");
    assert_eq!(code(&path, "right"), Err("keystore-permissions"));
    assert_eq!(
        code(&directory.path().join("none.wallet"), "right"),
        Err("wallet-not-found")
    );
}

#[test]
fn weak_parameters_and_empty_passwords_are_refused_at_creation() {
    let directory = tempfile::tempdir().expect("temporary directory");
    let path = directory.path().join("a.wallet");
    let weak = KdfParams::new(32 * 1024, 3, 1).map_err(|e| KeystoreError::from(e).code());
    assert_eq!(weak.map(|_| ()), Err("keystore-kdf-out-of-range"));
    let empty = Keystore::create(&path, &new_keystore(), "")
        .map(|_| ())
        .map_err(|e| e.code());
    assert_eq!(empty, Err("empty-password"));
    assert!(!path.exists());
}

#[test]
fn records_and_labels_end_at_their_limits() {
    let mut payload = Payload::new(
        &SeedWords::parse(ABOUT).expect("words"),
        ScriptKind::Wpkh,
        0,
    );
    for n in 0..=MAX_SIGNED_RECORDS as u64 {
        let txid = format!("{n:064x}").parse().expect("txid");
        payload.remember_signed(SignedRecord {
            txid,
            inputs: Vec::new(),
            payments: Vec::new(),
            references: BTreeSet::new(),
            terms: None,
        });
    }
    assert_eq!(payload.signed().len(), MAX_SIGNED_RECORDS);
    assert_eq!(payload.signed()[0].txid.to_string(), format!("{:064x}", 1));
    assert!(payload.set_label("a", &"é".repeat(255)).is_ok());
    assert!(payload.set_label("a", &"x".repeat(256)).is_err());
    payload.set_label("a", "").expect("removed");
    assert!(payload.labels().is_empty());
    for n in 0..MAX_LABELS {
        payload
            .set_label(&n.to_string(), "x")
            .expect("within the limit");
    }
    assert_eq!(
        payload.set_label("one more", "x").map_err(|e| e.code()),
        Err("keystore-full")
    );
    assert!(
        payload.set_label("0", "y").is_ok(),
        "a known one can still be changed"
    );
}

/// Version 2, frozen as version 1 is below.
#[test]
fn version_two_files_stay_readable_and_byte_for_byte_the_same() {
    let golden = Vec::<u8>::from_hex(include_str!("../../tests/golden/keystore-v2.hex").trim())
        .expect("hex");
    let sealed = format::parse(&golden).expect("readable");
    let key = sealed.header.derive_key("right").expect("key");
    let payload = format::open(&sealed, &key).expect("opens");
    assert_eq!(payload.words().split(' ').count(), 18);
    assert_eq!(payload.seed_words().expect("words").passphrase(), "TREZOR");
    let again =
        format::seal_with_nonce(2, &sealed.header, &key, &payload, [0x24; 24]).expect("sealed");
    assert_eq!(again.to_lower_hex_string(), golden.to_lower_hex_string());
}

/// The format, frozen: a file that an earlier version wrote opens, and the same content under the
/// same salt and nonce gives the same bytes.
#[test]
fn version_one_files_stay_readable_and_byte_for_byte_the_same() {
    let golden = Vec::<u8>::from_hex(include_str!("../../tests/golden/keystore-v1.hex").trim())
        .expect("hex");
    let sealed = format::parse(&golden).expect("readable");
    let key = sealed
        .header
        .derive_key("correct horse battery staple")
        .expect("key");
    let payload = format::open(&sealed, &key).expect("opens");
    assert_eq!(payload.words(), ABOUT);
    assert_eq!(
        payload.revealed(),
        Revealed {
            external: 2,
            internal: 1
        }
    );
    assert_eq!(payload.signed().len(), 1);
    let again =
        format::seal_with_nonce(1, &sealed.header, &key, &payload, [0x24; 24]).expect("sealed");
    assert_eq!(again.to_lower_hex_string(), golden.to_lower_hex_string());
}

fn coin(number: u8) -> OutPoint {
    OutPoint::new(Txid::from_byte_array([number; 32]), 0)
}

/// Any descriptors serve as those of a shared wallet here.
fn other_wallet(account: u32) -> Descriptors {
    let keys = AccountKeys::from_seed(&[7; 64], ScriptKind::Wpkh, account).expect("keys");
    keys.descriptors()
}

#[test]
fn the_marks_of_earlier_versions_become_fields_and_opening_writes_nothing() {
    let (_directory, path) = created();
    let mark = |text: String, vout| OutPoint::new(Txid::hash(text.as_bytes()), vout);
    let [first, second] = [0, 1].map(other_wallet);
    let counts = |wallet: &Descriptors, external, internal| {
        vec![
            mark(format!("revealed {}", wallet.external()), external),
            mark(format!("revealed {}", wallet.internal()), internal),
        ]
    };
    let marks = [
        vec![mark("51 INV-1".to_owned(), u32::MAX)],
        counts(&first, 5, 900),
        counts(&second, 1, 2),
        counts(&first, 6, 800),
    ];
    let mut old = Keystore::open(&path, "right").expect("opens");
    for (number, marks) in (0..).zip(marks) {
        old.payload.remember_signed(SignedRecord {
            txid: coin(100 + number).txid,
            inputs: [vec![coin(number)], marks].concat(),
            payments: vec![("51".to_owned(), 1)],
            references: BTreeSet::new(),
            terms: None,
        });
    }
    let stored = format::seal_with_nonce(1, &old.header, &old.key, &old.payload, [1; 24]);
    let stored = stored.expect("sealed");
    fs::write(&path, &stored).expect("write");
    drop(old);

    let revealed = |external, internal| Revealed { external, internal };
    for wallet in [&first, &second] {
        let before = fs::read(&path).expect("file");
        let mut keystore = Keystore::open(&path, "right").expect("opens");
        assert_eq!(fs::read(&path).expect("file"), before);
        let payload = keystore.payload_mut();
        payload.raise_shared_revealed(wallet, revealed(3, 0));
        keystore.save().expect("saved");
    }
    let payload = Keystore::open(&path, "right").expect("opens").payload;
    assert_eq!(payload.shared_revealed(&first), revealed(6, 900));
    assert_eq!(payload.shared_revealed(&second), revealed(3, 2));
    assert_eq!(payload.shared_revealed(&other_wallet(2)), revealed(0, 0));
    assert_eq!(payload.revealed(), revealed(0, 0));
    let inputs = Vec::from_iter(payload.signed().iter().map(|it| it.inputs.clone()));
    assert_eq!(inputs, [0, 1, 2, 3].map(|number| vec![coin(number)]));
    assert_eq!(
        payload.signed()[0].references,
        BTreeSet::from([SignedRecord::reference_hash("51", "INV-1")])
    );
}

#[test]
fn a_keystore_that_has_signed_any_number_of_payments_still_opens() {
    let (_directory, path) = created();
    let mut keystore = Keystore::open(&path, "right").expect("opens");
    for number in 0..70 {
        keystore.payload_mut().remember_signed(SignedRecord {
            txid: coin(number).txid,
            inputs: vec![coin(number)],
            payments: vec![("51".repeat(5_000), 1); 100],
            references: BTreeSet::new(),
            terms: None,
        });
    }
    keystore.save().expect("saved");
    drop(keystore);
    let payload = Keystore::open(&path, "right").expect("opens").payload;
    // Sixteen records of a million bytes fit into 16 MiB.
    let kept = payload.signed().iter().map(|it| it.txid);
    assert!(kept.eq((54..70).map(|number| coin(number).txid)));
}

/// The container is that of the earlier versions, so the text of the payload freezes version 3.
#[test]
fn the_payload_of_version_three_stays_the_same() {
    let hash = |digit: &str| digit.repeat(64);
    let text = format!(
        r#"{{"words":"{ABOUT}","kind":"wpkh","account":0,"revealed":{{"external":2,"internal":1}},"shared_revealed":{{"{}":{{"external":4,"internal":3}}}},"labels":{{}},"signed":[{{"txid":"{}","inputs":["{}:0"],"payments":[["51",9]],"references":["{}"],"terms":{{"fee_sat":5,"lock_time":6,"inputs":"{}","outputs":"{}","lone_output":"{}","replaces":"{}"}}}}]}}"#,
        hash("1"),
        hash("2"),
        hash("3"),
        hash("4"),
        hash("5"),
        hash("6"),
        hash("7"),
        hash("8"),
    );
    let payload: Payload = serde_json::from_str(&text).expect("readable");
    assert_eq!(serde_json::to_string(&payload).expect("JSON"), text);
    let (_directory, path) = created();
    assert_eq!(fs::read(path).expect("file")[7], 3);
}
