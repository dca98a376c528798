//! Limits for concurrent requests, by their cost.

use serde::{Deserialize, Serialize};
use synod_service::RouteClass;

/// The table `limits` of the configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RouteLimits {
    /// Concurrent cheap reads, unless `requests` is set.
    pub reads: u32,
    /// Concurrent reads that may take megabytes, such as blocks and mempool entries.
    pub heavy_reads: u32,
    /// Concurrent submissions of blocks, transactions and found work.
    pub submits: u32,
    /// Concurrent requests of peers.
    pub peers: u32,
    /// Concurrent requests of the operator and of tests.
    pub operator: u32,
}

impl Default for RouteLimits {
    fn default() -> Self {
        Self {
            reads: 256,
            heavy_reads: 64,
            submits: 256,
            peers: 256,
            operator: 64,
        }
    }
}

impl RouteLimits {
    /// The keys that the node adds to the table.
    pub(crate) const KEYS: [&str; 5] = ["reads", "heavy_reads", "submits", "peers", "operator"];

    pub(crate) fn reads(&self) -> RouteClass {
        class("reads", self.reads)
    }

    /// Requests that wait for a quorum are counted separately, so that they cannot crowd out other reads.
    pub(crate) fn barriers(&self) -> RouteClass {
        class("barriers", self.reads)
    }

    pub(crate) fn heavy_reads(&self) -> RouteClass {
        class("heavy-reads", self.heavy_reads)
    }

    pub(crate) fn submits(&self) -> RouteClass {
        class("submits", self.submits)
    }

    pub(crate) fn peers(&self) -> RouteClass {
        class("peers", self.peers)
    }

    pub(crate) fn operator(&self) -> RouteClass {
        class("operator", self.operator)
    }
}

fn class(name: &'static str, limit: u32) -> RouteClass {
    RouteClass {
        name,
        max_requests: wide(limit),
    }
}

fn wide(limit: u32) -> usize {
    usize::try_from(limit).unwrap_or(usize::MAX)
}
