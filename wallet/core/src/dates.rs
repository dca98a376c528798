//! Formatting and parsing of UTC timestamps in ISO 8601.

use std::ops::RangeInclusive;

use synod_time::{iso_time, parse_period};

/// Formats Unix seconds as `2026-12-21T20:32:46Z`; times after the year 9999 are shown as its end.
pub fn utc(unix: u64) -> String {
    iso_time(unix.try_into().unwrap_or(i64::MAX))
}

/// Returns the first and last Unix second of a date that [`parse_period`] reads; earlier times than 1970 become 0.
pub fn parse_utc(text: &str) -> Option<RangeInclusive<u64>> {
    let text = text.trim();
    // In a wallet, `20:32Z` is a whole minute, like `20:32`.
    let without_zone = text.strip_suffix(['Z', 'z']).and_then(parse_period);
    let period = without_zone.or_else(|| parse_period(text))?;
    // A number such as 1500 is more likely meant as a height than as a year.
    if period.start < 0 && text.parse::<u32>().is_ok() {
        return None;
    }
    let unix = |time| u64::try_from(time).unwrap_or(0);
    Some(unix(period.start)..=unix(period.end - 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: u64 = 86_400;

    #[test]
    fn known_times_are_written_in_utc() {
        for (unix, text) in [
            (0, "1970-01-01T00:00:00Z"),
            (951_782_400, "2000-02-29T00:00:00Z"),
            (1_231_006_505, "2009-01-03T18:15:05Z"),
            (1_798_761_599, "2026-12-31T23:59:59Z"),
            (4_107_542_400, "2100-03-01T00:00:00Z"),
        ] {
            assert_eq!(utc(unix), text);
            assert_eq!(parse_utc(text), Some(unix..=unix), "{text}");
        }
    }

    #[test]
    fn a_time_beyond_the_calendar_is_its_end() {
        assert_eq!(utc(u64::MAX), "9999-12-31T23:59:59Z");
    }

    #[test]
    fn every_day_is_read_as_it_is_written() {
        for day in (0..60_000).step_by(7) {
            let text = utc(day * DAY);
            let date = text.split('T').next().expect("a date");
            assert_eq!(parse_utc(date), Some(day * DAY..=day * DAY + DAY - 1));
        }
    }

    #[test]
    fn a_part_of_a_date_means_all_of_it() {
        let year = parse_utc("2024").expect("a year");
        assert_eq!(
            (utc(*year.start()), utc(*year.end())),
            (
                "2024-01-01T00:00:00Z".to_owned(),
                "2024-12-31T23:59:59Z".to_owned()
            )
        );
        let month = parse_utc(" 2024-02 ").expect("a month");
        assert_eq!(utc(*month.end()), "2024-02-29T23:59:59Z");
        let minute = parse_utc("2024-02-29 12:30").expect("a minute");
        assert_eq!(utc(*minute.end()), "2024-02-29T12:30:59Z");
        assert_eq!(parse_utc("2024-02-29T12:30Z"), Some(minute));
        assert_eq!(
            parse_utc("2024-2-1"),
            Some(*month.start()..=month.start() + DAY - 1)
        );
        assert_eq!(
            parse_utc("2016-12-31T23:59:60"),
            Some(1_483_228_799..=1_483_228_799)
        );
        for bad in [
            "",
            "24-02-01",
            "2024-13",
            "2023-02-29",
            "2024-00-01",
            "1969",
            "01/02/2024",
            "2024-02 12:30",
            "2024-02-01 24:00",
            "2024-02-01T12",
        ] {
            assert_eq!(parse_utc(bad), None, "{bad}");
        }
    }
}
