//! libpq's security settings that the explorer cannot enforce. Ignoring one would silently weaken the connection.

/// Each parameter, its variable, and the values that every connection satisfies anyway.
const SETTINGS: [(&str, &str, &[&str]); 11] = [
    (
        "channel_binding",
        "PGCHANNELBINDING",
        &["disable", "prefer"],
    ),
    ("gssencmode", "PGGSSENCMODE", &["disable", "prefer"]),
    ("require_auth", "PGREQUIREAUTH", &[]),
    ("requirepeer", "PGREQUIREPEER", &[]),
    // A service file may hold any of the others.
    ("service", "PGSERVICE", &[]),
    (
        "ssl_max_protocol_version",
        "PGSSLMAXPROTOCOLVERSION",
        &["TLSv1.3"],
    ),
    (
        "ssl_min_protocol_version",
        "PGSSLMINPROTOCOLVERSION",
        &["TLSv1", "TLSv1.1", "TLSv1.2"],
    ),
    ("sslcertmode", "PGSSLCERTMODE", &["allow"]),
    ("sslcrl", "PGSSLCRL", &[]),
    ("sslcrldir", "PGSSLCRLDIR", &[]),
    ("sslsni", "PGSSLSNI", &["1"]),
];

/// Lists the parameters with their variables.
pub(super) fn variables() -> impl Iterator<Item = (&'static str, &'static str)> {
    SETTINGS
        .into_iter()
        .map(|(key, variable, _)| (key, variable))
}

/// Accepts a parameter only if it is one of these settings and needs no enforcement.
pub(super) fn check(key: &str, value: &str) -> Result<(), String> {
    match SETTINGS.iter().find(|(name, ..)| *name == key) {
        None => Err(format!("unknown parameter {key:?}")),
        Some((_, _, accepted)) if accepted.contains(&value) => Ok(()),
        Some((_, variable, [])) => Err(format!("{key} ({variable}) is not supported; remove it")),
        Some((_, variable, accepted)) => Err(format!(
            "this value of {key} ({variable}) is not supported; set it to {}, and authenticate the server with sslmode=verify-full",
            accepted.join(" or ")
        )),
    }
}
