//! The service kit over real sockets.

mod bodies;
mod connections;
mod conventions;
mod disconnects;
mod events;
mod routes;
mod smuggling;
mod support;
