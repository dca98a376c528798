//! Pages for people: complete without JavaScript, live with a little of it.

mod address;
mod assets;
mod audit;
mod block;
mod block_map;
mod block_parts;
mod channel;
mod chart;
mod charts;
mod coins;
mod compress;
mod csv;
mod developer;
mod failure;
mod faucet;
mod flow;
mod fork_tree;
mod form;
mod home;
mod html;
mod inputs_outputs;
mod members;
mod mempool;
mod miners;
mod names;
mod naming;
mod node_tips;
mod page;
mod parts;
mod preferences;
mod projected;
mod qr;
mod question;
mod relatives;
mod reorg_payments;
mod reorgs;
mod rivals;
mod seal;
mod search;
mod search_by_part;
mod stake;
mod summary;
mod table;
mod texts;
mod transaction;
mod turns;
mod tx_tables;
mod wallet;

use axum::Router;
use axum::middleware::from_fn;
use axum::routing::{any, get};

use crate::http::state::Explorer;

/// The routes of the pages.
pub(crate) fn routes() -> Router<Explorer> {
    Router::new()
        .route("/", get(home::home))
        .route("/block/{name}", get(block::block))
        .route("/block/{name}/{part}", get(block_parts::part))
        .route("/blocks", get(block::list))
        .route("/blocks.csv", get(block_parts::blocks))
        .route("/charts", get(charts::charts))
        .route("/charts.csv", get(charts::table))
        .route("/miners", get(miners::miners))
        .route("/miners.csv", get(miners::table))
        .route("/tx/{txid}", get(transaction::transaction))
        .route("/tx/{txid}/{table}", get(tx_tables::table))
        .route("/address/{address}", get(address::address))
        .route("/address/{address}/{table}", get(csv::table))
        .route("/scripthash/{hash}", get(address::script))
        .route("/scripthash/{hash}/{table}", get(csv::table))
        .route("/mempool", get(mempool::mempool))
        .route("/mempool.csv", get(projected::table))
        .route("/mempool/block/{index}", get(projected::block))
        .route("/reorgs", get(reorgs::reorgs))
        .route("/tips.csv", get(node_tips::table))
        .route("/reorgs.csv", get(reorgs::table))
        .route("/reorg/{id}", get(reorgs::reorg))
        .route("/reorg/{id}/payments.csv", get(reorg_payments::table))
        .merge(visitor_routes())
        .merge(sealer_routes())
        .route("/search", get(search::search))
        .route("/preferences", get(preferences::remember))
        .route("/assets/{file}", get(assets::asset))
        .route("/agreement", get(assets::comparison))
        .route("/favicon.ico", get(assets::icon))
        .route("/{*rest}", any(failure::no_such_page))
        .layer(from_fn(compress::compress))
}

/// Pages on which visitors do something.
fn visitor_routes() -> Router<Explorer> {
    Router::new()
        .route("/webhooks.csv", get(developer::webhooks_table))
        .route("/names.csv", get(names::table))
        .route("/names", get(names::names).post(names::give))
        .route("/names.jsonl", get(names::file))
        .route("/wallet", get(wallet::wallet))
        .route("/wallet.csv", get(wallet::table))
        .route("/developer", get(developer::developer))
        .route(
            "/developer/transaction",
            get(developer::form).post(developer::transaction),
        )
        .route(
            "/developer/mine",
            get(developer::form).post(developer::mine),
        )
        .route(
            "/developer/webhooks",
            get(developer::form).post(developer::webhook),
        )
        .route("/faucet", get(faucet::form))
        .route("/faucet/send", get(faucet::back).post(faucet::send))
}

/// Pages about those who seal blocks.
fn sealer_routes() -> Router<Explorer> {
    Router::new()
        .route("/validators", get(stake::validators))
        .route("/validators.csv", get(stake::validators_table))
        .route("/validator/{delegate}", get(stake::validator))
        .route("/finality", get(stake::finality))
        .route("/slots.csv", get(stake::slots_table))
        .route("/finality.csv", get(stake::finality_table))
        .route("/evidence", get(stake::evidence))
        .route("/evidence.csv", get(stake::evidence_table))
        .route("/members", get(members::members))
        .route("/members.csv", get(members::table))
}
