//! The grammar of dates and times, for every option and parameter that takes one.

use std::ops::Range;

use jiff::Timestamp;
use jiff::civil::DateTime;

const DAY_S: i64 = 86_400;
const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);

/// Returns the Unix seconds that a date covers.
///
/// `2026`, `2026-12`, `2026-12-21`, `2026-12-21T20:32` and `2026-12-21T20:32:46` are a whole year, month, day, minute and
/// second in UTC. A time with `Z` or an offset is one second. A space may replace `T`, and a fraction of a second is dropped.
///
/// Four digits are a year, so a caller that also takes heights or Unix seconds must look for a number first.
pub fn parse_period(text: &str) -> Option<Range<i64>> {
    let text = text.trim().to_ascii_uppercase().replace(' ', "T");
    if let Ok(time) = text.parse::<Timestamp>() {
        return Some(time.as_second()..time.as_second() + 1);
    }
    let text = text.strip_suffix('Z').unwrap_or(&text);
    // `%Y` would read 31-01-26 as a day of the year 31.
    if text.bytes().take_while(u8::is_ascii_digit).count() != 4 {
        return None;
    }
    let separators = text.matches(['-', 'T', ':']).count();
    let omitted = "-01-01T00:00:00".get(3 * separators..)?;
    let first = DateTime::strptime("%Y-%m-%dT%H:%M:%S%.f", format!("{text}{omitted}")).ok()?;
    let length_s = match separators {
        0 => i64::from(first.days_in_year()) * DAY_S,
        1 => i64::from(first.days_in_month()) * DAY_S,
        2 => DAY_S,
        4 => 60,
        5 => 1,
        _ => return None,
    };
    let start = first.duration_since(EPOCH).as_secs();
    Some(start..start + length_s)
}

#[cfg(test)]
mod tests {
    use jiff::tz::Offset;
    use proptest::prelude::*;

    use super::*;

    /// 2024-01-01T00:00:00Z, the start of a leap year.
    const NEW_YEAR: i64 = 1_704_067_200;

    #[test]
    fn a_date_covers_its_smallest_unit() {
        for (text, length_s) in [
            ("2024", 366 * DAY_S),
            (" 2024-01 ", 31 * DAY_S),
            ("2024-1-1", DAY_S),
            ("2024-01-01z", DAY_S),
            ("2024-01-01 00:00", 60),
            ("2024-01-01T00:00Z", 1),
            ("2024-01-01t00:00:00", 1),
            ("2024-01-01T00:00:00.000Z", 1),
            ("2024-01-01 00:00:00.999999", 1),
            ("2023-12-31T19:00:00-05:00", 1),
            ("20240101T000000Z", 1),
        ] {
            assert_eq!(
                parse_period(text),
                Some(NEW_YEAR..NEW_YEAR + length_s),
                "{text}"
            );
        }
    }

    #[test]
    fn ambiguous_and_impossible_dates_are_refused() {
        for text in [
            "",
            "144",
            "20240101",
            "1704067200",
            "31-01-26",
            "2023-02-29",
            "2024.5",
            "2024-01-01T00:00:00 02:00",
        ] {
            assert_eq!(parse_period(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn a_time_is_read_back_with_any_offset_and_fraction(unix in 0..1_i64 << 37, nanos in 0..1_000_000_000, minutes in -840..=840) {
            let time = Timestamp::new(unix, nanos)?;
            let shifted = time.display_with_offset(Offset::from_seconds(60 * minutes)?);
            for text in [time.to_string(), shifted.to_string(), Offset::UTC.to_datetime(time).to_string()] {
                prop_assert_eq!(parse_period(&text), Some(unix..unix + 1));
            }
        }

        #[test]
        fn a_shortened_time_covers_exactly_the_times_that_begin_with_it(unix in 0..1_i64 << 37) {
            let write = |unix| Timestamp::from_second(unix).expect("in range").to_string();
            for length in [4, 7, 10, 16, 19] {
                let prefix = &write(unix)[..length];
                let Range { start, end } = parse_period(prefix).expect("a period");
                let edges = [start - 1, start, end - 1, end].map(|it| write(it).starts_with(prefix));
                prop_assert_eq!(edges, [false, true, true, false]);
            }
        }

        #[test]
        fn any_text_is_refused_or_covers_at_most_a_year(text in r"\PC*|[0-9]{4}([-T:.+ Zé][0-9]{0,2}){0,8}") {
            prop_assert!(parse_period(&text).is_none_or(|it| (1..=366 * DAY_S).contains(&(it.end - it.start))));
        }
    }
}
