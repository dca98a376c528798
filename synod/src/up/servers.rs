//! The servers that keep running while the services restart: the control API, Nigiri's API and the shared port.

use std::path::Path;

use anyhow::Result;
use synod_api::endpoints::AllEndpoints;
use synod_service::{AccessPolicy, Shutdown, Token};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::network::Network;
use super::shared_port::SharedPort;
use crate::nigiri;
use crate::rest::{self, ControlState};

/// What the servers listen on.
pub(super) struct ServerPorts {
    pub(super) control: TcpListener,
    /// The token that the control API requires.
    pub(super) token: Token,
    pub(super) nigiri: Option<TcpListener>,
    pub(super) shared: Option<SharedPort>,
}

/// The tasks of the running servers.
pub(super) struct Servers {
    stop: Shutdown,
    control: JoinHandle<Result<()>>,
    nigiri: Option<JoinHandle<Result<()>>>,
    shared: Option<JoinHandle<Result<()>>>,
}

impl Servers {
    /// Starts them. Also returns the channel that gives the shared port the services to forward to.
    ///
    /// # Errors
    /// The shared port cannot be set up.
    pub(super) fn start(
        ports: ServerPorts,
        state: &ControlState,
        network: &Network,
        data: &Path,
        shutdown: &Shutdown,
    ) -> Result<(Self, watch::Sender<Option<AllEndpoints>>)> {
        let stop = shutdown.child();
        let access = (ports.token, network.http.access(AccessPolicy::default()));
        let control = tokio::spawn(rest::run(
            state.clone(),
            access,
            ports.control,
            stop.clone(),
        ));
        let nigiri = ports
            .nigiri
            .map(|listener| tokio::spawn(nigiri::run(data.into(), listener, stop.clone())));
        let published = watch::Sender::new(None);
        let shared = ports
            .shared
            .map(|it| it.serve(data, published.subscribe(), stop.clone()));
        let shared = shared.transpose()?.map(tokio::spawn);
        Ok((
            Self {
                stop,
                control,
                nigiri,
                shared,
            },
            published,
        ))
    }

    /// Stops them, and returns how the control API ended.
    ///
    /// # Errors
    /// A task has panicked, or one of the other servers has failed.
    pub(super) async fn stop(self) -> Result<Result<()>> {
        self.stop.begin();
        for server in self.nigiri.into_iter().chain(self.shared) {
            server.await??;
        }
        Ok(self.control.await?)
    }
}
