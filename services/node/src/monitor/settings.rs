//! Compares with peers the settings of the chain spec that decide what is relayed or sealed, but are outside the chain id.

use synod_api::p2p::SharedSettings;
use synod_chainspec::ChainSpec;
use synod_gossip::PeerState;
use synod_mempool::Policy;

/// The most differences that the warning names.
const MAX_NAMED: usize = 8;

/// Returns the settings that handshakes state. One that the spec leaves out has its default.
pub(crate) fn shared(spec: &ChainSpec) -> SharedSettings {
    let default_fee = Policy::default().min_relay_fee.sat_per_kvb().unsigned_abs();
    let mut settings = SharedSettings::default();
    settings.min_fee_sat_kvb = spec.min_fee_sat_kvb.map_or(default_fee, u64::from);
    settings.max_data_bytes = spec.max_data_bytes;
    settings.fee_address.clone_from(&spec.fee_address);
    settings
}

fn listed(settings: &SharedSettings) -> [(&'static str, String); 3] {
    let address = settings.fee_address.as_deref();
    [
        ("min_fee_sat_kvb", settings.min_fee_sat_kvb.to_string()),
        ("max_data_bytes", settings.max_data_bytes.to_string()),
        ("fee_address", address.unwrap_or("none").to_owned()),
    ]
}

/// Returns a warning that names the connected peers with other settings.
///
/// Security: anyone can become a discovered peer of a public network, so those count only where there are members.
pub(super) fn mismatch(spec: &ChainSpec, peers: &[PeerState]) -> Option<String> {
    let has_members = spec.consensus.engine.kind().has_members;
    let own = listed(&shared(spec));
    let mut differences = Vec::new();
    for peer in peers {
        let counts = peer.is_connected && (has_members || peer.origin.is_manual());
        let (Some(url), Some(theirs), true) = (&peer.url, &peer.settings, counts) else {
            continue;
        };
        for ((name, there), (_, here)) in listed(theirs).iter().zip(&own) {
            // A bech32 address may be written in capitals.
            if !there.eq_ignore_ascii_case(here) {
                differences.push(format!(
                    "{name} is {there} at the peer {url}, and {here} here"
                ));
            }
        }
    }
    differences.sort();
    let more = match differences.len().saturating_sub(MAX_NAMED) {
        0 => String::new(),
        count => format!("; and {count} more"),
    };
    differences.truncate(MAX_NAMED);
    (!differences.is_empty()).then(|| {
        format!(
            "Peers relay or seal by other settings, so payments can stay pending or fees can go astray: {}{more}. \
             Restart each node with the same chain spec",
            differences.join("; ")
        )
    })
}
