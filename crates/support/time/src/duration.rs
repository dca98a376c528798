//! The duration grammar of all programs: jiff's "friendly" format, or a bare number of seconds.

use std::ops::RangeInclusive;
use std::time::Duration;

use jiff::fmt::friendly::SpanParser;
use jiff::{SignedDuration, SpanRelativeTo};

/// Why a text is not an acceptable duration.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DurationError {
    /// It does not follow the grammar, is negative, or has a fraction of a millisecond. Every option accepts the examples.
    #[error("expected a duration such as 30s or 2m (the units are ms, s, m, h and d)")]
    Invalid,
    /// It is shorter or longer than the option allows.
    #[error("expected a duration from {} to {}", format(*.0.start()), format(*.0.end()))]
    OutOfRange(RangeInclusive<Duration>),
    /// It has a fraction of a second.
    #[error("expected a whole number of seconds, such as 30s or 2m")]
    Fractional,
}

/// Parses a duration such as `500ms`, `1.5s`, `1h30m` or `2d`. A bare number is in seconds, and a
/// day has 24 hours.
///
/// # Errors
/// [`DurationError::Invalid`], also for months and years, which have no fixed length.
pub fn parse_duration(text: &str) -> Result<Duration, DurationError> {
    if let Ok(seconds) = text.parse() {
        return Ok(Duration::from_secs(seconds));
    }
    let span = SpanParser::new().parse_span(text);
    span.and_then(|it| it.to_duration(SpanRelativeTo::days_are_24_hours()))
        .and_then(Duration::try_from)
        .ok()
        .filter(|it| it.subsec_nanos().is_multiple_of(1_000_000))
        .ok_or(DurationError::Invalid)
}

/// Returns a parser for an option that takes a duration in a range.
pub fn duration_in(
    range: RangeInclusive<Duration>,
) -> impl Fn(&str) -> Result<Duration, DurationError> + Clone {
    move |text| match parse_duration(text)? {
        duration if range.contains(&duration) => Ok(duration),
        _ => Err(DurationError::OutOfRange(range.clone())),
    }
}

/// Returns a parser for an option that takes a duration of whole seconds in a range.
pub fn seconds_in<T>(range: RangeInclusive<T>) -> impl Fn(&str) -> Result<T, DurationError> + Clone
where
    T: Copy + Into<u64> + TryFrom<u64>,
{
    let [min, max] = [*range.start(), *range.end()].map(|it| Duration::from_secs(it.into()));
    move |text| {
        let duration = duration_in(min..=max)(text)?;
        let seconds = T::try_from(duration.as_secs()).ok();
        seconds
            .filter(|_| duration.subsec_nanos() == 0)
            .ok_or(DurationError::Fractional)
    }
}

fn format(duration: Duration) -> String {
    let duration = SignedDuration::try_from(duration).unwrap_or(SignedDuration::MAX);
    format!("{duration:#}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_has_units_or_is_in_seconds() {
        for (text, ms) in [
            ("0", 0),
            ("0ms", 0),
            ("1ms", 1),
            ("90", 90_000),
            ("+90", 90_000),
            ("90s", 90_000),
            ("+090s", 90_000),
            ("1.5s", 1_500),
            ("10m", 600_000),
            ("2h", 7_200_000),
            ("1h30m", 5_400_000),
            ("1w", 604_800_000),
            ("36525d", 3_155_760_000_000),
            ("52596000m", 3_155_760_000_000),
            ("3155760000000ms", 3_155_760_000_000),
        ] {
            assert_eq!(
                parse_duration(text),
                Ok(Duration::from_millis(ms)),
                "{text}"
            );
        }
        for text in [
            "",
            "s",
            "-1",
            "-1s",
            "1s ago",
            "1.5",
            "1us",
            "1mo",
            "1y",
            "5x",
            "18446744073709551615d",
        ] {
            assert_eq!(parse_duration(text), Err(DurationError::Invalid), "{text}");
        }
    }

    #[test]
    fn an_option_accepts_its_limits_and_names_them_otherwise() {
        let parse = seconds_in(1..=3_600_u16);
        assert_eq!(["1", "5m", "1h"].map(&parse), [Ok(1), Ok(300), Ok(3_600)]);
        assert_eq!(parse("1500ms"), Err(DurationError::Fractional));
        for text in ["0", "3601", "18446744073709551615"] {
            let error = parse(text).expect_err(text).to_string();
            assert_eq!(error, "expected a duration from 1s to 1h");
        }
    }
}
