//! From a request to a stored transaction: building, reviewing and signing payments and their fee bumps.

pub(super) mod amend;
pub(super) mod ancestors;
pub(super) mod draft;
pub(super) mod dry_run;
pub(super) mod forecast;
pub(super) mod order;
pub(super) mod pay;
pub(super) mod prepare;
pub(super) mod rebuild;
pub(super) mod recipients;
pub(super) mod replay;
