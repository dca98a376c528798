//! Warns a founder of what a network costs without the recommended terms.

use synod_chainspec::{ChainSpec, Term};
use synod_primitives::Height;

/// Prints a warning if the spec lacks recommended terms that it could have.
pub(super) fn warn(spec: &ChainSpec) {
    let recommended = spec.clone().amended(Height(1), &["recommended".to_owned()]);
    let mut omitted = recommended.map(|it| it.amendments).unwrap_or_default();
    omitted.retain(|it| !spec.amendments.contains(it));
    if spec.terms().latest().orderly_turnover {
        omitted.retain(|it| !matches!(it.term, Term::JailOutliersOnly | Term::OrderlyTurnover));
    }
    let costs = Vec::from_iter(omitted.iter().filter_map(|it| cost(it.term)));
    if !costs.is_empty() {
        eprintln!(
            "warning: without --terms recommended, {}. Found the network again with that option, a new file and a new \
             data directory, or add the terms later with `synod-node amend`",
            costs.join(", and ")
        );
    }
}

fn cost(omitted: Term) -> Option<&'static str> {
    Some(match omitted {
        Term::RewardInterval(_) => "every block adds up to 17 small coins to wallets and nodes",
        Term::MissesUseAge => "an offline quarter of the stake empties 40 % of the slots",
        Term::MaxGap(_) => {
            "every block that an outage has cost is made up almost without work, so those confirmations are cheap to replace"
        }
        Term::JailOutliersOnly => "a slow period can jail most delegates",
        Term::OrderlyTurnover => {
            "a validator that unbonds loses its last rewards to its delegators, and under dpos candidates that never start can stop finality"
        }
        Term::HandoverNeedsVotes => "an unbonding beside a restored key can stop finality",
        Term::StakeHistory | Term::Seats(_) | Term::HalfLife(_) => return None,
    })
}
