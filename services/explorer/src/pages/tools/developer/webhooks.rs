//! `POST /developer/webhooks` and `GET /webhooks.csv`.

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use synod_service::ApiError;

use super::{Posted, show};
use crate::actions::Actions;
use crate::actions::webhooks::{AddBody, ListedWebhook};
use crate::pages::frame::failure::page_or_error;
use crate::pages::frame::form::{FieldError, Form, parse_address, reason};
use crate::pages::frame::page::Visit;
use crate::pages::frame::table::{download, plain, untrusted};
use crate::site::WithToken;
use crate::views::Views;

/// The webhooks without their secrets.
pub(crate) async fn table(
    State(explorer): State<Views>,
    WithToken(actions): WithToken,
    visit: Visit,
) -> Response {
    let outcome = actions.webhooks().await.map(|webhooks| {
        download(
            "webhooks",
            &webhooks,
            &[
                ("url", &|row| untrusted(&row.body.url)),
                ("address", &|row| untrusted(&row.body.address)),
                ("pending", &|row| plain(row.body.pending)),
                ("last_error", &|row| {
                    untrusted(failure(row).unwrap_or_default())
                }),
            ],
        )
    });
    page_or_error(&explorer, &visit, outcome.map_err(Into::into))
}

/// Says why the oldest pending message is not delivered.
pub(super) fn failure(webhook: &ListedWebhook) -> Option<&str> {
    webhook.failure.as_ref()?.error.as_deref()
}

/// Adds or removes a webhook, and shows the page with the list.
pub(crate) async fn change(
    State(explorer): State<Views>,
    actions: Actions,
    visit: Visit,
    body: Bytes,
) -> Response {
    let form = Form::parse(&body);
    let posted = match apply(&actions, &visit, &form).await {
        Ok(new_secret) => Posted {
            new_secret,
            ..Posted::default()
        },
        Err(error) => Posted::refused(form, error),
    };
    let outcome = show(&explorer, &actions, &visit, posted).await;
    page_or_error(&explorer, &visit, outcome)
}

/// Returns the signing secret that was generated, if any.
async fn apply(
    actions: &Actions,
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
        return actions
            .remove_webhook(id)
            .await
            .map(|()| None)
            .map_err(refused);
    }
    form.check_secrets(&["url", "subject", "secret"], t)?;
    let [url, address, secret] = ["url", "subject", "secret"].map(|it| form.text(it).to_owned());
    if !address.is_empty() {
        parse_address("subject", &address, t)?;
    }
    let asked = AddBody {
        url,
        address,
        secret,
        ..Default::default()
    };
    actions
        .add_webhook(asked)
        .await
        .map(|it| it.secret)
        .map_err(refused)
}
