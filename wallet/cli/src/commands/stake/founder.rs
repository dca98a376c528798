//! `stake founder`: the public keys with which a new network gives this wallet a bond.

use std::collections::BTreeMap;

use serde_json::json;
use synod_wallet_core::{bdk_wallet::KeychainKind, bitcoin::hex::DisplayHex, stake::Registration};
use synod_wallet_offline::{exit::Failure, output::Output};

use crate::commands::HotSession;

pub(super) fn run(hot: &HotSession, key: &Registration) -> Result<Output, Failure> {
    let descriptors = hot.session.public_wallet()?.descriptors;
    let address = descriptors.address_at(KeychainKind::External, 0)?;
    let owner = descriptors.stake_owner()?.hash();
    let mut fields = BTreeMap::from([
        ("address", json!(address.to_string())),
        ("owner", json!(owner.to_lower_hex_string())),
        ("delegate", json!(key.delegate())),
        ("anchor", json!(key.anchor().to_lower_hex_string())),
        ("commission_percent", json!(key.commission_percent())),
    ]);
    fields.extend(key.name().map(|name| ("name", json!(name))));
    // These numbers and strings are written alike in JSON and TOML.
    let lines: Vec<_> = fields
        .iter()
        .map(|(name, value)| format!("{name} = {value}"))
        .collect();
    Ok(Output::new(fields, lines.join("\n")))
}
