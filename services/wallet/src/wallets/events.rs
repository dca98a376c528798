//! A wallet's event log. It is created for the first subscriber; until then no changes are tracked.

use std::{collections::BTreeMap, time::Duration};

use synod_api::{
    HashHex,
    wallet::{FullWalletEvent, WalletEvent, WalletEventKind as Kind, WalletPayment},
};
use synod_service::{ApiError, EventLog};
use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{Balance, HistoryEntry, TransactionHeights},
};
use synod_wallet_hot::{
    explorer::Explorer,
    responses::{amount, balance_body, txid_hex},
};
use tokio::sync::Mutex;

use super::OpenWallet;
use crate::error::of_hot;

/// Events that a listener can be behind before it has to read everything again.
const MAX_EVENTS: usize = 10_000;
/// How long events wait for the explorer's details of their payments; then they go out with what the wallet knows.
const DETAILS_TIMEOUT: Duration = Duration::from_secs(5);

/// A wallet's events since the first subscription.
pub(super) struct WalletEvents {
    pub(super) log: EventLog,
    seen: Mutex<Option<Seen>>,
}

impl From<EventLog> for WalletEvents {
    fn from(log: EventLog) -> Self {
        let seen = Mutex::default();
        Self { log, seen }
    }
}

impl std::fmt::Debug for WalletEvents {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WalletEvents").finish_non_exhaustive()
    }
}

/// The state that the published events describe.
struct Seen {
    balance: Balance,
    heights: TransactionHeights,
}

impl OpenWallet {
    /// Returns the wallet's events from now on, or since the first call.
    pub(crate) async fn events(&self) -> &EventLog {
        let new = || WalletEvents {
            log: EventLog::new(MAX_EVENTS),
            seen: Mutex::default(),
        };
        let log = &self.watch.get_or_init(new).log;
        self.announce_changes(None).await;
        log
    }

    /// Ends when the wallet is renamed or deleted.
    pub(crate) fn closed(&self) -> &synod_service::Shutdown {
        &self.closed
    }

    /// Publishes the changes since the last call.
    pub(super) async fn announce_changes(&self, explorer: Option<&Explorer>) {
        let Some(watch) = self.watch.get() else {
            return;
        };
        let mut seen = watch.seen.lock().await;
        let told = async {
            let none = TransactionHeights::new();
            let before = seen.as_ref().map_or(&none, |before| &before.heights);
            let looked = self.hot.changes_since(before).await;
            let (balance, heights, changed) = looked.map_err(of_hot)?;
            let now = Seen { balance, heights };
            if let Some(before) = &*seen {
                let events = new_events(before, &now, &changed)?;
                let txids: Vec<Txid> = events.iter().filter_map(|(txid, _)| *txid).collect();
                let payments = self.payments_of_events(&txids, explorer).await?;
                for (txid, kind) in events {
                    let payment = txid.and_then(|txid| payments.get(&txid_hex(txid)).cloned());
                    let name = kind.name();
                    let event = |id| FullWalletEvent {
                        event: WalletEvent { id, kind },
                        payment,
                    };
                    watch
                        .log
                        .publish("wallet", name, event)
                        .map_err(ApiError::internal)?;
                }
            }
            *seen = Some(now);
            Ok::<_, ApiError>(())
        };
        if let Err(error) = told.await {
            // The next change brings what is missing now.
            tracing::warn!(wallet = self.hot.name(), %error, "events delayed");
        }
    }

    async fn payments_of_events(
        &self,
        txids: &[Txid],
        explorer: Option<&Explorer>,
    ) -> Result<BTreeMap<HashHex, WalletPayment>, ApiError> {
        let detailed = self.hot.describe_payments(txids, explorer);
        let payments = match tokio::time::timeout(DETAILS_TIMEOUT, detailed).await {
            Ok(Ok(payments)) => payments,
            _ => self
                .hot
                .describe_payments(txids, None)
                .await
                .map_err(of_hot)?,
        };
        Ok(payments
            .into_iter()
            .map(|full| (full.txid, full.payment))
            .collect())
    }
}

/// Compares two looks at a wallet: what is gone, what is new or moved, the balance. Each event comes with its transaction.
fn new_events(
    before: &Seen,
    now: &Seen,
    changed: &[HistoryEntry],
) -> Result<Vec<(Option<Txid>, Kind)>, ApiError> {
    let mut events = Vec::new();
    for gone in before
        .heights
        .keys()
        .filter(|it| !now.heights.contains_key(*it))
    {
        let txid = txid_hex(*gone);
        events.push((Some(*gone), Kind::Replaced { txid }));
    }
    for entry in changed {
        let txid = txid_hex(entry.txid);
        let is_new = !before.heights.contains_key(&entry.txid);
        if is_new {
            let kind = Kind::Payment {
                txid,
                received_sat: amount(entry.received_sat)?,
                sent_sat: amount(entry.sent_sat)?,
                height: entry.height,
            };
            events.push((Some(entry.txid), kind));
        }
        // Whether the wallet saw a payment before its block depends on timing; `confirmed` must not.
        match entry.height {
            Some(height) => events.push((Some(entry.txid), Kind::Confirmed { txid, height })),
            None if is_new => {}
            None => events.push((Some(entry.txid), Kind::Unconfirmed { txid })),
        }
    }
    if before.balance != now.balance {
        let balance = balance_body(&now.balance)?;
        events.push((None, Kind::Balance { balance }));
    }
    Ok(events)
}
