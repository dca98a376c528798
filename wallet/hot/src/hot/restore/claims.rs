//! Spends whose requests a restore has lost: blocking the requests that they may have paid, and claiming them for payments.

use std::{
    collections::{HashMap, HashSet},
    slice::from_ref,
};

use synod_wallet_core::{
    bitcoin::{Amount, Script, Transaction, Txid},
    references,
    wallet::{Origin, Wallet, is_stake_transaction},
};
use synod_wallet_rules::{
    batch_mark::is_marked,
    claims::Record,
    decide::Refusal,
    matching::{match_payment, suspect},
};

use super::unexplained::same_payment;
use crate::{
    hot::{
        HotError, HotWallet, LockedWallet, PayoutError, View,
        sending::attempts::{Attempt, RequestOutcome},
    },
    request::{
        Instruction, Purpose, Request,
        lost_spend::{LostSpend, Wanted, wanted},
    },
    store::{PaymentState, restored_copy::Confirmation},
};

/// What the candidates for lost spends have turned out to be.
#[derive(Default)]
struct Examined {
    lost: Vec<LostSpend>,
    explained: Vec<Txid>,
    /// Incoming payments to change addresses.
    returned: Vec<Txid>,
}

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Assigns an unpaid request to the lost spend that has exactly its recipients, if there is one. Returns the transaction that
    /// then pays the request. A dry run stores no claim. The caller has synced the wallet. Fails if nothing suggests a restore.
    pub async fn recover_payment(
        &self,
        request: &Request,
        fee_from_amount: bool,
        is_dry_run: bool,
    ) -> Result<Option<Txid>, HotError> {
        let _turn = self.turn().await?;
        let signed = self.recover_signed(request, fee_from_amount, None, is_dry_run);
        if let Some(txid) = Box::pin(signed).await? {
            return Ok(Some(txid));
        }
        let (standing, wanted) = (
            self.store.standing().await?,
            wanted(request.purpose.payees()),
        );
        let is_restored = standing.restore.lacks_requests();
        let mut spends = self
            .lost_spends(common_script(&wanted, is_restored), is_restored)
            .await?;
        let mut locked = self.lock_request(request, &[]).await?;
        let payer = suspect(&spends, &wanted, fee_from_amount).map(|it| it.txid);
        let outcome = self.find_earlier(locked.wallet(), request).await;
        let earlier = match outcome.map_err(|error| with_payer(error, payer))? {
            RequestOutcome::Unpaid(earlier) => earlier,
            // Another program's replacement of a PSBT pays the request, but becomes part of the PSBT's withdrawal only through a
            // claim. It is claimed even if it is not an unexplained spend, as is normal in a watch-only wallet.
            RequestOutcome::Paid(paid) => {
                let (wallet, payment_id) = (locked.wallet(), paid.payment_id);
                if is_dry_run || self.requested_row(wallet, payment_id).await?.is_some() {
                    return Ok(Some(paid.txid));
                }
                let spend = LostSpend {
                    payment_id,
                    ..describe(wallet, paid.txid, paid.transaction.clone())
                };
                self.claim_spend(&mut locked, request, &spend, true).await?;
                return Ok(Some(paid.txid));
            }
        };
        let claimable = spends.iter().filter(|it| it.has_references_of(request));
        let claimable = Vec::from_iter(claimable.cloned());
        if let Some(spend) =
            match_payment(&claimable, &wanted, fee_from_amount).filter(|it| !it.is_displaced)
        {
            if !is_dry_run {
                self.claim_spend(&mut locked, request, spend, !earlier.is_empty())
                    .await?;
            }
            return Ok(Some(spend.txid));
        }
        drop(locked);
        if is_restored && !is_dry_run {
            spends.retain(|it| suspect(from_ref(it), &wanted, fee_from_amount).is_some());
            self.keep_blocking(&spends).await?;
        }
        match payer {
            Some(txid) => Err(Refusal::MaybePaid(txid).into()),
            None if is_restored || standing.is_suspected => Ok(None),
            None => Err(PayoutError::NotRestored.into()),
        }
    }

    /// Keeps some spends unexplained after the reconciliation, because they may have paid a request that cannot claim them.
    ///
    /// Correctness: the transactions whose fee they bump are kept too, since one of those can still confirm instead.
    pub(super) async fn keep_blocking(&self, spends: &[LostSpend]) -> Result<(), HotError> {
        if spends.is_empty() {
            return Ok(());
        }
        let mut txids = Vec::from_iter(spends.iter().map(|it| it.txid));
        let locked = self.lock_about(&txids).await?;
        let wallet = locked.wallet();
        for transaction in spends.iter().filter_map(|it| wallet.transaction(it.txid)) {
            txids.extend(same_payment(wallet, &transaction));
        }
        drop(locked);
        Ok(self.store.mark_blocking(&txids).await?)
    }

    /// Assigns a payment that is blocked or has failed to the spend with which a standby copy of the wallet has paid it; returns
    /// that spend, if there is one.
    pub(super) async fn recover_signed(
        &self,
        request: &Request,
        fee_from_amount: bool,
        named: Option<Txid>,
        is_dry_run: bool,
    ) -> Result<Option<Txid>, HotError> {
        let stored = self.find_request(request).await?;
        let Some(stored) = stored.filter(|it| {
            named.is_some() || (it.instruction == Instruction::Pay && it.has_options_of(request))
        }) else {
            return Ok(None);
        };
        let wanted = wanted(request.purpose.payees());
        let lost = self
            .lost_spends(common_script(&wanted, true), named.is_some())
            .await?;
        let mut locked = self.lock_request(&stored, &[]).await?;
        let attempts = self.attempts_of(locked.wallet(), &stored).await?;
        let mut spends = Vec::new();
        for spend in self.standby_spends(&attempts, lost).await? {
            let is_claimable = match named {
                // Correctness: a spend with other references belongs to another request, which would be paid again.
                Some(txid) => {
                    spend.txid == txid
                        && (spend.references.is_empty() || spend.has_references_of(request))
                }
                None => {
                    spend.has_references_of(request)
                        && !self
                            .had_ended(locked.wallet(), &attempts, spend.txid)
                            .await?
                }
            };
            spends.extend(is_claimable.then_some(spend));
        }
        let Some(spend) =
            match_payment(&spends, &wanted, fee_from_amount).filter(|it| !it.is_displaced)
        else {
            return Ok(None);
        };
        if is_dry_run {
            return Ok(Some(spend.txid));
        }
        // Correctness: the claim unblocks the request, so its attempts are abandoned first. Otherwise they would be sent after a
        // crash.
        self.deliveries()
            .abandon_all(&mut locked, &attempts)
            .await?;
        let claiming = match named {
            // The options of the operator, of the application and of the other copy may all differ, so none are stored: any
            // repetition matches.
            Some(_) => &Request {
                fingerprint: None,
                raises_fee: stored.raises_fee,
                ..request.clone()
            },
            None => request,
        };
        self.claim_spend(&mut locked, claiming, spend, true).await?;
        Ok(Some(spend.txid))
    }

    /// Stores a lost spend as an attempt of a request, which `is_retry` if it has earlier ones. The caller has the turn.
    pub(in crate::hot) async fn claim_spend(
        &self,
        locked: &mut LockedWallet<'_, impl View>,
        request: &Request,
        spend: &LostSpend,
        is_retry: bool,
    ) -> Result<(), HotError> {
        let (txid, payment_id) = (spend.txid, spend.payment_id);
        if let Some(label) = &request.label {
            self.set_label(&payment_id.to_string(), label).await?;
        }
        let state = if payment_id == txid {
            PaymentState::Broadcast
        } else {
            PaymentState::Replaced
        };
        let stored = self
            .store
            .insert_recovered(request, payment_id, state, is_retry);
        locked.committed(Some(stored.await?));
        Ok(())
    }

    /// Returns the unexplained spends as [`Self::lost_spends`] does, and records which are explained by now.
    pub(in crate::hot) async fn review_spends(
        &self,
        script: Option<&Script>,
    ) -> Result<Vec<LostSpend>, HotError> {
        let found = self.examine_spends(script, false).await?;
        if !found.explained.is_empty() {
            self.store.mark_explained(&found.explained).await?;
        }
        if !found.returned.is_empty() {
            self.store.forget_spends(&found.returned).await?;
        }
        Ok(found.lost)
    }

    /// Returns the lost spends that can confirm, oldest first. With `since_backup` these are all spends after the backup, with
    /// all their outputs. Otherwise they are the unexplained spends, without the outputs that payouts have claimed. With a
    /// script, only spends that pay it are returned.
    pub(in crate::hot) async fn lost_spends(
        &self,
        script: Option<&Script>,
        since_backup: bool,
    ) -> Result<Vec<LostSpend>, HotError> {
        Ok(self.examine_spends(script, since_backup).await?.lost)
    }

    async fn examine_spends(
        &self,
        script: Option<&Script>,
        since_backup: bool,
    ) -> Result<Examined, HotError> {
        let txids = self.store.find_candidates(script, since_backup).await?;
        if txids.is_empty() {
            return Ok(Examined::default());
        }
        let is_restored = self.store.restore().await?.lacks_requests();
        let locked = self.lock_about(&txids).await?;
        let (wallet, mut found, mut displaced) = (locked.wallet(), Examined::default(), Vec::new());
        for txid in txids {
            let Some(transaction) = wallet.transaction(txid).filter(|it| !is_bumped(wallet, it))
            else {
                continue;
            };
            let origin = wallet.origin(&transaction);
            // The wallet cannot tell whose stake a transaction spends. But a stake transaction is recorded as unexplained only if
            // the search of the wallet's own stake has found it.
            let is_own_stake = !since_backup && is_stake_transaction(&transaction);
            if !origin.is_spend(is_restored) && !is_own_stake {
                found
                    .returned
                    .extend((origin == Origin::Returned).then_some(txid));
                continue;
            }
            let mut spend = LostSpend {
                payment_id: self.payment_id(wallet, txid).await?,
                is_remainder: !since_backup,
                ..describe(wallet, txid, transaction.clone())
            };
            let record = self.load_record(wallet, &mut spend).await?;
            spend.is_batch = spend.is_batch
                || spend.batch.is_some()
                || is_restored && self.store.is_confirmed(Confirmation::Batch(txid)).await?;
            match (record.is_lost(since_backup), spend.is_displaced) {
                (true, true) => {
                    displaced.push((spend, Attempt::new(wallet, transaction, Vec::new())));
                }
                (true, false) => found.lost.push(spend),
                (false, _) => found.explained.push(txid),
            }
        }
        drop(locked);
        for (spend, attempt) in displaced {
            let finality = self.finality(None).await?;
            if self.is_excluded(&attempt, finality, None).await? {
                found.explained.push(spend.txid);
            } else {
                found.lost.push(spend);
            }
        }
        Ok(found)
    }

    /// Loads what is stored about a spend, and adds its batch to it.
    async fn load_record(
        &self,
        wallet: &Wallet,
        spend: &mut LostSpend,
    ) -> Result<Record, HotError> {
        let own = self.requested_row(wallet, spend.txid).await?;
        let is_stored = own.is_some();
        let row = match own.filter(|row| row.request.purpose.bumped().is_none()) {
            None => self.requested_row(wallet, spend.payment_id).await?,
            own => own,
        };
        let Some(row) = row else {
            return Ok(Record::Nothing);
        };
        if row.request.purpose == Purpose::Surplus && self.store.was_unexplained(row.txid).await? {
            return Ok(Record::PresumedSweep);
        }
        let Purpose::Batch(batch) = row.request.purpose else {
            return Ok(Record::Request);
        };
        if spend.is_remainder {
            spend.remove_claimed(wanted(&self.store.claims(row.id, &batch).await?));
            if !is_stored {
                Box::pin(self.remove_merged_batches(wallet, spend)).await?;
            }
        }
        let record = Record::Batch {
            is_built_here: is_stored && !batch.is_recovered,
            has_unclaimed_output: !spend.recipients().is_empty(),
        };
        spend.batch = Some((row.id, batch));
        Ok(record)
    }

    /// Removes from a spend the payouts of every other batch that it replaces as a fee bump. For example, this copy has signed
    /// two batches, and its standby has paid both in one transaction with the same coins.
    pub(in crate::hot) async fn remove_merged_batches(
        &self,
        wallet: &Wallet,
        spend: &mut LostSpend,
    ) -> Result<(), HotError> {
        let conflicts = wallet
            .transaction(spend.txid)
            .map(|it| wallet.conflicts(&it));
        let mut seen = HashSet::from([spend.payment_id]);
        for conflict in conflicts.unwrap_or_default() {
            let id = self.payment_id(wallet, conflict).await?;
            if seen.insert(id)
                && let Some(row) = self.store.newest_batch(id).await?
            {
                let attempts = self.attempts_of(wallet, &row.request).await?;
                if attempts.iter().any(|it| it.txid == spend.txid) {
                    spend.remove_claimed(wanted(&self.store.open_payees(&row).await?));
                }
            }
        }
        Ok(())
    }
}

/// Adds a warning to the error of a failed request, so that the caller does not refund what a lost spend may have paid.
fn with_payer(error: HotError, payer: Option<Txid>) -> HotError {
    match (error, payer) {
        (HotError::RequestFailed(_), Some(txid)) => HotError::RequestFailed(format!(
            "it has ended in this copy of the wallet, but transaction {txid} may have paid it; before a refund, see \
             `paid_by` (`send --paid-by`) in docs/wallet-restore.md"
        )),
        (error, _) => error,
    }
}

/// Returns the reason that is shown while an unexplained spend blocks a request.
pub(in crate::hot) fn held_by(spend: Txid) -> String {
    format!("blocked, because {}", Refusal::MaybePaid(spend))
}

fn is_bumped(wallet: &Wallet, transaction: &Transaction) -> bool {
    let mut conflicts = wallet.conflicts(transaction).into_iter();
    wallet.is_displaced(transaction)
        && conflicts.any(|it| wallet.is_canonical(it) && wallet.pays_same(transaction, it))
}

/// Returns a script that every matching spend must pay, to narrow the query. There is none if a spend that pays any one of
/// several recipients matches, that is without `as_whole`.
pub(super) fn common_script(wanted: &[Wanted], as_whole: bool) -> Option<&Script> {
    let first = wanted.first().filter(|_| as_whole || wanted.len() == 1);
    first.map(|it| it.0.as_script())
}

pub(in crate::hot) fn describe(wallet: &Wallet, txid: Txid, transaction: Transaction) -> LostSpend {
    let fee = Amount::from_sat(wallet.progress(txid, &transaction).fee_sat.unwrap_or(0));
    let is_displaced = wallet.is_displaced(&transaction);
    let (is_stake, is_batch) = (is_stake_transaction(&transaction), is_marked(&transaction));
    let (mut outputs, mut incidental) = (HashMap::<_, Vec<_>>::new(), Vec::new());
    let references = references::by_address(&transaction);
    for output in transaction
        .output
        .into_iter()
        .filter(|it| !references::is_data(it))
    {
        if output.value == Amount::ZERO || wallet.is_change(&output.script_pubkey) {
            incidental.push(output.script_pubkey.clone());
        }
        outputs
            .entry(output.script_pubkey)
            .or_default()
            .push(output.value);
    }
    LostSpend {
        txid,
        payment_id: txid,
        outputs,
        references,
        incidental,
        fee,
        is_displaced,
        is_stake,
        is_batch,
        is_remainder: false,
        batch: None,
    }
}

/// Returns the outputs of a transaction, without change and references.
pub(in crate::hot) fn outputs(wallet: &Wallet, transaction: &Transaction) -> Vec<Wanted> {
    let paid = transaction
        .output
        .iter()
        .filter(|it| !wallet.is_change(&it.script_pubkey) && !references::is_data(it));
    paid.map(|it| (it.script_pubkey.clone(), Some(it.value)))
        .collect()
}
