//! The filters of the lists of transactions and payments.

use serde::Deserialize;
use synod_explorer_index::explore::{TxFilter, TxKind};
use utoipa::{IntoParams, ToSchema};

use super::has_stake;
use crate::state::Explorer;
use crate::views::filter::{Dates, ScriptId, unless_empty};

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
    pub(crate) status: Option<Source>,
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
    pub(crate) fn resolve(&self, dates: &Dates, explorer: &Explorer) -> TxFilter {
        TxFilter {
            kind: self.kind,
            period: dates.seconds(),
            script: self.address.as_ref().map(|address| address.key),
            is_unconfirmed: self.is_unconfirmed(),
            has_stake: has_stake(explorer),
        }
    }

    pub(crate) fn is_unconfirmed(&self) -> bool {
        self.status == Some(Source::Unconfirmed)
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
