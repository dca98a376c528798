//! The columns of the CSV files that list transactions.

use synod_explorer_index::text;

use crate::pages::frame::table::{Column, Columns, coins, name, optional, plain, untrusted};
use crate::views::transactions::Counterparty;
use crate::views::transactions::lists::FiledTx;

const TXID: Column<'_, FiledTx> = ("txid", &|row| plain(&row.summary.txid));
const FEE: Column<'_, FiledTx> = ("fee_sat", &|row| optional(row.summary.fee_sat));
const RECIPIENTS: Column<'_, FiledTx> = ("recipients", &|row| amounts(&row.summary.recipients));

const PAYMENT: Columns<'_, FiledTx> = &[
    ("kind", &|row| plain(row.summary.kind.name())),
    ("time", &|row| {
        optional(row.summary.time.map(text::iso_time))
    }),
    ("height", &|row| {
        optional(row.summary.block.as_ref().map(|block| block.height))
    }),
    ("largest_sender", &|row| largest(&row.summary.senders)),
    ("largest_recipient", &|row| largest(&row.summary.recipients)),
    ("recipients_sat", &|row| {
        plain(
            row.summary
                .recipients
                .iter()
                .map(|party| party.amount_sat)
                .sum::<i64>(),
        )
    }),
];

const SIZES: Columns<'_, FiledTx> = &[
    ("inputs", &|row| plain(row.view.transaction.inputs().len())),
    ("outputs", &|row| {
        plain(row.view.transaction.outputs().len())
    }),
    ("outputs_btc", &|row| coins(row.view.output_sat())),
    FEE,
    ("vsize", &|row| plain(row.view.transaction.weight().vsize())),
    ("rate_sat_vb", &|row| {
        let rate = row.view.has_known_fee().then(|| row.view.fee_rate());
        optional(rate.map(|rate| format!("{rate:.3}")))
    }),
];

const NAMES_AND_STATE: Columns<'_, FiledTx> = &[
    ("sender_name", &|row| {
        name(
            row.summary
                .senders
                .first()
                .and_then(|party| party.name.as_ref()),
        )
    }),
    ("recipient_names", &|row| {
        let names = row
            .summary
            .recipients
            .iter()
            .filter_map(|party| party.name.as_deref());
        untrusted(&Vec::from_iter(names).join("; "))
    }),
    ("confirmations", &|row| plain(row.summary.confirmations)),
    ("is_final", &|row| plain(row.summary.is_final)),
];

/// The columns of `/transactions.csv`.
pub(crate) fn of_list() -> Vec<Column<'static, FiledTx>> {
    [&[TXID], PAYMENT, &[FEE, RECIPIENTS], NAMES_AND_STATE].concat()
}

/// The columns of a block or of the mempool, whose first is called `place`.
pub(crate) fn with_place(place: &'static str) -> Vec<Column<'static, FiledTx>> {
    let place: Column<'_, FiledTx> = (place, &|row| plain(row.place));
    [
        &[place, TXID],
        SIZES,
        PAYMENT,
        &[RECIPIENTS],
        NAMES_AND_STATE,
    ]
    .concat()
}

fn largest(parties: &[Counterparty]) -> String {
    optional(parties.first().and_then(|party| party.address.as_ref()))
}

/// Formats `address:satoshis` for each party, with the script in hex for one without an address.
fn amounts(parties: &[Counterparty]) -> String {
    let pair = |party: &Counterparty| {
        format!(
            "{}:{}",
            party.address.as_ref().unwrap_or(&party.script),
            party.amount_sat
        )
    };
    parties.iter().map(pair).collect::<Vec<_>>().join(" ")
}
