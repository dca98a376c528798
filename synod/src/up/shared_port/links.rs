//! Replaces the loopback URLs in a response by those that work where the caller is.

use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::Response;
use synod_api::endpoints::AllEndpoints;
use synod_service::ApiError;
use synod_service::sub_path::{edit_body, forwarded_prefix};

use super::routes::{SERVICES, services};

/// The media types in which URLs are replaced.
const TEXT_TYPES: [&str; 3] = ["application/json", "text/html", "text/csv"];

/// The shared port, as a caller names it.
pub(super) struct Origin {
    scheme: &'static str,
    host: Authority,
    /// The sub-path of a reverse proxy; may be empty.
    prefix: String,
}

impl Origin {
    /// Reads it from the headers of a request.
    ///
    /// # Errors
    /// There is no valid `Host`, or the sub-path is invalid.
    pub(super) fn of(headers: &HeaderMap) -> Result<Self, ApiError> {
        // Security: the host goes into pages and JSON unescaped.
        let is_plain = |it: u8| it.is_ascii_alphanumeric() || b".-_:[]".contains(&it);
        let host = headers.get(header::HOST).map(HeaderValue::as_bytes);
        let host = host.filter(|it| it.iter().copied().all(is_plain));
        let host = host.and_then(|it| Authority::try_from(it).ok());
        let is_tls = headers
            .get("x-forwarded-proto")
            .is_some_and(|it| it == "https");
        Ok(Self {
            scheme: if is_tls { "https" } else { "http" },
            host: host
                .ok_or_else(|| ApiError::bad_request("The Host header is missing or invalid."))?,
            prefix: forwarded_prefix(headers).map_err(ApiError::bad_request)?,
        })
    }
}

/// Pairs of a URL on the network's machine and the one that works for a caller.
pub(super) struct Links(Vec<(String, String)>);

impl Links {
    pub(super) fn new(endpoints: &AllEndpoints, origin: &Origin) -> Self {
        let host = &origin.host;
        let root = format!("{}://{host}{}", origin.scheme, origin.prefix);
        let services = services(endpoints)
            .into_iter()
            .map(|(name, url)| match name {
                "explorer" => (url.to_owned(), root.clone()),
                _ => (url.to_owned(), format!("{root}{SERVICES}{name}")),
            });
        let compat = &endpoints.compat;
        let sockets = compat
            .zmq
            .values()
            .chain(&compat.electrum)
            .filter_map(|url| {
                let (_, port) = url.rsplit_once(':')?;
                Some((url.clone(), format!("tcp://{}:{port}", host.host())))
            });
        let own = compat
            .shared_url
            .iter()
            .map(|url| (url.clone(), root.clone()));
        Self(services.chain(sockets).chain(own).collect())
    }

    /// Replaces the URLs in a page, a table or a JSON document; other responses stay as they are.
    pub(super) async fn replace_in(&self, response: Response) -> Response {
        let kind = response.headers().get(header::CONTENT_TYPE);
        let kind = kind.map(HeaderValue::as_bytes).unwrap_or_default();
        if !TEXT_TYPES.iter().any(|it| kind.starts_with(it.as_bytes())) {
            return response;
        }
        edit_body(response, |text| self.apply(&text)).await
    }

    /// Replaces the URLs in one pass, since Docker may map the shared port to the number of a loopback port.
    fn apply(&self, text: &str) -> String {
        let (mut out, mut rest) = (String::with_capacity(text.len()), text);
        while let Some(next) = rest.chars().next() {
            let found = self.0.iter().find_map(|(inside, outside)| {
                let after = rest.strip_prefix(inside.as_str())?;
                let is_whole_port = !after.starts_with(|it: char| it.is_ascii_digit());
                is_whole_port.then_some((outside, after))
            });
            rest = if let Some((outside, after)) = found {
                out.push_str(outside);
                after
            } else {
                out.push(next);
                &rest[next.len_utf8()..]
            };
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_urls_are_replaced_and_each_once() {
        let pair = |inside: &str, outside: &str| (inside.to_owned(), outside.to_owned());
        let links = Links(vec![
            pair(
                "http://127.0.0.1:4000",
                "http://127.0.0.1:5000/services/node-1",
            ),
            pair(
                "http://127.0.0.1:5000",
                "http://127.0.0.1:5000/services/wallet",
            ),
        ]);
        assert_eq!(
            links
                .apply("é http://127.0.0.1:4000/docs http://127.0.0.1:40001 http://127.0.0.1:5000"),
            "é http://127.0.0.1:5000/services/node-1/docs http://127.0.0.1:40001 http://127.0.0.1:5000/services/wallet"
        );
    }
}
