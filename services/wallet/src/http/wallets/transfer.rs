//! Connects the body of a request to the blocking reader of backups, a piece at a time.

use std::{
    io::{self, ErrorKind, Read},
    time::Duration,
};

use axum::body::{Body, BodyDataStream, Bytes};
use futures_util::StreamExt as _;
use tokio::{runtime::Handle, time::timeout};

/// How long an upload may stall.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// A request's body, for a thread of the blocking pool.
pub(super) struct Upload {
    /// `None` after its end or an error.
    body: Option<BodyDataStream>,
    piece: Bytes,
    runtime: Handle,
}

impl Upload {
    pub(super) fn new(body: Body) -> Self {
        Self {
            body: Some(body.into_data_stream()),
            piece: Bytes::new(),
            runtime: Handle::current(),
        }
    }
}

impl Read for Upload {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.piece.is_empty() {
            let Some(mut body) = self.body.take() else {
                return Ok(0);
            };
            if let Some(piece) = self.runtime.block_on(next_piece(&mut body))? {
                (self.piece, self.body) = (piece, Some(body));
            }
        }
        let count = buffer.len().min(self.piece.len());
        buffer[..count].copy_from_slice(&self.piece.split_to(count));
        Ok(count)
    }
}

impl Drop for Upload {
    /// Discards the rest of a refused upload, because many clients read the response only after they have sent everything.
    fn drop(&mut self) {
        if let Some(mut body) = self.body.take() {
            let discard = async move { while let Ok(Some(_)) = next_piece(&mut body).await {} };
            self.runtime.spawn(discard);
        }
    }
}

async fn next_piece(body: &mut BodyDataStream) -> io::Result<Option<Bytes>> {
    let incomplete = |reason: &str| io::Error::new(ErrorKind::InvalidData, reason);
    let next = timeout(STALL_TIMEOUT, body.next()).await;
    let next = next.map_err(|_| incomplete("the upload has stalled"))?;
    next.transpose()
        .map_err(|_| incomplete("the upload ended early"))
}
