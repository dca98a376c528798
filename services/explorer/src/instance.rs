//! What `synod up` reports about its data directory.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A data directory of `synod up`.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct NetworkInstance {
    /// A random id. A deleted and recreated network has another, even if its blocks are the same.
    pub id: String,
    /// How often it was reverted to a snapshot.
    pub reverts: u32,
}

impl NetworkInstance {
    /// Creates an instance that was never reverted.
    #[must_use]
    pub fn new(id: String) -> Self {
        Self { id, reverts: 0 }
    }
}
