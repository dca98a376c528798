//! Unexplained spends that repeat a stored transaction: this wallet and its standby have each built one for the same request.

use std::{
    collections::{HashMap, HashSet},
    slice::from_ref,
    time::Duration,
};

use futures_util::future::BoxFuture;
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Transaction, Txid},
    references,
    wallet::{Obstacle, Wallet},
};
use synod_wallet_rules::{
    claims::find_payer,
    decide::Refusal,
    matching::{is_contested, match_payment, match_payout},
    witness::Custody,
};

use super::claims::outputs;
use crate::{
    explorer::Explorer,
    hot::{
        HotError, HotWallet, RecentWallet,
        sending::{
            attempts::{Attempt, current},
            payment_id::unsigned_txid,
        },
    },
    request::{
        Instruction, Purpose,
        lost_spend::{LostSpend, wanted},
        state::State,
    },
    store::{PaymentRow, PaymentState},
};

/// How long the check of a PSBT waits for the first response of the explorer.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

impl HotWallet {
    /// Returns the unexplained spends that pay the same as a blocked or ended transaction, each with the txid of that
    /// transaction. `with_closed` includes rejected and closed payments.
    ///
    /// Correctness: only a claim may explain such a spend. Otherwise the request would be sent, retried or refunded, although
    /// the spend has paid it.
    pub(in crate::hot) fn duplicate_spends(
        &self,
        with_closed: bool,
    ) -> BoxFuture<'_, Result<HashMap<Txid, Txid>, HotError>> {
        Box::pin(async move {
            let (spends, mut found) = (self.lost_spends(None, false).await?, HashMap::new());
            if spends.is_empty() {
                return Ok(found);
            }
            let addresses = if with_closed {
                addresses(&spends)
            } else {
                Vec::new()
            };
            for row in self.store.ended_attempts_including(&addresses).await? {
                for spend in self.spends_instead_of(&row, spends.clone()).await? {
                    found.insert(spend.txid, row.txid);
                }
            }
            let undelivered = self.read_recent(RecentWallet::undelivered).await?;
            let drafts = self.store.payments_in(PaymentState::Draft).await?;
            let signed = undelivered.iter().map(|it| it.compute_txid());
            let txids = Vec::from_iter(signed.chain(drafts.iter().map(|it| it.txid)));
            for txid in txids {
                for spend in self.holding_spends(txid).await? {
                    found.insert(spend, txid);
                }
            }
            Ok(found)
        })
    }

    /// Returns those of some spends that the request of an ended attempt can claim.
    async fn spends_instead_of(
        &self,
        row: &PaymentRow,
        mut spends: Vec<LostSpend>,
    ) -> Result<Vec<LostSpend>, HotError> {
        let (attempts, purpose) = (self.attempts_beside(row).await?, &row.request.purpose);
        let Some(first) = attempts
            .first()
            .filter(|_| row.request.instruction == Instruction::Pay)
        else {
            return Ok(Vec::new());
        };
        if purpose.batch().is_some() {
            let payees = self.store.open_payees(row).await?;
            let own = attempts.iter().find(|it| it.txid == row.txid);
            let own = references::by_address(&own.unwrap_or(first).transaction);
            let payouts = Vec::from_iter(payees.iter().zip(wanted(&payees)));
            // A spend with another reference is no duplicate. The payout cannot claim it, so it must remain possible to dismiss
            // the spend.
            spends.retain(|spend| {
                payouts.iter().any(|((address, _), output)| {
                    spend.references.get(address) == own.get(address)
                        && match_payout(from_ref(spend), output).is_some()
                })
            });
        } else {
            let (wanted, is_reduced) = (
                wanted(purpose.payees()),
                is_reduced(purpose, &first.transaction),
            );
            spends.retain(|it| match_payment(from_ref(it), &wanted, is_reduced).is_some());
        }
        self.standby_spends(&attempts, spends).await
    }

    /// Checks that a PSBT may be signed or sent. `sync` runs first if the wallet has created that PSBT and the explorer
    /// responds. Its result is ignored, because signing also works without an explorer.
    ///
    /// # Errors
    /// [`HotError::Refused`] if another copy of the wallet may have paid or abandoned it; when the database fails.
    pub async fn check_psbt(
        &self,
        transaction: &Transaction,
        explorer: Option<&Explorer>,
        sync: impl Future,
    ) -> Result<(), HotError> {
        let txid = unsigned_txid(transaction.clone());
        let is_checked =
            self.custody != Custody::WatchOnly || self.store.restore().await?.is_open();
        let Some(row) = self.newest_row(txid).await?.filter(|it| {
            is_checked && matches!(it.state, PaymentState::Draft | PaymentState::Released)
        }) else {
            return Ok(());
        };
        if let Some(explorer) = explorer
            && let Ok(Ok(_)) = tokio::time::timeout(PROBE_TIMEOUT, explorer.height()).await
        {
            sync.await;
        }
        self.permits().resend(txid).await?;
        // A claim unblocks the request. If the claimed spend has other coins, the PSBT is still valid and would pay a second
        // time.
        let attempts = Box::pin(self.attempts_beside(&row)).await?;
        let coins: HashSet<_> = transaction
            .input
            .iter()
            .map(|it| it.previous_output)
            .collect();
        for attempt in attempts {
            if !attempt
                .transaction
                .input
                .iter()
                .any(|it| coins.contains(&it.previous_output))
                && attempt.facts.state() >= State::Unsent
                && self.store.was_unexplained(attempt.txid).await?
            {
                return Err(Refusal::MaybePaid(attempt.txid).into());
            }
        }
        Ok(())
    }

    /// Returns the unexplained spends that block a transaction which the network lacks, because they may have paid its request.
    pub(in crate::hot) fn holding_spends(
        &self,
        txid: Txid,
    ) -> BoxFuture<'_, Result<Vec<Txid>, HotError>> {
        Box::pin(async move {
            let mut spends = Vec::new();
            for spend in self.lost_spends(None, false).await? {
                // Only spends found after the transaction count. Earlier ones were checked when it was signed, and the caller may
                // have overridden that check.
                if self.store.is_listed_before(txid, spend.txid).await? {
                    spends.push(spend);
                }
            }
            if spends.is_empty() {
                return Ok(Vec::new());
            }
            let locked = self.lock_about(&[txid]).await?;
            let wallet = locked.wallet();
            let Some(Attempt { transaction, .. }) =
                self.attempt(wallet, txid).await?.filter(|it| {
                    wallet.is_undelivered(txid)
                        || matches!(it.facts.state(), State::Draft | State::Suspended)
                })
            else {
                return Ok(Vec::new());
            };
            let id = self.payment_id(wallet, txid).await?;
            let purpose = self.request_of(id).await?.purpose;
            Ok(may_have_paid(wallet, &spends, &purpose, &transaction))
        })
    }

    /// Returns those of some unexplained spends with which a standby may have paid a request: the network has none of the
    /// request's attempts, and the spend was found after them. Unlike a retry, such a spend need not conflict with the attempts.
    pub(in crate::hot) async fn standby_spends(
        &self,
        attempts: &[Attempt],
        spends: Vec<LostSpend>,
    ) -> Result<Vec<LostSpend>, HotError> {
        let is_stopped = current(attempts).is_none_or(|it| it.facts.state() == State::Unsent);
        let signed = attempts
            .iter()
            .find(|it| it.facts.state() != State::Cancelled);
        let Some(first) = signed.or(attempts.first()).filter(|_| is_stopped) else {
            return Ok(Vec::new());
        };
        let mut found = Vec::new();
        for spend in spends {
            if self.store.is_listed_before(first.txid, spend.txid).await? {
                found.push(spend);
            }
        }
        Ok(found)
    }

    /// Returns whether a transaction looks like the fee bump of several batches, payments or PSBTs, but cannot have paid them all.
    /// For example, two batches each owe an address 50,000 sat, and it has that output once.
    pub(in crate::hot) async fn lacks_outputs(
        &self,
        wallet: &Wallet,
        txid: Txid,
    ) -> Result<bool, HotError> {
        let Some(spend) = wallet.transaction(txid) else {
            return Ok(false);
        };
        if !self.store.was_unexplained(txid).await? {
            return Ok(false);
        }
        let (mut claimable, mut others, mut requests) = (Vec::new(), Vec::new(), HashSet::new());
        let mut batches = HashSet::new();
        for replaced in self.replaced_by(wallet, &spend).await? {
            let attempt = self.attempt(wallet, replaced).await?;
            let Some(row) = attempt
                .filter(|it| !it.is_cancelled())
                .and_then(|it| it.row)
            else {
                continue;
            };
            // Correctness: a payout that has claimed another spend is still counted. Otherwise this spend would also be taken for
            // its payment.
            if let Some(batch) = row.request.purpose.batch()
                && batches.insert(row.lineage()[0].0)
            {
                claimable.extend(wanted(&self.store.claims(row.id, batch).await?));
            }
            if requests.insert(row.request.number) {
                let payees = wanted(row.request.purpose.payees());
                match row.request.key {
                    Some(_) => claimable.extend(payees),
                    None => others.extend(payees),
                }
            }
        }
        Ok(requests.len() > 1 && is_contested(&outputs(wallet, &spend), &claimable, &others))
    }

    /// Returns the transactions and open PSBTs that share a coin with a spend, and whose recipients it pays.
    pub(in crate::hot) async fn replaced_by(
        &self,
        wallet: &Wallet,
        spend: &Transaction,
    ) -> Result<HashSet<Txid>, HotError> {
        let (txid, psbts) = (spend.compute_txid(), self.store.open_psbts().await?);
        let drafts = psbts.into_iter().filter_map(|it| it.draft);
        let conflicts = wallet.conflicts(spend).into_iter();
        Ok(drafts
            .filter(|it| wallet.conflicts(it).contains(&txid))
            .chain(conflicts.filter_map(|it| wallet.transaction(it)))
            .filter(|it| wallet.pays_same(it, txid))
            .map(|it| it.compute_txid())
            .collect())
    }

    /// Returns whether a payment had ended before a spend was found: each attempt was rejected, or conflicts with an earlier
    /// transaction that this copy has built.
    ///
    /// Correctness: the application may then have paid again under a new key. If the old request claimed that spend, the new
    /// request would be paid twice. But a copy that never knew the old key may also have paid the old request, so only the caller
    /// can say which request the spend belongs to.
    pub(in crate::hot) async fn had_ended(
        &self,
        wallet: &Wallet,
        attempts: &[Attempt],
        spend: Txid,
    ) -> Result<bool, HotError> {
        for attempt in attempts {
            if attempt.facts.state() == State::Cancelled {
                continue;
            }
            let Some(Obstacle::Conflict(winner)) = wallet.obstacle(&attempt.transaction) else {
                return Ok(false);
            };
            if self.store.was_unexplained(winner).await?
                || !self.store.is_listed_before(winner, spend).await?
            {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Returns those of some spends that may have paid the request for which this wallet has built a transaction.
pub(in crate::hot) fn may_have_paid(
    wallet: &Wallet,
    spends: &[LostSpend],
    purpose: &Purpose,
    transaction: &Transaction,
) -> Vec<Txid> {
    let (paid, is_reduced) = (
        outputs(wallet, transaction),
        is_reduced(purpose, transaction),
    );
    Vec::from_iter(spends.iter().filter_map(|spend| {
        let find = |fee_from_amount| find_payer(from_ref(spend), purpose, &paid, fee_from_amount);
        find(false).or_else(|| find(is_reduced))
    }))
}

/// Returns the addresses that some spends pay.
fn addresses(spends: &[LostSpend]) -> Vec<String> {
    let scripts = spends.iter().flat_map(|it| it.outputs.keys());
    let addresses = scripts.filter_map(|it| Address::from_script(it, NETWORK).ok());
    addresses.map(|it| it.to_string()).collect()
}

/// Returns whether a transaction pays less than was requested, because its fee comes from the amount.
fn is_reduced(purpose: &Purpose, transaction: &Transaction) -> bool {
    wanted(purpose.payees())
        .into_iter()
        .any(|(script, amount)| {
            let mut outputs = transaction.output.iter();
            amount.is_some_and(|amount| {
                !outputs.any(|it| it.script_pubkey == script && it.value == amount)
            })
        })
}
