use bdk_wallet::bitcoin::{Address, Amount, FeeRate};

use super::*;
use crate::{
    NETWORK,
    keys::ScriptKind,
    psbt::{self, Context, Role},
    references::{References, by_address, is_data},
    text::displayable,
    wallet::{
        Funding, Recipient, Replacement,
        tests::{foreign_address, funded},
    },
};

const COIN_SAT: u64 = 100_000;

/// Pays 2 sat/vB to numbered payees. An empty reference is none.
fn payment(recipients: &[(u8, Option<u64>, &str)]) -> Payment {
    let recipients = recipients.iter().map(|(payee, sat, reference)| Recipient {
        address: foreign_address(*payee),
        amount: sat.map(Amount::from_sat),
        reference: reference.parse().ok(),
    });
    Payment {
        recipients: recipients.collect(),
        fee_rate: FeeRate::from_sat_per_vb_u32(2),
        reserved: Vec::new(),
        funding: Funding::default(),
    }
}

fn requested(payment: &Payment) -> References {
    let recipients = payment.recipients.iter();
    recipients
        .filter_map(|it| Some((it.address.to_string(), it.reference.clone()?)))
        .collect()
}

fn wallet() -> Wallet {
    funded(ScriptKind::Wpkh, &[COIN_SAT])
}

fn unsigned(wallet: &Wallet, payment: &Payment) -> Transaction {
    wallet.build_payment(payment).expect("funds").unsigned_tx
}

fn replacement(transaction: &Transaction, sat_vb: u32) -> Replacement {
    let rate = FeeRate::from_sat_per_vb_u32(sat_vb);
    Replacement {
        fee_from_amount: true,
        ..Replacement::new(transaction.compute_txid(), rate)
    }
}

#[test]
fn references_stay_through_a_retry_and_a_bump_but_not_a_cancellation() {
    let several = [
        (7, Some(20_000), "A"),
        (8, Some(20_000), "B"),
        (9, Some(9000), ""),
    ];
    let shapes = [
        &several[..],
        &several[..1],
        &[(7, Some(COIN_SAT - 300), "A")],
        &[(7, None, "A")],
    ];
    for (shape, fee_from_amount) in shapes.iter().flat_map(|it| [(it, false), (it, true)]) {
        let (mut wallet, mut payment) = (wallet(), payment(shape));
        payment.funding.fee_from_amount = fee_from_amount;
        let (first, wanted) = (unsigned(&wallet, &payment), requested(&payment));
        let retry = wallet.build_retry(&payment, &first).expect("a retry");
        wallet.apply_unconfirmed(first.clone(), 1);
        let raised = replacement(&first, 10);
        let bump = wallet.build_bump(&raised).expect("a bump").unsigned_tx;
        for attempt in [&first, &retry.unsigned_tx, &bump] {
            assert_eq!(by_address(attempt), wanted, "{shape:?}");
            assert_eq!(wallet.recipients(attempt, None).1.len(), shape.len());
        }
        let cancellation = wallet.build_cancel(&raised).expect("a cancellation");
        assert!(!cancellation.unsigned_tx.output.iter().any(is_data));
        wallet.apply_unconfirmed(bump.clone(), 2);
        assert!(wallet.pays_same(&first, bump.compute_txid()), "{shape:?}");
    }
}

#[test]
fn only_a_payment_with_references_pays_for_them() {
    for (sat, fee_from_amount) in [(Some(20_000), false), (Some(20_000), true), (None, false)] {
        let [plain, referenced] = ["", "INV-1002"].map(|reference| {
            let mut payment = payment(&[(7, sat, reference)]);
            payment.funding.fee_from_amount = fee_from_amount;
            wallet().build_payment(&payment).expect("funds")
        });
        assert_eq!(plain.outputs.len(), if sat.is_some() { 2 } else { 1 });
        // The output has 9 bytes and its script: 7 bytes, and an entry of 9 + 8.
        let fees = [plain, referenced].map(|it| it.fee().expect("a fee").to_sat());
        assert_eq!(fees[1] - fees[0], 2 * 33);
    }
}

#[test]
fn an_address_with_a_reference_is_paid_only_once() {
    let wallet = wallet();
    let code = |payment: &Payment| wallet.build_payment(payment).err().map(|it| it.code());
    for fee_from_amount in [false, true] {
        for [first, second] in [["", ""], ["A", ""], ["", "A"], ["A", "A"], ["A", "B"]] {
            let mut payment = payment(&[(7, Some(5000), first), (7, Some(6000), second)]);
            payment.funding.fee_from_amount = fee_from_amount;
            let expected = ([first, second] != ["", ""]).then_some("reference-ambiguous");
            assert_eq!(code(&payment), expected, "{first}, {second}");
        }
    }
    let (mut to_change, change) = (payment(&[(7, Some(5000), "A")]), wallet.change_address());
    to_change.recipients[0].address =
        Address::from_script(&change.expect("change").1, NETWORK).expect("an address");
    assert_eq!(code(&to_change), Some("reference-ambiguous"));
}

#[test]
fn a_fee_never_takes_the_only_recipient_and_leaves_the_data() {
    let everything = payment(&[(7, None, "A")]);
    let refused = funded(ScriptKind::Wpkh, &[500]).build_payment(&everything);
    assert_eq!(refused.expect_err("dust").code(), "insufficient-funds");
    // The transaction has 135.5 vB, so 10 sat/vB leave less than the dust limit of 294 sat.
    let mut wallet = funded(ScriptKind::Wpkh, &[1500]);
    let first = unsigned(&wallet, &everything);
    wallet.apply_unconfirmed(first.clone(), 1);
    let refused = wallet.build_bump(&replacement(&first, 10));
    assert_eq!(refused.expect_err("dust").code(), "dust");
}

#[test]
fn a_replacement_with_another_reference_is_another_payment() {
    for (first, second, expected) in [
        ("A", &["A"][..], true),
        ("A", &["A", "B"], true),
        ("", &["", "B"], true),
        // Another program may drop the data.
        ("A", &[""], true),
        ("A", &["B"], false),
        ("", &["B"], false),
    ] {
        let mut wallet = wallet();
        let original = unsigned(&wallet, &payment(&[(7, Some(5000), first)]));
        let others = Vec::from_iter((7..).zip(second).map(|(to, it)| (to, Some(5000), *it)));
        let other = unsigned(&wallet, &payment(&others));
        wallet.apply_unconfirmed(other.clone(), 1);
        let is_same = wallet.pays_same(&original, other.compute_txid());
        assert_eq!(is_same, expected, "{first}, {second:?}");
    }
}

#[test]
fn data_is_accepted_up_to_the_limit() {
    let built = unsigned(&wallet(), &payment(&[(7, Some(5000), "INV-1002")]));
    assert!(check_data_size(&built, 24).is_ok());
    let refused = check_data_size(&built, 23).expect_err("too large");
    assert_eq!(refused.code(), "references-too-large");
}

#[test]
fn the_review_shows_data_as_a_script_unless_it_has_only_the_shown_references() {
    let built = wallet().build_payment(&payment(&[(7, Some(5000), "A"), (8, Some(6000), "B")]));
    let mut psbt = built.expect("funds");
    let reviewed = |psbt: &Psbt| {
        let review = psbt::review(psbt.clone(), Context::default());
        let mut outputs = review.outputs;
        outputs.sort_by_key(|it| it.amount_sat);
        assert!(review.notes.iter().any(|it| it.contains("public")));
        let references = outputs
            .iter()
            .map(|it| it.reference.as_deref().unwrap_or("-"));
        (outputs[0].role, String::from_iter(references))
    };
    assert_eq!(reviewed(&psbt), (Role::References, "-AB-".to_owned()));
    let mut outputs = psbt.unsigned_tx.output.iter_mut();
    let second = outputs.find(|it| it.value.to_sat() == 6000).expect("paid");
    second.script_pubkey = foreign_address(9).script_pubkey();
    assert_eq!(reviewed(&psbt), (Role::Payment, "-A--".to_owned()));
}

#[test]
fn no_reference_has_a_character_that_is_unsafe_to_show() {
    for text in ('\0'..='\u{ffff}')
        .chain('\u{e0000}'..='\u{e0fff}')
        .map(String::from)
    {
        assert!(
            text.parse::<Reference>().is_err() || displayable(&text) == text,
            "{text:?}"
        );
    }
}
