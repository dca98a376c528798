//! A queue pays a few batches while further payouts arrive. A direct payment decides what "could be paid alone".

use std::collections::BTreeSet;

use synod_wallet_core::{
    bitcoin::{Amount, Psbt, Transaction, Txid},
    keys::ScriptKind::{Pkh, ShWpkh, Tr, Wpkh, Wsh},
    psbt::{MAX_PSBT_BYTES, Review},
    references,
    wallet::{BuildError, Payment, Recipient, Replacement},
};

use super::{
    Tally, sample, setups,
    world::{Coins, Extra, Fees, Kind, Setup, World, foreign_address},
};
use crate::hot::payouts::{
    build::{build_batch, payout},
    selection::{Limits, Reason, Selection, select},
};

/// The batches within which a queue of up to three payouts must be paid.
const FEW_BATCHES: usize = 3;
const KINDS: [Kind; 6] = [
    Kind::Hot(Wpkh),
    Kind::Hot(Tr),
    Kind::Hot(ShWpkh),
    Kind::Hot(Pkh),
    Kind::WatchOnly(Wpkh),
    Kind::Multisig(Wsh),
];
const ONE_LARGE_AND_MANY_SMALL: Coins = &[(1, 1_000_000, 1), (250, 10_000, 250)];
const THOUSANDS_FROM_LARGE_TRANSACTIONS: Coins = &[(1750, 20_000, 250)];

/// The amount of a payout.
#[derive(Debug, Clone, Copy)]
enum Sum {
    Sat(u64),
    /// To an address of the wallet itself.
    Own(u64),
    /// A share of the spendable balance, in percent.
    Share(u64),
    /// All that the wallet can pay, and so many satoshis more.
    All(u64),
    /// The same, and so many satoshis less.
    Less(u64),
}

/// A batch size, and groups of equal payouts, the oldest first.
type Queue = (usize, &'static [(usize, Sum)]);

#[derive(Debug)]
struct Case {
    setup: Setup,
    queue: Queue,
    /// Selects the type of the first address.
    address: usize,
    /// The reference of each payout; empty for none.
    reference: &'static str,
}

fn cases(setups: Vec<Setup>, queues: &[Queue]) -> Vec<Case> {
    let pairs = setups
        .into_iter()
        .flat_map(|setup| queues.iter().map(move |queue| (setup, *queue)));
    let cases = pairs.enumerate().map(|(number, (setup, queue))| Case {
        setup,
        queue,
        address: number % 5,
        reference: "",
    });
    cases.collect()
}

fn with_references(cases: Vec<Case>) -> Vec<Case> {
    let referenced = cases.into_iter().map(|case| Case {
        reference: "INV-1002",
        ..case
    });
    referenced.collect()
}

#[test]
fn wallets_with_few_coins_pay_what_they_can_and_explain_the_rest() {
    use Sum::{All, Own, Sat, Share};
    let coins: [Coins; 4] = [
        &[],
        &[(1, 60_000, 1)],
        &[(1, 100_000_000, 1)],
        &[(1, 300_000, 1), (8, 9000, 8), (2, 600, 1)],
    ];
    let extras = [
        Extra::Nothing,
        Extra::Chain(19, 0),
        Extra::Chain(20, 0),
        Extra::Chain(1, 95_600),
        Extra::Consolidation,
        Extra::ConsolidationAndChange,
        Extra::Incoming,
        Extra::Frozen,
    ];
    let fees: [Fees; 5] = [
        (1, None),
        (1, Some(50)),
        (30, Some(50)),
        (100, None),
        (10_100, None),
    ];
    let queues: [Queue; 9] = [
        (1000, &[(1, Sat(546))]),
        (1000, &[(1, Sat(50_000))]),
        (1000, &[(1, All(0))]),
        (1000, &[(1, All(1))]),
        (
            1,
            &[
                (1, Sat(2_100_000_000_000_000)),
                (1, Sat(546)),
                (1, Share(50)),
            ],
        ),
        (1000, &[(1, Share(60)), (1, Share(60)), (1, Sat(2000))]),
        (1000, &[(1, Own(4_000_000)), (1, Sat(546))]),
        (10, &[(10, Sat(2000)), (1, Share(50))]),
        (1000, &[(40, Sat(60_000))]),
    ];
    let all = || cases(setups(&KINDS, &coins, &extras, &fees), &queues);
    let mut cases = sample(all(), 120);
    cases.extend(sample(with_references(all()), 40));
    let expected = [
        "paid",
        "raised",
        "Turn",
        "Unfunded",
        "Unavailable",
        "Unconfirmed",
        "SmallAmount",
        "FeeRate",
    ];
    Tally::run(&cases, &expected, check);
}

#[test]
fn wallets_without_fees_pay_what_they_can_and_give_nothing_away() {
    use Sum::{All, Less, Sat, Share};
    let coins: [Coins; 3] = [
        &[(1, 60_000, 1)],
        &[(1, 60_000, 1), (1, 600, 1)],
        &[(1, 300_000, 1), (8, 9000, 8), (2, 600, 1)],
    ];
    let extras = [
        Extra::Nothing,
        Extra::Chain(19, 0),
        Extra::Chain(20, 0),
        Extra::Incoming,
    ];
    let queues: [Queue; 11] = [
        (1000, &[(1, All(0))]),
        (1000, &[(1, All(1))]),
        (1000, &[(1, Less(1))]),
        (1000, &[(1, Less(293))]),
        (1000, &[(1, Less(294))]),
        (1000, &[(1, Less(546))]),
        (1000, &[(1, Sat(59_900))]),
        (1000, &[(1, Less(100)), (1, Sat(2000))]),
        (1000, &[(1, Less(2100)), (1, Sat(2000))]),
        (1, &[(2, Share(50))]),
        (1000, &[(40, Sat(9000))]),
    ];
    let fees = [(0, None), (0, Some(50))];
    let all = || cases(setups(&KINDS, &coins, &extras, &fees), &queues);
    let mut cases = sample(all(), 60);
    cases.extend(sample(with_references(all()), 20));
    let expected = ["paid", "Turn", "Unfunded", "Unconfirmed", "DustChange"];
    Tally::run(&cases, &expected, check);
}

#[test]
fn wallets_with_many_coins_pay_what_they_can_and_explain_the_rest() {
    use Sum::{Sat, Share};
    let coins: [Coins; 4] = [
        ONE_LARGE_AND_MANY_SMALL,
        THOUSANDS_FROM_LARGE_TRANSACTIONS,
        &[(1750, 20_000, 1)],
        &[(1750, 1_000_000, 10)],
    ];
    let fees: [Fees; 3] = [(1, Some(50)), (30, None), (200, None)];
    let queues: [Queue; 4] = [
        (1000, &[(1, Share(79)), (3, Sat(100_000))]),
        (1000, &[(1, Sat(10_000)), (1, Share(92))]),
        (1000, &[(2, Share(30))]),
        (1000, &[(1001, Sat(30_000))]),
    ];
    let cases = sample(
        cases(setups(&KINDS, &coins, &[Extra::Nothing], &fees), &queues),
        2,
    );
    Tally::run(&cases, &["paid"], check);
}

#[test]
fn a_payout_that_needs_too_many_coins_does_not_delay_others() {
    use Sum::Sat;
    let case = |kind, coins, rate, payouts| Case {
        setup: Setup {
            kind,
            coins,
            extra: Extra::Nothing,
            fees: (rate, None),
        },
        queue: (1000, payouts),
        address: 2,
        reference: "",
    };
    let (hot, thousands) = (Kind::Hot(Wpkh), THOUSANDS_FROM_LARGE_TRANSACTIONS);
    let cases = [
        case(
            hot,
            ONE_LARGE_AND_MANY_SMALL,
            30,
            &[(1, Sat(2_500_000)), (3, Sat(100_000))],
        ),
        case(hot, thousands, 1, &[(1, Sat(10_000)), (1, Sat(32_000_000))]),
        case(
            Kind::WatchOnly(Wpkh),
            thousands,
            1,
            &[(1, Sat(9_000_000)), (1, Sat(10_000))],
        ),
    ];
    Tally::run(&cases, &["paid", "SmallCoins", "TooLarge"], check);
}

#[test]
fn payouts_that_are_too_small_alone_share_a_batch_behind_any_others() {
    let setup = Setup {
        kind: Kind::Hot(Wpkh),
        coins: &[(1, 10_000_000, 1), (300, 20_000, 300)],
        extra: Extra::Nothing,
        fees: (100, None),
    };
    let world = World::new(setup);
    // Alone, 60,000 sat cost 14,100 sat. Twenty cost 120,000 sat, and each further output 3,100 sat.
    for ahead in [
        vec![546; 30],
        vec![13_000_000],
        [vec![13_000_000], vec![546; 30]].concat(),
    ] {
        let amounts = ahead.iter().copied().chain([60_000; 20]);
        let queue = Vec::from_iter(amounts.map(|sat| recipient(2, sat)));
        let batch = run_selection(&world, &queue, 30).batch;
        assert!(
            (ahead.len()..queue.len()).all(|it| batch.contains(&it)),
            "{ahead:?}: {batch:?}"
        );
    }
}

#[test]
fn a_retry_excludes_the_earlier_attempt_if_it_can_and_otherwise_keeps_the_reserve() {
    let world = World::new(Setup {
        kind: Kind::Hot(Wpkh),
        coins: &[(8, 20_000, 8), (1, 19_000, 1)],
        extra: Extra::Nothing,
        fees: (1, Some(50)),
    });
    let payment = world.payment(vec![recipient(2, 18_000)]);
    let retry = |earlier: &Transaction| {
        let built = build_batch(&world.wallet, &payment, limits(&world, 1000), Some(earlier));
        built.unwrap().unsigned_tx
    };
    let smallest = world.wallet.available_funds().unwrap().coins[8].outpoint;
    let built = world.wallet.build_with_coins(&payment, &[smallest]);
    let mut earlier = built.unwrap().unsigned_tx;
    let inputs = retry(&earlier).input;
    assert!(inputs.iter().any(|it| it.previous_output == smallest));
    // The wallet no longer has its coin, as after a cancellation. A batch and its child have at least 250 vB.
    earlier.input[0].previous_output.vout = 7;
    let outputs = retry(&earlier).output.into_iter();
    let change = outputs.filter(|it| world.wallet.is_change(&it.script_pubkey));
    assert!(change.map(|it| it.value.to_sat()).sum::<u64>() > 250 * 50);
}

pub(super) fn recipient(address: usize, sat: u64) -> Recipient {
    Recipient {
        address: foreign_address(address),
        amount: Some(Amount::from_sat(sat)),
        reference: None,
    }
}

fn fill_queue(world: &World, case: &Case) -> Vec<Recipient> {
    let recipient = |address, sat| Recipient {
        reference: case.reference.parse().ok(),
        ..recipient(address, sat)
    };
    let mut queue = Vec::new();
    for &(count, sum) in case.queue.1 {
        let address = case.address + queue.len();
        let all = || {
            let all = Recipient {
                amount: None,
                ..recipient(address, 0)
            };
            let built = world.wallet.build_payment(&world.payment(vec![all]));
            let outputs = built.map_or_else(|_| Vec::new(), |it| it.unsigned_tx.output);
            outputs.iter().map(|it| it.value.to_sat()).sum::<u64>()
        };
        let sat = match sum {
            Sum::Sat(sat) | Sum::Own(sat) => sat,
            Sum::Share(percent) => world.wallet.balance().spendable_sat * percent / 100,
            Sum::All(more) => all() + more,
            Sum::Less(less) => all().saturating_sub(less),
        };
        let mut recipient = recipient(address, sat.max(546));
        if matches!(sum, Sum::Own(_)) {
            recipient.address = world.own_address();
        }
        queue.extend(vec![recipient; count]);
    }
    queue
}

fn limits(world: &World, batch_size: usize) -> Limits {
    Limits {
        fee_rate: world.fee_rate(),
        cap: world.cap(),
        batch_size,
        is_psbt: world.is_psbt(),
    }
}

pub(super) fn run_selection(world: &World, queue: &[Recipient], batch_size: usize) -> Selection {
    select_within(world, queue, batch_size, 100_000)
}

pub(super) fn select_within(
    world: &World,
    queue: &[Recipient],
    batch_size: usize,
    max_data_bytes: usize,
) -> Selection {
    let describe = |it: &Recipient| {
        payout(
            &it.address,
            it.amount.unwrap(),
            it.reference.as_ref(),
            world.wallet.is_own(&it.address),
        )
    };
    let payouts = Vec::from_iter(queue.iter().map(describe));
    select(
        &world.wallet.available_funds().unwrap(),
        &payouts,
        limits(world, batch_size),
        max_data_bytes,
    )
}

fn check(case: &Case, tally: &mut Tally) {
    let mut world = World::new(case.setup);
    let (mut queue, batch_size) = (fill_queue(&world, case), case.queue.0);
    // The payouts of the case stay at the front of the queue.
    let (is_short, mut left) = (queue.len() <= FEW_BATCHES, queue.len());
    for round in 1..=FEW_BATCHES {
        let Selection { batch, reasons, .. } = run_selection(&world, &queue, batch_size);
        let mut checked = BTreeSet::new();
        for (recipient, reason) in queue.iter().zip(&reasons) {
            if let Some(reason) = *reason
                && checked.insert((recipient.amount, recipient.address.clone(), reason))
            {
                tally.count(format!("{reason:?}"));
                check_reason(&mut world, recipient, reason, tally);
            }
        }
        let turn = reasons.iter().position(|it| *it == Some(Reason::Turn));
        tally.require(
            turn.is_none_or(|turn| batch.first().is_some_and(|first| *first < turn)),
            "no payable payout is passed over by all of a batch",
        );
        let is_late = is_short && round == FEW_BATCHES && turn.is_some_and(|it| it < left);
        tally.require(!is_late, "a payable payout is paid within a few batches");
        tally.require(batch.len() <= batch_size, "a batch has at most its size");
        if batch.is_empty() {
            break;
        }
        left -= batch.iter().filter(|it| **it < left).count();
        let mut paid = Vec::from_iter(batch.iter().rev().map(|it| queue.remove(*it)));
        paid.reverse();
        if pay(&mut world, paid, tally).is_none() || left == 0 {
            break;
        }
        queue.push(recipient(round, 40_000));
    }
}

/// Returns the review of a direct payment that leaves the promised room, or else the code of its refusal.
fn pay_directly(world: &World, payment: &Payment) -> Result<Review, &'static str> {
    let review = world.review(world.wallet.build_payment(payment))?;
    if !world.leaves_room(&review.psbt().unsigned_tx, review.size_vb) {
        return Err("tx-too-large");
    }
    Ok(review)
}

/// Returns whether a payment is within the margins that the selection keeps to the limits on sizes and fees.
fn is_marginal(world: &World, review: &Review) -> bool {
    let (unsigned, size_vb) = (&review.psbt().unsigned_tx, review.size_vb);
    let is_large_psbt = || review.psbt().serialize().len() / 3 * 4 > MAX_PSBT_BYTES / 100 * 85;
    !world.leaves_room(unsigned, size_vb + size_vb / 100 + 4)
        || (world.is_psbt() && is_large_psbt())
}

fn check_reason(world: &mut World, recipient: &Recipient, reason: Reason, tally: &mut Tally) {
    // The next round checks it, by paying it or by another reason.
    if reason == Reason::Turn {
        return;
    }
    let payment = world.payment(vec![recipient.clone()]);
    let now = match pay_directly(world, &payment) {
        Ok(review) if is_marginal(world, &review) => {
            return tally.count("excluded: within the margin of a size limit");
        }
        Ok(_) => {
            return tally.require(
                false,
                &format!("a payout that is set aside as {reason:?} cannot be paid alone"),
            );
        }
        Err(code) => code,
    };
    let (amount, balance) = (recipient.amount.unwrap(), world.wallet.balance());
    let mut later = |coin| pay_directly(&world.after_block(coin), &payment).err();
    // No wallet can have more than all coins, so funding is tried with at most 1,000.
    let is_huge = amount > Amount::ONE_BTC * 1000;
    let large_coin = Some(amount.min(Amount::ONE_BTC * 1000) + Amount::ONE_BTC);
    let is_fee = |code: Option<&str>| code.is_some_and(|it| it.starts_with("fee-"));
    let is_true = match reason {
        Reason::Turn => true,
        Reason::Reference => false,
        Reason::Unfunded => {
            is_lack(Some(now)) && is_lack(later(None)) && (is_huge || later(large_coin).is_none())
        }
        Reason::Unavailable => {
            is_lack(Some(now)) && balance.total_sat > amount.to_sat().max(balance.spendable_sat)
        }
        Reason::DustChange => now == "dust-change" && later(large_coin).is_none(),
        Reason::Unconfirmed | Reason::Ancestors => later(None).is_none(),
        Reason::TooLarge => now == "tx-too-large" && later(large_coin).is_none(),
        Reason::SmallCoins => !is_lack(later(None)) && later(large_coin).is_none(),
        Reason::SmallAmount | Reason::FeeRate => is_huge || is_fee(later(large_coin)),
    };
    tally.require(
        is_true && reason.text().is_some(),
        &format!("the reason {reason:?} is true"),
    );
}

fn is_lack(code: Option<&str>) -> bool {
    matches!(code, Some("insufficient-funds" | "nothing-to-spend"))
}

/// Builds, signs and broadcasts a batch; returns whether its fee can be raised to the cap, or `None` if it is refused.
pub(super) fn pay(
    world: &mut World,
    recipients: Vec<Recipient>,
    tally: &mut Tally,
) -> Option<bool> {
    let payment = world.payment(recipients);
    let build = || build_batch(&world.wallet, &payment, limits(world, 1000), None);
    let review = world.review(build());
    tally.require(
        review.is_ok(),
        &format!(
            "a chosen batch passes the review: {:?}",
            review.as_ref().err()
        ),
    );
    let review = review.ok()?;
    tally.require(
        contents(review.psbt()) == contents(&build().unwrap()),
        "a flush does what its dry run showed",
    );
    let is_free = world.setup.fees.0 == 0;
    tally.require(
        !is_free || review.fee_sat == Some(0),
        "a batch without a fee rate gives nothing away",
    );
    let batch = world.sign(review);
    tally.count("paid");
    let shown = references::by_address(&batch);
    let mut recipients = payment.recipients.iter();
    tally.require(
        recipients.all(|it| shown.get(&it.address.to_string()) == it.reference.as_ref()),
        "each payee sees its reference",
    );
    tally.require(
        world.leaves_room(&batch, batch.vsize() as u64),
        "a batch leaves room in its chain",
    );
    check_ancestor_fee(world, &payment, &batch, tally);
    let (txid, could_reserve) = (batch.compute_txid(), could_reserve(world, &payment));
    world.broadcast(batch);
    if world.cap().is_none() || is_free {
        return Some(true);
    }
    let is_raisable = is_raisable(world, txid);
    tally.require(
        is_raisable || !could_reserve,
        "a batch can be raised to the cap",
    );
    tally.count(if is_raisable {
        "raised"
    } else {
        "excluded: no coins within the limits could raise it to the cap"
    });
    Some(is_raisable)
}

fn contents(psbt: &Psbt) -> Transaction {
    let mut transaction = psbt.unsigned_tx.clone();
    transaction.input.sort();
    transaction.output.sort();
    transaction.lock_time = synod_wallet_core::bitcoin::absolute::LockTime::ZERO;
    transaction
}

/// A batch carries costly ancestors only if the other coins cannot pay it for less.
fn check_ancestor_fee(world: &World, payment: &Payment, batch: &Transaction, tally: &mut Tally) {
    let carried = world.ancestor_fee(batch).to_sat();
    if carried > 100_000 {
        tally.count("carried a consolidation");
        let spent = batch.input.iter().map(|it| it.previous_output);
        let costly = spent.filter(|it| {
            world
                .wallet
                .ancestor_fee([it.txid], payment.fee_rate)
                .to_sat()
                > 100_000
        });
        let other = Payment {
            reserved: costly.collect(),
            ..payment.clone()
        };
        let is_avoidable = pay_directly(world, &other).is_ok_and(|it| it.fee_sat < Some(carried));
        tally.require(
            !is_avoidable,
            "a batch prefers other coins to a costly ancestor",
        );
    }
}

/// Returns whether the coins that would pay a batch and a child at the cap make a valid batch at the queue's rate.
fn could_reserve(world: &World, payment: &Payment) -> bool {
    let Some(cap) = world.cap() else { return false };
    let mut capped = Payment {
        fee_rate: cap,
        ..payment.clone()
    };
    // This covers a child of each kind of wallet, and the dust limit of its output.
    let child = cap.fee_vb(250).unwrap() + Amount::from_sat(1000);
    capped.recipients[0].amount = payment.recipients[0].amount.map(|it| it + child);
    world.wallet.build_payment(&capped).is_ok_and(|psbt| {
        let coins = Vec::from_iter(psbt.unsigned_tx.input.iter().map(|it| it.previous_output));
        world
            .review(world.wallet.build_with_coins(payment, &coins))
            .is_ok_and(|it| {
                !is_marginal(world, &it)
                    && world.ancestor_fee(&it.psbt().unsigned_tx).to_sat() <= 10_000
            })
    })
}

/// Tries what the service tries: a child, which must fit into the promised room, and then a replacement.
fn is_raisable(world: &World, txid: Txid) -> bool {
    let (wallet, cap) = (&world.wallet, world.cap().unwrap());
    let child = match wallet.build_child(txid, cap, &world.package(txid)) {
        Err(BuildError::RateReached { .. }) => return true,
        child => child.is_ok_and(|it| it.inputs.len() <= 30),
    };
    let replacement = || {
        wallet.replace_at_effective_rate(&Replacement::new(txid, cap), |it| wallet.build_bump(it))
    };
    child || replacement().is_ok_and(|it| wallet.check_size(&it.unsigned_tx).is_ok())
}
