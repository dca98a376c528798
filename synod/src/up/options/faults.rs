//! Faults injected at startup: the table `faults` of a network's configuration file.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use serde::Deserialize;
use synod_api::control::{NodeState, SetNodeLink, SetNodeState};

use crate::control::net::{parse_delay, parse_share, parse_sides};
use crate::failure::Failure;
use crate::up::NodeControl;

/// Faults as `synod net` and `synod node` make them.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(in crate::up) struct Faults {
    /// Sides, such as `node-1,node-2/node-3`.
    partition: Option<String>,
    /// Nodes whose messages are delayed.
    delay: BTreeMap<String, Delay>,
    /// Nodes that lose messages.
    drop: BTreeMap<String, Share>,
    /// Nodes that are frozen.
    paused: Vec<String>,
    /// Nodes that do not run.
    stopped: Vec<String>,
}

/// Milliseconds, written with a unit.
#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
struct Delay(u32);

impl TryFrom<String> for Delay {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        parse_delay(&text).map(Self)
    }
}

/// A percentage, written `5%`.
#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
struct Share(u32);

impl TryFrom<String> for Share {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        parse_share(&text).map(Self)
    }
}

impl Faults {
    /// Returns whether the file has none.
    pub(in crate::up) fn is_empty(&self) -> bool {
        let are_links_sound =
            self.partition.is_none() && self.delay.is_empty() && self.drop.is_empty();
        are_links_sound && self.paused.is_empty() && self.stopped.is_empty()
    }

    /// Injects the faults into running nodes.
    ///
    /// # Errors
    /// They name a node that is not there.
    pub(in crate::up) async fn begin(&self, nodes: &NodeControl) -> Result<()> {
        let begun = self.apply(nodes).await;
        begun.map_err(|failure| anyhow!("faults: {failure}"))
    }

    async fn apply(&self, nodes: &NodeControl) -> Result<(), Failure> {
        if let Some(sides) = &self.partition {
            nodes.part(&parse_sides(sides)).await?;
        }
        for name in self.delay.keys().chain(self.drop.keys()) {
            let link = SetNodeLink {
                delay_ms: self.delay.get(name).map(|it| it.0),
                drop_percent: self.drop.get(name).map(|it| it.0),
            };
            nodes.set_link(name, link).await?;
        }
        let paused = self.paused.iter().map(|name| (name, NodeState::Paused));
        let stopped = self.stopped.iter().map(|name| (name, NodeState::Stopped));
        for (name, state) in stopped.chain(paused) {
            let at_once = false;
            nodes
                .set_state(name, SetNodeState { state, at_once })
                .await?;
        }
        Ok(())
    }
}
