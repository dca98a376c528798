//! The rate limit on passphrase attempts over REST.

use std::time::Duration;

use synod_service::Quota;

/// Five wrong passphrases in a row, then none for a minute after the first.
pub const PASSPHRASE_ATTEMPTS: Quota = Quota {
    burst: 5,
    refill: 5,
    period: Duration::from_mins(1),
};
