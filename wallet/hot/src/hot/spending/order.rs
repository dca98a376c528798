//! An order: a request, and all that is needed to build its transaction.

use synod_wallet_core::{
    bitcoin::{Address, FeeRate, OutPoint, Psbt, Transaction, Txid},
    payment_text::PaymentText,
    psbt::Overrides,
    wallet::{BuildError, Need, Payment, RawFunding, StakePlan, SurplusTerms, Wallet},
};
use synod_wallet_rules::decide::Intent;

use super::amend::{AmendRequest, AmendmentBasis, build_amendment};
use crate::{
    explorer::Explorer,
    hot::{
        RecordOrder,
        operations::raw::build_raw,
        payouts::{Limits, build_batch, build_sweep},
        restore::permits::Asked,
    },
    request::{Amendment, ParsedPayment, Purpose, Request},
    store::RequestKey,
};

/// A transaction to be built. An order holds no lock and no coins, so it can be built any number of times.
pub struct Order {
    /// What the caller has asked for.
    pub request: Request,
    /// What the caller says about it.
    pub intent: Intent,
    /// Whether it fails with [`ChainFull`](crate::hot::HotError::ChainFull) before it is signed, if nodes would refuse it until
    /// the next block.
    pub can_wait: bool,
    /// The longest data script that nodes relay. If it is unknown, the wallet leaves the check of references to the node.
    pub(in crate::hot) max_data_bytes: Option<usize>,
    /// The idempotency key of a request for a PSBT or a batch. The response is stored under it, in one commit with the transaction.
    pub response_key: Option<RequestKey>,
    /// Sentences that are added to the review.
    pub notes: Vec<String>,
    /// The payees in the order in which the review lists them, with their labels.
    pub payees: Vec<PaymentText>,
    /// The safety checks that the caller has overridden.
    pub overrides: Overrides,
    /// The earlier attempts that it must conflict with, if it has no request id to find them by.
    pub(in crate::hot) exposed: Vec<Transaction>,
    pub(super) plan: Plan,
}

/// The kind of transaction that an order builds, with the arguments of its builder.
pub(in crate::hot) enum Plan {
    Payment(Payment),
    /// Payouts. A retry spends an input of `earlier`, which has the inputs that all earlier attempts share.
    Batch {
        payment: Payment,
        limits: Limits,
        earlier: Option<Transaction>,
    },
    /// A sweep of the surplus to this address.
    Surplus(SurplusTerms, Address),
    Consolidation(Vec<OutPoint>, FeeRate),
    /// A fee bump, a cancellation or a child.
    Amendment(AmendRequest, Box<AmendmentBasis>),
    /// The cancellation of a transaction that the network lacks, but that could still confirm.
    Conflict(Transaction, FeeRate),
    Stake(Box<StakePlan>),
    /// A write of records. Only a wallet's first one has no marker coin to spend.
    Record {
        record: Box<RecordOrder>,
        spends_marker: bool,
    },
    /// One `OP_RETURN` output.
    Data(Vec<u8>, FeeRate),
    /// A transaction that the caller has put together, and that the wallet funds.
    Raw(Transaction, RawFunding),
}

impl Plan {
    /// Returns what an error about missing funds names.
    pub(super) fn need(&self) -> Need<'_> {
        Need::Other(match self {
            Self::Payment(payment) => return Need::Payment(payment),
            Self::Batch { .. } => "the payouts and their fee",
            Self::Amendment(..) => "the higher fee, for which only confirmed coins can be added",
            Self::Stake(_) => "the stake and its fee",
            Self::Raw(..) => "the outputs and the fee",
            Self::Surplus(..)
            | Self::Consolidation(..)
            | Self::Conflict(..)
            | Self::Record { .. }
            | Self::Data(..) => "the fee and an output above the dust limit",
        })
    }

    /// Selects coins and builds the PSBT. For a retry, `retried` is the earlier attempt to conflict with. Only payments,
    /// stake and raw transactions use it; a batch has its own `earlier`.
    pub(super) fn build(
        &self,
        wallet: &Wallet,
        retried: Option<&Transaction>,
    ) -> Result<Psbt, BuildError> {
        match self {
            Self::Payment(payment) => match retried {
                Some(retried) => wallet.build_retry(payment, retried),
                None => wallet.build_payment(payment),
            },
            Self::Batch {
                payment,
                limits,
                earlier,
            } => build_batch(wallet, payment, *limits, earlier.as_ref()),
            Self::Surplus(terms, address) => build_sweep(wallet, *terms, address),
            Self::Consolidation(coins, fee_rate) => wallet.build_merge(coins, *fee_rate),
            Self::Amendment(request, basis) => build_amendment(wallet, request, basis),
            Self::Conflict(abandoned, fee_rate) => wallet.build_conflict(abandoned, *fee_rate),
            Self::Stake(plan) => match retried {
                Some(retried) => wallet.build_stake_retry(plan, retried),
                None => wallet.build_stake(plan),
            },
            Self::Record {
                record,
                spends_marker,
            } => record.build(wallet, *spends_marker),
            Self::Data(data, fee_rate) => wallet.build_data(data, *fee_rate),
            Self::Raw(transaction, funding) => build_raw(wallet, transaction, funding, retried),
        }
    }
}

impl Order {
    pub(in crate::hot) fn new(request: Request, plan: Plan, mut overrides: Overrides) -> Self {
        // One payout must not stall its batch, a replacement keeps outputs that were accepted, and a raw transaction is the caller's.
        overrides.unspendable |= matches!(
            request.purpose,
            Purpose::Batch(_) | Purpose::Amendment { .. } | Purpose::Raw(_)
        );
        Self {
            request,
            intent: Intent::Plain,
            can_wait: false,
            max_data_bytes: None,
            response_key: None,
            notes: Vec::new(),
            payees: Vec::new(),
            overrides,
            exposed: Vec::new(),
            plan,
        }
    }

    /// Returns the order that builds a payment at a fee rate: the one that its caller has given, or else an estimate.
    pub fn of_payment(parsed: ParsedPayment, fee_rate: FeeRate, overrides: Overrides) -> Self {
        let payment = Payment {
            recipients: parsed.recipients,
            fee_rate,
            reserved: Vec::new(),
            funding: parsed.funding,
        };
        Self::new(parsed.request, Plan::Payment(payment), overrides)
    }

    /// Looks up how much data the network relays. A payment without references needs no request for that.
    pub async fn fetch_data_limit(&mut self, explorer: Option<&Explorer>) {
        if let Some(explorer) = explorer.filter(|_| !self.request.references.is_empty()) {
            self.max_data_bytes = explorer.max_data_bytes().await;
        }
    }

    /// Replaces the request; one without a label keeps that of the order.
    pub fn with_request(self, mut request: Request) -> Self {
        request.label = request.label.or(self.request.label);
        Self { request, ..self }
    }

    /// Returns the unconfirmed transaction that it replaces. A child replaces nothing.
    pub(in crate::hot) fn instead_of(&self) -> Option<Txid> {
        match &self.plan {
            Plan::Amendment(request, _) if request.amendment != Amendment::Cpfp => {
                Some(request.txid)
            }
            _ => None,
        }
    }

    /// Returns whether what it pays for the wallet's own ancestors is exempt from the limit on the fee's share. A fee bump is
    /// meant to raise them, and raw transactions follow Bitcoin Core.
    pub(super) fn exempts_ancestors(&self) -> bool {
        matches!(self.plan, Plan::Amendment(..) | Plan::Raw(..))
    }

    /// Returns what is decided of it, for a transaction that is signed here or, if `is_psbt`, elsewhere.
    pub(super) fn asked(&self, is_psbt: bool) -> Asked {
        Asked {
            request: Request {
                is_psbt,
                ..self.request.clone()
            },
            intent: self.intent,
            fee_from_amount: matches!(&self.plan, Plan::Payment(payment) if payment.funding.fee_from_amount),
        }
    }

    /// Returns the earlier attempts that its request does not lead to.
    pub(super) fn exposed_txids(&self) -> Vec<Txid> {
        self.exposed.iter().map(Transaction::compute_txid).collect()
    }

    /// Returns whether it is refused if its unconfirmed chain is full. The other kinds have their own rules for that.
    pub(super) fn is_refused_in_full_chain(&self) -> bool {
        matches!(
            self.plan,
            Plan::Payment(_) | Plan::Stake(_) | Plan::Data(..) | Plan::Consolidation(..)
        )
    }
}
