//! The file and line, variable or flag that each setting comes from, for error messages.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use toml::Value;
use toml::de::{DeTable, DeValue};

use super::http::{LISTS, key_of};

/// Where a setting was set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Location {
    /// In a file.
    File {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
    },
    /// By an environment variable.
    Variable(String),
    /// By a command-line flag, without its dashes.
    Flag(String),
}

impl Location {
    /// Names the flag that sets a setting: programs give lists and tables item by item, by a
    /// flag in the singular.
    pub(super) fn flag(name: &str, value: &Value) -> Self {
        let is_repeated = matches!(value, Value::Array(_) | Value::Table(_));
        let singular = name.strip_suffix('s').filter(|_| is_repeated);
        let listed = LISTS.iter().find(|it| it.1 == name).map(|it| it.0);
        Self::Flag(listed.or(singular).unwrap_or(name).replace('_', "-"))
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File { path, line } => write!(f, "{}:{line}", path.display()),
            Self::Variable(name) => write!(f, "the variable {name}"),
            Self::Flag(name) => write!(f, "the flag --{name}"),
        }
    }
}

/// The location of each setting, by the names of its enclosing tables and its own.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Locations(BTreeMap<Vec<String>, Location>);

impl Locations {
    /// Records the line of each key in a TOML file.
    pub(super) fn add_file(&mut self, file: &Path, text: &str) -> Result<(), toml::de::Error> {
        let root = DeTable::parse(text)?;
        let mut tables = vec![(Vec::new(), root.get_ref())];
        while let Some((parent, table)) = tables.pop() {
            for (key, value) in table {
                let names = [&parent[..], &[key_of(key.get_ref()).to_owned()]].concat();
                if let DeValue::Table(inner) = value.get_ref() {
                    tables.push((names.clone(), inner));
                }
                let before = text.get(..key.span().start).unwrap_or(text);
                let line = 1 + before.matches('\n').count();
                let path = file.to_owned();
                self.0.insert(names, Location::File { path, line });
            }
        }
        Ok(())
    }

    /// Records the location of a value, its keys and its enclosing tables, over any earlier one.
    pub(super) fn add(&mut self, path: &[String], value: &Value, location: &Location) {
        for length in 1..=path.len() {
            self.0.insert(path[..length].to_vec(), location.clone());
        }
        for (key, inner) in value.as_table().into_iter().flatten() {
            self.add(&[path, std::slice::from_ref(key)].concat(), inner, location);
        }
    }

    /// Returns the longest prefix of a path whose location is known, and that location.
    pub(super) fn find<'a>(&self, path: &'a [String]) -> Option<(&'a [String], &Location)> {
        let mut prefixes = (1..=path.len()).rev().map(|length| &path[..length]);
        prefixes.find_map(|prefix| Some((prefix, self.0.get(prefix)?)))
    }
}
