//! The fees and labels of the CSV files. They follow the rules of the statement.

use std::collections::{HashMap, HashSet};

use synod_api::wallet::PaymentDirection;
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Transaction, Txid},
    wallet::{HistoryEntry, is_stake_transaction},
};

use crate::{
    explorer::Explorer,
    history::{Booking, Bookings, labels::Labels},
    hot::{HotError, HotWallet, operations::stake::SLASH_TAG},
    responses::txid_hex,
};

/// The transactions that are read at a time.
const STEP: usize = 250;

impl HotWallet {
    /// Returns the fee that the wallet has paid for each of some transactions, and their labels.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn bookings(
        &self,
        entries: &[HistoryEntry],
        explorer: Option<&Explorer>,
    ) -> Result<Bookings, HotError> {
        let mut all = Bookings::new();
        for part in entries.chunks(STEP) {
            let txids = Vec::from_iter(part.iter().map(|it| it.txid));
            let stored = self.store.find_transactions(&txids).await?;
            let found = Vec::from_iter(
                part.iter()
                    .filter_map(|it| Some((it, stored.get(&it.txid)?))),
            );
            let mut bookings = self.label_bookings(&found).await?;
            for (txid, fee) in self.paid_fees(&found, explorer).await? {
                bookings.entry(txid).or_default().fee_sat = Some(fee);
            }
            all.extend(bookings);
        }
        Ok(all)
    }

    /// Returns the labels of some references, with the names of the payees of some payments as those of their outputs.
    pub(super) async fn book_labels(
        &self,
        payments: &[Txid],
        references: &[String],
    ) -> Result<Labels, HotError> {
        let mut by_reference = self.payee_labels(payments).await?;
        by_reference.extend(self.store.find_labels(references).await?);
        Ok(Labels {
            by_reference,
            ..Labels::default()
        })
    }

    async fn label_bookings(
        &self,
        found: &[(&HistoryEntry, &Transaction)],
    ) -> Result<Bookings, HotError> {
        let (mut outputs, mut references) = (Vec::new(), Vec::new());
        let locked = self.lock_recent().await?;
        for (entry, transaction) in found {
            references.push(entry.txid.to_string());
            for (vout, output) in (0..).zip(&transaction.output) {
                let script = &output.script_pubkey;
                let is_shown = match entry.sent_sat {
                    0 => locked.wallet().key_of(script).is_some(),
                    _ => !locked.wallet().is_change(script),
                };
                if is_shown {
                    let address = Address::from_script(script, NETWORK)
                        .ok()
                        .map(|it| it.to_string());
                    references.push(format!("{}:{vout}", entry.txid));
                    references.extend(address.clone());
                    outputs.push((entry.txid, vout, address));
                }
            }
        }
        drop(locked);
        let payments = found.iter().filter(|(it, _)| it.sent_sat > 0);
        let payments = Vec::from_iter(payments.map(|(it, _)| it.txid));
        let (labels, mut all) = (
            self.book_labels(&payments, &references).await?,
            Bookings::new(),
        );
        for (entry, _) in found {
            let booking = Booking {
                label: labels.of_txid(entry.txid).map(str::to_owned),
                ..Booking::default()
            };
            all.insert(entry.txid, booking);
        }
        for (txid, vout, address) in outputs {
            if let Some(label) = labels.of_output(txid, vout, address.as_deref()) {
                all.entry(txid)
                    .or_default()
                    .outputs
                    .insert(vout, label.to_owned());
            }
        }
        Ok(all)
    }

    /// Returns the fees of the transactions whose inputs are all the wallet's coins or its stake. With several payers, a
    /// transaction does not say who has paid its fee.
    async fn paid_fees(
        &self,
        found: &[(&HistoryEntry, &Transaction)],
        explorer: Option<&Explorer>,
    ) -> Result<HashMap<Txid, u64>, HotError> {
        let (mut fees, mut of_stake, mut signed) = (HashMap::new(), Vec::new(), HashSet::new());
        let owner = self
            .descriptors
            .stake_owner()
            .ok()
            .map(|it| it.key().to_bytes());
        for (entry, transaction) in found {
            let outputs = transaction.output.iter().map(|it| it.value.to_sat());
            let left = entry.sent_sat.checked_sub(outputs.sum());
            if let Some(fee) = left.filter(|it| entry.sent_sat > 0 && entry.fee_sat == Some(*it)) {
                fees.insert(entry.txid, fee);
            } else if is_stake_transaction(transaction)
                && !transaction
                    .input
                    .iter()
                    .any(|it| it.witness.last() == Some(SLASH_TAG))
            {
                of_stake.push((*entry).clone());
                // The wallet does not store the outputs of its rewards, so it lists their withdrawal as incoming.
                if owner.is_some()
                    && transaction
                        .input
                        .iter()
                        .all(|it| it.witness.nth(1) == owner.as_deref())
                {
                    signed.insert(entry.txid);
                }
            }
        }
        if !of_stake.is_empty() {
            let txids = Vec::from_iter(of_stake.iter().map(|it| it.txid));
            let mut own = self.describe_payments(&txids, None).await?;
            own.retain(|it| it.direction != PaymentDirection::Incoming);
            of_stake.retain(|entry| {
                signed.contains(&entry.txid) || own.iter().any(|it| it.txid == txid_hex(entry.txid))
            });
            self.add_fees(&mut of_stake, explorer).await?;
            fees.extend(
                of_stake
                    .iter()
                    .filter_map(|it| Some((it.txid, it.fee_sat?))),
            );
        }
        Ok(fees)
    }
}
