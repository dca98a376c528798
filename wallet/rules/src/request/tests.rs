use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Amount, Script, Txid, hashes::Hash as _},
    wallet::{Funding, Location, Recipient},
};

use super::{
    Instruction::{Cancel, Hold, Pay},
    KeyTaken, ParsedPayment, Purpose, Request,
    state::{Facts, PaymentState, State::*, state},
};

pub(crate) fn txid(number: u8) -> Txid {
    Txid::from_byte_array([number; 32])
}

/// Reads a route followed by amounts, such as "psbt 1 2".
fn request(text: &str) -> Request {
    let words = Vec::from_iter(text.split(' '));
    let payees = Vec::from_iter(
        words[1..]
            .iter()
            .map(|sat| ("bcrt1".to_owned(), sat.parse().ok())),
    );
    let purpose = match words[0] {
        "payout" => Purpose::Payout([payees[0].clone()]),
        "sweep" => Purpose::Sweep(String::new()),
        _ => Purpose::Payment(payees),
    };
    Request {
        is_psbt: words[0] == "psbt",
        ..Request::new(None, purpose)
    }
}

fn attempt(word: &str) -> Facts {
    Facts {
        stored: (word == "draft").then_some(PaymentState::Draft),
        location: match word {
            "mined" => Some(Location::Block(1)),
            "mempool" | "refused" => Some(Location::Mempool),
            "signed" => Some(Location::Unsent),
            _ => None,
        },
        is_refused: word == "refused",
        was_accepted: matches!(word, "mined" | "mempool" | "refused" | "leaked"),
        is_rejected: matches!(word, "rejected" | "leaked"),
        is_excluded: word == "excluded",
    }
}

#[test]
fn the_state_follows_from_the_instruction_and_the_attempts() {
    for case @ (kind, instruction, attempts, may_be_paid, expected) in [
        ("payout 1", Pay, "", false, Queued),
        ("payout 1", Hold, "", true, Queued),
        ("payout 1", Cancel, "", true, Queued),
        ("payout 1", Cancel, "", false, Cancelled),
        ("payout 1", Pay, "excluded", false, Suspended),
        ("payout 1", Cancel, "excluded", false, Cancelled),
        ("payout 1", Cancel, "excluded", true, Suspended),
        ("payout 1", Cancel, "excluded abandoned", false, Suspended),
        ("payout 1", Cancel, "mempool", false, Pending),
        ("pay 1", Pay, "rejected excluded", false, Cancelled),
        ("pay 1", Pay, "rejected", true, Suspended),
        ("pay 1", Pay, "leaked", false, Suspended),
        ("pay 1", Pay, "abandoned draft", false, Draft),
        ("pay 1", Pay, "rejected signed", false, Unsent),
        ("pay 1", Pay, "refused", false, Unsent),
        ("pay 1", Pay, "mempool signed", false, Pending),
        ("pay 1", Cancel, "mined excluded", false, Confirmed),
    ] {
        let request = Request {
            instruction,
            ..request(kind)
        };
        let attempts = attempts.split_whitespace().map(attempt);
        assert_eq!(state(&request, attempts, may_be_paid), expected, "{case:?}");
    }
}

#[test]
fn a_key_pays_the_same_recipients_once_and_otherwise_keeps_its_scope() {
    for (stored, new, expected) in [
        ("pay 1", "pay 2", Err(KeyTaken)),
        ("pay 1", "payout 1", Err(KeyTaken)),
        ("sweep", "payout 1", Err(KeyTaken)),
        ("psbt 1", "payout 1", Err(KeyTaken)),
        ("payout 1", "psbt 1", Err(KeyTaken)),
        ("psbt 1 2", "pay 2 1", Err(KeyTaken)),
        ("psbt 1,pay 2", "pay 1", Err(KeyTaken)),
        ("psbt 1", "pay 2", Ok(None)),
        ("sweep", "psbt 1", Ok(None)),
        ("psbt 1", "pay 1", Ok(Some("psbt 1"))),
        ("pay 1,psbt 1", "pay 1", Ok(Some("pay 1"))),
        ("pay 1,sweep", "sweep", Ok(Some("sweep"))),
    ] {
        let found = request(new).find_among(stored.split(',').map(request).collect());
        assert_eq!(found, expected.map(|it| it.map(request)), "{stored}: {new}");
    }
}

#[test]
fn references_distinguish_requests_and_leave_the_released_fingerprint() {
    let payment = |reference: &str| {
        let recipient = Recipient {
            address: Address::p2wsh(Script::new(), NETWORK),
            amount: Some(Amount::ONE_BTC),
            reference: reference.parse().ok(),
        };
        ParsedPayment::new(None, vec![recipient], Funding::default(), Some("rent")).request
    };
    for (stored, repeated) in ["", "A", "B"]
        .into_iter()
        .flat_map(|it| [(it, ""), (it, "A")])
    {
        for is_psbt in [false, true] {
            let request = Request {
                is_psbt,
                ..payment(repeated)
            };
            assert_eq!(
                request.fingerprint.as_deref(),
                Some(r#"[[],false,false,null,"rent"]"#)
            );
            let expected = if stored == repeated {
                Ok(Some(payment(stored)))
            } else {
                Err(KeyTaken)
            };
            assert_eq!(request.find_among(vec![payment(stored)]), expected);
        }
    }
}
