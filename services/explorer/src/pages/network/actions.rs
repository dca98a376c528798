//! `POST /network/actions`: what the controls of the page send.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use synod_api::ControlClient;
use synod_api::control::{
    MineNetworkBlocks, NodeState, Partition, ReplaceBlocks, SetNodeLink, SetNodeState,
};
use synod_api::payment_text::Ticker;
use synod_api::problem::code;
use synod_api::wallet::{PaymentBody, TransactionState};
use synod_service::ApiError;

use super::{experiments, wallet_actions};
use crate::pages::frame::form::{self, Form};
use crate::pages::frame::page::Visit;
use crate::state::Explorer;
use crate::state::access::{Role, WithRole};
use crate::state::console::Console;
use crate::texts::Language;

/// The result of an action.
pub(super) enum Outcome {
    Done,
    /// Another page shows it.
    Page(String),
    /// The wallet has signed and stored a transaction that no node has accepted yet.
    Unsent,
}

impl Outcome {
    pub(super) fn unless_unsent(self, paid: &PaymentBody) -> Self {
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

/// Executes the form's `action`. Responds with 202 and the reason if its transaction is not sent yet, and with an empty
/// 202 if the explorer stops meanwhile, as it does for a snapshot.
pub(in crate::pages) async fn act(
    WithRole(explorer): WithRole,
    visit: Visit,
    body: Bytes,
) -> Result<Response, ApiError> {
    let (form, t) = (Form::parse(&body), visit.language.texts());
    console(&explorer)?;
    if explorer.role != Role::Operator {
        let error = ApiError::new(
            StatusCode::UNAUTHORIZED,
            code::UNAUTHORIZED,
            t.forms.signed_out,
        );
        return Err(
            error.with_hint("Open the link that `synod up` printed, or enter the control token.")
        );
    }
    if form.has_secret() {
        return Err(ApiError::bad_request(t.forms.secret));
    }
    let stopping = explorer.shutdown.stopping_owned();
    // A task of its own, so that leaving the page does not interrupt an action halfway.
    let action = tokio::spawn(async move {
        let action = Box::pin(execute(&explorer, console(&explorer)?, &form));
        let result = Ticker::scope(explorer.follower.ticker(), action).await;
        // Two quick actions must not merge into one change of the timeline.
        explorer.sample_network().await;
        result
    });
    let outcome = tokio::select! {
        done = action => done.map_err(ApiError::internal)?,
        () = stopping => return Ok(StatusCode::ACCEPTED.into_response()),
    };
    Ok(
        match outcome.map_err(|error| translated(error, visit.language))? {
            Outcome::Done => StatusCode::NO_CONTENT.into_response(),
            Outcome::Page(page) => {
                (StatusCode::NO_CONTENT, [(header::LOCATION, page)], ()).into_response()
            }
            Outcome::Unsent => (StatusCode::ACCEPTED, t.network_page.unsent).into_response(),
        },
    )
}

fn translated(error: ApiError, language: Language) -> ApiError {
    if language == Language::English {
        return error;
    }
    let problem = error.problem();
    ApiError::new(
        error.status(),
        &problem.code,
        form::reason(problem, language),
    )
}

async fn execute(explorer: &Explorer, console: &Console, form: &Form) -> Result<Outcome, ApiError> {
    match form.text("action") {
        "try-payment" => {
            let key = form.request_key();
            return experiments::payment(explorer, console, key.as_deref()).await;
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
                .find(|producer| producer.name == form.text("producer"))
                .ok_or_else(|| invalid("producer"))?;
            producer
                .client
                .set_running(action == "start-producer")
                .await?;
        }
        _ if form.text("wallet").is_empty() => control(&console.operator.control, form).await?,
        _ => return wallet_actions::execute(explorer, console, form).await,
    }
    Ok(Outcome::Done)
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
