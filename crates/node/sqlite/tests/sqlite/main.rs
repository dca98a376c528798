//! The node's database: commits, crashes, damage and upgrades.

mod chain;
mod commit;
mod crash;
mod creation;
mod damage;
mod index;
mod open;
mod timing;
