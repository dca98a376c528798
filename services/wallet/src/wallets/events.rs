//! A wallet's event log. It is created for the first subscriber; until then no changes are tracked.

use std::collections::HashMap;

use synod_api::wallet::{WalletEvent, WalletEventKind as Kind};
use synod_service::{ApiError, EventLog};
use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{Balance, Location, Observation, Observed},
};
use synod_wallet_hot::{
    explorer::Explorer,
    responses::{amount, balance_body, txid_hex},
};

use super::OpenWallet;

/// Events that a listener can be behind before it has to read everything again.
const MAX_EVENTS: usize = 10_000;

/// The state that the published events describe.
#[derive(Debug, Default)]
pub(super) struct Seen {
    balance: Balance,
    transactions: HashMap<Txid, Published>,
}

/// What the events have said about a transaction.
#[derive(Debug, Clone, Copy)]
struct Published {
    is_counted: bool,
    height: Option<u32>,
}

impl Seen {
    pub(super) fn new(observation: &Observation) -> Self {
        let mut seen = Self::default();
        seen.update(observation);
        seen
    }

    fn update(&mut self, observation: &Observation) {
        self.balance = observation.balance;
        self.transactions
            .extend(observation.transactions.iter().map(|it| {
                (
                    it.txid,
                    Published {
                        is_counted: it.is_counted,
                        height: it.height(),
                    },
                )
            }));
    }
}

impl OpenWallet {
    /// Returns the wallet's events from now on, or since the first call.
    pub(crate) async fn events(&self) -> &EventLog {
        let log = self.watch.get_or_init(|| EventLog::new(MAX_EVENTS));
        self.announce_changes(None).await;
        log
    }

    /// Ends when the wallet is renamed or deleted.
    pub(crate) fn closed(&self) -> &synod_service::Shutdown {
        &self.closed
    }

    /// Publishes the difference between the last state and the observed one.
    pub(super) async fn publish(
        &self,
        log: &EventLog,
        seen: &mut Seen,
        observation: &Observation,
        explorer: Option<&Explorer>,
    ) -> Result<(), ApiError> {
        let (mut events, mut txids) = (Vec::new(), Vec::new());
        for observed in &observation.transactions {
            let kinds = new_events(seen.transactions.get(&observed.txid), observed)?;
            txids.extend((!kinds.is_empty()).then_some(observed.txid));
            events.extend(
                kinds
                    .into_iter()
                    .map(|kind| (Some(txid_hex(observed.txid)), kind)),
            );
        }
        if seen.balance != observation.balance {
            let balance = balance_body(&observation.balance)?;
            events.push((None, Kind::Balance { balance }));
        }
        let payments = self.event_payments(&txids, explorer).await?;
        for (txid, kind) in events {
            let payment = txid.and_then(|txid| payments.get(&txid).cloned());
            let name = kind.name();
            let event = |id| WalletEvent { id, kind, payment };
            log.publish("wallet", name, event)
                .map_err(ApiError::internal)?;
        }
        seen.update(observation);
        Ok(())
    }
}

/// Lists the events between two states of a transaction.
fn new_events(before: Option<&Published>, now: &Observed) -> Result<Vec<Kind>, ApiError> {
    let (txid, height) = (txid_hex(now.txid), now.height());
    let was_counted = before.is_some_and(|before| before.is_counted);
    let is_short_lived = before.is_none() && now.location == Location::Gone;
    let mut events = Vec::new();
    if is_short_lived || (now.is_counted && !was_counted) {
        events.push(Kind::Payment {
            txid,
            received_sat: amount(now.received_sat)?,
            sent_sat: amount(now.sent_sat)?,
            height,
        });
    }
    if is_short_lived || (was_counted && !now.is_counted) {
        events.push(Kind::Replaced { txid });
    } else if before.and_then(|before| before.height) != height {
        events.push(match height {
            Some(height) => Kind::Confirmed { txid, height },
            None => Kind::Unconfirmed { txid },
        });
    }
    Ok(events)
}
