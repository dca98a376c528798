//! Whether a wallet may do what cannot be undone. [`decide`] is the only source of a [`Permit`].

mod refusal;
#[cfg(test)]
mod tests;

use std::marker::PhantomData;

use synod_wallet_core::bitcoin::Txid;

pub use self::refusal::{Hold, Refusal, Repeat};
use crate::{
    claims::find_payer,
    request::{
        Purpose, Request,
        lost_spend::{LostSpend, Wanted},
    },
    restore::{Restore, Stored},
    witness::Custody,
};

/// The proof that an action of this kind was decided. The code that performs the action takes it as an argument.
#[derive(Debug)]
pub struct Permit<A>(PhantomData<A>);

/// The facts of one action.
pub trait Action {
    /// Returns why it is refused, if it is.
    fn refusal(&self, restore: Restore) -> Option<Refusal>;
}

/// Decides an action.
///
/// # Errors
/// When a rule refuses it.
pub fn decide<A: Action>(action: &A, restore: Restore) -> Result<Permit<A>, Refusal> {
    action.refusal(restore).map_or(Ok(Permit(PhantomData)), Err)
}

/// What the caller of an order says about it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub enum Intent {
    /// Nothing.
    #[default]
    Plain,
    /// It is repeated after a restore, and no spend has matched it.
    Repetition,
    /// No other copy can have paid it.
    KnownNew,
    /// It comes from a payee file and has no key, so its payees identify it.
    PayeeFile,
    /// It raises a fee that no caller has asked for.
    Automatic,
}

/// Signing a new transaction, or handing out its PSBT. The request is not paid in this database.
#[derive(Debug, Clone, Default)]
pub struct Sign {
    /// What is asked for.
    pub request: Request,
    /// What its caller says about it.
    pub intent: Intent,
    /// The token that has asked for it.
    pub token: Option<UseToken>,
    /// Whether its recipients bear the fee.
    pub fee_from_amount: bool,
    /// The outputs of its transaction without change; none if that could not be built.
    pub outputs: Vec<Wanted>,
    /// For a payee file: what has the same payees.
    pub repeats: Vec<Repeat>,
    /// The spends of other copies that [`Self::compared_spends`] asks for.
    pub spends: Vec<LostSpend>,
    /// For a fee bump: the transaction that it sends again.
    pub bumped: Option<Resend>,
    /// If it [`Self::waits_for_restore`]: whether all its recipients are the wallet's own addresses.
    pub pays_itself: bool,
    /// If it [`Self::waits_for_restore`]: whether no transaction that the original has signed can confirm any more.
    pub is_moved: bool,
}

/// The spends that an order is compared with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ComparedSpends {
    /// The outputs of unexplained spends that nothing has claimed.
    pub unexplained: bool,
    /// All spends without a request since the copy was made, each as a whole.
    pub since_copy: bool,
}

impl Sign {
    /// Returns whether its caller may have sent it to another copy, and counts on one payment.
    fn is_guarded(&self) -> bool {
        match self.intent {
            Intent::PayeeFile => true,
            Intent::KnownNew => false,
            Intent::Plain | Intent::Repetition | Intent::Automatic => self.request.key.is_some(),
        }
    }

    /// Returns which spends may have paid it.
    pub fn compared_spends(&self, restore: Restore) -> ComparedSpends {
        let purpose = &self.request.purpose;
        let is_compared = match purpose {
            Purpose::Batch(_) => true,
            Purpose::Amendment { .. } => false,
            _ => self.is_guarded(),
        };
        let since_copy = is_compared && restore.lacks_requests() && !purpose.payees().is_empty();
        ComparedSpends {
            // The original may have queued some rows of a file, and paid them in a batch with others.
            unexplained: is_compared && (!since_copy || self.intent == Intent::PayeeFile),
            since_copy,
        }
    }

    /// Returns whether the original may have signed a transaction for it that the explorer lacks.
    ///
    /// Correctness: spends of contracts and amendments are exempt. They conflict with such a transaction, and may have a deadline.
    pub fn waits_for_restore(&self, restore: Restore) -> bool {
        let could_pay_twice = matches!(
            self.request.purpose,
            Purpose::Payment(_) | Purpose::Stake(_) | Purpose::Record(_) | Purpose::Stamp(_)
        );
        restore.is_open() && could_pay_twice && self.is_guarded()
    }

    fn by_queue(&self, restore: Restore) -> Option<Refusal> {
        let is_queued = matches!(self.request.purpose, Purpose::Batch(_) | Purpose::Surplus);
        (is_queued || self.intent == Intent::Automatic).then(|| RunQueue.refusal(restore))?
    }

    fn by_repeat(&self) -> Option<Refusal> {
        // The signer of both PSBTs notices a second one, but would not notice a payment that is signed here.
        let counts = |it: &&Repeat| !(self.request.is_psbt && matches!(it, Repeat::Draft(_)));
        self.repeats.iter().find(counts).copied().map(Refusal::from)
    }

    fn by_spend(&self) -> Option<Refusal> {
        let purpose = &self.request.purpose;
        find_payer(&self.spends, purpose, &self.outputs, self.fee_from_amount)
            .map(Refusal::MaybePaid)
    }

    fn by_restore(&self, restore: Restore) -> Option<Refusal> {
        if !self.waits_for_restore(restore) || self.pays_itself {
            None
        } else if self.intent == Intent::Plain && !self.request.is_psbt {
            Some(Hold::End.into())
        } else {
            (!self.is_moved).then_some(Hold::Move.into())
        }
    }
}

impl Action for Sign {
    fn refusal(&self, restore: Restore) -> Option<Refusal> {
        (self.token.and_then(|it| it.refusal(restore)))
            .or_else(|| self.by_queue(restore))
            .or_else(|| self.bumped?.refusal(restore))
            .or_else(|| self.by_repeat())
            .or_else(|| self.by_spend())
            .or_else(|| self.by_restore(restore))
    }
}

/// Submitting a stored transaction that the network lacks, or signing or sending a stored PSBT.
#[derive(Debug, Clone, Copy, Default)]
pub struct Resend {
    /// A spend of another copy that may have paid the same request.
    pub payer: Option<Txid>,
    /// Where it is stored, unless its request was repeated or approved during the restore.
    pub unconfirmed: Option<Stored>,
}

impl Resend {
    /// Returns whether the original may have abandoned it.
    pub fn is_held(self, restore: Restore) -> bool {
        self.unconfirmed.is_some_and(|it| restore.is_copied(it))
    }
}

impl Action for Resend {
    fn refusal(&self, restore: Restore) -> Option<Refusal> {
        let held = self.is_held(restore).then_some(Hold::Payment.into());
        self.payer.map(Refusal::MaybePaid).or(held)
    }
}

/// A transaction is submitted for the first time in the turn that has signed it.
impl From<Permit<Sign>> for Permit<Resend> {
    fn from(_: Permit<Sign>) -> Self {
        Self(PhantomData)
    }
}

/// Selecting payouts, a surplus or a fee to raise.
#[derive(Debug, Clone, Copy)]
pub struct RunQueue;

impl Action for RunQueue {
    fn refusal(&self, restore: Restore) -> Option<Refusal> {
        restore.is_open().then_some(Hold::Queue.into())
    }
}

/// Cancelling a payout, after which its caller refunds it.
#[derive(Debug, Clone, Copy)]
pub struct Cancel {
    /// Whether it was reported as cancelled before.
    pub is_cancelled: bool,
    /// See [`Sign::is_moved`].
    pub is_moved: bool,
}

impl Action for Cancel {
    fn refusal(&self, restore: Restore) -> Option<Refusal> {
        let may_be_signed = restore.is_open() && !self.is_moved && !self.is_cancelled;
        may_be_signed.then_some(Hold::Cancellation.into())
    }
}

/// Handing out a receiving address.
#[derive(Debug, Clone, Copy)]
pub struct IssueAddress {
    /// Where the wallet's keys are.
    pub custody: Custody,
    /// Whether a restore has begun on any network since the operator last gave the highest index.
    pub lacks_index: bool,
}

impl Action for IssueAddress {
    fn refusal(&self, restore: Restore) -> Option<Refusal> {
        // Bitcoin Core issues addresses from any copy.
        if !self.lacks_index || self.custody == Custody::JsonRpc {
            None
        } else if restore.is_unsynced() {
            Some(Hold::History.into())
        } else {
            Some(Hold::Addresses.into())
        }
    }
}

/// A request of a wallet token that is no read.
#[derive(Debug, Clone, Copy)]
pub struct UseToken {
    /// Whether the main database lists it as valid. A restore empties that list.
    pub is_listed: bool,
    /// Whether the database has recorded its revocation.
    pub is_revoked: bool,
}

impl Action for UseToken {
    fn refusal(&self, _: Restore) -> Option<Refusal> {
        if self.is_revoked {
            Some(Refusal::Revoked)
        } else {
            (!self.is_listed).then_some(Hold::Token.into())
        }
    }
}
