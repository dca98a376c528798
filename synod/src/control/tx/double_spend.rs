//! Double-spends a payment with the keys of the wallet service.

use std::sync::Arc;
use std::time::Duration;

use synod_api::control::DoubleSpendReport;
use synod_api::node::MempoolEntry;
use synod_api::{AmountSat, ClientError, HashHex, NodeClient};
use synod_primitives::Txid;
use synod_wallet_core::NETWORK;
use synod_wallet_core::bitcoin::address::NetworkUnchecked;
use synod_wallet_core::bitcoin::consensus::{deserialize, serialize};
use synod_wallet_core::bitcoin::{Address, Amount, ScriptBuf, Transaction};
use synod_wallet_service::{OpenWallet, Wallets, WalletsError};

use crate::control::branch::Choice;
use crate::control::condition::Condition;
use crate::control::network::RunningNetwork;
use crate::control::reorg::{self, Conflict, MAX_DEPTH, malformed};
use crate::control::{NetworkArgs, mine, produce};
use crate::failure::{Exit, Failure};

/// The timeout for the conflicting transaction to reach all mempools.
const SPREAD_LIMIT: Duration = Duration::from_secs(60);

/// Replaces a payment by one that pays its coins to an address, or back to its wallet.
///
/// # Errors
/// The payment is unknown or final, or no unlocked wallet of the service has made it.
pub(crate) async fn run(
    args: &NetworkArgs,
    wallets: &Wallets,
    txid: HashHex,
    to: Option<&str>,
) -> Result<DoubleSpendReport, Failure> {
    let to = to.map(script_of).transpose()?;
    let mut network = RunningNetwork::find(args).await?;
    let node = network.services.first_node()?.clone();
    produce::share_mempools(&network.services.clients()).await?;
    let found = node.transaction(txid).await.map_err(|error| {
        if error.status() != Some(404) {
            return failed(error);
        }
        let message = format!("transaction {txid} is in no mempool and no block");
        Failure::new(Exit::Refused, super::UNKNOWN_TRANSACTION, message)
    })?;
    if found.confirmations > MAX_DEPTH {
        let message = format!("{txid} has more than {MAX_DEPTH} confirmations");
        return Err(Failure::new(Exit::Refused, "too-deep", message));
    }
    let raw = node.transaction_raw(txid).await.map_err(failed)?;
    let original: Transaction = deserialize(&raw).map_err(malformed)?;
    let evicted_sat = match found.block {
        Some(_) => found.fee_sat.map_or(0, AmountSat::to_sat),
        None => {
            let entry = node.mempool_entry(txid).await.map_err(failed)?;
            entry.descendant_fee_sat.to_sat()
        }
    };
    // BIP125: a higher rate even with a longer output, and the fees of all that is evicted plus its own relay.
    let fee = Amount::from_sat(evicted_sat + evicted_sat / 4 + 2 * original.vsize() as u64);
    let (wallet, signed) = sign(wallets, &original, to, fee).await?;
    let transaction = synod_primitives::Transaction::decode(&serialize(&signed).into());
    let transaction = transaction.map_err(malformed)?;
    let replaced_by = HashHex::from_internal(transaction.txid().to_bytes());
    let mut report = DoubleSpendReport::new(txid, replaced_by, wallet);
    let pending = mine::mempool_entries(&node).await?;
    if let Some(block) = found.block {
        let victim = Txid::from_bytes(txid.to_internal());
        let conflict = Conflict {
            victim,
            transaction,
            fee_sat: fee.to_sat().try_into().map_err(malformed)?,
        };
        let choice = Choice::new([victim].into_iter(), false);
        let mut reorg =
            reorg::replace(&mut network, block.height - 1, choice, Some(conflict)).await?;
        // What was left out is the payment with its descendants, which can never return.
        report.dropped = std::mem::take(&mut reorg.unconfirmed);
        report.reorg = Some(reorg);
    } else {
        let sent = node.forward_transaction(transaction.raw().clone()).await;
        sent.map_err(failed)?;
        let everywhere = Condition::Transaction {
            txid: replaced_by,
            confirmations: 0,
        };
        everywhere.wait(&mut network, SPREAD_LIMIT).await?;
    }
    report.dropped.extend(lost(&node, &pending).await?);
    report.dropped.retain(|it| *it != txid);
    Ok(report)
}

/// Returns those of a mempool's earlier transactions that are now neither there nor in a block.
async fn lost(node: &NodeClient, earlier: &[MempoolEntry]) -> Result<Vec<HashHex>, Failure> {
    let (pending, mut lost) = (mine::mempool(node).await?, Vec::new());
    for entry in earlier.iter().filter(|it| !pending.contains(&it.txid)) {
        match node.transaction(entry.txid).await {
            Ok(_) => {}
            Err(error) if error.status() == Some(404) => lost.push(entry.txid),
            Err(error) => return Err(reorg::unread(error)),
        }
    }
    Ok(lost)
}

/// Signs the conflicting transaction; returns the name of the wallet that did.
async fn sign(
    wallets: &Wallets,
    original: &Transaction,
    to: Option<ScriptBuf>,
    fee: Amount,
) -> Result<(String, Transaction), Failure> {
    let txid = original.compute_txid();
    let message =
        format!("{txid} spends no coin of the faucet or of a wallet of the wallet service");
    let mut refusal = Failure::new(Exit::Refused, "foreign-transaction", message)
        .hint("sign a conflicting transaction with the wallet that made it");
    for name in wallets.names().await.map_err(anyhow::Error::from)? {
        let Some(wallet) = payer(wallets, &name, original).await else {
            continue;
        };
        let error = match wallet.sign_double_spend(original, to.clone(), fee).await {
            Ok(signed) => return Ok((name, signed)),
            Err(error) => error,
        };
        // A watch-only wallet may share its coins with one that has the keys.
        let message = format!("wallet \"{name}\" cannot sign a double spend of {txid}: {error}");
        refusal = match error {
            WalletsError::Locked => Failure::new(Exit::Refused, "wallet-locked", message)
                .hint(format!("unlock it with POST /v1/wallets/{name}/unlock")),
            _ => Failure::new(Exit::Refused, "cannot-sign", message),
        };
    }
    Err(refusal)
}

/// Returns a wallet if a transaction spends its coins. One that cannot be opened has not paid through the service.
async fn payer(wallets: &Wallets, name: &str, paid: &Transaction) -> Option<Arc<OpenWallet>> {
    let wallet = wallets.find(name).await.ok()?;
    wallet.hot().funds(paid).await.ok()?.then_some(wallet)
}

fn script_of(address: &str) -> Result<ScriptBuf, Failure> {
    let parsed = address.parse::<Address<NetworkUnchecked>>().ok();
    let parsed = parsed.and_then(|it| it.require_network(NETWORK).ok());
    parsed.map(|it| it.script_pubkey()).ok_or_else(|| {
        let message = format!("to: {address:?} is not an address of this network");
        Failure::new(Exit::Usage, "usage", message)
    })
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn failed(error: ClientError) -> Failure {
    Failure::of_request("the payment was not replaced", &error)
}
