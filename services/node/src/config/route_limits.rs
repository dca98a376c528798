//! Limits for concurrent requests, by their cost.

use serde::{Deserialize, Serialize};
use synod_service::{Limits, Rate, RouteClass};

/// The table `limits` of the configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RouteLimits {
    /// Concurrent cheap reads.
    pub reads: u32,
    /// Concurrent reads that may take megabytes, such as blocks and mempool entries.
    pub heavy_reads: u32,
    /// Concurrent submissions of blocks, transactions and found work.
    pub submits: u32,
    /// Concurrent requests of peers.
    pub peers: u32,
    /// Concurrent requests of the operator and of tests.
    pub operator: u32,
    /// Open event streams and long polls.
    pub streams: u32,
    /// Open connections.
    pub connections: u32,
    /// Requests per second of one address in the long run; 0 for no limit.
    pub requests_per_s: u32,
    /// Requests that one address may send at once, if its rate is limited.
    pub request_burst: u32,
}

impl Default for RouteLimits {
    fn default() -> Self {
        Self {
            reads: 256,
            heavy_reads: 64,
            submits: 256,
            peers: 256,
            operator: 64,
            streams: 512,
            connections: 1_024,
            requests_per_s: 0,
            request_burst: 200,
        }
    }
}

impl RouteLimits {
    /// Returns the limits of a listener.
    #[must_use]
    pub fn of_listener(&self) -> Limits {
        let rate = Rate {
            per_second: self.requests_per_s,
            burst: self.request_burst,
        };
        Limits {
            max_connections: wide(self.connections),
            max_streams: wide(self.streams),
            max_requests: wide(self.reads),
            rate: (self.requests_per_s > 0).then_some(rate),
            ..Limits::default()
        }
    }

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
