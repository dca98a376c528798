//! Signature verification against official vectors and another implementation.

mod bip340;
mod differential;
mod edges;
mod sample;
