//! `GET /network`: the nodes and their links; under `synod up` also controls and demo wallets.
//!
//! Once a browser has signed in, its script reads the page with its token, which reveals the controls.

mod actions;
mod diagram;

mod timeline;

mod wallets;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use synod_api::control::{NetworkSnapshot, NodeState};

pub(super) use self::actions::act;

use self::timeline::TimelineRow;
use self::wallets::ShownWallets;
use super::block::proposers::Proposers;
use super::frame::failure::{PageResult, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::home::consensus_card::ConsensusCard;
use crate::views::network::sides::SideCard;
use crate::views::network::tips::Standing;
use crate::views::network::{NetworkView, Operated};

use super::reorgs::node_tips;
use crate::state::monitor::ProducerSample;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::network::progress::ProgressLabel;
use crate::views::network::topology::{SeenNode, Topology};

#[derive(Template)]
#[template(path = "network.html")]
struct NetworkPage {
    page: Page,
    consensus: ConsensusCard,
    diagram: Html,
    omitted: Html,
    nodes: Vec<NodeCard>,
    sides: Vec<SideCard>,
    producers: Vec<ProducerSample>,
    controls: Option<Controls>,
}

impl NetworkPage {
    fn node_name(&self, producer: &ProducerSample) -> Option<&str> {
        Some(&self.nodes.get(producer.node?)?.seen.name)
    }
}

/// What only a network of `synod up` has.
struct Controls {
    timeline: Vec<TimelineRow>,
    interfaces: Vec<(String, String)>,
    has_faults: bool,
    is_mined: bool,
    snapshots: Vec<NetworkSnapshot>,
    demo: ShownWallets,
}

/// A node as the diagram and the list show it.
struct NodeCard {
    seen: SeenNode,
    height: String,
    tip: Html,
    /// The class and the words of its state.
    class: &'static str,
    state: String,
    /// Its role as a member, or its miners or validators.
    role: String,
    /// The color that its blocks have in the strip of proposers.
    color: Option<&'static str>,
    /// It leads the members, or produced the latest block.
    is_highlighted: bool,
    /// Its delay and message loss, if any.
    fault: String,
    /// The names of the nodes that it is connected to.
    links: Vec<Html>,
}

impl NodeCard {
    fn of(seen: SeenNode, proposers: &Proposers, t: &Texts) -> Self {
        let (class, state) = match (seen.state, seen.standing) {
            (NodeState::Stopped, _) => ("off", t.network_page.node_stopped.to_owned()),
            (NodeState::Paused, _) => ("pending", t.network_page.node_paused.to_owned()),
            _ if !seen.is_reachable => ("off", t.unreachable.to_owned()),
            (_, Some(standing)) => describe(&seen, standing, t),
            (_, None) => ("ok", t.network_page.connected.to_owned()),
        };
        let is_own = |name: &String| *name == seen.name || seen.producers.contains(name);
        let mut newest_first = proposers.by_height.values().rev().enumerate();
        let own = newest_first.find(|(_, it)| is_own(&it.name));
        let delay = (seen.delay_ms > 0).then(|| format!("+{} ms", seen.delay_ms));
        let loss = (seen.drop_percent > 0)
            .then(|| format!("{} {} %", t.network_page.loss, seen.drop_percent));
        let fault: Vec<String> = delay.into_iter().chain(loss).collect();
        let has_latest = !seen.producers.is_empty() && matches!(own, Some((0, _)));
        Self {
            height: node_tips::height(&seen),
            tip: node_tips::tip(&seen),
            class,
            state,
            role: seen
                .role
                .map_or_else(|| seen.producers.join(", "), str::to_owned),
            color: own.map(|(_, it)| it.class),
            is_highlighted: seen.is_leader || has_latest,
            fault: fault.join(" · "),
            links: Vec::new(),
            seen,
        }
    }

    /// Its name, or a key that looks short and copies whole.
    fn label(&self) -> Html {
        html::short(&self.seen.name)
    }

    fn url(&self) -> Option<&str> {
        self.seen.url.as_deref()
    }

    fn is_running(&self) -> bool {
        self.seen.state == NodeState::Running
    }
}

/// During a partition or a halt, having the explorer's tip says little about a node, so it gets the state of its side.
fn describe(seen: &SeenNode, standing: Standing, t: &Texts) -> (&'static str, String) {
    let Some(progress) = seen.progress else {
        return node_tips::describe(standing, t.network_page.in_sync, t);
    };
    let label = ProgressLabel::new(progress, t);
    match standing {
        Standing::OtherBranch => (label.class, t.other_branch.to_owned()),
        _ => (label.class, label.state.to_owned()),
    }
}

/// Shows the network.
pub(super) async fn network(State(explorer): State<Views>, visit: Visit) -> Response {
    let outcome = show(&explorer, &visit).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit) -> PageResult {
    let t = visit.language.texts();
    let found = NetworkView::load(explorer, visit.is_operator(), t).await?;
    let page = Page::new(explorer, visit, t.network)
        .in_section("network")
        .api("/v1/network".to_owned());
    let Topology {
        nodes: seen,
        links,
        omitted_count,
    } = found.topology;
    let controls = found
        .operated
        .map(|it| Controls::of(it, explorer, &page, &seen));
    let consensus = ConsensusCard::of(explorer, &found.consensus, &page);
    let names: Vec<String> = seen.iter().map(|it| it.name.clone()).collect();
    let mut nodes = Vec::new();
    for (index, seen) in seen.into_iter().enumerate() {
        let is_linked = |other: &usize| links.contains(&(index.min(*other), index.max(*other)));
        let linked = (0..names.len()).filter(is_linked);
        let linked: Vec<Html> = linked.map(|it| html::short(&names[it])).collect();
        let mut card = NodeCard::of(seen, &consensus.proposers, t);
        card.links = linked;
        nodes.push(card);
    }
    let page = NetworkPage {
        omitted: crate::pages::frame::parts::omitted(omitted_count, page.t),
        diagram: diagram::draw(&nodes, &links, t),
        page,
        consensus,
        nodes,
        controls,
        sides: found.sides,
        producers: found.producers,
    };
    Ok(respond(StatusCode::OK, &page))
}

impl Controls {
    fn of(operated: Operated, explorer: &Views, page: &Page, nodes: &[SeenNode]) -> Self {
        let is_faulty = |it: &SeenNode| it.side > 0 || it.delay_ms + it.drop_percent > 0;
        Self {
            timeline: timeline::rows(&operated.timeline, explorer, page.t),
            interfaces: operated.interfaces,
            has_faults: nodes.iter().any(is_faulty),
            is_mined: !page.has_validators && !page.has_members,
            snapshots: operated.snapshots,
            demo: ShownWallets::of(operated.wallets.as_ref(), explorer, page),
        }
    }
}
