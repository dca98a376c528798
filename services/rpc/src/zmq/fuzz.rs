//! The invariants of the ZMTP relay.

use futures_util::FutureExt as _;
use tokio::sync::mpsc;

use super::frames::{GREETING_BYTES, LONG_FRAME, StreamPosition};
use super::relay::pass_subscriptions;

/// Checks, for the bytes after a greeting, that only whole short frames pass, and that chunks do not move message boundaries.
pub fn zmtp(bytes: &[u8]) {
    let greeting = [0_u8; GREETING_BYTES as usize];
    let stream = [&greeting[..], bytes].concat();
    let (sender, mut pongs) = mpsc::channel(stream.len());
    let mut passed = Vec::<u8>::new();
    let ended = pass_subscriptions(&stream[..], &mut passed, sender).now_or_never();
    assert!(matches!(ended, Some(Err(_))));
    let mut frames = &passed[greeting.len()..];
    while let [flags, length, rest @ ..] = frames {
        assert_eq!(flags & LONG_FRAME, 0);
        frames = &rest[usize::from(*length)..];
    }
    assert!(frames.is_empty());
    while let Ok(pong) = pongs.try_recv() {
        assert_eq!(usize::from(pong[1]), pong.len() - 2);
        assert!(pong[2..].starts_with(b"\x04PONG"));
    }
    let (mut whole, mut bytewise) = (StreamPosition::start(), StreamPosition::start());
    whole.advance(&stream);
    stream.chunks(1).for_each(|byte| bytewise.advance(byte));
    assert_eq!(whole.is_between_messages(), bytewise.is_between_messages());
}
