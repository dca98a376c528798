//! Sealing keys, chain specs and whole sealed chains, for tests and the simulator.
//!
//! Everything is deterministic: a key follows from its seed, a chain from its spec and the slots
//! that are run. The keys are public knowledge; never use them in a real network.
//!
//! A [`SealedSpec`] describes the validators. A [`SealedChain`] runs a node in memory, and seals the slots of the keys that it has:
//!
//! ```
//! use synod_testkit::{Bond, SealedChain, SealedSpec};
//!
//! let spec = SealedSpec {
//!     engine: "pos",
//!     rules: String::new(),
//!     settings: String::new(),
//!     time: 1_800_000_000,
//!     blocks: 2,
//!     bonds: vec![Bond { seed: 1, amount_sat: 3_000_000_000 }, Bond { seed: 2, amount_sat: 2_000_000_000 }],
//! };
//! let mut chain = SealedChain::new(spec.spec(), &[1, 2]);
//! chain.run(1..=10);
//! assert_eq!(chain.node.view().height.0, 2 + 10);
//! ```
//!
//! Depends on the core crates; only tests and the simulator may depend on it.

mod author;
mod chain;
mod members;
mod payer;
mod signer;
mod spec;
mod stake;

pub use author::{Author, anyone_can_spend, open_in_memory, settings, submit};
pub use chain::{Draft, SealedChain};
pub use members::{MEMBERS_BOOTSTRAP, MEMBERS_START, member_key, member_signer, member_spec};
pub use payer::Payer;
pub use signer::{Signer, bootstrap_signer};
pub use spec::{Bond, SealedSpec};
pub use stake::{Owner, slash};
