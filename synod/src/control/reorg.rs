//! `synod reorg`: a competing branch, to which all nodes reorganize.
//!
//! The new blocks are made here, from those that they compete with, and posted to one node. Nothing is undone by hand:
//! a node keeps its chain until the other branch has more work. So the new branch copies times and targets of the
//! old one, and has one block more. Where validators seal the blocks, `reseal` has them make the new branch.

use std::time::Duration;

use clap::Args;
use reqwest::Method;
use serde_json::json;
use synod_api::control::{ReplaceBlocks, ReplacedBlocks};
use synod_api::node::{SubmitStatus, TemplateQuery};
use synod_api::{ClientError, HashHex, NodeClient};
use synod_primitives::{Amount, Block, BlockHash, CompactTarget, Transaction, TxIn, Txid, Witness};
use synod_wallet::resolve::TxidPrefix;

use super::branch::{Choice, Draft};
use super::condition::Condition;
use super::mine::catch_up;
use super::network::{RunningNetwork, Services};
use super::{NetworkArgs, reseal, step};
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// The most blocks that are replaced: coins of a block can be spent once a hundred are on top, so
/// a deeper branch would take payments away for good.
pub(crate) const MAX_DEPTH: u32 = 100;
/// The maximum number of attempts to overtake an old branch that keeps growing.
const MAX_ROUNDS: usize = 100;
/// The timeout for all nodes and the explorer to have the new tip.
const SPREAD_LIMIT: Duration = Duration::from_secs(60);

/// Arguments of `synod reorg`.
#[derive(Args)]
pub struct ReorgArgs {
    /// How many of the last blocks are replaced.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_DEPTH)))]
    pub(crate) depth: u32,
    /// Leave this payment out of the new blocks: it returns to the mempool; may be given several times.
    #[arg(long, value_name = "TXID")]
    pub(crate) drop: Vec<TxidPrefix>,
    /// Leave out all payments of the replaced blocks; else the new blocks have them too.
    #[arg(long)]
    pub(crate) keep_mempool: bool,
    #[command(flatten)]
    pub(crate) network: NetworkArgs,
}

/// A transaction that takes the place of a confirmed one.
pub(super) struct Conflict {
    pub(super) victim: Txid,
    pub(super) transaction: Transaction,
    pub(super) fee_sat: i64,
}

/// Replaces the last blocks, and returns when all nodes and the explorer have the new ones.
///
/// # Errors
/// No network runs, one of the blocks is final, or the chain is too short.
pub async fn run(args: &ReorgArgs) -> Result<CommandOutput, Failure> {
    let mut drop = Vec::new();
    for prefix in &args.drop {
        drop.push(super::resolve::txid(&args.network, prefix).await?);
    }
    let request = ReplaceBlocks {
        depth: args.depth,
        drop,
        keep_mempool: args.keep_mempool,
    };
    super::outside_validators::warn_before_moving_clock(&args.network).await;
    let report: ReplacedBlocks =
        step::request(&args.network, Method::POST, "reorg", &request).await?;
    let fork = report.fork_height;
    let (old, new) = (report.replaced.len(), report.blocks.len());
    let mut text = format!("after height {fork}, {new} new blocks replace {old}");
    if let Some(last) = report.blocks.last() {
        text.push_str(&format!("; the last is {last}"));
    }
    for txid in &report.unconfirmed {
        text.push_str(&format!("\nunconfirmed again: {txid}"));
    }
    Ok(CommandOutput::new(json!(report), text))
}

/// Executes the step that [`run`] requests.
pub(crate) async fn execute(
    network: &NetworkArgs,
    args: &ReplaceBlocks,
) -> Result<ReplacedBlocks, Failure> {
    let mut network = RunningNetwork::find(network).await?;
    let node = network.services.first_node()?.clone();
    catch_up(&network.services, &node).await;
    let height = node.chain().await.map_err(unread)?.height;
    let Some(fork) = height.checked_sub(args.depth) else {
        let message = format!("the depth exceeds the chain's height, {height}");
        return Err(Failure::new(Exit::Refused, "too-deep", message));
    };
    check_dropped(&node, &args.drop, fork).await?;
    let dropped = args
        .drop
        .iter()
        .map(|it| Txid::from_bytes(it.to_internal()));
    let choice = Choice::new(dropped, args.keep_mempool);
    replace(&mut network, fork, choice, None).await
}

/// Replaces the blocks above a height, and returns when all nodes and the explorer have the new ones.
///
/// # Errors
/// One of the blocks is final, or a node refuses a new one.
pub(super) async fn replace(
    network: &mut RunningNetwork,
    fork: u32,
    choice: Choice,
    conflict: Option<Conflict>,
) -> Result<ReplacedBlocks, Failure> {
    let report = if network.services.is_sealed() {
        reseal::replace(&network.services, fork, choice, conflict).await?
    } else {
        let node = network.services.first_node()?.clone();
        let mut branch = Branch {
            payout: miner_payout(&network.services).await?,
            fork,
            height: fork,
            tip: hash_of(&node.block_at(fork).await.map_err(unread)?.header.hash),
            replaced: Vec::new(),
            blocks: Vec::new(),
            choice,
            conflict,
            node,
        };
        branch.overtake().await?;
        branch.into_report()
    };
    if let Some(tip) = report.blocks.last() {
        Condition::Block(*tip).wait(network, SPREAD_LIMIT).await?;
    }
    Ok(report)
}

async fn miner_payout(network: &Services) -> Result<String, Failure> {
    let miner = network.miner.as_ref();
    let miner = miner.ok_or_else(|| malformed("a mined network without a miner"))?;
    let status = miner.status().await;
    let status = status.map_err(|error| Failure::of_request("nothing was replaced", &error))?;
    Ok(status.payout)
}

/// Checks that payments to drop are in the blocks that are replaced.
async fn check_dropped(node: &NodeClient, dropped: &[HashHex], fork: u32) -> Result<(), Failure> {
    for txid in dropped {
        let found = node.transaction(*txid).await;
        let found = found.map_err(|error| Failure::of_request("nothing was replaced", &error))?;
        let height = found.block.map(|it| it.height);
        if height.is_some_and(|it| it > fork) {
            continue;
        }
        let place = height.map_or("no block".to_owned(), |it| format!("block {it}"));
        let message = format!("{txid} is in {place}, and the blocks after {fork} are replaced");
        return Err(Failure::new(Exit::Refused, "not-replaced", message));
    }
    Ok(())
}

/// The new branch under construction.
struct Branch {
    node: NodeClient,
    /// The address for the block that the old branch lacks; the others keep their payees.
    payout: String,
    /// The height of the last block that both branches have.
    fork: u32,
    height: u32,
    tip: BlockHash,
    replaced: Vec<HashHex>,
    blocks: Vec<HashHex>,
    choice: Choice,
    conflict: Option<Conflict>,
}

impl Branch {
    /// Makes the branch longer than the other one, which may grow meanwhile.
    async fn overtake(&mut self) -> Result<(), Failure> {
        for _ in 0..MAX_ROUNDS {
            let height = self.node.chain().await.map_err(unread)?.height;
            while self.height < height {
                let raw = self.node.block_raw_at(self.height + 1).await;
                let block = Block::decode(&raw.map_err(unread)?).map_err(malformed)?;
                self.replaced.push(shown(block.hash()));
                let draft = self.compete_with(&block).await?;
                self.add(draft).await?;
            }
            let Some(draft) = self.next_block().await? else {
                continue;
            };
            if self.add(draft).await? == SubmitStatus::Active {
                return Ok(());
            }
            // Another block was found at this height.
            let other = self.node.block_at(self.height).await.map_err(unread)?;
            self.replaced.push(other.header.hash);
        }
        let message = "the other branch grows faster than a new one can be made";
        Err(Failure::new(Exit::Timeout, "outrun", message)
            .hint("pause the miner with its POST /v1/stop, and try again"))
    }

    /// Drafts a block in the place of another.
    async fn compete_with(&mut self, block: &Block) -> Result<Draft, Failure> {
        let (coinbase, payments) = block
            .transactions()
            .split_first()
            .ok_or_else(|| malformed("a block without a coinbase"))?;
        let mut reward: i64 = coinbase.outputs().iter().map(|it| it.value.sat()).sum();
        let mut kept = Vec::new();
        for payment in payments {
            if self.choice.keeps(payment) {
                kept.push(payment.clone());
                continue;
            }
            if let Some(conflict) = self.conflict.take_if(|it| it.victim == payment.txid()) {
                reward += conflict.fee_sat;
                kept.push(conflict.transaction);
            }
            let txid = HashHex::from_internal(payment.txid().to_bytes());
            let known = self.node.transaction(txid).await.map_err(unread)?;
            let fee = known
                .fee_sat
                .ok_or_else(|| malformed("a payment without a fee"))?;
            reward -= i64::try_from(fee.to_sat()).map_err(malformed)?;
        }
        let header = block.header();
        Ok(Draft {
            coinbase: coinbase.clone(),
            payments: kept,
            reward: Amount::from_sat(reward),
            version: header.version,
            time: header.time,
            bits: header.bits,
        })
    }

    /// Drafts the block that overtakes the old branch; `None` when the other one has grown.
    ///
    /// A target depends on earlier timestamps and targets, which are the same on both branches.
    async fn next_block(&self) -> Result<Option<Draft>, Failure> {
        let tip = self
            .node
            .block_at(self.height)
            .await
            .map_err(unread)?
            .header
            .hash;
        let query = TemplateQuery {
            payout: self.payout.clone(),
            longpoll: None,
            longpoll_mempool: None,
            transactions: None,
        };
        let template = self.node.template(&query).await;
        let template =
            template.map_err(|error| Failure::of_request("no block was made", &error))?;
        if template.previous_block_hash != tip {
            return Ok(None);
        }
        let extra_nonce = [0; 8];
        let parts = [
            template.coinbase_prefix.as_bytes(),
            &extra_nonce,
            template.coinbase_suffix.as_bytes(),
        ];
        let stripped = Transaction::decode(&parts.concat().into()).map_err(malformed)?;
        let subsidy = template.coinbase_value_sat.to_sat() - template.fees_sat.to_sat();
        Ok(Some(Draft {
            coinbase: with_reserved_value(&stripped),
            payments: Vec::new(),
            reward: Amount::from_sat(i64::try_from(subsidy).map_err(malformed)?),
            version: template.version,
            time: template.cur_time,
            bits: CompactTarget(template.bits.into()),
        }))
    }

    /// Mines a block on this branch and submits it.
    async fn add(&mut self, draft: Draft) -> Result<SubmitStatus, Failure> {
        let previous = self.tip;
        let solved = tokio::task::spawn_blocking(move || draft.solve(previous)).await;
        let block = solved.ok().flatten();
        let block = block.ok_or_else(|| malformed("a target that no block can meet"))?;
        let posted = self.node.submit_block(block.raw().clone()).await;
        let posted = posted.map_err(|error| {
            Failure::of_request("the node rejected a block of the new branch", &error)
        })?;
        self.tip = block.hash();
        self.height += 1;
        self.blocks.push(shown(self.tip));
        Ok(posted.status)
    }

    fn into_report(self) -> ReplacedBlocks {
        ReplacedBlocks {
            fork_height: self.fork,
            unconfirmed: self.choice.left_out_ids(),
            replaced: self.replaced,
            blocks: self.blocks,
        }
    }
}

/// Adds the witness reserved value that templates commit to (BIP141).
fn with_reserved_value(stripped: &Transaction) -> Transaction {
    let reserved = Witness::from_items(&[[0; 32]]);
    let inputs = stripped.inputs().iter().map(|input| TxIn {
        witness: reserved.clone(),
        ..input.clone()
    });
    let (version, outputs) = (stripped.version(), stripped.outputs().to_vec());
    Transaction::new(version, inputs.collect(), outputs, stripped.lock_time())
}

fn hash_of(shown: &HashHex) -> BlockHash {
    BlockHash::from_bytes(shown.to_internal())
}

fn shown(hash: BlockHash) -> HashHex {
    HashHex::from_internal(hash.to_bytes())
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
pub(super) fn unread(error: ClientError) -> Failure {
    Failure::of_request("the chain cannot be read", &error)
}

pub(super) fn malformed(error: impl std::fmt::Display) -> Failure {
    Failure::new(
        Exit::Internal,
        "malformed",
        format!("the node responded with {error}"),
    )
}
