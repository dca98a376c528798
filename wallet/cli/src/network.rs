//! Finds the network that a command uses. The commands of `synod` share the search.

pub mod copies;
mod given;
mod service;
mod socket;

use std::{
    fs,
    io::ErrorKind,
    net::{SocketAddr, TcpStream},
    os::unix::{fs::MetadataExt as _, net::UnixStream},
    path::{Path, PathBuf},
    time::Duration,
};

use synod_api::endpoints::EndpointsFile;
use synod_wallet_core::{amount::Ticker, text::displayable};
use synod_wallet_hot::explorer::{
    DEFAULT_URL, Explorer,
    identity::{ExpectedNetwork, Instance, NetworkIdentity},
};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    io::read_text,
};

pub use self::{
    given::{Given, GivenParser},
    socket::socket_path,
};
pub use synod_wallet_offline::commands::seeded;

/// Where a network's files are stored by default.
pub const DEFAULT_DATA: &str = ".synod";
/// The file that lists the services' endpoints.
pub const ENDPOINTS_FILE: &str = "endpoints.json";
/// The chain spec in the data directory.
pub const SPEC_FILE: &str = "network.toml";
/// The file with the setting of the network's clock, once that has been moved.
pub const CLOCK_FILE: &str = "clock";
/// The file of the seed in the data directory.
pub const SEED_FILE: &str = "faucet.seed";
/// The socket on which a running network accepts connections.
pub const SOCKET_FILE: &str = "control.sock";
/// The file with the data directory's random id and its number of reverts.
pub const INSTANCE_FILE: &str = "network.instance";
/// The folder with a file for each wallet of `synod up --wallet`.
pub const SEEDED_FOLDER: &str = "wallet/seeded";
/// The folder, or the link to one, that holds all files of an ephemeral network.
pub const EPHEMERAL_FOLDER: &str = "ephemeral-network";
/// The hint for a shell that has kept the variables of `synod env` after its network was stopped.
pub const UNSET_DATA: &str =
    "to use the explorer of SYNOD_EXPLORER instead, run `unset SYNOD_DATA`";
/// The wallet directory of a network's wallet service.
pub(crate) const SERVICE_WALLETS: &str = "wallet/wallets";
/// The mode bits of the group and of other users.
const OTHERS_PERMISSIONS: u32 = 0o077;
const MAX_ENDPOINTS_BYTES: usize = 1 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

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

/// Returns the folder that holds the files of a data directory's network.
pub fn files_of(data: &Path) -> PathBuf {
    let ephemeral = data.join(EPHEMERAL_FOLDER);
    if data.join(SEED_FILE).is_symlink() && ephemeral.is_dir() {
        ephemeral
    } else {
        data.to_owned()
    }
}

/// Returns the name of the coin of the network whose files are in a folder.
pub fn ticker_of(files: &Path) -> Option<Ticker> {
    spec_of(files)?.get("ticker")?.as_str()?.parse().ok()
}

/// Returns the minimum fee rate of that network in sat/kvB, if its chain spec sets one.
pub(crate) fn min_fee_of(files: &Path) -> Option<u32> {
    let sat_kvb = spec_of(files)?.get("min_fee_sat_kvb")?.as_integer()?;
    sat_kvb.try_into().ok()
}

fn spec_of(files: &Path) -> Option<toml::Table> {
    toml::from_str(&synod_input::read_text(files.join(SPEC_FILE)).ok()?).ok()
}

/// The selected network.
#[derive(Debug, Clone)]
pub(crate) struct Network {
    /// The URL of its Esplora API.
    pub(crate) explorer: String,
    /// How reviews name it.
    pub(crate) name: String,
    /// Its identity according to its data directory.
    pub(crate) identity: Option<NetworkIdentity>,
    /// What the explorer must serve; `None` if the user has chosen only a URL.
    pub(crate) expected: Option<ExpectedNetwork>,
    /// The folder with its files.
    pub(crate) files: Option<PathBuf>,
    /// Where its services listen, if a file says so.
    pub(crate) endpoints: Option<EndpointsFile>,
    /// Whether an option has selected it.
    is_option: bool,
}

/// Returns the URLs of the explorer that the wallet uses without options, in the order of preference.
pub fn default_explorers() -> Vec<String> {
    let urls = Network::from_environment().explorer;
    let urls = synod_service::upstreams::split_urls(&urls);
    urls.into_iter().map(str::to_owned).collect()
}

/// Returns what the explorer with this Esplora URL warns of, such as a halted network.
pub async fn notice_of(url: &str) -> Option<String> {
    Explorer::new(url, CONNECT_TIMEOUT).ok()?.notice().await
}

/// Returns the value of `SYNOD_EXPLORER`.
pub fn explorer_variable() -> Option<String> {
    std::env::var("SYNOD_EXPLORER")
        .ok()
        .filter(|it| !it.is_empty())
}

fn data_variable() -> Option<PathBuf> {
    // `Network::select` reports the error.
    synod_input::path_variable("SYNOD_DATA").ok().flatten()
}

impl Network {
    /// Selects by `--explorer`, `--data`, their environment variables, then the current directory.
    pub(crate) fn select(
        explorer: Option<&Given<String>>,
        data: Option<&Path>,
    ) -> Result<Self, Failure> {
        let has_url_option = explorer.is_some_and(|it| it.is_option);
        let mut network = match data {
            Some(data) if !has_url_option => {
                Self::of_directory(data).map_err(|reason| no_network(&reason))?
            }
            _ => {
                let named = match data {
                    Some(data) => Some(data.to_owned()),
                    None => synod_input::path_variable("SYNOD_DATA")
                        .map_err(|error| Failure::new(Exit::Usage, "usage", error))?,
                };
                Self::search(explorer.map(|it| it.value.as_str()), has_url_option, named)
            }
        };
        network.is_option = has_url_option || data.is_some();
        Ok(network)
    }

    /// Selects as a command without options does.
    pub(crate) fn from_environment() -> Self {
        Self::search(explorer_variable().as_deref(), false, data_variable())
    }

    /// Combines an explorer's URL with the data directory that is `named`, or else the nearest.
    fn search(explorer: Option<&str>, has_url_option: bool, named: Option<PathBuf>) -> Self {
        let here = std::env::current_dir().unwrap_or_default();
        // `synod env` sets both variables. Any other URL means whichever network it serves.
        let is_url_chosen = explorer.is_some() && (has_url_option || named.is_none());
        let local = named
            .or_else(|| nearest(&here, rustix::process::geteuid().as_raw()).ok())
            .map(|data| Self::of_directory(&data));
        match (explorer, local) {
            (None, Some(Ok(local))) => local,
            (Some(url), Some(Ok(local))) if url == local.explorer => Self {
                expected: local.expected.filter(|_| !is_url_chosen),
                ..local
            },
            (Some(url), _) => Self::of_explorer(url),
            // Wallets can be created before their network, so this is not an error yet.
            (None, Some(Err(reason))) => Self {
                expected: Some(ExpectedNetwork::Missing(displayable(&reason))),
                ..Self::of_explorer(DEFAULT_URL)
            },
            (None, None) => {
                Self::of_nearest_file(&here).unwrap_or_else(|| Self::of_explorer(DEFAULT_URL))
            }
        }
    }

    /// Fails if the selected directory has no network.
    pub(crate) fn check_exists(&self) -> Result<(), Failure> {
        match &self.expected {
            Some(ExpectedNetwork::Missing(reason)) => Err(no_network(reason)),
            _ => Ok(()),
        }
    }

    /// Returns whether this is a stopped network that `SYNOD_DATA` selects although `SYNOD_EXPLORER` is set.
    pub(crate) fn overrides_explorer_variable(&self) -> bool {
        let named = data_variable().and_then(|data| files_of(&data).canonicalize().ok());
        let is_stopped = |files| self.files.as_deref() == Some(files) && !is_running(files);
        self.expected.is_some()
            && explorer_variable().is_some()
            && named.as_deref().is_some_and(is_stopped)
    }

    /// Finds the nearest endpoints file, as `synod up --out` writes it.
    fn of_nearest_file(here: &Path) -> Option<Self> {
        // Security: in a shared folder any user could name an explorer. Only its owner can read a private file.
        let is_private = |file: fs::Metadata| file.mode() & OTHERS_PERMISSIONS == 0;
        here.ancestors()
            .filter(|folder| folder.join(ENDPOINTS_FILE).metadata().is_ok_and(is_private))
            .find_map(|folder| Self::of_directory(folder).ok())
    }

    pub(crate) fn of_directory(data: &Path) -> Result<Self, String> {
        let missing = |cause: &dyn std::fmt::Display| {
            format!("there is no network in {}: {cause}", data.display())
        };
        let file = data.join(ENDPOINTS_FILE);
        let text =
            read_text(&file.to_string_lossy(), MAX_ENDPOINTS_BYTES).map_err(|e| missing(&e))?;
        let endpoints = EndpointsFile::parse(ENDPOINTS_FILE, &text).map_err(|e| missing(&e))?;
        let files = files_of(data).canonicalize().map_err(|e| missing(&e))?;
        let instance: Option<Instance> = synod_input::read(files.join(INSTANCE_FILE))
            .ok()
            .and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let chain_id = endpoints.chain_id.to_string();
        let mut network = Self::of_explorer(&endpoints.explorer.api);
        network.expected = Some(if instance.is_some() && has_lost_port(&files, &endpoints) {
            // A copy of the directory reports the same instance.
            ExpectedNetwork::Missing(displayable(&format!(
                "the network in {} is not running, and another one has its port",
                data.display()
            )))
        } else if files.join(SEED_FILE).exists() {
            ExpectedNetwork::Instance(instance.clone())
        } else {
            ExpectedNetwork::Chain(chain_id.clone())
        });
        network.identity = instance.map(|it| NetworkIdentity::of_instance(chain_id, it));
        // The port of a stopped network may be another's by now.
        if is_running(&files) {
            network.name = displayable(&format!(
                "{} network in {}",
                endpoints.engine,
                data.display()
            ));
        }
        network.files = Some(files);
        network.endpoints = Some(endpoints);
        Ok(network)
    }

    fn of_explorer(url: &str) -> Self {
        // Security: the rest of the URL may hold a password or an API key.
        let first = synod_service::redact_passwords(synod_service::upstreams::split_urls(url)[0]);
        let authority = first.split(['/', '?']).nth(2).unwrap_or_default();
        let host = authority.rsplit('@').next().unwrap_or_default();
        Self {
            explorer: url.to_owned(),
            name: displayable(&format!("explorer at {host}")),
            identity: None,
            expected: None,
            files: None,
            endpoints: None,
            is_option: false,
        }
    }
}

/// Returns whether `synod up` runs the network whose files are in a folder.
pub fn is_running(files: &Path) -> bool {
    socket_path(files).is_ok_and(|path| UnixStream::connect(path).is_ok())
}

/// Returns whether a network is stopped, and something else listens on its explorer's port.
fn has_lost_port(files: &Path, endpoints: &EndpointsFile) -> bool {
    let address = endpoints.explorer.url.strip_prefix("http://");
    let address = address.and_then(|it| it.parse::<SocketAddr>().ok());
    // On a file system without sockets, only the lock shows that the network runs.
    !is_running(files)
        && address.is_some_and(|it| TcpStream::connect_timeout(&it, CONNECT_TIMEOUT).is_ok())
        && fs::File::open(files.join("lock")).is_ok_and(|lock| lock.try_lock_shared().is_ok())
}

pub(crate) fn no_network(reason: &str) -> Failure {
    Failure::new(Exit::Unreachable, "no-network", reason)
        .hint("start one with `synod up`, or correct --data or SYNOD_DATA")
}

#[cfg(test)]
mod tests {
    use std::{fs::Permissions, os::unix::fs::PermissionsExt as _};

    use super::*;

    #[test]
    fn the_endpoints_file_is_found_from_a_subdirectory_and_ignored_unless_private() {
        let network = tempfile::tempdir().expect("temporary directory");
        let below = network.path().join("node-1");
        fs::create_dir(&below).expect("directory");
        let path = network.path().join(ENDPOINTS_FILE);
        let endpoints = serde_json::json!({
            "version": 1, "network": "devnet", "engine": "pow", "chain_id": "00".repeat(32), "nodes": [],
            "explorer": {"url": "http://127.0.0.1:1", "api": "http://127.0.0.1:1/api", "esplora_root": "http://127.0.0.1:2"},
            "wallet": {"url": "http://127.0.0.1:3", "token": "t"}, "ready_ms": 1,
        });
        fs::write(&path, endpoints.to_string()).expect("file");
        fs::set_permissions(&path, Permissions::from_mode(0o600)).expect("private");
        let api_of = |here: &Path| Network::of_nearest_file(here).map(|it| it.explorer);
        let api = Some("http://127.0.0.1:1/api".to_owned());
        assert_eq!(api_of(network.path()), api);
        assert_eq!(api_of(&below), api);
        fs::set_permissions(&path, Permissions::from_mode(0o644)).expect("public");
        assert_eq!(api_of(&below), None);
    }
}
