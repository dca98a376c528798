//! Parsing and formatting of timestamps: in UTC, to the second.

use std::fmt;
use std::str::FromStr;

use synod_service::{iso_time, parse_period};

/// A timestamp that fits in a block header, in Unix seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct UnixTime(pub(crate) u32);

/// The text is not a timestamp, or is out of range for a block header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct UnixTimeError;

impl fmt::Display for UnixTimeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expected a time such as 2027-01-31, 2027-01-31T12:00:00Z or Unix seconds, up to the year 2106")
    }
}

impl std::error::Error for UnixTimeError {}

impl FromStr for UnixTime {
    type Err = UnixTimeError;

    fn from_str(text: &str) -> Result<Self, UnixTimeError> {
        let text = text.trim();
        let seconds = if text.bytes().all(|byte| byte.is_ascii_digit()) {
            text.parse().ok()
        } else {
            parse_period(text).map(|period| period.start)
        };
        let seconds = seconds.and_then(|it| u32::try_from(it).ok());
        seconds.filter(|it| *it > 0).map(Self).ok_or(UnixTimeError)
    }
}

impl fmt::Display for UnixTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&iso_time(self.0.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_read_and_write_as_dates_and_unix_seconds() {
        for (text, unix) in [
            ("1970-01-01T00:00:01Z", 1),
            ("2000-02-29T23:59:59Z", 951_868_799),
            ("2026-01-01T00:00:00Z", 1_767_225_600),
            ("2100-03-01T00:00:00Z", 4_107_542_400),
            ("2106-02-07T06:28:15Z", u32::MAX),
        ] {
            assert_eq!(text.parse(), Ok(UnixTime(unix)), "{text}");
            assert_eq!(unix.to_string().parse(), Ok(UnixTime(unix)), "{text}");
            assert_eq!(UnixTime(unix).to_string(), text);
        }
        for text in [
            "2026-01-01",
            "2026-1-1",
            "2026-01-01T00:00:00",
            "2026-01-01T00:00Z",
            "2026-01-01T00:00:00.5Z",
        ] {
            assert_eq!(text.parse(), Ok(UnixTime(1_767_225_600)), "{text}");
        }
        assert_eq!("2026".parse(), Ok(UnixTime(2026)));
        for bad in [
            "",
            "0",
            "-1",
            "1969-12-31",
            "2026-02-29",
            "2026-13-01",
            "2026-01-01T24:00:00Z",
            "2106-02-07T06:28:16Z",
            "4294967296",
            "tomorrow",
        ] {
            assert!(bad.parse::<UnixTime>().is_err(), "{bad}");
        }
    }
}
