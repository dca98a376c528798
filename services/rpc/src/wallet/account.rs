//! What a wallet shares with its account: the pair of descriptors that the wallet service also serves under `/v1/wallets`.

use std::collections::BTreeSet;

use bitcoin::{OutPoint, Script, Transaction, Txid};
use synod_api::ClientError;
use synod_api::node::OutputStatus;
use synod_api::wallet::MAX_NAMED_COINS;
use synod_api::wallet::raw::WalletTransaction;

use super::addresses::encode_address;
use super::entry::{Entry, Note};
use super::{MAX_PAGES, PAGE, WALLET_ERROR, Wallet, too_many, typed_hash};
use crate::error::{Found as _, Result, RpcError};
use crate::render::{decode, encode_transaction, hash_hex};

/// The numbers of the account's descriptors.
pub(super) const RECEIVING: usize = 0;
pub(super) const CHANGE: usize = 1;

/// The error after which a payment is built again.
pub(super) fn coins_taken() -> RpcError {
    WALLET_ERROR.error("Other payments keep spending the selected coins; try again")
}

impl Wallet {
    /// Exchanges the shared state, and returns whether the journal is as this service has left it.
    pub(super) async fn sync_account(&mut self) -> Result<bool> {
        let [receiving, change] = [RECEIVING, CHANGE].map(|number| {
            self.ledger
                .keychains
                .all
                .get(number)
                .map_or(0, |keychain| keychain.role.next)
        });
        self.shared = self
            .client
            .sync_test_wallet(&self.name, receiving, change)
            .await?;
        let issued = self.shared.issued;
        if self.ledger.flags.has_account {
            let keychains = &self.ledger.keychains.all;
            let has_missed = issued.receiving > keychains[RECEIVING].role.range.end
                || issued.change > keychains[CHANGE].role.range.end;
            self.ledger.mark_issued(RECEIVING, issued.receiving)?;
            self.ledger.mark_issued(CHANGE, issued.change)?;
            if has_missed {
                self.ledger.rescan(&self.node, 0).await?;
            }
        }
        Ok(self.shared.journal_end == self.journal_end)
    }

    /// Copies what the chain cannot tell: the order and times of transactions, replaced ones, and fee bumps.
    pub(super) async fn import_account_history(&mut self) -> Result<()> {
        if !self.ledger.flags.has_account {
            return Ok(());
        }
        let mut notes = Vec::new();
        for known in self.account_history().await?.into_iter().rev() {
            let (txid, time) = (typed_hash(known.txid), known.time);
            self.ledger.record(Entry::Transaction {
                raw: decode(known.raw.as_bytes())?,
                time,
                received: time,
            })?;
            if !known.active && known.conflicts.is_empty() {
                self.ledger.record(Entry::Abandoned {
                    txid,
                    abandoned: true,
                })?;
            }
            if let Some(original) = known.replaces {
                let note = Note {
                    replaces: Some(typed_hash(original)),
                    ..Note::default()
                };
                notes.push(Entry::Note { txid, note });
            }
        }
        notes
            .into_iter()
            .try_for_each(|note| self.ledger.record(note))
    }

    async fn account_history(&self) -> Result<Vec<WalletTransaction>> {
        let (mut history, mut cursor) = (Vec::new(), None);
        for _ in 0..MAX_PAGES {
            let page = self
                .client
                .transactions(&self.name, PAGE, cursor.as_deref())
                .await?;
            history.extend(page.items);
            cursor = page.next_cursor;
            if cursor.is_none() {
                return Ok(history);
            }
        }
        Err(too_many("transactions"))
    }

    /// Returns the label of a script. In Core every receiving address has one, and change is what has none.
    pub(super) fn label(&self, script: &Script) -> Option<&str> {
        let given = encode_address(script).and_then(|address| {
            self.shared
                .labels
                .get(&address)
                .or(self.ledger.labels.get(&address))
        });
        let is_receiving = self
            .ledger
            .keychains
            .parents(script)
            .any(|parent| !parent.role.internal);
        given.map(String::as_str).or(is_receiving.then_some(""))
    }

    pub(super) fn is_change(&self, script: &Script) -> bool {
        self.ledger.keychains.contains(script) && self.label(script).is_none()
    }

    /// Returns the unspent outputs that are excluded from coin selection.
    pub(super) fn locked_coins(&self) -> BTreeSet<OutPoint> {
        let frozen = self
            .shared
            .locked
            .iter()
            .filter_map(|coin| coin.parse::<OutPoint>().ok());
        frozen
            .chain(self.ledger.locks.iter().copied())
            .filter(|coin| !self.ledger.is_spent(*coin))
            .collect()
    }

    /// Returns whether the account could spend an output.
    pub(super) fn is_account_coin(&self, coin: OutPoint) -> bool {
        let origins = self
            .ledger
            .output(coin)
            .map(|output| self.ledger.keychains.origins(&output.script_pubkey));
        self.ledger.flags.has_account
            && origins
                .unwrap_or_default()
                .iter()
                .any(|origin| origin.keychain <= CHANGE)
            && !self.ledger.is_spent(coin)
    }

    pub(super) async fn set_frozen(
        &self,
        coins: &[OutPoint],
        is_frozen: bool,
    ) -> Result<(), ClientError> {
        let coins: Vec<String> = coins.iter().map(ToString::to_string).collect();
        for some in coins.chunks(MAX_NAMED_COINS) {
            self.client.set_frozen(&self.name, some, is_frozen).await?;
        }
        Ok(())
    }

    /// Keeps the account from broadcasting a transaction again.
    pub(super) async fn abandon_in_account(&self, txid: Txid) -> Result<()> {
        let txid = hash_hex(txid);
        // The lookup syncs the account, which then knows that the mempool has lost the transaction.
        if self.ledger.flags.has_account
            && self
                .client
                .transaction(&self.name, txid)
                .await
                .found()?
                .is_some()
        {
            self.client.drop_payment(&self.name, txid).await.found()?;
        }
        Ok(())
    }

    /// Broadcasts a transaction with coins of the account through the wallet service, which orders it among the payments over
    /// REST. Returns false if the caller is to submit it to the node, which also tells why it is rejected.
    pub(super) async fn broadcast_by_account(&self, transaction: &Transaction) -> Result<bool> {
        let (indexes, coins): (Vec<u32>, Vec<OutPoint>) = (0_u32..)
            .zip(transaction.input.iter().map(|input| input.previous_output))
            .filter(|(_, coin)| self.is_account_coin(*coin))
            .unzip();
        if coins.is_empty() {
            return Ok(false);
        }
        let (txid, raw) = (
            hash_hex(transaction.compute_txid()),
            encode_transaction(transaction),
        );
        match self
            .client
            .broadcast_from_test_wallet(&self.name, txid, raw, indexes)
            .await
        {
            Err(error) if error.code() == Some("coin-unknown") => {}
            outcome => return Ok(outcome.is_ok()),
        }
        for coin in coins {
            let output = self
                .node
                .output(hash_hex(coin.txid), coin.vout)
                .await
                .found()?;
            if output.is_some_and(|output| output.status != OutputStatus::Unspent) {
                return Err(coins_taken());
            }
        }
        Ok(false)
    }
}
