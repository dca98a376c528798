//! What the service tries for a batch that does not confirm.
//!
//! A child is preferred to a replacement: it changes no txid, and evicts nothing that recipients have built on the batch.
//! Direct payments that spend a batch's change are never replaced or abandoned.

/// Why a batch does not confirm.
#[derive(Debug, Clone, Copy)]
pub enum Trouble {
    /// All its attempts have ended.
    Failed,
    /// A caller has cancelled it, and so has yet to say which of its payouts are to be paid.
    Cancelled,
    /// A snapshot revert has undone it.
    Undone,
    /// It is not sent, because an unexplained spend may have paid it.
    Held,
    /// Its fee is too low, and the network lacks it.
    Refused {
        /// Whether a direct payment spends its change.
        has_dependent_payment: bool,
    },
    /// Its fee is too low, and it is in the mempool, in a chain that ends with this.
    Stuck(Link),
}

/// A transaction in the unconfirmed chain that begins with the batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Link {
    /// This batch, or a later one.
    Batch,
    /// It only pays for its ancestors.
    Child,
    /// A replacement takes the increase from its amount, whereas a child would spend what the wallet must keep.
    Sweep,
    /// A direct payment.
    Payment,
}

/// One way to get a batch confirmed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Make a new attempt.
    Retry,
    /// Abandon it, then retry.
    Rebuild,
    /// Replace it with a higher fee.
    Bump,
    /// Replace the end of its chain.
    BumpLast,
    /// Pay for its chain with a child.
    AddChild,
}

/// Returns the actions to be tried in order, until one succeeds. `retries` is the queue's `retry_failed`.
pub fn actions(trouble: Trouble, retries: bool) -> &'static [Action] {
    match trouble {
        Trouble::Failed if retries => &[Action::Retry],
        Trouble::Failed | Trouble::Cancelled | Trouble::Undone | Trouble::Held => &[],
        Trouble::Refused {
            has_dependent_payment: false,
        } if retries => &[Action::Bump, Action::Rebuild],
        Trouble::Refused { .. } => &[Action::Bump],
        Trouble::Stuck(Link::Batch) => &[Action::AddChild, Action::BumpLast],
        Trouble::Stuck(Link::Child | Link::Sweep) => &[Action::BumpLast, Action::AddChild],
        Trouble::Stuck(Link::Payment) => &[Action::AddChild],
    }
}

#[cfg(test)]
mod tests {
    use super::{Action::*, Link, Trouble::*, actions};

    #[test]
    fn a_remedy_needs_its_setting_and_harms_no_other_payment() {
        let refused = |has_dependent_payment| Refused {
            has_dependent_payment,
        };
        for case @ (trouble, retries, expected) in [
            (Failed, true, &[Retry][..]),
            (Failed, false, &[]),
            (Cancelled, true, &[]),
            (Undone, true, &[]),
            (Held, true, &[]),
            (refused(false), true, &[Bump, Rebuild]),
            (refused(false), false, &[Bump]),
            (refused(true), true, &[Bump]),
            (Stuck(Link::Batch), false, &[AddChild, BumpLast]),
            (Stuck(Link::Child), false, &[BumpLast, AddChild]),
            (Stuck(Link::Sweep), false, &[BumpLast, AddChild]),
            (Stuck(Link::Payment), true, &[AddChild]),
        ] {
            assert_eq!(actions(trouble, retries), expected, "{case:?}");
        }
    }
}
