//! Renders the stake section of a review: amount, delegate, unbonding period and slashing risk.

use std::fmt::Write;

use synod_wallet_core::{
    amount::format_btc,
    psbt::{Review, Role, StakeView},
    stake::{StakeKind, StakeTag, StakeTerms},
};

/// Renders the part of a review that is about this wallet's stake; empty where there is none.
pub(super) fn render(review: &Review) -> String {
    let mut text = String::new();
    let spent: Vec<&StakeView> = review
        .inputs
        .iter()
        .filter_map(|input| input.stake.as_ref())
        .collect();
    // Writing into a string cannot fail.
    if let Some(tag) = spent.first().and_then(|stake| stake.spent_by) {
        let _ = writeln!(text, "stake        {}", meaning(tag));
    }
    if let Some(registration) = &review.registration {
        let name = registration.name.as_deref();
        let name = name.map_or_else(String::new, |name| format!(" as {name}"));
        let _ = writeln!(
            text,
            "registers    the sealing key {}{name}, anchor {}, commission {} %",
            registration.delegate, registration.anchor, registration.commission_percent
        );
    }
    let own = review
        .outputs
        .iter()
        .filter(|output| output.role == Role::Stake);
    for output in own {
        let Some(stake) = &output.stake else { continue };
        let amount = format_btc(output.amount_sat);
        let _ = writeln!(text, "stake        {amount} {}", standing(stake));
    }
    let created = review
        .outputs
        .iter()
        .filter_map(|output| output.stake.as_ref());
    let only_delegations = created
        .chain(spent)
        .all(|stake| stake.kind == StakeKind::Bonded && !stake.is_registration);
    let concerns_stake = !text.is_empty();
    match &review.claimed_terms {
        Some(terms) if concerns_stake => text.push_str(&terms_text(terms, only_delegations)),
        None if concerns_stake => {
            text.push_str("terms        not stated in the file; the whole amount may be at risk\n");
        }
        _ => {}
    }
    text
}

fn meaning(tag: StakeTag) -> &'static str {
    match tag {
        StakeTag::Unbond => {
            "is unbonded: it no longer counts, and can be slashed until unbonding ends"
        }
        StakeTag::Redelegate => "backs another delegate from now on",
        StakeTag::Withdraw => "is withdrawn",
        StakeTag::Renew => "is registered again",
    }
}

fn standing(stake: &StakeView) -> String {
    let whom = if stake.delegate.is_key() {
        stake.delegate.to_string()
    } else {
        "nobody".to_owned()
    };
    match (stake.kind, stake.is_registration) {
        (StakeKind::Bonded, true) => format!("bonded, registers {whom}"),
        (StakeKind::Bonded, false) => format!("delegated to {whom}"),
        (StakeKind::Unbonding, _) => format!("unbonding, was for {whom}"),
    }
}

/// The terms are a claim, and the text says so.
fn terms_text(terms: &StakeTerms, only_delegations: bool) -> String {
    let risk = if terms.has_liquid_votes() && only_delegations {
        "votes are never slashed and can be withdrawn at any time".to_owned()
    } else {
        format!(
            "withdrawable {} blocks after unbonding, {} % slashed if the key equivocates. A slashing starts a new unbonding period for the rest",
            terms.unbonding_blocks, terms.slash_percent
        )
    };
    format!(
        "terms        as stated in the file, not verified: engine {}, {risk}.\n",
        printable(&terms.engine)
    )
}

/// Security: what a file claims must not steer the terminal.
fn printable(text: &str) -> String {
    let shown = text.chars().filter(char::is_ascii_alphanumeric);
    shown.take(16).collect()
}
