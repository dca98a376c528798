//! One connection: reads lines, writes responses and notifications.

use std::io::{self, Write as _};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use synod_explorer_index::offload;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::codec::{AnyDelimiterCodec, AnyDelimiterCodecError, FramedRead};

use super::message::{self, Code, Message, Request, RpcError, error_line};
use super::session::Session;

/// How long a client may take to read one response; then it is disconnected.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the rest of a client's input is discarded after a fatal error.
const LINGER: Duration = Duration::from_secs(1);
/// The least time between two updates of the subscriptions that no request asked for.
const UPDATE_INTERVAL: Duration = Duration::from_millis(10);
/// The wait before an update is tried again while the database is busy or unreachable.
const UPDATE_RETRY: Duration = Duration::from_millis(500);

/// Sends an error to a connection that is not served, if that needs no wait.
pub(super) fn refuse(stream: TcpStream, error: &RpcError) {
    if let Ok(mut stream) = stream.into_std() {
        let _ = stream.write(error_line(error).as_bytes());
    }
}

/// Serves a connection until either side ends it.
pub(super) fn run(stream: TcpStream, mut session: Session) -> BoxFuture<'static, io::Result<()>> {
    Box::pin(async move {
        stream.set_nodelay(true)?;
        let limit = session.config.max_line_bytes;
        let codec = AnyDelimiterCodec::new_with_max_length(b"\n".to_vec(), Vec::new(), limit);
        let mut lines = FramedRead::new(stream, codec);
        offload::scope(exchange(&mut lines, &mut session)).await?;
        // Closing with unread input resets the connection, and the client might lose the last error.
        let mut stream = lines.into_inner();
        stream.shutdown().await?;
        let _ = timeout(LINGER, tokio::io::copy(&mut stream, &mut tokio::io::sink())).await;
        Ok(())
    })
}

async fn exchange(
    lines: &mut FramedRead<TcpStream, AnyDelimiterCodec>,
    session: &mut Session,
) -> io::Result<()> {
    let mut changes = session.explorer.snapshots.changes();
    let mut repeat_tip = session.config.repeat_tip.subscribe();
    let (mut last_read, mut next_update) = (Instant::now(), Instant::now());
    while !session.is_closing {
        // Correctness: a line that is buffered already arrived before the last wait for the index.
        session.has_waited_for_index &= lines.read_buffer().contains(&b'\n');
        let changed = async {
            sleep_until(next_update).await;
            changes.changed().await
        };
        let output = tokio::select! {
            line = lines.next() => {
                last_read = Instant::now();
                match line {
                    None => return Ok(()),
                    Some(Ok(line)) => respond(session, &line).await,
                    Some(Err(AnyDelimiterCodecError::Io(error))) => return Err(error),
                    Some(Err(AnyDelimiterCodecError::MaxChunkLengthExceeded)) => {
                        let limit = session.config.max_line_bytes;
                        fail(session, &RpcError::limit("bytes in a line", limit))
                    }
                }
            }
            Ok(()) = changed, if !session.subscriptions.is_empty() => match session.follow().await {
                Ok(()) => {
                    next_update = Instant::now() + UPDATE_INTERVAL;
                    session.subscriptions.take_notifications()
                }
                Err(error) if error.code == Code::Busy => {
                    next_update = Instant::now() + UPDATE_RETRY;
                    changes.mark_changed();
                    continue;
                }
                Err(error) => fail(session, &error),
            },
            Ok(()) = repeat_tip.changed() => {
                session.subscriptions.repeat_tip();
                session.subscriptions.take_notifications()
            }
            () = sleep_until(last_read + session.config.idle_timeout) => return Ok(()),
        };
        timeout(WRITE_TIMEOUT, lines.get_mut().write_all(output.as_bytes())).await??;
    }
    Ok(())
}

/// Returns the last line of a session.
fn fail(session: &mut Session, error: &RpcError) -> String {
    session.is_closing = true;
    error_line(error)
}

/// Handles a line and returns the lines to send.
async fn respond(session: &mut Session, line: &[u8]) -> String {
    if line.trim_ascii().is_empty() {
        return String::new();
    }
    match message::parse(line, session.config.max_batch) {
        // Security: a web page can send an HTTP request here; its body is never reached.
        Err(error) if error.code == Code::Parse => fail(session, &error),
        Err(error) => error_line(&error),
        Ok(Message::Single(request)) => {
            let response = execute(session, request).await;
            let response = response.map(|it| it + "\n").unwrap_or_default();
            session.subscriptions.take_notifications() + &response
        }
        // Correctness: the notifications may be about subscriptions that this batch made, so they come after it.
        Ok(Message::Batch(requests)) => {
            execute_batch(session, requests).await + &session.subscriptions.take_notifications()
        }
    }
}

async fn execute_batch(session: &mut Session, requests: Vec<Request>) -> String {
    let limit = session.config.max_batch_response_bytes;
    let mut output = String::new();
    for mut request in requests {
        if output.len() > limit {
            request.call = Err(RpcError::limit("bytes in the response to a batch", limit));
        }
        if let Some(response) = execute(session, request).await {
            output.push(if output.is_empty() { '[' } else { ',' });
            output.push_str(&response);
        }
    }
    if !output.is_empty() {
        output.push_str("]\n");
    }
    output
}

async fn execute(session: &mut Session, request: Request) -> Option<String> {
    let result = match request.call {
        Ok(call) => session.call(&call).await,
        Err(error) => Err(error),
    };
    Some(message::response(&request.id?, result.as_ref()))
}
