//! Fetching and broadcasting single transactions, and advice for the reject reasons of nodes.

use std::future::Future;

use bdk_esplora::esplora_client::OutputStatus;
use synod_wallet_core::{
    bitcoin::{OutPoint, Transaction, Txid},
    wallet::ChainSize,
};

use super::{Explorer, ExplorerError};

/// The most inputs of a transaction that are looked up to find a conflict.
const MAX_SPENDER_LOOKUPS: usize = 25;
/// The most txids in one URL.
const TXIDS_PER_QUERY: usize = 50;

/// The reject reasons of nodes, each with what to do about it.
const ADVICE: [(&[&str], &str); 15] = [
    (
        &["mandatory-script-verify-flag-failed"],
        "an input does not unlock its coin, usually because its signature does not match: the transaction was changed after signing, or was signed with another key",
    ),
    (
        &["bad-stake-registration"],
        "a network with stake rules version 1 has no commissions, since proposers keep all rewards: leave the commission at 0; on any network, bond at least the minimum",
    ),
    (
        &["bad-stake-key-owned"],
        "another wallet owns this key: delegate to it, or add a proof that you hold it",
    ),
    (
        &["bad-stake-proof"],
        "the proof is for another owner or network, or the network lacks the stake amendment",
    ),
    (
        &["bad-stake-redelegation"],
        "a delegation moves once it is confirmed, and at most once per unbonding period",
    ),
    (
        &["too-long-mempool-chain"],
        "it depends on too many unconfirmed transactions: wait for the next block; payouts (`synod-wallet payout`, POST /v1/wallets/{name}/payouts) pay many recipients per transaction",
    ),
    (
        &["max-fee-exceeded"],
        "check that it has its change output; if the fee is intended, `synod-wallet tx broadcast --allow-high-fee` sends it",
    ),
    (
        &["min relay fee not met"],
        "its fee rate is below the node's minimum: try again with a higher fee rate",
    ),
    (
        &["mempool min fee not met", "mempool full"],
        "its fee rate is below the node's minimum: try again with a higher fee rate, or once the mempool has drained",
    ),
    (
        &["insufficient fee", "txn-mempool-conflict"],
        "an unconfirmed transaction spends the same coins, and only a higher fee replaces it",
    ),
    (
        &["missingorspent", "missing-inputs"],
        "one of its coins is spent already, or the transaction that created it is gone",
    ),
    (
        &["non-final", "non-BIP68-final"],
        "its lock time has not been reached: try again once it has",
    ),
    (
        &["premature-spend-of-coinbase"],
        "it spends mined coins that are not mature yet: wait for more blocks",
    ),
    (
        &["scriptpubkey"],
        "nodes do not relay one of its outputs; the limit on data is max_data_bytes in the chain spec (synod up --max-data-bytes)",
    ),
    (
        &["tx-size"],
        "it exceeds the size that nodes relay: split it",
    ),
];

/// Whether the network's limit on the fee rate applies to a broadcast.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fee {
    /// The wallet has reviewed the fee, or the user has allowed it, so no limit applies.
    Checked,
    /// The network refuses an excessive fee.
    Unchecked,
}

/// Returns what follows a reject reason in a message; nothing for an unknown one.
pub(super) fn advice(reason: &str) -> String {
    let mut known = ADVICE.iter();
    let found = known.find(|(codes, _)| codes.iter().any(|code| reason.contains(code)));
    found.map_or_else(String::new, |(_, advice)| format!("; {advice}"))
}

impl Explorer {
    /// Returns when transactions entered the explorer's mempool, as far as it has them and responds. Plain Esplora lacks the route.
    pub(crate) async fn arrival_times(&self, txids: &[Txid]) -> Vec<(Txid, u64)> {
        let mut found = Vec::new();
        for txids in txids.chunks(TXIDS_PER_QUERY) {
            let query = Vec::from_iter(txids.iter().map(|it| format!("txId%5B%5D={it}")));
            let path = format!("/v1/transaction-times?{}", query.join("&"));
            let response = self.http.send(&path, None).await;
            let Ok(times) = response.and_then(|it| it.json::<Vec<u64>>()) else {
                break;
            };
            found.extend(
                txids
                    .iter()
                    .copied()
                    .zip(times)
                    .filter(|(_, time)| *time > 0),
            );
        }
        found
    }

    /// Fetches a transaction; `None` when it is unknown.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn transaction(&self, txid: Txid) -> Result<Option<Transaction>, ExplorerError> {
        let known = self.find(txid).await?;
        match known.map(|known| known.to_tx()) {
            Some(other) if other.compute_txid() != txid => Err(ExplorerError::Invalid(format!(
                "the returned transaction is not {txid}"
            ))),
            known => Ok(known),
        }
    }

    /// Returns the transaction that spends an output; `None` when it is unspent or unknown.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn spender(&self, output: OutPoint) -> Result<Option<Txid>, ExplorerError> {
        let path = format!("/tx/{}/outspend/{}", output.txid, output.vout);
        let response = self.http.get(&path).await?;
        if response.status == 404 {
            return Ok(None);
        }
        let status: OutputStatus = response.json()?;
        Ok(status.txid)
    }

    /// Returns the number, size and fees of an unconfirmed transaction's descendants; `None` if the explorer does not say.
    pub(crate) async fn descendants(&self, txid: Txid) -> Option<(ChainSize, u64)> {
        let response = self.http.get(&format!("/v1/cpfp/{txid}")).await.ok()?;
        let body: serde_json::Value = response.json().ok()?;
        let all = body["descendants"].as_array()?;
        let sum = |field| {
            all.iter().try_fold(0_u32, |sum, it| {
                sum.checked_add(it[field].as_u64()?.try_into().ok()?)
            })
        };
        let (count, size_vb) = (all.len(), sum("weight")?.div_ceil(4).into());
        Some((ChainSize { count, size_vb }, sum("fee")?.into()))
    }

    /// Returns an unconfirmed transaction and its ancestors, each with its virtual bytes; `None` if the explorer does not say.
    pub(crate) async fn with_ancestors(&self, txid: Txid) -> Option<Vec<(Txid, u64)>> {
        #[derive(serde::Deserialize)]
        struct Relative {
            txid: Txid,
            weight: u32,
        }
        #[derive(serde::Deserialize)]
        struct Relatives {
            ancestors: Vec<Relative>,
            #[serde(rename = "adjustedVsize")]
            size_vb: u32,
        }
        let response = self.http.get(&format!("/v1/cpfp/{txid}")).await.ok()?;
        let Relatives { ancestors, size_vb } = response.json().ok()?;
        let sizes = ancestors.iter().map(|it| (it.txid, it.weight.div_ceil(4)));
        let sizes = sizes.chain([(txid, size_vb)]);
        Some(
            sizes
                .map(|(txid, size_vb)| (txid, size_vb.into()))
                .collect(),
        )
    }

    /// Returns whether the explorer reports a transaction as unconfirmed.
    pub(crate) async fn is_in_mempool(&self, txid: Txid) -> bool {
        matches!(self.status(txid).await, Ok(Some(it)) if !it.confirmed)
    }

    /// Returns another transaction that spends one of these inputs of a transaction.
    pub(crate) async fn find_conflict(
        &self,
        txid: Txid,
        inputs: &[OutPoint],
    ) -> Result<Option<Txid>, ExplorerError> {
        for input in inputs.iter().take(MAX_SPENDER_LOOKUPS) {
            let spender = self.spender(*input).await?;
            if spender.is_some_and(|spender| spender != txid) {
                return Ok(spender);
            }
        }
        Ok(None)
    }

    /// Returns the error of a request that timed out.
    pub fn timed_out(&self) -> ExplorerError {
        ExplorerError::Timeout(self.http.url())
    }

    /// Broadcasts a transaction, and waits for the response until `deadline` ends. A transaction that the network has already
    /// counts as delivered.
    ///
    /// # Errors
    /// [`ExplorerError::Rejected`] when the network does not have it; after any other error that is unknown.
    pub async fn deliver(
        &self,
        transaction: &Transaction,
        fee: Fee,
        deadline: impl Future<Output = ()>,
    ) -> Result<(), ExplorerError> {
        let delivered = async {
            let sent = self.broadcast(transaction, fee).await;
            let is_rejected = matches!(
                sent,
                Err(ExplorerError::Rejected(_) | ExplorerError::Deferred(_))
            );
            if is_rejected && self.status(transaction.compute_txid()).await?.is_some() {
                return Ok(());
            }
            sent
        };
        tokio::select! {
            delivered = delivered => delivered,
            () = deadline => Err(self.timed_out()),
        }
    }
}
