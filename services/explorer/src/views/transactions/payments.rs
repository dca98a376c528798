//! Payments: one row for each spendable output.

use std::collections::HashSet;
use std::fmt::{self, Display};
use std::str::FromStr;

use serde::Serialize;
use synod_explorer_index::explore::{ExploreError, TxFilter, TxView};
use synod_explorer_index::names::Names;
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::TxNumber;
use synod_primitives::hex;
use utoipa::ToSchema;

use super::counterparties::{Party, change_and_paid, senders};
use super::references;
use crate::views::Views;
use crate::views::paging::{BATCH, Batches};
use crate::views::scripts::address_of;

/// The most transactions that are read at once.
const STRIDE: usize = 200;

/// A spendable output.
#[derive(Serialize, ToSchema)]
pub(crate) struct OutputPayment {
    /// The Unix time of its block, or else of its arrival in the mempool.
    pub(crate) time: i64,
    /// The height of its block; null in the mempool.
    pub(crate) height: Option<u32>,
    /// Its transaction.
    pub(crate) txid: String,
    /// Its index there.
    pub(crate) vout: u32,
    /// The recipient; null for a script without an address.
    pub(crate) address: Option<String>,
    /// The recipient's name; null if it has none.
    pub(crate) name: Option<String>,
    /// The locking script in hex.
    pub(crate) script: String,
    /// The amount.
    pub(crate) amount_sat: i64,
    /// Whether it returns to a sender or to the same demo wallet. Change to a new address looks like a payment.
    pub(crate) is_change: bool,
    /// The address that contributes most to the inputs; null for a coinbase.
    pub(crate) largest_sender: Option<String>,
    /// The payer's reference, which is untrusted text; absent if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(crate) reference: Option<String>,
}

/// The first output of a page: the cursor of its transaction, and its index.
#[derive(Clone, Copy)]
pub(crate) struct Position(u64, u32);

impl Position {
    pub(crate) const NEWEST: Self = Self(u64::MAX, 0);
}

impl Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.0, self.1)
    }
}

impl FromStr for Position {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (transaction, vout) = text.split_once('.').unwrap_or_default();
        Ok(Self(transaction.parse()?, vout.parse()?))
    }
}

/// Iterates over the outputs from `first` on that match the filter.
fn payments_of(
    view: &TxView,
    first: u32,
    filter: &TxFilter,
    names: &Names,
) -> impl Iterator<Item = OutputPayment> {
    let sender = senders(view).first().and_then(Party::address);
    let (change, _) = change_and_paid(view, names);
    let change: HashSet<&[u8]> = change
        .into_iter()
        .map(|output| output.script_pubkey.as_bytes())
        .collect();
    let references = references(&view.transaction);
    (0..)
        .zip(view.transaction.outputs())
        .skip(first as usize)
        .filter_map(move |(vout, output)| {
            let script = output.script_pubkey.as_bytes();
            if synod_script::is_unspendable(script)
                || filter
                    .script
                    .is_some_and(|key| key != script_key(&output.script_pubkey))
            {
                return None;
            }
            let reference = references.get(&(vout as usize));
            if filter.reference.is_some() && reference != filter.reference.as_ref() {
                return None;
            }
            let address = address_of(script);
            Some(OutputPayment {
                time: view.time()?,
                height: view.number().map(TxNumber::height),
                txid: view.transaction.txid().to_string(),
                vout,
                name: address.as_deref().and_then(|address| names.of(address)),
                address,
                script: hex::encode(script),
                amount_sat: output.value.sat(),
                is_change: change.contains(script),
                largest_sender: sender.clone(),
                reference: reference.map(ToString::to_string),
            })
        })
}

pub(crate) async fn page(
    explorer: &Views,
    filter: &TxFilter,
    start: Position,
    limit: usize,
) -> Result<(Vec<OutputPayment>, Option<Position>), ExploreError> {
    read(
        explorer.snapshot().await?,
        filter,
        &explorer.names,
        start,
        limit,
    )
    .await
}

pub(crate) async fn all(
    explorer: &Views,
    filter: TxFilter,
) -> Result<Batches<OutputPayment>, ExploreError> {
    let names = explorer.names.clone();
    let batch = move |snapshot, start| {
        let (filter, names) = (filter.clone(), names.clone());
        async move { read(snapshot, &filter, &names, start, BATCH as usize).await }
    };
    Batches::read(
        explorer,
        (explorer.snapshot().await?, Position::NEWEST),
        batch,
    )
    .await
}

async fn read(
    mut snapshot: Snapshot,
    filter: &TxFilter,
    names: &Names,
    start: Position,
    limit: usize,
) -> Result<(Vec<OutputPayment>, Option<Position>), ExploreError> {
    let (mut rows, mut before) = (Vec::new(), Some(start.0.saturating_add(1)));
    while before.is_some() {
        let found = snapshot
            .list_txs(filter, before, STRIDE.min(limit + 1))
            .await?;
        for (cursor, view) in found.cursors.into_iter().zip(&found.views) {
            let first = if cursor == start.0 { start.1 } else { 0 };
            for payment in payments_of(view, first, filter, names) {
                if rows.len() == limit {
                    return Ok((rows, Some(Position(cursor, payment.vout))));
                }
                rows.push(payment);
            }
        }
        before = found.next_cursor;
    }
    Ok((rows, None))
}
