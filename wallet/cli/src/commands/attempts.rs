//! The transactions of one payment: its first attempt, retries and fee bumps.

use synod_api::{HashHex, wallet::FullWalletPayment};
use synod_wallet_core::bitcoin::{Txid, hashes::Hash as _};
use synod_wallet_hot::hot::{HotError, HotWallet, PageRange, PaymentFilter};

use super::HotSession;

/// How many attempts of a payment are read, newest first.
const MAX_ATTEMPTS: usize = 100;

/// Opens the wallets that know a transaction: the selected one, or else any in the directory or of the network.
pub(super) async fn wallets_with(hot: &HotSession, txid: Txid) -> Vec<HotWallet> {
    let mut found = Vec::new();
    for candidate in hot.searched_wallets() {
        // Looking up a transaction needs no wallet, so a damaged one is skipped.
        let Ok(wallet) = candidate.wallet().await else {
            continue;
        };
        match wallet.describe_payments(&[txid], None).await.as_deref() {
            Ok([_]) => found.push(wallet),
            _ => wallet.close().await,
        }
    }
    found
}

/// Returns the stored attempts of the payment that a transaction belongs to, newest first.
pub(super) async fn of(wallet: &HotWallet, txid: Txid) -> Result<Vec<FullWalletPayment>, HotError> {
    let Some(payment) = wallet.describe_payments(&[txid], None).await?.pop() else {
        return Ok(Vec::new());
    };
    let filter = PaymentFilter {
        payment_id: Some(to_txid(payment.payment_id)),
        ..PaymentFilter::default()
    };
    let range = PageRange {
        from: None,
        limit: MAX_ATTEMPTS,
    };
    Ok(wallet.list_payments(&filter, range, None).await?.items)
}

pub(super) fn to_txid(hash: HashHex) -> Txid {
    Txid::from_byte_array(hash.to_internal())
}
