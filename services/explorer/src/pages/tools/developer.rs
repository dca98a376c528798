//! `GET /developer` and its forms: transactions to look at and to send, wallets, blocks to mine, webhooks.

pub(crate) mod transaction;
pub(crate) mod webhooks;

use askama::Template;
use axum::response::{IntoResponse, Redirect, Response};
use bytes::Bytes;
use synod_explorer_index::store::Webhook;
use synod_service::ApiError;

use self::transaction::Preview;
use crate::pages::frame::failure::{PageResult, page_or_error};
use crate::pages::frame::form::{FieldError, Form, parse_address, reason};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::state::Explorer;
use crate::state::access::WithRole;
use crate::views::scripts::address_of;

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
    webhooks: Vec<Webhook>,
}

/// Shows the forms.
pub(crate) async fn developer(WithRole(explorer): WithRole, visit: Visit) -> Response {
    let outcome = show(&explorer, &visit, Posted::default()).await;
    page_or_error(&explorer, &visit, outcome)
}

/// Leads to the forms from where they are sent to: pages are read again there, by people and by their own script.
pub(crate) async fn form() -> Redirect {
    Redirect::to("/developer")
}

async fn show(explorer: &Explorer, visit: &Visit, posted: Posted) -> PageResult {
    let t = visit.language.texts();
    let webhooks = match visit.is_signed_in {
        true => crate::actions::webhooks::all(explorer).await?,
        false => Vec::new(),
    };
    let mut snapshot = explorer.snapshot().await?;
    let tip = snapshot
        .reader
        .block_transactions(snapshot.tip.height, 0, 1)
        .await?;
    let mut outputs = tip.iter().flat_map(|it| it.transaction.outputs());
    let payout = outputs.find_map(|it| address_of(it.script_pubkey.as_bytes()));
    let mut frame = visit.clone();
    // The address of a sent form is no page to come back to.
    "/developer".clone_into(&mut frame.path);
    let page = DeveloperPage {
        page: Page::new(explorer, &frame, t.developer).in_section("developer"),
        form: posted.form,
        preview: posted.preview,
        is_acceptable: posted.is_acceptable,
        new_secret: posted.new_secret,
        can_mine: explorer.may_edit() && explorer.follower.can_mine(),
        payout: payout.unwrap_or_default(),
        webhooks,
    };
    Ok(respond(page.form.status(), &page))
}

/// `POST /developer/mine`: has the node mine blocks, and leads to the last one.
pub(crate) async fn mine(WithRole(explorer): WithRole, visit: Visit, body: Bytes) -> Response {
    let form = Form::parse(&body);
    let outcome = match mine_blocks(&explorer, &visit, &form).await {
        Ok(path) => return Redirect::to(&path).into_response(),
        Err(error) => show(&explorer, &visit, Posted::refused(form, error)).await,
    };
    page_or_error(&explorer, &visit, outcome)
}

async fn mine_blocks(
    explorer: &Explorer,
    visit: &Visit,
    form: &Form,
) -> Result<String, FieldError> {
    let t = visit.language.texts();
    if !explorer.follower.can_mine() {
        return Err(FieldError::new("blocks", t.mining_off));
    }
    if !explorer.may_edit() {
        return Err(FieldError::new("blocks", t.forms.signed_out));
    }
    form.check_secrets(&["blocks", "payout"], t)?;
    let count = form.text("blocks").parse().unwrap_or(0);
    if !(1..=MAX_BLOCKS).contains(&count) {
        return Err(FieldError::new("blocks", t.mining_count));
    }
    parse_address("payout", form.text("payout"), t)?;
    let mined = explorer.node.mine(count, form.text("payout")).await;
    let blocks = mined.map_err(|error| {
        let error = ApiError::from(error);
        FieldError::new("blocks", reason(error.problem(), visit.language))
    })?;
    let last = blocks.last().map_or_else(String::new, ToString::to_string);
    Ok(t.with_language(&format!("/block/{last}")))
}
