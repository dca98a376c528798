use super::{Hold::*, *};
use crate::{
    claims::tests::{payees, spends},
    request::{Amendment, BatchRequest, lost_spend::wanted, tests::txid},
    restore::{Cause, OpenRestore},
};

fn open(cause: Cause) -> Restore {
    Restore::Open(OpenRestore {
        cause,
        last_request: 5,
        last_payment: 5,
        last_position: 5,
        is_moved: false,
    })
}

/// Decides an order of 50 sat that some words describe, with the facts that its rules ask for.
fn sign(words: &str) -> Option<Refusal> {
    let has = |word| words.split(' ').any(|it| it == word);
    let restore = match has("open") {
        true => open(Cause::Files),
        false => Restore::None,
    };
    let purpose = match words.split(' ').next() {
        Some("batch") => Purpose::Batch(BatchRequest::default()),
        Some("surplus") => Purpose::Surplus,
        Some("contract") => Purpose::Contract(String::new()),
        Some("stamp") => Purpose::Stamp(String::new()),
        Some("bump") => Purpose::Amendment {
            amendment: Amendment::Bump,
            txid: txid(9),
            sat_per_kwu: None,
            fee_from_amount: false,
        },
        _ => Purpose::Payment(payees("a50")),
    };
    let intents = [
        ("repeated", Intent::Repetition),
        ("new", Intent::KnownNew),
        ("file", Intent::PayeeFile),
        ("automatic", Intent::Automatic),
    ];
    let mut facts = Sign {
        request: Request {
            is_psbt: has("psbt"),
            ..Request::new(has("key").then(String::new), purpose)
        },
        intent: intents
            .iter()
            .find(|it| has(it.0))
            .map_or(Intent::Plain, |it| it.1),
        token: has("unlisted").then_some(UseToken {
            is_listed: false,
            is_revoked: has("revoked"),
        }),
        outputs: wanted(&payees("a50")),
        repeats: Vec::from_iter(has("drafted").then_some(Repeat::Draft(txid(1)))),
        bumped: has("copied").then_some(Resend {
            payer: None,
            unconfirmed: Some(Stored::Payment(5)),
        }),
        pays_itself: has("own"),
        is_moved: has("moved"),
        ..Sign::default()
    };
    let compared = facts.compared_spends(restore);
    if has("spent") && (compared.unexplained || compared.since_copy) {
        facts.spends = spends("a50 z1");
    } else if has("batched") && compared.unexplained {
        facts.spends = spends("a50 b60 z1");
    }
    decide(&facts, restore).err()
}

#[test]
fn an_order_is_signed_unless_it_may_be_paid_or_waits_for_a_step() {
    let (paid, held) = (Some(Refusal::MaybePaid(txid(0))), |it| {
        Some(Refusal::Held(it))
    });
    for (words, expected) in [
        ("pay key", None),
        ("pay open spent", None),
        ("pay key spent", paid),
        ("pay key new open spent", None),
        ("pay key open", held(End)),
        ("pay key open moved", held(End)),
        ("pay key open own", None),
        ("pay key open repeated", held(Move)),
        ("pay key open repeated moved", None),
        ("pay key open repeated moved spent", paid),
        ("pay key open psbt", held(Move)),
        ("pay key open psbt moved", None),
        ("pay file spent", paid),
        ("pay file open", held(Move)),
        ("pay file open moved", None),
        ("pay file open moved batched", paid),
        ("pay file drafted", Some(Repeat::Draft(txid(1)).into())),
        ("pay file drafted psbt", None),
        ("pay unlisted", held(Token)),
        ("pay unlisted revoked", Some(Refusal::Revoked)),
        ("stamp key open", held(End)),
        ("contract key open", None),
        ("batch", None),
        ("batch batched", paid),
        ("batch open moved", held(Queue)),
        ("surplus open", held(Queue)),
        ("bump key open spent", None),
        ("bump open copied", held(Payment)),
        ("bump copied", None),
        ("bump open automatic", held(Queue)),
    ] {
        assert_eq!(sign(words), expected, "{words}");
    }
}

#[test]
fn only_what_the_copy_had_waits_for_its_confirmation() {
    for (unconfirmed, is_held) in [
        (Some(Stored::Payment(5)), true),
        (Some(Stored::Payment(6)), false),
        (Some(Stored::Listed(5)), true),
        (Some(Stored::Listed(6)), false),
        (None, false),
    ] {
        let facts = Resend {
            payer: None,
            unconfirmed,
        };
        assert_eq!(
            decide(&facts, open(Cause::Files)).is_err(),
            is_held,
            "{facts:?}"
        );
        assert!(decide(&facts, Restore::None).is_ok());
    }
}

#[test]
fn an_address_needs_the_highest_index_except_in_a_wallet_of_json_rpc() {
    for case @ (custody, lacks_index, restore, expected) in [
        (Custody::Keystore, false, open(Cause::Files), None),
        (Custody::Keystore, true, open(Cause::Files), Some(Addresses)),
        (
            Custody::Keystore,
            true,
            open(Cause::Unsynced),
            Some(History),
        ),
        (Custody::WatchOnly, true, Restore::None, Some(Addresses)),
        (Custody::JsonRpc, true, open(Cause::Files), None),
    ] {
        let facts = IssueAddress {
            custody,
            lacks_index,
        };
        assert_eq!(
            decide(&facts, restore).err(),
            expected.map(Refusal::Held),
            "{case:?}"
        );
    }
}
