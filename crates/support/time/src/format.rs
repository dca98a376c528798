//! Formats timestamps.

use jiff::SignedDuration;
use jiff::civil::DateTime;

const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);

/// Formats Unix seconds as `2026-12-21T20:32:46Z`, clamped to the years -9999 to 9999.
#[must_use]
pub fn iso_time(unix: i64) -> String {
    let time = EPOCH.saturating_add(SignedDuration::from_secs(unix));
    time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}
