//! The lists of transactions and payments.

pub(crate) mod payments;
pub(crate) mod transactions;
