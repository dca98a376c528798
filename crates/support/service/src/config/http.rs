//! The settings and options that every service has.

use clap::Args;
use serde::{Deserialize, Serialize};
use toml::{Table, Value};

use crate::logging::{self, LogFormat, LoggingError};
use crate::{AccessPolicy, Limits, Rate, TrustedProxy, WebOrigin};

/// The keys of [`HttpSettings`].
const KEYS: [&str; 6] = [
    "allowed_hosts",
    "allowed_origins",
    "trusted_proxies",
    "limits",
    "log",
    "log_format",
];
/// The name of each list's option, which is accepted as a key too, and its key.
pub(super) const LISTS: [(&str, &str); 3] = [
    ("allowed_host", "allowed_hosts"),
    ("allowed_origin", "allowed_origins"),
    ("trusted_proxy", "trusted_proxies"),
];
/// The default of [`HttpLimits::request_burst`].
const REQUEST_BURST: u32 = 200;

/// The settings of a service's listeners and log.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HttpSettings {
    /// Host names to accept besides loopback ones and the listener's address. Also `allowed_host`.
    #[serde(rename(serialize = "allowed_host"))]
    pub allowed_hosts: Vec<String>,
    /// Origins of web applications that may use all routes, such as `http://localhost:5173`. Also `allowed_origin`.
    #[serde(rename(serialize = "allowed_origin"))]
    pub allowed_origins: Vec<WebOrigin>,
    /// Addresses or networks of reverse proxies whose `X-Forwarded-For` names the client. Also `trusted_proxy`.
    pub trusted_proxies: Vec<TrustedProxy>,
    /// Limits of each listener.
    pub limits: HttpLimits,
    /// The log level or filter; `info` by default.
    pub log: Option<String>,
    /// The log format: `text` or `json`.
    pub log_format: LogFormat,
}

/// The table `limits`. A missing value is the service's default.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HttpLimits {
    /// Open connections; further ones wait.
    pub connections: Option<u32>,
    /// Open connections of one address; further ones are closed.
    pub connections_per_address: Option<u32>,
    /// Concurrent requests; further ones get 503.
    pub requests: Option<u32>,
    /// Open event streams and long polls; further ones get 503.
    pub streams: Option<u32>,
    /// Open event streams and long polls of one address; further ones get 429.
    pub streams_per_address: Option<u32>,
    /// Sustained requests per second of one address; 0 for no limit.
    pub requests_per_s: u32,
    /// Requests that one address may send at once, if its rate is limited.
    pub request_burst: Option<u32>,
}

impl HttpSettings {
    /// Returns the defaults, with allowed origins.
    #[must_use]
    pub fn with_origins(origins: &[WebOrigin]) -> Self {
        Self {
            allowed_origins: origins.to_vec(),
            ..Self::default()
        }
    }

    /// Puts the hosts and origins into a service's policy.
    #[must_use]
    pub fn access(&self, base: AccessPolicy) -> AccessPolicy {
        AccessPolicy {
            allowed_hosts: self.allowed_hosts.clone(),
            allowed_origins: self.allowed_origins.clone(),
            ..base
        }
    }

    /// Puts the limits and proxies over a service's defaults.
    #[must_use]
    pub fn limits(&self, mut base: Limits) -> Limits {
        let mut given = self.limits;
        for (value, limit) in given.paired_with(&mut base) {
            *limit = value.map_or(*limit, |it| it as usize);
        }
        let rate = Rate {
            per_second: given.requests_per_s,
            burst: given.request_burst.unwrap_or(REQUEST_BURST),
        };
        Limits {
            rate: (rate.per_second > 0).then_some(rate),
            trusted_proxies: self.trusted_proxies.clone(),
            ..base
        }
    }

    /// Sets up the process's log.
    ///
    /// # Errors
    /// As [`logging::init`].
    pub fn init_logging(&self) -> Result<(), LoggingError> {
        logging::init(self.log_format, self.log.as_deref().unwrap_or("info"))
    }
}

impl HttpLimits {
    /// Fills in the missing values, for display.
    #[must_use]
    pub fn or(mut self, mut defaults: Limits) -> Self {
        for (value, default) in self.paired_with(&mut defaults) {
            *value = value.or(u32::try_from(*default).ok());
        }
        self.request_burst.get_or_insert(REQUEST_BURST);
        self
    }

    fn paired_with<'a>(
        &'a mut self,
        limits: &'a mut Limits,
    ) -> [(&'a mut Option<u32>, &'a mut usize); 5] {
        [
            (&mut self.connections, &mut limits.max_connections),
            (
                &mut self.connections_per_address,
                &mut limits.max_connections_per_address,
            ),
            (&mut self.requests, &mut limits.max_requests),
            (&mut self.streams, &mut limits.max_streams),
            (
                &mut self.streams_per_address,
                &mut limits.max_streams_per_address,
            ),
        ]
    }
}

/// The options of a listener.
#[derive(Debug, Clone, Args)]
pub struct ListenerArguments {
    /// A host name to accept besides loopback ones; may be repeated
    #[arg(long, value_name = "HOST")]
    allowed_host: Vec<String>,
    /// Origin of a web application that may use all routes, such as `http://localhost:5173`; may be repeated
    #[arg(long, value_name = "ORIGIN")]
    allowed_origin: Vec<String>,
    /// A reverse proxy whose X-Forwarded-For names the client; may be repeated
    #[arg(long, value_name = "ADDRESS_OR_CIDR")]
    trusted_proxy: Vec<String>,
    /// A key of the table `limits`, such as connections, requests, streams or requests_per_s; may be repeated
    #[arg(long, value_name = "NAME=NUMBER", value_parser = parse_limit)]
    limit: Vec<(String, u32)>,
}

/// The options of a listener and the log.
#[derive(Debug, Clone, Args)]
pub struct HttpArguments {
    #[command(flatten)]
    listener: ListenerArguments,
    /// The log level or filter [default: info]
    #[arg(long, value_name = "FILTER")]
    log: Option<String>,
    /// The log format: text or json [default: text]
    #[arg(long, value_name = "FORMAT")]
    log_format: Option<String>,
}

impl ListenerArguments {
    /// Returns the options that were given, as settings.
    #[must_use]
    pub fn flags(&self) -> Table {
        let mut flags = Table::new();
        let lists = [
            &self.allowed_host,
            &self.allowed_origin,
            &self.trusted_proxy,
        ];
        for ((_, key), list) in LISTS.into_iter().zip(lists) {
            if !list.is_empty() {
                flags.insert(key.to_owned(), list.clone().into());
            }
        }
        if !self.limit.is_empty() {
            let limits = self
                .limit
                .iter()
                .map(|(name, number)| (name.clone(), (*number).into()));
            flags.insert("limits".to_owned(), Value::Table(limits.collect()));
        }
        flags
    }
}

impl HttpArguments {
    /// Returns the options that were given, as settings.
    #[must_use]
    pub fn flags(&self) -> Table {
        let mut flags = self.listener.flags();
        for (key, text) in [("log", &self.log), ("log_format", &self.log_format)] {
            flags.extend(text.clone().map(|text| (key.to_owned(), text.into())));
        }
        flags
    }
}

/// Unknown names are found when the configuration is loaded.
fn parse_limit(text: &str) -> Result<(String, u32), String> {
    let form = "expected NAME=NUMBER with a whole number, such as connections=500";
    let (name, number) = text.split_once('=').ok_or(form)?;
    let number = number.parse().map_err(|_| form)?;
    Ok((name.to_owned(), number))
}

/// Returns the key that a name stands for.
pub(super) fn key_of(name: &str) -> &str {
    LISTS.iter().find(|it| it.0 == name).map_or(name, |it| it.1)
}

/// Moves the keys of [`HttpSettings`] out of a layer, except for the service's own limits.
pub(super) fn split_off(layer: &mut Table, own_limits: &[&str]) -> Table {
    let take = |table: &mut Table, keys: &[&str]| -> Table {
        keys.iter()
            .filter_map(|key| table.remove_entry(*key))
            .collect()
    };
    let mut shared = take(layer, &KEYS);
    if let Some(Value::Table(limits)) = shared.get_mut("limits")
        && !own_limits.is_empty()
    {
        layer.insert("limits".to_owned(), take(limits, own_limits).into());
    }
    shared
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{ConfigError, Origins, Sources};

    fn load(
        file: &str,
        (name, value): (&str, &str),
        flags: &str,
    ) -> Result<(Table, HttpSettings, Origins), ConfigError> {
        let path = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&path, file).expect("written");
        let sources = Sources {
            file: Some(path.path()),
            environment: Some(("", vec![(name.to_owned(), value.to_owned())])),
            flags: flags.parse().expect("TOML"),
        };
        sources.load_service(&["own"])
    }

    #[test]
    fn both_names_of_a_list_are_one_setting() {
        for (key, variable) in [
            ("allowed_host", "ALLOWED_HOSTS"),
            ("allowed_hosts", "ALLOWED_HOST"),
        ] {
            let (_, http, origins) =
                load(&format!("{key} = ['a']"), (variable, "b,c"), "").expect("valid");
            assert_eq!(http.allowed_hosts, ["b", "c"]);
            assert!(origins.of(key).to_string().ends_with(variable));
        }
    }

    #[test]
    fn limits_of_all_layers_are_merged_and_a_service_keeps_its_own() {
        let file = "limits = { own = 1, streams = 2, requests = 3 }";
        let (own, http, _) =
            load(file, ("LIMITS__STREAMS", "4"), "limits.connections = 5").expect("valid");
        assert_eq!(own, "limits.own = 1".parse().expect("TOML"));
        let it = http.limits(Limits::default());
        assert_eq!(
            (it.max_requests, it.max_streams, it.max_connections),
            (3, 4, 5)
        );
    }

    #[test]
    fn an_error_names_its_source() {
        for (file, flags, expected) in [
            ("", "trusted_proxies = ['nginx']", "--trusted-proxy: "),
            ("trusted_proxy = ['10.0.0.0/33']", "", ":1: trusted_proxies"),
            ("", "limits.stream = 1", "--limit: limits.stream: unknown"),
        ] {
            let error = load(file, ("LOG", "info"), flags).expect_err("invalid");
            assert!(error.to_string().contains(expected), "{error}");
        }
    }
}
