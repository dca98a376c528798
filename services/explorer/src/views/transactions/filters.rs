//! The filters of the lists of transactions and payments.

use serde::Deserialize;
use synod_explorer_index::explore::{TxFilter, TxKind};
use synod_references::Reference;
use utoipa::{IntoParams, ToSchema};

use super::has_stake;
use crate::views::Views;
use crate::views::filter::{Dates, ScriptId, unless_empty};
use crate::views::paths::encode;

/// The filters of the list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct Filters {
    /// Only transactions of this kind. By default, all but coinbases.
    #[serde(default, deserialize_with = "unless_empty")]
    pub(crate) kind: Option<TxKind>,
    /// `confirmed` (the default) lists the chain, `unconfirmed` the mempool.
    #[serde(default, alias = "state", deserialize_with = "unless_empty")]
    #[param(inline)]
    status: Option<Source>,
    /// An address, or the SHA-256 of a script: only its transactions, or the payments to it.
    #[serde(default, deserialize_with = "unless_empty")]
    #[param(value_type = Option<String>)]
    pub(crate) address: Option<ScriptId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum Source {
    Confirmed,
    #[serde(alias = "pending")]
    Unconfirmed,
}

impl Filters {
    pub(crate) fn resolve(&self, dates: &Dates, explorer: &Views) -> TxFilter {
        TxFilter {
            kind: self.kind,
            period: dates.seconds(),
            script: self.address.as_ref().map(|address| address.key),
            reference: None,
            is_unconfirmed: self.is_unconfirmed(),
            has_stake: has_stake(explorer),
        }
    }

    pub(crate) fn is_unconfirmed(&self) -> bool {
        self.status == Some(Source::Unconfirmed)
    }

    /// Links to the block rewards of the same address and period, if the filters leave them out unasked.
    pub(crate) fn rewards_link(&self, dates: &Dates, path: &str) -> Option<String> {
        let others = [
            ("kind", Some(TxKind::Coinbase.name())),
            ("address", self.address.as_ref().map(|it| it.text.as_str())),
        ];
        (self.kind.is_none() && !self.is_unconfirmed()).then(|| dates.link(path, &others, None))
    }

    /// Appends the filters and a cursor to a path.
    pub(crate) fn link(&self, dates: &Dates, path: &str, cursor: Option<impl ToString>) -> String {
        let others = [
            ("kind", self.kind.map(TxKind::name)),
            ("status", self.is_unconfirmed().then_some("unconfirmed")),
            (
                "address",
                self.address.as_ref().map(|address| address.text.as_str()),
            ),
        ];
        dates.link(
            path,
            &others,
            cursor.map(|cursor| cursor.to_string()).as_deref(),
        )
    }
}

pub(crate) const BAD_REFERENCE: &str =
    "expected a reference of at most 35 bytes, without control characters";

/// The filter that only payments have.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReferenceFilter {
    /// Only the outputs with exactly this reference. Anyone can publish any reference, so check the recipient and the amount.
    #[serde(default, deserialize_with = "unless_empty")]
    #[param(value_type = Option<String>, example = "INV-1002")]
    reference: Option<WantedReference>,
}

#[derive(Deserialize)]
#[serde(try_from = "String")]
struct WantedReference(Reference);

impl TryFrom<String> for WantedReference {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let reference = text.trim_matches(' ').parse();
        reference.map(Self).map_err(|_| BAD_REFERENCE)
    }
}

impl ReferenceFilter {
    /// Returns the reference; empty if there is none.
    pub(crate) fn text(&self) -> &str {
        self.reference.as_ref().map_or("", |it| it.0.as_str())
    }

    pub(crate) fn restrict(&self, filter: TxFilter) -> TxFilter {
        TxFilter {
            reference: self.reference.as_ref().map(|it| it.0.clone()),
            ..filter
        }
    }

    /// Appends the reference to a link.
    pub(crate) fn link(&self, link: String) -> String {
        let separator = if link.contains('?') { '&' } else { '?' };
        match self.reference {
            Some(_) => format!("{link}{separator}reference={}", encode(self.text())),
            None => link,
        }
    }
}
