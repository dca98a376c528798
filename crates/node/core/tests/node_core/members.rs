//! Agreement of known members: real engines and nodes on a simulated network.

mod agreement;
mod changes;
mod cost;
mod faults;
mod invalid_blocks;
mod messages;
mod read_barrier;
mod restarts;
mod world;
