//! Scripts against official vectors and hostile input.

mod deferral;
mod robustness;
mod vectors;
