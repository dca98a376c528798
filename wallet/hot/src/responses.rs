//! The response types of `synod-api`, built from the wallet's own types. REST returns them and `--json` prints them.

use serde::Serialize;
use serde_json::{Value, json};
use synod_api::{
    AmountSat, HashHex,
    wallet::{self as wire, BalanceBody},
};
use synod_service::ApiError;
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash},
    dates::utc,
    psbt::{Review, encode_base64},
    wallet::{Balance, HistoryEntry, IndexedAddress, TransactionState},
};

use crate::{
    explorer::ExplorerError,
    hot::{HeldCoin, HotError, Labels, Paid},
};

/// An amount above the total supply, which only a faulty explorer can cause.
#[derive(Debug, thiserror::Error)]
#[error("{0} sat is more than the total supply")]
pub struct OutOfRange(u64);

impl From<OutOfRange> for ApiError {
    fn from(error: OutOfRange) -> Self {
        Self::internal(error)
    }
}

impl From<OutOfRange> for HotError {
    fn from(error: OutOfRange) -> Self {
        ExplorerError::Invalid(error.to_string()).into()
    }
}

/// Returns a response for `--json` with the fields that only the command line has, among them its released names for fields
/// that REST names differently.
pub fn with_fields(body: impl Serialize, fields: Value) -> Value {
    let mut body = json!(body);
    if let (Value::Object(body), Value::Object(fields)) = (&mut body, fields) {
        body.extend(fields);
    }
    body
}

/// Converts a balance to its response body.
pub fn balance_body(balance: &Balance) -> Result<BalanceBody, OutOfRange> {
    Ok(BalanceBody {
        confirmed_sat: amount(balance.confirmed_sat)?,
        trusted_pending_sat: amount(balance.pending_change_sat)?,
        untrusted_pending_sat: amount(balance.pending_sat)?,
        immature_sat: amount(balance.immature_sat)?,
        held_sat: amount(balance.held_sat)?,
        frozen_sat: amount(balance.frozen_sat)?,
        spendable_sat: amount(balance.spendable_sat)?,
        total_sat: amount(balance.total_sat)?,
        stake_sat: None,
        contracts_sat: None,
    })
}

/// Converts an address to its response body.
pub fn address_body(at: &IndexedAddress, label: Option<&str>) -> wire::AddressBody {
    wire::AddressBody {
        label: label.map(str::to_owned),
        address: at.address.to_string(),
        index: at.index,
        keychain: "external".to_owned(),
        used: at.is_used,
        warning: None,
    }
}

/// Writes a transaction; blocks up to `final_height` are final.
pub fn history_entry(
    entry: &HistoryEntry,
    labels: &Labels,
    final_height: Option<u32>,
    references: Vec<wire::OutputReference>,
) -> Result<wire::HistoryEntry, OutOfRange> {
    Ok(wire::HistoryEntry {
        txid: txid_hex(entry.txid),
        received_sat: amount(entry.received_sat)?,
        sent_sat: amount(entry.sent_sat)?,
        fee_sat: entry.fee_sat.map(amount).transpose()?,
        height: entry.height,
        time: entry.time,
        date: entry.time.map(utc),
        confirmations: entry.confirmations,
        is_final: entry.height.is_some() && entry.height <= final_height,
        state: match entry.state {
            TransactionState::Confirmed => wire::TransactionState::Confirmed,
            TransactionState::Pending => wire::TransactionState::Pending,
            TransactionState::Unsent => wire::TransactionState::Unsent,
        },
        label: labels.of_transaction(entry).map(str::to_owned),
        references,
    })
}

/// Converts a txid to the API's type.
pub fn txid_hex(txid: Txid) -> HashHex {
    HashHex::from_internal(txid.to_byte_array())
}

/// Converts a coin to its response body.
pub fn coin_body(
    (coin, held_by): &HeldCoin,
    labels: &Labels,
    reference: Option<String>,
) -> Result<wire::CoinBody, OutOfRange> {
    let keychain = if coin.is_change {
        "internal"
    } else {
        "external"
    };
    Ok(wire::CoinBody {
        outpoint: coin.outpoint.to_string(),
        address: coin.address.clone(),
        amount_sat: amount(coin.amount_sat)?,
        keychain: keychain.to_owned(),
        index: coin.index,
        confirmations: coin.confirmations,
        spendable: coin.is_spendable,
        frozen: coin.is_frozen,
        held_by: *held_by,
        label: labels.of_coin(coin).map(str::to_owned),
        reference,
    })
}

/// Describes a payment. This cannot fail, because the payment is made; an unknown fee is 0.
pub fn payment_body(paid: &Paid) -> wire::PaymentBody {
    wire::PaymentBody {
        payment_id: txid_hex(paid.payment_id),
        txid: txid_hex(paid.txid),
        fee_sat: amount(paid.fee_sat.unwrap_or(0)).unwrap_or_default(),
        vsize: count(paid.transaction.vsize()),
        state: match paid.unsent {
            None if paid.is_confirmed == Some(true) => wire::TransactionState::Confirmed,
            None => wire::TransactionState::Pending,
            Some(_) => wire::TransactionState::Unsent,
        },
    }
}

/// Describes an unsigned PSBT.
pub fn psbt_body(review: &Review) -> Result<wire::PsbtBody, OutOfRange> {
    Ok(wire::PsbtBody {
        psbt: encode_base64(review.psbt()),
        txid: txid_hex(review.txid),
        fee_sat: amount(review.fee_sat.unwrap_or(0))?,
        is_complete: false,
        warnings: Vec::new(),
    })
}

/// Converts an amount to the API's type.
pub fn amount(sat: u64) -> Result<AmountSat, OutOfRange> {
    AmountSat::new(sat).map_err(|_| OutOfRange(sat))
}

/// Converts a number of coins or bytes; the limits of the wallet keep these far below 2^32.
pub fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
