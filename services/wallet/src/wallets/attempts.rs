//! The rate limit on passphrase attempts over REST.

use std::time::Duration;

use synod_service::Quota;

/// Five wrong passphrases in a row, then none for a minute after the first.
pub(super) const PASSPHRASE_ATTEMPTS: Quota = Quota {
    burst: 5,
    refill: 5,
    period: Duration::from_mins(1),
};

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use synod_service::RateLimiter;

    use super::*;

    /// K21: however long an attacker guesses, the owner waits a minute at most, and guesses stay few.
    #[test]
    fn k21_passphrase_attempts_are_limited_to_five_per_minute() {
        let mut attempts = RateLimiter::new(PASSPHRASE_ATTEMPTS);
        let start = Instant::now();
        let (mut tried, mut free_at) = (0, start);
        for second in 0..3_600 {
            let now = start + Duration::from_secs(second);
            match attempts.take("shop", now) {
                Ok(()) => tried += 1,
                Err(wait) => {
                    assert!(wait <= PASSPHRASE_ATTEMPTS.period);
                    assert!(free_at <= now || free_at == now + wait, "the end stays");
                    free_at = now + wait;
                }
            }
        }
        assert_eq!(tried, 60 * PASSPHRASE_ATTEMPTS.burst);
    }
}
