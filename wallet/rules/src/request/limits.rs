//! What counts toward the limits of a token (ADR 33).

use synod_api::wallet::TokenLimits;

/// Describes the limit that a cost exceeds.
pub fn excess(limits: &TokenLimits, cost: u64, used: u64) -> Option<String> {
    if let Some(limit) = limits.per_payment_sat.filter(|it| cost > it.to_sat()) {
        return Some(format!(
            "it exceeds its token's limit of {limit} per payment"
        ));
    }
    let limit = limits
        .per_day_sat
        .filter(|it| used.saturating_add(cost) > it.to_sat())?;
    Some(format!(
        "it exceeds its token's limit of {limit} per 24 hours, of which {used} sat are used"
    ))
}

/// Returns the time from which a payout that was recovered after a restore counts toward the daily limit.
///
/// The restore has lost any approval. A payout that exceeds a limit even with the smallest fee must have had one, and does not count.
pub fn counted_from(
    limits: &TokenLimits,
    (amount_sat, has_fee): (u64, bool),
    block_time: Option<u64>,
    now: u64,
) -> Option<u64> {
    let was_approved = excess(limits, amount_sat + u64::from(has_fee), 0).is_some();
    (!was_approved).then(|| block_time.map_or(now, |time| time.min(now)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_recovered_payout_counts_from_its_block_unless_it_must_have_been_approved() {
        const NOW: u64 = 500;
        for case @ (limit, amount_sat, block_time, expected) in [
            ("per_day_sat", 99, Some(20), Some(20)),
            ("per_day_sat", 99, None, Some(NOW)),
            ("per_day_sat", 99, Some(NOW + 1), Some(NOW)),
            ("per_day_sat", 100, Some(20), None),
            ("per_payment_sat", 99, Some(20), Some(20)),
            ("per_payment_sat", 100, None, None),
        ] {
            let limits = serde_json::from_value(json!({limit: 100})).unwrap();
            assert_eq!(
                counted_from(&limits, (amount_sat, true), block_time, NOW),
                expected,
                "{case:?}"
            );
        }
    }

    #[test]
    fn a_recovered_payout_without_a_fee_counts_up_to_exactly_its_limit() {
        let limits = serde_json::from_value(json!({"per_day_sat": 100})).unwrap();
        let counted = [100, 101].map(|sat| counted_from(&limits, (sat, false), None, 7));
        assert_eq!(counted, [Some(7), None]);
    }
}
