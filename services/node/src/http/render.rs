//! Converts types of the ledger into those of the API.

pub(crate) mod block;
pub(crate) mod header;
pub(crate) mod page_limit;
pub(crate) mod response;
pub(crate) mod transaction;

use synod_api::node::{BlockRef, Finalized, PrevoutBody};
use synod_api::{AmountSat, HashHex, HexBytes};
use synod_engine::FinalBlock;
use synod_node_core::ChainView;
use synod_primitives::{Amount, BlockHash, Txid, Wtxid};
use synod_script::{Address, Network, ScriptType};

/// Converts the hash of a block.
pub(crate) fn block_hash(hash: BlockHash) -> HashHex {
    HashHex::from_internal(hash.to_bytes())
}

/// Converts the id of a transaction.
pub(crate) fn txid(txid: Txid) -> HashHex {
    HashHex::from_internal(txid.to_bytes())
}

/// Converts the wtxid of a transaction.
pub(crate) fn wtxid(wtxid: Wtxid) -> HashHex {
    HashHex::from_internal(wtxid.to_bytes())
}

/// Converts an amount of a checked block or transaction, which is in the money range.
pub(crate) fn amount(amount: Amount) -> AmountSat {
    satoshis(amount.to_sat_unsigned())
}

/// Converts satoshis. Only sums with fee deltas can exceed 21 million coins; they are cut to that.
pub(crate) fn satoshis(satoshis: u64) -> AmountSat {
    AmountSat::new(satoshis).unwrap_or(AmountSat::MAX)
}

/// Converts a count or size of one block or transaction, which is below 2^32.
pub(crate) fn narrow(number: u64) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// Returns the address of a locking script, if it has one.
pub(crate) fn address(script: &[u8]) -> Option<String> {
    Address::from_script(script).map(|address| address.format(Network::Regtest))
}

/// Converts an output that an input spends.
pub(crate) fn prevout(value: Amount, script: &[u8]) -> PrevoutBody {
    PrevoutBody {
        value_sat: amount(value),
        script_pubkey: HexBytes::from(script),
        script_type: ScriptType::of(script).core_name().to_owned(),
        address: address(script),
    }
}

/// Converts a coin.
pub(crate) fn coin(coin: &synod_ledger::Coin) -> synod_api::node::coins::UtxoBody {
    synod_api::node::coins::UtxoBody {
        value_sat: amount(coin.value),
        script_pubkey: HexBytes::from(coin.script_pubkey.as_bytes()),
        height: coin.height.0,
        is_coinbase: coin.is_coinbase,
    }
}

/// Returns the last final block; `None` under an engine without finality.
pub(crate) fn finalized(view: &ChainView) -> Option<Finalized> {
    view.finalized.as_ref().map(block_ref)
}

/// Converts a final block.
pub(crate) fn block_ref(block: &FinalBlock) -> BlockRef {
    BlockRef {
        height: block.height.0,
        hash: block_hash(block.hash),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_is_shown_with_its_kind_and_address() {
        let hash = [7; 20];
        let shown = prevout(
            Amount::COIN,
            synod_script::template::p2wpkh(&hash).as_bytes(),
        );
        assert_eq!(shown.value_sat.to_sat(), 100_000_000);
        assert_eq!(shown.script_type, "witness_v0_keyhash");
        let address = shown.address.expect("it has an address");
        assert!(address.starts_with("bcrt1q"), "{address}");
        let data = prevout(Amount::ZERO, &[0x6a, 1, 2]);
        assert_eq!(
            (data.script_type.as_str(), data.address),
            ("nulldata", None)
        );
    }

    #[test]
    fn sums_past_the_supply_stay_amounts() {
        assert_eq!(satoshis(u64::MAX), AmountSat::MAX);
        assert_eq!(amount(Amount::from_sat(-1)), AmountSat::ZERO);
        assert_eq!(narrow(u64::from(u32::MAX) + 1), u32::MAX);
    }
}
