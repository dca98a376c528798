//! The validator: its commands, duties and slashing protection.

mod commands;
mod crash;
mod duties;
mod openapi;
mod protection;
mod support;
