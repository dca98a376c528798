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
            "reward_interval_blocks=8640 misses_use_age=true orderly_turnover=true slashing_in_place=true",
        ),
        (
            staked("pos", 1),
            "stake_history=true misses_use_age=true slashing_in_place=true",
        ),
        (
            staked("dpos", 2),
            "stake_history=true reward_interval_blocks=8640 jail_outliers_only=true orderly_turnover=true handover_needs_votes=true slashing_in_place=true",
        ),
        (
            staked("dpos", 2) + "amendment_height = 300",
            "reward_interval_blocks=8640 jail_outliers_only=true orderly_turnover=true handover_needs_votes=true slashing_in_place=true",
        ),
        (
            staked("dpos", 1),
            "stake_history=true slashing_in_place=true",
        ),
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
        (&staked("pos", 2), "slashing_in_place", "stake_history"),
        (POW, "max_gap_s=359", "6 times"),
        ("base = 'devnet'", "max_gap_s=600", "with a half_life_s"),
        ("base = 'regtest'", "half_life_s=6000", "Bitcoin's rules"),
    ] {
        let error = amended(text, terms).expect_err(terms).to_string();
        assert!(error.contains(reason), "{terms}: {error}");
    }
}

#[test]
fn a_new_network_has_all_recommended_terms_unless_it_declines_them() {
    use synod_chainspec::Rewards::{Daily, EachBlock};

    let protections = "misses_use_age=true orderly_turnover=true slashing_in_place=true";
    let accrued = |blocks| format!("reward_interval_blocks={blocks} {protections}");
    for (named, rewards, expected) in [
        ("", Daily, accrued(8640)),
        ("", EachBlock, protections.to_owned()),
        ("recommended", EachBlock, accrued(8640)),
        ("reward_interval_blocks=5", Daily, accrued(5)),
        ("reward_interval_blocks=5", EachBlock, accrued(5)),
        ("none", Daily, String::new()),
        ("none seats=7", Daily, "seats=7".to_owned()),
    ] {
        let named = Vec::from_iter(named.split_whitespace().map(str::to_owned));
        let before = parse_spec(&staked("pos", 3)).unwrap();
        let spec = before.clone().founded(&named, rewards).unwrap();
        let terms = Vec::from_iter(spec.amendments.iter().map(|it| it.term.to_string()));
        assert_eq!(terms.join(" "), expected);
        assert_eq!(spec.chain_id(), before.chain_id());
    }
}

#[test]
fn the_refusal_of_a_spec_without_a_rules_version_says_how_to_join_and_how_to_found() {
    use synod_chainspec::{Rewards, SpecError};

    for engine in ["pos", "dpos"] {
        let text = format!("base = 'sealed'\nengine = '{engine}'\n[{engine}]\n");
        let old = parse_spec(&text).unwrap();
        assert!(!old.format().contains("rules_version"));
        let Err(SpecError::NoRulesVersion {
            settings, terms, ..
        }) = old.check_rules_version()
        else {
            panic!("{engine} is not refused");
        };

        let joining = parse_spec(&format!("{text}rules_version = 1")).unwrap();
        assert_eq!(joining.network_id(), old.network_id());
        assert_eq!(joining.terms(), old.terms());
        let saved = parse_spec(&joining.format()).unwrap();
        assert_eq!(saved.check_rules_version(), Ok(()));

        let new = format!("{text}{settings}[[amendments]]\nheight = 1\n{terms}");
        let new = parse_spec(&new).unwrap();
        assert_eq!(new.check_rules_version(), Ok(()));
        assert_eq!(new.clone().founded(&[], Rewards::EachBlock), Ok(new));
    }
}
