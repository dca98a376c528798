//! A sweep leaves room in its chain and what is owed, and can be raised to the cap.

use synod_wallet_core::{
    bitcoin::{Amount, Transaction, TxOut},
    keys::ScriptKind::{Pkh, ShWpkh, Tr, Wpkh},
    wallet::{BuildError, Replacement, SurplusTerms},
};

use super::{
    Tally,
    batches::{pay, recipient, run_selection},
    sample, setups,
    world::{Coins, Extra, Fees, Kind, Setup, World, foreign_address},
};
use crate::{
    hot::payouts::surplus::build_sweep,
    request::{
        Instruction,
        owed::{PayoutGroup, owed},
        state::State,
    },
};

const KINDS: [Kind; 4] = [
    Kind::Hot(Wpkh),
    Kind::Hot(Tr),
    Kind::Hot(ShWpkh),
    Kind::Hot(Pkh),
];

#[derive(Debug)]
struct Case {
    setup: Setup,
    above_sat: u64,
    /// The amount of a queued payout.
    owed_sat: Option<u64>,
}

fn cases(setups: Vec<Setup>, kept: &[(u64, Option<u64>)]) -> Vec<Case> {
    let case = |setup| {
        kept.iter().map(move |&(above_sat, owed_sat)| Case {
            setup,
            above_sat,
            owed_sat,
        })
    };
    setups.into_iter().flat_map(case).collect()
}

#[test]
fn a_sweep_of_few_coins_can_be_raised_and_leaves_what_is_owed() {
    let coins: [Coins; 5] = [
        &[(1, 10_000, 1)],
        &[(1, 30_000_000, 1)],
        &[(40, 1000, 40)],
        &[(40, 20_000, 40)],
        &[(30, 1000, 30), (2, 900_000, 1)],
    ];
    let fees: [Fees; 5] = [
        (1, None),
        (1, Some(50)),
        (30, Some(50)),
        (50, Some(50)),
        (1, Some(500)),
    ];
    let kept = [
        (0, None),
        (0, Some(200_000)),
        (25_000, None),
        (500_000, Some(200_000)),
    ];
    let cases = sample(
        cases(setups(&KINDS, &coins, &[Extra::Nothing], &fees), &kept),
        60,
    );
    Tally::run(
        &cases,
        &[
            "swept with change",
            "swept without change",
            "sweep raised",
            "paid",
        ],
        check,
    );
}

#[test]
fn a_sweep_without_a_fee_leaves_what_is_owed_payable() {
    let coins: [Coins; 2] = [&[(1, 300_000, 1)], &[(2, 20_000, 2), (1, 200_000, 1)]];
    let owed = [None, Some(199_900), Some(200_000), Some(200_900)];
    let kept = [0, 100, 25_000].map(|above| owed.map(|owed| (above, owed)));
    let setups = setups(&KINDS, &coins, &[Extra::Nothing], &[(0, None)]);
    let cases = sample(cases(setups, kept.as_flattened()), 24);
    Tally::run(&cases, &["swept with change", "paid"], check);
}

#[test]
fn a_sweep_of_thousands_of_coins_stays_within_the_limits() {
    let coins: [Coins; 2] = [&[(1100, 20_000, 250)], &[(1100, 1_000_000, 10)]];
    let fees: [Fees; 2] = [(1, Some(50)), (200, None)];
    let mut cases = cases(
        setups(&KINDS, &coins, &[Extra::Nothing], &fees),
        &[(0, None)],
    );
    // CI has the first, whose inputs are the largest.
    cases.rotate_left(6);
    Tally::run(&sample(cases, 1), &[], check);
}

fn check(case: &Case, tally: &mut Tally) {
    let mut world = World::new(case.setup);
    let cap = world.cap().unwrap_or(world.fee_rate());
    let groups = Vec::from_iter(case.owed_sat.map(|sat| PayoutGroup {
        state: State::Queued,
        instruction: Instruction::Pay,
        awaits_approval: false,
        count: 1,
        referenced: 0,
        sum: Amount::from_sat(sat),
    }));
    let terms = SurplusTerms {
        above: Amount::from_sat(case.above_sat),
        owed: owed(&groups, 1000, cap),
        fee_rate: world.fee_rate(),
        cap,
    };
    let review = match build_sweep(&world.wallet, terms, &foreign_address(4)) {
        Err(BuildError::NothingToSpend) => return tally.count("nothing to sweep"),
        built => world.review(built),
    };
    tally.require(
        review.is_ok(),
        &format!("a sweep passes the review: {:?}", review.as_ref().err()),
    );
    let Ok(review) = review else { return };
    tally.require(
        case.setup.fees.0 > 0 || review.fee_sat == Some(0),
        "a sweep without a fee rate gives nothing away",
    );
    let sweep = world.sign(review);
    tally.count(["swept without change", "swept with change"][sweep.output.len() - 1]);
    tally.require(
        world.leaves_room(&sweep, sweep.vsize() as u64),
        "a sweep leaves room in its chain",
    );
    world.broadcast(sweep.clone());
    if cap > terms.fee_rate {
        check_raise(&world, &sweep, terms, tally);
    }
    world.mine();
    tally.require(
        world.wallet.balance().spendable_sat >= case.above_sat,
        "a sweep leaves the threshold",
    );
    if let Some(sat) = case.owed_sat {
        let queue = vec![recipient(3, sat)];
        let is_selected = run_selection(&world, &queue, 1000).batch == [0];
        let is_paid = is_selected && pay(&mut world, queue, tally) == Some(true);
        tally.require(
            is_paid,
            "a sweep leaves what pays the queue, also at the cap",
        );
    }
}

fn check_raise(world: &World, sweep: &Transaction, terms: SurplusTerms, tally: &mut Tally) {
    let wanted = Replacement::new(sweep.compute_txid(), terms.cap);
    let Ok(raised) = world.wallet.build_bump_from_amount(&wanted) else {
        return tally.require(false, "a sweep can be raised to the cap");
    };
    tally.count("sweep raised");
    let change = |transaction: &Transaction| -> Vec<TxOut> {
        let outputs = transaction.output.iter().cloned();
        outputs
            .filter(|it| world.wallet.is_change(&it.script_pubkey))
            .collect()
    };
    let is_same =
        raised.inputs.len() == sweep.input.len() && change(&raised.unsigned_tx) == change(sweep);
    tally.require(is_same, "the increase comes from the amount");
    let least = terms.cap.fee_vb(sweep.vsize() as u64 - 1).unwrap();
    tally.require(
        raised.fee().unwrap() >= least,
        "the replacement pays the cap",
    );
}
