//! The node's version and peers.

use std::net::{IpAddr, SocketAddr};
use std::time::UNIX_EPOCH;

use serde_json::{Value, json};
use synod_api::node::PeerDirection;
use synod_api::node::connection::PeerConnection;

use super::chain::chain_and_status;
use crate::amount::btc;
use crate::call::Call;
use crate::error::Result;
use crate::render::object;

/// The release of Bitcoin Core whose interface this is. Clients choose their calls by it.
const VERSION: u32 = 280_100;

/// Returns the service bits and their names, for a node that has all blocks or only recent ones.
fn services(is_pruned: bool) -> (&'static str, &'static [&'static str]) {
    if is_pruned {
        ("0000000000000408", &["WITNESS", "NETWORK_LIMITED"])
    } else {
        (
            "0000000000000409",
            &["NETWORK", "WITNESS", "NETWORK_LIMITED"],
        )
    }
}

pub(super) async fn getnetworkinfo(call: Call) -> Result<Value> {
    let node = &call.context.node;
    let (chain, status) = chain_and_status(node).await?;
    let (mempool, connections) = tokio::try_join!(node.mempool(), node.connections())?;
    let peers = connections.items;
    let outbound = || {
        peers
            .iter()
            .map(|connection| &connection.peer)
            .filter(|peer| peer.direction == PeerDirection::Outbound)
    };
    let mut offsets: Vec<_> = outbound().filter_map(|it| it.clock_offset_s).collect();
    offsets.sort_unstable();
    let networks = ["ipv4", "ipv6"].map(|name| {
        json!({
            "name": name, "limited": false, "reachable": true,
            "proxy": "", "proxy_randomize_credentials": false,
        })
    });
    let (bits, names) = services(chain.pruned);
    Ok(json!({
        "version": VERSION,
        "subversion": call.context.subversion,
        "protocolversion": synod_api::p2p::PROTOCOL_VERSION,
        "localservices": bits,
        "localservicesnames": names,
        "localrelay": true,
        "timeoffset": offsets.get(offsets.len() / 2).unwrap_or(&0),
        "networkactive": true,
        "connections": peers.len(),
        "connections_in": peers.len() - outbound().count(),
        "connections_out": outbound().count(),
        "networks": networks,
        "relayfee": btc(status.min_relay_fee_sat_kvb),
        "incrementalfee": btc(mempool.incremental_fee_sat_kvb),
        "localaddresses": [],
        "warnings": chain.warnings,
    }))
}

pub(super) async fn getconnectioncount(call: Call) -> Result<Value> {
    Ok(call.context.node.connections().await?.items.len().into())
}

pub(super) async fn getnettotals(call: Call) -> Result<Value> {
    let connections = call.context.node.connections().await?;
    Ok(json!({
        "totalbytesrecv": connections.bytes_received,
        "totalbytessent": connections.bytes_sent,
        // As in Core, `setmocktime` does not apply.
        "timemillis": UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64,
        // Core's values for a node without a daily upload target.
        "uploadtarget": {
            "timeframe": 86_400, "target": 0, "target_reached": false, "serve_historical_blocks": true,
            "bytes_left_in_cycle": 0, "time_left_in_cycle": 0,
        },
    }))
}

pub(super) async fn getpeerinfo(call: Call) -> Result<Value> {
    let peers = call.context.node.connections().await?.items;
    Ok(peers.iter().map(describe_peer).collect())
}

fn describe_peer(connection: &PeerConnection) -> Value {
    let peer = &connection.peer;
    let is_inbound = peer.direction == PeerDirection::Inbound;
    let (bits, names) = services(peer.prune_height.is_some());
    let identity = json!({
        "id": peer.id,
        "addr": connection.address,
        "network": network_of(&connection.address),
        "services": bits,
        "servicesnames": names,
        "version": synod_api::p2p::PROTOCOL_VERSION,
        "subver": peer.agent.as_deref().unwrap_or_default(),
        "inbound": is_inbound,
        "connection_type": match (is_inbound, connection.is_manual) {
            (true, _) => "inbound",
            (false, true) => "manual",
            (false, false) => "outbound-full-relay",
        },
        "startingheight": connection.starting_height.map_or(-1, i64::from),
        "synced_headers": peer.height.map_or(-1, i64::from),
        "synced_blocks": peer.height.map_or(-1, i64::from),
    });
    let activity = json!({
        "conntime": connection.added_at.unwrap_or(0),
        // Each exchange is a request with its response.
        "lastsend": peer.last_seen.unwrap_or(0),
        "lastrecv": peer.last_seen.unwrap_or(0),
        "last_block": connection.last_block_at.unwrap_or(0),
        "last_transaction": connection.last_transaction_at.unwrap_or(0),
        "bytessent": peer.bytes_sent,
        "bytesrecv": peer.bytes_received,
        "timeoffset": peer.clock_offset_s.unwrap_or(0),
        "pingtime": connection.round_trip_s,
        "bytessent_per_msg": {"*other*": peer.bytes_sent},
        // The repeated handshake is this protocol's ping and pong.
        "bytesrecv_per_msg": {
            "pong": connection.handshake_bytes_received,
            "*other*": peer.bytes_received.saturating_sub(connection.handshake_bytes_received),
        },
    });
    // Typed clients require these fields of the wire protocol. The values say that a feature is not in use.
    let unused = json!({
        "addrbind": "0.0.0.0:0", "relaytxes": true, "bip152_hb_to": false, "bip152_hb_from": false, "presynced_headers": -1,
        "inflight": [], "addr_relay_enabled": false, "addr_processed": 0, "addr_rate_limited": 0, "permissions": [],
        "minfeefilter": btc(0_u64), "transport_protocol_type": "v1", "session_id": "",
    });
    object([identity, activity, unused])
}

/// Classifies `HOST:PORT`. A name is not resolved, and counts as local.
fn network_of(address: &str) -> &'static str {
    match address
        .parse::<SocketAddr>()
        .map(|address| address.ip().to_canonical())
    {
        Ok(IpAddr::V4(ip)) if !(ip.is_loopback() || ip.is_private() || ip.is_link_local()) => {
            "ipv4"
        }
        Ok(IpAddr::V6(ip))
            if !(ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local()) =>
        {
            "ipv6"
        }
        _ => "not_publicly_routable",
    }
}
