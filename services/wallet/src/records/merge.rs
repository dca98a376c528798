//! Merges concurrent writes of one wallet into one transaction.
//!
//! There is no timer and no task: the request whose turn it is sends the waiting writes with its own, and reports to them.

use std::{
    collections::{BTreeMap, HashSet},
    sync::atomic::{AtomicU64, Ordering},
};

use axum::{http::StatusCode, response::IntoResponse};
use synod_api::records::RecordWrite;
use synod_records::{MAX_CHANGES, Payload};
use synod_service::{ApiError, Json};
use synod_wallet_hot::{
    explorer::ExplorerError,
    hot::HotError,
    records::{RecordError, WriteRequest, Writing},
};
use tokio::{
    sync::{Mutex, MutexGuard, oneshot},
    time::{Instant, sleep_until},
};

use super::{Written, outcome, send, submit, sync_and_estimate};
use crate::{
    AppState, OpenWallet, bodies::broadcast_deadline, error::of_record, problems::RecordProblem,
};

/// The most writes that wait in one wallet; further ones are not merged.
const MAX_WAITING: usize = 1024;
/// The most payload bytes that are merged. Several such transactions fit a chain of unconfirmed ones.
const MAX_MERGED_BYTES: usize = 16_000;

/// The result of a merged write; `None` if nothing was sent, so that each write is made separately.
type Merged = Option<Result<RecordWrite, ApiError>>;

/// The writes of one wallet that wait to be merged.
#[derive(Debug, Default)]
pub(crate) struct MergeQueue {
    arrivals: AtomicU64,
    /// By arrival.
    waiting: Mutex<BTreeMap<u64, Waiting>>,
    /// Held until a transaction is broadcast. It has a lower size limit once the network has rejected a payload.
    turn: Mutex<Option<usize>>,
}

#[derive(Debug)]
struct Waiting {
    request: WriteRequest,
    bytes: usize,
    reply: oneshot::Sender<Merged>,
}

/// Writes that share a transaction.
struct Group {
    request: WriteRequest,
    /// The sum of their separate payloads, which exceeds the merged one.
    bytes: usize,
    keys: HashSet<String>,
    replies: Vec<oneshot::Sender<Merged>>,
}

impl Group {
    fn new(first: Waiting) -> Self {
        Self {
            keys: first
                .request
                .payload
                .changes()
                .iter()
                .map(|change| change.key.clone())
                .collect(),
            request: first.request,
            bytes: first.bytes,
            replies: vec![first.reply],
        }
    }

    fn accepts(&self, next: &Waiting, max_bytes: usize) -> bool {
        let (own, other) = (&self.request, &next.request);
        let changes = other.payload.changes();
        (own.payload.store(), own.wait, own.given_fee_rate)
            == (other.payload.store(), other.wait, other.given_fee_rate)
            && self.bytes + next.bytes <= max_bytes
            && self.keys.len() + changes.len() <= MAX_CHANGES
            && changes
                .iter()
                .all(|change| !self.keys.contains(&change.key))
    }

    /// Moves the writes that fit from the queue into the group.
    fn fill(&mut self, waiting: &mut BTreeMap<u64, Waiting>, max_bytes: usize) {
        for (arrival, next) in std::mem::take(waiting) {
            if next.reply.is_closed() {
                continue;
            }
            if self.accepts(&next, max_bytes)
                && let Payload::Batch { changes, .. } = &mut self.request.payload
            {
                let added = next.request.payload.changes();
                changes.extend_from_slice(added);
                self.keys
                    .extend(added.iter().map(|change| change.key.clone()));
                self.bytes += next.bytes;
                self.replies.push(next.reply);
            } else {
                waiting.insert(arrival, next);
            }
        }
    }

    /// Fills the group, sends its transaction and waits for the outcome.
    async fn send(
        &mut self,
        state: &AppState,
        wallet: &OpenWallet,
        mut turn: MutexGuard<'_, Option<usize>>,
        deadline: Instant,
    ) -> Merged {
        let (explorer, keys) = (state.wallets.explorer(), wallet.keys().ok()?);
        let fee_rate = sync_and_estimate(wallet, explorer, self.request.given_fee_rate).await;
        // Correctness: the store is read after this, so the group follows all that preceded any of its writes.
        self.fill(
            &mut *wallet.merge_queue.waiting.lock().await,
            turn.unwrap_or(MAX_MERGED_BYTES),
        );
        self.request.fee_rate = fee_rate.ok()?;
        let mut writing = Writing::new(wallet.hot(), explorer, self.request.clone())
            .await
            .ok()?;
        let paid = match writing
            .try_send(keys.as_ref(), || sleep_until(deadline))
            .await
        {
            Ok(paid) => paid?,
            // The transaction may be stored, so its writes must not be made again.
            Err(
                error @ RecordError::Wallet(
                    HotError::MaybeStored(..) | HotError::Explorer(ExplorerError::Deferred(_)),
                ),
            ) => return Some(Err(of_record(error))),
            Err(error) => {
                if self.replies.len() > 1 && error.to_string().contains("scriptpubkey") {
                    *turn = Some(self.bytes / 2);
                }
                return None;
            }
        };
        drop(turn);
        Some(outcome(&writing, &wallet.announce_payment(paid).await, deadline).await)
    }
}

/// Like [`submit`], but the write may share its transaction with concurrent ones.
pub(crate) async fn submit_merged(state: &AppState, name: &str, request: WriteRequest) -> Written {
    let can_merge = request.request_id.is_none() && request.payload.conditions().is_empty();
    let bytes = match request.payload.to_script() {
        Ok(script) if can_merge && script.len() < MAX_MERGED_BYTES => script.len(),
        _ => return submit(state, name, request, false).await,
    };
    let deadline = broadcast_deadline(state).deadline();
    let wallet = state.wallets.find(name).await?;
    let write = match merge(state, &wallet, request.clone(), bytes, deadline).await {
        Some(write) => write?,
        None => send(state, &wallet, request, deadline).await?,
    };
    Ok((StatusCode::CREATED, Json(write)).into_response())
}

/// Queues a write until another request has sent it, or until its own turn.
async fn merge(
    state: &AppState,
    wallet: &OpenWallet,
    request: WriteRequest,
    bytes: usize,
    deadline: Instant,
) -> Merged {
    let queue = &wallet.merge_queue;
    let arrival = queue.arrivals.fetch_add(1, Ordering::Relaxed);
    let (reply, mut result) = oneshot::channel();
    {
        let mut waiting = queue.waiting.lock().await;
        waiting.retain(|_, write| !write.reply.is_closed());
        if waiting.len() >= MAX_WAITING {
            return None;
        }
        waiting.insert(
            arrival,
            Waiting {
                request,
                bytes,
                reply,
            },
        );
    }
    let turn = tokio::select! {
        merged = &mut result => return merged.unwrap_or_else(|_| Some(Err(interrupted()))),
        turn = queue.turn.lock() => turn,
    };
    let own = queue.waiting.lock().await.remove(&arrival);
    if let Some(mut group) = own.map(Group::new) {
        let merged = Box::pin(group.send(state, wallet, turn, deadline)).await;
        for reply in group.replies {
            // Its request may have timed out.
            let _ = reply.send(merged.clone());
        }
    } else {
        drop(turn);
    }
    result.await.unwrap_or_else(|_| Some(Err(interrupted())))
}

fn interrupted() -> ApiError {
    RecordProblem::Undecided
        .error("The write was merged with one that timed out, and may still take effect.")
}
