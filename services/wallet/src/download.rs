//! Responses that stream a file, a piece at a time.

use std::{
    convert::identity,
    io::{self, Read},
};

use axum::{
    body::Body,
    http::header::{CONTENT_LENGTH, CONTENT_TYPE},
    response::{IntoResponse, Response},
};
use futures_util::{Stream, stream};
use synod_wallet_hot::hot::Export;
use tokio::task::spawn_blocking;

/// The size of each piece of a download but the last, in bytes. It is a multiple of 3, so pieces in Base64 can be joined.
const PIECE_BYTES: usize = 3 * 128 * 1024;

/// Responds with an export of a media type.
pub(crate) fn download(export: Export, media_type: &str) -> Response {
    let head = [
        (CONTENT_TYPE, media_type.to_owned()),
        (CONTENT_LENGTH, export.length.to_string()),
    ];
    (head, Body::from_stream(pieces(export, identity))).into_response()
}

/// Returns the pieces of a file, each passed through `encode`. An error ends the connection before `Content-Length` is reached.
pub(crate) fn pieces(
    file: impl Read + Send + 'static,
    encode: fn(Vec<u8>) -> Vec<u8>,
) -> impl Stream<Item = io::Result<Vec<u8>>> {
    stream::try_unfold(file, move |mut file| async move {
        let read = spawn_blocking(move || {
            let mut piece = Vec::with_capacity(PIECE_BYTES);
            let count = (&mut file).take(PIECE_BYTES as u64).read_to_end(&mut piece);
            count.map(|count| (count > 0).then(|| (encode(piece), file)))
        });
        let piece = read.await?;
        piece.inspect_err(|error| tracing::error!(%error, "a download could not be read"))
    })
}
