//! Checking the last blocks once more, as Core's `verifychain` does on levels 3 and 4.

use synod_ledger::NoSignatureCache;
use synod_primitives::Height;
use synod_storage::StorageError;

use super::Chain;
use crate::verdict::NodeError;

impl Chain {
    /// Disconnects up to `count` blocks and reconnects them with full script verification. Returns their number.
    ///
    /// Nothing is written: the caller discards the chain afterwards.
    ///
    /// # Errors
    /// Storage failed or is damaged; a block that is stored breaks a rule.
    pub fn recheck(&mut self, count: u32) -> Result<u32, StorageError> {
        self.extend_window(Height(self.tree.tip_height().0.saturating_sub(count)))?;
        let mut again = Vec::new();
        while again.len() < count as usize {
            let tip = self.tree.tip();
            let record = &self.tree.entry(tip).record;
            if self.tree.entry(tip).parent.is_none() || record.height < self.pruned_below() {
                break;
            }
            self.disconnect_tip()?;
            again.push(tip);
        }
        let checked = u32::try_from(again.len()).unwrap_or(u32::MAX);
        for id in again.into_iter().rev() {
            let block = self.contextual_block(id)?;
            let connected = self.connect_coins(&block, Some(&NoSignatureCache));
            connected.map_err(|error| match error {
                NodeError::Storage(error) => error,
                NodeError::Refused(refusal) => StorageError::Corrupt(format!(
                    "block {} is on the active chain and breaks a rule: {refusal}",
                    block.hash()
                )),
            })?;
            self.tree.extend_active(id);
        }
        Ok(checked)
    }
}
