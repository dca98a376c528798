//! Finds the network that a command controls: a data directory, or a URL.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::{PathBufValueParser, StringValueParser, TypedValueParser as _};
use synod_wallet::network::{Given, GivenParser, explorer_variable, is_running};

use super::LocalNetwork;
use super::remote::{REMOTE_VARIABLE, needs_machine};
use crate::data_dir::layout::files_of;
use crate::failure::{Exit, Failure};

/// The hint when no network is found.
pub(super) const START_ONE: &str = "start one with `synod up`";

/// The arguments of every command that controls a network.
#[derive(Args, Debug, Clone)]
pub struct NetworkArgs {
    /// The network's data directory [default: the nearest .synod, from here upwards].
    #[arg(long, value_name = "DIR", env = "SYNOD_DATA", value_parser = GivenParser(PathBufValueParser::new().try_map(synod_input::expand_home)))]
    data: Option<Given<PathBuf>>,
    /// The URL of a network on another machine; its token is in SYNOD_REMOTE_TOKEN.
    #[arg(long, value_name = "URL", env = REMOTE_VARIABLE, value_parser = GivenParser(StringValueParser::new()))]
    remote: Option<Given<String>>,
    /// Print one JSON document.
    #[arg(long)]
    pub json: bool,
    /// Whether the command was typed; otherwise it serves a request in the network's own process.
    #[arg(skip = true)]
    pub(super) is_typed: bool,
    /// Empty unless the command serves a request of the control API.
    #[arg(skip)]
    pub(super) local: LocalNetwork,
}

impl NetworkArgs {
    /// Names a network by its data directory.
    pub(crate) fn of(data: &Path) -> Self {
        Self {
            data: Some(Given {
                value: data.to_owned(),
                is_option: true,
            }),
            remote: None,
            json: false,
            is_typed: false,
            local: LocalNetwork::default(),
        }
    }

    /// Returns the URL of the selected network, if that is remote. `--data` overrides the variable, but not the option.
    pub(super) fn remote(&self) -> Option<&str> {
        let remote = self.remote.as_ref();
        let remote =
            remote.filter(|it| it.is_option || !(self.has_data_option() || it.value.is_empty()));
        remote.map(|it| it.value.trim().trim_end_matches('/'))
    }

    /// Makes a typed command show and accept the name of the coin of a network on this machine.
    pub(super) fn select_ticker(&self) {
        if self.is_typed
            && let Ok(data) = self.data_directory()
        {
            synod_api::payment_text::Ticker::select(synod_wallet::network::ticker_of(&data));
        }
    }

    /// Names the network of this process.
    pub(crate) fn in_process(data: &Path, local: LocalNetwork) -> Self {
        Self {
            local,
            ..Self::of(data)
        }
    }

    /// Makes waits include an explorer that keeps another chain, because a step may end that meanwhile.
    pub(crate) fn beside_steps(mut self) -> Self {
        self.local.explorer = None;
        self
    }

    /// Prints a note on standard error at once, while the command is still running.
    pub(super) fn note(&self, text: &str) {
        if self.is_typed {
            // A closed standard error must not fail the command.
            let _ = writeln!(std::io::stderr(), "note: {text}");
        }
    }

    /// Returns whether `--data` was given, as opposed to its variable, which a script may have inherited.
    pub(super) fn has_data_option(&self) -> bool {
        self.data.as_ref().is_some_and(|it| it.is_option)
    }

    /// Returns the data directory for a command that only reads. `None` leaves the choice of an explorer to the wallet's rules.
    pub(super) fn directory_to_read(&self) -> Option<PathBuf> {
        let found = self.data_directory().ok();
        found
            .filter(|data| self.data.is_some() || explorer_variable().is_none() || is_running(data))
    }

    /// Returns the data directory of the selected network.
    ///
    /// # Errors
    /// The network is remote; or none was named, and there is none here or above.
    pub(crate) fn data_directory(&self) -> Result<PathBuf, Failure> {
        if let Some(url) = self.remote() {
            return Err(needs_machine(url));
        }
        if let Some(data) = &self.data {
            return Ok(files_of(&data.value));
        }
        let here = std::env::current_dir().map_err(|error| {
            let message = format!("the current directory cannot be read: {error}");
            Failure::new(Exit::Internal, "no-directory", message)
        })?;
        nearest(&here, rustix::process::geteuid().as_raw()).map(|data| files_of(&data))
    }
}

/// Finds the user's nearest data directory, as the wallet does.
fn nearest(here: &Path, user: u32) -> Result<PathBuf, Failure> {
    let foreign = match synod_wallet::network::nearest(here, user) {
        Ok(data) => return Ok(data),
        Err(foreign) => foreign,
    };
    let message = match foreign {
        Some(data) => format!(
            "there is no network of yours in {} or above, and {} belongs to another user",
            here.display(),
            data.display()
        ),
        None => format!("there is no network in {} or above", here.display()),
    };
    let hint = format!("{START_ONE}, or name its directory with --data");
    Err(Failure::new(Exit::NotFound, "no-network", message).hint(hint))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::MetadataExt as _;

    use super::*;
    use crate::data_dir::layout::{DEFAULT_DATA, SEED_FILE};

    #[test]
    fn the_nearest_network_is_found_by_searching_upward_and_must_belong_to_the_user() {
        let root = tempfile::tempdir().expect("a folder");
        let outer = root.path().join(DEFAULT_DATA);
        let inner = root.path().join("shop").join(DEFAULT_DATA);
        for data in [&outer, &inner] {
            fs::create_dir_all(data.join("nodes/1")).expect("made");
            fs::write(data.join(SEED_FILE), "").expect("written");
        }
        // The wallet's directory has the same name, but is not a network.
        fs::create_dir_all(root.path().join("shop/src").join(DEFAULT_DATA)).expect("made");
        let user = fs::metadata(root.path()).expect("there").uid();
        for (here, wanted) in [
            ("", &outer),
            ("shop", &inner),
            ("shop/src", &inner),
            (".synod/nodes/1", &outer),
        ] {
            let found = nearest(&root.path().join(here), user).expect(here);
            assert_eq!(&found, wanted, "{here}");
        }
        let refused = nearest(&root.path().join("shop"), user + 1).expect_err("another user's");
        assert_eq!(refused.exit(), Exit::NotFound);
        let text = refused.to_string();
        assert!(
            text.contains("another user") && text.contains(&*inner.to_string_lossy()),
            "{text}"
        );
    }
}
