//! What a statement shows beside its balances: the sums in each direction, and payment references.

use std::ops::Range;

use super::{Account, StatementEntry, StatementTotals};
use crate::pool::script_key;
use crate::snapshot::Snapshot;
use crate::store::{StoreError, TxNumber};

/// The most rows of history that are read to sum up what was sent.
const MAX_SUMMED: u32 = 5_000;

/// # Errors
/// Each of them fails when the database does.
impl Snapshot {
    /// Sums up the negative transfers of a range; `None` if it has too many transactions.
    ///
    /// Change is netted within each transaction, so no running sum of a single script has the result.
    pub async fn sent_sat(
        &mut self,
        account: &Account,
        range: &Range<TxNumber>,
        totals: &StatementTotals,
    ) -> Result<Option<i64>, StoreError> {
        let scripts = &account.scripts;
        let before = self.reader.activity_before(scripts, range.start).await?;
        let after = self.reader.activity_before(scripts, range.end).await?;
        if after.spent_count == before.spent_count && totals.slashed_sat == 0 {
            return Ok(Some(0));
        }
        if after.tx_count - before.tx_count > i64::from(MAX_SUMMED) {
            return Ok(None);
        }
        let found = self
            .movements(account, range.clone(), MAX_SUMMED + 1)
            .await?;
        let sent = |it: &StatementEntry| (it.spent_sat - it.funded_sat - it.slashed_sat).max(0);
        Ok((found.len() <= MAX_SUMMED as usize).then(|| found.values().map(sent).sum()))
    }

    /// Gives each entry the references of its payments to the account, or all of them if the account pays.
    pub(super) async fn add_references(
        &mut self,
        account: &Account,
        numbers: &[TxNumber],
        entries: &mut [StatementEntry],
    ) -> Result<(), StoreError> {
        for (number, script, reference) in self.reader.references_of(numbers).await? {
            if let Ok(index) = numbers.binary_search(&number)
                && let Some(entry) = entries.get_mut(index)
                && (entry.spent_sat > 0
                    || account.scripts.binary_search(&script_key(&script)).is_ok())
            {
                entry.references.push(reference);
            }
        }
        Ok(())
    }
}
