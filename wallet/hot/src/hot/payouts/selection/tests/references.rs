//! Queues with references: each is paid in order, by batches that carry all references and are as full as they can be.

use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Script},
    keys::ScriptKind::Wpkh,
    wallet::Recipient,
};

use super::{
    Tally,
    batches::{pay, recipient, select_within},
    sample,
    world::{Extra, Kind, Setup, World},
};
use crate::hot::payouts::selection::Reason;

const LONGEST: &str = "ORDER-2027-0000000000-0000000000001";

/// The number of an address, and a reference; an empty one is none.
type Entry = (usize, &'static str);

fn world() -> World {
    World::new(Setup {
        kind: Kind::Hot(Wpkh),
        coins: &[(1, 100_000_000, 1)],
        extra: Extra::Nothing,
        fees: (1, None),
    })
}

fn referenced((address, reference): Entry) -> Recipient {
    Recipient {
        reference: reference.parse().ok(),
        ..recipient(address, 50_000)
    }
}

/// States the rule without the product's code, for data of up to 255 bytes.
fn can_share(entries: &[Entry], max_data_bytes: usize) -> bool {
    let referenced = entries.iter().filter(|it| !it.1.is_empty());
    let pushed = 5 + referenced.clone().map(|it| 9 + it.1.len()).sum::<usize>();
    let script = pushed + if pushed > 75 { 3 } else { 2 };
    referenced.into_iter().all(|(address, _)| {
        script <= max_data_bytes && entries.iter().filter(|it| it.0 == *address).count() == 1
    })
}

#[test]
fn a_batch_takes_each_payout_whose_reference_and_address_fit() {
    let kinds =
        Vec::from_iter((0..3).flat_map(|it| ["", "INV-1002", LONGEST].map(|text| (it, text))));
    let mut cases = Vec::new();
    for number in 0..kinds.len().pow(4) {
        let queue = [0, 1, 2, 3].map(|it| kinds[number / kinds.len().pow(it) % kinds.len()]);
        // One short reference needs 24 bytes, a long one 51, and both 68. A long one and two short ones need 86.
        cases.extend([23, 24, 51, 67, 68, 85, 86, 100_000].map(|limit| (queue, limit)));
    }
    let expected = ["paid", "Turn", "Reference"];
    Tally::run(&sample(cases, 100), &expected, |(queue, limit), tally| {
        check(queue.to_vec(), *limit, tally);
    });
}

fn check(mut queue: Vec<Entry>, limit: usize, tally: &mut Tally) {
    let mut world = world();
    loop {
        let recipients = Vec::from_iter(queue.iter().copied().map(referenced));
        let selection = select_within(&world, &recipients, 1000, limit);
        let (mut batch, mut rest) = (Vec::new(), Vec::new());
        for (entry, reason) in queue.into_iter().zip(selection.reasons) {
            let expected = match [&[&batch[..], &[entry]].concat()[..], &[entry]]
                .map(|it| can_share(it, limit))
            {
                [true, _] => None,
                [_, true] => Some(Reason::Turn),
                _ => Some(Reason::Reference),
            };
            tally.require(
                reason == expected,
                "a payout joins the older ones if it can",
            );
            match reason {
                None => batch.push(entry),
                Some(reason) => {
                    tally.count(format!("{reason:?}"));
                    rest.push(entry);
                }
            }
        }
        let paid = Vec::from_iter(batch.into_iter().map(referenced));
        if paid.is_empty() || pay(&mut world, paid, tally).is_none() {
            return;
        }
        queue = rest;
    }
}

#[test]
fn a_reference_to_the_next_change_address_does_not_stop_the_queue() {
    let world = world();
    let change = world.wallet.available_funds().unwrap().least_change;
    let to_change = Recipient {
        address: Address::from_script(&change.script_pubkey, NETWORK).unwrap(),
        ..referenced((0, "A"))
    };
    let selection = select_within(&world, &[to_change, referenced((1, "B"))], 1000, 83);
    assert_eq!(selection.reasons, [Some(Reason::Reference), None]);
}

#[test]
fn a_full_batch_of_the_largest_outputs_and_references_is_paid() {
    let queue = Vec::from_iter((0..1000_u32).map(|number| Recipient {
        address: Address::p2wsh(Script::from_bytes(&number.to_le_bytes()), NETWORK),
        ..referenced((0, LONGEST))
    }));
    Tally::run(&[()], &["paid"], |(), tally| {
        let mut world = world();
        assert_eq!(
            select_within(&world, &queue, 1000, 100_000).batch.len(),
            1000
        );
        pay(&mut world, queue.clone(), tally);
    });
}
