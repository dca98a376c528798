//! `history.csv` and `unspent.csv` of an address or script.

use axum::extract::{Path, State};
use axum::response::Response;
use synod_explorer_index::explore::StatementEntry;
use synod_explorer_index::text;
use synod_references::spreadsheet::Marking;

use crate::pages::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use crate::pages::frame::page::Visit;
use crate::pages::frame::references::{ReferenceQuery, cell, columns};
use crate::pages::frame::table::{Columns, coins, optional, plain, stream};
use crate::views::Views;
use crate::views::coins::Coin;
use crate::views::filter::{Dates, ScriptId};
use crate::views::statements::history_of;

/// Each entry comes with whether it is final.
const HISTORY: Columns<'_, (StatementEntry, bool)> = &[
    ("time", &|(row, _)| text::iso_time(row.time)),
    ("height", &|(row, _)| plain(row.height)),
    ("txid", &|(row, _)| plain(&row.txid)),
    ("received_btc", &|(row, _)| coins(row.funded_sat)),
    ("sent_btc", &|(row, _)| coins(row.spent_sat)),
    ("balance_btc", &|(row, _)| coins(row.balance_sat)),
    ("change_btc", &|(row, _)| {
        coins(row.funded_sat - row.spent_sat)
    }),
    ("is_final", &|(_, is_final)| plain(is_final)),
];

const UNSPENT: Columns<'_, Coin> = &[
    ("txid", &|row| plain(row.outpoint.txid)),
    ("output", &|row| plain(row.outpoint.vout)),
    ("value_btc", &|row| coins(row.value_sat)),
    ("height", &|row| optional(row.height())),
    ("reference", &|row| optional(row.reference.as_ref())),
    ("is_final", &|row| plain(row.is_final)),
    ("spendable_height", &|row| optional(row.spendable_height)),
];

/// `GET /address/{address}/{list}.csv`, and the same for a script's hash.
pub(crate) async fn table(
    State(explorer): State<Views>,
    visit: Visit,
    Path((name, list)): Path<(String, String)>,
    PageQuery(dates): PageQuery<Dates>,
    PageQuery(query): PageQuery<ReferenceQuery>,
) -> Response {
    let t = visit.language.texts();
    let outcome = match (ScriptId::try_from(name), &*list) {
        (Ok(script), "history.csv") => history(&explorer, script.key, &dates).await,
        (Ok(script), "unspent.csv") => unspent(&explorer, script.key, query.marking()).await,
        _ => Ok(not_found_page(
            &explorer,
            &visit,
            t.not_found,
            t.not_found_text,
        )),
    };
    page_or_error(&explorer, &visit, outcome)
}

/// Confirmed transactions, the oldest first.
async fn history(explorer: &Views, key: [u8; 32], dates: &Dates) -> PageResult {
    let (rows, final_height) = (
        history_of(explorer, key, dates).await?,
        explorer.final_height(),
    );
    let rows = rows.map(move |row| {
        let is_final = Some(row.height) <= final_height;
        (row, is_final)
    });
    Ok(stream("history", HISTORY, rows))
}

/// Unspent outputs, the oldest first; unconfirmed ones have no height.
async fn unspent(explorer: &Views, key: [u8; 32], marking: Option<Marking>) -> PageResult {
    let rows = crate::views::coins::all(explorer, key, marking.is_some())
        .await?
        .map(move |mut coin| {
            coin.reference = cell(coin.reference.as_deref(), marking);
            coin
        });
    Ok(stream("unspent", &columns(UNSPENT, marking), rows))
}
