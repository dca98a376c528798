//! Web pages: complete without JavaScript, updated live with it.

mod accounts;
mod block;
mod frame;
mod home;
mod lists;
mod members;
mod mempool;
mod network;
mod records;
mod reorgs;
mod search;
mod stake;
mod statistics;
mod tools;
mod transaction;

use axum::Router;
use axum::routing::{any, get, post};
use synod_service::erase;

use self::accounts::{address, address_tables, statement, wallet};
use self::block::block_parts;
use self::frame::{assets, failure, preferences, table_query};
use self::lists::{payments, transactions};
use self::mempool::projected;
use self::reorgs::{node_tips, reorg_payments};
use self::statistics::{charts, miners};
use self::tools::{developer, faucet, names, session};
use self::transaction::tx_tables;
use crate::site::Site;

/// The routes of the pages.
pub(crate) fn routes() -> Router<Site> {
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
        .layer(axum::middleware::from_fn(session::keep_private))
        .layer(axum::middleware::from_fn(crate::proxy::prefix_links));
    synod_service::compress_text(pages)
}

/// CSV files and other downloads.
fn table_routes() -> Router<Site> {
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
        .route("/webhooks.csv", get(erase(developer::webhooks::table)))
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
fn visitor_routes() -> Router<Site> {
    Router::new()
        .route("/names", get(erase(names::names)).post(erase(names::give)))
        .route("/wallet", get(erase(wallet::wallet)))
        .route("/developer", get(erase(developer::developer)))
        .route(
            "/developer/transaction",
            get(erase(developer::form)).post(erase(developer::transaction::submit)),
        )
        .route(
            "/developer/mine",
            get(erase(developer::form)).post(erase(developer::mine)),
        )
        .route(
            "/developer/webhooks",
            get(erase(developer::form)).post(erase(developer::webhooks::change)),
        )
        .route("/network", get(erase(network::network)))
        .route(
            "/network/session",
            post(erase(session::sign_in)).delete(erase(session::sign_out)),
        )
        .route("/network/actions", post(erase(network::act)))
        .route("/faucet", get(erase(faucet::form)))
        .route(
            "/faucet/send",
            get(erase(faucet::back)).post(erase(faucet::send)),
        )
}

/// Pages about validators and members.
fn consensus_routes() -> Router<Site> {
    Router::new()
        .route("/validators", get(erase(stake::validators)))
        .route("/validator/{delegate}", get(erase(stake::validator)))
        .route("/owner/{owner}", get(erase(stake::owner)))
        .route("/finality", get(erase(stake::finality)))
        .route("/evidence", get(erase(stake::evidence)))
        .route("/members", get(erase(members::members)))
}
