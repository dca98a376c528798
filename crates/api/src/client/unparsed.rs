//! Responses that may be large.

use std::marker::PhantomData;

use bytes::Bytes;
use serde::de::DeserializeOwned;

use super::ClientError;

/// The JSON of a `T`, for a caller that parses large responses on another thread.
#[derive(Debug)]
pub struct Unparsed<T>(Bytes, PhantomData<fn() -> T>);

impl<T: DeserializeOwned> Unparsed<T> {
    pub(super) fn new(json: Bytes) -> Self {
        Self(json, PhantomData)
    }

    /// Returns the size in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.0.len()
    }

    /// Parses the response.
    ///
    /// # Errors
    /// It is not a `T`.
    pub fn parse(&self) -> Result<T, ClientError> {
        serde_json::from_slice(&self.0).map_err(|error| ClientError::Body(error.to_string()))
    }
}
