//! The process that runs a network, as other commands reach it: over a socket in the data directory.
//!
//! A client that connects knows that the process lives, and the system closes the connection when it has ended. So no
//! process id is kept, which could be another program's by now, and a socket that a killed process left behind
//! refuses connections.
//!
//! Both sides write lines. The process sends `starting` or `ready` on connection and on each change, and `logged` to
//! clients that follow its log. It accepts `stop` and `follow-log`.

use std::fs::{self, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use synod_service::Shutdown;
use synod_wallet::network::socket_path;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{Semaphore, watch};

use crate::data_dir::layout::SOCKET_FILE;

/// The most connections at once; further ones wait.
const MAX_CONNECTIONS: usize = 256;
/// The wait after a connection that could not be accepted, as when too many files are open.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

const STARTING: &str = "starting";
const READY: &str = "ready";
const LOGGED: &str = "logged";
const STOP: &str = "stop";
const FOLLOW_LOG: &str = "follow-log";

/// The process's side of the socket, which is removed when this value is dropped.
pub(crate) struct ControlSocket {
    state: Arc<State>,
    path: PathBuf,
}

struct State {
    is_ready: watch::Sender<bool>,
    logged: watch::Sender<()>,
    shutdown: Shutdown,
}

impl ControlSocket {
    /// Opens the socket of a data directory that this process has locked. `logged` changes with the log.
    ///
    /// # Errors
    /// The file system has no sockets, or the directory cannot be written to.
    pub(crate) fn open(
        data: &Path,
        logged: watch::Sender<()>,
        shutdown: &Shutdown,
    ) -> io::Result<Self> {
        let path = data.join(SOCKET_FILE);
        // The directory is locked, so the process that created an older socket has exited.
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let short = socket_path(data)?;
        let listener = UnixListener::bind(&short)?;
        fs::set_permissions(&path, Permissions::from_mode(0o600))?;
        let state = Arc::new(State {
            is_ready: watch::Sender::new(false),
            logged,
            shutdown: shutdown.clone(),
        });
        tokio::spawn(accept(listener, Arc::clone(&state)));
        Ok(Self { state, path })
    }

    /// Notifies all waiting clients whether the network is ready.
    pub(crate) fn announce(&self, is_ready: bool) {
        self.state.is_ready.send_replace(is_ready);
    }
}

impl Drop for ControlSocket {
    fn drop(&mut self) {
        // A leftover socket refuses connections, which has the same effect.
        let _ = fs::remove_file(&self.path);
    }
}

async fn accept(listener: UnixListener, state: Arc<State>) {
    let places = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    loop {
        let place = Arc::clone(&places).acquire_owned().await;
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let state = Arc::clone(&state);
        tokio::spawn(async move {
            let _place = place;
            // It fails when the other side has gone.
            let _ = serve(stream, &state).await;
        });
    }
}

async fn serve(stream: UnixStream, state: &State) -> io::Result<()> {
    let (reader, mut writer) = stream.into_split();
    let mut requests = BufReader::new(reader).lines();
    let mut is_ready = state.is_ready.subscribe();
    let mut logged = state.logged.subscribe();
    let mut follows_log = false;
    is_ready.mark_changed();
    loop {
        let notice = tokio::select! {
            Ok(()) = is_ready.changed() => {
                if *is_ready.borrow_and_update() { READY } else { STARTING }
            }
            Ok(()) = logged.changed(), if follows_log => LOGGED,
            request = requests.next_line() => {
                match request?.as_deref() {
                    Some(STOP) => state.shutdown.begin(),
                    Some(FOLLOW_LOG) => follows_log = true,
                    Some(_) => {}
                    None => return Ok(()),
                }
                continue;
            }
        };
        writer.write_all(format!("{notice}\n").as_bytes()).await?;
    }
}

/// A message from the process of a network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Notice {
    /// Its services are starting.
    Starting,
    /// All services respond.
    Ready,
    /// There are new lines in its log.
    Logged,
}

/// A connection to the process of a network.
pub(crate) struct NetworkProcess {
    notices: Lines<BufReader<OwnedReadHalf>>,
    requests: OwnedWriteHalf,
    /// Its process id, if the operating system reports it.
    pub(crate) id: Option<i32>,
}

impl NetworkProcess {
    /// Connects to the process that runs the network of a data directory.
    ///
    /// # Errors
    /// `NotFound` and `ConnectionRefused` where none runs, and `ConnectionReset` if it has just exited;
    /// `PermissionDenied` where it is another user's.
    pub(crate) async fn connect(data: &Path) -> io::Result<Self> {
        let path = socket_path(data)?;
        let stream = UnixStream::connect(&path).await?;
        let id = stream.peer_cred()?.pid();
        let (reader, requests) = stream.into_split();
        Ok(Self {
            notices: BufReader::new(reader).lines(),
            requests,
            id,
        })
    }

    /// Waits for the next notice; `None` when the process has ended. Dropping the future loses nothing.
    pub(crate) async fn next(&mut self) -> Option<Notice> {
        loop {
            match self.notices.next_line().await.ok()??.as_str() {
                STARTING => return Some(Notice::Starting),
                READY => return Some(Notice::Ready),
                LOGGED => return Some(Notice::Logged),
                // An unknown message from a newer version.
                _ => {}
            }
        }
    }

    /// Waits until the process has ended.
    pub(crate) async fn ended(&mut self) {
        while self.next().await.is_some() {}
    }

    /// Requests a graceful shutdown of the network and its process.
    pub(crate) async fn stop(&mut self) -> io::Result<()> {
        self.request(STOP).await
    }

    /// Subscribes to notifications of new lines in the log.
    pub(crate) async fn follow_log(&mut self) -> io::Result<()> {
        self.request(FOLLOW_LOG).await
    }

    async fn request(&mut self, request: &str) -> io::Result<()> {
        self.requests
            .write_all(format!("{request}\n").as_bytes())
            .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(data: &Path, shutdown: &Shutdown) -> ControlSocket {
        ControlSocket::open(data, watch::Sender::new(()), shutdown).expect("a socket")
    }

    #[tokio::test]
    async fn the_control_socket_reports_readiness_and_accepts_stop_even_with_a_long_path() {
        let folder = tempfile::tempdir().expect("a folder");
        for depth in [0, 8] {
            let data = folder
                .path()
                .join("a-long-name-for-a-folder/".repeat(depth));
            fs::create_dir_all(&data).expect("made");
            let shutdown = Shutdown::new();
            let socket = open(&data, &shutdown);
            let mut process = NetworkProcess::connect(&data).await.expect("it runs");
            assert_eq!(process.next().await, Some(Notice::Starting));
            socket.announce(true);
            assert_eq!(process.next().await, Some(Notice::Ready));
            process.stop().await.expect("sent");
            shutdown.stopping().await;
        }
    }

    #[tokio::test]
    async fn a_stale_socket_refuses_connections_and_is_replaced() {
        let folder = tempfile::tempdir().expect("a folder");
        let missing = NetworkProcess::connect(folder.path()).await.err();
        assert_eq!(missing.expect("none").kind(), ErrorKind::NotFound);
        drop(std::os::unix::net::UnixListener::bind(
            folder.path().join(SOCKET_FILE),
        ));
        let refused = NetworkProcess::connect(folder.path()).await.err();
        assert_eq!(refused.expect("dead").kind(), ErrorKind::ConnectionRefused);
        let _socket = open(folder.path(), &Shutdown::new());
        NetworkProcess::connect(folder.path())
            .await
            .expect("it runs");
    }
}
