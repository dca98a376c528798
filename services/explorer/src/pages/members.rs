//! `GET /members`: the members of a permissioned network.

pub(crate) mod votes;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use synod_api::HashHex;
use synod_api::node::{MemberBody, MemberRole, MemberStatus, ProposedChange};
use synod_explorer_index::names::Names;
use synod_explorer_index::text;

use super::block::proposers;
use super::frame::failure::{PageResult, error_page, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::frame::parts::{Fact, fact, rich};
use super::frame::table::{download, name_of, optional, plain, variant};
use crate::state::consensus_health::reachable_members;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::consensus::recent_seals;
use crate::views::members::{Margin, current_members, roster};

/// A member.
struct Row {
    key: Html,
    /// The whole key.
    title: String,
    is_leader: bool,
    is_unreachable: bool,
    height: Option<Html>,
    heard: Html,
    contradictions: u32,
}

/// A change that waits for approvals.
struct Change {
    joins: Option<Html>,
    leaves: Option<Html>,
    approvals: String,
}

/// The quorum, and the engine's terms for roles and rounds.
#[derive(Default)]
struct Rule {
    engine: String,
    text: &'static str,
    tip: Html,
    quorum: String,
    margin: String,
    /// How many members may fail in all.
    tolerated: String,
    is_byzantine: bool,
    term_name: &'static str,
    term: String,
    /// What members are called who propose, and the others.
    leads: &'static str,
    follows: &'static str,
    /// The responding node has to join again.
    needs_new_key: bool,
}

#[derive(Template)]
#[template(path = "members.html")]
struct Members {
    page: Page,
    has_members: bool,
    rule: Rule,
    rows: Vec<Row>,
    changes: Vec<Change>,
    /// Who proposed the last blocks, and in which round.
    rounds: Html,
}

/// Shows the members.
pub(super) async fn members(State(explorer): State<Views>, visit: Visit) -> Response {
    let status = match current_members(&explorer).await {
        Ok(status) => status,
        Err(refusal) => return error_page(&explorer, &visit, refusal),
    };
    let outcome = show(&explorer, &visit, status.as_ref()).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit, status: Option<&MemberStatus>) -> PageResult {
    let (t, now, names) = (
        visit.language.texts(),
        explorer.clock.now(),
        &explorer.names,
    );
    let rounds = match status {
        Some(status) => {
            proposers::rounds(&recent_seals(explorer).await?, &roster(status), names, t).strip
        }
        None => Html::default(),
    };
    let members = status.map_or(&[][..], |it| &it.members);
    let proposed = status.map_or(&[][..], |it| &it.proposed);
    let quorum = status.map_or(0, |it| it.quorum);
    let page = Members {
        page: Page::new(explorer, visit, t.members)
            .in_section("members")
            .api_if(status.is_some(), "/v1/members"),
        has_members: status.is_some(),
        rule: status.map_or_else(Rule::default, |it| Rule::of(it, t)),
        rows: members.iter().map(|it| row(it, names, now, t)).collect(),
        changes: proposed
            .iter()
            .map(|it| change(it, names, quorum))
            .collect(),
        rounds,
    };
    Ok(respond(StatusCode::OK, &page))
}

/// The current step for the home page: the term or round, who leads it, and whether a quorum is reachable.
pub(super) fn step(status: &MemberStatus, names: &Names, t: &Texts) -> Vec<Fact> {
    let rule = Rule::of(status, t);
    let leader = status.leader.map(|it| key(it, names));
    let mut facts = vec![
        fact(rule.term_name, rule.term),
        rich(rule.leads, leader.unwrap_or_else(|| html::text("–"))),
        fact(t.quorum, rule.quorum),
    ];
    let total = status.members.len();
    facts.extend(reachable_members(status).map(|it| fact(t.reachable, format!("{it} / {total}"))));
    facts
}

impl Rule {
    fn of(status: &MemberStatus, t: &Texts) -> Self {
        let (rule, term_name) = match status.engine.as_str() {
            "raft" => (t.rule_raft, t.term),
            "paxos" => (t.rule_paxos, t.ballot),
            "bft" => (t.rule_bft, t.round),
            _ => (t.rule_members, t.round),
        };
        let (leads, follows) = if status.tolerates_lies {
            (t.proposer, t.voter)
        } else {
            (t.leads, t.follows)
        };
        let height = text::grouped(u64::from(status.tip.height));
        Self {
            engine: status.engine.clone(),
            text: rule,
            tip: html::block_link(&status.tip.hash.to_string(), &height),
            quorum: format!("{} / {}", status.quorum, status.members.len()),
            margin: margin_words(Margin::of_members(status), t),
            tolerated: t
                .staking
                .tolerated_in_all
                .replace("{count}", &status.tolerated.to_string()),
            is_byzantine: status.tolerates_lies,
            term_name,
            term: text::grouped(status.term),
            leads,
            follows,
            needs_new_key: status.needs_new_key,
        }
    }
}

pub(super) fn margin_words(margin: Margin, t: &Texts) -> String {
    match margin {
        Margin::Unknown => "–".to_owned(),
        Margin::NoQuorum => t.staking.no_quorum.to_owned(),
        Margin::Spare(count) => count.to_string(),
    }
}

/// `GET /members.csv`.
pub(super) async fn table(State(explorer): State<Views>, visit: Visit) -> Response {
    let status = match current_members(&explorer).await {
        Ok(status) => status,
        Err(refusal) => return error_page(&explorer, &visit, refusal),
    };
    let members = status.map(|status| status.members).unwrap_or_default();
    download(
        "members",
        &members,
        &[
            ("key", &|row| plain(row.key)),
            ("name", &|row| name_of(&explorer, row.key)),
            ("role", &|row| variant(row.role)),
            ("last_signed", &|row| optional(row.height)),
            ("contradictions", &|row| plain(row.contradictions)),
            ("last_heard", &|row| {
                optional(
                    row.last_heard_ms
                        .map(|ms| text::iso_time((ms / 1000).cast_signed())),
                )
            }),
            ("is_self", &|row| plain(row.is_self)),
        ],
    )
}

fn row(it: &MemberBody, names: &Names, now: i64, t: &Texts) -> Row {
    let heard = match it.last_heard_ms {
        _ if it.is_self => html::text(t.this_node),
        None => html::text("–"),
        Some(at) => html::age(i64::try_from(at / 1000).unwrap_or(now), now, t),
    };
    Row {
        key: key(it.key, names),
        title: it.key.to_string(),
        is_leader: it.role == MemberRole::Leader,
        is_unreachable: it.role == MemberRole::Silent,
        height: it.height.map(html::height_link),
        heard,
        contradictions: it.contradictions,
    }
}

fn change(it: &ProposedChange, names: &Names, quorum: u32) -> Change {
    Change {
        joins: it.joins.map(|it| key(it, names)),
        leaves: it.leaves.map(|it| key(it, names)),
        approvals: format!("{} / {quorum}", it.approvals.len()),
    }
}

fn key(key: HashHex, names: &Names) -> Html {
    let key = key.to_string();
    names
        .of(&key)
        .map_or_else(|| html::short(&key), |name| html::text(&name))
}
