//! Methods about the service itself.

use std::time::Duration;

use serde_json::{Value, json};
use synod_api::node::{EventKind, Topic};

use crate::call::Call;
use crate::context::Context;
use crate::error::{Code, Result};
use crate::table::{self, Method};

/// How long `syncwithvalidationinterfacequeue` waits for ZMQ.
const SYNC_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn echo(call: Call) -> Result<Value> {
    serde_json::to_value(&call.arguments.values)
        .map_err(|error| Code::MISC.error(error.to_string()))
}

pub(super) async fn getsynodinfo(call: Call) -> Result<Value> {
    Ok(json!({"version": env!("CARGO_PKG_VERSION"), "node": call.context.node.root()}))
}

pub(super) async fn getzmqnotifications(call: Call) -> Result<Value> {
    let notifications = call.context.zmq.iter().map(|(topic, address)| {
        json!({
            "type": format!("pub{}", topic.name()),
            "address": format!("tcp://{address}"),
            // In ZMQ 0 means that the number of queued messages has no limit. Their size has one.
            "hwm": 0,
        })
    });
    Ok(notifications.collect())
}

pub(super) async fn help(call: Call) -> Result<Value> {
    let has_wallet = call.context.wallet.is_some();
    let name = call.get_or("command", String::new())?;
    if !name.is_empty() {
        let unknown = || format!("help: unknown command: {name}");
        let method = table::find(&name, has_wallet);
        return Ok(method.map_or_else(unknown, Method::help).into());
    }
    let sections = table::categories(has_wallet).map(|(heading, methods)| {
        let mut lines: Vec<_> = methods.iter().map(Method::usage).collect();
        lines.sort();
        format!("== {heading} ==\n{}", lines.join("\n"))
    });
    Ok(sections.collect::<Vec<_>>().join("\n\n").into())
}

/// `wait` delays the response by milliseconds; Core's test framework always passes it.
pub(super) async fn stop(call: Call) -> Result<Value> {
    let wait = Duration::from_millis(call.get_or("wait", 0_u32)?.into());
    call.context.on_stop.begin();
    tokio::time::sleep(wait).await;
    Ok("Synod stopping".into())
}

/// Wallets need no wait: each of their methods first catches up with the node.
pub(super) async fn syncwithvalidationinterfacequeue(call: Call) -> Result<Value> {
    let newest = call.context.node.newest_event().await?.id;
    if !call.context.zmq.is_empty() {
        tokio::time::timeout(SYNC_TIMEOUT, wait_for_zmq(&call.context, newest))
            .await
            .map_err(|_| Code::MISC.error("Timed out waiting for ZMQ notifications"))??;
    }
    Ok(Value::Null)
}

async fn wait_for_zmq(context: &Context, event_id: u64) -> Result<()> {
    let mut position = context.zmq_position.subscribe();
    let handled = *position.borrow();
    if handled >= event_id {
        return Ok(());
    }
    // The first id after a node's restart has no event, so the publisher never gets it. It follows a gap in the ids.
    let mut events = context.node.events(&Topic::ALL, Some(event_id - 1));
    let event = events.next().await?;
    if !matches!(event.kind, EventKind::Resync { .. }) {
        // The context holds the sender, so the channel stays open.
        drop(position.wait_for(|id| *id >= event_id).await);
    }
    Ok(())
}

pub(super) async fn uptime(call: Call) -> Result<Value> {
    Ok(call.context.started.elapsed().as_secs().into())
}
