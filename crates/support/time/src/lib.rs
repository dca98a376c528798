//! Dates and durations as text, exponential backoff and token buckets.
//!
//! Must never know: a clock, an async runtime, any of our crates.

mod backoff;
mod duration;
mod format;
mod period;
mod token_bucket;

pub use backoff::Backoff;
pub use duration::{DurationError, duration_in, parse_duration, seconds_in};
pub use format::iso_time;
pub use period::parse_period;
pub use token_bucket::{Quota, TokenBucket};
