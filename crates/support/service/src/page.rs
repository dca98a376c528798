//! Pagination: the query parameters `limit` and `cursor`, and the next cursor of a response.
//!
//! An operation names [`PageQuery`] in `params(...)`. [`docs::complete`](crate::docs::complete) then
//! documents `next_cursor` in its response, or the header `Next-Cursor` if that is a bare array.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::str::FromStr;

use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Deserializer, Serialize, de};
use utoipa::openapi::RefOr;
use utoipa::{IntoParams, IntoResponses};

use crate::{ApiError, Json, ProblemKind, document_problems};

/// The greatest `limit`.
pub const MAX_LIMIT: usize = 1000;
/// The default limit of a list that is returned whole unless the request has a `limit`.
pub const ALL: usize = usize::MAX;
/// The header with the next cursor of a list that is a bare array.
pub(crate) const NEXT_CURSOR: &str = "Next-Cursor";

const GONE: ProblemKind = ProblemKind {
    status: 410,
    code: "cursor-gone",
    meaning: "The item of the cursor is no longer listed: read from the start",
};

/// Documents the error of [`PageQuery::select`] in `responses(...)`.
pub struct CursorGone;

impl IntoResponses for CursorGone {
    fn responses() -> BTreeMap<String, RefOr<utoipa::openapi::Response>> {
        document_problems(&[GONE])
    }
}

/// Which page of a list is requested.
#[derive(Debug, Clone, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PageQuery {
    /// The maximum number of items, 1 to 1000.
    #[serde(default, deserialize_with = "limit")]
    #[param(minimum = 1, maximum = 1000)]
    pub limit: Option<usize>,
    /// The next cursor of the previous page.
    pub cursor: Option<String>,
}

fn limit<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<usize>, D::Error> {
    match usize::deserialize(deserializer)? {
        limit @ 1..=MAX_LIMIT => Ok(Some(limit)),
        _ => Err(de::Error::custom(format!("expected 1 to {MAX_LIMIT}"))),
    }
}

impl PageQuery {
    /// Parses the cursor, for a list that is read from a database and makes its own cursors.
    ///
    /// # Errors
    /// 400 if it is not a `T`.
    pub fn parse_cursor<T: FromStr>(&self) -> Result<Option<T>, ApiError> {
        let invalid = |_| {
            ApiError::bad_request("The query parameter `cursor` is not a cursor of this list.")
                .with("field", "cursor")
                .with_hint("Send the next cursor of the previous page unchanged.")
        };
        let cursor = self.cursor.as_deref().map(str::parse);
        cursor.transpose().map_err(invalid)
    }

    /// Selects the requested page of a whole list, whose items have unique keys.
    ///
    /// The cursor identifies the first item of the next page. Pages therefore stay aligned when items
    /// are added, or when those already read are removed.
    ///
    /// # Errors
    /// 400 for a malformed cursor; 410 ([`CursorGone`]) if its item has been removed.
    pub fn select<T, K: Hash>(
        &self,
        items: impl IntoIterator<Item = T>,
        default_limit: usize,
        key: impl Fn(&T) -> K,
    ) -> Result<Page<T>, ApiError> {
        let cursor_of = |item: &T| {
            let mut hasher = DefaultHasher::new();
            key(item).hash(&mut hasher);
            hasher.finish()
        };
        let start: Option<u64> = self.parse_cursor()?;
        let is_before = |item: &T| start.is_some_and(|it| it != cursor_of(item));
        let mut rest = items.into_iter().skip_while(is_before);
        let limit = self.limit.unwrap_or(default_limit);
        let items: Vec<T> = rest.by_ref().take(limit).collect();
        if start.is_some() && items.is_empty() {
            let error = GONE.error("The item of the cursor is no longer listed.");
            return Err(error.with_hint("Read the list from the start, without `cursor`."));
        }
        let next_cursor = rest.next().map(|it| cursor_of(&it).to_string());
        Ok(Page { items, next_cursor })
    }
}

/// A part of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page<T> {
    /// The items.
    pub items: Vec<T>,
    /// The `cursor` of the next page; `None` on the last.
    pub next_cursor: Option<String>,
}

impl<T> Page<T> {
    /// Puts the items into a response body, and the cursor beside its fields.
    pub fn into_body<B>(self, body: impl FnOnce(Vec<T>) -> B) -> Paged<B> {
        Paged {
            body: body(self.items),
            next_cursor: self.next_cursor,
        }
    }
}

impl<T: Serialize> Page<T> {
    /// Responds with a bare array, and the cursor in the header `Next-Cursor`.
    pub fn into_array(self) -> Response {
        let header = self.next_cursor.map(|cursor| [(NEXT_CURSOR, cursor)]);
        (header, Json(self.items)).into_response()
    }
}

/// A response body with the additional field `next_cursor`.
#[derive(Debug, Clone, Serialize)]
pub struct Paged<B> {
    /// The other fields.
    #[serde(flatten)]
    pub body: B,
    /// The `cursor` of the next page; `None` on the last.
    pub next_cursor: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(items: &[u32], limit: usize, cursor: Option<String>) -> Result<Page<u32>, u16> {
        let limit = Some(limit);
        let page = PageQuery { limit, cursor }.select(items.iter().copied(), ALL, |it| *it);
        page.map_err(|error| error.status().as_u16())
    }

    #[test]
    fn pages_of_any_size_add_up_to_the_list() {
        for (length, limit) in (0..8).flat_map(|length| (1..9).map(move |it| (length, it))) {
            let all: Vec<u32> = (0..length).collect();
            let (mut read, mut cursor) = (Vec::new(), None);
            for _ in 0..all.len().div_ceil(limit).max(1) {
                let page = page(&all, limit, cursor).expect("a page");
                assert!(page.items.len() <= limit);
                read.extend(page.items);
                cursor = page.next_cursor;
            }
            assert_eq!((read, cursor), (all, None), "limit {limit}");
        }
    }

    #[test]
    fn a_cursor_outlives_changes_to_other_items() {
        let cursor = page(&[1, 2, 3, 4], 2, None).expect("a page").next_cursor;
        let next = |items: &[u32]| page(items, 2, cursor.clone()).map(|it| it.items);
        assert_eq!(next(&[3, 4]), Ok(vec![3, 4]));
        assert_eq!(next(&[0, 1, 2, 3, 4]), Ok(vec![3, 4]));
        assert_eq!(next(&[1, 2, 4]), Err(410));
        assert_eq!(page(&[1], 2, Some("x".to_owned())), Err(400));
    }
}
