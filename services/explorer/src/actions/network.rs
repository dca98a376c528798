//! What the operator of `synod up` does to its network.

mod experiments;
mod wallets;

use std::collections::BTreeMap;

use synod_api::ControlClient;
use synod_api::control::{
    MineNetworkBlocks, NodeState, Partition, ReplaceBlocks, SetNodeLink, SetNodeState,
};
use synod_api::payment_text::Ticker;
use synod_api::wallet::{PaymentBody, TransactionState};
use synod_service::ApiError;

use super::Actions;
use crate::state::Explorer;
use crate::state::access::Role;
use crate::state::console::Console;

/// An `action` with its arguments.
pub(crate) struct Command {
    pub(crate) fields: BTreeMap<String, String>,
    /// The idempotency key of its payment.
    pub(crate) key: Option<String>,
}

impl Command {
    fn text(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", |text| text.trim())
    }
}

impl Actions {
    /// Returns whether the request may operate the network.
    ///
    /// # Errors
    /// The network is none of `synod up`.
    pub(crate) fn may_operate(&self) -> Result<bool, ApiError> {
        console(&self.explorer)?;
        Ok(self.role == Role::Operator)
    }

    /// Executes a command; `None` if the explorer stops meanwhile, as it does for a snapshot.
    pub(crate) async fn operate(self, command: Command) -> Result<Option<Outcome>, ApiError> {
        if !self.may_operate()? {
            return Err(ApiError::internal(
                "a command without the role of the operator",
            ));
        }
        let explorer = self.explorer;
        let stopping = explorer.shutdown.stopping_owned();
        // A task of its own, so that leaving the page does not interrupt an action halfway.
        let action = tokio::spawn(async move {
            let action = Box::pin(execute(&explorer, console(&explorer)?, &command));
            let result = Ticker::scope(explorer.follower.ticker(), action).await;
            // Two quick actions must not merge into one change of the timeline.
            explorer.sample_network().await;
            result
        });
        tokio::select! {
            done = action => done.map_err(ApiError::internal)?.map(Some),
            () = stopping => Ok(None),
        }
    }
}

/// The result of an action.
pub(crate) enum Outcome {
    Done,
    /// Another page shows it.
    Page(String),
    /// The wallet has signed and stored a transaction that no node has accepted yet.
    Unsent,
}

impl Outcome {
    fn unless_unsent(self, paid: &PaymentBody) -> Self {
        match paid.state {
            TransactionState::Unsent => Self::Unsent,
            _ => self,
        }
    }
}

fn console(explorer: &Explorer) -> Result<&Console, ApiError> {
    let missing = || ApiError::not_found("Only a network of `synod up` can be operated here.");
    explorer.console.as_deref().ok_or_else(missing)
}

async fn execute(
    explorer: &Explorer,
    console: &Console,
    command: &Command,
) -> Result<Outcome, ApiError> {
    match command.text("action") {
        "try-payment" => {
            return experiments::payment(explorer, console, command.key.as_deref()).await;
        }
        "try-partition" => {
            return experiments::partition(explorer, console)
                .await
                .map(Outcome::Page);
        }
        "try-double-spend" => {
            return experiments::double_spend(explorer, console)
                .await
                .map(Outcome::Page);
        }
        action @ ("start-producer" | "stop-producer") => {
            let producer = console
                .producers
                .iter()
                .find(|producer| producer.name == command.text("producer"))
                .ok_or_else(|| invalid("producer"))?;
            producer
                .client
                .set_running(action == "start-producer")
                .await?;
        }
        _ if command.text("wallet").is_empty() => {
            control(&console.operator.control, command).await?;
        }
        _ => return wallets::execute(explorer, console, command).await,
    }
    Ok(Outcome::Done)
}

async fn control(control: &ControlClient, command: &Command) -> Result<(), ApiError> {
    let node = command.text("node");
    let set_state = |state| {
        control.set_node_state(
            node,
            SetNodeState {
                state,
                at_once: false,
            },
        )
    };
    match command.text("action") {
        "stop" => drop(set_state(NodeState::Stopped).await?),
        "start" => drop(set_state(NodeState::Running).await?),
        "delay" => {
            let link = SetNodeLink {
                delay_ms: Some(number(command, "delay_ms")?),
                drop_percent: None,
            };
            control.set_node_link(node, link).await?;
        }
        "partition" => {
            // A checkbox has the name of its node. The other nodes form the second side.
            let nodes = control.nodes().await?.nodes.into_iter().map(|it| it.name);
            let sides = vec![nodes.filter(|it| !command.text(it).is_empty()).collect()];
            control.part(&Partition { sides }).await?;
        }
        "follow" => drop(control.follow_node(node).await?),
        "heal" => drop(control.heal().await?),
        "mine" => {
            let blocks = MineNetworkBlocks {
                blocks: number(command, "blocks")?,
                to: None,
                node: (!node.is_empty()).then(|| node.to_owned()),
            };
            control.mine(&blocks).await?;
        }
        "reorg" => {
            let blocks = ReplaceBlocks {
                depth: number(command, "depth")?,
                drop: Vec::new(),
                keep_mempool: false,
            };
            control.reorg(&blocks).await?;
        }
        "snapshot" => drop(control.save_snapshot(command.text("name")).await?),
        "revert" => drop(control.revert_to_snapshot(command.text("name")).await?),
        _ => return Err(invalid("action")),
    }
    Ok(())
}

fn number(command: &Command, field: &str) -> Result<u32, ApiError> {
    command.text(field).parse().map_err(|_| invalid(field))
}

fn invalid(field: &str) -> ApiError {
    ApiError::bad_request(format!("The field `{field}` is missing or invalid."))
}
