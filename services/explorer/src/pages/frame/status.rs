//! The consensus engine and its health, which every page shows.

use super::html::{self, Html};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::network::condition::Condition;

/// The badge in the header, and the banner below it.
#[derive(Clone, Debug)]
pub(crate) struct Status {
    /// Such as "BFT, halted"; `None` until the node has named its engine.
    pub(crate) summary: Option<String>,
    /// The color of both.
    pub(crate) class: &'static str,
    pub(crate) notice: Option<Html>,
    pub(crate) is_halted: bool,
    pub(crate) is_partitioned: bool,
}

impl Status {
    pub(crate) fn new(explorer: &Views, t: &Texts) -> Self {
        let condition = Condition::of(explorer, t);
        let add_side = |before, (nodes, state): &(String, String)| {
            let values = [
                ("before", before),
                ("nodes", html::linked("/network", html::text(nodes))),
                ("state", html::text(state)),
            ];
            html::sentence(t.network_page.other_side, &values)
        };
        let own = condition.notice.as_deref().map(html::text);
        Self {
            summary: condition.summary,
            class: condition.class,
            notice: own.map(|own| condition.other_sides.iter().fold(own, add_side)),
            is_halted: condition.health.is_halted(),
            is_partitioned: condition.is_partitioned,
        }
    }
}
