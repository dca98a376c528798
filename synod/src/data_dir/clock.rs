//! The setting of a network's clock, which persists across restarts.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, Result, anyhow};
use synod_api::node::DevClock;
use synod_node::clock;
use synod_wallet_service::NetworkClock;

use super::layout::CLOCK_FILE;
use super::secrets::write_private;

/// Returns the setting of this process's clock, which the network's wallets follow.
pub(crate) fn setting() -> NetworkClock {
    let seconds = |it: u64| u32::try_from(it).unwrap_or(u32::MAX);
    NetworkClock {
        frozen_at: clock::is_fixed().then(|| seconds(clock::now())),
        ahead_s: seconds(clock::ahead_s()),
        jumped_s: seconds(clock::jumped_s()),
    }
}

/// Reads this process's clock, as the nodes report it.
pub(crate) fn reading() -> DevClock {
    DevClock {
        unix: u32::try_from(clock::now()).unwrap_or(u32::MAX),
        is_fixed: clock::is_fixed(),
    }
}

/// Saves a reading of the clock, with its jumps so far.
///
/// # Errors
/// The file cannot be written.
pub(crate) fn save_clock(data: &Path, clock: DevClock) -> Result<()> {
    // A file of the user is not replaced.
    read_clock(data)?;
    let path = data.join(CLOCK_FILE);
    let saved = NetworkClock {
        frozen_at: clock.is_fixed.then_some(clock.unix),
        ahead_s: clock.unix.saturating_sub(machine_time()?),
        ..setting()
    };
    if saved != NetworkClock::default() {
        return write_private(&path, &saved.to_string());
    }
    match fs::remove_file(&path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error).context("the clock"),
        _ => Ok(()),
    }
}

/// Freezes the clock of a network with validators if its blocks are made on request, so that no slot passes between
/// them, and lets it run otherwise.
///
/// # Errors
/// The file cannot be written.
pub(crate) fn pace_slots(data: &Path, is_fixed: bool) -> Result<()> {
    if clock::is_fixed() == is_fixed {
        return Ok(());
    }
    let unix = u32::try_from(clock::now())?;
    save_clock(data, DevClock { unix, is_fixed })?;
    restore_clock(data)
}

/// Saves the jumps, including those made on a node's own routes. The wallets' periods would otherwise be longer by them.
///
/// # Errors
/// The file cannot be read or written.
pub(crate) fn save_jumps(data: &Path) -> Result<()> {
    let (saved, jumped_s) = (read_clock(data)?.unwrap_or_default(), setting().jumped_s);
    if saved.jumped_s >= jumped_s {
        return Ok(());
    }
    let text = NetworkClock { jumped_s, ..saved }.to_string();
    write_private(&data.join(CLOCK_FILE), &text)
}

/// Sets the clock of this process to the network's saved time, or lets it run.
///
/// # Errors
/// The file cannot be read.
pub(crate) fn restore_clock(data: &Path) -> Result<()> {
    let saved = read_clock(data)?.unwrap_or_default();
    clock::set(saved.frozen_at);
    if saved.ahead_s > 0 {
        clock::forward_to(clock::now() + u64::from(saved.ahead_s));
    }
    clock::restore_jumps(saved.jumped_s.into());
    Ok(())
}

/// Reads the saved setting, if there is one.
///
/// # Errors
/// The file cannot be read, or holds something else, as one of the user would.
pub(crate) fn read_clock(data: &Path) -> Result<Option<NetworkClock>> {
    let path = data.join(CLOCK_FILE);
    let text = match synod_input::read_text(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text.with_context(|| path.display().to_string())?,
    };
    text.parse()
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
