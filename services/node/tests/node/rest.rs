//! The node's REST and peer routes, against nodes in this process.
//!
//! Two suites stay out of this executable: `duty` stops the clock of its process, and the many
//! children that `process` forks would briefly inherit the locks on these nodes' data directories.

mod openapi;
mod peers;
mod reads;
mod support;
