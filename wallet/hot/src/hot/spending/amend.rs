//! Fee bumping (RBF and CPFP) and cancellation of unconfirmed payments.

use std::collections::BTreeSet;

use synod_wallet_core::{
    bitcoin::{FeeRate, Psbt, Transaction, Txid},
    psbt::{Finding, Overrides, Review},
    wallet::{
        BuildError, MAX_PACKAGE_TRANSACTIONS, Package, Replacement, Wallet, check_replacement_fee,
    },
};

use super::rebuild::Rebuild;
use crate::{
    explorer::{Explorer, ExplorerError},
    hot::{HotError, HotWallet, Order, Plan},
    request::{Amendment, Purpose, Request},
    store::PaymentState,
};

/// The maximum number of transactions that are looked up in a search for unconfirmed ancestors. Most of them are confirmed.
pub const MAX_ANCESTORS: usize = 1000;
/// How often an estimated fee rate is raised to satisfy the rules for replacements. Each rule raises it at most once.
const MAX_RAISES: usize = 4;

/// A request to bump the fee of an unconfirmed payment, or to cancel it.
#[derive(Debug, Clone, Copy)]
pub struct AmendRequest {
    /// Whether it is a replacement with a higher fee, a cancellation or a child.
    pub amendment: Amendment,
    /// The unconfirmed payment.
    pub txid: Txid,
    /// The new fee rate; without one it is the explorer's estimate, and at least what a replacement has to pay. A bump takes
    /// the estimate for the next block.
    pub fee_rate: Option<FeeRate>,
    /// Whether later payments that spend its change may be cancelled.
    pub cancels_later: bool,
    /// Whether the fee may be deducted from the recipient's amount, if neither change nor other coins can pay it. This is implied
    /// for a payment that sends everything.
    pub fee_from_amount: bool,
    /// The safety checks that the caller has overridden.
    pub overrides: Overrides,
}

/// The data read from the explorer and the database before the wallet is locked.
pub(in crate::hot) struct AmendmentBasis {
    fee_rate: FeeRate,
    /// Whether that rate is the estimate for the next block.
    is_for_next_block: bool,
    package: Package,
    rebuild: Option<Rebuild>,
    /// The fees of all descendants, which a replacement must cover. Only read if the wallet chooses the rate.
    evicted_fee_sat: u64,
    fee_from_amount: bool,
    /// Whether it is the fee bump of a sweep. Its fee then comes from its amount, so that the wallet keeps its configured
    /// balance.
    is_surplus: bool,
}

impl HotWallet {
    /// Returns the order that bumps the fee of a payment, or cancels it.
    ///
    /// # Errors
    /// When the explorer or the database fails.
    pub async fn amendment(
        &self,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<Order, HotError> {
        if request.amendment == Amendment::Bump {
            self.permits().resend(request.txid).await?;
        }
        let basis = self.basis(explorer, request).await?;
        let mut stored = Request::new(None, purpose(request, basis.fee_from_amount));
        let plan = if request.amendment == Amendment::Cancel
            && let Some(abandoned) = self.find_abandoned(request.txid).await?
        {
            Plan::Conflict(abandoned, basis.fee_rate)
        } else {
            Plan::Amendment(*request, Box::new(basis))
        };
        if request.amendment == Amendment::Bump {
            stored.label = self.label(&request.txid.to_string()).await?;
        }
        Ok(Order::new(stored, plan, request.overrides))
    }

    /// Returns the transaction if the wallet no longer sends it but it could still confirm: the network has neither it nor a conflict.
    /// Examples are an abandoned payment, a released PSBT, and a payment whose cancellation was abandoned.
    async fn find_abandoned(&self, txid: Txid) -> Result<Option<Transaction>, HotError> {
        let stored = self.newest_row(txid).await?.map(|row| row.state);
        let has_ended = |wallet: &Wallet, transaction: &Transaction| match stored {
            None | Some(PaymentState::Released) => true,
            Some(PaymentState::Replaced) => {
                let mut conflicts = wallet.conflicts(transaction).into_iter();
                !conflicts.any(|it| wallet.is_unsent(it))
            }
            Some(PaymentState::Failed) => wallet.was_accepted(txid),
            Some(PaymentState::Draft | PaymentState::Signed | PaymentState::Broadcast) => false,
        };
        let draft = self
            .store
            .find_listed(txid)
            .await?
            .and_then(|listed| listed.draft);
        self.read_about(&[txid], |wallet| {
            wallet.transaction(txid).or(draft).filter(|it| {
                has_ended(wallet, it)
                    && wallet.spends_own_coins(it)
                    && !wallet.is_canonical(txid)
                    && !wallet.is_displaced(it)
            })
        })
        .await
    }

    /// Returns what is compared when the request id of a fee bump or cancellation is reused.
    pub async fn amendment_purpose(&self, request: &AmendRequest) -> Result<Purpose, HotError> {
        Ok(purpose(request, self.takes_fee_from_amount(request).await?))
    }

    async fn takes_fee_from_amount(&self, request: &AmendRequest) -> Result<bool, HotError> {
        let payments = self.store.payments_of(request.txid).await?;
        Ok(request.fee_from_amount
            || payments
                .iter()
                .any(|row| row.request.purpose.sends_everything()))
    }

    /// Fetches what the build needs beforehand, because no request is sent while the wallet is locked.
    async fn basis(
        &self,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<AmendmentBasis, HotError> {
        let next_block = match (explorer, request.fee_rate, request.amendment) {
            (Some(explorer), None, Amendment::Bump) => Some(explorer.next_block_fee_rate().await?),
            _ => None,
        };
        let fee_rate = match request.fee_rate.or(next_block) {
            Some(rate) => rate,
            None => self.default_fee_rate(explorer).await?,
        };
        let package = match request.amendment {
            Amendment::Cpfp => self.package(explorer, request.txid).await?,
            _ => {
                self.fetch_ancestors(explorer, vec![request.txid], false)
                    .await?;
                Package::new()
            }
        };
        let rebuild = match request.amendment {
            Amendment::Bump => self.find_rebuild(explorer, request.txid).await?,
            _ => None,
        };
        let descendants = match (explorer, request.fee_rate, request.amendment) {
            (Some(explorer), None, Amendment::Bump | Amendment::Cancel) => {
                explorer.descendants(request.txid).await
            }
            _ => None,
        };
        let is_surplus = request.amendment == Amendment::Bump && {
            let locked = self.lock_about(&[request.txid]).await?;
            self.is_surplus(locked.wallet(), request.txid).await?
        };
        Ok(AmendmentBasis {
            evicted_fee_sat: descendants.map_or(0, |(_, fee_sat)| fee_sat),
            fee_rate,
            is_for_next_block: next_block.is_some(),
            package,
            rebuild,
            fee_from_amount: self.takes_fee_from_amount(request).await?,
            is_surplus,
        })
    }

    /// Returns whether a transaction is an attempt of a surplus sweep that this copy has built.
    ///
    /// Correctness: a lost spend that is only presumed to be a sweep does not count. It may be a payment, whose repeated request
    /// must still match its amount.
    pub(in crate::hot) async fn is_surplus(
        &self,
        wallet: &Wallet,
        txid: Txid,
    ) -> Result<bool, HotError> {
        let first = self.payment_id(wallet, txid).await?;
        Ok(self.request_of(first).await?.purpose == Purpose::Surplus
            && !self.store.was_unexplained(first).await?)
    }

    /// Finds an unconfirmed transaction and its unconfirmed ancestors, in the wallet or else in the explorer.
    /// The wallet remembers their costs.
    pub(in crate::hot) async fn package(
        &self,
        explorer: Option<&Explorer>,
        txid: Txid,
    ) -> Result<Package, HotError> {
        let (mut package, mut seen) = (Package::new(), BTreeSet::from([txid]));
        let mut waiting = vec![txid];
        while let Some(next) = waiting.pop() {
            // Speed: most parents still have a coin, so they need not be recalled.
            if !self.read_recent(|it| it.may_be_unconfirmed(next)).await? {
                continue;
            }
            let (is_confirmed, known) = self
                .read_about(&[next], |wallet| {
                    (wallet.is_in_block(next), wallet.cost(next))
                })
                .await?;
            let cost = match (known, explorer) {
                _ if is_confirmed => continue,
                (Some(cost), _) => Some(cost),
                (None, Some(explorer)) => explorer.cost(next).await?,
                (None, None) => return Err(ExplorerError::Offline.into()),
            };
            let cost = cost.ok_or(BuildError::UnknownTransaction(next))?;
            if cost.is_confirmed {
                continue;
            }
            let parents = cost.parents.iter().copied();
            waiting.extend(parents.filter(|parent| seen.insert(*parent)));
            package.insert(next, cost);
            if seen.len() > MAX_ANCESTORS || package.len() > MAX_PACKAGE_TRANSACTIONS {
                let message = format!("{txid} has too many unconfirmed ancestors");
                return Err(BuildError::Other(message).into());
            }
        }
        self.lock_recent()
            .await?
            .in_memory()
            .add_foreign_costs(&package);
        Ok(package)
    }
}

impl Order {
    /// Names the rate that the next block needs, if a bump aims at it and the review objects to the fee.
    pub(super) fn explain_fee(&self, review: &mut Review) {
        let basis = match &self.plan {
            Plan::Amendment(_, basis) if basis.is_for_next_block => basis,
            _ => return,
        };
        let reason = Finding::NextBlockRate(basis.fee_rate.to_sat_per_kwu() * 4);
        let mut findings = review.findings.iter();
        if findings.clone().any(|it| it.flag() == reason.flag()) {
            review.findings.push(reason);
        } else if findings.any(|it| matches!(it, Finding::FeeShareNotable(..))) {
            review.notes.push(reason.to_string());
        }
    }
}

/// Builds a fee bump, a cancellation or a child. If the caller has given no rate, the estimate is raised until nodes would accept it.
pub(super) fn build_amendment(
    wallet: &Wallet,
    request: &AmendRequest,
    basis: &AmendmentBasis,
) -> Result<Psbt, BuildError> {
    let mut wanted = Replacement {
        txid: request.txid,
        fee_rate: basis.fee_rate,
        cancels_later: request.cancels_later,
        fee_from_amount: basis.fee_from_amount,
    };
    // On a network without fees, a replacement is built only to find the lowest rate, which the error `FeeNeeded` then reports.
    let is_free = basis.fee_rate == FeeRate::ZERO;
    if is_free {
        wanted.fee_rate = FeeRate::BROADCAST_MIN;
    }
    let mut raises = 0;
    loop {
        let built = match request.amendment {
            Amendment::Bump => {
                wallet.replace_at_effective_rate(&wanted, |own| match &basis.rebuild {
                    Some(rebuild) => rebuild.build(wallet, own),
                    None if basis.is_surplus => wallet.build_bump_from_amount(own),
                    None => wallet.build_bump(own),
                })
            }
            Amendment::Cancel => {
                wallet.replace_at_effective_rate(&wanted, |own| wallet.build_cancel(own))
            }
            Amendment::Cpfp => wallet.build_child(request.txid, wanted.fee_rate, &basis.package),
        };
        let built = built.and_then(|psbt| match wallet.cost(request.txid) {
            Some(mut cost) if basis.evicted_fee_sat > 0 => {
                cost.fee_sat += basis.evicted_fee_sat;
                check_replacement_fee(psbt, wanted.fee_rate, &cost)
            }
            _ => Ok(psbt),
        });
        match built {
            Err(BuildError::FeeTooLow(sat_per_kvb))
                if request.fee_rate.is_none() && raises < MAX_RAISES =>
            {
                raises += 1;
                wanted.fee_rate = FeeRate::from_sat_per_kwu(sat_per_kvb.div_ceil(4));
            }
            Err(BuildError::UnknownTransaction(txid)) => return Err(explain_absence(wallet, txid)),
            Ok(_) if is_free => {
                return Err(BuildError::FeeNeeded(wanted.fee_rate.to_sat_per_kwu() * 4));
            }
            built => return built,
        }
    }
}

/// Returns why a transaction is not in the wallet's history.
fn explain_absence(wallet: &Wallet, txid: Txid) -> BuildError {
    let conflicts = wallet
        .transaction(txid)
        .map_or_else(Vec::new, |transaction| wallet.conflicts(&transaction));
    match conflicts
        .into_iter()
        .find(|other| wallet.is_canonical(*other))
    {
        Some(winner) => BuildError::Replaced(txid, winner),
        None if wallet.is_unsent(txid) => BuildError::NotSent(txid),
        None => BuildError::UnknownTransaction(txid),
    }
}

fn purpose(request: &AmendRequest, fee_from_amount: bool) -> Purpose {
    Purpose::Amendment {
        amendment: request.amendment,
        txid: request.txid,
        sat_per_kwu: request.fee_rate.map(FeeRate::to_sat_per_kwu),
        fee_from_amount: fee_from_amount && request.amendment == Amendment::Bump,
    }
}
