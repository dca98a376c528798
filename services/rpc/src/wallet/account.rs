//! What a wallet shares with its account: the pair of descriptors that the wallet service also serves under `/v1/wallets`.

use std::collections::BTreeSet;

use bitcoin::{OutPoint, Script, ScriptBuf, Transaction, Txid};
use synod_api::ClientError;
use synod_api::node::OutputStatus;
use synod_api::wallet::journal::IssuedAddresses;
use synod_api::wallet::{MAX_NAMED_COINS, SetLabel};

use super::addresses::encode_address;
use super::entry::{Entry, Note};
use super::ledger::Ledger;
use super::payments::maybe_sent;
use super::{WALLET_ERROR, Wallet, typed_hash};
use crate::error::{Found as _, Result, RpcError};
use crate::render::{encode_transaction, hash_hex};

/// The numbers of the account's descriptors.
pub(super) const RECEIVING: usize = 0;
pub(super) const CHANGE: usize = 1;

/// The error after which a payment is built again.
pub(super) fn coins_taken() -> RpcError {
    WALLET_ERROR.error("Other payments keep spending the selected coins; try again")
}

impl Ledger {
    pub(super) fn issued_by_account(&self) -> IssuedAddresses {
        let next = |number: usize| self.keychains.all.get(number).map_or(0, |it| it.role.next);
        let mut issued = IssuedAddresses::default();
        (issued.receiving, issued.change) = (next(RECEIVING), next(CHANGE));
        issued
    }

    pub(super) fn spends_from_account(&self, transaction: &Transaction) -> bool {
        let mut inputs = transaction.input.iter();
        inputs.any(|input| self.is_account_output(input.previous_output))
    }

    pub(super) fn is_account_output(&self, coin: OutPoint) -> bool {
        self.flags.has_account
            && self.output(coin).is_some_and(|output| {
                let origins = self.keychains.origins(&output.script_pubkey);
                origins.iter().any(|origin| origin.keychain <= CHANGE)
            })
    }
}

impl Wallet {
    /// Returns whether the wallet service serves the account, and so owns its addresses, labels, coins and payments.
    pub(super) fn is_attached(&self) -> bool {
        self.ledger.flags.has_account && !self.shared.detached
    }

    /// Exchanges the shared state without labels, and returns whether the journal is as this service has left it.
    pub(super) async fn sync_account(&mut self) -> Result<bool> {
        let own = self.ledger.issued_by_account();
        self.shared = self
            .client
            .sync_test_wallet_with_labels(&self.name, own.receiving, own.change, &[])
            .await?;
        let issued = self.shared.issued;
        if self.ledger.flags.has_account {
            // Correctness: an address that came into range since the last sync may have been paid before that.
            let has_missed = self
                .synced_range_ends
                .or(self.account_range_ends())
                .is_some_and(|ends| {
                    issued.receiving > ends[RECEIVING] || issued.change > ends[CHANGE]
                });
            self.ledger.mark_issued(RECEIVING, issued.receiving)?;
            self.ledger.mark_issued(CHANGE, issued.change)?;
            if has_missed {
                let lowest = self.node.chain().await?.prune_height.unwrap_or(1);
                let tip = self.ledger.height;
                self.ledger.rescan_heights(&self.node, lowest, tip).await?;
            }
            self.synced_range_ends = self.account_range_ends();
        }
        Ok(self.shared.journal_end == self.journal_end)
    }

    /// Returns the first index that is not watched on each of the account's descriptors.
    pub(super) fn account_range_ends(&self) -> Option<[u32; 2]> {
        let end = |number: usize| self.ledger.keychains.all[number].role.range.end;
        self.ledger
            .flags
            .has_account
            .then(|| [RECEIVING, CHANGE].map(end))
    }

    /// Notes which of the new transactions are fee bumps made over REST. After a failure the next load asks again.
    pub(super) async fn note_account_bumps(&mut self) -> Result<()> {
        let count = self.ledger.records.len();
        for position in std::mem::replace(&mut self.checked_for_bumps, count)..count {
            let record = &self.ledger.records[position];
            let txid = record.txid;
            if record.note.replaces.is_none()
                && self.spends_from_account(&record.transaction)
                && !self.ledger.direct_conflicts(&record.transaction).is_empty()
                && let Ok(known) = self.client.transaction(&self.name, hash_hex(txid)).await
                && let Some(original) = known.replaces
            {
                let note = Note {
                    replaces: Some(typed_hash(original)),
                    ..record.note.clone()
                };
                self.ledger.record(Entry::Note { txid, note })?;
            }
        }
        Ok(())
    }

    /// Returns the label of a script. In Core every receiving address has one, and change is what has none.
    ///
    /// The call must have read the account's label for it.
    pub(super) fn label(&self, script: &Script) -> Option<&str> {
        let given = encode_address(script).and_then(|address| {
            self.shared
                .labels
                .get(&address)
                .or(self.ledger.labels.get(&address))
        });
        let is_receiving = self.ledger.keychains.is_receiving(script);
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
        let recorded = self.ledger.locks.iter().copied();
        frozen
            .chain(recorded.filter(|coin| !self.is_account_output(*coin)))
            .filter(|coin| !self.ledger.is_spent(*coin))
            .collect()
    }

    /// Returns whether the wallet service owns a payment.
    pub(super) fn spends_from_account(&self, transaction: &Transaction) -> bool {
        self.is_attached() && self.ledger.spends_from_account(transaction)
    }

    /// Returns whether the wallet service owns a coin.
    pub(super) fn is_account_output(&self, coin: OutPoint) -> bool {
        self.is_attached() && self.ledger.is_account_output(coin)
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
        if self.is_attached()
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

    /// Shows a comment as the label of the account's payment; an empty one removes it.
    pub(super) async fn label_payment(&self, transaction: &Transaction, comment: &str) {
        let label = SetLabel {
            reference: transaction.compute_txid().to_string(),
            label: comment.to_owned(),
        };
        if self.spends_from_account(transaction)
            && let Err(error) = self.client.set_label(&self.name, &label).await
        {
            tracing::debug!(%error, "a comment is not shown over REST");
        }
    }

    /// Tells the account of a transaction that this wallet has built and that may reach the network without it, so that it does
    /// not suspect stolen keys. A failed request is only logged.
    pub(super) async fn report_funded(&mut self, transaction: &Transaction) -> Result<()> {
        if !self.ledger.flags.has_account {
            return Ok(());
        }
        let mut unsigned = transaction.clone();
        for input in &mut unsigned.input {
            input.script_sig = ScriptBuf::new();
        }
        let txid = unsigned.compute_txid();
        if self.is_attached() {
            if let Err(error) = self
                .client
                .add_test_wallet_funding(&self.name, hash_hex(txid))
                .await
            {
                tracing::warn!(%error, %txid, "the wallet service may list a transaction as an unexplained spend");
            }
        } else if !self.ledger.funded.contains(&txid) {
            self.ledger.record(Entry::Funded(txid))?;
        }
        Ok(())
    }

    /// Returns the unsent payments that hold a transaction's coins; fails if something else holds one.
    fn waiting_conflicts(&self, transaction: &Transaction) -> Result<BTreeSet<Txid>> {
        let (ledger, locked) = (&self.ledger, self.locked_coins());
        let mut waiting = ledger.direct_conflicts(transaction);
        waiting.retain(|txid| {
            !ledger.mempool.contains_key(txid)
                && ledger
                    .get(*txid)
                    .is_some_and(|record| ledger.is_pending(record))
        });
        let mut coins = transaction.input.iter().map(|input| input.previous_output);
        if waiting.is_empty() || coins.any(|coin| locked.contains(&coin)) {
            return Err(WALLET_ERROR.error(
                "A PSBT or an unsent payment of the wallet service holds one of the coins; release it there",
            ));
        }
        Ok(waiting)
    }

    /// Makes a transaction with coins of the account one of its payments, which the wallet service orders among those over
    /// REST. Returns false if the caller is to submit it to the node, which also tells why it is rejected.
    pub(super) async fn broadcast_by_account(&mut self, transaction: &Transaction) -> Result<bool> {
        if !self.spends_from_account(transaction) {
            return Ok(false);
        }
        let (indexes, coins): (Vec<u32>, Vec<OutPoint>) = (0_u32..)
            .zip(transaction.input.iter().map(|input| input.previous_output))
            .filter(|(_, coin)| self.is_account_output(*coin) && !self.ledger.is_spent(*coin))
            .unzip();
        let txid = hash_hex(transaction.compute_txid());
        let (client, name) = (self.client.clone(), self.name.clone());
        let broadcast = || {
            let raw = encode_transaction(transaction);
            client.broadcast_from_test_wallet(&name, txid, raw, indexes.clone())
        };
        let mut result = broadcast().await;
        if matches!(&result, Err(error) if error.code() == Some("coin-reserved")) {
            let waiting = self.waiting_conflicts(transaction)?;
            self.report_funded(transaction).await?;
            // The node decides first, so that a rejected transaction costs no payment.
            match self
                .node
                .submit_checked_transaction(encode_transaction(transaction))
                .await
            {
                Err(error) if error.code() == Some("non-final") => {}
                submitted => return Ok(submitted.is_ok()),
            }
            for txid in waiting {
                self.abandon_in_account(txid).await?;
            }
            result = broadcast().await;
        }
        match result {
            Err(error) if error.code() == Some("coin-unknown") => {}
            Err(error) if error.code() == Some("tx-rejected") => return Ok(false),
            Err(error) => return Err(maybe_sent(transaction, &error)),
            Ok(()) => return Ok(true),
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
