//! The setting of a network's clock, which persists across restarts.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, Result, anyhow};
use synod_api::node::DevClock;
use synod_node::clock;

use super::secrets::write_private;
use crate::control::time::check_time;

/// The file with the time in Unix seconds while the clock is frozen, or with [`AHEAD`] and seconds.
pub(super) const CLOCK_FILE: &str = "clock";
/// What precedes the seconds by which a running clock is ahead of the machine's.
const AHEAD: &str = "ahead ";

/// Saves a reading of the clock.
///
/// # Errors
/// The file cannot be written.
pub(crate) fn save_clock(data: &Path, clock: DevClock) -> Result<()> {
    // A file of the user is not replaced.
    read_clock(data)?;
    let path = data.join(CLOCK_FILE);
    match clock.unix.saturating_sub(machine_time()?) {
        _ if clock.is_fixed => write_private(&path, &clock.unix.to_string()),
        0 => match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error).context("the clock"),
            _ => Ok(()),
        },
        ahead_s => write_private(&path, &format!("{AHEAD}{ahead_s}")),
    }
}

/// Freezes the clock of a network with validators if its blocks are made on request, so that no slot passes between
/// them, and lets it run otherwise.
///
/// # Errors
/// The file cannot be written.
pub(super) fn pace_slots(data: &Path, is_fixed: bool) -> Result<()> {
    if clock::is_fixed() == is_fixed {
        return Ok(());
    }
    let unix = u32::try_from(clock::now())?;
    save_clock(data, DevClock { unix, is_fixed })?;
    restore_clock(data)
}

/// Stops the clock at the time of `--time`, for chains with this median time.
///
/// # Errors
/// No block could follow at that time, or the file cannot be written.
pub(super) fn fix_clock(data: &Path, unix: u32, median_time: u32) -> Result<()> {
    check_time(unix, median_time).map_err(|failure| anyhow!("--time: {failure}"))?;
    let is_fixed = true;
    save_clock(data, DevClock { unix, is_fixed })?;
    restore_clock(data)
}

/// Sets the clock of this process to the network's saved time, or lets it run.
///
/// # Errors
/// The file cannot be read.
pub(super) fn restore_clock(data: &Path) -> Result<()> {
    match read_clock(data)? {
        None => clock::set(None),
        Some(SavedClock::Fixed(unix)) => clock::set(Some(unix)),
        Some(SavedClock::Ahead(seconds)) => {
            clock::set(None);
            clock::forward_to(clock::now() + u64::from(seconds));
        }
    }
    Ok(())
}

/// The contents of [`CLOCK_FILE`].
pub(super) enum SavedClock {
    Fixed(u32),
    Ahead(u32),
}

/// Reads the saved setting, if there is one.
///
/// # Errors
/// The file cannot be read, or holds something else, as one of the user would.
pub(super) fn read_clock(data: &Path) -> Result<Option<SavedClock>> {
    let path = data.join(CLOCK_FILE);
    let text = match fs::read_to_string(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text.with_context(|| path.display().to_string())?,
    };
    let saved = match text.strip_prefix(AHEAD) {
        Some(seconds) => seconds.trim().parse().map(SavedClock::Ahead),
        None => text.trim().parse().map(SavedClock::Fixed),
    };
    saved
        .map(Some)
        .map_err(|_| anyhow!("{} does not hold a time in Unix seconds", path.display()))
}

/// Returns the time of this machine in Unix seconds.
///
/// # Errors
/// It is before 1970 or after 2106.
pub(crate) fn machine_time() -> Result<u32> {
    let seconds = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
    Ok(u32::try_from(seconds)?)
}
