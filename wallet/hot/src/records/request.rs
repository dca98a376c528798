//! Record payloads from what users send.

use synod_api::{HashHex, records::WriteRecords};
use synod_records::{Change, Condition, LimitError, Payload, Version};
use synod_wallet_offline::{
    commands::address::parse_address,
    exit::{Exit, Failure},
};

/// Makes the payload of a batch.
pub fn batch(store: String, body: WriteRecords) -> Payload {
    let puts = body.put.into_iter().map(|it| (it.key, Some(it.value)));
    let changes = puts.chain(body.delete.into_iter().map(|key| (key, None)));
    let conditions = body.conditions.into_iter().map(|it| Condition {
        key: it.key,
        version: it.version.map(version),
    });
    Payload::Batch {
        store,
        conditions: conditions.collect(),
        changes: changes.map(|(key, value)| Change { key, value }).collect(),
    }
}

/// Returns the scripts of some addresses, each once.
pub fn scripts(addresses: &[String]) -> Result<Vec<Vec<u8>>, Failure> {
    let mut scripts = Vec::new();
    for address in addresses {
        let script = parse_address(address)?.script_pubkey().into_bytes();
        if !scripts.contains(&script) {
            scripts.push(script);
        }
        if scripts.len() > synod_records::MAX_WRITERS {
            return Err(limit(LimitError::Writers));
        }
    }
    Ok(scripts)
}

/// Checks the name of a store before it becomes part of a URL.
pub fn check_name(store: &str) -> Result<(), Failure> {
    synod_records::check_name(store).map_err(limit)
}

/// Checks the length of a key.
pub fn check_key(key: &str) -> Result<(), Failure> {
    synod_records::check_key(key).map_err(limit)
}

pub(super) fn version(txid: HashHex) -> Version {
    txid.to_internal()
}

pub(super) fn limit(error: LimitError) -> Failure {
    let code = match error {
        LimitError::Name => "store-name",
        LimitError::Key(_) => "key-size",
        LimitError::Value(_) => "value-size",
        LimitError::Changes | LimitError::Size(_) => "batch-size",
        LimitError::RepeatedKey(_) => "key-repeated",
        LimitError::Writers => "writers",
    };
    Failure::new(Exit::InvalidData, code, error)
}
