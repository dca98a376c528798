//! A proxy between `ldk-node` and its peers that holds its messages until the states that they show are on the disk.
//!
//! The library has *inner* addresses on loopback only: it listens on one, and is given one for each node that it connects to.
//! Everybody else sees *outer* addresses. The bytes are encrypted from end to end.

mod pipe;
pub(crate) mod watch;

use std::collections::HashMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs as _};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lightning::ln::msgs::SocketAddress;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use self::pipe::pipe;
use crate::saved::Saved;

/// The connections of other nodes at once; further ones wait until one ends. More than the 250 nodes without a channel that
/// the library lets in, and at three files each within the 1024 that a process often has.
const MAX_INCOMING: usize = 280;
/// The addresses that the library is given an inner one for; it connects to further ones by itself ([`watch`]).
const MAX_OUTGOING: usize = 200;
/// How long another node may take to accept a connection.
const CONNECT_LIMIT: Duration = Duration::from_secs(10);
/// The wait after a connection could not be accepted, as when the process has too many files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The connections of a node. Clones share it.
#[derive(Clone)]
pub(crate) struct Relay {
    saved: Saved,
    addresses: Arc<Mutex<Addresses>>,
}

/// Outer addresses by inner ones.
#[derive(Default)]
struct Addresses {
    incoming: HashMap<SocketAddress, SocketAddress>,
    outgoing: HashMap<SocketAddress, SocketAddress>,
}

/// Listens on a free port of loopback.
///
/// # Errors
/// There is none.
pub(crate) fn listen_on_loopback() -> io::Result<TcpListener> {
    let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    listener.set_nonblocking(true)?;
    TcpListener::from_std(listener)
}

impl Relay {
    pub(crate) fn new(saved: Saved) -> Self {
        let addresses = Arc::default();
        Self { saved, addresses }
    }

    pub(crate) fn saved(&self) -> &Saved {
        &self.saved
    }

    /// Returns the address at which the library reaches another node; the same one where it is an inner one already.
    pub(crate) fn inner_address(&self, outer: &SocketAddress) -> SocketAddress {
        let outgoing = &mut self.addresses().outgoing;
        if let Some((inner, _)) = outgoing.iter().find(|it| it.0 == outer || it.1 == outer) {
            return inner.clone();
        }
        let opened = (outgoing.len() < MAX_OUTGOING).then(|| self.lead_to(outer.clone()));
        let Some(Ok(inner)) = opened else {
            return outer.clone();
        };
        outgoing.insert(inner.clone(), outer.clone());
        inner
    }

    /// Returns the address of another node that the library knows by an inner one; any other address as it is.
    pub(crate) fn outer_address(&self, inner: &SocketAddress) -> SocketAddress {
        self.behind(inner).unwrap_or_else(|| inner.clone())
    }

    /// Returns whether an inner address leads to another node, rather than being the source of its connection.
    pub(crate) fn is_outgoing(&self, inner: &SocketAddress) -> bool {
        self.addresses().outgoing.contains_key(inner)
    }

    /// Returns who is behind an address; none where it is not the relay's.
    fn behind(&self, inner: &SocketAddress) -> Option<SocketAddress> {
        let addresses = self.addresses();
        let outgoing = addresses.outgoing.get(inner);
        outgoing.or(addresses.incoming.get(inner)).cloned()
    }

    /// Passes the connections of other nodes on to where the library listens. Never returns.
    pub(crate) async fn admit(self, listener: TcpListener, library: SocketAddr) {
        let places = Arc::new(Semaphore::new(MAX_INCOMING));
        while let Ok(place) = Arc::clone(&places).acquire_owned().await {
            let (other, from) = accept(&listener).await;
            let relay = self.clone();
            tokio::spawn(async move {
                if let Err(error) = relay.pass_in(other, from, library).await {
                    tracing::debug!(%error, %from, "a connection of another node broke");
                }
                drop(place);
            });
        }
    }

    async fn pass_in(
        &self,
        mut other: TcpStream,
        from: SocketAddr,
        library: SocketAddr,
    ) -> io::Result<()> {
        let mut library = TcpStream::connect(library).await?;
        let inner = SocketAddress::from(library.local_addr()?);
        self.addresses().incoming.insert(inner.clone(), from.into());
        let passed = pipe(&mut library, &mut other, &self.saved).await;
        self.addresses().incoming.remove(&inner);
        passed
    }

    /// Opens a port whose connections lead to another node.
    fn lead_to(&self, outer: SocketAddress) -> io::Result<SocketAddress> {
        let listener = listen_on_loopback()?;
        let inner = listener.local_addr()?;
        let saved = self.saved.clone();
        tokio::spawn(async move {
            loop {
                let (library, _) = accept(&listener).await;
                let (outer, saved) = (outer.clone(), saved.clone());
                tokio::spawn(async move {
                    if let Err(error) = pass_out(library, outer.clone(), &saved).await {
                        tracing::debug!(%error, to = %outer, "a connection to another node broke");
                    }
                });
            }
        });
        Ok(inner.into())
    }

    fn addresses(&self) -> MutexGuard<'_, Addresses> {
        self.addresses
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok(accepted) => return accepted,
            Err(_) => sleep(ACCEPT_PAUSE).await,
        }
    }
}

async fn pass_out(mut library: TcpStream, outer: SocketAddress, saved: &Saved) -> io::Result<()> {
    let found = tokio::task::spawn_blocking(move || outer.to_socket_addrs()).await??;
    let mut other = timeout(CONNECT_LIMIT, TcpStream::connect(found.as_slice())).await??;
    pipe(&mut library, &mut other, saved).await
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    /// Checks that a byte of the library waits for a state, and that one for the library does not.
    async fn check_waiting(relay: &Relay, mut library: TcpStream, mut other: TcpStream) {
        relay.saved.count_state();
        library.write_u8(1).await.expect("written");
        other.write_u8(2).await.expect("written");
        assert_eq!(library.read_u8().await.expect("read"), 2);
        let early = timeout(Duration::from_millis(100), other.read_u8()).await;
        assert!(early.is_err(), "the state is not saved");
        drop(library);
        relay.saved.note_all_saved();
        assert_eq!(other.read_u8().await.expect("read"), 1);
        assert!(other.read_u8().await.is_err(), "the end is passed on");
    }

    #[tokio::test]
    async fn a_message_to_a_node_that_was_called_waits_for_its_state() {
        let relay = Relay::new(Saved::new());
        let node = listen_on_loopback().expect("a port");
        let outer = node.local_addr().expect("a port").into();
        let inner = relay.inner_address(&outer);
        assert_eq!(relay.inner_address(&outer), inner);
        assert_eq!(relay.inner_address(&inner), inner);
        assert_eq!(relay.outer_address(&inner), outer);
        assert_eq!(relay.behind(&outer), None);
        let library = TcpStream::connect(inner.to_string())
            .await
            .expect("connected");
        check_waiting(&relay, library, accept(&node).await.0).await;
    }

    #[tokio::test]
    async fn a_message_to_a_node_that_has_called_waits_for_its_state() {
        let relay = Relay::new(Saved::new());
        let [outer, inner] = [(); 2].map(|()| listen_on_loopback().expect("a port"));
        let other = TcpStream::connect(outer.local_addr().expect("a port")).await;
        tokio::spawn(
            relay
                .clone()
                .admit(outer, inner.local_addr().expect("a port")),
        );
        check_waiting(&relay, accept(&inner).await.0, other.expect("connected")).await;
    }

    #[tokio::test]
    async fn an_address_past_the_limit_is_left_to_the_library() {
        let relay = Relay::new(Saved::new());
        let address = |number: usize| {
            format!("node{number}.example:9735")
                .parse()
                .expect("an address")
        };
        for number in 0..MAX_OUTGOING {
            assert_ne!(relay.inner_address(&address(number)), address(number));
        }
        assert_eq!(
            relay.inner_address(&address(MAX_OUTGOING)),
            address(MAX_OUTGOING)
        );
    }
}
