//! Hides the passwords of URLs in logs, errors and other diagnostics.

use std::{fmt::Display, io::Write as _, ops::Range, process::ExitCode};

const MASK: &str = "***";

/// Replaces the password of every URL in a text: `http://ann:secret@host` becomes `http://ann:***@host`.
///
/// No URL parser is used, because an error often quotes a URL that is invalid, such as one with a `/` in its password.
#[must_use]
pub fn redact_passwords(text: &str) -> String {
    let mut parts = text.split("://");
    let mut redacted = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        // A URL ends at a space, or where the next string of a JSON log line begins.
        let word = part.split(char::is_whitespace).next().unwrap_or(part);
        let (url, rest) = part.split_at(word.find(",\"").unwrap_or(word.len()));
        let mut url = url.to_owned();
        for find in [query_password, login_password] {
            if let Some(password) = find(&url) {
                url.replace_range(password, MASK);
            }
        }
        redacted.extend(["://", url.as_str(), rest]);
    }
    redacted
}

/// Prints the error that ends a program, without passwords, and returns exit code 1.
pub fn report_failure(message: impl Display) -> ExitCode {
    // Standard error may be closed; the exit code still reports the failure.
    let _ = writeln!(
        std::io::stderr(),
        "{}",
        redact_passwords(&message.to_string())
    );
    ExitCode::FAILURE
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
