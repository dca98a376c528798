//! Requests, which attempts, payouts and contract spends refer to.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use sqlx::{Row, SqliteConnection, sqlite::SqliteRow};
use synod_api::wallet::TokenName;
use synod_wallet_core::{bitcoin::FeeRate, references::References};
use synod_wallet_rules::decide::{Cancel, Permit};

use super::{
    Batch, Store, StoreError,
    row::{self, variant},
};
use crate::request::{Instruction, KeyTaken, Request};

const TABLE: &str = "requests";

impl Store {
    /// Finds the stored request that one repeats; fails if its key belongs to another.
    pub(crate) async fn find_request(
        &self,
        request: &Request,
    ) -> Result<Option<Request>, StoreError> {
        find(&mut *self.connection().await?, request).await
    }

    /// Prevents further attempts of a payout.
    pub(crate) async fn cancel(
        &self,
        _permit: Permit<Cancel>,
        payout: &Request,
    ) -> Result<(), StoreError> {
        self.cancel_request(payout, i64::MAX).await.map(drop)
    }

    /// Prevents further attempts of a request. Returns `false` if it has one after the payment with the number `newest`.
    pub(crate) async fn cancel_request(
        &self,
        request: &Request,
        newest: i64,
    ) -> Result<bool, StoreError> {
        if request.instruction == Instruction::Cancel {
            return Ok(true);
        }
        let update = "UPDATE requests SET instruction = 'cancel' WHERE request = ?1 \
             AND NOT EXISTS (SELECT 1 FROM payments WHERE request = ?1 AND id > ?2)";
        let query = sqlx::query(update).bind(request.number).bind(newest);
        let done = self.run(query).await?;
        Ok(done.rows_affected() == 1)
    }
}

pub(super) async fn find(
    connection: &mut SqliteConnection,
    request: &Request,
) -> Result<Option<Request>, StoreError> {
    let Some(key) = &request.key else {
        return Ok(None);
    };
    let query = sqlx::query("SELECT * FROM requests WHERE key = ? AND NOT is_undone").bind(key);
    let rows = query.fetch_all(connection).await?;
    let stored = rows.iter().map(read).collect::<Result<_, _>>()?;
    request
        .find_among(stored)
        .map_err(|KeyTaken| StoreError::RequestIdTaken)
}

/// Adds the statement that inserts a request, or gives the one with this number the options of its retry.
pub(super) fn put(batch: &mut Batch, number: Option<i64>, request: &Request, now: i64) {
    let purpose = json!(request.purpose);
    let references = request.references.iter();
    let references = references.map(|(address, it)| (address.clone(), it.as_str().into()));
    let insert = "INSERT INTO requests (request, key, kind, details, fingerprint, fee_rate, label, metadata, token, token_label, raises_fee, is_psbt, is_single, requested_at, payee_references) VALUES (";
    let update = ") ON CONFLICT DO UPDATE SET fingerprint = excluded.fingerprint, fee_rate = excluded.fee_rate, \
         label = coalesce(excluded.label, label), metadata = coalesce(nullif(excluded.metadata, '{}'), metadata), \
         is_psbt = is_psbt AND excluded.is_psbt, raises_fee = excluded.raises_fee";
    batch
        .add(insert)
        .separated(", ")
        .push_bind(number)
        .push_bind(&request.key)
        .push_bind(purpose["kind"].as_str())
        .push_bind(purpose["details"].to_string())
        .push_bind(&request.fingerprint)
        .push_bind(request.fee_rate.map(|it| it.to_sat_per_kwu().cast_signed()))
        .push_bind(&request.label)
        .push_bind(json!(request.metadata).to_string())
        .push_bind(request.token.as_ref().map(|it| &it.id))
        .push_bind(request.token.as_ref().and_then(|it| it.label.as_ref()))
        .push_bind(request.raises_fee)
        .push_bind(request.is_psbt)
        .push_bind(request.is_single)
        .push_bind(now)
        .push_bind(Value::Object(references.collect()).to_string())
        .push_unseparated(update);
}

/// Reads the columns of `requests` from a row that may have others.
pub(super) fn read(row: &SqliteRow) -> Result<Request, StoreError> {
    let (kind, details): (&str, Value) = (row.try_get("kind")?, row::json(TABLE, "details", row)?);
    let purpose = serde_json::from_value(json!({"kind": kind, "details": details}));
    let is_undone: bool = row.try_get("is_undone")?;
    let fee_rate: Option<u64> = row.try_get("fee_rate")?;
    let (token, token_label): (Option<String>, _) =
        (row.try_get("token")?, row.try_get("token_label")?);
    Ok(Request {
        number: row.try_get("request")?,
        key: if is_undone { None } else { row.try_get("key")? },
        purpose: purpose.map_err(|_| StoreError::Broken {
            table: TABLE,
            what: "details",
        })?,
        references: read_references(row)?,
        fingerprint: row.try_get("fingerprint")?,
        fee_rate: fee_rate.map(FeeRate::from_sat_per_kwu),
        label: row.try_get("label")?,
        metadata: row::json(TABLE, "metadata", row)?,
        token: token.map(|id| TokenName::new(id, token_label)),
        raises_fee: row.try_get("raises_fee")?,
        instruction: variant(TABLE, "instruction", row)?,
        is_psbt: row.try_get("is_psbt")?,
        is_single: row.try_get("is_single")?,
    })
}

fn read_references(row: &SqliteRow) -> Result<References, StoreError> {
    let what = "payee_references";
    let texts: BTreeMap<String, String> = row::json(TABLE, what, row)?;
    let references = texts
        .into_iter()
        .map(|(address, text)| Some((address, text.parse().ok()?)));
    Option::from_iter(references).ok_or(StoreError::Broken { table: TABLE, what })
}
