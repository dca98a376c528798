//! Pages about addresses and wallets.

pub(crate) mod address;
pub(crate) mod address_tables;
pub(crate) mod coins;
pub(crate) mod qr;
pub(crate) mod scan;
pub(crate) mod statement;
pub(crate) mod wallet;
