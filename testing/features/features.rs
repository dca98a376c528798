//! Only the manifest of this package matters; the alias `cargo t` selects it.

fn main() {}
