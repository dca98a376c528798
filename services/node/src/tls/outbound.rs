//! Connections to peers: a Unix socket for each, which leads to it through TLS.

use std::collections::BTreeMap;
use std::fs::remove_file;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use rustls::pki_types::ServerName;
use synod_gossip::{PeerTunnel, PeerUrl};
use synod_service::Reloadable;
use tokio::net::{TcpStream, UnixListener, UnixStream};
use tokio::task::AbortHandle;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::relay::relay;
use super::{Certificates, HANDSHAKE_TIMEOUT};

/// The folder of the sockets in the data directory.
const FOLDER: &str = "tls";
/// The most peers; further ones take the place of the oldest.
const MAX_PEERS: usize = 256;
/// The longest path of the folder: that of a socket has 107 bytes at most.
const MAX_FOLDER_BYTES: usize = 107 - "/511.sock".len();

/// The ways to peers.
pub(crate) struct Tunnels {
    folder: PathBuf,
    certificates: Reloadable<Certificates>,
    open: Mutex<BTreeMap<PeerUrl, Tunnel>>,
}

struct Tunnel {
    number: u64,
    socket: PathBuf,
    task: AbortHandle,
}

impl Drop for Tunnel {
    fn drop(&mut self) {
        self.task.abort();
        // A socket that is left is replaced by the next one of its name.
        let _ = remove_file(&self.socket);
    }
}

impl Tunnels {
    /// Makes the folder of the sockets.
    ///
    /// # Errors
    /// It cannot be made, or its path is too long for sockets.
    pub(crate) fn new(data: &Path, certificates: &Reloadable<Certificates>) -> io::Result<Self> {
        let folder = data.join(FOLDER);
        if folder.as_os_str().len() > MAX_FOLDER_BYTES {
            let most = MAX_FOLDER_BYTES - FOLDER.len() - 1;
            let why = format!("the path of the data directory may have {most} bytes at most");
            return Err(io::Error::other(why));
        }
        synod_service::atomic_file::private::create_directory(&folder)?;
        Ok(Self {
            folder,
            certificates: certificates.clone(),
            open: Mutex::default(),
        })
    }
}

impl PeerTunnel for Tunnels {
    fn socket(&self, peer: &PeerUrl) -> io::Result<PathBuf> {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(tunnel) = open.get(peer) {
            return Ok(tunnel.socket.clone());
        }
        if open.len() >= MAX_PEERS {
            let oldest = open.iter().min_by_key(|(_, it)| it.number);
            let oldest = oldest.map(|(url, _)| url.clone());
            oldest.and_then(|url| open.remove(&url));
        }
        let number = open
            .values()
            .map(|it| it.number)
            .max()
            .map_or(0, |it| it + 1);
        let socket = self
            .folder
            .join(format!("{}.sock", number % (2 * MAX_PEERS as u64)));
        match remove_file(&socket) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let listener = UnixListener::bind(&socket)?;
        let task = tokio::spawn(serve(listener, peer.clone(), self.certificates.clone()));
        let tunnel = Tunnel {
            number,
            socket: socket.clone(),
            task: task.abort_handle(),
        };
        open.insert(peer.clone(), tunnel);
        Ok(socket)
    }
}

async fn serve(listener: UnixListener, peer: PeerUrl, certificates: Reloadable<Certificates>) {
    while let Ok((inside, _)) = listener.accept().await {
        let (peer, connector) = (peer.clone(), TlsConnector::from(certificates.get().client));
        tokio::spawn(async move {
            if let Err(error) = forward(inside, &peer, &connector).await {
                tracing::warn!(%peer, why = %error, "no TLS connection to a peer");
            }
        });
    }
}

async fn forward(inside: UnixStream, peer: &PeerUrl, connector: &TlsConnector) -> io::Result<()> {
    let host = peer.bare_host();
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let connect = async {
        let stream = TcpStream::connect((host, peer.port())).await?;
        stream.set_nodelay(true)?;
        connector.connect(name, stream).await
    };
    let outside = timeout(HANDSHAKE_TIMEOUT, connect).await??;
    relay(inside, outside).await;
    Ok(())
}
