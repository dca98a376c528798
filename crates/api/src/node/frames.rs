//! The binary lists of `GET /v1/chain/blocks` and `POST /v1/mempool/raw`.

use bytes::{Buf as _, Bytes};

/// Splits a body into items that each follow their length in 4 bytes, little-endian; `None` if it ends within one.
#[must_use]
pub fn split(mut body: Bytes) -> Option<Vec<Bytes>> {
    let mut items = Vec::new();
    while !body.is_empty() {
        let length = body.try_get_u32_le().ok()? as usize;
        items.push((length <= body.len()).then(|| body.split_to(length))?);
    }
    Some(items)
}
