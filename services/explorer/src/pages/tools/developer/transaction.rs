//! `POST /developer/transaction`: looks at a transaction, tests it, or sends it.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use bytes::Bytes;
use synod_explorer_index::text;
use synod_primitives::hex;

use super::{Posted, show};
use crate::actions::Actions;
use crate::pages::frame::failure::{PageResult, page_or_error};
use crate::pages::frame::form::{FieldError, Form};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::Visit;
use crate::pages::frame::parts::{Fact, fact, mono};
use crate::pages::transaction::inputs_outputs::{InputItem, OutputItem};
use crate::pages::transaction::summary::payment;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::transactions::draft::{self, Draft, DraftError, Fee};

/// The reject code of a transaction with a bad signature, or with another script that fails.
const SCRIPT_FAILED: &str = "mandatory-script-verify-flag-failed";

/// A transaction that is looked at.
pub(super) struct Preview {
    pub(super) summary: Html,
    pub(super) facts: Vec<Fact>,
    pub(super) inputs: Vec<InputItem>,
    pub(super) outputs: Vec<OutputItem>,
}

pub(crate) async fn submit(
    State(explorer): State<Views>,
    actions: Actions,
    visit: Visit,
    body: Bytes,
) -> Response {
    let outcome = execute(&explorer, &actions, &visit, Form::parse(&body)).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn execute(explorer: &Views, actions: &Actions, visit: &Visit, form: Form) -> PageResult {
    let t = visit.language.texts();
    if form.text("raw").is_empty() && form.text("action") == "decode" {
        return show(explorer, actions, visit, Posted::default()).await;
    }
    let parsed = form.check_secrets(&["raw"], t).and_then(|()| {
        draft::parse(form.text("raw")).map_err(|error| match error {
            DraftError::Malformed => FieldError::new("raw", t.forms.bad_transaction),
            DraftError::OutOfRange => FieldError::new("raw", t.forms.bad_output),
        })
    });
    let transaction = match parsed {
        Ok(transaction) => transaction,
        Err(error) => return show(explorer, actions, visit, Posted::refused(form, error)).await,
    };
    let draft = Draft::read(explorer, transaction).await?;
    let result = match form.text("action") {
        "send" => match actions.broadcast(draft.view.transaction.clone()).await {
            Ok(txid) => {
                let page = t.with_language(&format!("/tx/{txid}"));
                return Ok(Redirect::to(&page).into_response());
            }
            Err(refusal) if refusal.status == StatusCode::BAD_REQUEST => {
                Err(rejection(&draft, &refusal.text, t))
            }
            Err(refusal) => Err(format!("{} ({})", t.unavailable, refusal.text)),
        },
        "test" => test(actions, &draft, t).await,
        _ => Ok(()),
    };
    let posted = Posted {
        is_acceptable: form.text("action") == "test" && result.is_ok(),
        preview: Some(Preview::of(explorer, &draft, t)),
        new_secret: None,
        form: match result {
            Ok(()) => form,
            Err(text) => form.refused(FieldError::new("raw", text)),
        },
    };
    show(explorer, actions, visit, posted).await
}

/// Asks the node whether it would accept a transaction.
async fn test(actions: &Actions, draft: &Draft, t: &Texts) -> Result<(), String> {
    match actions.test(&draft.view.transaction).await {
        Ok(tested) if tested.allowed => Ok(()),
        Ok(tested) => {
            let reasons = [tested.code, tested.detail].into_iter().flatten();
            Err(rejection(draft, &reasons.collect::<Vec<_>>().join(": "), t))
        }
        Err(error) => Err(format!("{} ({error})", t.unavailable)),
    }
}

/// Explains the node's reason, and quotes it.
fn rejection(draft: &Draft, reason: &str, t: &Texts) -> String {
    let explanation = match (reason.contains(SCRIPT_FAILED), draft.is_unsigned) {
        // The node has not seen that signature, so its reason says nothing about it.
        (true, _) if draft.has_bad_signature => return t.explain.bad_signature.to_owned(),
        (true, true) => t.forms.unsigned,
        (true, false) => t.explain.bad_signature,
        (false, _) => t.forms.rejected,
    };
    format!("{explanation} ({reason})")
}

impl Preview {
    fn of(explorer: &Views, draft: &Draft, t: &Texts) -> Self {
        let (view, transaction) = (&draft.view, &draft.view.transaction);
        let spends = vec![None; transaction.outputs().len()];
        let mut outputs = OutputItem::list(view, &spends, 0, explorer, t);
        // A preview has no spending status.
        outputs.iter_mut().for_each(|it| it.state = Html::default());
        let mut facts = vec![mono(t.transaction, transaction.txid())];
        match draft.fee {
            Fee::Unknown => facts.push(fact(t.fee, t.forms.unknown_fee)),
            Fee::Overspent { excess_sat } => {
                let words = t
                    .forms
                    .overspent
                    .replace("{amount}", &html::sats(excess_sat));
                facts.push(fact(t.fee, words));
            }
            Fee::Paid { sat } => {
                // Signatures are a large part of the size.
                let rate = match draft.is_unsigned {
                    true => t.unsigned_rate.to_owned(),
                    false => format!("{} sat/vB", text::rate(view.fee_rate())),
                };
                facts.extend([fact(t.fee, html::sats(sat)), fact(t.fee_rate, rate)]);
            }
        }
        facts.extend([
            fact(
                t.vsize,
                format!("{} vB", text::grouped(transaction.weight().vsize())),
            ),
            fact(t.version, transaction.version()),
            mono(t.raw, hex::encode(transaction.raw())),
        ]);
        Self {
            summary: payment(view, explorer, t),
            facts,
            inputs: InputItem::list(view, 0, explorer, t),
            outputs,
        }
    }
}
