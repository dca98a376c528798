//! What the other sides of channels have been shown, written down outside of the data directory.
//!
//! A channel's state is a number that only grows. Whoever publishes a state after he agreed to a later one loses all that
//! the channel holds, so a node must never run with an older copy of its files. The node's library cannot see that: a
//! restored copy is whole in itself. This file can, because it lies beside the directory and a restored copy does not
//! bring it back.
//!
//! One line a state: `CHANNEL NUMBER`, written and synced before the message leaves that shows it. What the file does
//! not cover: copies that bring it back as well, such as an image of the whole disk. Then the other side tells when it
//! connects, and the process ends ([`crate::panic`]).

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use synod_service::atomic_file::{AtomicFile, Mode};

/// What the file begins with; a new layout gets a new number.
const HEADER: &str = "synod-lightning-shown 1";
/// The line that says that another node proved the store to be old.
const PROVEN_OLD: &str = "old";
/// The lines after which the file is written anew with one line for each channel.
const MAX_LINES: usize = 100_000;

/// The last state of each channel, by the channel's name in the store.
pub(crate) type States = BTreeMap<String, u64>;

/// Why a data directory must not be used, as one sentence.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub(crate) enum OldState {
    /// The other side has been shown a later state.
    #[error(
        "the data directory is an old copy: the other side of channel {channel} was shown state {shown}, and the \
         directory ends with {held}. Broadcasting it would lose all funds in the channel. Restore the newest directory"
    )]
    Older {
        channel: String,
        shown: u64,
        held: u64,
    },
    /// The directory does not know a channel that was opened.
    #[error(
        "the data directory is an old copy: it is from before channel {0} was opened. Restore the newest directory"
    )]
    Missing(String),
    /// Another node proved it when this one ran last.
    #[error(
        "the data directory is an old copy: another node proved that it was shown a later state of a channel. Put the \
         newest directory back, and start once with --trust-state"
    )]
    Proven,
    /// There are channels, and nothing says that their states are the last.
    #[error(
        "the data directory has channels, and {0} is missing, which says what their other sides were shown. If the \
         directory was moved here and no newer one exists, start once with --trust-state"
    )]
    Unwitnessed(PathBuf),
}

/// The file, and what it says.
#[derive(Debug)]
pub(crate) struct Witness {
    path: PathBuf,
    inner: Mutex<Inner>,
}

#[derive(Debug)]
struct Inner {
    file: File,
    lines: usize,
    shown: States,
}

impl Witness {
    /// Opens the file and compares it with the states that the store holds.
    ///
    /// A store that is further by what was written just before a crash is the newest one, so the file follows it.
    /// `trusts_store` allows that there is no file yet, or that it says that the store before was old.
    ///
    /// # Errors
    /// The store is older than what was shown, within an [`io::Error`]; or the file cannot be read or written.
    pub(crate) fn open(path: &Path, held: &States, trusts_store: bool) -> io::Result<Self> {
        let written = read(path)?;
        let doubt = match &written {
            Some((_, true)) => Some(OldState::Proven),
            None if !held.is_empty() => Some(OldState::Unwitnessed(path.to_owned())),
            _ => None,
        };
        if let Some(doubt) = doubt.filter(|_| !trusts_store) {
            return Err(io::Error::other(doubt));
        }
        let (shown, _) = written.unwrap_or_default();
        check(&shown, held).map_err(io::Error::other)?;
        Ok(Self {
            path: path.to_owned(),
            inner: Mutex::new(Inner::write(path, held.clone())?),
        })
    }

    /// Says whether a state or a later one is written down.
    pub(crate) fn has(&self, channel: &str, number: u64) -> bool {
        let inner = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
        inner.shown.get(channel).is_some_and(|it| *it >= number)
    }

    /// Writes down that a state is about to be shown; returns when that is on the disk.
    ///
    /// # Errors
    /// The file cannot be written. The state must not be shown then.
    pub(crate) fn record(&self, channel: &str, number: u64) -> io::Result<()> {
        let mut inner = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
        if inner.shown.get(channel).is_some_and(|it| *it >= number) {
            return Ok(());
        }
        inner.file.write_all(line(channel, number).as_bytes())?;
        inner.file.sync_data()?;
        inner.shown.insert(channel.to_owned(), number);
        inner.lines += 1;
        if inner.lines > MAX_LINES {
            *inner = Inner::write(&self.path, std::mem::take(&mut inner.shown))?;
        }
        Ok(())
    }
}

impl Inner {
    /// Replaces the file by one with a line for each channel.
    fn write(path: &Path, shown: States) -> io::Result<Self> {
        let mut file = AtomicFile::create(path, ".new", Mode::Private)?;
        let lines = shown.iter().map(|(channel, number)| line(channel, *number));
        let text: String = std::iter::once(format!("{HEADER}\n"))
            .chain(lines)
            .collect();
        file.write_all(text.as_bytes())?;
        let file = file.commit()?;
        Ok(Self {
            file,
            lines: shown.len(),
            shown,
        })
    }
}

/// Writes down that another node proved the store to be old, so that it is not used again.
///
/// # Errors
/// The file cannot be written.
pub(crate) fn mark_old(path: &Path) -> io::Result<()> {
    let mut file = OpenOptions::new().append(true).open(path)?;
    file.write_all(format!("{PROVEN_OLD}\n").as_bytes())?;
    file.sync_data()
}

fn line(channel: &str, number: u64) -> String {
    format!("{channel} {number}\n")
}

/// Reads what was shown, and whether the store was proven to be old; none where there is no file.
fn read(path: &Path) -> io::Result<Option<(States, bool)>> {
    let text = match synod_input::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        // A crash may leave NUL at the end.
        bytes => synod_input::decode_verbatim(&bytes?)?,
    };
    let damaged = || {
        let reason = format!(
            "{} is damaged or was written by a newer version",
            path.display()
        );
        io::Error::new(io::ErrorKind::InvalidData, reason)
    };
    // A last line without its end was cut off by a crash; what it says was not shown.
    let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
    let mut lines = whole.lines();
    if lines.next() != Some(HEADER) {
        return Err(damaged());
    }
    let (mut shown, mut is_old) = (States::new(), false);
    for line in lines {
        if line == PROVEN_OLD {
            is_old = true;
            continue;
        }
        let (channel, number) = line.split_once(' ').ok_or_else(damaged)?;
        let number = number.parse().map_err(|_| damaged())?;
        let last = shown.entry(channel.to_owned()).or_insert(number);
        *last = number.max(*last);
    }
    Ok(Some((shown, is_old)))
}

/// Checks that a store holds everything that was shown.
fn check(shown: &States, held: &States) -> Result<(), OldState> {
    for (channel, &shown) in shown {
        match held.get(channel) {
            None => return Err(OldState::Missing(channel.clone())),
            Some(&held) if held < shown => {
                let channel = channel.clone();
                return Err(OldState::Older {
                    channel,
                    shown,
                    held,
                });
            }
            Some(_) => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn states(of: &[(&str, u64)]) -> States {
        of.iter()
            .map(|(name, at)| ((*name).to_owned(), *at))
            .collect()
    }

    fn place() -> (tempfile::TempDir, PathBuf) {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("node.shown");
        (folder, path)
    }

    fn reason(opened: io::Result<Witness>) -> OldState {
        let error = opened.expect_err("refused").into_inner().expect("a reason");
        *error.downcast().expect("an old state")
    }

    #[test]
    fn a_store_at_the_last_shown_state_is_accepted_and_one_before_it_is_not() {
        let (_folder, path) = place();
        let witness = Witness::open(&path, &states(&[]), false).expect("new");
        witness.record("a", 7).expect("written");
        witness.record("b", 2).expect("written");
        drop(witness);
        let older = OldState::Older {
            channel: "a".to_owned(),
            shown: 7,
            held: 6,
        };
        let opened = Witness::open(&path, &states(&[("a", 6), ("b", 2)]), true);
        assert_eq!(reason(opened), older);
        let opened = Witness::open(&path, &states(&[("a", 7)]), false);
        assert_eq!(reason(opened), OldState::Missing("b".to_owned()));
        Witness::open(&path, &states(&[("a", 7), ("b", 2)]), false).expect("the last states");
    }

    #[test]
    fn a_store_that_was_written_just_before_a_crash_is_followed() {
        let (_folder, path) = place();
        let witness = Witness::open(&path, &states(&[]), false).expect("new");
        witness.record("a", 7).expect("written");
        drop(Witness::open(&path, &states(&[("a", 8)]), false).expect("newer"));
        let opened = Witness::open(&path, &states(&[("a", 7)]), false);
        assert!(matches!(reason(opened), OldState::Older { shown: 8, .. }));
    }

    #[test]
    fn channels_without_the_file_need_trust() {
        let (_folder, path) = place();
        let held = states(&[("a", 3)]);
        let refused = reason(Witness::open(&path, &held, false));
        assert_eq!(refused, OldState::Unwitnessed(path.clone()));
        drop(Witness::open(&path, &held, true).expect("trusted"));
        Witness::open(&path, &held, false).expect("known from then on");
    }

    #[test]
    fn a_store_that_was_proven_old_needs_trust() {
        let (_folder, path) = place();
        let held = states(&[("a", 3)]);
        drop(Witness::open(&path, &held, true).expect("trusted"));
        mark_old(&path).expect("written");
        assert_eq!(reason(Witness::open(&path, &held, false)), OldState::Proven);
        drop(Witness::open(&path, &held, true).expect("another copy, the user says"));
        Witness::open(&path, &held, false).expect("trusted from then on");
    }

    #[test]
    fn a_line_that_a_crash_cut_off_does_not_count() {
        let (_folder, path) = place();
        fs::write(&path, format!("{HEADER}\na 5\na 61")).expect("written");
        Witness::open(&path, &states(&[("a", 5)]), false).expect("the last whole line");
        fs::write(&path, "something else\n").expect("written");
        assert!(Witness::open(&path, &states(&[("a", 5)]), true).is_err());
    }
}
