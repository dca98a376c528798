//! The bytes of ADR 20, the limits, and the rules.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use synod_records::{Access, Change, Condition, LimitError, Outcome, Payload};

/// A payload of a given size, the limit of that size, and the error past it.
type Case<'a> = (&'a dyn Fn(usize) -> Payload, usize, LimitError);

fn put(key: &str, value: &str) -> Change {
    Change {
        key: key.to_owned(),
        value: Some(value.to_owned()),
    }
}

fn batch(conditions: &[(&str, Option<[u8; 32]>)], changes: Vec<Change>) -> Payload {
    let conditions = conditions.iter().map(|&(key, version)| Condition {
        key: key.to_owned(),
        version,
    });
    Payload::Batch {
        store: "s".to_owned(),
        conditions: conditions.collect(),
        changes,
    }
}

fn create(store: &str, writers: Vec<Vec<u8>>) -> Payload {
    let store = store.to_owned();
    Payload::Create { store, writers }
}

fn set_writers() -> Payload {
    Payload::SetWriters {
        store: "s".to_owned(),
        writers: Vec::new(),
    }
}

fn bytes(hex: &str) -> Vec<u8> {
    const_hex::decode(hex.replace(' ', "")).expect("hex")
}

#[test]
fn each_kind_has_the_specified_bytes() {
    let delete = Change {
        key: "d".to_owned(),
        value: None,
    };
    let conditions = [("a", None), ("b", Some([7; 32]))];
    let conditional = format!(
        "6a39 53594e4b01 03 0073 020061 030062{} 00006b020000c3a9 010064",
        "07".repeat(32)
    );
    for (payload, hex) in [
        (Payload::Marker, "6a06 53594e4b01 00"),
        (
            create("ab", vec![vec![0x51, 0x52]]),
            "6a0c 53594e4b01 01 016162 015152",
        ),
        (set_writers(), "6a08 53594e4b01 02 0073"),
        (
            batch(&conditions, vec![put("k", "é"), delete]),
            &conditional,
        ),
    ] {
        assert_eq!(payload.to_script(), Ok(bytes(hex)));
        assert_eq!(Payload::from_script(&bytes(hex)), Some(payload));
    }
}

#[test]
fn what_is_no_valid_payload_of_version_1_is_no_record() {
    for hex in [
        "6a06 53594e4b02 00",
        "6a07 53594e4b01 00 00",
        "6a06 53594e4b01 00 51",
        "6a08 53594e4b01 04 0073",
        "6a08 53594e4b01 01 0053",
        "6a08 53594e4b01 03 0073",
        "6a0b 53594e4b01 03 0073 0100ff",
        "6a0e 53594e4b01 03 0073 010061 010061",
        "6a0e 53594e4b01 03 0073 000061ffffff",
    ] {
        assert_eq!(Payload::from_script(&bytes(hex)), None, "{hex}");
    }
}

#[test]
fn every_limit_is_accepted_and_one_more_is_refused() {
    let text = |length| "x".repeat(length);
    let keys = |count| {
        batch(
            &[],
            (0..count).map(|n: usize| put(&n.to_string(), "")).collect(),
        )
    };
    // Prefix, kind and name take 8 bytes, and each put 6 besides its value.
    let total = |size: usize| {
        batch(
            &[],
            vec![put("a", &text(65_536)), put("b", &text(size - 65_556))],
        )
    };
    let cases: [Case<'_>; 6] = [
        (&|n| create(&text(n), Vec::new()), 64, LimitError::Name),
        (
            &|n| create("s", vec![vec![0; 42]; n]),
            100,
            LimitError::Writers,
        ),
        (
            &|n| batch(&[], vec![put(&text(n), "")]),
            256,
            LimitError::Key(257),
        ),
        (
            &|n| batch(&[], vec![put("k", &text(n))]),
            65_536,
            LimitError::Value(65_537),
        ),
        (&keys, 1000, LimitError::Changes),
        (&total, 90_000, LimitError::Size(90_001)),
    ];
    for (payload, limit, error) in cases {
        let script = payload(limit).to_script().expect("at the limit");
        assert_eq!(Payload::from_script(&script), Some(payload(limit)));
        assert_eq!(payload(limit + 1).to_script(), Err(error));
    }
    assert_eq!(
        batch(&[], vec![put("", "")]).to_script(),
        Err(LimitError::Key(0))
    );
}

#[test]
fn only_owner_and_writers_change_a_store_and_only_if_all_conditions_hold() {
    let (owner, writer, outsider) = (&[1][..], &[2][..], &[3][..]);
    let access = Access {
        owner: owner.to_vec(),
        writers: vec![writer.to_vec()],
    };
    let when = |conditions: &[(&str, Option<[u8; 32]>)]| batch(conditions, vec![put("k", "v")]);
    let holding = [("old", Some([1; 32])), ("new", None)];
    for (payload, author, store, expected) in [
        (create("s", Vec::new()), outsider, None, Outcome::Applied),
        (
            create("s", Vec::new()),
            owner,
            Some(&access),
            Outcome::StoreExists,
        ),
        (set_writers(), owner, Some(&access), Outcome::Applied),
        (set_writers(), writer, Some(&access), Outcome::Unauthorized),
        (when(&[]), owner, None, Outcome::NoStore),
        (when(&[]), owner, Some(&access), Outcome::Applied),
        (when(&holding), writer, Some(&access), Outcome::Applied),
        (
            when(&holding),
            outsider,
            Some(&access),
            Outcome::Unauthorized,
        ),
        (
            when(&[("new", None), ("old", None)]),
            writer,
            Some(&access),
            Outcome::Conflict,
        ),
        (
            when(&[("old", Some([2; 32]))]),
            writer,
            Some(&access),
            Outcome::Conflict,
        ),
        (
            when(&[("new", Some([1; 32]))]),
            writer,
            Some(&access),
            Outcome::Conflict,
        ),
    ] {
        let outcome = payload.outcome(author, store, |key| (key == "old").then_some([1; 32]));
        assert_eq!(outcome, expected, "{payload:?} by {author:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(41), ..ProptestConfig::default() })]

    #[test]
    fn a_batch_reads_back_and_a_damaged_one_is_none_or_valid(
        changes in prop::collection::btree_map("(?s).{1,40}", prop::option::of("(?s).{0,120}"), 1..5),
        version: Option<[u8; 32]>,
        (at, byte) in any::<(prop::sample::Index, u8)>(),
    ) {
        let changes = changes.into_iter().map(|(key, value)| Change { key, value });
        let payload = batch(&[("k", version)], changes.collect());
        let mut script = payload.to_script().expect("within the limits");
        prop_assert_eq!(Payload::from_script(&script), Some(payload));
        prop_assert_eq!(Payload::from_script(&script[..at.index(script.len())]), None);
        *at.get_mut(&mut script) = byte;
        if let Some(read) = Payload::from_script(&script) {
            let again = read.to_script().expect("what is read can be written");
            prop_assert_eq!(Payload::from_script(&again), Some(read));
        }
    }
}
