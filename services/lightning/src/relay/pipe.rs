//! The bytes of one connection.

use std::future::pending;
use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::time::timeout;

use crate::saved::Saved;

/// The bytes that wait for a state at once; the library keeps further ones.
const WAITING_BYTES: usize = 16 * 1024;
/// How long another node may take to read them; then the connection ends.
const WRITE_LIMIT: Duration = Duration::from_secs(60);

/// Passes bytes both ways until the library ends the connection, which it also does when the other node has.
pub(super) async fn pipe(
    library: &mut TcpStream,
    other: &mut TcpStream,
    saved: &Saved,
) -> io::Result<()> {
    library.set_nodelay(true)?;
    other.set_nodelay(true)?;
    let (from_library, mut to_library) = library.split();
    let (mut from_other, to_other) = other.split();
    let inward = async {
        // However it ends, the library is told.
        let _ = copy(&mut from_other, &mut to_library).await;
        let _ = to_library.shutdown().await;
        pending().await
    };
    tokio::select! {
        ended = outward(from_library, to_other, saved) => ended,
        never = inward => never,
    }
}

async fn outward(
    mut library: ReadHalf<'_>,
    mut other: WriteHalf<'_>,
    saved: &Saved,
) -> io::Result<()> {
    let mut bytes = Vec::with_capacity(WAITING_BYTES);
    while library.read_buf(&mut bytes).await? > 0 {
        // Security: the library has written all states that these bytes show before it sent them.
        saved.wait().await;
        timeout(WRITE_LIMIT, other.write_all(&bytes)).await??;
        bytes.clear();
    }
    Ok(())
}
