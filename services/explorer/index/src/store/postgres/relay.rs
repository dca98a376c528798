//! Carries sqlx's connections to one host, through a Unix socket that only this process may use.
//!
//! sqlx accepts neither a stream nor a TLS configuration. On its own sockets it always trusts the public roots, verifies
//! the name that it dials, and waits for a frozen server without end.

use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};
use rustls::pki_types::ServerName;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use tempfile::TempDir;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::unix::UCred;
use tokio::net::{TcpStream, UnixListener, UnixStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;

use super::tls;
use crate::store::connection_string::Host;

/// The message `SSLRequest`: its length, and the code 80877103.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];
/// The wait after `accept` failed, usually for lack of file descriptors.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

/// The relay to a host. Dropping it ends its connections.
pub(super) struct Relay {
    /// The database, for messages.
    pub(super) name: String,
    /// Connects through the relay.
    pub(super) options: PgConnectOptions,
    disconnect: watch::Sender<()>,
    _directory: Option<TempDir>,
}

impl Relay {
    pub(super) fn start(host: Host, connect_timeout: Duration) -> io::Result<Self> {
        // An abstract socket needs no writable directory, and no cleaner of old files removes it.
        let directory = cfg!(not(target_os = "linux"))
            .then(tempfile::tempdir)
            .transpose()?;
        let path = match &directory {
            Some(directory) => directory.path().to_owned(),
            None => PathBuf::from(format!("\0synod-{:x}", RandomState::new().hash_one(0))),
        };
        let listener = UnixListener::bind(socket_path(&path, host.options.get_port()))?;
        let this_process = UnixStream::pair()?.0.peer_cred()?;
        let (disconnect, disconnects) = watch::channel(());
        let relay = Self {
            name: super::describe(&host.options),
            options: host
                .options
                .clone()
                .socket(path)
                .ssl_mode(PgSslMode::Disable),
            disconnect,
            _directory: directory,
        };
        tokio::spawn(serve(
            listener,
            this_process,
            Arc::new(host),
            connect_timeout,
            disconnects,
        ));
        Ok(relay)
    }

    /// Ends all open connections, which fails the statements that wait on them.
    pub(super) fn disconnect(&self) {
        self.disconnect.send_replace(());
    }
}

fn socket_path(directory: &Path, port: u16) -> PathBuf {
    directory.join(format!(".s.PGSQL.{port}"))
}

async fn serve(
    listener: UnixListener,
    this_process: UCred,
    host: Arc<Host>,
    connect_timeout: Duration,
    mut disconnects: watch::Receiver<()>,
) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            biased;
            changed = disconnects.changed() => match changed {
                Ok(()) => connections.abort_all(),
                Err(_) => return,
            },
            Some(_) = connections.join_next() => {}
            accepted = listener.accept() => match accepted {
                // Security: another process would act with this one's client certificate or user id.
                Ok((client, _)) if client.peer_cred().is_ok_and(|peer| peer == this_process) => {
                    connections.spawn(forward(client, Arc::clone(&host), connect_timeout));
                }
                Ok(_) => {}
                Err(_) => sleep(ACCEPT_RETRY).await,
            },
        }
    }
}

async fn forward(
    mut client: UnixStream,
    host: Arc<Host>,
    connect_timeout: Duration,
) -> io::Result<()> {
    let server = match timeout(connect_timeout, connect(&host)).await {
        Ok(Ok(server)) => server,
        Ok(Err(error)) => return refuse(client, &format!("{error:#}")).await,
        Err(_) => return refuse(client, "timed out").await,
    };
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = tokio::io::split(server);
    // Either direction ends both: a frozen server would never close its side.
    tokio::select! {
        sent = tokio::io::copy(&mut from_client, &mut to_server) => sent.map(drop),
        received = tokio::io::copy(&mut from_server, &mut to_client) => received.map(drop),
    }
}

/// Reports a cause to sqlx as an `ErrorResponse` with the SQLSTATE of a failed connection.
async fn refuse(mut client: UnixStream, cause: &str) -> io::Result<()> {
    let fields = format!("SFATAL\0VFATAL\0C08001\0M{cause}\0\0");
    let length = u32::try_from(fields.len() + 4).map_err(io::Error::other)?;
    client.write_u8(b'E').await?;
    client.write_u32(length).await?;
    client.write_all(fields.as_bytes()).await?;
    // Closing first would fail the client's startup message instead.
    tokio::io::copy(&mut client, &mut tokio::io::sink()).await?;
    Ok(())
}

async fn connect(host: &Host) -> Result<Box<dyn Stream>> {
    if let Some(directory) = host.socket_directory() {
        let path = socket_path(directory, host.options.get_port());
        return Ok(Box::new(UnixStream::connect(path).await?));
    }
    let (mut stream, mode) = (dial(host).await?, host.options.get_ssl_mode());
    if matches!(mode, PgSslMode::Disable | PgSslMode::Allow) {
        return Ok(Box::new(stream));
    }
    stream.write_all(&SSL_REQUEST).await?;
    match (stream.read_u8().await?, mode) {
        (b'S', _) => {}
        (b'N', PgSslMode::Prefer) => return Ok(Box::new(stream)),
        (b'N', _) => bail!("the server does not support TLS"),
        _ => bail!("invalid response to the request for TLS"),
    }
    let connector = TlsConnector::from(Arc::new(tls::config(mode, &host.tls)?));
    let name = ServerName::try_from(host.options.get_host().to_owned())?;
    // Security: libpq's `prefer` continues in plain text here, but rustls rejects certificates that OpenSSL accepts.
    let secured = connector
        .connect(name, stream)
        .await
        .map_err(tls::explain)?;
    Ok(Box::new(secured))
}

async fn dial(host: &Host) -> io::Result<TcpStream> {
    let port = host.options.get_port();
    let stream = match host.address {
        Some(address) => TcpStream::connect((address, port)).await?,
        None => TcpStream::connect((host.options.get_host(), port)).await?,
    };
    stream.set_nodelay(true)?;
    Ok(stream)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use crate::store::connection_string::ConnectionString;

    #[tokio::test(flavor = "multi_thread")]
    async fn only_this_process_gets_a_response() {
        // The other process is this test, started again with the name of the socket.
        const SOCKET: &str = "SYNOD_TEST_SOCKET";
        if let Ok(name) = std::env::var(SOCKET) {
            let mut other = UnixStream::connect(format!("\0{name}")).await.unwrap();
            return println!("read {} bytes", other.read(&mut [0]).await.unwrap());
        }
        let empty = tempfile::tempdir().unwrap();
        let address = format!("host='{}' port=1", empty.path().display());
        let mut address: ConnectionString = address.parse().unwrap();
        let relay = Relay::start(address.hosts.remove(0), address.connect_timeout).unwrap();
        let path = socket_path(relay.options.get_socket().unwrap(), 1);
        let mut own = UnixStream::connect(&path).await.unwrap();
        assert_eq!(own.read_u8().await.unwrap(), b'E');

        let name = path.to_str().unwrap().trim_start_matches('\0');
        let other = std::process::Command::new(std::env::current_exe().unwrap())
            .args(["only_this_process_gets_a_response", "--nocapture"])
            .env(SOCKET, name)
            .output();
        let output = String::from_utf8(other.unwrap().stdout).unwrap();
        assert!(output.contains("read 0 bytes"), "{output}");
    }
}
