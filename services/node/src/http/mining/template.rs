//! `GET /v1/mining/template`.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::{HeaderValue, header};
use axum::response::Response;
use bytes::Bytes;
use synod_api::hex::MerkleNodeHex;
use synod_api::node::mining::{EXTRA_NONCE_BYTES, LONG_POLL_SECONDS};
use synod_api::node::{Template, TemplateQuery, TemplateTransaction};
use synod_api::{AmountSat, HashHex, HexBytes, NumberHex};
use synod_node_core::{BlockTemplate, TemplateEntry};
use synod_service::{ApiError, Query};
use tokio::time::timeout;

use crate::clock;
use crate::http::error;
use crate::http::problems::{PayoutProblem, SyncProblem};
use crate::http::render::response;
use crate::long_reads::MAX_INLINE_ITEMS;
use crate::mining::IssuedTemplate;
use crate::mining::payout_script;
use crate::monitor::sync::{future_template, template_refusal};
use crate::state::AppState;

/// Returns a block template.
#[utoipa::path(
    get, path = "/v1/mining/template", tag = "mining", operation_id = "getTemplate",
    summary = "Get a block template",
    description = "Everything that a miner needs to find a block on the tip. With `longpoll`, the \
                   id of an earlier template, the response comes when the tip has changed (with \
                   `longpoll_mempool` also when the mempool has), or after a minute.",
    params(
        ("payout" = String, Query, description = "The address that the block pays to", example = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"),
        ("longpoll" = Option<String>, Query, description = "The longpoll_id of an earlier template"),
        ("longpoll_mempool" = Option<bool>, Query, description = "Whether a change of the mempool ends the wait"),
        ("transactions" = Option<bool>, Query, description = "Whether to list the transactions"),
    ),
    responses(
        (status = 200, description = "A template", body = Template),
        PayoutProblem,
        SyncProblem,
    )
)]
pub(crate) async fn get_template(
    State(state): State<AppState>,
    Query(query): Query<TemplateQuery>,
) -> Result<Response, ApiError> {
    let script = payout_script(&query.payout)?;
    if let Some(known) = &query.longpoll {
        wait_for_change(&state, known, query.longpoll_mempool.unwrap_or(false)).await;
    }
    if let Some(warning) = template_refusal(&state, &state.chain.view()) {
        return Err(SyncProblem::FarBehind.error(warning));
    }
    let longpoll_id = longpoll_id(&state);
    let template = state
        .chain
        .run(move |node, now| Ok(node.template(script, now)))
        .await
        .map_err(error::unavailable)?;
    if let Some(warning) = future_template(&state, &template) {
        return Err(SyncProblem::FutureTip.error(warning));
    }
    let listed = template.chosen.transactions.len();
    let is_long = query.transactions.unwrap_or(false) && listed > MAX_INLINE_ITEMS;
    let tip_time = state.chain.view().header.time;
    // Correctness: this precedes the wait for a turn, after which it could displace the templates of a newer tip.
    let issued = state.templates.insert(&query.payout, template);
    let (turns, state) = (&state.long_reads.excerpts, state.clone());
    let response = async move { respond(&state, &query, &issued, tip_time, &longpoll_id) };
    turns.run_if(is_long, response).await
}

fn respond(
    state: &AppState,
    query: &TemplateQuery,
    issued: &Arc<IssuedTemplate>,
    tip_time: u32,
    longpoll_id: &str,
) -> Result<Response, ApiError> {
    let write = || {
        let mut body = body(issued, longpoll_id.to_owned())?;
        body.chain_tip_time = tip_time;
        body.bits_is_limit = state.limit_bits() == issued.template.bits;
        Ok::<_, ApiError>(body)
    };
    let written = if query.transactions.unwrap_or(false) {
        let templates = &state.templates;
        templates.full_response(issued, longpoll_id, || {
            with_list(&write()?, &transaction_list(state, &issued.template)?)
        })?
    } else {
        issued.response(longpoll_id, || response::to_json(&write()?))?
    };
    Ok(no_store(response::json_bytes(written)))
}

/// Marks the response as not cacheable.
fn no_store(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// Returns the transactions of a template in JSON, written once for all templates that share them.
fn transaction_list(state: &AppState, template: &BlockTemplate) -> Result<Bytes, ApiError> {
    let chosen = &template.chosen;
    state.templates.transaction_list(chosen, || {
        let list: Vec<_> = chosen.transactions.iter().map(transaction).collect();
        response::to_json(&list)
    })
}

/// Appends a list that is already JSON to a body, as its last field.
fn with_list(body: &Template, list: &[u8]) -> Result<Bytes, ApiError> {
    let written = response::to_json(body)?;
    let open = written
        .strip_suffix(b"}")
        .ok_or_else(|| ApiError::internal("the template is not a JSON object"))?;
    Ok([open, br#","transactions":"#, list, b"}"].concat().into())
}

/// Names the tip and the state of the mempool, as its number of changes.
fn longpoll_id(state: &AppState) -> String {
    let mempool = *state.chain.mempool_changes().borrow();
    format!("{}-{mempool}", state.chain.view().hash)
}

/// Waits until the tip, or with `for_mempool` the mempool, differs from that of the id.
async fn wait_for_change(state: &AppState, known: &str, for_mempool: bool) {
    let tip_of = |id: &str| id.split('-').next().map(str::to_owned);
    let (mut tip, mut mempool) = (state.chain.tip_changes(), state.chain.mempool_changes());
    let changed = async {
        loop {
            let current = longpoll_id(state);
            let is_same = if for_mempool {
                current == known
            } else {
                tip_of(&current) == tip_of(known)
            };
            if !is_same {
                return;
            }
            let is_over = tokio::select! {
                changed = tip.changed() => changed.is_err(),
                changed = mempool.changed(), if for_mempool => changed.is_err(),
            };
            if is_over {
                return;
            }
        }
    };
    tokio::select! {
        _ = timeout(Duration::from_secs(LONG_POLL_SECONDS), changed) => {}
        // The template's times are of the old clock.
        () = clock::changed() => {}
        () = state.shutdown.stopping() => {}
    }
}

fn body(issued: &IssuedTemplate, longpoll_id: String) -> Result<Template, ApiError> {
    let template = &issued.template;
    let amount = |value: synod_primitives::Amount| {
        AmountSat::new(value.to_sat_unsigned()).map_err(ApiError::internal)
    };
    let target = template.bits.to_target().map_err(ApiError::internal)?;
    let chosen = &template.chosen;
    let narrow = |number: u64| u32::try_from(number).unwrap_or(u32::MAX);
    Ok(Template {
        template_id: issued.id.clone(),
        longpoll_id,
        height: template.height.0,
        previous_block_hash: HashHex::from_internal(template.previous_block_hash.to_bytes()),
        version: template.version,
        bits: template.bits.0.into(),
        target: NumberHex::from_bytes(target.to_be_bytes()),
        min_time: template.min_time,
        cur_time: template.time,
        max_time: template.fixed_time,
        chain_tip_time: 0,
        bits_is_limit: false,
        coinbase_value_sat: amount(template.coinbase_value)?,
        coinbase_prefix: HexBytes(template.coinbase_prefix.clone()),
        coinbase_suffix: HexBytes(template.coinbase_suffix.clone()),
        extra_nonce_bytes: narrow(EXTRA_NONCE_BYTES as u64),
        merkle_branch: chosen
            .merkle_branch
            .iter()
            .map(|it| MerkleNodeHex::from_bytes(*it))
            .collect(),
        transaction_count: narrow(chosen.transactions.len() as u64),
        fees_sat: amount(template.fees)?,
        weight: narrow(chosen.weight),
        transactions: None,
    })
}

fn transaction(entry: &TemplateEntry) -> TemplateTransaction {
    TemplateTransaction {
        txid: HashHex::from_internal(entry.transaction.txid().to_bytes()),
        data: HexBytes(entry.transaction.raw().to_vec()),
        fee_sat: AmountSat::new(entry.fee.to_sat_unsigned()).unwrap_or(AmountSat::MAX),
        weight: u32::try_from(entry.transaction.weight().0).unwrap_or(u32::MAX),
    }
}
