//! The port of a node, which stays taken while the node restarts or is stopped.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use synod_service::bind;
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::Mutex;

use crate::up::ports::listeners::duplicate;

/// A node's port; clones share it.
#[derive(Clone)]
pub(in crate::up) struct NodePort {
    address: SocketAddr,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// Queues connections while the node restarts.
    listener: Option<TcpListener>,
    /// Bound without listening: connections are refused, but the system does not hand the port out.
    reservation: Option<TcpSocket>,
}

impl NodePort {
    pub(in crate::up) fn new(listener: TcpListener) -> Result<Self> {
        let address = listener.local_addr()?;
        let state = State {
            listener: Some(listener),
            reservation: None,
        };
        Ok(Self {
            address,
            state: Arc::new(Mutex::new(state)),
        })
    }

    pub(in crate::up) fn address(&self) -> SocketAddr {
        self.address
    }

    pub(in crate::up) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns a listener for the node to serve.
    ///
    /// # Errors
    /// Another process has taken the port of the stopped node.
    pub(in crate::up) async fn listen(&self) -> Result<TcpListener> {
        let mut state = self.state.lock().await;
        state.reservation = None;
        let listener = match state.listener.take() {
            Some(listener) => listener,
            None => bind(self.address).await?,
        };
        duplicate(state.listener.insert(listener))
    }

    /// Refuses connections until the next [`Self::listen`]. The node has dropped its listener.
    pub(in crate::up) async fn close(&self) {
        let mut state = self.state.lock().await;
        state.listener = None;
        state.reservation = TcpSocket::new_v4().ok().filter(|socket| {
            socket.set_reuseaddr(true).is_ok() && socket.bind(self.address).is_ok()
        });
    }

    /// Closes the queued connections, on which stopping peers may have sent blocks that a revert discards.
    pub(in crate::up) async fn discard_queue(&self) -> Result<()> {
        let listener = self.listen().await?.into_std()?;
        while listener.accept().is_ok() {}
        Ok(())
    }
}
