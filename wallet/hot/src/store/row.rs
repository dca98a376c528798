//! Checked conversions of column values: an invalid one is an error that names its table and column.

use serde::de::DeserializeOwned;
use sqlx::{Row as _, sqlite::SqliteRow};
use synod_wallet_core::bitcoin::{Txid, hashes::Hash, hex::DisplayHex as _};

use super::StoreError;

pub(super) fn hash<H: Hash<Bytes = [u8; 32]>>(
    table: &'static str,
    what: &'static str,
    bytes: &[u8],
) -> Result<H, StoreError> {
    let bytes = <[u8; 32]>::try_from(bytes).map_err(|_| StoreError::Broken { table, what })?;
    Ok(H::from_byte_array(bytes))
}

pub(super) fn unsigned<T: TryFrom<i64>>(
    table: &'static str,
    what: &'static str,
    value: i64,
) -> Result<T, StoreError> {
    T::try_from(value).map_err(|_| StoreError::Broken { table, what })
}

pub(super) fn signed(
    table: &'static str,
    what: &'static str,
    value: u64,
) -> Result<i64, StoreError> {
    i64::try_from(value).map_err(|_| StoreError::Broken { table, what })
}

/// Returns the parameter of `txid IN (SELECT unhex(value) FROM json_each(?))`.
pub(super) fn txid_list(txids: &[Txid]) -> String {
    let keys = txids
        .iter()
        .map(|txid| txid.as_byte_array().to_lower_hex_string());
    serde_json::Value::from_iter(keys).to_string()
}

/// Parses a column with JSON; NULL reads as `null`.
pub(super) fn json<T: DeserializeOwned>(
    table: &'static str,
    what: &'static str,
    row: &SqliteRow,
) -> Result<T, StoreError> {
    let text: Option<&str> = row.try_get(what)?;
    serde_json::from_str(text.unwrap_or("null")).map_err(|_| StoreError::Broken { table, what })
}

/// Parses a column with the name of a variant.
pub(super) fn variant<T: DeserializeOwned>(
    table: &'static str,
    what: &'static str,
    row: &SqliteRow,
) -> Result<T, StoreError> {
    let name: Option<&str> = row.try_get(what)?;
    serde_json::from_value(name.into()).map_err(|_| StoreError::Broken { table, what })
}
