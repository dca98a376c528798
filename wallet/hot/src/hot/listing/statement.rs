//! Reading the rows of a statement, a part at a time. The cost follows the transactions of its period, and those of the stake.

mod items;
mod stake;

use std::collections::{HashMap, HashSet};

use futures_util::future::BoxFuture;
use synod_api::node::Allocation;
use synod_wallet_core::{
    bitcoin::{Transaction, Txid, hashes::Hash as _},
    references,
};

use self::{items::Item, stake::StakeHistory};
use crate::{
    explorer::Explorer,
    history::{
        Order, Selection,
        books::{Account, Movement, Statement, StatementEntry, StatementTotals, sat},
    },
    hot::{Amendment, HotError, HotWallet, RecentWallet, operations::stake::SLASH_TAG},
    progress,
};

/// The transactions that are read at a time.
const STEP: usize = 250;

/// A statement that is being read.
pub(super) struct StatementReader<'w> {
    hot: &'w HotWallet,
    stake: StakeHistory,
    allocation: Allocation,
    order: Order,
    has_payee_labels: bool,
    items: Vec<Item>,
    done: usize,
    pub(super) opening: StatementTotals,
    /// The opening totals with the rows that were read.
    pub(super) closing: StatementTotals,
}

impl HotWallet {
    /// Returns the statement of a period.
    ///
    /// # Errors
    /// When the database or the explorer fails, or a wallet with stake has no explorer.
    pub fn statement<'a>(
        &'a self,
        selection: &'a Selection,
        explorer: Option<&'a Explorer>,
    ) -> BoxFuture<'a, Result<Statement, HotError>> {
        Box::pin(async move {
            let (mut reader, mut rows) =
                (self.read_statement(selection, explorer).await?, Vec::new());
            while let Some(part) = reader.next_rows().await? {
                rows.extend(part);
            }
            Ok(Statement {
                opening: reader.opening,
                closing: reader.closing,
                rows,
            })
        })
    }

    /// Begins to read the statement of a period.
    pub(super) async fn read_statement(
        &self,
        selection: &Selection,
        explorer: Option<&Explorer>,
    ) -> Result<StatementReader<'_>, HotError> {
        let stake = StakeHistory::find(self, explorer).await?;
        let allocation = self.allocation(explorer).await?;
        let (opening, mut items) = self
            .statement_items(&selection.period(), &stake, explorer)
            .await?;
        if selection.order == Order::Newest {
            items.reverse();
        }
        Ok(StatementReader {
            hot: self,
            stake,
            allocation,
            order: selection.order,
            has_payee_labels: self.store.has_recipient_labels().await?,
            items,
            done: 0,
            opening,
            closing: opening,
        })
    }

    /// Returns those of some transactions that are cancellations, or fee bumps of one.
    async fn cancellations(&self, txids: &[Txid]) -> Result<HashSet<Txid>, HotError> {
        let (mut cancellations, mut bumps, mut waiting) =
            (HashSet::new(), HashMap::new(), txids.to_vec());
        while !waiting.is_empty() {
            for row in self
                .store
                .amendments_among(&std::mem::take(&mut waiting))
                .await?
            {
                cancellations.extend(
                    row.request
                        .purpose
                        .amended(Amendment::Cancel)
                        .map(|_| row.txid),
                );
                if let Some(bumped) = row.request.purpose.bumped()
                    && bumps.insert(row.txid, bumped).is_none()
                {
                    waiting.push(bumped);
                }
            }
        }
        let is_cancellation = |txid: &&Txid| {
            std::iter::successors(Some(*txid), |it| bumps.get(*it))
                .take(bumps.len() + 1)
                .any(|it| cancellations.contains(it))
        };
        Ok(txids.iter().filter(is_cancellation).copied().collect())
    }
}

impl StatementReader<'_> {
    /// Returns the number of transactions that have rows.
    pub(super) fn count_transactions(&self) -> usize {
        self.items.chunk_by(|a, b| a.txid == b.txid).count()
    }

    /// Returns the next rows; `None` at the end.
    pub(super) async fn next_rows(&mut self) -> Result<Option<Vec<StatementEntry>>, HotError> {
        let step = self.done..self.items.len().min(self.done + STEP);
        if step.is_empty() {
            return Ok(None);
        }
        let items = &self.items[step.clone()];
        let mut rows = self.rows(items).await?;
        self.add_labels(items, &mut rows).await?;
        for row in &rows {
            self.closing.apply(row);
        }
        self.done = step.end;
        progress::report("writing the statement", step, self.items.len());
        Ok(Some(rows))
    }

    async fn rows(&self, items: &[Item]) -> Result<Vec<StatementEntry>, HotError> {
        let txids = Vec::from_iter(items.iter().map(|it| it.txid));
        let stored = self.hot.store.find_transactions(&txids).await?;
        let cancellations = self.hot.cancellations(&txids).await?;
        let (locked, mut all) = (self.hot.lock_recent().await?, Vec::new());
        for item in items {
            let of_stake = self
                .stake
                .transactions
                .get(&item.txid)
                .map(|it| &it.transaction);
            if let Some(row) = &item.signed {
                all.push(StatementEntry::clone(row));
            } else if let Some(transaction) = of_stake.or(stored.get(&item.txid)) {
                let movement = Movement {
                    is_cancellation: cancellations.contains(&item.txid),
                    ..self.movement(locked.wallet(), item, transaction)
                };
                let blank = StatementEntry::new(item.txid, item.state, item.height, item.time);
                let (mut rows, references) = (
                    movement.rows(&blank, self.allocation),
                    references::by_output(transaction),
                );
                for row in &mut rows {
                    let reference = row.vout.and_then(|it| references.get(&(it as usize)));
                    row.reference = reference.map(ToString::to_string);
                }
                if self.order == Order::Newest {
                    rows.reverse();
                }
                all.extend(rows);
            }
        }
        Ok(all)
    }

    /// Gives each row without a label that of its output, payee, address or transaction.
    async fn add_labels(
        &self,
        items: &[Item],
        rows: &mut [StatementEntry],
    ) -> Result<(), HotError> {
        let references = |row: &StatementEntry| {
            let output = row.vout.map(|vout| format!("{}:{vout}", row.txid));
            [output, row.address.clone(), Some(row.txid.to_string())]
                .into_iter()
                .flatten()
        };
        let payments = items
            .iter()
            .filter(|it| self.has_payee_labels && it.sent_sat > 0);
        let payments = Vec::from_iter(payments.map(|it| it.txid));
        let wanted = Vec::from_iter(rows.iter().flat_map(references));
        let labels = self.hot.book_labels(&payments, &wanted).await?;
        for row in rows.iter_mut().filter(|it| it.label.is_none()) {
            let own = row
                .vout
                .and_then(|vout| labels.of_output(row.txid, vout, row.address.as_deref()));
            let txid = Txid::from_byte_array(row.txid.to_internal());
            row.label = own.or(labels.of_txid(txid)).map(str::to_owned);
        }
        Ok(())
    }

    fn movement<'t>(
        &self,
        wallet: &RecentWallet,
        item: &Item,
        transaction: &'t Transaction,
    ) -> Movement<'t> {
        let accounts = Vec::from_iter(transaction.output.iter().map(|output| {
            if self.stake.is_own(output) {
                Account::Stake
            } else if item.involvement > 0 && wallet.key_of(&output.script_pubkey).is_some() {
                Account::Balance
            } else {
                Account::Other
            }
        }));
        let inputs = transaction.input.iter();
        let stake = Vec::from_iter(inputs.filter_map(|it| Some((it, self.stake.spent_by(it)?))));
        let own_outputs = accounts
            .iter()
            .filter(|it| **it == Account::Balance)
            .count();
        let own_inputs = item.involvement.saturating_sub(own_outputs) + stake.len();
        Movement {
            transaction,
            accounts,
            spent: StatementTotals {
                balance_sat: item.sent_sat.cast_signed(),
                stake_sat: stake.iter().map(|(_, spent)| sat(spent)).sum(),
            },
            has_foreign_input: own_inputs < transaction.input.len(),
            is_slashing: stake
                .iter()
                .any(|(it, _)| it.witness.last() == Some(SLASH_TAG)),
            is_cancellation: false,
        }
    }
}
