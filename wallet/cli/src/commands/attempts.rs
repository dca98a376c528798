//! The transactions of one payment: its first attempt, retries and fee bumps.

use synod_api::{
    HashHex,
    wallet::{FullWalletPayment, PayoutState, WalletPaymentState as State},
};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash as _},
    psbt::Finding,
};
use synod_wallet_hot::{
    hot::{HotError, HotWallet, Order, PageRange, PaymentFilter},
    request::Request,
    store::{MAX_PAYMENTS_LISTED, PaymentRow, PaymentState, PayoutFilter},
};

use super::HotSession;

/// How many attempts of a payment are read, newest first.
const MAX_ATTEMPTS: usize = 100;
/// How many payments are searched for one that was just made.
const RECENT_PAYMENTS: u32 = 100;
/// How many payouts a payee file is compared with, newest first.
const RECENT_PAYOUTS: usize = 1000;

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

/// Finds a recent payment with the recipients and amounts of an order that is confirmed or on its way.
pub(super) async fn same_payment(
    wallet: &HotWallet,
    order: &Order,
) -> Result<Option<Finding>, HotError> {
    let mut rows = wallet.payments(None, MAX_PAYMENTS_LISTED).await?;
    rows.retain(|row| repeats(&order.request, &row.request));
    for row in rows {
        for attempt in of(wallet, row.txid).await? {
            if matches!(
                attempt.state,
                State::Unsent | State::Pending | State::Confirmed
            ) {
                let txid = to_txid(attempt.txid);
                return Ok(Some(match attempt.height {
                    Some(height) => Finding::SamePaymentConfirmed(txid, height),
                    None => Finding::SamePaymentSigned(txid),
                }));
            }
        }
    }
    Ok(None)
}

/// Finds one of the newest stored payments that passes a filter and that a request would repeat. It takes no lock.
pub(super) async fn recent_repeat(
    wallet: &HotWallet,
    request: &Request,
    filter: impl Fn(&PaymentRow) -> bool,
) -> Result<Option<Txid>, HotError> {
    let rows = wallet.payments(None, RECENT_PAYMENTS).await?;
    let found = rows
        .iter()
        .find(|row| filter(row) && repeats(request, &row.request));
    Ok(found.map(|row| row.txid))
}

/// Finds one of the newest payments that is not known to have been sent, and that a request would repeat.
pub(super) async fn unsent_repeat(
    wallet: &HotWallet,
    request: &Request,
) -> Result<Option<Txid>, HotError> {
    let rows = wallet.payments_at_rest(RECENT_PAYMENTS).await?;
    let found = rows
        .iter()
        .find(|row| row.state == PaymentState::Signed && repeats(request, &row.request));
    Ok(found.map(|row| row.txid))
}

/// Finds a recent payout for each payee of a request, and returns the first of them. Cancelled payouts do not count.
pub(super) async fn same_payouts(
    wallet: &HotWallet,
    request: &Request,
) -> Result<Option<i64>, HotError> {
    let page = wallet
        .payouts()
        .list(PayoutFilter::default(), RECENT_PAYOUTS, None);
    let mut payouts = Box::pin(page).await?.items;
    payouts.retain(|it| it.state != PayoutState::Cancelled);
    let mut first = None;
    for (address, amount) in request.purpose.payees() {
        let reference = request.references.get(address);
        let position = payouts.iter().position(|it| {
            let references = reference.zip(it.reference.as_deref());
            it.address == *address
                && Some(it.amount_sat.to_sat()) == *amount
                && references.is_none_or(|(own, other)| own.as_str() == other)
        });
        let Some(position) = position else {
            return Ok(None);
        };
        first = first.or(Some(payouts.remove(position).id));
    }
    Ok(first)
}

/// Returns whether two requests have the same recipients and amounts, unless each has a reference in both that differs.
fn repeats(request: &Request, earlier: &Request) -> bool {
    let differs = |address| {
        let references = request
            .references
            .get(address)
            .zip(earlier.references.get(address));
        references.is_some_and(|(own, other)| own != other)
    };
    let mut payees = request.purpose.payees().iter();
    request.purpose.pays_same(&earlier.purpose) && !payees.all(|(address, _)| differs(address))
}

pub(super) fn to_txid(hash: HashHex) -> Txid {
    Txid::from_byte_array(hash.to_internal())
}
