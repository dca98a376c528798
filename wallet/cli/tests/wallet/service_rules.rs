//! Pure rules of the wallet service. As unit tests, they would compile the whole service a second time.

use std::time::{Duration, Instant};

use synod_service::RateLimiter;
use synod_wallet_core::bitcoin::FeeRate;
use synod_wallet_service::{PASSPHRASE_ATTEMPTS, SCOPED_ROUTES, fee_rate, openapi};

const WALLET: &str = "/v1/wallets/{name}";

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

#[test]
fn every_listed_route_exists() {
    let document = serde_json::json!(openapi());
    for (_, method, path) in SCOPED_ROUTES {
        let operation = &document["paths"][format!("{WALLET}{path}")][method.to_lowercase()];
        assert!(operation.is_object(), "{method} {path}");
    }
}

#[test]
fn only_positive_numbers_are_fee_rates() {
    assert_eq!(fee_rate(1.0).map(FeeRate::to_sat_per_kwu).ok(), Some(250));
    for bad in [0.0, -1.0, f64::NAN, f64::INFINITY, 1e300, 0.0001] {
        assert_eq!(
            fee_rate(bad).map_err(|e| e.status().as_u16()),
            Err(422),
            "{bad}"
        );
    }
}
