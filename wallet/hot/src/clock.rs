//! The only source of wall-clock time in the wallet and its service. Clippy forbids the others.

use std::{
    fmt,
    num::ParseIntError,
    path::{Path, PathBuf},
    str::FromStr,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

/// What precedes the seconds by which a running clock is ahead of the machine's.
const AHEAD: &str = "ahead ";
/// What precedes the sum of the forward jumps.
const JUMPED: &str = "\njumped ";

/// The clock of a wallet.
#[derive(Debug, Clone)]
pub struct Clock(Source);

#[derive(Debug, Clone)]
enum Source {
    Machine,
    OffsetFile(Arc<Path>),
    Network(fn() -> NetworkClock),
    NetworkFile(Arc<Path>),
}

/// One reading of a [`Clock`], in Unix seconds. The three times differ only in the wallets of `synod up`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Times {
    /// For times that are shown. It can stand still and go back, so nothing is ordered by it.
    pub network: u64,
    /// For daily limits, reservations, holds and the age of a batch: the machine's time plus the network's forward jumps.
    pub business: u64,
    /// For timeouts, retries, retention, and the order of unconfirmed transactions.
    pub machine: u64,
}

/// How the clock of a network of `synod up` differs from the machine's. Its text is the file `clock`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NetworkClock {
    /// The time at which it is frozen, in Unix seconds.
    pub frozen_at: Option<u32>,
    /// How far it is ahead while it runs.
    pub ahead_s: u32,
    /// The sum of its forward jumps.
    pub jumped_s: u32,
}

impl Clock {
    /// Returns the machine's clock.
    pub fn system() -> Self {
        Self(Source::Machine)
    }

    /// Returns a clock that a test moves, also from another process: each reading adds the seconds in a file to the machine's
    /// time. They may be negative, and are 0 while the file has no number.
    pub fn with_offset_file(path: PathBuf) -> Self {
        Self(Source::OffsetFile(path.into()))
    }

    /// Returns the clock of the network that runs in this process.
    pub fn of_network(read: fn() -> NetworkClock) -> Self {
        Self(Source::Network(read))
    }

    /// Returns the clock of the network that saves its [`NetworkClock`] in a file.
    pub fn of_network_file(path: PathBuf) -> Self {
        Self(Source::NetworkFile(path.into()))
    }

    /// Reads the clock.
    pub fn now(&self) -> Times {
        let network = match &self.0 {
            Source::Network(read) => read(),
            Source::NetworkFile(path) => parse_file(path),
            Source::Machine | Source::OffsetFile(_) => NetworkClock::default(),
        };
        network.times(self.since_epoch().as_secs())
    }

    /// Returns whether this is the clock of a network.
    pub(crate) fn is_network(&self) -> bool {
        matches!(self.0, Source::Network(_) | Source::NetworkFile(_))
    }

    /// Returns the machine's time.
    #[expect(
        clippy::disallowed_methods,
        reason = "this is the clock that is passed in"
    )]
    pub(crate) fn since_epoch(&self) -> Duration {
        let time = UNIX_EPOCH.elapsed().unwrap_or_default();
        let offset_s = match &self.0 {
            Source::OffsetFile(path) => parse_file(path),
            _ => 0,
        };
        let seconds = time.as_secs().saturating_add_signed(offset_s);
        Duration::new(seconds, time.subsec_nanos())
    }
}

fn parse_file<T: FromStr + Default>(path: &Path) -> T {
    let text = synod_input::read_text(path).unwrap_or_default();
    text.trim().parse().unwrap_or_default()
}

impl Times {
    /// Returns whether the network's time is not the machine's.
    pub(crate) fn is_moved(self) -> bool {
        self.network != self.machine
    }

    /// Returns the network's time that is as far from now as a business time.
    pub(crate) fn to_network(self, business: u64) -> u64 {
        (business + self.network).saturating_sub(self.business)
    }

    /// Returns the business time that is as far from now as a time of the network.
    pub(crate) fn to_business(self, network: u64) -> u64 {
        (network + self.business).saturating_sub(self.network)
    }
}

impl NetworkClock {
    fn times(self, machine: u64) -> Times {
        Times {
            network: self
                .frozen_at
                .map_or(machine + u64::from(self.ahead_s), u64::from),
            business: machine + u64::from(self.jumped_s),
            machine,
        }
    }
}

impl fmt::Display for NetworkClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.frozen_at {
            Some(unix) => write!(f, "{unix}")?,
            None => write!(f, "{AHEAD}{}", self.ahead_s)?,
        }
        match self.jumped_s {
            0 => Ok(()),
            seconds => write!(f, "{JUMPED}{seconds}"),
        }
    }
}

impl FromStr for NetworkClock {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        let (setting, jumped) = text.split_once(JUMPED).unwrap_or((text, "0"));
        let (frozen_at, ahead_s) = match setting.strip_prefix(AHEAD) {
            Some(seconds) => (None, seconds.trim().parse()?),
            None => (Some(setting.trim().parse()?), 0),
        };
        Ok(Self {
            frozen_at,
            ahead_s,
            jumped_s: jumped.trim().parse()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::NetworkClock;

    #[test]
    fn a_saved_clock_gives_the_network_and_business_times() {
        const MACHINE: u64 = 1000;
        for (text, network, business) in [
            ("500", 500, 1000),
            ("ahead 20", 1020, 1000),
            ("500\njumped 70", 500, 1070),
            ("ahead 0\njumped 70", 1000, 1070),
        ] {
            let clock: NetworkClock = text.parse().unwrap();
            assert_eq!(clock.to_string(), text);
            let now = clock.times(MACHINE);
            assert_eq!((now.network, now.business), (network, business), "{text}");
            assert_eq!(now.to_network(business + 5), network + 5, "{text}");
            assert_eq!(now.to_business(network - 5), business - 5, "{text}");
        }
        for text in ["", "edited", "ahead", "-1", "500\njumped x"] {
            assert!(text.parse::<NetworkClock>().is_err(), "{text}");
        }
    }

    /// Clippy does not read SQL.
    #[test]
    fn no_statement_reads_the_clock_of_sqlite() {
        let mut paths = vec![std::path::PathBuf::from("src/store"), "src/store.rs".into()];
        while let Some(path) = paths.pop() {
            if path.is_dir() {
                paths.extend(path.read_dir().unwrap().map(|it| it.unwrap().path()));
                continue;
            }
            let source = std::fs::read_to_string(&path).unwrap();
            for reading in ["unixepoch()", "'now'", "'subsec'", "CURRENT_"] {
                assert!(!source.contains(reading), "{}: {reading}", path.display());
            }
        }
    }
}
