//! The node core under every engine.

mod chain;
mod members;
