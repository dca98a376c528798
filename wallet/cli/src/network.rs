//! Finds the network that a command uses. The commands of `synod` share the search.

use std::{
    fs,
    io::ErrorKind,
    os::unix::{fs::MetadataExt as _, net::UnixStream},
    path::{Path, PathBuf},
};

use synod_api::endpoints::EndpointsFile;
use synod_wallet_core::text::displayable;
use synod_wallet_hot::explorer::{DEFAULT_URL, discover, identity::NetworkIdentity};
use synod_wallet_offline::{
    commands::Session,
    exit::{Exit, Failure},
    home::{Home, WalletName},
    io::read_text,
};

pub use synod_wallet_offline::commands::seeded;

/// Where a network's files are stored by default.
pub const DEFAULT_DATA: &str = ".synod";
/// The file that lists the services' endpoints.
pub const ENDPOINTS_FILE: &str = "endpoints.json";
/// The file of the seed in the data directory.
pub const SEED_FILE: &str = "faucet.seed";
/// The socket on which a running network accepts connections.
pub const SOCKET_FILE: &str = "control.sock";
/// The file with the data directory's random id and its number of reverts.
pub const INSTANCE_FILE: &str = "network.instance";
/// The folder with a file for each wallet of `synod up --wallet`.
pub const SEEDED_FOLDER: &str = "wallet/seeded";
/// The wallet directory of a network's wallet service.
const SERVICE_WALLETS: &str = "wallet/wallets";
const MAX_ENDPOINTS_BYTES: usize = 1 << 20;

/// Finds the nearest data directory: inside a directory, the directory itself, or in a parent.
///
/// Security: parent directories such as /tmp may be writable by others. A network that the user does not own is
/// skipped, so that other users cannot redirect payments and stop requests to their services.
///
/// # Errors
/// The user has none there. The error is the nearest one of another user, if any.
pub fn nearest(here: &Path, user: u32) -> Result<PathBuf, Option<PathBuf>> {
    let mut foreign = None;
    for folder in here.ancestors() {
        for data in [folder.join(DEFAULT_DATA), folder.to_owned()] {
            match fs::metadata(data.join(SEED_FILE)) {
                Ok(seed) if seed.uid() == user => return Ok(data),
                Err(error) if error.kind() != ErrorKind::PermissionDenied => {}
                _ => foreign = foreign.or(Some(data)),
            }
        }
    }
    Err(foreign)
}

/// The selected network.
pub(crate) struct Network {
    /// The URL of its Esplora API.
    pub(crate) explorer: String,
    /// How reviews name it.
    pub(crate) name: String,
    /// Its identity according to its data directory.
    pub(crate) identity: Option<NetworkIdentity>,
    /// The folder with its files.
    files: Option<PathBuf>,
}

impl Network {
    /// Selects by `--explorer`, `--data`, their environment variables, then the current directory.
    pub(crate) fn select(explorer: Option<&str>, data: Option<&Path>) -> Result<Self, Failure> {
        let variable = std::env::var("SYNOD_EXPLORER").ok();
        if let Some(data) = data.filter(|_| explorer == variable.as_deref()) {
            return Self::of_directory(data);
        }
        let here = std::env::current_dir().unwrap_or_default();
        let local = std::env::var_os("SYNOD_DATA")
            .map(PathBuf::from)
            .or_else(|| nearest(&here, rustix::process::geteuid().as_raw()).ok())
            .map(|data| Self::of_directory(&data));
        Ok(match (explorer, local) {
            (url, Some(Ok(local))) if url.is_none_or(|url| url == local.explorer) => local,
            (Some(url), _) => Self::of_explorer(url),
            (None, local) => {
                let url = discover::api_of(&here);
                let fallback = Self::of_explorer(url.as_deref().unwrap_or(DEFAULT_URL));
                // Wallets can be created before their network, so this is not an error.
                if let Some(Err(failure)) = local {
                    eprintln!("warning: {failure}; using the {}", fallback.name);
                }
                fallback
            }
        })
    }

    /// Points a session at the network's wallet of the selected name, unless the user has one of that name.
    pub(crate) fn find_seeded(
        &self,
        session: &mut Session,
        is_offline: bool,
    ) -> Result<(), Failure> {
        if let (Some(files), Some(name)) = (&self.files, &session.wallet)
            && WalletName::parse(name)
                .is_ok_and(|name| matches!(session.home.kind(&name), Ok(None)))
            && files.join(SEEDED_FOLDER).join(name).is_file()
        {
            // Correctness: its database must not sync with another network that has taken the port.
            if !is_offline && !is_running(&files.join(ENDPOINTS_FILE)) {
                let message = format!("the network of wallet '{name}' is not running");
                return Err(Failure::new(Exit::Unreachable, "no-network", message)
                    .hint("start it with `synod up`, or add --offline"));
            }
            session.home = Home::new(files.join(SERVICE_WALLETS));
            session.seeded = Some((files.join(SEED_FILE), name.clone()));
        }
        Ok(())
    }

    /// Returns a session for the selected wallet if it is the network's, or without a selection for each of those.
    pub(crate) fn seeded_sessions(&self, session: &Session) -> Vec<Session> {
        if session.seeded.is_some() {
            return vec![session.clone()];
        }
        let (Some(files), None) = (&self.files, &session.wallet) else {
            return Vec::new();
        };
        let Ok(entries) = fs::read_dir(files.join(SEEDED_FOLDER)) else {
            return Vec::new();
        };
        let sessions = entries.filter_map(|entry| {
            let mut session = session.clone();
            session.wallet = Some(entry.ok()?.file_name().into_string().ok()?);
            self.find_seeded(&mut session, false).ok()?;
            session.seeded.is_some().then_some(session)
        });
        sessions.collect()
    }

    fn of_directory(data: &Path) -> Result<Self, Failure> {
        let missing = |cause: &dyn std::fmt::Display| {
            let message = format!("there is no network in {}: {cause}", data.display());
            Failure::new(Exit::Unreachable, "no-network", message)
                .hint("start one with `synod up`, or correct --data")
        };
        let file = data.join(ENDPOINTS_FILE);
        let text =
            read_text(&file.to_string_lossy(), MAX_ENDPOINTS_BYTES).map_err(|e| missing(&e))?;
        let endpoints = EndpointsFile::parse(ENDPOINTS_FILE, &text).map_err(|e| missing(&e))?;
        let mut network = Self::of_explorer(&endpoints.explorer.api);
        // The endpoints file of an ephemeral network is a link into the folder with its files.
        network.files = file
            .canonicalize()
            .ok()
            .and_then(|file| Some(file.parent()?.to_owned()));
        network.identity = network.files.as_ref().and_then(|files| {
            let instance =
                serde_json::from_slice(&fs::read(files.join(INSTANCE_FILE)).ok()?).ok()?;
            Some(NetworkIdentity::of_instance(
                endpoints.chain_id.to_string(),
                instance,
            ))
        });
        // The port of a stopped network may be another's by now.
        if is_running(&file) {
            network.name = displayable(&format!(
                "{} network in {}",
                endpoints.engine,
                data.display()
            ));
        }
        Ok(network)
    }

    fn of_explorer(url: &str) -> Self {
        // Security: the rest of the URL may hold a password or an API key.
        let authority = url.split(['/', '?']).nth(2).unwrap_or_default();
        let host = authority.rsplit('@').next().unwrap_or_default();
        Self {
            explorer: url.to_owned(),
            name: displayable(&format!("explorer at {host}")),
            identity: None,
            files: None,
        }
    }
}

/// Returns whether the network of an endpoints file runs. That of an ephemeral network is a link to where its socket is.
fn is_running(endpoints: &Path) -> bool {
    let Ok(file) = endpoints.canonicalize() else {
        return false;
    };
    let socket = file.with_file_name(SOCKET_FILE);
    match UnixStream::connect(&socket) {
        // The path is too long for a socket address.
        Err(error) if error.kind() == ErrorKind::InvalidInput => socket.exists(),
        connected => connected.is_ok(),
    }
}
