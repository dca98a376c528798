//! `GET /tx/{txid}/inputs.csv` and `outputs.csv`.

use axum::extract::{Path, State};
use axum::response::Response;
use synod_explorer_index::explore::{Outspend, TxView};
use synod_explorer_index::text;
use synod_primitives::{TxOut, hex};
use synod_references::Reference;
use synod_references::spreadsheet::Marking;

use super::inputs_outputs::op_return_data;
use crate::pages::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use crate::pages::frame::page::Visit;
use crate::pages::frame::references::{ReferenceQuery, cell, columns};
use crate::pages::frame::table::{Columns, coins, download, name_of, optional, plain, untrusted};
use crate::pages::stake::operation::program;
use crate::views::Views;
use crate::views::scripts::address_of;
use crate::views::transactions::details::with_spends;
use crate::views::transactions::{has_stake, references};

/// Offers the inputs or the outputs of a transaction as a table.
pub(crate) async fn table(
    State(explorer): State<Views>,
    visit: Visit,
    Path((txid, list)): Path<(String, String)>,
    PageQuery(query): PageQuery<ReferenceQuery>,
) -> Response {
    let outcome = render(&explorer, &visit, &txid, &list, query.marking()).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn render(
    explorer: &Views,
    visit: &Visit,
    txid: &str,
    list: &str,
    marking: Option<Marking>,
) -> PageResult {
    let t = visit.language.texts();
    let missing = || not_found_page(explorer, visit, t.not_found, t.not_found_text);
    let Ok(txid) = txid.parse() else {
        return Ok(missing());
    };
    let Some((view, spends)) = with_spends(explorer, txid).await? else {
        return Ok(missing());
    };
    match list {
        "inputs.csv" => Ok(inputs(explorer, &view)),
        "outputs.csv" => Ok(outputs(explorer, &view, &spends, marking)),
        _ => Ok(missing()),
    }
}

fn address(output: Option<&TxOut>) -> String {
    optional(output.and_then(|output| address_of(output.script_pubkey.as_bytes())))
}

/// Returns the owner and the validator of the stake that an output holds.
fn stake(explorer: &Views, output: Option<&TxOut>) -> (String, String) {
    let stake = output.and_then(program).filter(|_| has_stake(explorer));
    let validator = stake
        .map(|it| it.delegate)
        .filter(synod_seal::DelegateHash::is_key);
    (optional(stake.map(|it| it.owner)), optional(validator))
}

fn inputs(explorer: &Views, view: &TxView) -> Response {
    let inputs = view.transaction.inputs();
    let prevout = |vin: usize| view.prevouts.get(vin)?.as_ref();
    let rows: Vec<usize> = (0..inputs.len()).collect();
    download(
        "inputs",
        &rows,
        &[
            ("input", &|&vin| plain(vin)),
            ("spent_txid", &|&vin| plain(inputs[vin].prevout.txid)),
            ("spent_output", &|&vin| plain(inputs[vin].prevout.vout)),
            ("address", &|&vin| address(prevout(vin))),
            ("name", &|&vin| name_of(explorer, address(prevout(vin)))),
            ("value_btc", &|&vin| {
                optional(prevout(vin).map(|output| coins(output.value.sat())))
            }),
            ("sequence", &|&vin| plain(inputs[vin].sequence)),
            ("stake_owner", &|&vin| stake(explorer, prevout(vin)).0),
            ("stake_validator", &|&vin| stake(explorer, prevout(vin)).1),
        ],
    )
}

fn outputs(
    explorer: &Views,
    view: &TxView,
    spends: &[Option<Outspend>],
    marking: Option<Marking>,
) -> Response {
    let outputs = view.transaction.outputs();
    let script = |vout: usize| outputs[vout].script_pubkey.as_bytes();
    let rows: Vec<usize> = (0..outputs.len()).collect();
    let references = references(&view.transaction);
    let all: Columns<'_, usize> = &[
        ("output", &|&vout| plain(vout)),
        ("address", &|&vout| address(outputs.get(vout))),
        ("name", &|&vout| {
            name_of(explorer, address(outputs.get(vout)))
        }),
        ("value_btc", &|&vout| coins(outputs[vout].value.sat())),
        ("script", &|&vout| hex::encode(script(vout))),
        ("text", &|&vout| {
            let data = op_return_data(script(vout)).unwrap_or_default();
            untrusted(text::readable(&data).unwrap_or_default())
        }),
        ("spent_by", &|&vout| {
            optional(spends[vout].map(|spend| spend.txid))
        }),
        ("spent_input", &|&vout| {
            optional(spends[vout].map(|spend| spend.vin))
        }),
        ("reference", &|vout| {
            optional(cell(references.get(vout).map(Reference::as_str), marking))
        }),
        ("stake_owner", &|&vout| stake(explorer, outputs.get(vout)).0),
        ("stake_validator", &|&vout| {
            stake(explorer, outputs.get(vout)).1
        }),
    ];
    download("outputs", &rows, &columns(all, marking))
}
