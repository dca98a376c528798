//! Amendments in the specs of all engines.

use synod_chainspec::{ChainSpec, SpecError};
use synod_primitives::Height;

use crate::parse_spec;

const POW: &str = "base = 'devnet'\n[pow]\nspacing_s = 60\nhalf_life_s = 1800\n";

fn staked(engine: &str, version: u32) -> String {
    format!(
        "base = 'sealed'\nengine = '{engine}'\n[{engine}]\nslot_s = 10\nrules_version = {version}\n"
    )
}

fn amended(text: &str, terms: &str) -> Result<ChainSpec, SpecError> {
    parse_spec(text)?.amended(
        Height(500),
        &Vec::from_iter(terms.split(',').map(str::to_owned)),
    )
}

#[test]
fn recommended_terms_are_saved_and_keep_the_chain_id() {
    for (text, expected) in [
        (POW.to_owned(), "max_gap_s=1800"),
        (
            staked("pos", 3),
            "reward_interval_blocks=8640 misses_use_age=true orderly_turnover=true",
        ),
        (staked("pos", 1), "stake_history=true misses_use_age=true"),
        (
            staked("dpos", 2),
            "stake_history=true reward_interval_blocks=8640 jail_outliers_only=true orderly_turnover=true handover_needs_votes=true",
        ),
        (
            staked("dpos", 2) + "amendment_height = 300",
            "reward_interval_blocks=8640 jail_outliers_only=true orderly_turnover=true handover_needs_votes=true",
        ),
        (staked("dpos", 1), "stake_history=true"),
    ] {
        let (before, spec) = (
            parse_spec(&text).unwrap(),
            amended(&text, "recommended").unwrap(),
        );
        assert_eq!(
            Vec::from_iter(spec.amendments.iter().map(|it| it.term.to_string())).join(" "),
            expected
        );
        assert_eq!(
            amended(&text, &expected.replace(' ', ",")).as_ref(),
            Ok(&spec)
        );
        assert_eq!(parse_spec(&spec.format()).as_ref(), Ok(&spec));
        assert_eq!(spec.network_id(), before.network_id());
        assert_eq!(spec.terms().at(Height(499)), before.terms().latest());
        assert_ne!(spec.terms().at(Height(500)), before.terms().latest());
    }
}

#[test]
fn the_old_key_and_the_list_give_the_same_terms() {
    let older = parse_spec(&(staked("pos", 2) + "amendment_height = 500")).unwrap();
    assert_eq!(
        amended(&staked("pos", 2), "stake_history").unwrap().terms(),
        older.terms()
    );
    assert!(
        older.format().contains("amendment_height = 500") && !older.format().contains("amendments")
    );
}

#[test]
fn terms_that_do_not_fit_are_refused_by_name() {
    let dpos = staked("dpos", 3);
    for (text, terms, reason) in [
        (
            &*dpos,
            "slash_percent=1",
            "\"slash_percent=1\": this term cannot be amended",
        ),
        (
            &format!("{dpos}[[amendments]]\nheight = 9\nslot_s = 1"),
            "seats=5",
            "unknown field `slot_s`",
        ),
        (
            &format!("{dpos}[[amendments]]\nheight = 9"),
            "seats=5",
            "needs a term",
        ),
        (&dpos, "seats=seven", "whole number"),
        (&dpos, "seats=0", "1 to 101"),
        (&dpos, "seats=102", "1 to 101"),
        (&dpos, "seats=5,seats=6", "twice"),
        (&dpos, "reward_interval_blocks=0", "1 to 10,000,000"),
        (&dpos, "misses_use_age", "is for pos"),
        (&dpos, "stake_history", "already"),
        (&dpos, "half_life_s=600", "is for pow"),
        (
            &staked("pos", 3),
            "misses_use_age=false",
            "only be set to true",
        ),
        (&staked("pos", 1), "seats=7", "no handover"),
        (
            &staked("dpos", 1),
            "reward_interval_blocks=9",
            "does not share",
        ),
        (POW, "seats=7", "for pos and dpos"),
        (POW, "half_life_s=599", "10 times"),
        (POW, "half_life_s=60001", "1,000 times"),
        (POW, "jail_outliers_only", "is for dpos"),
        (POW, "orderly_turnover", "for pos and dpos"),
        (&staked("pos", 1), "orderly_turnover", "version 2 or later"),
        (&staked("pos", 3), "handover_needs_votes", "is for dpos"),
        (
            &staked("dpos", 1),
            "handover_needs_votes",
            "version 2 or later",
        ),
        (POW, "max_gap_s=359", "6 times"),
        ("base = 'devnet'", "max_gap_s=600", "with a half_life_s"),
        ("base = 'regtest'", "half_life_s=6000", "Bitcoin's rules"),
    ] {
        let error = amended(text, terms).expect_err(terms).to_string();
        assert!(error.contains(reason), "{terms}: {error}");
    }
}
