//! PSBTs that are signed elsewhere.

use synod_wallet_core::{
    bitcoin::{Psbt, Transaction},
    psbt::{self, ChainState},
};

use super::replay::draft_response;
use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, Order, Prepared, Preview, Ready, unsigned_txid},
    request::{Purpose, Request},
    store::{NewPayment, PaymentRow},
};

/// How long a PSBT that awaits signatures reserves its coins, in seconds (one day).
pub const DRAFT_HOLD_SECONDS: u64 = 24 * 3600;

impl PaymentRow {
    /// Returns until when a draft reserves its coins, by the clock that times are shown in.
    pub fn held_until(&self) -> Option<u64> {
        self.expires_at
            .map(|_| self.created_at + DRAFT_HOLD_SECONDS)
    }
}

impl HotWallet {
    /// Makes a PSBT of an order, to be signed elsewhere; its coins are reserved for a day.
    ///
    /// # Errors
    /// When it cannot be built, or a safety rule refuses, or nodes would.
    pub async fn draft_order(
        &self,
        explorer: Option<&Explorer>,
        order: &Order,
    ) -> Result<(Preview, PaymentRow), HotError> {
        let Ready {
            preview,
            permit,
            mut locked,
            turn: _turn,
            ..
        } = match self.prepare_as(explorer, order, true).await? {
            Prepared::Ready(ready) => *ready,
            Prepared::Repeat(paid) => return Err(HotError::RequestInUse(paid.txid)),
        };
        let review = &preview.review;
        let refused = review.refusals(order.overrides);
        if !refused.is_empty() {
            return Err(psbt::PsbtError::Refused(refused).into());
        }
        locked.wallet().check_psbt_size(review.psbt())?;
        let shares = self.payouts().charge(&locked, &preview).await?;
        self.store.link_child(review.txid, &shares).await?;
        let wallet = locked.edit();
        wallet.reveal_outputs(&review.psbt().unsigned_tx);
        let coins = review.inputs.iter().map(|input| input.outpoint);
        // Only spendable coins are reserved. No other payment could select stake, or the inputs of the payment that this one
        // replaces.
        let coins = coins.filter(|coin| wallet.has_coin(*coin)).collect();
        let now = self.now();
        let draft = NewPayment {
            response: draft_response(order, review),
            request: Request {
                is_psbt: true,
                ..order.request.clone()
            },
            is_tracked: false,
            txid: review.txid,
            raw: None,
            unsigned: Some(review.psbt().clone()),
            coins,
            created_at: now.network,
            expires_at: Some(now.business + DRAFT_HOLD_SECONDS),
        };
        let id = self.store_payment(&permit, &mut locked, &draft).await?;
        locked.reserved(&draft.coins);
        let row = self.store.find_payment(id).await?;
        let row = row.ok_or_else(|| HotError::NotFound(format!("payment {id}")))?;
        Ok((preview, row))
    }

    /// Returns whether this wallet has built a transaction or its PSBT, and so has reviewed its fee.
    pub async fn has_reviewed(&self, transaction: &Transaction) -> bool {
        let row = self.newest_row(unsigned_txid(transaction.clone())).await;
        matches!(row, Ok(Some(row)) if row.request.purpose != Purpose::External)
    }

    /// Returns what the wallet knows for the review of a PSBT from elsewhere. The explorer is queried for the height only if
    /// the lock time is above the wallet's own.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn chain_state(
        &self,
        explorer: Option<&Explorer>,
        psbt: &Psbt,
    ) -> Result<ChainState, HotError> {
        let locked = self.lock_recent().await?;
        let (mut height, revealed) = (Some(locked.wallet().height()), locked.wallet().revealed());
        drop(locked);
        let lock = psbt.unsigned_tx.lock_time;
        if lock.is_block_height() && Some(lock.to_consensus_u32()) > height {
            height = match explorer {
                Some(explorer) => explorer.height().await.ok(),
                None => None,
            };
        }
        Ok(ChainState {
            height,
            now_unix: self.now().network,
            revealed,
        })
    }
}
