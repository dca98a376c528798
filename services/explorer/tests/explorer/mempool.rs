//! The API of mempool.space from outside: its routes and its websocket; and what people type.

mod feeds;
mod lightning;
mod mining;
mod routes;
mod truncation;
mod user_input;
mod websocket;
