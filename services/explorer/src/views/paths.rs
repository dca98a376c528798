//! The paths of pages, for search results and links.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use synod_primitives::{OutPoint, Txid};

/// All but the unreserved characters of RFC 3986 and the slash.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~')
    .remove(b'/');

/// Writes text as a value in a query.
pub(crate) fn encode(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).to_string()
}

/// Rows on one page of any list.
pub(crate) const ROWS: usize = 50;

/// The path to an `input` or `output` on its transaction's page. The page finds the part that it
/// is in.
pub(crate) fn end_path(txid: Txid, end: &str, index: u32) -> String {
    if (index as usize) < ROWS {
        format!("/tx/{txid}#{end}-{index}")
    } else {
        format!("/tx/{txid}?{end}s={index}#{end}-{index}")
    }
}

/// The path to an output on its transaction's page.
pub(crate) fn output_path(outpoint: OutPoint) -> String {
    end_path(outpoint.txid, "output", outpoint.vout)
}
