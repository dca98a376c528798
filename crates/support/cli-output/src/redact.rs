//! Hides the passwords of URLs in logs, errors and other diagnostics.

use std::{fmt::Display, io::Write as _, ops::Range, process::ExitCode};

const MASK: &str = "***";

/// Replaces the password of every URL in a text: `http://ann:secret@host` becomes `http://ann:***@host`.
///
/// No URL parser is used, because an error often quotes a URL that is invalid, such as one without a scheme, or with
/// a `/` or a space in its password.
#[must_use]
pub fn redact_passwords(text: &str) -> String {
    let mut parts = text.split("://");
    let mut redacted = redact_without_scheme(parts.next().unwrap_or_default());
    for part in parts {
        let (url, rest) = part.split_at(url_length(part));
        let mut url = url.to_owned();
        for find in [query_password, login_password] {
            if let Some(password) = find(&url) {
                url.replace_range(password, MASK);
            }
        }
        redacted.extend(["://", url.as_str(), redact_without_scheme(rest).as_str()]);
    }
    redacted
}

/// Returns an error's message as it may be shown: without passwords, and with long quotes of its input shortened.
#[must_use]
pub fn error_text(message: impl Display) -> String {
    synod_input::shorten_quotes(&redact_passwords(&message.to_string()))
}

/// Prints the [`error_text`] that ends a program, and returns exit code 1.
pub fn report_failure(message: impl Display) -> ExitCode {
    // Standard error may be closed; the exit code still reports the failure.
    let _ = writeln!(std::io::stderr(), "{}", error_text(message));
    ExitCode::FAILURE
}

/// Replaces the password in each word of the form `ann:secret@host`.
fn redact_without_scheme(text: &str) -> String {
    let mut redacted = String::with_capacity(text.len());
    for word in text.split_inclusive(|it: char| it.is_whitespace() || it == '"') {
        // The user may follow other text, as in `nodes=[ann` or `http//ann`.
        let before_colon = word.split(':').next().unwrap_or(word);
        let user = before_colon.rfind(['/', '[']).map_or(0, |at| at + 1);
        let start = redacted.len() + user;
        redacted.push_str(word);
        if let Some(password) = login_password(word.split_at(user).1) {
            redacted.replace_range(start + password.start..start + password.end, MASK);
        }
    }
    redacted
}

/// Returns the length of the URL in a text that follows `://`.
fn url_length(text: &str) -> usize {
    // A URL ends at a space, or where the next string of a JSON log line begins.
    let end_after = |start: usize| {
        let rest = text.split_at(start).1;
        let word = rest.split(char::is_whitespace).next().unwrap_or(rest);
        start + word.find(",\"").unwrap_or(word.len())
    };
    let end = end_after(0);
    // In `ann:my secret@host`, no port follows the colon, so the space is within a password.
    let is_cut = text
        .split_at(end)
        .0
        .split_once(':')
        .is_some_and(|(user, rest)| {
            let port = rest
                .split(|it: char| !it.is_alphanumeric())
                .next()
                .unwrap_or(rest);
            let has_port = port == "PORT" || port.parse::<u16>().is_ok();
            !has_port && !rest.is_empty() && !user.contains(['/', '?', '['])
        });
    let line = text.split(['\n', '"']).next().unwrap_or(text);
    line.find('@').filter(|_| is_cut).map_or(end, end_after)
}

/// Finds the password in `user:password@host`. In `host:80/@ann` and `[::1]/@ann`, the `@` belongs to the path.
fn login_password(url: &str) -> Option<Range<usize>> {
    let (login, _) = url.rsplit_once('@')?;
    let (user, password) = login.split_once(':')?;
    let has_port = password
        .split_once(['/', '?', '#'])
        .is_some_and(|(port, _)| port.parse::<u16>().is_ok());
    (!has_port && !user.contains(['/', '?', '['])).then_some(user.len() + 1..login.len())
}

/// Finds the value of the parameter `password`, which PostgreSQL's URLs accept.
fn query_password(url: &str) -> Option<Range<usize>> {
    let (_, rest) = url
        .split_once("?password=")
        .or_else(|| url.split_once("&password="))?;
    let start = url.len() - rest.len();
    Some(start..start + rest.find(['&', '"', '\\']).unwrap_or(rest.len()))
}
