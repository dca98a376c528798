//! The nodes, and the state of consensus.

pub(crate) mod condition;
pub(crate) mod progress;
pub(crate) mod sides;
pub(crate) mod tips;
pub(crate) mod topology;
pub(crate) mod wallets;

use synod_api::control::NetworkSnapshot;
use synod_explorer_index::explore::ExploreError;

use self::sides::SideCard;
use self::topology::Topology;
use self::wallets::Wallets;
use super::Views;
use super::consensus::ConsensusView;
use crate::state::monitor::{Entry, ProducerSample};
use crate::texts::Texts;

/// All that the Network page shows.
pub(crate) struct NetworkView {
    pub(crate) topology: Topology,
    pub(crate) consensus: ConsensusView,
    pub(crate) sides: Vec<SideCard>,
    pub(crate) producers: Vec<ProducerSample>,
    pub(crate) operated: Option<Operated>,
}

/// What only a network of `synod up` has.
pub(crate) struct Operated {
    /// The newest entry first.
    pub(crate) timeline: Vec<Entry>,
    pub(crate) interfaces: Vec<(String, String)>,
    pub(crate) snapshots: Vec<NetworkSnapshot>,
    /// `None` if the wallet service does not respond.
    pub(crate) wallets: Option<Wallets>,
}

impl NetworkView {
    pub(crate) async fn load(
        explorer: &Views,
        is_operator: bool,
        t: &'static Texts,
    ) -> Result<Self, ExploreError> {
        let known = explorer.snapshot().await?.tip.height;
        let sample = explorer.state.sample_network().await;
        let mut topology = topology::read(explorer, sample.as_deref(), t).await;
        let mut operated = None;
        if let Some(console) = &explorer.state.console {
            let saved = console.operator.control.snapshots().await;
            operated = Some(Operated {
                timeline: explorer.state.monitor.entries(),
                interfaces: console.interfaces.clone(),
                snapshots: saved.map(|it| it.snapshots).unwrap_or_default(),
                wallets: Wallets::read(explorer, console, is_operator).await,
            });
        }
        let mut snapshot = explorer.snapshot().await?;
        let consensus = ConsensusView::read(explorer, &mut snapshot).await?;
        tips::compare(&mut topology.nodes, known, &mut snapshot).await;
        Ok(Self {
            topology,
            consensus,
            sides: sample
                .as_ref()
                .map(|sample| sides::cards(sample, t))
                .unwrap_or_default(),
            producers: sample
                .map(|sample| sample.producers.clone())
                .unwrap_or_default(),
            operated,
        })
    }
}
