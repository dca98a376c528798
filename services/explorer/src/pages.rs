//! Web pages: complete without JavaScript, updated live with it.

mod address;
mod address_tables;
mod assets;
mod audit;
mod block;
mod block_filter;
mod block_map;
mod block_parts;
mod channel;
mod chart;
mod charts;
mod coins;
mod conflicts;
mod consensus_card;
mod counterparties;
mod developer;
mod failure;
mod faucet;
mod filter;
mod flow;
mod fork_tree;
mod form;
mod header;
mod home;
mod html;
mod inputs_outputs;
mod members;
mod mempool;
mod merkle_path;
mod miners;
mod names;
mod naming;
mod network;
mod node_tips;
mod page;
mod parts;
mod payments;
mod period;
mod preferences;
mod projected;
mod proposers;
mod qr;
mod receipt;
mod records;
mod references;
mod relatives;
mod reorg_payments;
mod reorgs;
mod scan;
mod seal;
mod search;
mod search_by_prefix;
mod search_input;
mod signers;
mod stake;
mod statement;
mod status;
mod summary;
mod table;
mod table_query;
mod texts;
mod transaction;
mod transactions;
mod tx_tables;
mod unknown_filter;
mod v1;
mod votes;
mod wallet;

use axum::Router;
use axum::routing::{any, get, post};
use synod_service::erase;

pub(crate) use self::filter::{Dates, Renamed};
pub(crate) use self::network::wallet_names::restore_wallet_names;
pub(crate) use self::v1::routes as v1_routes;
use crate::http::state::Explorer;

/// The routes of the pages.
pub(crate) fn routes() -> Router<Explorer> {
    let pages = Router::new()
        .route("/", get(erase(home::home)))
        .route("/block/{name}", get(erase(block::block)))
        .route("/blocks", get(erase(block::list)))
        .route("/charts", get(erase(charts::charts)))
        .route("/miners", get(erase(miners::miners)))
        .route("/transactions", get(erase(transactions::list)))
        .route("/payments", get(erase(payments::show)))
        .route("/statement", get(erase(statement::statement)))
        .route("/tx/{txid}", get(erase(transaction::transaction)))
        .route("/address/{address}", get(erase(address::address)))
        .route("/scripthash/{hash}", get(erase(address::script)))
        .route("/mempool", get(erase(mempool::mempool)))
        .route("/mempool/block/{index}", get(erase(projected::block)))
        .route("/reorgs", get(erase(reorgs::reorgs)))
        .route("/reorg/{id}", get(erase(reorgs::reorg)))
        .route("/stores", get(erase(records::stores)))
        .route("/store/{name}", get(erase(records::store)))
        .route("/store/{name}/record", get(erase(records::record)))
        .merge(table_routes())
        .merge(visitor_routes())
        .merge(consensus_routes())
        .route("/search", get(erase(search::search)))
        .route("/preferences", get(erase(preferences::remember)))
        .route("/assets/{file}", get(erase(assets::asset)))
        .route("/agreement", get(erase(assets::comparison)))
        .route("/favicon.ico", get(erase(assets::icon)))
        .route("/{*rest}", any(erase(failure::no_such_page)))
        .layer(axum::middleware::from_fn(crate::proxy::prefix_links));
    synod_service::compress_text(pages)
}

/// CSV files and other downloads.
fn table_routes() -> Router<Explorer> {
    Router::new()
        .route("/block/{name}/{part}", get(erase(block_parts::part)))
        .route("/blocks.csv", get(erase(block_parts::blocks)))
        .route("/charts.csv", get(erase(charts::table)))
        .route("/miners.csv", get(erase(miners::table)))
        .route("/transactions.csv", get(erase(transactions::table)))
        .route("/payments.csv", get(erase(payments::table)))
        .route("/statement.csv", get(erase(statement::statement)))
        .route("/tx/{txid}/{table}", get(erase(tx_tables::table)))
        .route(
            "/address/{address}/{table}",
            get(erase(address_tables::table)),
        )
        .route(
            "/scripthash/{hash}/{table}",
            get(erase(address_tables::table)),
        )
        .route("/mempool.csv", get(erase(projected::table)))
        .route("/tips.csv", get(erase(node_tips::table)))
        .route("/reorgs.csv", get(erase(reorgs::table)))
        .route(
            "/reorg/{id}/payments.csv",
            get(erase(reorg_payments::table)),
        )
        .route("/webhooks.csv", get(erase(developer::webhooks_table)))
        .route("/names.csv", get(erase(names::table)))
        .route("/names.jsonl", get(erase(names::file)))
        .route("/wallet.csv", get(erase(wallet::table)))
        .route("/validators.csv", get(erase(stake::validators_table)))
        .route(
            "/validator/{delegate}/{table}",
            get(erase(stake::staker_table)),
        )
        .route("/owner/{owner}/{table}", get(erase(stake::staker_table)))
        .route("/slots.csv", get(erase(stake::slots_table)))
        .route("/finality.csv", get(erase(stake::finality_table)))
        .route("/evidence.csv", get(erase(stake::evidence_table)))
        .route("/members.csv", get(erase(members::table)))
        .route_layer(axum::middleware::from_fn(table_query::check))
}

/// Pages with forms.
fn visitor_routes() -> Router<Explorer> {
    Router::new()
        .route("/names", get(erase(names::names)).post(erase(names::give)))
        .route("/wallet", get(erase(wallet::wallet)))
        .route("/developer", get(erase(developer::developer)))
        .route(
            "/developer/transaction",
            get(erase(developer::form)).post(erase(developer::transaction)),
        )
        .route(
            "/developer/mine",
            get(erase(developer::form)).post(erase(developer::mine)),
        )
        .route(
            "/developer/webhooks",
            get(erase(developer::form)).post(erase(developer::webhook)),
        )
        .route("/network", get(erase(network::network)))
        .route("/network/session", post(erase(network::sign_in)))
        .route("/network/actions", post(erase(network::act)))
        .route("/faucet", get(erase(faucet::form)))
        .route(
            "/faucet/send",
            get(erase(faucet::back)).post(erase(faucet::send)),
        )
}

/// Pages about validators and members.
fn consensus_routes() -> Router<Explorer> {
    Router::new()
        .route("/validators", get(erase(stake::validators)))
        .route("/validator/{delegate}", get(erase(stake::validator)))
        .route("/owner/{owner}", get(erase(stake::owner)))
        .route("/finality", get(erase(stake::finality)))
        .route("/evidence", get(erase(stake::evidence)))
        .route("/members", get(erase(members::members)))
}
