//! The node's version and peers.

use serde_json::{Value, json};
use synod_api::NodeClient;
use synod_api::node::{PeerBody, PeerDirection};

use crate::amount::btc;
use crate::call::Call;
use crate::error::Result;
use crate::render::without_nulls;

/// The release of Bitcoin Core whose interface this is. Clients choose their calls by both.
const VERSION: u32 = 280_100;
const SUBVERSION: &str = "/Satoshi:28.1.0/";

async fn connected_peers(node: &NodeClient) -> Result<Vec<PeerBody>> {
    let mut peers = node.peers().await?;
    peers.retain(|it| it.is_connected);
    Ok(peers)
}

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
    let peers = connected_peers(node).await?;
    let outbound = || {
        peers
            .iter()
            .filter(|it| it.direction == PeerDirection::Outbound)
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
        "subversion": SUBVERSION,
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

/// Fields that describe Bitcoin's peer-to-peer protocol are left out.
pub(super) async fn getpeerinfo(call: Call) -> Result<Value> {
    let peers = connected_peers(&call.context.node).await?;
    let shown = peers.iter().map(|peer| {
        let is_inbound = peer.direction == PeerDirection::Inbound;
        let address = peer.url.as_deref().and_then(|it| it.split('/').nth(2));
        let (bits, names) = services(peer.prune_height.is_some());
        without_nulls(json!({
            "id": peer.id,
            "addr": address.unwrap_or_default(),
            "services": bits,
            "servicesnames": names,
            "lastrecv": peer.last_seen,
            "bytessent": peer.bytes_sent,
            "bytesrecv": peer.bytes_received,
            "timeoffset": peer.clock_offset_s,
            "pingtime": peer.latency_ms.map(|it| it as f64 / 1000.0),
            "subver": peer.agent,
            "inbound": is_inbound,
            "synced_blocks": peer.height,
            "connection_type": match (is_inbound, peer.is_configured) {
                (true, _) => "inbound",
                (false, true) => "manual",
                (false, false) => "outbound-full-relay",
            },
        }))
    });
    Ok(shown.collect())
}
