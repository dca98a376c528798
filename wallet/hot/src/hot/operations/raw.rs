//! Raw transactions: their fee bumps, funding, signing and sending.

use std::collections::BTreeSet;

use synod_wallet_core::{
    bdk_wallet::{KeychainKind, chain::BlockId},
    bitcoin::{OutPoint, Psbt, Transaction, TxIn, Txid, absolute::LockTime},
    keystore::Revealed,
    psbt::Overrides,
    references,
    wallet::{BuildError, Funded, RawCoin, RawFunding, RawTransaction, Wallet},
};
use synod_wallet_rules::witness::Custody;

use crate::{
    explorer::Explorer,
    hot::{Amendment, HotError, HotWallet, Order, Paid, Plan, unsigned_txid},
    request::{Purpose, Request},
    store::summaries::Summaries,
};

/// The most addresses of a keychain that one call reveals.
const MAX_REVEALED: u32 = 1000;

impl Order {
    /// Returns the order that funds a raw transaction, locked to the current height. Only `funding` limits its fee.
    pub fn raw(transaction: Transaction, funding: RawFunding) -> Self {
        let overrides = Overrides {
            high_fee: true,
            ..Overrides::default()
        };
        let request = Request::new(None, Purpose::Raw(transaction.compute_txid()));
        Self::new(request, Plan::Raw(transaction, funding), overrides)
    }
}

/// Builds the transaction of [`Order::raw`].
pub(in crate::hot) fn build_raw(
    wallet: &Wallet,
    transaction: &Transaction,
    funding: &RawFunding,
    retried: Option<&Transaction>,
) -> Result<Psbt, BuildError> {
    let mut transaction = Transaction {
        lock_time: LockTime::from_height(wallet.height()).unwrap_or(LockTime::ZERO),
        ..transaction.clone()
    };
    // A retry spends a coin of the first attempt, so that at most one of them can confirm.
    if let Some(first) = retried.and_then(|it| it.input.first())
        && transaction.input.is_empty()
        && wallet.has_coin(first.previous_output)
    {
        transaction.input.push(TxIn {
            previous_output: first.previous_output,
            sequence: first.sequence,
            ..TxIn::default()
        });
    }
    wallet.describe_raw(wallet.fund_raw(transaction, funding)?.transaction)
}

impl HotWallet {
    /// Reads the wallet with its whole history, while no other operation can change it.
    pub async fn read<T>(&self, read: impl FnOnce(&Wallet) -> T) -> Result<T, HotError> {
        Ok(read(self.lock().await?.wallet()))
    }

    /// Returns the unspent outputs, the tip, and the length of [`Self::raw_transactions`], all of one state of the wallet.
    pub async fn raw_coins(&self) -> Result<(Vec<RawCoin>, BlockId, u64), HotError> {
        let locked = self.lock_about(&[]).await?;
        let wallet = locked.wallet();
        let count = if wallet.checkpoint_height().is_some() {
            let unsettled = self.store.unsettled().await?;
            let recent = wallet
                .raw_txids()
                .filter(|it| unsettled.contains(it))
                .count();
            Summaries(&self.store).count_accepted().await? + recent as u64
        } else {
            wallet.raw_txids().count() as u64
        };
        Ok((wallet.raw_coins(), wallet.tip(), count))
    }

    /// Reveals addresses that were issued elsewhere, and returns how many are revealed now.
    pub async fn reveal_up_to(&self, wanted: Revealed) -> Result<Revealed, HotError> {
        let mut locked = self.lock_about(&[]).await?;
        let known = locked.wallet().revealed();
        for (keychain, known, wanted) in [
            (KeychainKind::External, known.external, wanted.external),
            (KeychainKind::Internal, known.internal, wanted.internal),
        ] {
            if wanted > known {
                locked
                    .edit()
                    .reveal_first(keychain, wanted.min(known + MAX_REVEALED));
                self.save(&mut locked).await?;
            }
        }
        Ok(locked.wallet().revealed())
    }

    /// Stores and sends a payment that was signed elsewhere, unless another one has spent one of `coins`.
    pub async fn pay_raw(
        &self,
        explorer: &Explorer,
        transaction: Transaction,
        coins: &[OutPoint],
        deadline: impl Future<Output = ()>,
    ) -> Result<Paid, HotError> {
        let mut deadline = std::pin::pin!(deadline);
        let turn = tokio::select! {
            turn = self.begin_spend(Some(explorer)) => turn?,
            () = &mut deadline => return Err(HotError::Busy),
        };
        let txid = transaction.compute_txid();
        let locked = self.lock_around(&[&transaction]).await?;
        let wallet = locked.wallet();
        if let Some(coin) = coins.iter().find(|coin| !wallet.has_coin(**coin)) {
            return Err(BuildError::UnknownCoin(*coin).into());
        }
        let bumped = wallet.conflicts(&transaction).into_iter().find(|other| {
            wallet.is_unconfirmed(*other)
                && wallet
                    .transaction(*other)
                    .is_some_and(|original| is_bump(wallet, &original, &transaction))
        });
        let purpose = bumped.map_or(Purpose::Raw(txid), |txid| Purpose::Amendment {
            amendment: Amendment::Bump,
            txid,
            sat_per_kwu: None,
            fee_from_amount: false,
        });
        // A lock time that is a timestamp is larger than any height, so it always counts as pending here. Only the node knows
        // whether it has passed.
        let may_wait = transaction.is_lock_time_enabled()
            && transaction.lock_time.to_consensus_u32() > wallet.height();
        let request = Request::new(None, purpose);
        let permit = self.permits().prebuilt(&request).await?;
        let stored = self
            .store_signed(permit, locked, request, None, transaction)
            .await?;
        if !may_wait {
            return self
                .deliveries()
                .deliver_new(turn, Some(explorer), stored, deadline)
                .await;
        }
        // The lock time may not have passed. A first submission would discard the payment if the node refused it, so it is sent
        // with the backlog, which keeps it.
        tokio::select! {
            result = self.deliveries().deliver_backlog(&turn, explorer) => result?,
            () = deadline => {}
        }
        let mut paid = stored.paid;
        if self
            .read_about(&[txid], |wallet| wallet.was_accepted(txid))
            .await?
        {
            paid.unsent = None;
        }
        Ok(paid)
    }

    /// Stores a payment of JSON-RPC that the mempool lacks, so that it holds its coins. It is not sent.
    pub async fn hold_raw(&self, transaction: &Transaction) -> Result<(), HotError> {
        let _turn = self.turn().await?;
        let mut locked = self.lock_around(&[transaction]).await?;
        if locked
            .wallet()
            .transaction(transaction.compute_txid())
            .is_some()
        {
            return Ok(());
        }
        locked
            .edit()
            .apply_unconfirmed(transaction.clone(), self.now().machine);
        self.deliveries().requeue(&mut locked, transaction).await
    }

    /// Returns whether the network has lost a payment that was first made over JSON-RPC. Bitcoin Core's callers expect it to
    /// stay out of the mempool, so that they can abandon it. It is sent nevertheless if a payment of REST spends its change.
    pub(in crate::hot) async fn is_left_to_json_rpc(&self, txid: Txid) -> Result<bool, HotError> {
        let locked = self.lock_undelivered(txid).await?;
        let wallet = locked.wallet();
        if !wallet.was_accepted(txid) || !self.is_of_json_rpc(wallet, txid).await? {
            return Ok(false);
        }
        for later in wallet.dependent_payments(txid) {
            if wallet.is_undelivered(later) && !self.is_of_json_rpc(wallet, later).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn is_of_json_rpc(&self, wallet: &Wallet, mut txid: Txid) -> Result<bool, HotError> {
        let mut seen = BTreeSet::new();
        while seen.insert(txid) {
            txid = match self.request_of(txid).await?.purpose {
                // A raw payment over REST names its transaction from before the funding.
                Purpose::Raw(given) => return Ok(given == txid),
                Purpose::External if self.custody == Custody::JsonRpc => {
                    return Ok(self.requested_row(wallet, txid).await?.is_none());
                }
                purpose => purpose.bumped().unwrap_or(txid),
            };
        }
        Ok(false)
    }

    /// Funds a raw transaction and reserves its change address, but not its coins.
    pub async fn fund_raw(
        &self,
        transaction: Transaction,
        funding: &RawFunding,
    ) -> Result<Funded, HotError> {
        let _turn = self.turn().await?;
        let mut locked = self.lock_about(&[]).await?;
        let funded = locked.wallet().fund_raw(transaction, funding)?;
        locked.edit().reveal_outputs(&funded.transaction);
        self.save(&mut locked).await?;
        self.expect_spend(unsigned_txid(funded.transaction.clone()))
            .await?;
        Ok(funded)
    }

    /// Returns the payment whose fee a transaction bumps, and the one that bumps its fee.
    pub async fn bumps(&self, known: &RawTransaction) -> Result<[Option<Txid>; 2], HotError> {
        let mut bumps = Vec::new();
        for (conflict, _) in &known.conflicts {
            let row = self.newest_row(*conflict).await?;
            bumps.extend(row.filter(|row| row.request.purpose.bumped() == Some(known.txid)));
        }
        let replaced = self
            .newest_row(known.txid)
            .await?
            .and_then(|row| row.request.purpose.replaced());
        Ok([
            replaced,
            bumps.iter().max_by_key(|row| row.id).map(|row| row.txid),
        ])
    }
}

/// Returns whether a replacement pays the same recipients. Their amounts may differ only if it has no change.
fn is_bump(wallet: &Wallet, original: &Transaction, replacement: &Transaction) -> bool {
    let (_, before) = wallet.recipients(original, None);
    let (_, after) = wallet.recipients(replacement, None);
    let outputs = replacement.output.iter();
    let has_change = after.len() < outputs.filter(|it| !references::is_data(it)).count();
    before.len() == after.len()
        && before.iter().zip(&after).all(|((_, old), (_, new))| {
            old.script_pubkey == new.script_pubkey && (old.value == new.value || !has_change)
        })
}
