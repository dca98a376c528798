//! Takes from the account what the node cannot tell: the past of a wallet without a journal, and pruned blocks.

use std::collections::BTreeMap;

use bitcoin::Txid;

use super::account::CHANGE;
use super::entry::{BlockId, Entry};
use super::{MAX_PAGES, PAGE, WALLET_ERROR, Wallet, too_many, typed_hash};
use crate::error::Result;
use crate::render::decode;

impl Wallet {
    /// Adds the account's transactions in their order and with their times, also the replaced ones.
    pub(super) async fn import_account_history(&mut self) -> Result<()> {
        if !self.is_attached() {
            return Ok(());
        }
        let (mut history, mut cursor) = (Vec::new(), None);
        for _ in 0..MAX_PAGES {
            let page = self
                .client
                .transactions(&self.name, PAGE, cursor.as_deref())
                .await?;
            history.extend(page.items);
            cursor = page.next_cursor;
            if cursor.is_none() {
                break;
            }
        }
        if cursor.is_some() {
            return Err(too_many("transactions"));
        }
        history.retain(|known| self.ledger.get(typed_hash(known.txid)).is_none());
        for known in history.into_iter().rev() {
            self.ledger.record(Entry::Transaction {
                raw: decode(known.raw.as_bytes())?,
                time: known.time,
                received: known.time,
            })?;
            if !known.active && known.conflicts.is_empty() {
                let txid = typed_hash(known.txid);
                self.ledger.record(Entry::Abandoned {
                    txid,
                    abandoned: true,
                })?;
            }
        }
        Ok(())
    }

    /// Moves a wallet that has used only its account past the blocks that the node has pruned.
    pub(super) async fn skip_pruned_blocks(&mut self) -> Result<()> {
        let last_pruned = self
            .node
            .chain()
            .await?
            .prune_height
            .unwrap_or(0)
            .saturating_sub(1);
        if last_pruned <= self.ledger.height || !self.is_attached() || self.uses_other_descriptors()
        {
            return Ok(());
        }
        self.ledger.leave_stale_branch(&self.node).await?;
        self.sync_account().await?;
        let confirmed = self.confirmed_in_account().await?;
        self.import_account_history().await?;
        for (height, txids) in confirmed.range(self.ledger.height + 1..=last_pruned) {
            let block = self.block_id(*height).await?;
            for txid in txids {
                let record = self.ledger.find(*txid)?;
                let (transaction, time) = (record.transaction.clone(), record.time);
                self.ledger
                    .scan_confirmed(&transaction, block, None, time)?;
            }
        }
        let BlockId { hash, height, .. } = self.block_id(last_pruned).await?;
        self.ledger.record(Entry::Tip { hash, height })
    }

    /// Returns whether a descriptor was imported, or one outside the account has issued an address.
    fn uses_other_descriptors(&self) -> bool {
        let keychains = &self.ledger.keychains.all;
        keychains.len() > 2 * super::AddressType::ALL.len()
            || keychains
                .iter()
                .skip(CHANGE + 1)
                .any(|keychain| keychain.role.next > 0)
    }

    /// Lists the account's confirmed transactions by height.
    async fn confirmed_in_account(&self) -> Result<BTreeMap<u32, Vec<Txid>>> {
        let (mut confirmed, mut cursor) = (BTreeMap::<u32, Vec<Txid>>::new(), None);
        for _ in 0..MAX_PAGES {
            let query = Vec::from_iter(cursor.as_deref().map(|it| ("cursor", it)));
            let page = self.client.history(&self.name, &query).await?;
            for entry in page.items {
                if let Some(height) = entry.height {
                    confirmed
                        .entry(height)
                        .or_default()
                        .push(typed_hash(entry.txid));
                }
            }
            cursor = page.next_cursor;
            if cursor.is_none() {
                return Ok(confirmed);
            }
        }
        Err(too_many("transactions"))
    }

    async fn block_id(&self, height: u32) -> Result<BlockId> {
        let header = self
            .node
            .headers(height, 1)
            .await?
            .items
            .pop()
            .ok_or_else(|| {
                WALLET_ERROR.error(format!("The node has no header at height {height}"))
            })?;
        Ok(BlockId {
            hash: typed_hash(header.hash),
            height,
            time: header.time,
        })
    }
}
