//! `GET /finality`.

use std::collections::BTreeSet;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use synod_api::AmountSat;
use synod_api::node::{BlockRef, CheckpointWithHeight, EpochVotes, FinalityStatus};
use synod_explorer_index::names::Names;
use synod_explorer_index::text;

use super::keys::{KeyGroups, handover_keys, links};
use super::{StakeError, node_unreachable_page, percent, share, validator_name};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::table::{download, optional, plain};
use crate::pages::members::margin_words;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::members::{Margin, current_finality, fetch_members};
use crate::views::stake::has_validators;
use crate::views::stake::state::checkpoint_votes;

/// The votes for a checkpoint.
struct VoteRow {
    target: Html,
    source: Html,
    votes: String,
    weight: String,
    share: u64,
    is_justified: bool,
    missing: Vec<Html>,
}

/// What is final.
#[derive(Template)]
#[template(path = "finality.html")]
struct Finality {
    page: Page,
    has_finality: bool,
    rule: &'static str,
    final_block: Option<Html>,
    justified: Option<Html>,
    prevoted: Option<Html>,
    tip: Html,
    lag: String,
    published: String,
    margin: String,
    /// The voters that have not voted lately.
    silent: Vec<Html>,
    handover: Option<KeyGroups>,
    has_votes: bool,
    rows: Vec<VoteRow>,
}

/// Shows what is final, and how far the votes for what follows have come.
pub(crate) async fn finality(State(explorer): State<Views>, visit: Visit) -> Response {
    let found = if has_validators(&explorer) {
        current_finality(&explorer).await.map_err(StakeError::from)
    } else {
        Err(StakeError::NoStake)
    };
    match found {
        Ok(found) => respond(StatusCode::OK, &full(&explorer, &visit, &found).await),
        Err(StakeError::NoStake) => respond(StatusCode::OK, &without(&explorer, &visit)),
        Err(StakeError::NodeUnreachable) => node_unreachable_page(&explorer, &visit),
    }
}

/// `GET /finality.csv`: the votes for each checkpoint.
pub(crate) async fn table(State(explorer): State<Views>, visit: Visit) -> Response {
    let found = match checkpoint_votes(&explorer).await.map_err(StakeError::from) {
        Ok(found) => found,
        Err(StakeError::NoStake) => Vec::new(),
        Err(StakeError::NodeUnreachable) => return node_unreachable_page(&explorer, &visit),
    };
    download(
        "votes",
        &found,
        &[
            ("epoch", &|row| plain(row.target.checkpoint.epoch)),
            ("block", &|row| plain(row.target.checkpoint.hash)),
            ("source_epoch", &|row| plain(row.source.checkpoint.epoch)),
            ("votes", &|row| plain(row.votes)),
            ("weight_sat", &|row| plain(row.weight_sat.to_sat())),
            ("justified", &|row| plain(row.is_justified)),
            ("missing", &|row| {
                Vec::from_iter(row.missing.iter().map(plain)).join(" ")
            }),
            ("height", &|row| optional(row.target.height)),
            ("source_block", &|row| plain(row.source.checkpoint.hash)),
            ("source_height", &|row| optional(row.source.height)),
            ("validators", &|row| optional(row.validators)),
            ("total_sat", &|row| {
                optional(row.total_sat.map(AmountSat::to_sat))
            }),
            ("missing_names", &|row| {
                Vec::from_iter(
                    row.missing
                        .iter()
                        .map(|it| validator_name(*it, &explorer.names)),
                )
                .join("; ")
            }),
        ],
    )
}

fn without(explorer: &Views, visit: &Visit) -> Finality {
    let t = visit.language.texts();
    Finality {
        page: Page::new(explorer, visit, t.finality).in_section("validators"),
        has_finality: false,
        rule: "",
        final_block: None,
        justified: None,
        prevoted: None,
        tip: Html::default(),
        lag: String::new(),
        published: String::new(),
        margin: String::new(),
        silent: Vec::new(),
        handover: None,
        has_votes: false,
        rows: Vec::new(),
    }
}

async fn full(explorer: &Views, visit: &Visit, found: &FinalityStatus) -> Finality {
    let t = visit.language.texts();
    // Else the blocks themselves are the votes, and the node reports how far they have come.
    let has_votes = found.engine == "pos";
    let published = found.published_lag;
    let names = &explorer.names;
    let (section, margin) = match fetch_members(explorer).await {
        Ok(Some(status)) => ("members", Margin::of_members(&status)),
        _ => ("validators", Margin::of_voters(found)),
    };
    let voters = found.voter_sets.iter().flat_map(|set| &set.voters);
    let silent: BTreeSet<_> = voters
        .filter(|it| !it.is_voting)
        .map(|it| it.delegate)
        .collect();
    Finality {
        margin: margin_words(margin, t),
        silent: links(&Vec::from_iter(silent), names),
        handover: found
            .handover
            .as_ref()
            .map(|it| handover_keys(it, names, t)),
        page: Page::new(explorer, visit, t.finality)
            .in_section(section)
            .api("/v1/finality".to_owned()),
        has_finality: true,
        rule: match found.engine.as_str() {
            "pos" => t.rule_pos,
            "dpos" => t.rule_dpos,
            _ => t.rule_members,
        },
        final_block: found.finalized.as_ref().map(block),
        justified: found.justified.as_ref().map(|it| checkpoint(it, t)),
        prevoted: found.prevoted_height.map(html::height_link),
        tip: block(&found.tip),
        lag: text::grouped(u64::from(found.lag_blocks)),
        published: format!(
            "{} {} · {} s",
            text::grouped(u64::from(published.blocks)),
            t.blocks_unit,
            text::grouped(published.seconds)
        ),
        has_votes,
        rows: found
            .epochs
            .iter()
            .map(|it| VoteRow::of(it, names, t))
            .collect(),
    }
}

fn block(it: &BlockRef) -> Html {
    let shown = text::grouped(u64::from(it.height));
    html::block_link(&it.hash.to_string(), &shown)
}

fn checkpoint(it: &CheckpointWithHeight, t: &Texts) -> Html {
    let epoch = text::grouped(it.checkpoint.epoch);
    let height = it.height.map_or_else(
        || t.unknown_block.to_owned(),
        |height| text::grouped(u64::from(height)),
    );
    let link = html::block_link(&it.checkpoint.hash.to_string(), &height);
    html::labeled(&format!("{} {epoch} ·", t.epoch), link)
}

impl VoteRow {
    fn of(it: &EpochVotes, names: &Names, t: &Texts) -> Self {
        let (weight, total) = (it.weight_sat.to_sat(), it.total_sat.map(AmountSat::to_sat));
        Self {
            target: checkpoint(&it.target, t),
            source: checkpoint(&it.source, t),
            votes: super::step::votes(it),
            weight: total.map_or_else(|| "–".to_owned(), |total| percent(weight, total)),
            share: total.map_or(0, |total| share(weight, total)),
            is_justified: it.is_justified,
            missing: links(&it.missing, names),
        }
    }
}
