//! A proxy between `ldk-node` and the explorer that decides which transactions are published.
//!
//! The library is given a port on loopback as its explorer, and is sent on from there to the real one. A transaction is sent
//! on when the states that it depends on are on the disk, and a channel's state only where it is not in doubt
//! ([`crate::confirmed`]). The library sends one that was held back again until the channel is closed, and at each start.
//! All other transactions are kept in the [`crate::outbox`] until the explorer has taken them.

use std::sync::Arc;

use axum::Router;
use axum::extract::State as Extract;
use axum::http::{StatusCode, Uri};
use axum::response::Redirect;
use axum::routing::{get, post};
use ldk_node::bitcoin::consensus::encode::deserialize_hex;
use ldk_node::bitcoin::{OutPoint, Transaction};

use crate::confirmed::Confirmed;
use crate::metrics::LightningMetrics;
use crate::outbox::{Outbox, broadcast_url};
use crate::saved::Saved;

/// What decides about transactions.
pub(crate) struct Publisher {
    /// The root of the explorer's Esplora API.
    pub(crate) esplora: String,
    pub(crate) saved: Saved,
    pub(crate) confirmed: Confirmed,
    pub(crate) outbox: Outbox,
    /// True when the operator has said that the states are the last ones.
    pub(crate) trusts_states: bool,
    pub(crate) metrics: LightningMetrics,
}

impl Publisher {
    /// Returns the routes that the library asks.
    pub(crate) fn routes(self) -> Router {
        let routes = Router::new().route("/tx", post(publish));
        routes.fallback(get(send_on)).with_state(Arc::new(self))
    }
}

async fn send_on(Extract(publisher): Extract<Arc<Publisher>>, uri: Uri) -> Redirect {
    let path = uri.path_and_query().map_or("/", |it| it.as_str());
    Redirect::temporary(&format!("{}{path}", publisher.esplora))
}

/// Refuses with 400, which the library takes for no error of its own.
async fn publish(
    Extract(publisher): Extract<Arc<Publisher>>,
    hex: String,
) -> Result<Redirect, StatusCode> {
    let transaction = deserialize_hex(&hex).map_err(|_| StatusCode::BAD_REQUEST)?;
    let closed = closed_alone(&transaction);
    if let Some(funding) = closed {
        let may_publish = publisher.trusts_states || !publisher.confirmed.doubts(funding);
        let noted = publisher.confirmed.note_closed(funding, may_publish);
        noted.map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
        if !may_publish {
            publisher.metrics.count("closing_held_back");
            tracing::error!(
                %funding,
                "a channel has to be closed, and its state is withheld: the other side has not confirmed it since the \
                 start, and an old one would lose all money of the channel. If the data directory was never restored \
                 from a copy, start once with --trust-state; otherwise wait for the other side to close it"
            );
            return Err(StatusCode::BAD_REQUEST);
        }
    }
    publisher.saved.wait().await;
    // Security: a state is sent only past the check above.
    if closed.is_none() {
        let kept = publisher.outbox.keep(&transaction);
        kept.map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
    }
    Ok(Redirect::temporary(&broadcast_url(&publisher.esplora)))
}

/// Returns the output of the channel whose state a transaction is. BOLT 3 marks such a commitment in the upper bytes of its
/// lock time and of its only input's sequence.
fn closed_alone(transaction: &Transaction) -> Option<OutPoint> {
    let [input] = transaction.input.as_slice() else {
        return None;
    };
    let marks = (
        transaction.lock_time.to_consensus_u32() >> 24,
        input.sequence.0 >> 24,
    );
    (marks == (0x20, 0x80)).then_some(input.previous_output)
}

#[cfg(test)]
mod tests {
    use ldk_node::bitcoin::absolute::LockTime;
    use ldk_node::bitcoin::transaction::Version;
    use ldk_node::bitcoin::{Sequence, TxIn};

    use super::*;

    #[test]
    fn only_a_commitment_is_a_state() {
        let is_state = |lock_time, sequence| {
            let input = TxIn {
                sequence: Sequence(sequence),
                ..TxIn::default()
            };
            let transaction = Transaction {
                version: Version::TWO,
                lock_time: LockTime::from_consensus(lock_time),
                input: vec![input],
                output: Vec::new(),
            };
            closed_alone(&transaction).is_some()
        };
        assert!(is_state(0x2052_193e, 0x802b_b038), "BOLT 3, appendix C");
        assert!(!is_state(0, 0xffff_ffff), "both sides close");
        assert!(!is_state(940, 1), "a payment comes back");
        assert!(!is_state(940, 0xffff_fffd), "a penalty");
    }
}
