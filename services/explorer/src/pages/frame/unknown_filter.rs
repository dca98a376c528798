//! Finds a parameter of a page's query that none of its extractors reads.

use std::sync::{Arc, Mutex, PoisonError};

use axum::extract::Query;
use axum::http::request::Parts;
use serde::de::value::Error;
use serde::de::{DeserializeOwned, Error as _, Visitor};
use serde::{Deserializer, forward_to_deserialize_any};
use synod_service::{nearest_name, short_name};

use crate::texts::Texts;

/// The parameter of every page.
const LANGUAGE: &str = "lang";

/// The names in a request's query, and those that its page knows. All extractors of the request share them.
#[derive(Clone, Debug)]
pub(crate) struct FilterNames(Arc<Mutex<Names>>);

#[derive(Debug)]
struct Names {
    given: Vec<String>,
    known: Vec<&'static str>,
}

impl FilterNames {
    pub(crate) fn of(parts: &mut Parts) -> Self {
        let names = parts.extensions.get_or_insert_with(|| {
            let pairs = Query::<Vec<(String, String)>>::try_from_uri(&parts.uri);
            let pairs = pairs.map(|it| it.0).unwrap_or_default();
            Self(Arc::new(Mutex::new(Names {
                given: pairs.into_iter().map(|it| it.0).collect(),
                known: vec![LANGUAGE],
            })))
        });
        names.clone()
    }

    /// Notes that the page reads the fields of a `T`.
    pub(crate) fn know<T: DeserializeOwned>(&self) {
        let mut names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // It always fails, once it has seen the fields.
        let _ = T::deserialize(FieldNames(&mut names.known));
    }

    /// Names no filter, for a page whose remaining extractors do not run.
    pub(crate) fn forget(&self) {
        let mut names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        names.given.clear();
    }

    /// Returns the notice about the first unknown filter.
    pub(crate) fn notice(&self, t: &Texts) -> Option<String> {
        let names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut given = names.given.iter().map(String::as_str);
        let name = given.find(|name| !names.known.contains(name))?;
        let text = match nearest_name(name, names.known.iter().copied()) {
            Some(nearest) => t.lists.misspelled_filter.replace("{nearest}", nearest),
            None => t.lists.unknown_filter.to_owned(),
        };
        Some(text.replace("{name}", short_name(name)))
    }
}

/// Collects the names, with their aliases, that a struct announces to a deserializer.
struct FieldNames<'a>(&'a mut Vec<&'static str>);

impl<'de> Deserializer<'de> for FieldNames<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(Error::custom("only names are read"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.0.extend(fields);
        self.deserialize_any(visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}
