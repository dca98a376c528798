//! Connecting to other Synod nodes, and disconnecting from them.

use serde_json::{Value, json};
use synod_api::node::connection::Dial;

use crate::call::Call;
use crate::error::{Code, Found, Result};
use crate::table::Method;
use crate::{PEER_PORT, find_method, host_and_port, http_url};

const INVALID_PARAMS: Code = Code(-32602);
const ALREADY_ADDED: Code = Code(-23);
const NOT_ADDED: Code = Code(-24);
const NOT_CONNECTED: Code = Code(-29);

fn peer_url(address: &str) -> Option<String> {
    host_and_port(&address.to_lowercase(), PEER_PORT)
        .ok()
        .map(http_url)
}

pub(super) async fn addnode(call: Call) -> Result<Value> {
    let dial = match call.get::<String>("command")?.as_str() {
        "add" => Dial::Always,
        "onetry" => Dial::Once,
        "remove" => Dial::Never,
        _ => {
            let help = find_method("addnode").map(Method::help);
            return Err(Code::MISC.error(help.unwrap_or_default()));
        }
    };
    if call.get_or("v2transport", false)? {
        let message = "Error: v2transport requested but not enabled (see -v2transport)";
        return Err(Code::INVALID_PARAMETER.error(message));
    }
    let invalid = || Code::INVALID_PARAMETER.error("Invalid node address (expected HOST:PORT)");
    let url = peer_url(&call.get::<String>("node")?).ok_or_else(invalid)?;
    let Err(error) = call.context.node.dial_peer(url, dial).await else {
        return Ok(Value::Null);
    };
    Err(match error.status() {
        Some(400) => invalid(),
        Some(404) => {
            NOT_ADDED.error("Error: Node could not be removed. It has not been added previously.")
        }
        _ if error.code() == Some("peer-exists") => {
            ALREADY_ADDED.error("Error: Node already added")
        }
        _ => error.into(),
    })
}

pub(super) async fn disconnectnode(call: Call) -> Result<Value> {
    let node = &call.context.node;
    let address: Option<String> = call.get("address")?;
    let id: Option<i64> = call.get("nodeid")?;
    let id = match (address.as_deref(), id) {
        (Some(address), None) => {
            let url = peer_url(address);
            let mut connections = node.connections().await?.items.into_iter();
            connections
                .find(|connection| peer_url(&connection.address) == url)
                .map(|connection| connection.peer.id)
        }
        (None | Some(""), Some(id)) => u64::try_from(id).ok(),
        _ => return Err(INVALID_PARAMS.error("Only one of address and nodeid should be provided.")),
    };
    let unknown = || NOT_CONNECTED.error("Node not found in connected nodes");
    let id = id.ok_or_else(unknown)?;
    node.disconnect_peer(id)
        .await
        .found()?
        .ok_or_else(unknown)?;
    Ok(Value::Null)
}

pub(super) async fn getaddednodeinfo(call: Call) -> Result<Value> {
    let mut peers = call.context.node.peers().await?;
    peers.retain(|peer| peer.is_configured);
    if let Some(address) = call.get::<Option<String>>("node")? {
        peers.retain(|peer| peer.url == peer_url(&address));
        if peers.is_empty() {
            return Err(NOT_ADDED.error("Error: Node has not been added."));
        }
    }
    let added = peers.iter().map(|peer| {
        let address = peer.url.as_deref().and_then(|url| url.strip_prefix("http://"));
        let connection = peer.is_connected.then(|| json!({"address": address, "connected": "outbound"}));
        json!({"addednode": address, "connected": peer.is_connected, "addresses": connection.as_slice()})
    });
    Ok(added.collect())
}

pub(super) async fn ping(call: Call) -> Result<Value> {
    call.context.node.ping_peers().await?;
    Ok(Value::Null)
}
