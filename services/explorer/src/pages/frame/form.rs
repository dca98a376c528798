//! What a form has sent, and how a page gives it back: with its input, and the error beside the field.

use std::collections::BTreeMap;

use askama::Template;
use axum::http::StatusCode;
use synod_api::Problem;
use synod_explorer_index::ADDRESSES;
use synod_primitives::{hex, tagged_hash};
use synod_script::{Address, AddressError};
use url::form_urlencoded;

use super::html::{self, Html};
use crate::texts::{Language, Texts};
use crate::views::secrets::contains_secret;

/// The fields of a form, by their names.
#[derive(Default)]
pub(crate) struct Form {
    fields: BTreeMap<String, String>,
    error: Option<FieldError>,
}

/// Why a form is refused, and beside which field that is shown.
pub(crate) struct FieldError {
    field: &'static str,
    text: String,
}

impl FieldError {
    pub(crate) fn new(field: &'static str, text: impl Into<String>) -> Self {
        let text = text.into();
        Self { field, text }
    }
}

/// With `autofocus` the browser scrolls to the field.
#[derive(Template)]
#[template(
    ext = "html",
    source = r#" aria-invalid="true" aria-describedby="{{ error.field }}-error" autofocus"#
)]
struct Marks<'a> {
    error: &'a FieldError,
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<p class="refusal" role="alert" id="{{ error.field }}-error">{{ error.text }}</p>"#
)]
struct Message<'a> {
    error: &'a FieldError,
}

impl Form {
    /// Reads a form; what cannot be read has no fields.
    pub(crate) fn parse(body: &[u8]) -> Self {
        Self {
            fields: form_urlencoded::parse(body).into_owned().collect(),
            error: None,
        }
    }

    /// The text of a field without the space around it; empty where there is none.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", |text| text.trim())
    }

    pub(crate) fn into_fields(self) -> BTreeMap<String, String> {
        self.fields
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.fields.keys().map(String::as_str)
    }

    /// What the field holds when the form is shown again. Security: never a secret.
    pub(crate) fn kept(&self, name: &str) -> &str {
        let text = self.text(name);
        if contains_secret(text) { "" } else { text }
    }

    /// The same for a field that has a value at first.
    pub(crate) fn kept_or<'a>(&'a self, name: &str, first: &'a str) -> &'a str {
        match self.fields.contains_key(name) {
            true => self.kept(name),
            false => first,
        }
    }

    pub(crate) fn clear(&mut self, name: &str) {
        self.fields.remove(name);
    }

    pub(crate) fn has_secret(&self) -> bool {
        self.fields.values().any(|text| contains_secret(text))
    }

    /// Refuses the first of some fields that holds seed words or a private key.
    pub(crate) fn check_secrets(
        &self,
        names: &[&'static str],
        t: &Texts,
    ) -> Result<(), FieldError> {
        match names.iter().find(|name| contains_secret(self.text(name))) {
            Some(&name) => Err(FieldError::new(name, t.forms.secret)),
            None => Ok(()),
        }
    }

    /// Returns the idempotency key of the form's payment, if the form has a random `key`.
    ///
    /// Correctness: it covers all fields, so a form that is edited and sent again makes another payment.
    pub(crate) fn request_key(&self) -> Option<String> {
        self.fields.get("key")?;
        let mut encoded = form_urlencoded::Serializer::new(String::new());
        let encoded = encoded.extend_pairs(&self.fields).finish();
        let hash = tagged_hash("synod/explorer/form", &[encoded.as_bytes()]);
        Some(format!("page-{}", hex::encode(hash)))
    }

    #[must_use]
    pub(crate) fn refused(mut self, error: FieldError) -> Self {
        self.error = Some(error);
        self
    }

    pub(crate) fn is_refused(&self) -> bool {
        self.error.is_some()
    }

    pub(crate) fn status(&self) -> StatusCode {
        match self.error {
            None => StatusCode::OK,
            Some(_) => StatusCode::UNPROCESSABLE_ENTITY,
        }
    }

    /// The attributes of a field, if it is the refused one.
    pub(crate) fn marks(&self, name: &str) -> Html {
        let error = self.error.as_ref().filter(|it| it.field == name);
        error.map_or_else(Html::default, |error| Html::of(&Marks { error }))
    }

    /// The error that follows a field, if it is the refused one.
    pub(crate) fn message(&self, name: &str) -> Html {
        let error = self.error.as_ref().filter(|it| it.field == name);
        error.map_or_else(Html::default, |error| Html::of(&Message { error }))
    }
}

/// Reads the address in a field.
pub(crate) fn parse_address(
    field: &'static str,
    text: &str,
    t: &Texts,
) -> Result<Address, FieldError> {
    Address::parse(text, ADDRESSES).map_err(|error| match error {
        AddressError::OtherNetwork { .. } => FieldError::new(field, t.wrong_network),
        _ => FieldError::new(field, t.forms.bad_address),
    })
}

/// Returns whether a service has refused a value, with a code that does not say which.
pub(crate) fn is_bad_value(problem: &Problem) -> bool {
    matches!(problem.code.as_str(), "bad-request" | "bad-body" | "usage")
}

/// Says why a service has refused a request. Its own words are English, so other languages go by the code.
pub(crate) fn reason(problem: &Problem, language: Language) -> String {
    let t = language.texts();
    let text: &str = match problem.code.as_str() {
        _ if language == Language::English => problem.detail.as_str(),
        _ if is_bad_value(problem) => t.forms.bad_value,
        "bad-amount" => return html::with_unit(t.faucet_bad_amount),
        "dust" => t.forms.dust,
        "insufficient-funds" | "nothing-to-spend" => t.forms.no_funds,
        "wallet-locked" => t.forms.locked_wallet,
        "tx-unsent" => t.network_page.unsent,
        "no-blocks" | "no-quorum" | "no-finality" | "parted" => t.forms.needs_repair,
        "too-deep" | "final" | "locked" => t.forms.too_deep,
        "known-snapshot" => t.forms.known_snapshot,
        "leased" => t.forms.leased,
        "timeout" => t.forms.timeout,
        code if code == "no-node" || matches!(problem.status, 502 | 503) => t.forms.unreachable,
        code => return t.forms.refused.replace("{code}", code),
    };
    text.to_owned()
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<input type="hidden" name="lang" value="{{ code }}">"#
)]
struct LanguageField<'a> {
    code: &'a str,
}

impl Texts {
    /// The language's code, unless it is the default.
    fn chosen_language(&self) -> Option<&'static str> {
        let language = Language::parse(self.lang).filter(|it| *it != Language::English);
        language.map(Language::code)
    }

    /// Keeps the language for the result of a GET form, which replaces the page's query.
    pub(crate) fn language_field(&self) -> Html {
        let code = self.chosen_language();
        code.map_or_else(Html::default, |code| Html::of(&LanguageField { code }))
    }

    /// Keeps the language in the URL that a form is sent or led to.
    pub(crate) fn with_language(&self, path: &str) -> String {
        match self.chosen_language() {
            Some(code) if path.contains('?') => format!("{path}&lang={code}"),
            Some(code) => format!("{path}?lang={code}"),
            None => path.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_key_changes_with_every_field() {
        let key = |body: &str| Form::parse(body.as_bytes()).request_key();
        assert_eq!(key("amount=1"), None);
        assert_eq!(key("key=a&amount=1"), key("amount=1&key=a"));
        for other in ["key=b&amount=1", "key=a&amount=2"] {
            assert_ne!(key("key=a&amount=1"), key(other));
        }
    }

    #[test]
    fn fields_are_read_and_garbage_has_none() {
        let form = Form::parse(b"name=a+b%26c&tx=%20%0A00ff&x");
        assert_eq!((form.text("name"), form.text("tx")), ("a b&c", "00ff"));
        assert_eq!(Form::parse(b"\xff\xfe").text("name"), "");
    }
}
