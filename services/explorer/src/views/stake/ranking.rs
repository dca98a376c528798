//! The list of validators in a chosen order, for its page, its JSON and its CSV file.

use serde::Deserialize;
use synod_api::ClientError;
use synod_api::node::{ValidatorDetails, ValidatorsQuery};
use utoipa::{IntoParams, ToSchema};

use super::{ValidatorPage, add_histories, all_validators};
use crate::views::Views;

const DEFAULT_LIMIT: u32 = 50;

/// The order of validators. The best comes first, and equal ones are ordered by stake.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Order {
    #[default]
    Stake,
    Yield,
    Commission,
    Uptime,
    #[serde(rename = "income_1d")]
    Day,
    #[serde(rename = "income_7d")]
    Week,
    #[serde(rename = "income_31d")]
    Month,
}

impl Order {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Stake => "stake",
            Self::Yield => "yield",
            Self::Commission => "commission",
            Self::Uptime => "uptime",
            Self::Day => "income_1d",
            Self::Week => "income_7d",
            Self::Month => "income_31d",
        }
    }

    /// Greater is better.
    fn score(self, details: &ValidatorDetails) -> f64 {
        let history = details.history.clone().unwrap_or_default();
        match self {
            Self::Stake => 0.0,
            Self::Yield => details.yield_percent.unwrap_or(-1.0),
            Self::Commission => -f64::from(
                details
                    .commission_percent
                    .max(details.next_commission_percent)
                    .unwrap_or(u8::MAX),
            ),
            Self::Uptime => {
                history.blocks as f64 / (history.blocks + history.missed_slots).max(1) as f64
            }
            Self::Day => history.income_1d_sat as f64,
            Self::Week => history.income_7d_sat as f64,
            Self::Month => history.income_31d_sat as f64,
        }
    }

    pub(crate) fn sort(self, validators: &mut [ValidatorDetails]) {
        validators.sort_by(|a, b| self.score(b).total_cmp(&self.score(a)));
    }
}

/// Which page of the validators.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct RankingQuery {
    /// The `next_cursor` of the page before.
    pub(crate) cursor: Option<String>,
    /// The number of results, 50 by default, 500 at most.
    #[param(minimum = 1, maximum = 500)]
    pub(crate) limit: Option<u32>,
    /// The order, the best first; `stake` by default. Repeat it with each cursor.
    #[param(inline)]
    pub(crate) sort: Option<Order>,
}

/// Reads a page with the registered names. Wallets need it even while the index is unavailable, so it may lack the histories.
pub(crate) async fn ranked_validators(
    explorer: &Views,
    query: RankingQuery,
) -> Result<ValidatorPage, ClientError> {
    let (order, query) = (
        query.sort.unwrap_or_default(),
        ValidatorsQuery {
            cursor: query.cursor,
            limit: query.limit,
        },
    );
    // The node validates the limit and the cursor, which is a validator in every order.
    let mut page = explorer.state.node.validators(&query).await?;
    if order != Order::Stake {
        page = all_validators(explorer).await?;
    }
    if let Err(error) = add_histories(explorer, &mut page).await {
        tracing::debug!(%error, "cannot read the history of the validators");
    }
    if order != Order::Stake {
        let (listed, limit) = (
            &mut page.validators,
            query.limit.unwrap_or(DEFAULT_LIMIT) as usize,
        );
        order.sort(listed);
        let id = |details: &ValidatorDetails| details.delegate.to_string();
        let last = listed
            .iter()
            .position(|details| Some(id(details)) == query.cursor);
        listed.drain(..last.map_or(0, |index| index + 1));
        let has_more = listed.len() > limit;
        listed.truncate(limit);
        page.next_cursor = listed.last().filter(|_| has_more).map(id);
    }
    Ok(page)
}
