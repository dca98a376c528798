//! Mining settings from the command line and from REST, and the file that saves the latter.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};
use synod_api::Payout;
use synod_api::file::{self, FileError};
use synod_api::miner::MiningPolicy;
use synod_service::atomic_file::{self, Mode};

/// The newest version of the file that this build supports.
const VERSION: u64 = 1;

/// Settings that an operator can change while the miner runs; `None` where a source does not set one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MiningSettings {
    /// The mining policy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<MiningPolicy>,
    /// The time between two blocks in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub block_time_ms: Option<u64>,
    /// Mining threads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub threads: Option<u16>,
    /// The payout address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payout: Option<Payout>,
}

impl MiningSettings {
    /// Fills the unset fields from `other`.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        Self {
            policy: self.policy.or(other.policy),
            block_time_ms: self.block_time_ms.or(other.block_time_ms),
            threads: self.threads.or(other.threads),
            payout: self.payout.or(other.payout),
        }
    }

    /// Clears the fields that are set in `other`.
    fn without(self, other: &Self) -> Self {
        Self {
            policy: self.policy.filter(|_| other.policy.is_none()),
            block_time_ms: self.block_time_ms.filter(|_| other.block_time_ms.is_none()),
            threads: self.threads.filter(|_| other.threads.is_none()),
            payout: self.payout.filter(|_| other.payout.is_none()),
        }
    }
}

/// Why the file of saved settings cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SavedSettingsError {
    /// A newer program wrote it, or it is damaged.
    #[error("{0}; remove the file to start without the saved settings")]
    File(#[from] FileError),
    /// The file of saved settings cannot be read or written.
    #[error("{path}: {error}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        error: io::Error,
    },
}

/// The content of the file of saved settings.
#[derive(Serialize, Deserialize)]
struct Content {
    version: u64,
    #[serde(flatten)]
    settings: MiningSettings,
}

/// Settings from the command line and over REST. Those over REST win while the process runs; after a
/// restart the command line wins.
#[derive(Debug)]
pub(crate) struct EffectiveSettings {
    path: Option<PathBuf>,
    start: MiningSettings,
    from_rest: Mutex<RestSettings>,
}

#[derive(Debug, Clone, Default)]
struct RestSettings {
    /// The REST settings in effect in this process; saved ones that the command line overrides are
    /// left out.
    active: MiningSettings,
    /// The REST settings as saved in the file.
    saved: MiningSettings,
}

impl EffectiveSettings {
    /// Reads the settings that were saved in a file. `given` comes from the command line; `defaults` applies
    /// where no other source has a value.
    pub(crate) fn open(
        path: Option<&Path>,
        given: &MiningSettings,
        defaults: &MiningSettings,
    ) -> Result<Self, SavedSettingsError> {
        let kept = path.map(read).transpose()?.unwrap_or_default();
        let from_rest = RestSettings {
            active: kept.clone().without(given),
            saved: kept,
        };
        Ok(Self {
            path: path.map(Path::to_owned),
            start: given.clone().or(defaults.clone()),
            from_rest: Mutex::new(from_rest),
        })
    }

    /// Returns the settings that apply now.
    pub(crate) fn current(&self) -> MiningSettings {
        // Correctness: the value is replaced as a whole, so a panic leaves nothing half-changed.
        let from_rest = self.from_rest.lock();
        let from_rest = from_rest.unwrap_or_else(PoisonError::into_inner);
        from_rest.active.clone().or(self.start.clone())
    }

    /// Changes the REST settings. The change takes effect only after it is saved.
    pub(crate) fn change(&self, change: impl Fn(&mut MiningSettings)) -> io::Result<()> {
        let from_rest = self.from_rest.lock();
        let mut from_rest = from_rest.unwrap_or_else(PoisonError::into_inner);
        let mut changed = from_rest.clone();
        change(&mut changed.active);
        change(&mut changed.saved);
        if let Some(path) = &self.path
            && changed.saved != from_rest.saved
        {
            write(path, &changed.saved)?;
        }
        *from_rest = changed;
        Ok(())
    }
}

/// Removes from the saved settings file every setting that is set in `replaced`.
///
/// # Errors
/// The file cannot be read or written.
pub fn forget_saved_settings(
    path: &Path,
    replaced: &MiningSettings,
) -> Result<(), SavedSettingsError> {
    let saved = read(path)?;
    let kept = saved.clone().without(replaced);
    if kept == saved {
        return Ok(());
    }
    write(path, &kept).map_err(|error| SavedSettingsError::Io {
        path: path.to_owned(),
        error,
    })
}

fn read(path: &Path) -> Result<MiningSettings, SavedSettingsError> {
    match synod_input::read_text(path) {
        Ok(text) => {
            let content: Content = file::parse(&path.display().to_string(), &text, VERSION)?;
            Ok(content.settings)
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(MiningSettings::default()),
        Err(error) => Err(SavedSettingsError::Io {
            path: path.to_owned(),
            error,
        }),
    }
}

/// Replaces the file atomically.
fn write(path: &Path, settings: &MiningSettings) -> io::Result<()> {
    let content = Content {
        version: VERSION,
        settings: settings.clone(),
    };
    atomic_file::replace(path, &serde_json::to_vec_pretty(&content)?, Mode::Default)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn policy(policy: MiningPolicy) -> MiningSettings {
        MiningSettings {
            policy: Some(policy),
            ..MiningSettings::default()
        }
    }

    #[test]
    fn what_was_chosen_over_rest_comes_back_unless_the_start_chooses() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("choices.json");
        let defaults = policy(MiningPolicy::Auto);
        let open = |given: &MiningSettings| {
            EffectiveSettings::open(Some(&path), given, &defaults).expect("opens")
        };
        let first = open(&MiningSettings::default());
        assert_eq!(first.current(), defaults);
        first
            .change(|it| {
                it.policy = Some(MiningPolicy::Manual);
                it.threads = Some(3);
            })
            .expect("kept");
        assert_eq!(open(&MiningSettings::default()).current(), first.current());
        // A command-line flag overrides the saved value, but only for that run.
        let given = open(&policy(MiningPolicy::OnTx));
        let current = given.current();
        assert_eq!(
            (current.policy, current.threads),
            (Some(MiningPolicy::OnTx), Some(3))
        );
        let again = open(&MiningSettings::default());
        assert_eq!(again.current().policy, Some(MiningPolicy::Manual));
        again.change(|it| it.policy = None).expect("kept");
        assert_eq!(again.current().policy, Some(MiningPolicy::Auto));
        let last = open(&MiningSettings::default()).current();
        assert_eq!(
            (last.policy, last.threads),
            (Some(MiningPolicy::Auto), Some(3))
        );
    }

    #[test]
    fn what_is_chosen_over_rest_goes_before_a_flag_while_the_process_runs() {
        let given = policy(MiningPolicy::OnTx);
        let settings =
            EffectiveSettings::open(None, &given, &MiningSettings::default()).expect("opens");
        let set = |it: &mut MiningSettings| it.policy = Some(MiningPolicy::Manual);
        settings.change(set).expect("changed");
        assert_eq!(settings.current().policy, Some(MiningPolicy::Manual));
        settings.change(|it| it.policy = None).expect("changed");
        assert_eq!(settings.current(), given);
    }

    #[test]
    fn a_newer_or_damaged_file_is_refused_and_left_as_it_is() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("choices.json");
        for (text, words) in [
            (r#"{"version":2,"policy":"dice"}"#, "has version 2, this"),
            (r#"{"version":1,"policy":"dice"}"#, "is damaged"),
        ] {
            fs::write(&path, text).expect("written");
            let (none, defaults) = (MiningSettings::default(), MiningSettings::default());
            let refused = EffectiveSettings::open(Some(&path), &none, &defaults).expect_err(text);
            assert!(refused.to_string().contains(words), "{refused}");
            assert_eq!(fs::read_to_string(&path).expect("there"), text);
        }
    }
}
