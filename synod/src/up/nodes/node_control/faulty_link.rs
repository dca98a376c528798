//! A connection between two nodes that is slow or breaks: everything passes a listener on loopback.
//!
//! Losses follow a counter instead of a random source, so they are reproducible.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, sleep_until};

/// The most bytes that are passed on at once.
const CHUNK_BYTES: usize = 64 << 10;
/// The most chunks that are on their way in one direction; further ones wait at their sender.
const MAX_CHUNKS: usize = 256;
/// The wait after a connection that could not be accepted, as when too many files are open.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The faults injected into a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct LinkFault {
    /// The added latency in each direction.
    pub(super) delay: Duration,
    /// The percentage of messages that are lost; each loss resets the connection.
    pub(super) lost_percent: u32,
}

/// A proxy to a node that injects a fault; it closes when dropped.
pub(super) struct FaultyLink {
    pub(super) url: String,
    task: AbortHandle,
}

impl Drop for FaultyLink {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl FaultyLink {
    /// Opens a proxy to the service at an address.
    ///
    /// # Errors
    /// The system has no port left.
    pub(super) async fn open(target: SocketAddr, fault: LinkFault) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        Ok(Self {
            url: format!("http://{}", listener.local_addr()?),
            task: tokio::spawn(serve(listener, target, fault)).abort_handle(),
        })
    }
}

async fn serve(listener: TcpListener, target: SocketAddr, fault: LinkFault) {
    let losses = Arc::new(Losses {
        percent: fault.lost_percent,
        sum: AtomicU32::new(0),
    });
    // They end with this task.
    let mut connections = JoinSet::new();
    loop {
        while connections.try_join_next().is_some() {}
        let Ok((inside, _)) = listener.accept().await else {
            sleep(ACCEPT_PAUSE).await;
            continue;
        };
        connections.spawn(connect(inside, target, fault.delay, Arc::clone(&losses)));
    }
}

/// Joins a connection with one to the target, until either side or a loss ends both.
async fn connect(
    inside: TcpStream,
    target: SocketAddr,
    delay: Duration,
    losses: Arc<Losses>,
) -> io::Result<()> {
    let outside = TcpStream::connect(target).await?;
    inside.set_nodelay(true)?;
    outside.set_nodelay(true)?;
    let (from_inside, to_inside) = inside.into_split();
    let (from_outside, to_outside) = outside.into_split();
    tokio::select! {
        ended = carry(from_inside, to_outside, delay, &losses) => ended,
        ended = carry(from_outside, to_inside, delay, &losses) => ended,
    }
}

/// Passes on what one side sends, each part after the delay.
async fn carry(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    delay: Duration,
    losses: &Losses,
) -> io::Result<()> {
    let (sent, mut arriving) = mpsc::channel::<(Instant, Vec<u8>)>(MAX_CHUNKS);
    let read = async move {
        let mut buffer = vec![0; CHUNK_BYTES];
        loop {
            let count = from.read(&mut buffer).await?;
            if count == 0 {
                return Ok::<(), io::Error>(());
            }
            if losses.takes_next() {
                return Err(ErrorKind::ConnectionReset.into());
            }
            let chunk = (Instant::now() + delay, buffer[..count].to_vec());
            if sent.send(chunk).await.is_err() {
                return Ok(());
            }
        }
    };
    let write = async move {
        while let Some((due, chunk)) = arriving.recv().await {
            sleep_until(due).await;
            to.write_all(&chunk).await?;
        }
        Ok::<(), io::Error>(())
    };
    tokio::try_join!(read, write).map(|_| ())
}

/// Chooses what is lost.
struct Losses {
    percent: u32,
    sum: AtomicU32,
}

impl Losses {
    /// Returns whether the next message is lost.
    fn takes_next(&self) -> bool {
        let before = self.sum.fetch_add(self.percent, Ordering::Relaxed);
        before.wrapping_add(self.percent) / 100 != before / 100
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Starts an echo server.
    async fn echo() -> SocketAddr {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
        let listener = listener.expect("a free port");
        let address = listener.local_addr().expect("bound");
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                tokio::spawn(async move {
                    let (mut from, mut to) = stream.split();
                    tokio::io::copy(&mut from, &mut to).await
                });
            }
        });
        address
    }

    async fn open(delay_ms: u64, lost_percent: u32) -> (FaultyLink, SocketAddr) {
        let fault = LinkFault {
            delay: Duration::from_millis(delay_ms),
            lost_percent,
        };
        let link = FaultyLink::open(echo().await, fault).await.expect("open");
        let address = link.url.trim_start_matches("http://").parse();
        (link, address.expect("an address"))
    }

    #[tokio::test]
    async fn bytes_arrive_in_order_after_the_round_trip_delay() {
        let (_link, address) = open(30, 0).await;
        let mut stream = TcpStream::connect(address).await.expect("connected");
        let started = Instant::now();
        let sent: Vec<u8> = (0..=u8::MAX).cycle().take(300_000).collect();
        let (mut from, mut to) = stream.split();
        let mut read = vec![0; sent.len()];
        let (written, answered) = tokio::join!(to.write_all(&sent), from.read_exact(&mut read));
        written.and(answered.map(|_| ())).expect("answered");
        assert!(read == sent, "the same bytes");
        assert!(started.elapsed() >= Duration::from_millis(60));
    }

    #[tokio::test]
    async fn a_lost_chunk_closes_its_connection_but_not_the_link() {
        // Every fourth chunk is lost, which here is the echo of the second byte.
        let (_link, address) = open(0, 25).await;
        let mut stream = TcpStream::connect(address).await.expect("connected");
        stream.write_all(b"a").await.expect("sent");
        assert_eq!(stream.read_u8().await.ok(), Some(b'a'));
        stream.write_all(b"b").await.expect("sent");
        assert!(stream.read_u8().await.is_err());
        let mut stream = TcpStream::connect(address).await.expect("connected");
        stream.write_all(b"c").await.expect("sent");
        assert_eq!(stream.read_u8().await.ok(), Some(b'c'));
    }

    #[tokio::test]
    async fn dropping_a_link_closes_its_connections() {
        let (link, address) = open(0, 0).await;
        let mut stream = TcpStream::connect(address).await.expect("connected");
        stream.write_all(b"a").await.expect("sent");
        assert_eq!(stream.read_u8().await.ok(), Some(b'a'));
        drop(link);
        assert!(stream.read_u8().await.is_err());
    }
}
