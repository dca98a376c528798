//! Selects transactions by date, for listings and exports.

pub mod books;
pub mod csv;
pub(crate) mod labels;
pub mod statement;

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    ops::RangeInclusive,
};

use clap::ValueEnum;
use serde::Deserialize;
use synod_api::wallet::OutputReference;
use synod_wallet_core::{bitcoin::Txid, dates::parse_utc};
use utoipa::ToSchema;

/// The references of some transactions' recipients. A transaction without any has no entry.
pub type HistoryReferences = HashMap<Txid, Vec<OutputReference>>;

/// What the books say about some transactions.
pub type Bookings = HashMap<Txid, Booking>;

/// What the books say about a transaction beyond its amounts.
#[derive(Debug, Clone, Default)]
pub struct Booking {
    /// Its fee, if the wallet has paid it.
    pub(crate) fee_sat: Option<u64>,
    /// Its own label.
    pub(crate) label: Option<String>,
    /// The labels of its deposits or recipients, by output.
    pub(crate) outputs: BTreeMap<u32, String>,
}

impl Booking {
    /// Returns its own label, else a line for each label of its outputs.
    pub(crate) fn description(&self) -> Option<String> {
        let mut seen = HashSet::new();
        let lines = self.outputs.values().filter(|it| seen.insert(*it));
        let lines = Vec::from_iter(lines.map(String::as_str)).join("\n");
        self.label.clone().or((!lines.is_empty()).then_some(lines))
    }
}

/// Which transactions come first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "comments would be shown in --help")]
pub enum Order {
    #[default]
    Newest,
    Oldest,
}

/// Which transactions are wanted.
#[derive(Debug, Clone, Default)]
pub struct Selection {
    /// The sort order.
    pub order: Order,
    /// Dates as [`parse_date`] returns them.
    pub since: Option<RangeInclusive<u64>>,
    /// The last date, inclusive.
    pub until: Option<RangeInclusive<u64>>,
}

impl Selection {
    pub(crate) fn period(&self) -> RangeInclusive<u64> {
        let since = self.since.as_ref().map_or(0, |time| *time.start());
        let until = self.until.as_ref().map_or(u64::MAX, |time| *time.end());
        // The opening totals of a period that ends before it begins are those at its end.
        since.min(until.saturating_add(1))..=until
    }
}

/// Reads a date: the first and last second of a year, month, day or minute.
pub fn parse_date(text: &str) -> Result<RangeInclusive<u64>, String> {
    let example = "expected 2026-12-21, 2026-12, 2026 or 2026-12-21T20:30 (UTC)";
    parse_utc(text).ok_or_else(|| example.to_owned())
}
