//! The node's version and peers.

use std::time::UNIX_EPOCH;

use serde_json::{Value, json};
use synod_api::node::PeerDirection;

use crate::amount::btc;
use crate::call::Call;
use crate::error::Result;
use crate::render::without_nulls;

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
    let (chain, mempool, status) =
        tokio::try_join!(node.chain(), node.mempool(), node.node_status())?;
    let peers = node.connections().await?.items;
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

/// Fields that describe Bitcoin's peer-to-peer protocol are left out.
pub(super) async fn getpeerinfo(call: Call) -> Result<Value> {
    let peers = call.context.node.connections().await?.items;
    let shown = peers.iter().map(|connection| {
        let peer = &connection.peer;
        let is_inbound = peer.direction == PeerDirection::Inbound;
        let (bits, names) = services(peer.prune_height.is_some());
        without_nulls(json!({
            "id": peer.id,
            "addr": connection.address,
            "services": bits,
            "servicesnames": names,
            "lastrecv": peer.last_seen,
            "bytessent": peer.bytes_sent,
            "bytesrecv": peer.bytes_received,
            "timeoffset": peer.clock_offset_s,
            "pingtime": connection.round_trip_s,
            // The repeated handshake is this protocol's ping and pong.
            "bytesrecv_per_msg": {
                "pong": connection.handshake_bytes_received,
                "*other*": peer.bytes_received.saturating_sub(connection.handshake_bytes_received),
            },
            "version": synod_api::p2p::PROTOCOL_VERSION,
            "subver": peer.agent,
            "inbound": is_inbound,
            "synced_blocks": peer.height,
            "connection_type": match (is_inbound, connection.is_manual) {
                (true, _) => "inbound",
                (false, true) => "manual",
                (false, false) => "outbound-full-relay",
            },
        }))
    });
    Ok(shown.collect())
}
