//! `POST /network/session` and `POST /network/actions`: what the controls of the page send.

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use synod_api::ControlClient;
use synod_api::control::{
    MineNetworkBlocks, NodeState, Partition, ReplaceBlocks, SetNodeLink, SetNodeState,
};
use synod_api::payment_text::Ticker;
use synod_service::ApiError;

use super::{experiments, wallet_actions};
use crate::pages::common::form::Form;
use crate::state::Explorer;
use crate::state::console::Console;

fn console(explorer: &Explorer) -> Result<&Console, ApiError> {
    let missing = || ApiError::not_found("Only a network of `synod up` can be operated here.");
    explorer.console.as_deref().ok_or_else(missing)
}

/// Responds with the browser's token.
pub(in crate::pages) async fn sign_in(
    State(explorer): State<Explorer>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let token = console(&explorer)?.operator.sign_in(&headers)?.to_owned();
    Ok(([(header::CACHE_CONTROL, "no-store")], token).into_response())
}

/// Executes the form's `action`. Responds with 202 if the explorer stops meanwhile, as it does for a snapshot.
pub(in crate::pages) async fn act(
    State(explorer): State<Explorer>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, ApiError> {
    console(&explorer)?.operator.check(&headers)?;
    let stopping = explorer.shutdown.stopping_owned();
    // A task of its own, so that leaving the page does not interrupt an action halfway.
    let action = tokio::spawn(async move {
        let (console, form) = (console(&explorer)?, Form::parse(&body));
        let action = Box::pin(execute(&explorer, console, &form));
        let result = Ticker::scope(explorer.follower.ticker(), action).await;
        // Two quick actions must not merge into one change of the timeline.
        explorer.sample_network().await;
        result
    });
    let page = tokio::select! {
        done = action => done.map_err(ApiError::internal)??,
        () = stopping => return Ok(StatusCode::ACCEPTED.into_response()),
    };
    let location = page.map(|page| [(header::LOCATION, page)]);
    Ok((StatusCode::NO_CONTENT, location, ()).into_response())
}

/// Returns the page that shows the result, if that is another one.
async fn execute(
    explorer: &Explorer,
    console: &Console,
    form: &Form,
) -> Result<Option<String>, ApiError> {
    match form.text("action") {
        "try-payment" => return experiments::payment(explorer, console).await.map(Some),
        "try-partition" => return experiments::partition(explorer, console).await.map(Some),
        "try-double-spend" => return experiments::double_spend(explorer, console).await.map(Some),
        action @ ("start-producer" | "stop-producer") => {
            let producer = console
                .producers
                .iter()
                .find(|producer| producer.name == form.text("producer"))
                .ok_or_else(|| invalid("producer"))?;
            producer
                .client
                .set_running(action == "start-producer")
                .await?;
        }
        _ if form.text("wallet").is_empty() => control(&console.operator.control, form).await?,
        _ => wallet_actions::execute(explorer, console, form).await?,
    }
    Ok(None)
}

async fn control(control: &ControlClient, form: &Form) -> Result<(), ApiError> {
    let node = form.text("node");
    let set_state = |state| {
        control.set_node_state(
            node,
            SetNodeState {
                state,
                at_once: false,
            },
        )
    };
    match form.text("action") {
        "stop" => drop(set_state(NodeState::Stopped).await?),
        "start" => drop(set_state(NodeState::Running).await?),
        "delay" => {
            let link = SetNodeLink {
                delay_ms: Some(number(form, "delay_ms")?),
                drop_percent: None,
            };
            control.set_node_link(node, link).await?;
        }
        "partition" => {
            // A checkbox has the name of its node. The other nodes form the second side.
            let nodes = control.nodes().await?.nodes.into_iter().map(|it| it.name);
            let sides = vec![nodes.filter(|it| !form.text(it).is_empty()).collect()];
            control.part(&Partition { sides }).await?;
        }
        "follow" => drop(control.follow_node(node).await?),
        "heal" => drop(control.heal().await?),
        "mine" => {
            let blocks = MineNetworkBlocks {
                blocks: number(form, "blocks")?,
                to: None,
                node: (!node.is_empty()).then(|| node.to_owned()),
            };
            control.mine(&blocks).await?;
        }
        "reorg" => {
            let blocks = ReplaceBlocks {
                depth: number(form, "depth")?,
                drop: Vec::new(),
                keep_mempool: false,
            };
            control.reorg(&blocks).await?;
        }
        "snapshot" => drop(control.save_snapshot(form.text("name")).await?),
        "revert" => drop(control.revert_to_snapshot(form.text("name")).await?),
        _ => return Err(invalid("action")),
    }
    Ok(())
}

fn number(form: &Form, field: &str) -> Result<u32, ApiError> {
    form.text(field).parse().map_err(|_| invalid(field))
}

pub(super) fn invalid(field: &str) -> ApiError {
    ApiError::bad_request(format!("The field `{field}` is missing or invalid."))
}
