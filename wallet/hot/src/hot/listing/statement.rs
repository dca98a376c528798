//! Collecting the rows of a statement from the history, the scripts of the wallet's stake, and the stored payments.

use std::collections::{BTreeSet, HashMap, HashSet};

use futures_util::future::BoxFuture;
use synod_api::{node::Allocation, wallet::WalletPaymentState as State};
use synod_wallet_core::{
    bitcoin::{OutPoint, Transaction, TxOut, Txid},
    references,
    stake::{Delegate, StakeKind, StakeProgram},
    wallet::{TransactionState, Wallet, own_scripts},
};

use crate::{
    explorer::{Explorer, ExplorerError},
    history::{
        Selection,
        books::{Account, Movement, Statement, StatementEntry, StatementTotals, sat},
    },
    hot::{Amendment, HotError, HotWallet, RecentWallet, operations::stake::SLASH_TAG},
    store::MAX_PAYMENTS_LISTED,
};

/// What a statement needs in addition to the wallet's history.
#[derive(Default)]
struct Sources {
    /// The owner of the wallet's stake, if it ever had any.
    owner: Option<[u8; 20]>,
    /// The transactions that pay or spend that stake, each with a blank row that has its state and time.
    stake: HashMap<Txid, (Transaction, StatementEntry)>,
    allocation: Allocation,
    signed: BTreeSet<Txid>,
    cancellations: HashSet<Txid>,
    /// The transaction that each fee bump replaces.
    bumps: HashMap<Txid, Txid>,
    /// The times that are shown for unconfirmed transactions, where they are not those of the history.
    network_times: HashMap<Txid, u64>,
    /// The machine's times of unconfirmed transactions, which give their order.
    seen_at: HashMap<Txid, u64>,
}

impl HotWallet {
    /// Returns the statement of a period. This reads the whole history.
    ///
    /// # Errors
    /// When the database or the explorer fails, or a wallet with stake has no explorer.
    pub fn statement<'a>(
        &'a self,
        selection: &'a Selection,
        explorer: Option<&'a Explorer>,
    ) -> BoxFuture<'a, Result<Statement, HotError>> {
        Box::pin(async move {
            let (mut sources, now) = (Sources::default(), self.now().network);
            sources.add_stake(self, explorer).await?;
            sources.allocation = self.allocation(explorer).await?;
            sources.add_payments(self).await?;
            sources.add_times(self).await?;
            let (mut rows, others) = self.read(|wallet| sources.rows(wallet, now)).await?;
            for txid in others {
                for payment in self.describe_with_recipients(&[txid], explorer).await? {
                    let blank = StatementEntry::new(
                        txid,
                        payment.state,
                        payment.height,
                        payment.created_at.unwrap_or(now),
                    );
                    rows.extend(payment.recipients.iter().map(|it| StatementEntry {
                        vout: Some(it.vout),
                        address: it.address.clone(),
                        signed_sat: Some(it.amount_sat.to_sat()),
                        label: it.label.clone(),
                        reference: payment.reference(it.vout).map(str::to_owned),
                        ..blank.clone()
                    }));
                }
            }
            let mut statement = Statement::new(rows, selection, now);
            let mut labels = self.payee_labels().await?;
            labels.extend(self.labels().await?);
            for row in statement.rows.iter_mut().filter(|it| it.label.is_none()) {
                let output = row.vout.map(|vout| format!("{}:{vout}", row.txid));
                let references = [output, row.address.clone(), Some(row.txid.to_string())];
                row.label = references
                    .iter()
                    .flatten()
                    .find_map(|it| labels.get(it))
                    .cloned();
            }
            Ok(statement)
        })
    }
}

impl Sources {
    /// Follows the stake from script to script, including that of rewards.
    async fn add_stake(
        &mut self,
        hot: &HotWallet,
        explorer: Option<&Explorer>,
    ) -> Result<(), HotError> {
        let Some((owner, mut known)) = hot.stake_scripts().await? else {
            return Ok(());
        };
        let explorer = explorer.ok_or(ExplorerError::Offline)?;
        self.owner = Some(owner.hash());
        let rewards = StakeProgram {
            kind: StakeKind::Unbonding,
            owner: owner.hash(),
            delegate: Delegate::NOBODY,
        };
        known.insert(rewards.script());
        let mut waiting = Vec::from_iter(known.iter().cloned());
        while !waiting.is_empty() {
            let history = explorer.history_of(&std::mem::take(&mut waiting)).await?;
            for (txid, (transaction, height)) in history.0 {
                for script in own_scripts(&transaction, &owner) {
                    if known.insert(script.clone()) {
                        waiting.push(script);
                    }
                }
                let time = match height.and_then(|it| history.1.get(&it)) {
                    Some(time) => Some(*time),
                    None => explorer.status(txid).await?.and_then(|it| it.block_time),
                };
                let state = height.map_or(State::Pending, |_| State::Confirmed);
                let blank = StatementEntry::new(
                    txid,
                    state,
                    height,
                    time.unwrap_or_else(|| hot.now().network),
                );
                self.stake.insert(txid, (transaction, blank));
            }
        }
        Ok(())
    }

    async fn add_payments(&mut self, hot: &HotWallet) -> Result<(), HotError> {
        let mut before = None;
        loop {
            let rows = hot.store.payments(before, MAX_PAYMENTS_LISTED).await?;
            let Some(last) = rows.last() else {
                return Ok(());
            };
            before = Some(last.id);
            for row in rows {
                self.signed.extend(row.transaction.map(|_| row.txid));
                self.bumps
                    .extend(row.request.purpose.bumped().map(|it| (row.txid, it)));
                self.cancellations.extend(
                    row.request
                        .purpose
                        .amended(Amendment::Cancel)
                        .map(|_| row.txid),
                );
            }
        }
    }

    async fn add_times(&mut self, hot: &HotWallet) -> Result<(), HotError> {
        let recent = hot.read_recent(RecentWallet::history).await?;
        for entry in recent {
            if let (None, Some(time)) = (entry.height, entry.time) {
                self.seen_at.insert(entry.txid, time);
            }
        }
        let txids = Vec::from_iter(self.seen_at.keys().copied());
        self.network_times = hot.store.network_times(&txids).await?;
        Ok(())
    }

    /// Returns a row for each change of the balance, and the signed transactions that have not changed it.
    fn rows(&self, wallet: &Wallet, now: u64) -> (Vec<StatementEntry>, BTreeSet<Txid>) {
        let mut txids = BTreeSet::from_iter(self.stake.keys().copied());
        // Only the transactions that syncs follow are taken from the history: it does not know the state of the others.
        txids.extend(
            wallet
                .history()
                .iter()
                .map(|it| it.txid)
                .filter(|it| wallet.is_followed(*it)),
        );
        let mut rows = Vec::new();
        let mut ordered = Vec::from_iter(txids.iter().copied());
        ordered.sort_by_key(|txid| self.seen_at.get(txid).copied().unwrap_or(u64::MAX));
        for txid in ordered {
            let entry = wallet.find_history_entry(txid);
            let found = self.stake.get(&txid).cloned().or_else(|| {
                let entry = entry.as_ref()?;
                let state = match entry.state {
                    TransactionState::Confirmed => State::Confirmed,
                    TransactionState::Pending => State::Pending,
                    TransactionState::Unsent => State::Unsent,
                };
                Some((
                    wallet.transaction(txid)?,
                    StatementEntry::new(txid, state, entry.height, entry.time.unwrap_or(now)),
                ))
            });
            if let Some((transaction, mut blank)) = found {
                if let Some(time) = self.network_times.get(&txid) {
                    blank = StatementEntry::new(txid, blank.state, blank.height, *time);
                }
                let sent_sat = entry.map_or(0, |it| it.sent_sat);
                let references = references::by_output(&transaction);
                let movement = self.movement(wallet, txid, &transaction, sent_sat);
                for mut row in movement.rows(&blank, self.allocation) {
                    let reference = row.vout.and_then(|it| references.get(&(it as usize)));
                    row.reference = reference.map(ToString::to_string);
                    rows.push(row);
                }
            }
        }
        let mut others = &self.signed - &txids;
        // A replaced child or cancellation has no payee; its change would read as a payment.
        others.retain(|txid| {
            wallet
                .transaction(*txid)
                .is_none_or(|it| wallet.has_recipient(&it))
        });
        (rows, others)
    }

    fn movement<'t>(
        &self,
        wallet: &Wallet,
        txid: Txid,
        transaction: &'t Transaction,
        sent_sat: u64,
    ) -> Movement<'t> {
        let accounts = (0..).zip(&transaction.output).map(|(vout, output)| {
            if self.is_stake(output) {
                Account::Stake
            } else if wallet.has_output(OutPoint::new(txid, vout)) {
                Account::Balance
            } else {
                Account::Other
            }
        });
        let mut movement = Movement {
            transaction,
            accounts: accounts.collect(),
            spent: StatementTotals {
                balance_sat: sent_sat.cast_signed(),
                stake_sat: 0,
            },
            has_foreign_input: false,
            is_slashing: false,
            is_cancellation: std::iter::successors(Some(&txid), |it| self.bumps.get(*it))
                .take(self.bumps.len() + 1)
                .any(|it| self.cancellations.contains(it)),
        };
        for input in &transaction.input {
            let coin = input.previous_output;
            let output = self
                .stake
                .get(&coin.txid)
                .and_then(|(it, _)| it.output.get(coin.vout as usize));
            if let Some(stake) = output.filter(|it| self.is_stake(it)) {
                movement.spent.stake_sat += sat(stake);
                movement.is_slashing |= input.witness.last() == Some(SLASH_TAG);
            } else {
                movement.has_foreign_input |= !wallet.has_output(coin);
            }
        }
        movement
    }

    fn is_stake(&self, output: &TxOut) -> bool {
        StakeProgram::of_script(&output.script_pubkey)
            .is_some_and(|it| Some(it.owner) == self.owner)
    }
}
