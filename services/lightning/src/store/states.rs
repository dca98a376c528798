//! The numbers of channels' states in what the library stores.

use std::fmt::Display;

use lightning::chain::transaction::OutPoint as Funding;
use lightning::io::{Error, ErrorKind};
use lightning::util::persist::{
    ARCHIVED_CHANNEL_MONITOR_PERSISTENCE_PRIMARY_NAMESPACE as ARCHIVED,
    CHANNEL_MONITOR_PERSISTENCE_PRIMARY_NAMESPACE as CHANNELS,
    CHANNEL_MONITOR_UPDATE_PERSISTENCE_PRIMARY_NAMESPACE as UPDATES,
    MONITOR_UPDATING_PERSISTER_PREPEND_SENTINEL as MARK,
};

use super::database::{Database, Key};
use crate::witness::States;

/// The bytes of a stored channel before the number of its state: two of the layout's version.
const VERSION_BYTES: usize = 2;

/// Reads the last state of each channel, closed ones as well.
pub(super) fn states(database: &Database) -> Result<States, Error> {
    let mut states = States::new();
    for namespace in [ARCHIVED, CHANNELS] {
        for channel in database.list(namespace, "")? {
            let stored = database.read((namespace, "", &channel))?;
            let mut last = state_number(&stored)?;
            for update in database.list(UPDATES, &channel)? {
                last = last.max(update_number(&update)?);
            }
            states.insert(channel, last);
        }
    }
    Ok(states)
}

/// Reads the output that a channel is stored under, `TXID_VOUT`.
pub(super) fn funding(name: &str) -> Option<Funding> {
    let (txid, index) = name.split_once('_')?;
    let (txid, index) = (txid.parse().ok()?, index.parse().ok()?);
    Some(Funding { txid, index })
}

/// Reads the channel and the number of the state in what is written; none where it is something else.
pub(super) fn state_in<'a>(
    (namespace, within, key): Key<'a>,
    value: &[u8],
) -> Result<Option<(&'a str, u64)>, Error> {
    Ok(match namespace {
        CHANNELS => Some((key, state_number(value)?)),
        UPDATES => Some((within, update_number(key)?)),
        _ => None,
    })
}

/// Reads the number of a stored channel's state, which comes first in it.
fn state_number(stored: &[u8]) -> Result<u64, Error> {
    let bare = stored.strip_prefix(MARK).unwrap_or(stored);
    let number = bare.get(VERSION_BYTES..).and_then(<[u8]>::first_chunk);
    let number = number.ok_or_else(|| unreadable("it is too short"))?;
    Ok(u64::from_be_bytes(*number))
}

fn update_number(key: &str) -> Result<u64, Error> {
    key.parse().map_err(unreadable)
}

fn unreadable(reason: impl Display) -> Error {
    let reason = format!("the state of a channel cannot be read: {reason}");
    Error::new(ErrorKind::InvalidData, reason)
}
