//! What a slashing leaves, with and without the term `slashing_in_place`.

use synod_ledger::StakeTag;
use synod_primitives::{Height, Script, Transaction, TxOut};
use synod_seal::{DelegateHash, Evidence, StakeKind, StakeProgram};
use synod_testkit::{Owner, Payer};

use super::amended::{Stake, nth, staked, unbonding};
use super::{COIN, Chain, bonded, output, spec};

const UNBONDING: u32 = 8;
const NEVER: u32 = 1_000_000;
const OWNER: u8 = 7;
const OFFENDER: u8 = 2;
const HONEST: u8 = 1;

/// What the owner of 10 coins does between the offense and its report.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Path {
    Stays,
    Redelegates,
    Unbonds,
    RedelegatesAndUnbonds,
}

/// A delegation that is liable for an offense.
struct Case {
    chain: Chain,
    evidence: Evidence,
    stake: Stake,
    created: Height,
}

impl Case {
    fn new(path: Path, percent: i64, term_height: u32) -> Self {
        let text = spec("pos", 3)
            .format()
            .replace("slash_percent = 100", &format!("slash_percent = {percent}"));
        let spec = synod_registry::parse_spec(&text)
            .and_then(|it| it.amended(Height(term_height), &["slashing_in_place".to_owned()]));
        let mut chain = Chain::new(spec.expect("a valid spec"));
        let mut stake = chain.delegation(OWNER, OFFENDER);
        chain.run(12);
        let evidence = chain.offend();
        let redelegation = (staked(OWNER, HONEST, 10), StakeTag::Redelegate);
        let leaving = |key| (unbonding(OWNER, key, 10), StakeTag::Unbond);
        let moves = match path {
            Path::Stays => vec![],
            Path::Redelegates => vec![redelegation],
            Path::Unbonds => vec![leaving(OFFENDER)],
            Path::RedelegatesAndUnbonds => vec![redelegation, leaving(HONEST)],
        };
        for (output, tag) in moves {
            let moved = chain.moving(OWNER, &[stake], &[output], tag);
            stake = nth(&moved.expect("a valid move"), 0);
        }
        Self {
            created: Height(chain.height()),
            chain,
            evidence,
            stake,
        }
    }

    fn report(&self) -> Transaction {
        self.chain
            .report_of(&self.stake, self.created, &self.evidence)
    }

    /// Confirms the report; returns what it leaves to the owner.
    fn slash(&mut self) -> Option<Stake> {
        let report = self.report();
        self.chain.force(&[&report]).expect("a valid report");
        let mut outputs = (0..).zip(report.outputs());
        let (vout, _) = outputs.find(|(_, it)| program(it).is_some())?;
        Some(nth(&report, vout))
    }

    /// Returns the first block that accepts a withdrawal.
    fn release(&mut self, rest: &Stake) -> u32 {
        let paid = [output(Payer::new().script(), rest.1.value.sat())];
        let withdrawal =
            Owner::new(OWNER).spend(std::slice::from_ref(rest), &paid, StakeTag::Withdraw);
        while let Err(code) = self.chain.force(&[&withdrawal]) {
            assert_eq!(code, "bad-stake-locked");
            self.chain.force(&[]).expect("an empty block");
        }
        self.chain.height()
    }
}

fn program(output: &TxOut) -> Option<StakeProgram> {
    StakeProgram::of_script(output.script_pubkey.as_bytes())
}

/// With 95 %, the rest is below the minimum delegation. The term at block 23 comes between the move and the report.
fn check_all_cases(path: Path) {
    for percent in [5, 95, 100] {
        for (term_height, delay) in [(1, 0), (1, 4), (23, 4), (NEVER, 4)] {
            let name = format!("{percent} %, term at {term_height}, {delay} blocks later");
            let mut case = Case::new(path, percent, term_height);
            for _ in 0..delay {
                case.chain.force(&[]).expect("an empty block");
            }
            let rest = case.slash();
            let slashed_at = case.chain.height();
            let offender = bonded(OWNER, OFFENDER).delegate;
            assert!(case.chain.table().guilty().eq([&offender]), "{name}");
            let Some(rest) = rest else {
                assert_eq!(percent, 100, "{name}");
                continue;
            };
            assert_eq!(rest.1.value.sat(), COIN * (100 - percent) / 10, "{name}");
            let again = case
                .chain
                .report_of(&rest, Height(slashed_at), &case.evidence);
            assert!(case.chain.force(&[&again]).is_err(), "{name}");
            let table = case.chain.table().clone();
            case.chain.restart();
            assert_eq!(case.chain.table(), &table, "{name}");

            let has_term = term_height != NEVER;
            match path {
                Path::Redelegates if has_term && percent == 5 => {
                    let counted = table.coin(&rest.0).map(|coin| coin.program);
                    assert_eq!(counted, Some(bonded(OWNER, HONEST)), "{name}");
                }
                Path::Unbonds | Path::RedelegatesAndUnbonds if has_term => {
                    assert_eq!(case.release(&rest), case.created.0 + UNBONDING, "{name}");
                }
                _ => assert_eq!(case.release(&rest), slashed_at + UNBONDING, "{name}"),
            }
        }
    }
}

#[test]
fn stake_that_stayed_with_the_offender_begins_to_unbond() {
    check_all_cases(Path::Stays);
}

#[test]
fn redelegated_stake_stays_with_its_validator() {
    check_all_cases(Path::Redelegates);
}

#[test]
fn an_unbonding_keeps_its_date() {
    check_all_cases(Path::Unbonds);
    check_all_cases(Path::RedelegatesAndUnbonds);
}

#[test]
fn what_stays_bonded_still_backs_its_validator_since_the_redelegation() {
    let mut case = Case::new(Path::Redelegates, 5, 1);
    case.chain.run(3);
    let rest = case.slash().expect("a rest");
    let moved = case.chain.table().moved(&rest.0).expect("a history");
    let backings = Vec::from_iter(moved.backings.iter().map(|it| (it.delegate, it.from)));
    assert_eq!(backings, [(bonded(OWNER, HONEST).delegate, case.created)]);
}

#[test]
fn a_reporter_cannot_split_unbond_or_redate_the_rest() {
    let burn = output(Script::new(vec![0x6a]), COIN / 2);
    let rest = |program: StakeProgram, sat| output(program.script(), sat);
    let dated = |height| StakeProgram {
        delegate: DelegateHash::of_release(Height(height)),
        ..bonded(OWNER, HONEST).unbonding()
    };
    let (stays, sat) = (bonded(OWNER, HONEST), 19 * COIN / 2);
    for path in [Path::Redelegates, Path::Unbonds] {
        let mut case = Case::new(path, 5, 1);
        let release = case.created.0 + UNBONDING;
        for [first, second] in [
            [rest(stays, sat / 2), rest(stays, sat / 2)],
            [rest(stays, sat - 1), rest(stays.slashed(), 1)],
            [rest(bonded(OWNER, 3), sat), rest(stays.slashed(), 0)],
            [rest(stays.slashed(), sat), rest(stays.slashed(), 0)],
            [rest(dated(release - 1), sat), rest(stays.slashed(), 0)],
            [rest(dated(release + 1), sat), rest(stays.slashed(), 0)],
        ] {
            let inputs = case.report().inputs().to_vec();
            let report = Transaction::new(2, inputs, vec![first, burn.clone(), second], 0);
            let refusal = case.chain.force(&[&report]);
            assert_eq!(refusal, Err("bad-slash-rest".to_owned()), "{path:?}");
        }
    }
}

#[test]
fn liable_stake_cannot_get_a_release_height_by_redelegating_to_one() {
    let mut case = Case::new(Path::Stays, 5, 1);
    let dated = StakeProgram {
        kind: StakeKind::Bonded,
        owner: Owner::new(OWNER).hash(),
        delegate: DelegateHash::of_release(Height(1)),
    };
    let [bond, exit] = [dated, dated.unbonding()].map(|it| [output(it.script(), 10 * COIN)]);
    let moved = case
        .chain
        .moving(OWNER, &[case.stake], &bond, StakeTag::Redelegate)
        .expect("a valid move");
    let left = case
        .chain
        .moving(OWNER, &[nth(&moved, 0)], &exit, StakeTag::Unbond);
    assert_eq!(left.expect_err("no unbonding"), "bad-stake-tag");
}
