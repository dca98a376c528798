//! `GET /block-template`: the node's template in the form of `getblocktemplate` (BIP22, BIP145).

use std::collections::{BTreeMap, BTreeSet, HashMap};

use axum::extract::State;
use serde::Serialize;
use synod_api::node::{Template, TemplateTransaction};
use synod_primitives::{Transaction, Txid, hex, merkle, sha256d};
use utoipa::ToSchema;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::access::Role;
use crate::state::refusal::Refusal;

/// The node wants an address for its coinbase transaction, of which nothing is passed on.
const ANY_ADDRESS: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
/// How the output begins that commits to the witnesses (BIP141).
const COMMITMENT: &str = "6a24aa21a9ed";

/// A block template.
#[derive(Serialize, ToSchema)]
#[schema(as = BlockTemplate)]
pub(crate) struct TemplateBody {
    /// The header's version.
    version: i32,
    /// The active deployments (BIP9).
    rules: Vec<&'static str>,
    /// Deployments available for signaling; always empty.
    vbavailable: BTreeMap<String, u32>,
    /// Required version bits; always 0.
    vbrequired: u32,
    /// The parent's hash.
    previousblockhash: String,
    /// The transactions after the coinbase, in their order.
    transactions: Vec<EntryBody>,
    /// Data required in the coinbase input besides the height; always empty.
    coinbaseaux: BTreeMap<String, String>,
    /// Subsidy and fees in satoshis.
    coinbasevalue: u64,
    /// Changes with the tip and the mempool.
    longpollid: String,
    /// The target in hex.
    target: String,
    /// The earliest time of the header in Unix seconds.
    mintime: u32,
    /// The fields that the miner may change.
    mutable: Vec<&'static str>,
    /// The nonce range in hex.
    noncerange: &'static str,
    /// The time that the node proposes, in Unix seconds.
    curtime: u32,
    /// The compact target in hex.
    bits: String,
    /// The block's height.
    height: u32,
    /// The witness commitment script for these transactions, in hex.
    default_witness_commitment: String,
}

/// A transaction of a template.
#[derive(Serialize, ToSchema)]
#[schema(as = BlockTemplateTransaction)]
pub(crate) struct EntryBody {
    /// The raw transaction in hex.
    data: String,
    /// Its id.
    txid: String,
    /// Its wtxid.
    hash: String,
    /// The 1-based positions of its parents in the list.
    depends: Vec<usize>,
    /// Its fee in satoshis.
    fee: u64,
    /// Its weight units.
    weight: u32,
}

/// Get a block template
///
/// Like Bitcoin Core's `getblocktemplate`; available under proof of work when visitors may mine (`--editable`). Submit
/// the block to the node's `POST /v1/blocks`. The template omits the chain id that block 1 must carry on chains other
/// than regtest.
#[utoipa::path(
    get,
    path = "/block-template",
    operation_id = "getBlockTemplate",
    tag = "esplora",
    security((), ("bearer" = [])),
    responses(
        (status = 200, description = "The template.", body = TemplateBody),
        (status = 403, description = "Visitors may not mine, or blocks are sealed.", body = String, content_type = "text/plain"),
    ),
)]
pub(crate) async fn block_template(State(explorer): State<Explorer>, role: Role) -> HandlerResult {
    if !role.may_edit() {
        return Err(Refusal::forbidden("mining REST endpoints are disabled"));
    }
    let network = explorer.follower.network();
    if network.is_some_and(|it| it.is_sealed) {
        return Err(Refusal::forbidden(
            "the blocks of this chain are sealed, not mined",
        ));
    }
    let template = explorer.node.template(ANY_ADDRESS).await.map_err(|error| {
        tracing::warn!(%error, "cannot fetch a block template from the node");
        Refusal::unavailable("the node is unreachable")
    })?;
    Reply::json(&TemplateBody::of(template)?, CachePolicy::NoStore)
}

impl TemplateBody {
    fn of(template: Template) -> Result<Self, Refusal> {
        let entries = template.transactions.unwrap_or_default();
        let decode = |it: &TemplateTransaction| Transaction::decode(&it.data.0.clone().into());
        let transactions: Result<Vec<_>, _> = entries.iter().map(decode).collect();
        let transactions = transactions.map_err(Refusal::internal)?;
        let places: HashMap<Txid, usize> = transactions
            .iter()
            .map(Transaction::txid)
            .zip(1..)
            .collect();
        let entries = entries.iter().zip(&transactions);
        Ok(Self {
            version: template.version,
            rules: vec!["csv", "!segwit", "taproot"],
            vbavailable: BTreeMap::new(),
            vbrequired: 0,
            previousblockhash: template.previous_block_hash.to_string(),
            transactions: entries
                .map(|(entry, transaction)| EntryBody::of(entry, transaction, &places))
                .collect(),
            coinbaseaux: BTreeMap::new(),
            coinbasevalue: template.coinbase_value_sat.to_sat(),
            longpollid: template.longpoll_id,
            target: template.target.to_string(),
            mintime: template.min_time,
            mutable: vec!["time", "transactions", "prevblock"],
            noncerange: "00000000ffffffff",
            curtime: template.cur_time,
            bits: template.bits.to_string(),
            height: template.height,
            default_witness_commitment: witness_commitment(&transactions),
        })
    }
}

impl EntryBody {
    fn of(
        entry: &TemplateTransaction,
        transaction: &Transaction,
        places: &HashMap<Txid, usize>,
    ) -> Self {
        let inputs = transaction.inputs().iter();
        let parents = inputs.filter_map(|input| places.get(&input.prevout.txid).copied());
        Self {
            data: hex::encode(entry.data.as_bytes()),
            txid: transaction.txid().to_string(),
            hash: transaction.wtxid().to_string(),
            depends: parents.collect::<BTreeSet<_>>().into_iter().collect(),
            fee: entry.fee_sat.to_sat(),
            weight: entry.weight,
        }
    }
}

/// Writes the script that commits to the witnesses, for a coinbase whose own witness is 32 zeros.
fn witness_commitment(transactions: &[Transaction]) -> String {
    let hashes = transactions.iter().map(|it| it.wtxid().to_bytes());
    let root = merkle::root([[0; 32]].into_iter().chain(hashes).collect());
    let commitment = sha256d([root.hash, [0; 32]].as_flattened());
    format!("{COMMITMENT}{}", hex::encode(commitment))
}
