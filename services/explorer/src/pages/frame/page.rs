//! The frame of every page: language, theme, network, and response headers.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use synod_explorer_index::clock::Clock;

use super::assets;
use super::status::Status;
use super::unknown_filter::FilterNames;
use crate::site::Site;
use crate::state::access::Role;
use crate::texts::{Language, Texts};
use crate::views::Views;

/// What pages may load: their own files and nothing else.
const POLICY: &str = "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; \
    base-uri 'none'; form-action 'self'";

/// The color theme.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Theme {
    Auto,
    Light,
    Dark,
    /// High contrast, light or dark as the system is.
    Contrast,
}

impl Theme {
    /// Reads a theme's name.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        match text {
            "auto" => Some(Self::Auto),
            "light" => Some(Self::Light),
            "dark" => Some(Self::Dark),
            "contrast" => Some(Self::Contrast),
            _ => None,
        }
    }

    /// Its name.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Light => "light",
            Self::Dark => "dark",
            Self::Contrast => "contrast",
        }
    }
}

/// The visitor's preferences and the requested path.
#[derive(Clone, Debug)]
pub(crate) struct Visit {
    pub(crate) language: Language,
    pub(crate) theme: Theme,
    /// Path and query of the page.
    pub(crate) path: String,
    filters: FilterNames,
    is_posted: bool,
    role: Role,
    /// The request has a session, or the explorer's token.
    pub(crate) is_signed_in: bool,
}

/// Finds a value in the `Cookie` headers.
fn cookie<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    headers
        .get_all(header::COOKIE)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(';'))
        .filter_map(|pair| pair.trim().split_once('='))
        .find_map(|(key, value)| (key == name).then_some(value))
}

/// Finds a value in a query.
fn in_query<'q>(query: &'q str, name: &str) -> Option<&'q str> {
    query
        .split('&')
        .filter_map(|pair| pair.split_once('='))
        .find_map(|(key, value)| (key == name).then_some(value))
}

impl Visit {
    pub(crate) fn is_operator(&self) -> bool {
        self.role == Role::Operator
    }

    pub(crate) fn may_edit(&self) -> bool {
        self.role.may_edit()
    }

    fn new(parts: &mut Parts, role: Role) -> Self {
        let filters = FilterNames::of(parts);
        let headers = &parts.headers;
        let query = parts.uri.query().unwrap_or_default();
        let accepted = headers
            .get(header::ACCEPT_LANGUAGE)
            .and_then(|it| it.to_str().ok());
        let language = in_query(query, "lang")
            .and_then(Language::parse)
            .or_else(|| cookie(headers, "lang").and_then(Language::parse))
            .or_else(|| accepted.and_then(Language::parse))
            .unwrap_or(Language::English);
        let theme = cookie(headers, "theme")
            .and_then(Theme::parse)
            .unwrap_or(Theme::Auto);
        let path = parts
            .uri
            .path_and_query()
            .map_or("/", |it| it.as_str())
            .to_owned();
        Self {
            language,
            theme,
            path,
            filters,
            is_posted: parts.method == Method::POST,
            role,
            is_signed_in: false,
        }
    }
}

impl FromRequestParts<Site> for Visit {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, site: &Site) -> Result<Self, Self::Rejection> {
        site.views.sync_clock().await;
        let (role, is_signed_in) = site.views.visitor(parts);
        Ok(Self {
            is_signed_in,
            ..Self::new(parts, role)
        })
    }
}

/// The frame of a page.
#[derive(Clone, Debug)]
pub(crate) struct Page {
    pub(crate) t: &'static Texts,
    pub(crate) theme: &'static str,
    pub(crate) title: String,
    pub(crate) network: String,
    pub(crate) has_faucet: bool,
    /// Blocks are sealed by validators.
    pub(crate) has_validators: bool,
    /// Whether the network is permissioned.
    pub(crate) has_members: bool,
    /// The content of the search field.
    pub(crate) query: String,
    /// The page in the other language.
    pub(crate) language_link: String,
    /// The page in the next theme, and the present theme's words.
    pub(crate) theme_link: String,
    pub(crate) theme_words: &'static str,
    pub(crate) css: &'static str,
    pub(crate) js: &'static str,
    pub(crate) worker: &'static str,
    /// The part of the site that the page belongs to.
    pub(crate) section: &'static str,
    pub(crate) status: Status,
    /// Says which parameter of the query has no effect.
    pub(crate) unknown_filter: Option<String>,
    /// The script of the sign-in and the forms.
    pub(crate) controls_script: &'static str,
    /// Whether the network is one of `synod up`.
    pub(crate) has_controls: bool,
    /// The API route with the same data.
    pub(crate) api: Option<String>,
    pub(crate) clock: Clock,
    /// It shows the result of a form, which a live update could not fetch again.
    pub(crate) is_posted: bool,
    pub(crate) is_signed_in: bool,
    role: Role,
}

impl Page {
    /// Makes the frame of a page with a title.
    pub(crate) fn new(explorer: &Views, visit: &Visit, title: impl Into<String>) -> Self {
        let t = visit.language.texts();
        let back = crate::views::paths::encode(&visit.path);
        let (next, theme_words) = match visit.theme {
            Theme::Auto => (Theme::Light, t.theme_auto),
            Theme::Light => (Theme::Dark, t.theme_light),
            Theme::Dark => (Theme::Contrast, t.theme_dark),
            Theme::Contrast => (Theme::Auto, t.theme_contrast),
        };
        let network = explorer.network();
        let status = Status::new(explorer, t);
        Self {
            t,
            theme: visit.theme.name(),
            title: title.into(),
            network: network
                .as_ref()
                .map_or_else(String::new, |it| network_name(&it.name, &it.engine)),
            has_faucet: explorer.faucet_limit().is_some(),
            has_validators: network.as_ref().is_some_and(|it| it.has_validators()),
            has_members: network.as_ref().is_some_and(|it| it.has_members()),
            query: String::new(),
            language_link: format!("/preferences?lang={}&back={back}", t.other_lang_code),
            theme_link: format!("/preferences?theme={}&back={back}", next.name()),
            theme_words,
            css: assets::css_path(),
            js: assets::js_path(),
            worker: assets::worker_path(),
            section: "",
            api: None,
            is_posted: visit.is_posted,
            is_signed_in: visit.is_signed_in,
            clock: explorer.clock.clone(),
            role: visit.role,
            status,
            unknown_filter: visit.filters.notice(t),
            controls_script: assets::controls_path(),
            has_controls: explorer.has_controls(),
        }
    }

    pub(crate) fn is_operator(&self) -> bool {
        self.role == Role::Operator
    }

    /// The name of the visitor's role.
    pub(crate) fn role_label(&self) -> &'static str {
        match self.role {
            Role::Viewer => self.t.network_page.view_only,
            Role::Editor => self.t.role_editor,
            Role::Operator => self.t.role_operator,
        }
    }

    /// What the visitor may do outside the Network page.
    pub(crate) fn role_text(&self) -> &'static str {
        match self.role {
            Role::Viewer => self.t.role_viewer_text,
            Role::Editor | Role::Operator => self.t.role_editor_text,
        }
    }

    /// Sets the section of the site that the page belongs to.
    #[must_use]
    pub(crate) fn in_section(mut self, section: &'static str) -> Self {
        self.section = section;
        self
    }

    /// Links the API route with the same data.
    #[must_use]
    pub(crate) fn api(mut self, path: String) -> Self {
        self.api = Some(path);
        self
    }

    /// The path of the API route, without a query that is too long to read.
    pub(crate) fn api_label(&self) -> String {
        const MAX_QUERY: usize = 80;
        let api = self.api.as_deref().unwrap_or_default();
        match api.split_once('?') {
            Some((path, query)) if query.len() > MAX_QUERY => format!("{path}?…"),
            _ => api.to_owned(),
        }
    }

    /// Links the API call only where this network's engine serves it.
    pub(crate) fn api_if(mut self, is_served: bool, path: &str) -> Self {
        self.api = is_served.then(|| path.to_owned());
        self
    }
}

/// Five engines share the preset `sealed`, so its name does not identify a network.
fn network_name(name: &str, engine: &str) -> String {
    if name == "sealed" { engine } else { name }.to_owned()
}

/// Responds with a rendered page.
pub(crate) fn respond(status: StatusCode, page: &impl askama::Template) -> Response {
    let html = match page.render() {
        Ok(html) => html,
        Err(error) => {
            tracing::error!(%error, "cannot render a page");
            return StatusCode::INTERNAL_SERVER_ERROR.into_response();
        }
    };
    let headers = [
        (
            header::CONTENT_TYPE,
            HeaderValue::from_static("text/html; charset=utf-8"),
        ),
        (
            header::CONTENT_SECURITY_POLICY,
            HeaderValue::from_static(POLICY),
        ),
        (header::CACHE_CONTROL, HeaderValue::from_static("no-cache")),
        (
            header::VARY,
            HeaderValue::from_static("Cookie, Accept-Language, X-Forwarded-Prefix"),
        ),
        (
            header::REFERRER_POLICY,
            // With `no-referrer`, browsers send `Origin: null` with forms.
            HeaderValue::from_static("same-origin"),
        ),
    ];
    (status, headers, html).into_response()
}

#[cfg(test)]
mod tests {
    use axum::http::Request;

    use super::*;

    fn visit(path: &str, headers: &[(&str, &str)]) -> Visit {
        let mut request = Request::builder().uri(path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        Visit::new(
            &mut request.body(()).expect("a request").into_parts().0,
            Role::Viewer,
        )
    }

    #[test]
    fn language_precedence_is_query_then_cookie_then_accept_language() {
        let browser = ("accept-language", "zh-CN");
        assert_eq!(visit("/", &[]).language, Language::English);
        assert_eq!(visit("/", &[browser]).language, Language::Chinese);
        assert_eq!(
            visit("/", &[browser, ("cookie", "a=b; lang=en")]).language,
            Language::English
        );
        let all = [browser, ("cookie", "lang=en")];
        assert_eq!(visit("/?lang=zh", &all).language, Language::Chinese);
    }

    #[test]
    fn an_unknown_theme_falls_back_to_the_system_theme() {
        assert_eq!(visit("/", &[("cookie", "theme=dark")]).theme, Theme::Dark);
        assert_eq!(visit("/", &[("cookie", "theme=<x>")]).theme, Theme::Auto);
    }
}
