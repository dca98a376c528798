//! Coins from the faucet that can be spent at once, without a block.
//!
//! Mempools limit the descendants of an unconfirmed transaction to 25 and 101 kvB. So each group of coins comes from a
//! transaction of its own, which spends a confirmed coin of the faucet.

use synod_api::wallet::{PaymentRequest, Recipient};
use synod_api::{AmountSat, ClientError, WalletClient};
use synod_wallet_core::NETWORK;
use synod_wallet_core::bitcoin::consensus::deserialize;
use synod_wallet_core::bitcoin::{Address, OutPoint, Transaction, TxOut};

use super::network::Services;
use super::produce;
use super::reorg::malformed;
use crate::defaults::FAUCET_WALLET;
use crate::failure::{Exit, Failure};

/// The most unconfirmed transactions that can descend from one group.
pub(super) const MAX_DESCENDANTS: usize = 24;
/// The margin that a faucet coin needs above its group's value: the fee of 1,200 vB at the highest rate, and change.
const RESERVE_SAT: u64 = 2_000_000;

/// Creates groups of outputs, and returns their outpoints in the same order once all nodes have them. The scripts of
/// a group differ.
///
/// # Errors
/// The faucet has too few confirmed coins; then nothing was paid.
pub(super) async fn fund(
    network: &Services,
    groups: &[Vec<TxOut>],
    sat_per_vb: f64,
) -> Result<Vec<OutPoint>, Failure> {
    let endpoint = &network.endpoints.wallet;
    let wallets = WalletClient::new(&endpoint.url).and_then(|it| it.with_token(&endpoint.token));
    let wallets = wallets.map_err(unpaid)?;
    let mut outpoints = Vec::new();
    for (group, coin) in groups.iter().zip(confirmed_coins(&wallets, groups).await?) {
        let mut payment =
            PaymentRequest::new(group.iter().map(recipient).collect::<Result<_, _>>()?);
        payment.fee_rate_sat_vb = Some(sat_per_vb);
        payment.from = vec![coin];
        let paid = wallets.send_payment(FAUCET_WALLET, &payment, None).await;
        let raw = network
            .first_node()?
            .transaction_raw(paid.map_err(unpaid)?.txid);
        let paid: Transaction = deserialize(&raw.await.map_err(unpaid)?).map_err(malformed)?;
        let txid = paid.compute_txid();
        for output in group {
            let found = (0..).zip(&paid.output).find(|(_, it)| *it == output);
            let (vout, _) = found.ok_or_else(|| malformed("a payment to another address"))?;
            outpoints.push(OutPoint { txid, vout });
        }
    }
    produce::share_mempools(&network.clients()).await?;
    Ok(outpoints)
}

/// Finds a confirmed coin of the faucet for each group.
async fn confirmed_coins(
    wallets: &WalletClient,
    groups: &[Vec<TxOut>],
) -> Result<Vec<String>, Failure> {
    let totals = groups
        .iter()
        .map(|it| it.iter().map(|it| it.value.to_sat()).sum::<u64>());
    let least_sat = totals.max().unwrap_or(0) + RESERVE_SAT;
    let (mut coins, mut cursor) = (Vec::new(), None);
    loop {
        let page = wallets.coins(FAUCET_WALLET, cursor.as_deref()).await;
        let page = page.map_err(unpaid)?;
        let confirmed = page.items.into_iter().filter(|it| it.confirmations > 0);
        let usable = confirmed.filter(|it| it.spendable && it.amount_sat.to_sat() >= least_sat);
        coins.extend(usable.map(|it| it.outpoint));
        if coins.len() >= groups.len() {
            return Ok(coins);
        }
        cursor = page.next_cursor;
        if cursor.is_none() {
            let (has, needs) = (coins.len(), groups.len());
            let message = format!(
                "the faucet has {has} confirmed coins, but {needs} are needed to fund this without mining"
            );
            return Err(
                Failure::new(Exit::Refused, "too-few-coins", message).hint(format!(
                    "request fewer transactions, or first run `synod mine {}`",
                    needs - has
                )),
            );
        }
    }
}

fn recipient(output: &TxOut) -> Result<Recipient, anyhow::Error> {
    Ok(Recipient {
        address: Address::from_script(&output.script_pubkey, NETWORK)?.to_string(),
        amount_sat: AmountSat::new(output.value.to_sat())?,
    })
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn unpaid(error: ClientError) -> Failure {
    Failure::of_request("cannot get coins from the faucet", &error)
}
