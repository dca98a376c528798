//! The channels between neighbours: coins from the faucet's wallet, one channel each, half of it on either side.

use std::time::Duration;

use anyhow::{Result, anyhow};
use futures_util::future::try_join_all;
use synod_api::endpoints::{LightningEndpoint, TokenEndpoint};
use synod_api::lightning::OpenChannel;
use synod_api::wallet::{PaymentRequest, Recipient};
use synod_api::{AmountSat, MinerClient, WalletClient};
use tokio::time::{sleep, timeout};

use super::{LightningContext, client, node_id, routes};
use crate::defaults::FAUCET_WALLET;

/// The capacity of a channel: a tenth of a coin.
const CHANNEL_SAT: u64 = 10_000_000;
/// What each node gets on the chain: enough for a channel, and for closing two.
const COINS_SAT: u64 = 3 * CHANNEL_SAT;
/// How long the channels may take.
const LIMIT: Duration = Duration::from_secs(120);
/// The polling interval.
const POLL: Duration = Duration::from_millis(50);

/// Connects neighbours, opens the channels that they lack, and waits until all can pay.
///
/// # Errors
/// The faucet cannot pay, or a node refuses.
pub(super) async fn open(
    context: &LightningContext<'_>,
    nodes: &[LightningEndpoint],
) -> Result<()> {
    connect(nodes).await?;
    let mut missing = Vec::new();
    for (node, next) in nodes.iter().zip(nodes.iter().skip(1)) {
        let node = client(node)?;
        let channels = node.channels().await?.channels;
        if !channels.iter().any(|it| it.peer == node_id(next)) {
            missing.push((node, next.address.clone()));
        }
    }
    let opening = async {
        fund(context, nodes).await?;
        try_join_all(missing.iter().map(|(node, next)| async move {
            let channel = OpenChannel {
                peer: next.clone(),
                amount_sat: AmountSat::new(CHANNEL_SAT)?,
                push_sat: Some(AmountSat::new(CHANNEL_SAT / 2)?),
                private: false,
            };
            anyhow::Ok(node.open_channel(&channel).await?)
        }))
        .await
    };
    if !missing.is_empty() {
        let late = |_| anyhow!("they were not ready in {LIMIT:?}");
        timeout(LIMIT, opening).await.map_err(late)??;
        routes::confirm(context, nodes).await?;
    }
    routes::wait(nodes).await
}

/// Connects each node to the next one.
///
/// # Errors
/// A node does not respond.
pub(super) async fn connect(nodes: &[LightningEndpoint]) -> Result<()> {
    for (node, next) in nodes.iter().zip(nodes.iter().skip(1)) {
        client(node)?.connect(&next.address).await?;
    }
    Ok(())
}

/// Gives all nodes coins on the chain, and waits until they can be spent.
async fn fund(context: &LightningContext<'_>, nodes: &[LightningEndpoint]) -> Result<()> {
    let mut recipients = Vec::new();
    for node in nodes {
        recipients.push(Recipient {
            address: client(node)?.new_address().await?.address,
            amount_sat: AmountSat::new(COINS_SAT)?,
        });
    }
    let TokenEndpoint { url, token } = context.wallet;
    let wallets = WalletClient::new(url)?.with_token(token)?;
    let payment = PaymentRequest::new(recipients);
    wallets.send_payment(FAUCET_WALLET, &payment, None).await?;
    if let Some(TokenEndpoint { url, token }) = context.miner {
        MinerClient::new(url)?.with_token(token)?.mine(1).await?;
    }
    try_join_all(nodes.iter().map(|node| async move {
        let node = client(node)?;
        while node.balance().await?.spendable_sat.to_sat() < COINS_SAT {
            sleep(POLL).await;
        }
        anyhow::Ok(())
    }))
    .await?;
    Ok(())
}
