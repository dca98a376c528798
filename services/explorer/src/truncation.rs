//! Marks a response that was cut off at a limit.

/// The header that marks a body as cut off at a limit, for formats without a field or cursor that says so.
pub(crate) type TruncatedHeader = Option<[(&'static str, &'static str); 1]>;

/// Returns `X-Truncated: true`, or no header for a complete body.
pub(crate) fn truncated_header(is_truncated: bool) -> TruncatedHeader {
    is_truncated.then_some([("x-truncated", "true")])
}
