//! Parses PostgreSQL connection strings.
//!
//! sqlx parses only what is a URL in the web's sense. libpq's forms also include `key=value` lists, several hosts and
//! a user without a host, so they are split here into one plain URL for each host. sqlx adds what the `PG*` variables
//! and `~/.pgpass` say.

mod passfile;
mod restricted;

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use percent_encoding::percent_decode_str;
use sqlx::ConnectOptions as _;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use url::Url;

use super::StoreError;
use super::open::STATEMENTS;

/// Parameters that sqlx interprets.
const FORWARDED: &str = "user password dbname options application_name sslmode";
/// Parameters that are interpreted here, with the variables that supply their defaults.
const VARIABLES: [(&str, &str); 8] = [
    ("password", "PGPASSWORD"),
    ("requiressl", "PGREQUIRESSL"),
    ("host", "PGHOST"),
    ("hostaddr", "PGHOSTADDR"),
    ("sslmode", "PGSSLMODE"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("sslcert", "PGSSLCERT"),
    ("sslkey", "PGSSLKEY"),
];
/// The value of `sslrootcert` that selects the operating system's roots.
pub(super) const SYSTEM_ROOTS: &str = "system";
/// Parameters that are accepted and have no effect.
const IGNORED: &str = "keepalives keepalives_idle keepalives_interval keepalives_retries keepalives_count \
    tcp_user_timeout target_session_attrs load_balance_hosts sslnegotiation sslcompression \
    client_encoding fallback_application_name gsslib gssdelegation krbsrvname";
const DEFAULT_CONNECT_TIMEOUT: Duration = Duration::from_secs(30);

type Parameters = Vec<(String, String)>;

/// A parsed connection string. It has no `Debug`, since it may hold a password.
pub(super) struct ConnectionString {
    /// At least one, in the order in which they are tried.
    pub(super) hosts: Vec<Host>,
    /// For each host.
    pub(super) connect_timeout: Duration,
}

/// One server of a connection string.
pub(super) struct Host {
    /// Their host names the server for its certificate and in `~/.pgpass`.
    pub(super) options: PgConnectOptions,
    /// `hostaddr`, which is dialed instead of that name.
    pub(super) address: Option<IpAddr>,
    pub(super) tls: TlsFiles,
}

/// `sslrootcert`, `sslcert` and `sslkey`.
#[derive(Clone, Default)]
pub(super) struct TlsFiles {
    pub(super) root: Option<String>,
    pub(super) certificate: Option<String>,
    pub(super) key: Option<String>,
}

impl Host {
    fn new(
        url: &Url,
        name: &str,
        address: &str,
        port: &str,
        tls: &TlsFiles,
    ) -> Result<Self, String> {
        let is_unnamed = !address.is_empty() && (name.is_empty() || name.starts_with('/'));
        let options = options(url.clone(), if is_unnamed { address } else { name }, port)?;
        let checks_name = matches!(options.get_ssl_mode(), PgSslMode::VerifyFull);
        if is_unnamed && checks_name {
            return Err("sslmode=verify-full needs a host name beside hostaddr".into());
        }
        if tls.root.as_deref() == Some(SYSTEM_ROOTS) && !checks_name {
            return Err("sslrootcert=system needs sslmode=verify-full".into());
        }
        let address = (!address.is_empty())
            .then(|| address.parse::<IpAddr>())
            .transpose()
            .map_err(|_| "hostaddr is not an IP address; give a name as host")?;
        Ok(Self {
            options,
            address,
            tls: tls.clone(),
        })
    }

    /// The directory of the server's Unix socket; `None` for TCP.
    pub(super) fn socket_directory(&self) -> Option<&Path> {
        let host = Path::new(self.options.get_host());
        match self.options.get_socket() {
            Some(directory) => Some(directory.as_path()),
            None => host.is_absolute().then_some(host),
        }
    }
}

impl std::str::FromStr for ConnectionString {
    type Err = StoreError;

    fn from_str(text: &str) -> Result<Self, StoreError> {
        Self::parse(text, |variable| std::env::var(variable).ok())
    }
}

impl ConnectionString {
    fn parse(text: &str, environment: impl Fn(&str) -> Option<String>) -> Result<Self, StoreError> {
        let url = text.strip_prefix("postgres://");
        let parameters = match url.or_else(|| text.strip_prefix("postgresql://")) {
            Some(rest) => url_parameters(rest),
            None => keyword_parameters(text),
        };
        let malformed = "expected postgres://user@host/name or host=HOST user=USER dbname=NAME";
        let parameters = parameters.ok_or_else(|| malformed.to_owned());
        parameters
            .and_then(|given| Self::of(&with_defaults(given, environment)))
            .map_err(StoreError::ConnectionString)
    }

    fn of(parameters: &Parameters) -> Result<Self, String> {
        let mut url = Url::parse("postgres://").expect("a constant URL");
        let (mut hosts, mut addresses, mut ports) = (Vec::new(), Vec::new(), Vec::new());
        let (mut tls, mut passfile) = (TlsFiles::default(), None);
        let mut connect_timeout = DEFAULT_CONNECT_TIMEOUT;
        for (key, value) in parameters {
            let is_among = |keys: &str| keys.split_whitespace().any(|it| it == key);
            match key.as_str() {
                "host" => hosts.extend(value.split(',')),
                "hostaddr" => addresses.extend(value.split(',')),
                "port" => ports.extend(value.split(',')),
                "sslrootcert" => tls.root = Some(value.clone()),
                "sslcert" => tls.certificate = Some(value.clone()),
                "sslkey" => tls.key = Some(value.clone()),
                "connect_timeout" => match value.parse::<i64>() {
                    Ok(seconds @ 1..) => {
                        connect_timeout = Duration::from_secs(seconds.unsigned_abs());
                    }
                    Ok(_) => {}
                    Err(_) => return Err("connect_timeout is not a number of seconds".into()),
                },
                "passfile" => passfile = Some(value),
                // `with_defaults` has translated it to `sslmode`.
                "requiressl" => {}
                _ if is_among(FORWARDED) => drop(url.query_pairs_mut().append_pair(key, value)),
                _ if is_among(IGNORED) => {}
                _ => restricted::check(key, value)?,
            }
        }
        let hosts = align(hosts, addresses, ports)?
            .into_iter()
            .map(|[name, address, port]| Host::new(&url, name, address, port, &tls));
        let mut hosts: Vec<Host> = hosts.collect::<Result<_, _>>()?;
        if let Some(path) = passfile
            && parameters.iter().all(|(key, _)| key != "password")
        {
            passfile::apply(path, &mut hosts)?;
        }
        Ok(Self {
            hosts,
            connect_timeout,
        })
    }
}

/// Drops empty parameters, and adds those that the environment or another parameter implies.
fn with_defaults(
    mut parameters: Parameters,
    environment: impl Fn(&str) -> Option<String>,
) -> Parameters {
    let lacks = |parameters: &Parameters, key: &str| parameters.iter().all(|(name, _)| name != key);
    parameters.retain(|(_, value)| !value.is_empty());
    let requires_tls = parameters.contains(&("requiressl".to_owned(), "1".to_owned()));
    for (key, variable) in VARIABLES.into_iter().chain(restricted::variables()) {
        let value = environment(variable).unwrap_or_default();
        if !value.is_empty() && lacks(&parameters, key) {
            parameters.push((key.to_owned(), value));
        }
    }
    if requires_tls {
        // Security: no weaker mode overrides it, such as one in `PGSSLMODE`.
        let is_weak = |mode: &str| {
            matches!(
                mode.to_ascii_lowercase().as_str(),
                "disable" | "allow" | "prefer"
            )
        };
        parameters.retain(|(key, value)| key != "sslmode" || !is_weak(value));
    }
    for (key, value, mode) in [
        ("sslrootcert", SYSTEM_ROOTS, "verify-full"),
        ("requiressl", "1", "require"),
    ] {
        if parameters.contains(&(key.to_owned(), value.to_owned())) && lacks(&parameters, "sslmode")
        {
            parameters.push(("sslmode".to_owned(), mode.to_owned()));
        }
    }
    parameters
}

/// Returns the name, address and port of each server; what is not given is empty.
fn align<'a>(
    mut names: Vec<&'a str>,
    mut addresses: Vec<&'a str>,
    mut ports: Vec<&'a str>,
) -> Result<Vec<[&'a str; 3]>, String> {
    if names.is_empty() {
        names = vec![""; addresses.len().max(1)];
    }
    let count = names.len();
    if addresses.is_empty() {
        addresses = vec![""; count];
    }
    if ports.len() <= 1 {
        ports = vec![ports.pop().unwrap_or_default(); count];
    }
    for (what, given) in [("addresses", addresses.len()), ("ports", ports.len())] {
        if given != count {
            return Err(format!("{given} {what} for {count} hosts"));
        }
    }
    Ok((0..count)
        .map(|i| [names[i], addresses[i], ports[i]])
        .collect())
}

fn options(mut url: Url, host: &str, port: &str) -> Result<PgConnectOptions, String> {
    if !port.is_empty() && port.parse::<u16>().is_err() {
        return Err("the port is not a number from 0 to 65535".into());
    }
    let given = [("host", host), ("port", port)].into_iter();
    url.query_pairs_mut()
        .extend_pairs(given.filter(|(_, value)| !value.is_empty()));
    let options = PgConnectOptions::from_url(&url).map_err(|error| error.to_string())?;
    let options = options
        .statement_cache_capacity(STATEMENTS)
        .disable_statement_logging();
    Ok(match options.get_application_name() {
        Some(_) => options,
        None => options.application_name("synod-explorer"),
    })
}

/// Splits `[user[:password]@][host[:port],...][/dbname][?key=value&...]`.
fn url_parameters(text: &str) -> Option<Parameters> {
    let (credentials, rest) = split_credentials(text).unwrap_or(("", text));
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (authority, dbname) = rest.split_once('/').unwrap_or((rest, ""));
    let (mut hosts, mut ports) = (Vec::new(), Vec::new());
    for server in authority.split(',') {
        let (host, port) = split_port(server);
        hosts.push(host.trim_matches(['[', ']']));
        ports.push(port);
    }
    let (hosts, ports) = (hosts.join(","), ports.join(","));
    let mut pairs = vec![("user", user), ("password", password), ("dbname", dbname)];
    pairs.push(("host", &hosts));
    if ports.contains(|it| it != ',') {
        pairs.push(("port", &ports));
    }
    for pair in query.split_terminator('&') {
        pairs.push(pair.split_once('=')?);
    }
    let decode = |text| Some(percent_decode_str(text).decode_utf8().ok()?.into_owned());
    let decoded = |(key, value)| Some((decode(key)?, decode(value)?));
    pairs.into_iter().map(decoded).collect()
}

fn split_port(server: &str) -> (&str, &str) {
    match server.rsplit_once(':') {
        Some(split) if !server.ends_with(']') => split,
        _ => (server, ""),
    }
}

/// Splits a URL at the `@` that ends its credentials; `None` if it has none.
///
/// Security: errors name user, host and database, so a wrong split would print the password. An `@` may also be in the
/// password, the database name or the query, and a password may have an unescaped `/` or `?`.
fn split_credentials(text: &str) -> Option<(&str, &str)> {
    let (before, after) = text.split_once('@')?;
    let is_server = |server: &str| {
        split_port(server)
            .1
            .bytes()
            .all(|byte| byte.is_ascii_digit())
    };
    let is_in_query = before.split_once('?').is_some_and(|(start, query)| {
        query.contains('=') && (start.contains('/') || start.split(',').all(is_server))
    });
    if is_in_query || before.split(':').next()?.contains('/') {
        return None;
    }
    let authority_end = before.len() + 1 + after.find(['/', '?']).unwrap_or(after.len());
    let at = text[..authority_end].rfind('@')?;
    Some((&text[..at], &text[at + 1..]))
}

/// Splits `key=value key = 'a value'`; a backslash escapes the next character.
fn keyword_parameters(text: &str) -> Option<Parameters> {
    let (mut parameters, mut rest) = (Vec::new(), text.trim_start());
    while !rest.is_empty() {
        let (key, after) = rest.split_once('=')?;
        let (key, after) = (key.trim_end(), after.trim_start());
        // Anything else is a mistyped URL, which an error must not quote.
        if !key.chars().all(|it| it.is_ascii_lowercase() || it == '_') {
            return None;
        }
        let quoted = after.strip_prefix('\'');
        let (mut chars, mut value) = (quoted.unwrap_or(after).chars(), String::new());
        loop {
            match (chars.next(), quoted.is_some()) {
                (None, true) => return None,
                (None, false) | (Some('\''), true) => break,
                (Some(next), false) if next.is_whitespace() => break,
                (Some('\\'), _) => value.extend(chars.next()),
                (Some(next), _) => value.push(next),
            }
        }
        parameters.push((key.to_owned(), value));
        rest = chars.as_str().trim_start();
    }
    (!parameters.is_empty()).then_some(parameters)
}

#[cfg(test)]
mod tests;
