//! The unspent outputs of an address or script, in pages.

use synod_explorer_index::explore::{CoinCursor, ExploreError, ScriptUse, TxStatus, Unspent};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::text;

use super::address::{cursor_of, parse_cursor};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::parts::height_with_finality;
use crate::pages::frame::references::of_outputs;
use crate::pages::transaction::inputs_outputs::output_link;
use crate::state::Explorer;
use crate::texts::Texts;
use crate::views::paths::ROWS;

/// An output that no block spends.
pub(crate) struct CoinRow {
    pub(crate) link: Html,
    pub(crate) value: Html,
    pub(crate) state: Html,
    pub(crate) reference: Option<String>,
}

/// A page of them.
pub(crate) struct Coins {
    pub(crate) rows: Vec<CoinRow>,
    /// How many there are on all pages.
    pub(crate) count: String,
    pub(crate) is_first: bool,
    /// Where the next page begins.
    pub(crate) older: Option<String>,
}

/// Reads where a page begins: a number of unconfirmed outputs, or `height.position.output`.
pub(crate) fn parse_place(text: &str) -> Option<CoinCursor> {
    match text.rsplit_once('.') {
        Some((number, vout)) => {
            let vout = vout.parse().ok()?;
            Some(CoinCursor::Confirmed(parse_cursor(number)?, vout))
        }
        None => text.parse().ok().map(CoinCursor::Unconfirmed),
    }
}

/// Writes where a page begins.
pub(crate) fn write_place(place: CoinCursor) -> String {
    match place {
        CoinCursor::Unconfirmed(seen) => seen.to_string(),
        CoinCursor::Confirmed(number, vout) => format!("{}.{vout}", cursor_of(number)),
    }
}

impl Coins {
    pub(crate) fn has_reference(&self) -> bool {
        self.rows.iter().any(|row| row.reference.is_some())
    }

    pub(crate) async fn of(
        explorer: &Explorer,
        snapshot: &mut Snapshot,
        script: &[u8; 32],
        sums: &ScriptUse,
        place: Option<CoinCursor>,
        t: &Texts,
    ) -> Result<Self, ExploreError> {
        let from = place.unwrap_or(CoinCursor::Unconfirmed(0));
        let mut coins = snapshot.coins(script, from, ROWS + 1).await?;
        let has_more = coins.len() > ROWS;
        coins.truncate(ROWS);
        let last = coins.last().filter(|_| has_more);
        let older = last.map(|last| match (last.status, from) {
            (TxStatus::Confirmed { number, .. }, _) => {
                CoinCursor::Confirmed(number, last.outpoint.vout)
            }
            (_, CoinCursor::Unconfirmed(seen)) => CoinCursor::Unconfirmed(seen + ROWS),
            (_, place) => place,
        });
        let confirmed = u64::try_from(sums.chain.funded_count - sums.chain.spent_count);
        let unconfirmed = snapshot.pool.sums_of(script).unspent_count.unsigned_abs();
        let outputs = coins.iter().map(|coin| match coin.status {
            TxStatus::Confirmed { number, .. } => (coin.outpoint, Some(number)),
            _ => (coin.outpoint, None),
        });
        let outputs = Vec::from_iter(outputs);
        let mut references = of_outputs(snapshot, &outputs).await?;
        Ok(Self {
            rows: coins
                .iter()
                .map(|coin| {
                    row(
                        explorer,
                        snapshot,
                        coin,
                        references.remove(&coin.outpoint),
                        t,
                    )
                })
                .collect(),
            count: text::grouped(confirmed.unwrap_or(0) + unconfirmed),
            is_first: from == CoinCursor::Unconfirmed(0),
            older: older.map(write_place),
        })
    }
}

fn row(
    explorer: &Explorer,
    snapshot: &Snapshot,
    coin: &Unspent,
    reference: Option<String>,
    t: &Texts,
) -> CoinRow {
    let state = match coin.status {
        _ if snapshot.pool.spender(&coin.outpoint).is_some() => {
            html::badge("pending", t.being_spent)
        }
        TxStatus::Confirmed { number, .. } => height_with_finality(explorer, number.height(), t),
        _ => html::badge("pending", t.unconfirmed),
    };
    CoinRow {
        link: output_link(coin.outpoint),
        value: html::amount(coin.value_sat),
        state,
        reference,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use synod_explorer_index::store::TxNumber;

    #[test]
    fn a_place_reads_back_and_garbage_is_none() {
        let confirmed = CoinCursor::Confirmed(TxNumber::new(7, 3), 9);
        for place in [confirmed, CoinCursor::Unconfirmed(50)] {
            assert_eq!(parse_place(&write_place(place)), Some(place));
        }
        for text in ["", "-1", "7.3", "7.x.1", "7.3.-1", "99999999999999999999"] {
            assert_eq!(parse_place(text), None, "{text}");
        }
    }
}
