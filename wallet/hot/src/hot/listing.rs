//! Read-only views of the past: the history, payments and statements.

mod bookings;
pub(super) mod export;
pub(super) mod history;
pub(super) mod outcomes;
pub(super) mod pages;
pub(super) mod payment_filter;
pub(super) mod payments;
pub(super) mod raw;
pub(super) mod references;
mod rows;
pub(super) mod statement;
