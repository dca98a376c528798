//! The prevotes and precommits of BFT's latest round.

use askama::Template;
use synod_api::node::{MemberStatus, MemberVote, VotingRound};
use synod_explorer_index::text;

use crate::pages::block::proposers::{Proposer, Proposers};
use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;

/// The votes of one kind.
struct Row<'a> {
    name: &'static str,
    /// The class and the tooltip of each member's square.
    squares: Vec<(&'a str, String)>,
    /// The votes for a block; nil votes are not counted.
    count: usize,
}

#[derive(Template)]
#[template(path = "_votes.html")]
struct Votes<'a> {
    label: Html,
    rows: [Row<'a>; 2],
    quorum: usize,
}

pub(crate) fn draw(
    round: &VotingRound,
    status: &MemberStatus,
    proposers: &Proposers,
    t: &Texts,
) -> Html {
    let row = |name, votes: &[MemberVote]| {
        let square = |key| {
            let Proposer { class, name } = proposers.by_id.get(&format!("{key}"))?;
            Some(match votes.iter().find(|it| it.member == key) {
                Some(MemberVote { block: Some(_), .. }) => (*class, name.clone()),
                Some(_) => ("missed", format!("{name}: {}", t.nil_vote)),
                None => ("absent", format!("{name}: {}", t.no_vote)),
            })
        };
        Row {
            name,
            squares: status
                .members
                .iter()
                .filter_map(|it| square(it.key))
                .collect(),
            count: votes.iter().filter(|it| it.block.is_some()).count(),
        }
    };
    let pattern = if round.is_decided {
        t.votes_decided
    } else {
        t.votes_open
    };
    let values = [("height", round.height), ("round", round.round)];
    let values = values.map(|(name, it)| (name, html::text(&text::grouped(it.into()))));
    Html::of(&Votes {
        label: html::sentence(pattern, &values),
        rows: [
            row(t.prevotes, &round.prevotes),
            row(t.precommits, &round.precommits),
        ],
        quorum: status.quorum as usize,
    })
}
