//! Static assets, named by content hash so that they can be cached forever.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::LazyLock;

use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use synod_service::cache;

const CSS: &str = include_str!("../../../assets/explorer.css");
const JS: &str = include_str!("../../../assets/explorer.js");
const WORKER: &str = include_str!("../../../assets/events.js");
const CONTROLS: &str = include_str!("../../../assets/controls.js");
const ICON: &str = include_str!("../../../assets/favicon.svg");
/// The output of `synod compare --html`.
const COMPARISON: &str = include_str!("../../../assets/agreement.html");
/// That page loads nothing, and has its styles in itself.
const COMPARISON_POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";

fn named(name: &str, body: &str, ending: &str) -> String {
    let mut hasher = DefaultHasher::new();
    body.hash(&mut hasher);
    format!("/assets/{name}-{:016x}.{ending}", hasher.finish())
}

static CSS_PATH: LazyLock<String> = LazyLock::new(|| named("explorer", CSS, "css"));
static JS_PATH: LazyLock<String> = LazyLock::new(|| named("explorer", JS, "js"));
static WORKER_PATH: LazyLock<String> = LazyLock::new(|| named("events", WORKER, "js"));
static CONTROLS_PATH: LazyLock<String> = LazyLock::new(|| named("controls", CONTROLS, "js"));

/// Where the style sheet is.
pub(crate) fn css_path() -> &'static str {
    &CSS_PATH
}

/// Where the script is.
pub(crate) fn js_path() -> &'static str {
    &JS_PATH
}

/// Where the shared worker's script is.
pub(crate) fn worker_path() -> &'static str {
    &WORKER_PATH
}

/// Where the script of the sign-in and the forms is.
pub(crate) fn controls_path() -> &'static str {
    &CONTROLS_PATH
}

/// `GET /assets/{file}`.
pub(crate) async fn asset(Path(file): Path<String>, headers: HeaderMap) -> Response {
    let path = format!("/assets/{file}");
    let (content_type, body) = if path == css_path() {
        ("text/css; charset=utf-8", CSS)
    } else if path == js_path() {
        ("text/javascript; charset=utf-8", JS)
    } else if path == worker_path() {
        ("text/javascript; charset=utf-8", WORKER)
    } else if path == controls_path() {
        ("text/javascript; charset=utf-8", CONTROLS)
    } else if file == "favicon.svg" {
        ("image/svg+xml", ICON)
    } else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let etag = format!("\"{file}\"");
    let response = || ([(header::CONTENT_TYPE, content_type)], body).into_response();
    if file == "favicon.svg" {
        cache::revalidated(&headers, &etag, response)
    } else {
        cache::immutable(&headers, &etag, response)
    }
}

/// `GET /agreement`: the comparison of the consensus engines.
pub(crate) async fn comparison() -> Response {
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, COMPARISON_POLICY),
    ];
    (headers, COMPARISON).into_response()
}

/// `GET /favicon.ico`: browsers ask for it unprompted.
pub(crate) async fn icon(headers: HeaderMap) -> Response {
    asset(Path("favicon.svg".to_owned()), headers).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn high_contrast_is_the_same_when_chosen_and_when_the_system_prefers_it() {
        let colors = |theme: &str| {
            let (_, block) = CSS.split_once(theme).expect("the theme");
            block.split_once('}').expect("its end").0
        };
        let chosen = colors(":root[data-theme=\"contrast\"] {");
        assert!(chosen.contains("--ink"));
        assert_eq!(chosen, colors(":root[data-theme=\"auto\"] {"));
    }

    #[test]
    fn the_script_is_small_and_nothing_is_loaded_from_elsewhere() {
        assert!(JS.len() < 10 * 1024, "{} bytes", JS.len());
        assert!(COMPARISON.contains("<svg") && !COMPARISON.contains("<script"));
        for file in [CSS, JS, WORKER, CONTROLS, COMPARISON] {
            assert!(!file.contains("http://") && !file.contains("https://"));
            assert!(!file.contains("eval(") && !file.contains("@import"));
        }
    }
}
