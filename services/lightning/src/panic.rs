//! Ends the process when `ldk-node` panics.
//!
//! It panics when a file cannot be written, and when another node proves that it was shown a later state of a channel
//! than this one has. Other tasks would go on with half of it, so the whole process ends.

use std::panic::{self, PanicHookInfo};
use std::path::PathBuf;

use synod_service::errln;

use crate::witness::{self, OldState};

/// The exit code of a process whose channel states are older than what was shown.
pub(crate) const OLD_STATE: u8 = 4;
/// How the library's message begins when another node proved that this one has an old state.
const FALLEN_BEHIND: &str = "We have fallen behind";

/// Ends the process on every panic, with the reason on standard error; writes down in the file of what was shown when the
/// directory was proven to be old.
pub(crate) fn end_process_on_panic(witness: PathBuf) {
    let show = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        if has_fallen_behind(info) {
            errln!("error: {}", OldState::Proven);
            if let Err(error) = witness::mark_old(&witness) {
                errln!("error: {} cannot be written: {error}", witness.display());
            }
            std::process::exit(OLD_STATE.into());
        }
        show(info);
        std::process::abort();
    }));
}

fn has_fallen_behind(info: &PanicHookInfo<'_>) -> bool {
    let text = info.payload_as_str();
    text.is_some_and(|it| it.starts_with(FALLEN_BEHIND))
}
