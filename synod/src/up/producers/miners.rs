//! The number of miners, their directories and their speed.

use std::path::Path;

use anyhow::Result;

use crate::data_dir::layout::{OTHER_MINERS, count_folders};
use crate::up::options::args::UpArgs;

/// The percentage of a core that each miner thread uses: the target adjusts to it,
/// and an idle network costs next to nothing.
const CPU_SHARE: u8 = 1;
/// The default number of miner threads.
pub(in crate::up) const THREADS: u16 = 1;

/// Returns the percentage of a core that each thread uses.
pub(in crate::up) fn cpu_share(is_full_speed: bool) -> u8 {
    if is_full_speed { 100 } else { CPU_SHARE }
}

/// Returns the number of miners, which defaults to that of the previous run.
///
/// # Errors
/// The data directory cannot be read.
pub(in crate::up) fn count(args: &UpArgs, data: &Path) -> Result<u16> {
    match args.miners {
        Some(miners) => Ok(miners),
        None => Ok(1 + count_folders(&data.join(OTHER_MINERS))?),
    }
}
