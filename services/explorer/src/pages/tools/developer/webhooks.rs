//! `POST /developer/webhooks` and `GET /webhooks.csv`.

use axum::response::Response;
use bytes::Bytes;
use synod_service::ApiError;

use super::{Posted, show};
use crate::actions::webhooks;
use crate::pages::frame::failure::page_or_error;
use crate::pages::frame::form::{FieldError, Form, parse_address, reason};
use crate::pages::frame::page::Visit;
use crate::pages::frame::table::{download, untrusted};
use crate::state::Explorer;
use crate::state::access::{WithRole, WithToken};

/// The webhooks without their secrets.
pub(crate) async fn table(WithToken(explorer): WithToken, visit: Visit) -> Response {
    let outcome = webhooks::all(&explorer).await.map(|webhooks| {
        download(
            "webhooks",
            &webhooks,
            &[
                ("url", &|row| {
                    untrusted(&synod_service::redact_passwords(&row.subscription.url))
                }),
                ("address", &|row| untrusted(&row.subscription.subject)),
            ],
        )
    });
    page_or_error(&explorer, &visit, outcome.map_err(Into::into))
}

/// Adds or removes a webhook, and shows the page with the list.
pub(crate) async fn change(WithRole(explorer): WithRole, visit: Visit, body: Bytes) -> Response {
    let form = Form::parse(&body);
    let posted = match apply(&explorer, &visit, &form).await {
        Ok(new_secret) => Posted {
            new_secret,
            ..Posted::default()
        },
        Err(error) => Posted::refused(form, error),
    };
    let outcome = show(&explorer, &visit, posted).await;
    page_or_error(&explorer, &visit, outcome)
}

/// Returns the signing secret that was generated, if any.
async fn apply(
    explorer: &Explorer,
    visit: &Visit,
    form: &Form,
) -> Result<Option<String>, FieldError> {
    let t = visit.language.texts();
    if !visit.is_signed_in {
        return Err(FieldError::new("url", t.forms.signed_out));
    }
    let refused = |error: ApiError| {
        let problem = error.problem();
        match problem
            .more
            .get("field")
            .and_then(serde_json::Value::as_str)
        {
            Some("url") => FieldError::new("url", t.forms.bad_url),
            Some("secret") => FieldError::new("secret", t.forms.bad_webhook_secret),
            _ => FieldError::new("url", reason(problem, visit.language)),
        }
    };
    if let Ok(id) = form.text("remove").parse() {
        return webhooks::remove(explorer, id)
            .await
            .map(|()| None)
            .map_err(refused);
    }
    form.check_secrets(&["url", "subject", "secret"], t)?;
    let [url, address, secret] = ["url", "subject", "secret"].map(|it| form.text(it).to_owned());
    if !address.is_empty() {
        parse_address("subject", &address, t)?;
    }
    let asked = webhooks::AddBody {
        url,
        address,
        secret,
        ..Default::default()
    };
    webhooks::add(explorer, asked)
        .await
        .map(|it| it.secret)
        .map_err(refused)
}
