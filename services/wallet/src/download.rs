//! Responses that stream an export.

use std::io::{self, Read as _};

use axum::{
    body::Body,
    http::header::{CONTENT_LENGTH, CONTENT_TYPE},
    response::{IntoResponse, Response},
};
use synod_wallet_hot::hot::Export;

/// The bytes that are read at a time.
const CHUNK_BYTES: u64 = 256 * 1024;

/// Responds with an export of a media type.
pub(crate) fn download(export: Export, media_type: &str) -> Response {
    let head = [
        (CONTENT_TYPE, media_type.to_owned()),
        (CONTENT_LENGTH, export.length.to_string()),
    ];
    let chunks = futures_util::stream::try_unfold(export, |mut export| async move {
        let read = move || {
            let mut chunk = Vec::new();
            export.by_ref().take(CHUNK_BYTES).read_to_end(&mut chunk)?;
            io::Result::Ok((!chunk.is_empty()).then_some((chunk, export)))
        };
        tokio::task::spawn_blocking(read).await?
    });
    (head, Body::from_stream(chunks)).into_response()
}
