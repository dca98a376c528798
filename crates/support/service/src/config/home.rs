//! `~/` in the settings from files and variables. The command line expands its own.

use synod_input::{HomeError, expand_home};
use toml::{Table, Value};

use super::{ConfigError, Origins};

/// Replaces a leading `~/` with the home directory, in every setting but a password.
pub(super) fn expand(settings: &mut Table, origins: &Origins) -> Result<(), ConfigError> {
    for (name, value) in settings {
        if name != "password" {
            expand_value(value).map_err(|error| origins.refuse(name, &error))?;
        }
    }
    Ok(())
}

fn expand_value(value: &mut Value) -> Result<(), HomeError> {
    match value {
        Value::String(text) => *text = expand_home(text.as_str())?.display().to_string(),
        Value::Array(items) => items.iter_mut().try_for_each(expand_value)?,
        Value::Table(rows) => rows.iter_mut().try_for_each(|(_, it)| expand_value(it))?,
        _ => {}
    }
    Ok(())
}
