//! `history --statement`.

use serde_json::json;
use synod_wallet_core::amount::format_btc;
use synod_wallet_hot::{
    history::{
        books::{Statement, StatementTotals},
        csv,
    },
    hot::{HotWallet, Labels},
};
use synod_wallet_offline::{
    exit::Failure,
    output::{Output, table},
};

use super::{
    HistoryArgs, HotSession, failure, shown_reference,
    table::{SHORT_TXID_CHARS, shown_labels},
};
use crate::commands::attempts::to_txid;

const HEADER: [&str; 7] = [
    "DATE", "KIND", "TXID", "BALANCE", "STAKE", "STATE", "DETAILS",
];

pub(super) async fn output(
    hot: &HotSession,
    wallet: &HotWallet,
    statement: &Statement,
    args: &HistoryArgs,
) -> Result<Output, Failure> {
    let text = if args.csv {
        csv::statement(statement, args.references())
    } else {
        let mut txids = Vec::from_iter(statement.rows.iter().map(|it| it.txid.to_string()));
        txids.dedup();
        let labels = wallet.find_labels(&txids).await.map_err(failure)?;
        text(statement, &labels, args.references().is_some())
    };
    // Speed: the JSON of a row takes several times the memory of its text.
    Ok(Output::new(hot.as_json.then_some(statement), text))
}

fn text(statement: &Statement, labels: &Labels, with_references: bool) -> String {
    let rows = statement.rows.iter().map(|row| {
        let [kind, state] = [json!(row.kind), json!(row.state)]
            .map(|it| it.as_str().unwrap_or_default().to_owned());
        let [balance, stake] = [row.balance_change_sat, row.stake_change_sat]
            .map(|it| if it == 0 { String::new() } else { signed(it) });
        let of_transaction = labels.of_txid(to_txid(row.txid));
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
