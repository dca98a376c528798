//! Connects subscribers to the PUB socket, and enforces the limits that the `zeromq` crate lacks. It also
//! responds to heartbeats, at which the crate would drop the subscriber.
//!
//! A subscriber that exceeds one is disconnected. ZMQ clients reconnect by themselves, and the sequence numbers
//! show what they missed.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use synod_service::SessionPermit;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;

use super::frames::{GREETING_BYTES, LONG_FRAME, StreamPosition, pong};

/// The most subscribers of one address; further ones are closed at once.
pub(super) const MAX_SUBSCRIBERS: usize = 32;
/// A subscriber's socket, and both ends of its connection to the PUB socket.
const SOCKETS_PER_SUBSCRIBER: u32 = 3;
/// The most bytes that wait for one subscriber: four full blocks with their transactions.
const MAX_BACKLOG_BYTES: usize = 32 << 20;
/// The most bytes that a subscriber may send, for its handshake and all its subscriptions.
const MAX_INBOUND_BYTES: usize = 64 << 10;
const CHUNK_BYTES: usize = 64 << 10;
/// What a queued chunk costs besides its content.
const CHUNK_OVERHEAD_BYTES: usize = 64;
/// The pause after a failure to accept, such as a lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Accepts subscribers until it is dropped. Each holds one of the `slots` while it is connected.
pub(super) async fn serve(listener: TcpListener, socket: SocketAddr, slots: Arc<Semaphore>) {
    let mut relays = JoinSet::new();
    loop {
        let Ok((subscriber, address)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_PAUSE).await;
            continue;
        };
        while relays.try_join_next().is_some() {}
        let slot = Arc::clone(&slots).try_acquire_owned().ok();
        let Some(slot) = slot.zip(SessionPermit::try_acquire(SOCKETS_PER_SUBSCRIBER)) else {
            tracing::debug!(%address, "too many ZMQ subscribers");
            continue;
        };
        relays.spawn(async move {
            let _slot = slot;
            if let Err(error) = relay(subscriber, socket).await {
                tracing::debug!(%address, %error, "a ZMQ subscriber is disconnected");
            }
        });
    }
}

async fn relay(mut subscriber: TcpStream, socket: SocketAddr) -> io::Result<()> {
    let mut socket = TcpStream::connect(socket).await?;
    subscriber.set_nodelay(true)?;
    socket.set_nodelay(true)?;
    let (from_subscriber, to_subscriber) = subscriber.split();
    let (from_socket, to_socket) = socket.split();
    let (pong_sender, pongs) = mpsc::channel(1);
    tokio::select! {
        ended = pass_subscriptions(from_subscriber, to_socket, pong_sender) => ended,
        ended = pass_messages(from_socket, to_subscriber, pongs, MAX_BACKLOG_BYTES) => ended,
    }
}

/// Security: the crate allocates whatever length a frame claims, so only short frames pass.
pub(super) async fn pass_subscriptions(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    pongs: mpsc::Sender<Vec<u8>>,
) -> io::Result<()> {
    // Peers exchange the greeting in parts, so each is passed on at once.
    tokio::io::copy(&mut (&mut from).take(GREETING_BYTES), &mut to).await?;
    let mut frame = [0; 2 + u8::MAX as usize];
    let mut passed = 0;
    while passed < MAX_INBOUND_BYTES {
        from.read_exact(&mut frame[..2]).await?;
        if frame[0] & LONG_FRAME != 0 {
            return Err(io::Error::other("it sent a frame of more than 255 bytes"));
        }
        let end = 2 + usize::from(frame[1]);
        from.read_exact(&mut frame[2..end]).await?;
        if let Some(response) = pong(&frame[..end]) {
            pongs.send(response).await.map_err(io::Error::other)?;
        } else {
            to.write_all(&frame[..end]).await?;
            passed += end;
        }
    }
    Err(io::Error::other("it sent too many subscriptions"))
}

/// Reads without waiting for the writer, until the backlog exceeds its limit.
async fn pass_messages(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    mut pongs: mpsc::Receiver<Vec<u8>>,
    max_backlog_bytes: usize,
) -> io::Result<()> {
    let capacity = Arc::new(Semaphore::new(max_backlog_bytes));
    let (queue, mut backlog) = mpsc::channel(max_backlog_bytes / CHUNK_OVERHEAD_BYTES);
    let read = async {
        let (mut buffer, mut position) = (vec![0; CHUNK_BYTES], StreamPosition::start());
        loop {
            let chunk = tokio::select! {
                length = from.read(&mut buffer) => buffer[..length?].to_vec(),
                Some(response) = pongs.recv(), if position.is_between_messages() => response,
            };
            if chunk.is_empty() {
                return Ok(());
            }
            position.advance(&chunk);
            let cost = u32::try_from(chunk.len() + CHUNK_OVERHEAD_BYTES).unwrap_or(u32::MAX);
            let share = Arc::clone(&capacity).try_acquire_many_owned(cost).ok();
            if share.is_none_or(|it| queue.try_send((chunk, it)).is_err()) {
                tracing::warn!("a ZMQ subscriber does not keep up, and is disconnected");
                return Err(io::Error::other("its backlog is too large"));
            }
        }
    };
    let write = async {
        while let Some((chunk, _share)) = backlog.recv().await {
            to.write_all(&chunk).await?;
        }
        Ok(())
    };
    tokio::select! {
        ended = read => ended,
        ended = write => ended,
    }
}

#[cfg(test)]
mod tests {
    use synod_harness::Random;

    use super::*;

    #[tokio::test]
    async fn a_subscriber_that_does_not_read_is_disconnected_at_the_limit() {
        const LIMIT: usize = 1 << 20;
        let (to_subscriber, _not_reading) = tokio::io::duplex(1);
        let mut endless = tokio::io::repeat(7).take(u64::MAX);
        let ended = pass_messages(&mut endless, to_subscriber, mpsc::channel(1).1, LIMIT).await;
        assert_eq!(
            ended.expect_err("refused").to_string(),
            "its backlog is too large"
        );
        let read = usize::try_from(u64::MAX - endless.limit()).expect("a size");
        assert!((LIMIT..=LIMIT + CHUNK_BYTES).contains(&read), "{read}");
    }

    #[tokio::test]
    async fn pings_get_pongs_and_do_not_count_against_the_inbound_limit() {
        let ping = b"\x04\x09\x04PING\0\x0aid";
        let count = MAX_INBOUND_BYTES / ping.len() + 2;
        let sent = [vec![0xff_u8; 64], ping.repeat(count), vec![0, 1, 1]].concat();
        let (sender, mut pongs) = mpsc::channel(count);
        let mut passed = Vec::<u8>::new();
        let ended = pass_subscriptions(&sent[..], &mut passed, sender).await;
        assert_eq!(
            ended.expect_err("closed").kind(),
            io::ErrorKind::UnexpectedEof
        );
        assert_eq!(passed[64..], [0, 1, 1]);
        assert_eq!(pongs.len(), count);
        assert_eq!(pongs.recv().await.expect("a pong"), b"\x04\x07\x04PONGid");
    }

    #[tokio::test]
    async fn arbitrary_bytes_yield_only_whole_pongs() {
        // The starts of frames and commands, which random bytes alone would rarely form.
        const PARTS: [&[u8]; 5] = [
            b"\x04\x05\x04PING",
            b"\x04\x09\x04PING",
            b"\x04\xff\x04PING",
            &[0; 2],
            &[0xff; 9],
        ];
        const MAX_PARTS: usize = 100;
        let (mut random, mut count) = (Random::new(1), 0);
        for _ in 0..2000 {
            let mut sent = vec![0xff_u8; 64];
            for _ in 0..random.index(MAX_PARTS) {
                match PARTS.get(random.index(2 * PARTS.len())) {
                    Some(part) => sent.extend_from_slice(part),
                    None => sent.push(u8::try_from(random.below(256)).expect("a byte")),
                }
            }
            sent.truncate(random.index(sent.len() + 1));
            StreamPosition::start().advance(&sent);
            let (sender, mut pongs) = mpsc::channel(MAX_PARTS);
            let ended = pass_subscriptions(&sent[..], tokio::io::sink(), sender).await;
            ended.expect_err("closed or refused");
            while let Some(pong) = pongs.recv().await {
                assert_eq!(usize::from(pong[1]), pong.len() - 2, "{sent:?}");
                assert!(pong[2..].starts_with(b"\x04PONG"), "{sent:?}");
                count += 1;
            }
        }
        assert!(count > 0);
    }

    #[tokio::test]
    async fn a_long_frame_does_not_reach_the_socket() {
        let allowed = [&[0xff; 64][..], &[0, 255], &[1; 255]].concat();
        let sent = [&allowed[..], &[LONG_FRAME], &(1_u64 << 40).to_be_bytes()].concat();
        let mut passed = Vec::new();
        let ended = pass_subscriptions(&sent[..], &mut passed, mpsc::channel(1).0).await;
        assert_eq!(ended.expect_err("refused").kind(), io::ErrorKind::Other);
        assert_eq!(passed, allowed);
    }
}
