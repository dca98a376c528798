//! The unspent outputs of an address or script, in pages.

use synod_explorer_index::explore::CoinCursor;
use synod_explorer_index::text;

use super::address::{cursor_of, parse_cursor};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::parts::height_with_finality;
use crate::views::addresses::AddressView;
use crate::views::coins::Coin;

use crate::pages::transaction::inputs_outputs::output_link;
use crate::texts::Texts;
use crate::views::Views;

/// An output that no block spends.
pub(crate) struct CoinRow {
    pub(crate) link: Html,
    pub(crate) value: Html,
    pub(crate) state: Html,
    pub(crate) spendable_height: Option<String>,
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

    pub(crate) fn of(explorer: &Views, address: &AddressView, from: CoinCursor, t: &Texts) -> Self {
        Self {
            rows: address
                .coins
                .iter()
                .map(|coin| row(explorer, coin, t))
                .collect(),
            count: text::grouped(address.coin_count),
            is_first: from == CoinCursor::Unconfirmed(0),
            older: address.older_coins.map(write_place),
        }
    }
}

fn row(explorer: &Views, coin: &Coin, t: &Texts) -> CoinRow {
    CoinRow {
        link: output_link(coin.outpoint),
        value: html::amount(coin.value_sat),
        state: match coin.height() {
            _ if coin.is_being_spent => html::badge("pending", t.being_spent),
            Some(height) => height_with_finality(explorer, height, t),
            None => html::badge("pending", t.unconfirmed),
        },
        spendable_height: coin
            .spendable_height
            .map(|height| text::grouped(height.into())),
        reference: coin.reference.clone(),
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
