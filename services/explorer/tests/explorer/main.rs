//! The explorer over HTTP, following a stand-in for the node.

mod changes;
mod disconnects;
mod electrum;
mod esplora;
mod examples;
mod export;
mod fees;
mod following;
mod fresh;
mod load;
mod mempool;
mod openapi;
mod pages;
mod postgres;
mod proxy;
mod readiness;
mod records;
mod reorganizations;
mod sealed;
mod shared;
mod support;
mod sync;
mod taproot_coins;
mod upgrade;
mod wallet_routes;
mod webhooks;
