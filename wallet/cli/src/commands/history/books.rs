//! `history --statement`.

use std::collections::{BTreeMap, HashSet};

use serde_json::json;
use synod_wallet_core::amount::format_btc;
use synod_wallet_hot::history::{
    books::{Statement, StatementTotals},
    csv,
};
use synod_wallet_offline::{
    exit::Failure,
    output::{Output, table},
};

use super::{
    HistoryArgs, HotSession, csv_text, shown_reference,
    table::{SHORT_TXID_CHARS, shown_labels},
    write,
};

const HEADER: [&str; 7] = [
    "DATE", "KIND", "TXID", "BALANCE", "STAKE", "STATE", "DETAILS",
];

pub(super) fn output(
    hot: &HotSession,
    statement: &Statement,
    labels: &BTreeMap<String, String>,
    args: &HistoryArgs,
) -> Result<Output, Failure> {
    let text = if args.csv {
        csv_text(hot, csv::statement(statement, args.references()))
    } else {
        text(statement, labels, args.references().is_some())
    };
    let Some(path) = &args.output else {
        return Ok(Output::new(statement, text));
    };
    let txids: HashSet<_> = statement.rows.iter().map(|it| it.txid).collect();
    write(path, &text, txids.len(), args.force)
}

fn text(statement: &Statement, labels: &BTreeMap<String, String>, with_references: bool) -> String {
    let rows = statement.rows.iter().map(|row| {
        let [kind, state] = [json!(row.kind), json!(row.state)]
            .map(|it| it.as_str().unwrap_or_default().to_owned());
        let [balance, stake] = [row.balance_change_sat, row.stake_change_sat]
            .map(|it| if it == 0 { String::new() } else { signed(it) });
        let of_transaction = labels.get(&row.txid.to_string()).map(String::as_str);
        let details = [
            row.signed_sat.map(format_btc),
            shown_labels(row.label.as_deref(), of_transaction).or(row.address.clone()),
            row.reference
                .as_deref()
                .filter(|_| with_references)
                .map(shown_reference),
        ];
        let details = Vec::from_iter(details.into_iter().flatten()).join("  ");
        [
            row.date.clone(),
            kind,
            row.txid.to_string()[..SHORT_TXID_CHARS].to_owned(),
            balance,
            stake,
            state,
            details,
        ]
    });
    let totals = |it: StatementTotals| {
        format!(
            "balance {}, stake {}",
            signed(it.balance_sat),
            signed(it.stake_sat)
        )
    };
    let rows = table([HEADER.map(str::to_owned)].into_iter().chain(rows));
    format!(
        "{rows}\nopening {}\nclosing {}",
        totals(statement.opening),
        totals(statement.closing)
    )
}

fn signed(sat: i64) -> String {
    let sign = if sat < 0 { '-' } else { '+' };
    format!("{sign}{}", format_btc(sat.unsigned_abs()))
}
