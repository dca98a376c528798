//! Layered configuration: command line over environment over file over defaults.
//!
//! figment merges the layers and deserializes the result. Unknown names are refused in every layer,
//! so a misspelled setting is never ignored. An error names the file and line, the variable or the
//! flag that it comes from.
//!
//! A variable is read as the type of its setting: a string as it is, a number, or a comma-separated
//! list. TOML syntax works too. figment's own `Env` provider is not used, because it guesses the
//! type from the text and has no comma-separated lists.

mod home;
mod http;
mod location;
mod variable;

use std::fmt;
use std::path::{Path, PathBuf};

use figment::Figment;
use figment::error::Kind;
use figment::providers::Serialized;
use serde::de::value::Error as SerdeError;
use serde::de::{DeserializeOwned, Error as _};
use toml::Table;

pub use http::{HttpArguments, HttpLimits, HttpSettings, ListenerArguments};
use location::{Location, Locations};

/// The maximum size of a configuration file, in bytes.
const MAX_FILE_BYTES: u64 = 1024 * 1024;

/// Why the configuration could not be loaded.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read the configuration file {path}: {error}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        error: std::io::Error,
    },
    /// The file is not TOML.
    #[error("invalid configuration file {path}: {error}")]
    Syntax {
        /// The file.
        path: PathBuf,
        /// Where and why.
        error: Box<toml::de::Error>,
    },
    /// A name is unknown or a value is invalid; the text has the source, the name and the reason.
    #[error("invalid configuration: {0}")]
    Value(String),
}

/// Where one setting comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    /// No source sets it.
    Default,
    /// The settings file.
    File(PathBuf),
    /// An environment variable, by name; for a table, the last one that sets a key.
    Variable(String),
    /// The command line.
    CommandLine,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::File(path) => write!(f, "file {}", path.display()),
            Self::Variable(name) => write!(f, "environment {name}"),
            Self::CommandLine => f.write_str("command line"),
        }
    }
}

/// The source of each setting; for a table, the source with the highest precedence that set a key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Origins(Locations);

impl Origins {
    /// Returns where a setting comes from.
    #[must_use]
    pub fn of(&self, name: &str) -> Origin {
        match self.0.find(&[http::key_of(name).to_owned()]) {
            None => Origin::Default,
            Some((_, Location::File { path, .. })) => Origin::File(path.clone()),
            Some((_, Location::Variable(name))) => Origin::Variable(name.clone()),
            Some((_, Location::Flag(_))) => Origin::CommandLine,
        }
    }

    /// Returns an error for a value that has the right type but is invalid, such as a malformed URL.
    #[must_use]
    pub fn refuse(&self, name: &str, reason: &dyn fmt::Display) -> ConfigError {
        self.error(&[name.to_owned()], reason)
    }

    fn error(&self, path: &[String], reason: &dyn fmt::Display) -> ConfigError {
        ConfigError::Value(match self.0.find(path) {
            Some((name, location)) => format!("{location}: {}: {reason}", name.join(".")),
            None if path.is_empty() => reason.to_string(),
            None => format!("{}: {reason}", path.join(".")),
        })
    }
}

/// The sources of settings, lowest precedence first.
#[derive(Debug, Default)]
pub struct Sources<'a> {
    /// A TOML file, if there is one.
    pub file: Option<&'a Path>,
    /// The environment, and the prefix of this service's variables (`SYNOD_MINER_`).
    pub environment: Option<(&'a str, Vec<(String, String)>)>,
    /// The settings from the command line.
    pub flags: Table,
}

impl<'a> Sources<'a> {
    /// Adds the process's variables that begin with a prefix.
    #[must_use]
    pub fn with_environment(mut self, prefix: &'a str) -> Self {
        let variables = std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
            .collect();
        self.environment = Some((prefix, variables));
        self
    }

    /// Reads the settings.
    ///
    /// # Errors
    /// The file cannot be read, or a name is unknown, or a value has the wrong type.
    pub fn load<T: DeserializeOwned>(self) -> Result<T, ConfigError> {
        self.load_with_origins().map(|(settings, _)| settings)
    }

    /// Reads the settings, and returns where each comes from.
    ///
    /// # Errors
    /// As [`Sources::load`].
    pub fn load_with_origins<T: DeserializeOwned>(self) -> Result<(T, Origins), ConfigError> {
        let (settings, flags, origins) = self.read()?;
        extract(settings, &flags, origins)
    }

    /// Reads a service's own settings, and those that all services have. `own_limits` are the keys that the service
    /// adds to the table `limits`.
    ///
    /// # Errors
    /// As [`Sources::load`].
    pub fn load_service<T: DeserializeOwned>(
        self,
        own_limits: &[&str],
    ) -> Result<(T, HttpSettings, Origins), ConfigError> {
        let (mut settings, mut flags, origins) = self.read()?;
        // With `serde(flatten)`, errors would lose their key, and variables their type.
        let [shared, shared_flags] =
            [&mut settings, &mut flags].map(|layer| http::split_off(layer, own_limits));
        let (http, origins) = extract(shared, &shared_flags, origins)?;
        let (own, origins) = extract(settings, &flags, origins)?;
        Ok((own, http, origins))
    }

    /// Returns the file with the variables over it, and the flags.
    fn read(self) -> Result<(Table, Table, Origins), ConfigError> {
        let mut locations = Locations::default();
        let mut settings = match self.file {
            Some(path) => read_file(path, &mut locations)?,
            None => Table::new(),
        };
        let (prefix, mut variables) = self.environment.unwrap_or_default();
        variable::remove_service_links(&mut variables);
        variables.sort();
        for (name, text) in variables {
            let Some(path) = variable::path(&name, prefix) else {
                continue;
            };
            let value = variable::value(text);
            locations.add(&path, &value, &Location::Variable(name.clone()));
            variable::insert(&mut settings, &path, value).ok_or_else(|| {
                ConfigError::Value(format!("the variable {name}: its setting is not a table"))
            })?;
        }
        for (name, value) in &self.flags {
            locations.add(
                std::slice::from_ref(name),
                value,
                &Location::flag(name, value),
            );
        }
        Ok((settings, self.flags, Origins(locations)))
    }
}

/// Merges the flags over the other settings and deserializes the result.
///
/// Variables start as strings. Each time one turns out to be of another type, it is converted and
/// the extraction is repeated; a value is converted once at most.
fn extract<T: DeserializeOwned>(
    mut settings: Table,
    flags: &Table,
    origins: Origins,
) -> Result<(T, Origins), ConfigError> {
    loop {
        // A conversion may have split a list of paths.
        home::expand(&mut settings, &origins)?;
        let layers = Figment::from(Serialized::defaults(&settings));
        let error = match layers.merge(Serialized::defaults(flags)).extract() {
            Ok(extracted) => return Ok((extracted, origins)),
            Err(error) => error,
        };
        if let Kind::InvalidType(_, expected) = &error.kind
            && let Some((_, Location::Variable(_))) = origins.0.find(&error.path)
            && variable::convert(&mut settings, &error.path, expected).is_some()
        {
            continue;
        }
        // figment puts stray quotes into these two messages.
        let reason = match &error.kind {
            Kind::UnknownField(name, all) => SerdeError::unknown_field(name, all).to_string(),
            Kind::UnknownVariant(name, all) => SerdeError::unknown_variant(name, all).to_string(),
            Kind::MissingField(name) if name == "data" => {
                "no data directory is set; add --data DIR".to_owned()
            }
            other => other.to_string(),
        };
        return Err(origins.error(&error.path, &reason));
    }
}

fn read_file(path: &Path, locations: &mut Locations) -> Result<Table, ConfigError> {
    let io = |error| ConfigError::Io {
        path: path.to_owned(),
        error,
    };
    let file = std::fs::File::open(path).map_err(io)?;
    let text = synod_input::read_text_up_to(file, MAX_FILE_BYTES).map_err(io)?;
    let syntax = |error| ConfigError::Syntax {
        path: path.to_owned(),
        error: Box::new(error),
    };
    locations.add_file(path, &text).map_err(syntax)?;
    let mut settings: Table = text.parse().map_err(syntax)?;
    for (alias, key) in http::LISTS {
        if let Some(list) = settings.remove(alias)
            && settings.insert(key.to_owned(), list).is_some()
        {
            let path = path.display();
            return Err(ConfigError::Value(format!(
                "{path}: set either {key} or {alias}"
            )));
        }
    }
    Ok(settings)
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(deny_unknown_fields, default)]
    struct Settings {
        listen: String,
        threads: u16,
        limits: Inner,
    }

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(deny_unknown_fields, default)]
    struct Inner {
        grace_ms: u64,
        names: Vec<String>,
        ports: Vec<u16>,
        is_fast: Option<bool>,
        kind: Kind,
    }

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(rename_all = "lowercase")]
    enum Kind {
        #[default]
        Quick,
        Slow,
    }

    impl Default for Settings {
        fn default() -> Self {
            Self {
                listen: "default".to_owned(),
                threads: 1,
                limits: Inner::default(),
            }
        }
    }

    fn load(file: &str, variables: &[(&str, &str)], flags: &str) -> Result<Settings, ConfigError> {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("settings.toml");
        std::fs::write(&path, file).expect("written");
        let variables = variables
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let sources = Sources {
            file: Some(&path),
            environment: Some(("SYNOD_TEST_", variables.collect())),
            flags: flags.parse().expect("flags"),
        };
        sources.load()
    }

    #[test]
    fn flags_override_the_environment_which_overrides_the_file() {
        let file = "listen = 'file'\nthreads = 2\n[limits]\ngrace_ms = 5";
        let settings = load(file, &[], "").expect("valid");
        assert_eq!((settings.listen.as_str(), settings.threads), ("file", 2));
        let environment = [
            ("SYNOD_TEST_THREADS", "3"),
            ("SYNOD_TEST_LISTEN", "127.0.0.1:1"),
            ("SYNOD_TEST_LIMITS__NAMES", "[\"a\"]"),
            ("SYNOD_OTHER", "x"),
        ];
        let settings = load(file, &environment, "").expect("valid");
        assert_eq!(
            (settings.listen.as_str(), settings.threads),
            ("127.0.0.1:1", 3)
        );
        assert_eq!(
            settings.limits,
            Inner {
                grace_ms: 5,
                names: vec!["a".to_owned()],
                ..Inner::default()
            }
        );
        let settings = load(file, &environment, "threads = 4\n[limits]\ngrace_ms = 6");
        let settings = settings.expect("valid");
        assert_eq!((settings.threads, settings.limits.grace_ms), (4, 6));
        assert_eq!(load("", &[], "").expect("valid"), Settings::default());
    }

    #[test]
    fn each_setting_says_where_it_comes_from() {
        let sources = Sources {
            file: None,
            environment: Some((
                "SYNOD_TEST_",
                vec![
                    ("SYNOD_TEST_LIMITS__GRACE_MS".to_owned(), "3".to_owned()),
                    ("SYNOD_TEST_LISTEN".to_owned(), "here".to_owned()),
                ],
            )),
            flags: "listen = 'there'".parse().expect("flags"),
        };
        let (settings, origins): (Settings, Origins) = sources.load_with_origins().expect("valid");
        assert_eq!((settings.listen.as_str(), settings.threads), ("there", 1));
        let told = ["listen", "limits", "threads"].map(|name| origins.of(name).to_string());
        assert_eq!(
            told,
            [
                "command line",
                "environment SYNOD_TEST_LIMITS__GRACE_MS",
                "default"
            ]
        );
    }

    #[test]
    fn a_list_in_a_variable_is_separated_by_commas_or_a_single_value_or_toml() {
        let names = |value: &str| {
            let settings = load("", &[("SYNOD_TEST_LIMITS__NAMES", value)], "");
            settings.expect("valid").limits.names
        };
        assert_eq!(names("http://a:1"), ["http://a:1"]);
        assert_eq!(
            names("http://a:1, http://b:2,"),
            ["http://a:1", "http://b:2"]
        );
        assert_eq!(names("[\"a,b\", \"c\"]"), ["a,b", "c"]);
        assert_eq!(
            names("7"),
            ["7"],
            "text that looks like a number stays text"
        );
        assert!(names("").is_empty());
        let numbers = load("", &[("SYNOD_TEST_LIMITS__PORTS", "1,2")], "");
        assert_eq!(numbers.expect("valid").limits.ports, [1, 2]);
    }

    #[test]
    fn an_environment_variable_is_parsed_as_the_type_of_its_setting() {
        let variables = [
            ("SYNOD_TEST_LISTEN", "12"),
            ("SYNOD_TEST_LIMITS__IS_FAST", "true"),
            ("SYNOD_TEST_LIMITS__KIND", "slow"),
        ];
        let settings = load("", &variables, "").expect("valid");
        assert_eq!(settings.listen, "12");
        assert_eq!(settings.limits.is_fast, Some(true));
        assert_eq!(settings.limits.kind, Kind::Slow);
        let whole = load("", &[("SYNOD_TEST_LIMITS", "{ grace_ms = 4 }")], "");
        assert_eq!(whole.expect("valid").limits.grace_ms, 4);
        let variables = [
            ("SYNOD_TEST_THREADS", "1_000"),
            ("SYNOD_TEST_LISTEN", "'a b'"),
        ];
        let settings = load("", &variables, "").expect("valid");
        assert_eq!((settings.threads, settings.listen.as_str()), (1_000, "a b"));
        assert!(load("threads = '3'", &[], "").is_err(), "a file has types");
        let item = load("", &[("SYNOD_TEST_LIMITS__PORTS", "1,x")], "");
        let item = item.expect_err("refused").to_string();
        assert!(
            item.contains("SYNOD_TEST_LIMITS__PORTS: limits.ports: "),
            "{item}"
        );
    }

    #[test]
    fn an_error_names_the_file_and_line_the_variable_or_the_flag() {
        let said = |file: &str, variables: &[(&str, &str)], flags: &str| {
            load(file, variables, flags)
                .expect_err("refused")
                .to_string()
        };
        let wrong = said("listen = 'a'\n\nthreads = 'many'", &[], "");
        assert!(wrong.contains("settings.toml:3: threads: "), "{wrong}");
        let nested = said("# limits\n[limits]\ngrace_ms = 1\ngrace = 2", &[], "");
        assert!(
            nested.contains("settings.toml:4: limits.grace: unknown field"),
            "{nested}"
        );
        let item = said("[limits]\nports = [1,\n 'x']", &[], "");
        assert!(item.contains("settings.toml:2: limits.ports: "), "{item}");
        let variable = said("threads = 3", &[("SYNOD_TEST_THREADS", "many")], "");
        assert!(
            variable.contains("the variable SYNOD_TEST_THREADS: threads: "),
            "{variable}"
        );
        let flag = said("", &[], "log_form = 'json'");
        assert!(flag.contains("the flag --log-form: log_form: "), "{flag}");
        let part = said("", &[], "limits = { names = [3] }");
        assert!(part.contains("the flag --limit: limits.names: "), "{part}");
    }

    #[test]
    fn a_validation_error_after_loading_names_the_file_and_line() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("settings.toml");
        std::fs::write(&path, "threads = 1\nlisten = 'nowhere'").expect("written");
        let sources = Sources {
            file: Some(&path),
            ..Sources::default()
        };
        let (_, origins): (Settings, Origins) = sources.load_with_origins().expect("valid");
        let refused = origins.refuse("listen", &"no such place").to_string();
        assert!(
            refused.ends_with("settings.toml:2: listen: no such place"),
            "{refused}"
        );
    }

    #[test]
    fn unknown_names_are_refused_from_every_source() {
        assert!(matches!(
            load("thread = 2", &[], ""),
            Err(ConfigError::Value(_))
        ));
        assert!(load("", &[("SYNOD_TEST_THREAD", "2")], "").is_err());
        assert!(load("", &[], "limits = { grace = 1 }").is_err());
        assert!(matches!(
            load("threads = 2", &[("SYNOD_TEST_THREADS__X", "2")], ""),
            Err(ConfigError::Value(text)) if text.contains("SYNOD_TEST_THREADS__X")
        ));
        assert!(matches!(
            load("threads = ", &[], ""),
            Err(ConfigError::Syntax { .. })
        ));
    }
}
