//! This node as a member of a permissioned network.

use anyhow::{Context, Result};
use synod_api::Payout;
use synod_chainspec::ChainSpec;
use synod_engine::MemberSigner;
use synod_node_core::MemberDuties;
use synod_primitives::{Height, Script};
use synod_script::{Address, Network};
use synod_seal::SealKey;

use crate::config::NodeConfig;
use crate::peers::find_member_key;

/// Returns what the node does where known members decide; `None` under other engines. Without a member key
/// in its data directory it only follows.
///
/// # Errors
/// The key cannot be used, or the payout is no address of this network.
pub(crate) fn member_duties(config: &NodeConfig, spec: &ChainSpec) -> Result<Option<MemberDuties>> {
    if !spec.consensus.engine.kind().has_members {
        return Ok(None);
    }
    let Some(key) = find_member_key(&config.data)? else {
        tracing::info!("this node follows the members' decisions; it has no member key of its own");
        return Ok(Some(MemberDuties::default()));
    };
    let public = SealKey(key.id().0);
    let common = spec.fee_address.as_deref().map(Payout::to);
    if common
        .as_ref()
        .is_some_and(|it| !config.payout.is_empty() && *it != config.payout)
    {
        tracing::warn!("--payout is ignored: blocks pay the fee_address of the chain spec");
    }
    let payouts = payouts(common.as_ref().unwrap_or(&config.payout), &public)?;
    let signer = MemberSigner::new(public, move |digest| key.sign(&digest));
    let duties = MemberDuties::new(signer, payouts);
    Ok(Some(
        duties.with_min_round_trip(config.member_round_trip_ms.into()),
    ))
}

/// Returns a warning if this node's blocks pay its member key.
pub(crate) fn payout_warning(config: &NodeConfig, spec: &ChainSpec) -> Option<&'static str> {
    let pays_key = spec.consensus.engine.kind().has_members
        && spec.fee_address.is_none()
        && config.payout.address.is_empty()
        && matches!(find_member_key(&config.data), Ok(Some(_)));
    pays_key.then_some(
        "The blocks of this member pay its node key, which is in no backup. Start it with --payout ADDRESS, \
         and collect earlier coins with `synod-wallet sweep --key-file DATA/member.key`",
    )
}

/// Returns what the member's blocks pay. Without an address in the configuration that is the key's own, so
/// that nothing is lost.
fn payouts(payout: &Payout, key: &SealKey) -> Result<Vec<(Height, Script)>> {
    let script = |address: &str| -> Result<Script> {
        let parsed = Address::parse(address, Network::Regtest);
        let parsed = parsed.with_context(|| format!("the payout {address:?}"))?;
        Ok(parsed.script_pubkey())
    };
    let first = if payout.address.is_empty() {
        Script::new([&[0, 20][..], &key.delegate_hash().0].concat())
    } else {
        script(&payout.address)?
    };
    let mut payouts = vec![(Height::GENESIS, first)];
    if let Some(later) = &payout.later {
        payouts.push((Height(later.height), script(&later.address)?));
    }
    Ok(payouts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_pay_the_configured_address_or_the_keys_own() {
        let key = SealKey([0x79; 32]);
        let own = payouts(&Payout::default(), &key).expect("the key's own");
        assert_eq!(own.len(), 1);
        assert_eq!(own[0].1.len(), 22);
        let address = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
        let named = payouts(&Payout::to(address), &key).expect("an address");
        assert_ne!(named, own);
        for bad in ["bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4", "nowhere"] {
            let refused = payouts(&Payout::to(bad), &key).expect_err(bad);
            assert!(refused.to_string().contains(bad), "{refused}");
        }
    }
}
