//! The origin of a web application, as browsers send it in the header `Origin`.

use std::fmt;
use std::str::FromStr;

use axum::http::Uri;
use serde::{Deserialize, Serialize};

/// A scheme, host and port, such as `http://localhost:5173`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct WebOrigin(String);

/// The text is not an origin.
#[derive(Debug, thiserror::Error)]
#[error("expected an origin such as http://localhost:5173, without a path or wildcards")]
pub struct InvalidOrigin;

impl WebOrigin {
    /// Returns it as a browser writes it: in lower case, and without the scheme's default port.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for WebOrigin {
    type Err = InvalidOrigin;

    fn from_str(text: &str) -> Result<Self, InvalidOrigin> {
        let text = text.strip_suffix('/').unwrap_or(text).to_ascii_lowercase();
        let uri: Uri = text.parse().map_err(|_| InvalidOrigin)?;
        let (scheme, default_port) = match uri.scheme_str() {
            Some("http") => ("http", 80),
            Some("https") => ("https", 443),
            _ => return Err(InvalidOrigin),
        };
        let host = uri.host().filter(|it| !it.is_empty() && !it.contains('*'));
        let bare = format!("{scheme}://{}", host.ok_or(InvalidOrigin)?);
        let port = uri.port_u16().unwrap_or(default_port);
        let full = format!("{bare}:{port}");
        // Anything else in the text, such as a path or a user name, is not part of an origin.
        if text != bare && text != full {
            return Err(InvalidOrigin);
        }
        Ok(Self(if port == default_port { bare } else { full }))
    }
}

impl TryFrom<String> for WebOrigin {
    type Error = InvalidOrigin;

    fn try_from(text: String) -> Result<Self, InvalidOrigin> {
        text.parse()
    }
}

impl fmt::Display for WebOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_is_written_as_browsers_send_it() {
        for (text, sent) in [
            ("http://localhost:5173", "http://localhost:5173"),
            ("HTTP://LocalHost:5173/", "http://localhost:5173"),
            ("https://shop.example:443", "https://shop.example"),
            ("http://shop.example:443", "http://shop.example:443"),
            ("http://[::1]:3000", "http://[::1]:3000"),
        ] {
            assert_eq!(text.parse::<WebOrigin>().expect(text).as_str(), sent);
        }
        for bad in [
            "",
            "*",
            "null",
            "localhost:5173",
            "http://",
            "http://*.example",
            "http://localhost:5173/app",
            "http://localhost:65536",
            "http://localhost?x",
            "http://user@localhost",
            "ftp://localhost",
        ] {
            assert!(bad.parse::<WebOrigin>().is_err(), "{bad}");
        }
    }
}
