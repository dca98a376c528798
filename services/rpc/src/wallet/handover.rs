//! Gives the wallet service what a wallet has done while its account was detached (ADR 24).

use std::convert::Infallible;

use synod_api::wallet::journal::{Handover, HandoverRequest};
use tokio::sync::{mpsc, oneshot};

use super::ownership::Reported;
use super::{Wallet, not_loaded};
use crate::context::Context;
use crate::error::Result;
use crate::render::{encode_transaction, hash_hex};

/// Responds to each request, and keeps wallet calls waiting until the account is attached.
pub(crate) async fn hand_over(
    context: &Context,
    requests: Option<mpsc::Receiver<HandoverRequest>>,
) -> Infallible {
    if let Some((mut requests, client)) = requests.zip(context.wallet.as_ref()) {
        while let Some((listed, reply)) = requests.recv().await {
            let mut open = context.open_wallets.lock().await;
            let (pause, resumed) = oneshot::channel();
            let handover = open
                .open(&context.node, client, &listed)
                .await
                .and_then(|()| {
                    let wallet = open.by_name.get(&listed.name);
                    wallet.ok_or_else(not_loaded)?.handover(pause)
                });
            let _ = reply.send(handover.map_err(|error| error.message));
            let _ = resumed.await;
        }
    }
    std::future::pending().await
}

impl Wallet {
    fn handover(&self, pause: oneshot::Sender<()>) -> Result<Handover> {
        let ledger = &self.ledger;
        let mut labels = ledger.labels.clone();
        labels.retain(|_, label| !label.is_empty());
        for record in &ledger.records {
            if let Some(comment) = &record.note.comment
                && ledger.spends_from_account(&record.transaction)
            {
                labels.insert(record.txid.to_string(), comment.clone());
            }
        }
        let locked = ledger
            .locks
            .iter()
            .filter(|coin| ledger.is_account_output(**coin));
        let mut unsent = ledger.missing_from_mempool();
        unsent.retain(|it| ledger.spends_from_account(it) && !ledger.is_bumped(it.compute_txid()));
        Ok(Handover {
            issued: ledger.issued_by_account(),
            labels,
            locked: locked.map(ToString::to_string).collect(),
            siblings: self.siblings_since(&Reported::default())?.0,
            funded: ledger.funded.iter().copied().map(hash_hex).collect(),
            unsent: unsent
                .iter()
                .map(|it| encode_transaction(it).into())
                .collect(),
            pause,
        })
    }
}
