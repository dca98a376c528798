//! `POST /network/actions`: what the controls of the page send.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use synod_api::problem::code;
use synod_service::ApiError;

use crate::actions::Actions;
use crate::actions::network::{Command, Outcome};
use crate::pages::frame::form::{self, Form};
use crate::pages::frame::page::Visit;
use crate::texts::Language;

/// Executes the form's `action`. Responds with 202 and the reason if its transaction is not sent yet, and with an empty
/// 202 if the explorer stops meanwhile, as it does for a snapshot.
pub(in crate::pages) async fn act(
    actions: Actions,
    visit: Visit,
    body: Bytes,
) -> Result<Response, ApiError> {
    let (form, t) = (Form::parse(&body), visit.language.texts());
    if !actions.may_operate()? {
        let error = ApiError::new(
            StatusCode::UNAUTHORIZED,
            code::UNAUTHORIZED,
            t.forms.signed_out,
        );
        return Err(
            error.with_hint("Open the link that `synod up` printed, or enter the control token.")
        );
    }
    if form.has_secret() {
        return Err(ApiError::bad_request(t.forms.secret));
    }
    let action = form.text("action").to_owned();
    let command = Command {
        key: form.request_key(),
        fields: form.into_fields(),
    };
    let outcome = actions.operate(command).await;
    Ok(
        match outcome.map_err(|error| translated(error, &action, visit.language))? {
            None => StatusCode::ACCEPTED.into_response(),
            Some(Outcome::Done) => StatusCode::NO_CONTENT.into_response(),
            Some(Outcome::Page(page)) => {
                (StatusCode::NO_CONTENT, [(header::LOCATION, page)], ()).into_response()
            }
            Some(Outcome::Unsent) => (StatusCode::ACCEPTED, t.network_page.unsent).into_response(),
        },
    )
}

fn translated(error: ApiError, action: &str, language: Language) -> ApiError {
    if language == Language::English {
        return error;
    }
    let (problem, t) = (error.problem(), &language.texts().forms);
    let rule = match action {
        "snapshot" | "revert" => Some(t.bad_snapshot_name),
        "partition" => Some(t.bad_partition),
        "delay" => Some(t.bad_delay),
        "mine" | "reorg" => Some(t.bad_block_count),
        _ => None,
    };
    let reason = match rule.filter(|_| form::is_bad_value(problem)) {
        Some(rule) => rule.to_owned(),
        None => form::reason(problem, language),
    };
    ApiError::new(error.status(), &problem.code, reason)
}
