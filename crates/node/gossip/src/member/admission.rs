//! Which nodes may be peers.

use std::collections::BTreeSet;

use super::key::MemberId;

/// How a node treats peers that do not sign.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Access {
    /// It accepts them, and signs only for peers that ask for it.
    Open,
    /// It refuses them, but still dials those that the operator has named: members may need each other for a quorum
    /// before all of them can sign.
    Closing,
    /// It has no connection with them.
    Closed,
}

/// Who may be a peer now.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Admission {
    /// What holds for peers that do not sign.
    pub access: Access,
    /// The keys whose signatures are accepted.
    pub keys: BTreeSet<MemberId>,
    /// Whether the node is connected to no quorum of the members that it knows. They may have been replaced, so it then
    /// downloads blocks from other keys too.
    pub lacks_quorum: bool,
}

impl Admission {
    /// Returns whether a connection may stay; `key` is `None` for a peer that does not sign.
    #[must_use]
    pub fn allows(&self, key: Option<MemberId>) -> bool {
        key.map_or(self.access != Access::Closed, |key| {
            self.keys.contains(&key)
        })
    }
}
