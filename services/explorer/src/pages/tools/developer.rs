//! `GET /developer` and its forms: transactions to look at and to send, wallets, blocks to mine, webhooks.

pub(crate) mod transaction;
pub(crate) mod webhooks;

use askama::Template;
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use bytes::Bytes;
use synod_service::ApiError;

use self::transaction::Preview;
use crate::actions::Actions;
use crate::actions::webhooks::ListedWebhook;
use crate::pages::frame::failure::{PageResult, page_or_error};
use crate::pages::frame::form::{FieldError, Form, parse_address, reason};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::views::Views;
use crate::views::blocks::last_payout;

/// Blocks that one press of the button mines at most.
const MAX_BLOCKS: u32 = 100;

/// The form that was sent, and its result.
#[derive(Default)]
struct Posted {
    form: Form,
    preview: Option<Preview>,
    /// The node would accept the transaction.
    is_acceptable: bool,
    /// The signing secret of the webhook that was just added.
    new_secret: Option<String>,
}

impl Posted {
    fn refused(form: Form, error: FieldError) -> Self {
        Self {
            form: form.refused(error),
            ..Self::default()
        }
    }
}

#[derive(Template)]
#[template(path = "developer.html")]
struct DeveloperPage {
    page: Page,
    form: Form,
    preview: Option<Preview>,
    is_acceptable: bool,
    new_secret: Option<String>,
    can_mine: bool,
    /// The address that the last block paid.
    payout: String,
    /// Empty unless the visitor has signed in.
    webhooks: Vec<ListedWebhook>,
}

/// Shows the forms.
pub(crate) async fn developer(
    State(explorer): State<Views>,
    actions: Actions,
    visit: Visit,
) -> Response {
    let outcome = show(&explorer, &actions, &visit, Posted::default()).await;
    page_or_error(&explorer, &visit, outcome)
}

/// Leads to the forms from where they are sent to: pages are read again there, by people and by their own script.
pub(crate) async fn form() -> Redirect {
    Redirect::to("/developer")
}

async fn show(explorer: &Views, actions: &Actions, visit: &Visit, posted: Posted) -> PageResult {
    let t = visit.language.texts();
    let webhooks = match visit.is_signed_in {
        true => actions.webhooks().await?,
        false => Vec::new(),
    };
    let payout = last_payout(explorer).await?;
    let mut frame = visit.clone();
    // The address of a sent form is no page to come back to.
    "/developer".clone_into(&mut frame.path);
    let page = DeveloperPage {
        page: Page::new(explorer, &frame, t.developer).in_section("developer"),
        form: posted.form,
        preview: posted.preview,
        is_acceptable: posted.is_acceptable,
        new_secret: posted.new_secret,
        can_mine: visit.may_edit() && explorer.can_mine(),
        payout: payout.unwrap_or_default(),
        webhooks,
    };
    Ok(respond(page.form.status(), &page))
}

/// `POST /developer/mine`: has the node mine blocks, and leads to the last one.
pub(crate) async fn mine(
    State(explorer): State<Views>,
    actions: Actions,
    visit: Visit,
    body: Bytes,
) -> Response {
    let form = Form::parse(&body);
    let outcome = match mine_blocks(&explorer, &actions, &visit, &form).await {
        Ok(path) => return Redirect::to(&path).into_response(),
        Err(error) => show(&explorer, &actions, &visit, Posted::refused(form, error)).await,
    };
    page_or_error(&explorer, &visit, outcome)
}

async fn mine_blocks(
    explorer: &Views,
    actions: &Actions,
    visit: &Visit,
    form: &Form,
) -> Result<String, FieldError> {
    let t = visit.language.texts();
    if !explorer.can_mine() {
        return Err(FieldError::new("blocks", t.mining_off));
    }
    if !visit.may_edit() {
        return Err(FieldError::new("blocks", t.forms.signed_out));
    }
    form.check_secrets(&["blocks", "payout"], t)?;
    let count = form.text("blocks").parse().unwrap_or(0);
    if !(1..=MAX_BLOCKS).contains(&count) {
        return Err(FieldError::new("blocks", t.mining_count));
    }
    parse_address("payout", form.text("payout"), t)?;
    let mined = actions.mine(count, form.text("payout")).await;
    let blocks = mined.map_err(|error| {
        let error = ApiError::from(error);
        FieldError::new("blocks", reason(error.problem(), visit.language))
    })?;
    let last = blocks.last().map_or_else(String::new, ToString::to_string);
    Ok(t.with_language(&format!("/block/{last}")))
}
