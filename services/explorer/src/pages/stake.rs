//! Pages about validators, owners of stake, finality and evidence.

mod downloads;
mod evidence;
mod finality;
pub(crate) mod keys;
mod lists;
pub(crate) mod operation;
mod owner;
pub(crate) mod standing;
mod step;
pub(crate) mod tables;
mod validator;
pub(crate) mod validators;

use std::fmt::Display;

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use synod_api::{ClientError, KeyHashHex};
use synod_explorer_index::names::Names;
use synod_explorer_index::text;

pub(super) use self::downloads::staker_table;
pub(super) use self::evidence::{evidence, table as evidence_table};
pub(super) use self::finality::{finality, table as finality_table};
pub(super) use self::owner::owner;
pub(super) use self::step::step;
pub(super) use self::tables::operation_label;
pub(super) use self::validator::validator;
pub(super) use self::validators::{slots_table, table as validators_table, validators};
use super::frame::failure::{error_page, not_found_page};
use super::frame::html::{self, Html};
use super::frame::page::Visit;
use super::frame::parts::link_by_name;
use crate::state::refusal::Refusal;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::stake::HistoryError;

/// What a page about stake could not be made for.
enum StakeError {
    /// The network's engine has none of it.
    NoStake,
    /// The node is unreachable.
    NodeUnreachable,
}

impl From<ClientError> for StakeError {
    fn from(error: ClientError) -> Self {
        // A node responds with 409 for what its engine does not have, and 404 where it is too old.
        if matches!(error.status(), Some(404 | 409)) {
            return Self::NoStake;
        }
        tracing::debug!(%error, "cannot fetch the staking state from the node");
        Self::NodeUnreachable
    }
}

/// The page that says that the node is unreachable.
fn node_unreachable_page(explorer: &Views, visit: &Visit) -> Response {
    let refusal = Refusal {
        status: StatusCode::SERVICE_UNAVAILABLE,
        text: "the node is unreachable".to_owned(),
    };
    error_page(explorer, visit, refusal)
}

pub(super) fn history_error_page(explorer: &Views, visit: &Visit, error: HistoryError) -> Response {
    let t = visit.language.texts();
    let text = match error {
        HistoryError::NoStake => t.no_validators,
        HistoryError::UnknownValidator => t.no_such_validator,
        HistoryError::Failed(refusal) => return error_page(explorer, visit, refusal),
    };
    not_found_page(explorer, visit, t.not_found, text)
}

/// A link to the page of a stake owner.
pub(super) fn owner_link(owner: impl Display, names: &Names) -> Html {
    link_by_name("owner", owner, names)
}

/// A validator by its name, or by its hash where it has none, with a link to its page.
pub(super) fn validator_link(delegate: impl Display, names: &Names) -> Html {
    link_by_name("validator", delegate, names)
}

/// The same name as a cell of a CSV file.
fn validator_name(delegate: KeyHashHex, names: &Names) -> String {
    super::frame::table::name(names.of_validator(&delegate.to_string()))
}

/// A slot's time: how long until then, or since.
fn slot_time(unix: i64, now: i64, t: &Texts) -> Html {
    let left = unix - now;
    if left <= 0 {
        return html::age(unix, now, t);
    }
    html::time(unix, &format!("{} {left} s", t.in_time))
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<span class="amount" title="{{ sats }} sat">{{ coins }} <abbr>{{ crate::pages::frame::html::unit() }}</abbr></span>"#
)]
struct CompactAmount<'a> {
    sats: String,
    coins: &'a str,
}

/// Satoshis as coins, without trailing zeros, for narrow layouts.
pub(super) fn compact(sat: u64) -> Html {
    Html::of(&CompactAmount {
        sats: text::grouped(sat),
        coins: &trimmed_coins(sat),
    })
}

fn trimmed_coins(sat: u64) -> String {
    let coins = text::coins(i64::try_from(sat).unwrap_or(i64::MAX));
    coins.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// A share in percent with one decimal.
fn percent(part: u64, whole: u64) -> String {
    let tenths = u128::from(part) * 1000 / u128::from(whole.max(1));
    format!("{}.{} %", tenths / 10, tenths % 10)
}

/// A share as the width of a meter, 0 to 100.
fn share(part: u64, whole: u64) -> u64 {
    let share = u128::from(part) * 100 / u128::from(whole.max(1));
    u64::try_from(share).unwrap_or(100).min(100)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compact_amounts_lose_no_satoshi() {
        for (sat, shown) in [
            (0, ">0 <"),
            (1, ">0.00000001 <"),
            (5_000_000_000, ">50 <"),
            (100_000_000_000, ">1\u{202f}000 <"),
            (1_230_000_000, ">12.3 <"),
        ] {
            let html = compact(sat).to_string();
            assert!(html.contains(shown), "{html}");
        }
    }

    #[test]
    fn shares_are_rounded_down_and_never_divide_by_zero() {
        assert_eq!(percent(2, 3), "66.6 %");
        assert_eq!(percent(0, 0), "0.0 %");
        assert_eq!(percent(u64::MAX, u64::MAX), "100.0 %");
        assert_eq!((share(1, 3), share(5, 3), share(1, 0)), (33, 100, 100));
    }
}
