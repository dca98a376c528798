//! `GET /developer` and its forms: transactions to look at and to send, wallets, blocks to mine, webhooks.

use askama::Template;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Redirect, Response};
use bytes::Bytes;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::Webhook;
use synod_explorer_index::text;
use synod_primitives::{Transaction, hex};
use synod_script::ScriptType;

use crate::actions::{broadcast, webhooks};
use crate::pages::common::failure::{PageResult, page_or_error};
use crate::pages::common::form::Form;
use crate::pages::common::html::{self, Html};
use crate::pages::common::page::{Page, Visit, respond};
use crate::pages::common::parts::{Fact, fact, mono};
use crate::pages::common::table::{download, untrusted};
use crate::pages::transaction::inputs_outputs::{InputItem, OutputItem};
use crate::pages::transaction::summary::payment;
use crate::state::Explorer;
use crate::state::access::{WithRole, WithToken};
use crate::texts::Texts;
use crate::views::scripts::address_of;

/// Blocks that one press of the button mines at most.
const MAX_BLOCKS: u32 = 100;

/// A transaction that is looked at.
struct Preview {
    summary: Html,
    facts: Vec<Fact>,
    inputs: Vec<InputItem>,
    outputs: Vec<OutputItem>,
}

/// Why something was refused, and in which of the forms.
struct Refused {
    form: &'static str,
    reason: String,
}

/// The reject code of a transaction with a bad signature, or with another script that fails.
const SCRIPT_FAILED: &str = "mandatory-script-verify-flag-failed";

#[derive(Template)]
#[template(path = "developer.html")]
struct DeveloperPage {
    page: Page,
    raw: String,
    preview: Option<Preview>,
    refused: Option<Refused>,
    can_mine: bool,
    /// The address that the last block paid.
    payout: String,
    /// `None` without the explorer's token.
    webhooks: Option<Webhooks>,
}

/// The webhooks, for a visitor who has the explorer's token.
struct Webhooks {
    all: Vec<Webhook>,
    /// The token that the visitor has entered, which the next form sends again.
    token: String,
    /// The signing secret of the webhook that was just added.
    new_secret: Option<String>,
}

impl DeveloperPage {
    /// Returns whether a form was refused, and why.
    fn refusal(&self, form: &str) -> Option<&str> {
        let refused = self.refused.as_ref().filter(|it| it.form == form);
        refused.map(|it| it.reason.as_str())
    }
}

/// Shows the forms.
pub(crate) async fn developer(WithRole(explorer): WithRole, visit: Visit) -> Response {
    let outcome = show(&explorer, &visit, "", None, None).await;
    page_or_error(&explorer, &visit, outcome)
}

/// Leads to the forms from where they are sent to: pages are read again there, by people and by their own script.
pub(crate) async fn form() -> Redirect {
    Redirect::to("/developer")
}

/// `POST /developer/transaction`: looks at a transaction, tests it, or sends it.
pub(crate) async fn transaction(
    WithRole(explorer): WithRole,
    visit: Visit,
    body: Bytes,
) -> Response {
    let form = Form::parse(&body);
    let refused = match form.text("action") {
        "send" => match send(&explorer, form.text("raw")).await {
            Ok(path) => return Redirect::to(&path).into_response(),
            Err(reason) => Some(reason),
        },
        "test" => test(&explorer, form.text("raw"), visit.language.texts()).await,
        _ => None,
    };
    let explanation = visit.language.texts().explain.bad_signature;
    let refused = refused.map(|reason| match reason.contains(SCRIPT_FAILED) {
        true => ("transaction", format!("{explanation} ({reason})")),
        false => ("transaction", reason),
    });
    let outcome = show(&explorer, &visit, form.text("raw"), refused, None).await;
    page_or_error(&explorer, &visit, outcome)
}

/// Reads a transaction in hex, or one that a PSBT is about.
fn parse(raw: &str) -> Result<Transaction, String> {
    /// Security: finalizing verifies signatures, for any visitor.
    const MAX_FINALIZED_INPUTS: usize = 100;
    if let Ok(mut psbt) = raw.parse::<bitcoin::Psbt>() {
        if psbt.inputs.len() <= MAX_FINALIZED_INPUTS && psbt.fee().is_ok() {
            let curve = bitcoin::secp256k1::Secp256k1::verification_only();
            // An input that lacks signatures stays as it is, so that the page can still show it.
            let _ = miniscript::psbt::PsbtExt::finalize_mut(&mut psbt, &curve);
        }
        let signed = psbt.extract_tx_unchecked_fee_rate();
        let bytes = bitcoin::consensus::serialize(&signed);
        return Transaction::decode(&bytes.into()).map_err(|error| error.to_string());
    }
    broadcast::parse(raw.as_bytes()).map_err(|refusal| refusal.text)
}

async fn send(explorer: &Explorer, raw: &str) -> Result<String, String> {
    let sent = broadcast::submit(explorer, parse(raw)?).await;
    let txid = sent.map_err(|refusal| refusal.text)?;
    Ok(format!("/tx/{txid}"))
}

/// Asks the node whether it would accept a transaction; returns the result as text.
async fn test(explorer: &Explorer, raw: &str, t: &Texts) -> Option<String> {
    let transaction = match parse(raw) {
        Ok(transaction) => transaction,
        Err(reason) => return Some(reason),
    };
    Some(match explorer.node.test(transaction.raw().clone()).await {
        Ok(tested) if tested.allowed => t.would_accept.to_owned(),
        Ok(tested) => {
            let reasons = [tested.code, tested.detail].into_iter().flatten();
            reasons.collect::<Vec<_>>().join(": ")
        }
        Err(error) => error.to_string(),
    })
}

async fn show(
    explorer: &Explorer,
    visit: &Visit,
    raw: &str,
    refused: Option<(&'static str, String)>,
    webhooks: Option<Webhooks>,
) -> PageResult {
    let t = visit.language.texts();
    let mut snapshot = explorer.snapshot().await?;
    let parsed = (!raw.is_empty()).then(|| parse(raw));
    let (preview, unread) = match parsed {
        Some(Ok(transaction)) => {
            let preview = Preview::of(explorer, &mut snapshot, transaction, t).await?;
            (Some(preview), None)
        }
        Some(Err(reason)) => (None, Some(("transaction", reason))),
        None => (None, None),
    };
    let tip = snapshot
        .reader
        .block_transactions(snapshot.tip.height, 0, 1)
        .await?;
    let mut outputs = tip.iter().flat_map(|it| it.transaction.outputs());
    let payout = outputs.find_map(|it| address_of(it.script_pubkey.as_bytes()));
    let mut frame = visit.clone();
    // The address of a sent form is no page to come back to.
    "/developer".clone_into(&mut frame.path);
    let refused = refused.or(unread);
    let page = DeveloperPage {
        page: Page::new(explorer, &frame, t.developer).in_section("developer"),
        raw: raw.to_owned(),
        preview,
        refused: refused.map(|(form, reason)| Refused { form, reason }),
        can_mine: explorer.may_edit() && explorer.follower.can_mine(),
        payout: payout.unwrap_or_default(),
        webhooks,
    };
    let status = match page.refused {
        None => StatusCode::OK,
        Some(_) => StatusCode::UNPROCESSABLE_ENTITY,
    };
    Ok(respond(status, &page))
}

impl Preview {
    async fn of(
        explorer: &Explorer,
        snapshot: &mut Snapshot,
        transaction: Transaction,
        t: &Texts,
    ) -> Result<Self, synod_explorer_index::explore::ExploreError> {
        let view = snapshot.preview(transaction).await?;
        let spends = vec![None; view.transaction.outputs().len()];
        let mut outputs = OutputItem::list(&view, &spends, 0, explorer, t);
        // A preview has no spending status.
        outputs.iter_mut().for_each(|it| it.state = Html::default());
        let transaction = &view.transaction;
        let weight = transaction.weight();
        // Signatures are a large part of the size. Only pay-to-anchor outputs are spent without any.
        let mut inputs = transaction.inputs().iter().zip(&view.prevouts);
        let is_unsigned = inputs.any(|(input, prevout)| {
            let kind = prevout
                .as_ref()
                .map(|it| ScriptType::of(it.script_pubkey.as_bytes()));
            let is_bare = input.witness.is_empty() && input.script_sig.as_bytes().is_empty();
            is_bare && kind != Some(ScriptType::Anchor)
        });
        let rate = match is_unsigned {
            true => t.unsigned_rate.to_owned(),
            false => format!("{} sat/vB", text::rate(view.fee_rate())),
        };
        Ok(Self {
            summary: payment(&view, explorer, t),
            facts: vec![
                mono(t.transaction, transaction.txid()),
                fact(t.fee, html::sats(view.fee_sat)),
                fact(t.fee_rate, rate),
                fact(t.vsize, format!("{} vB", text::grouped(weight.vsize()))),
                fact(t.version, transaction.version()),
                mono(t.raw, hex::encode(transaction.raw())),
            ],
            inputs: InputItem::list(&view, 0, explorer, t),
            outputs,
        })
    }
}

/// `POST /developer/mine`: has the node mine blocks, and leads to the last one.
pub(crate) async fn mine(WithRole(explorer): WithRole, visit: Visit, body: Bytes) -> Response {
    let (form, t) = (Form::parse(&body), visit.language.texts());
    let count = form.text("blocks").parse().unwrap_or(0);
    let refusal = if !explorer.may_edit() || !explorer.follower.can_mine() {
        t.mining_off.to_owned()
    } else if (1..=MAX_BLOCKS).contains(&count) {
        match explorer.node.mine(count, form.text("payout")).await {
            Ok(blocks) => {
                let last = blocks.last().map_or_else(String::new, ToString::to_string);
                return Redirect::to(&format!("/block/{last}")).into_response();
            }
            Err(error) => error.to_string(),
        }
    } else {
        t.mining_count.to_owned()
    };
    let outcome = show(&explorer, &visit, "", Some(("mine", refusal)), None).await;
    page_or_error(&explorer, &visit, outcome)
}

/// `GET /webhooks.csv`: the webhooks without their secrets.
pub(crate) async fn webhooks_table(WithToken(explorer): WithToken, visit: Visit) -> Response {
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

/// `POST /developer/webhooks`: lists the webhooks, after adding or removing one. A form cannot set a header, so the token is
/// a field.
pub(crate) async fn webhook(WithRole(explorer): WithRole, visit: Visit, body: Bytes) -> Response {
    let outcome = manage_webhooks(&explorer, &visit, &Form::parse(&body)).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn manage_webhooks(explorer: &Explorer, visit: &Visit, form: &Form) -> PageResult {
    let token = form.text("token").to_owned();
    let bearer = HeaderValue::try_from(format!("Bearer {token}")).ok();
    let headers = HeaderMap::from_iter(bearer.map(|it| (header::AUTHORIZATION, it)));
    if explorer.token.check(&headers).is_err() {
        let reason = visit.language.texts().webhook_wrong_token.to_owned();
        return show(explorer, visit, "", Some(("webhooks", reason)), None).await;
    }
    let [url, address, secret] = ["url", "subject", "secret"].map(|it| form.text(it).to_owned());
    let changed = match form.text("remove").parse() {
        Ok(id) => webhooks::remove(explorer, id).await.map(|()| None),
        Err(_) if url.is_empty() => Ok(None),
        Err(_) => {
            let asked = webhooks::AddBody {
                url,
                address,
                secret,
                ..Default::default()
            };
            webhooks::add(explorer, asked).await.map(|it| it.secret)
        }
    };
    let refused = changed.as_ref().err();
    let refused = refused.map(|error| ("webhooks", error.problem().detail.clone()));
    let shown = Webhooks {
        all: webhooks::all(explorer).await?,
        token,
        new_secret: changed.ok().flatten(),
    };
    show(explorer, visit, "", refused, Some(shown)).await
}
