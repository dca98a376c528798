//! Finds ids by their first digits, and payments and records by a text, in the chain, the mempool and what was lost.

use std::collections::{BTreeSet, HashSet};

use synod_primitives::{BlockHash, Txid};
use synod_references::Reference;
use synod_script::Address;

use super::{ExploreError, ReadPoint, TxView, script_ranges};
use crate::ADDRESSES;
use crate::pool::script_key;
use crate::snapshot::Snapshot;
use crate::stake::Staker;
use crate::store::{HashPrefix, TermKind, TxNumber};
use crate::terms::{decode_staker, encode_staker, reversed};

/// The most script hashes of each part of the index, and stakers of each role, that a prefix finds. Each costs a query.
const MAX_STEPS: usize = 8;

/// Each list may have more than `limit` items, and is then incomplete. A `head` has at least three bytes.
///
/// # Errors
/// Each of them fails when the database does.
impl Snapshot {
    async fn lost_hashes(
        &mut self,
        kind: TermKind,
        head: &[u8],
        limit: u32,
    ) -> Result<Vec<[u8; 32]>, ExploreError> {
        let range = (head.to_vec(), [head, &[u8::MAX; 32]].concat());
        let terms = self.reader.lost_terms(kind, &range, limit + 1).await?;
        Ok(terms
            .into_iter()
            .filter_map(|term| term.try_into().ok())
            .collect())
    }

    /// Lists active and stale blocks whose displayed hash may have some first and last bytes.
    pub async fn blocks_like(
        &mut self,
        head: &[u8],
        tail: &[u8],
        limit: u32,
    ) -> Result<Vec<BlockHash>, ExploreError> {
        // Under proof of work, all hashes may begin with the same zeros.
        if tail.len() >= 3 {
            return Ok(self.reader.blocks_ending_with(tail, limit + 1).await?);
        }
        let mut found = self.reader.blocks_beginning_with(head, limit + 1).await?;
        let stale = self.lost_hashes(TermKind::Block, head, limit).await?;
        found.extend(stale.into_iter().map(reversed).map(BlockHash::from_bytes));
        Ok(found)
    }

    /// Lists transactions whose displayed id may begin with some bytes.
    pub async fn txids_like(&mut self, head: &[u8], limit: u32) -> Result<Vec<Txid>, ExploreError> {
        let mut found = self.pool.txids_beginning_with(head);
        let confirmed = self.reader.transactions_beginning_with(head, limit + 1);
        found.extend(confirmed.await?);
        let lost = self.lost_hashes(TermKind::Txid, head, limit).await?;
        found.extend(lost.into_iter().map(reversed).map(Txid::from_bytes));
        Ok(found)
    }

    /// Lists hashes of used scripts that may begin with some bytes.
    pub async fn script_hashes_like(
        &mut self,
        head: &[u8],
        limit: u32,
    ) -> Result<Vec<[u8; 32]>, ExploreError> {
        let mut found = self.pool.scripts_beginning_with(head);
        found.extend(self.lost_hashes(TermKind::ScriptHash, head, limit).await?);
        // The history has only half of each hash, so the script is taken from a transaction.
        for (prefix, number) in self.reader.scripts_beginning_with(head, MAX_STEPS).await? {
            for view in self.txs_at(&[number]).await? {
                let spent = view.prevouts.iter().flatten();
                let outputs = view.transaction.outputs().iter().chain(spent);
                let mut hashes = outputs.map(|output| script_key(&output.script_pubkey));
                found.extend(hashes.find(|hash| HashPrefix::of(hash) == prefix));
            }
        }
        Ok(found)
    }

    /// Lists the validators and owners whose hash begins with some bytes.
    pub async fn stakers_like(
        &mut self,
        head: &[u8],
        limit: u32,
    ) -> Result<Vec<Staker>, ExploreError> {
        let mut found = BTreeSet::from_iter(self.pool.lookup.stakers_beginning_with(head));
        found.extend(self.lost_hashes(TermKind::Staker, head, limit).await?);
        let confirmed = self.reader.stakers_beginning_with(head, MAX_STEPS).await?;
        found.extend(confirmed.into_iter().map(encode_staker));
        Ok(found.iter().map(decode_staker).collect())
    }

    /// Returns whether a transaction names a staker that is unconfirmed, or that was lost.
    pub async fn has_staked_outside_chain(&mut self, staker: Staker) -> Result<bool, ExploreError> {
        let term = encode_staker(staker);
        let lost = self.reader.lost_with_term(TermKind::Staker, &term, 1);
        Ok(!lost.await?.is_empty() || self.pool.lookup.with_staker(staker).next().is_some())
    }

    /// Lists used addresses that begin with a text, and returns whether there may be more.
    pub async fn addresses_like(
        &mut self,
        prefix: &str,
        limit: u32,
    ) -> Result<(BTreeSet<String>, bool), ExploreError> {
        let (ranges, most) = (script_ranges(prefix), limit as usize);
        let (confirmed, mut is_truncated) = self.addresses_with(prefix, most).await?;
        let mut found = BTreeSet::from_iter(confirmed);
        if ranges.is_empty() || found.len() == most {
            return Ok((found, !ranges.is_empty()));
        }
        let mut lost = Vec::new();
        for range in &ranges {
            let scripts = self.reader.lost_terms(TermKind::Script, range, limit + 1);
            lost.extend(scripts.await?);
        }
        self.reader.charge(self.pool.len() / 4).await?;
        let outputs = self.pool.entries().flat_map(|it| it.transaction.outputs());
        let unconfirmed = outputs.map(|output| output.script_pubkey.as_bytes());
        for script in unconfirmed.chain(lost.iter().map(Vec::as_slice)) {
            let mut around = ranges.iter();
            if around.any(|(low, high)| (&low[..]..=&high[..]).contains(&script)) {
                let address = Address::from_script(script).map(|it| it.format(ADDRESSES));
                found.extend(address.filter(|it| it.starts_with(prefix)));
                if found.len() > most {
                    is_truncated = true;
                    break;
                }
            }
        }
        Ok((found, is_truncated))
    }

    /// Lists transactions with a reference: the newest confirmed ones, then unconfirmed ones, then lost ones.
    pub async fn txs_with_reference(
        &mut self,
        reference: &Reference,
        limit: u32,
    ) -> Result<Vec<TxView>, ExploreError> {
        let (text, most) = (reference.as_str(), limit as usize + 1);
        let all = TxNumber::new(0, 0)..TxNumber::new(u32::MAX, 0);
        let numbers = self
            .reader
            .with_reference(text.as_bytes(), all, limit + 1)
            .await?;
        let mut views = self.txs_at(&numbers).await?;
        let unconfirmed = self.pool.lookup.with_reference(text).take(most);
        let unconfirmed = unconfirmed.filter_map(|txid| self.pool.get(txid));
        views.extend(unconfirmed.map(|entry| Self::pool_view(entry)));
        if views.len() >= most {
            return Ok(views);
        }
        let listed: HashSet<Txid> = views.iter().map(|it| it.transaction.txid()).collect();
        let lost = self
            .reader
            .lost_with_term(TermKind::Reference, text.as_bytes(), limit + 1);
        for txid in lost.await? {
            if !listed.contains(&txid) {
                let dropped = self.reader.last_drop(txid).await?;
                views.extend(self.gone_tx(txid, dropped).await?);
            }
        }
        Ok(views)
    }

    /// Lists the transactions that publish a hash, up to `limit` each of the chain and the mempool, the newest first.
    pub async fn timestamps_of(
        &mut self,
        hash: &[u8; 32],
        limit: u32,
    ) -> Result<Vec<TxView>, ExploreError> {
        let unconfirmed = self.pool.lookup.with_timestamp(*hash).take(limit as usize);
        let unconfirmed = unconfirmed.filter_map(|txid| self.pool.get(txid));
        let mut views = Vec::from_iter(unconfirmed.map(|entry| Self::pool_view(entry)));
        let (term, all) = (
            crate::terms::encode_timestamp(hash),
            TxNumber::new(0, 0)..TxNumber::new(u32::MAX, 0),
        );
        let numbers = self.reader.with_reference(&term, all, limit).await?;
        views.extend(self.txs_at(&numbers).await?);
        views.retain(|view| view.timestamp_hash().is_some());
        Ok(views)
    }

    /// Lists the stores in which a key has or had a value.
    pub async fn stores_with_key(
        &mut self,
        key: &str,
        limit: u32,
    ) -> Result<BTreeSet<String>, ExploreError> {
        let mut found = BTreeSet::from_iter(self.reader.kv_stores_with_key(key, limit + 1).await?);
        let pending = self.pool.lookup.with_record_key(key).take(limit as usize);
        let writes = pending.filter_map(|txid| self.pool.get(txid)?.write.as_ref());
        let names: BTreeSet<String> = writes.map(|write| write.store().to_owned()).collect();
        for name in names {
            // A pending write may be refused.
            if let Some(store) = self.kv_store(&name, ReadPoint::Latest).await?
                && self.kv_record(&store, key).await?.is_some()
            {
                found.insert(name);
            }
        }
        Ok(found)
    }
}
