//! A network on another machine, which commands reach by URL and token.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use reqwest::Method;
use synod_api::control::NetworkNodes;
use synod_api::endpoints::AllEndpoints;
use synod_api::{ClientError, ControlClient};
use tokio::time::sleep;

use crate::failure::{Exit, Failure};
use crate::process::NetworkProcess;

/// The variable of `--remote`.
pub(crate) const REMOTE_VARIABLE: &str = "SYNOD_REMOTE";
/// The variable with that network's token. Security: SYNOD_TOKEN may hold the token of a network on this machine.
const TOKEN_VARIABLE: &str = "SYNOD_REMOTE_TOKEN";
/// How often a command that waits checks that the network still runs.
const LIVENESS_POLL: Duration = Duration::from_secs(1);

/// Where a network is.
#[derive(Clone)]
pub(super) enum Place {
    /// In a data directory of this machine.
    Directory(PathBuf),
    /// At the URL of `--remote`.
    Remote(String),
}

impl Place {
    /// Returns the data directory.
    ///
    /// # Errors
    /// The network is remote.
    pub(super) fn directory(&self) -> Result<&Path, Failure> {
        match self {
            Self::Directory(data) => Ok(data),
            Self::Remote(url) => Err(needs_machine(url)),
        }
    }
}

impl fmt::Display for Place {
    /// Writes `in DIRECTORY` or `at URL`.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Directory(data) => write!(formatter, "in {}", data.display()),
            Self::Remote(url) => write!(formatter, "at {url}"),
        }
    }
}

/// How a command learns that its network has stopped.
pub(super) enum Liveness {
    /// The process closes its socket.
    Process(NetworkProcess),
    /// The control API no longer responds.
    Remote(ControlClient),
}

impl Liveness {
    /// Waits until the network has stopped.
    pub(super) async fn ended(&mut self) {
        match self {
            Self::Process(process) => process.ended().await,
            Self::Remote(control) => loop {
                // A slow response is no sign of a stop.
                match control.call(Method::GET, "/health/live", None, None).await {
                    Ok(_) | Err(ClientError::Timeout) => sleep(LIVENESS_POLL).await,
                    Err(_) => return,
                }
            },
        }
    }

    /// Returns the id of the network's process, if that runs on this machine.
    pub(super) fn process_id(&self) -> Option<i32> {
        match self {
            Self::Process(process) => process.id,
            Self::Remote(_) => None,
        }
    }
}

/// Reads the endpoints of the network at a URL; one that is starting is waited for.
///
/// # Errors
/// The URL or the token is missing or wrong, or no network responds.
pub(super) async fn connect(url: &str) -> Result<(Liveness, AllEndpoints), Failure> {
    let usage = |message: String| Failure::new(Exit::Usage, "usage", message);
    let control = ControlClient::new(url).map_err(|_| {
        usage(format!(
            "'{url}' in --remote or {REMOTE_VARIABLE} is not a URL such as http://192.168.1.5:9300"
        ))
    })?;
    let find_token = format!(
        "set {TOKEN_VARIABLE} to the token of its SYNOD_UP_TOKEN or --token-file; on the network's machine, `synod env` shows it as SYNOD_TOKEN"
    );
    let token = std::env::var(TOKEN_VARIABLE)
        .ok()
        .filter(|it| !it.trim().is_empty());
    let control = token.and_then(|it| control.with_token(&it).ok());
    let control = control
        .ok_or_else(|| usage(format!("the network at {url} needs a token")).hint(&find_token))?;
    let error = match control.endpoints().await {
        Ok(endpoints) => return Ok((Liveness::Remote(control), endpoints)),
        Err(error) => error,
    };
    let start_one = "check the URL; `synod up --listen 0.0.0.0` prints it";
    Err(match error.status() {
        Some(401) => {
            let message = format!("the network at {url} has another token");
            Failure::new(Exit::Refused, "unauthorized", message).hint(find_token)
        }
        None | Some(404) => {
            let message = format!("no network responds at {url}: {error}");
            Failure::new(Exit::NotFound, "not-running", message).hint(start_one)
        }
        Some(_) => Failure::of_request(&format!("cannot use the network at {url}"), &error),
    })
}

/// Gives the nodes of a shared port the scheme, host and path prefix at which `control` reaches it.
///
/// Security: behind a proxy, a shared port lists URLs without the proxy's TLS. A token must not follow them.
pub(super) fn as_reached(mut listed: NetworkNodes, control: &ControlClient) -> NetworkNodes {
    if let Some(root) = control.root().strip_suffix("/services/control") {
        for node in &mut listed.nodes {
            node.url = format!("{root}/services/{}", node.name);
        }
    }
    listed
}

/// Returns the error of a command that needs the files or the process of a remote network.
pub(crate) fn needs_machine(url: &str) -> Failure {
    let message = format!(
        "this needs the files of the network at {url}, so it works only on the network's machine"
    );
    Failure::new(Exit::Refused, "needs-machine", message).hint(format!(
        "run it there, for example with `docker exec`; for a network on this machine, give --data or unset {REMOTE_VARIABLE}"
    ))
}
