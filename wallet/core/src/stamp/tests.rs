use bdk_wallet::bitcoin::{
    Amount, TxIn, TxOut, absolute::LockTime, hex::FromHex as _, merkle_tree, transaction::Version,
};
use opentimestamps::DetachedTimestampFile;
use proptest::{prelude::*, test_runner::RngSeed};

use super::*;

// The receipt of the second of the files "a" and "b", as python-opentimestamps serializes it.
const HEAD: &str = concat!(
    "004f70656e54696d657374616d7073000050726f6f6600bf89e2e884e89294 01",
    "08 3e23e8160039594a33894f6564e1b1348bbd7a0088d42c4acb73eeaed59c009d",
);
const PATH: &str = concat!(
    "f0 10 02020202020202020202020202020202 08",
    "f1 20 23cb2005f5d3e28a2c1cfad844c507d55d3738fcf2b8302d2c0bdd791a6042c4 08",
);
const LOCATOR: &str = concat!(
    "00 53796e6f64547831 44",
    "1111111111111111111111111111111111111111111111111111111111111111 01000000",
    "2222222222222222222222222222222222222222222222222222222222222222",
);
const BLOCK_PATH: &str = concat!(
    "f1 3a 02000000 01 1111111111111111111111111111111111111111111111111111111111111111 01000000 00 ffffffff",
    "01 0000000000000000 22 6a20",
    "f0 04 00000000 08 08",
    "f1 20 3333333333333333333333333333333333333333333333333333333333333333 08 08",
);
const BLOCK: &str = "00 0588960d73d71901 02 ac02";
const COMPLETE: [&str; 6] = [HEAD, PATH, "ff", LOCATOR, BLOCK_PATH, BLOCK];

fn bytes(parts: &[&str]) -> Vec<u8> {
    Vec::from_hex(&parts.concat().replace(' ', "")).expect("hex")
}

fn locator() -> Locator {
    Locator {
        input: OutPoint::new(Txid::from_byte_array([0x11; 32]), 1),
        chain_id: Some([0x22; 32]),
    }
}

fn pending() -> Receipt {
    let files = [(b"a", 1), (b"b", 2)].map(|(file, nonce)| (sha256::Hash::hash(file), [nonce; 16]));
    let batch = Batch::with_nonces(files.to_vec()).expect("two files");
    batch.receipt(1, locator())
}

fn publishing(stamp: Stamp) -> Transaction {
    Transaction {
        version: Version::TWO,
        lock_time: LockTime::ZERO,
        input: vec![TxIn {
            previous_output: stamp.locator.input,
            witness: Witness::from_slice(&[[9; 64]]),
            ..TxIn::default()
        }],
        output: vec![TxOut {
            value: Amount::ZERO,
            script_pubkey: ScriptBuf::new_op_return(stamp.root.to_byte_array()),
        }],
    }
}

#[test]
fn receipts_have_the_golden_bytes() {
    let (pending, sibling) = (pending(), Txid::from_byte_array([0x33; 32]));
    assert_eq!(pending.encode(), bytes(&[HEAD, PATH, LOCATOR]));
    assert_eq!(Receipt::decode(&pending.encode()).as_ref(), Ok(&pending));

    let transaction = publishing(pending.stamp());
    let proof = pending
        .stamp()
        .prove(&transaction, (1, &[sibling]), 300)
        .expect("published");
    let complete = pending.complete(&proof).expect("fits");
    assert_eq!(complete.encode(), bytes(&COMPLETE));
    assert_eq!(Receipt::decode(&bytes(&COMPLETE)), Ok(complete));
    let txid = transaction.compute_txid();
    let root = merkle_tree::calculate_root([sibling, txid].into_iter()).expect("two");
    assert_eq!(
        (proof.txid, &proof.merkle_root[..]),
        (Some(txid), &root[..])
    );
}

#[test]
fn every_receipt_leads_to_the_root_and_shows_no_other_hash() {
    for count in [1, 2, 3, 5, 6, 7, 8, 9, 33] {
        let digests: Vec<_> = (0..count).map(|it| sha256::Hash::hash(&[it])).collect();
        let batch = Batch::new(&digests).expect("files");
        assert_ne!(batch.root(), Batch::new(&digests).expect("files").root());
        for (position, digest) in digests.iter().enumerate() {
            let encoded = batch.receipt(position, locator()).encode();
            let read = Receipt::decode(&encoded).expect("valid");
            assert_eq!((read.digest(), read.stamp().root), (*digest, batch.root()));
            let is_shown = |it: &&sha256::Hash| encoded.windows(32).any(|bytes| bytes == &it[..]);
            assert_eq!(
                digests.iter().filter(is_shown).collect::<Vec<_>>(),
                [digest]
            );
        }
    }
    assert_eq!(Batch::new(&[]).err(), Some(StampError::Empty));
}

#[test]
fn a_receipt_holds_a_transaction_of_at_most_4096_bytes_that_publishes_its_root() {
    let pending = pending();
    let complete = |size: usize| {
        let mut transaction = publishing(pending.stamp());
        let padding = size - transaction.base_size() - 2;
        transaction.input[0].script_sig = ScriptBuf::from_bytes(vec![0; padding]);
        assert_eq!(transaction.base_size(), size);
        pending.complete(&pending.stamp().prove(&transaction, (0, &[]), 1)?)
    };
    let largest = complete(4096).expect("fits");
    assert_eq!(Receipt::decode(&largest.encode()), Ok(largest));
    assert_eq!(complete(4097), Err(StampError::TooLarge));

    let other = Stamp {
        root: sha256::Hash::all_zeros(),
        locator: locator(),
    };
    let proof = pending.stamp().prove(&publishing(other), (0, &[]), 1);
    assert_eq!(proof, Err(StampError::NotCommitted));
    let proof = other
        .prove(&publishing(other), (0, &[]), 1)
        .expect("published");
    assert_eq!(pending.complete(&proof), Err(StampError::NotCommitted));
}

#[test]
fn receipts_that_would_exhaust_the_library_are_refused() {
    let decode = |body: &[&str]| Receipt::decode(&bytes(&[HEAD, &body.concat()])).map(drop);
    let is_unsupported = |body: &[&str]| matches!(decode(body), Err(StampError::Unsupported(_)));
    assert!(is_unsupported(&[&"f3".repeat(200), LOCATOR]), "hexlify");
    assert!(is_unsupported(&["02", LOCATOR]), "SHA-1");
    assert!(is_unsupported(&[&"ff".repeat(5000)]), "nested forks");
    assert!(
        is_unsupported(&["00 0102030405060708 ffffffffffffffff3f"]),
        "an attestation of 2^62 bytes"
    );
    assert!(
        is_unsupported(&["00 83dfe30d2ef90c8e 02 01 61"]),
        "a calendar server"
    );
    let overflow = Err(StampError::Malformed("a number exceeds 32 bits"));
    assert_eq!(decode(&["f0", &"ff".repeat(20), "01"]), overflow);
    assert_eq!(
        decode(&["ff", LOCATOR, "00 0588960d73d71901 05 8080808010"]),
        overflow
    );
    assert_eq!(
        decode(&["ff", LOCATOR, "00 0588960d73d71901 05 ffffffff0f"]),
        Ok(())
    );
    assert_eq!(
        decode(&["00 53796e6f64547831 ffffffff0f"]),
        Err(StampError::TooLarge)
    );
    assert_eq!(decode(&[&"08".repeat(MAX_OPERATIONS), LOCATOR]), Ok(()));
    assert_eq!(
        decode(&[&"08".repeat(MAX_OPERATIONS + 1), LOCATOR]),
        Err(StampError::TooLarge)
    );
    let grow = format!("f0 8010 {}", "00".repeat(2048));
    assert_eq!(
        decode(&[&grow, &grow, "08", LOCATOR]),
        Err(StampError::TooLarge)
    );
    assert!(decode(&[LOCATOR, "00"]).is_err(), "trailing bytes");
    let complete = bytes(&COMPLETE);
    assert!((0..complete.len()).all(|end| Receipt::decode(&complete[..end]).is_err()));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 4000, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_damaged_receipt_is_refused_or_is_what_the_library_reads_too(
        edits in prop::collection::vec((
            any::<prop::sample::Index>(),
            0..3_usize,
            prop::collection::vec(prop_oneof![any::<u8>(), prop::sample::select(&[0, 8, 0x80, 0xf0, 0xf1, 0xf3, 0xff][..])], 0..3),
        ), 1..4),
    ) {
        let mut damaged = bytes(&COMPLETE);
        for (at, removed, inserted) in edits {
            let at = at.index(damaged.len());
            damaged.splice(at..damaged.len().min(at + removed), inserted);
        }
        let Ok(receipt) = Receipt::decode(&damaged) else { return Ok(()) };
        prop_assert_eq!(Receipt::decode(&receipt.encode()), Ok(receipt.clone()));
        let read = DetachedTimestampFile::from_reader(damaged.as_slice()).expect("valid");
        prop_assert_eq!(&read.timestamp.start_digest[..], &receipt.digest()[..]);
        let mut last = &read.timestamp.first_step;
        while let Some(next) = last.next.last() {
            last = next;
        }
        let root = receipt.stamp().root;
        prop_assert_eq!(&last.output[..], receipt.block().map_or(&root[..], |it| &it.merkle_root[..]));
    }
}
