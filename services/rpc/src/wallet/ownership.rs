//! Divides coins and payments between the account and the wallet's other descriptors (ADR 24).
//!
//! The wallet service owns the account's coins, their locks and every payment that spends one. The journal owns the rest.

use bitcoin::{OutPoint, Script, Txid};
use synod_api::wallet::journal::LEFT_TO_JSON_RPC;
use synod_api::wallet::{FullWalletPayment, WalletPaymentState as State};

use super::account::CHANGE;
use super::entry::Entry;
use super::selection::Input;
use super::{PAGE, Wallet};
use crate::error::{Found as _, Result};
use crate::render::{encode_transaction, hash_hex};

/// What the account has been told about the other descriptors.
#[derive(Default)]
pub(super) struct Reported {
    transactions: usize,
    /// The next index of each descriptor.
    issued: Vec<u32>,
}

impl Wallet {
    fn is_sibling(&self, script: &Script) -> bool {
        let origins = self.ledger.keychains.origins(script);
        !origins.is_empty() && origins.iter().all(|origin| origin.keychain > CHANGE)
    }

    /// Tells the account the new coins and change scripts of the other descriptors, so that REST describes payments correctly.
    pub(super) async fn report_siblings(&mut self) -> Result<()> {
        if !self.is_attached() {
            return Ok(());
        }
        let (items, reported) = self.siblings_since(&self.reported)?;
        for some in items.chunks(PAGE as usize) {
            self.client
                .add_test_wallet_siblings(&self.name, some.to_vec())
                .await
                .found()?;
        }
        self.reported = reported;
        Ok(())
    }

    /// Returns the coins and change scripts of the other descriptors that are not reported yet, and the state after their report.
    pub(super) fn siblings_since(&self, reported: &Reported) -> Result<(Vec<String>, Reported)> {
        let (keychains, records) = (&self.ledger.keychains, &self.ledger.records);
        let others = keychains.all.get(CHANGE + 1..).unwrap_or_default();
        let issued = Vec::from_iter(others.iter().map(|keychain| keychain.role.next));
        let nothing = Reported {
            transactions: 0,
            issued: vec![0; issued.len()],
        };
        // An import can add outputs of known transactions.
        let reported = if issued.len() == reported.issued.len() {
            reported
        } else {
            &nothing
        };
        let mut items = Vec::new();
        for (keychain, first) in others.iter().zip(&reported.issued) {
            if keychain.role.internal {
                for index in keychain.role.range.start.max(*first)..keychain.role.next {
                    let scripts = keychain.scripts(index)?;
                    items.extend(scripts.iter().map(|script| script.to_hex_string()));
                }
            }
        }
        for record in &records[reported.transactions..] {
            for (vout, output) in (0..).zip(&record.transaction.output) {
                if self.is_sibling(&output.script_pubkey) {
                    items.push(OutPoint::new(record.txid, vout).to_string());
                }
            }
        }
        let transactions = records.len();
        Ok((
            items,
            Reported {
                transactions,
                issued,
            },
        ))
    }

    /// Returns the change descriptor that keeps a payment outside the account, if it spends only from other active ones.
    pub(super) fn sibling_change(&self, inputs: &[Input]) -> Option<usize> {
        if !self.ledger.flags.has_account
            || inputs
                .iter()
                .any(|input| self.ledger.is_account_output(input.outpoint))
        {
            return None;
        }
        let keychains = &self.ledger.keychains;
        let spent = inputs
            .iter()
            .find_map(|input| self.ledger.own_output(input.outpoint))?;
        let parent = keychains
            .parents(&spent.script_pubkey)
            .find(|parent| parent.role.active)?;
        keychains.active(parent.address_type?, true)
    }

    /// Abandons the account's payments that wait for their lock time, or for this service, while the mempool spends one of their coins.
    /// REST would otherwise show the mempool's transaction as replaced. After a failure the next update tries again.
    pub(super) async fn abandon_overtaken(&mut self) {
        let ledger = &self.ledger;
        let overtaken = ledger.records.iter().filter(|record| {
            let transaction = &record.transaction;
            ledger.confirmations(record) == 0
                && !record.is_abandoned
                && self.spends_from_account(transaction)
                && ledger
                    .direct_conflicts(transaction)
                    .iter()
                    .any(|txid| ledger.mempool.contains_key(txid))
        });
        let overtaken = Vec::from_iter(overtaken.map(|record| {
            let is_postdated = record.transaction.lock_time.to_consensus_u32() > ledger.height;
            (record.txid, is_postdated)
        }));
        for (txid, is_postdated) in overtaken {
            if let Err(error) = self.abandon_if_unsent(txid, is_postdated).await {
                tracing::debug!(%error, %txid, "a conflicted payment is not abandoned yet");
            }
        }
    }

    async fn abandon_if_unsent(&mut self, txid: Txid, is_postdated: bool) -> Result<()> {
        let payment = self
            .client
            .payment(&self.name, hash_hex(txid))
            .await
            .found()?;
        if payment
            .is_some_and(|it| is_left_here(&it) || (is_postdated && it.state == State::Unsent))
        {
            self.abandon_in_account(txid).await?;
            self.ledger.record(Entry::Abandoned {
                txid,
                abandoned: true,
            })?;
        }
        Ok(())
    }

    /// Takes over the account's decisions about its payments that the mempool lacks. The request makes it send those of REST again.
    ///
    /// With `resubmits`, the other pending transactions are submitted. Those that are rejected stay pending.
    pub(super) async fn settle_missing(&mut self, resubmits: bool) -> Result<()> {
        self.abandon_overtaken().await;
        for transaction in self.ledger.missing_from_mempool() {
            let txid = transaction.compute_txid();
            let (mut state, mut is_due) = (None, true);
            if self.spends_from_account(&transaction) {
                match self
                    .client
                    .payment(&self.name, hash_hex(txid))
                    .await
                    .found()
                {
                    // Release 0.4 stored a payment that waited for its lock time as failed.
                    Ok(Some(it)) => {
                        state = Some(it.state);
                        is_due = is_left_here(&it) || it.state == State::Failed;
                    }
                    Ok(None) => is_due = !self.ledger.is_bumped(txid),
                    Err(error) => {
                        tracing::debug!(%error, "the state of a payment is unknown");
                        continue;
                    }
                }
            }
            match state {
                Some(State::Released | State::Dropped) => {
                    for txid in self.ledger.with_descendants([txid]) {
                        self.ledger.record(Entry::Abandoned {
                            txid,
                            abandoned: true,
                        })?;
                    }
                }
                _ if resubmits && is_due => {
                    let raw = encode_transaction(&transaction);
                    if let Err(error) = self.node.submit_checked_transaction(raw).await {
                        tracing::debug!(%error, "a wallet's transaction was not accepted again");
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }
}

/// Returns whether the account would send a lost payment, but leaves that to this service. It may have blocked any other.
fn is_left_here(payment: &FullWalletPayment) -> bool {
    payment.state == State::Unsent && payment.error.as_deref() == Some(LEFT_TO_JSON_RPC)
}
