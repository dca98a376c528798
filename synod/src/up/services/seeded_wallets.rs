//! The wallets of `synod up --wallet`: their keys follow from the network's seed, so they need no password, and the
//! faucet gives them their first coins.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use synod_api::endpoints::TokenEndpoint;
use synod_api::payment_text::Ticker;
use synod_api::wallet::{PaymentRequest, Recipient};
use synod_api::{AmountSat, MinerClient, NodeClient, WalletClient};
use synod_chainspec::ChainSpec;
use synod_primitives::{hex, tagged_hash};
use synod_service::DataDir;
use synod_service::atomic_file::private;
use synod_wallet::network::seeded;
use synod_wallet_core::amount::format_btc;
use synod_wallet_service::Wallets;
use tokio::time::{Instant, timeout};

use super::Services;
use crate::control::produce;
use crate::data_dir::layout::SEEDED_FOLDER;
use crate::data_dir::saved_options::Mine;
use crate::data_dir::service_files::is_seeded_marker;
use crate::defaults::{FAUCET_BLOCKS, FAUCET_WALLET};
use crate::polling;
use crate::up::options::args::UpArgs;

/// The folder with a file for each such wallet, so that later starts open it automatically. It holds the
/// wallet's first coins in satoshis, once they are paid.
const NAMES: &str = SEEDED_FOLDER;
/// The timeout for the initial coins to confirm.
const LIMIT: Duration = Duration::from_secs(120);

/// The most blocks of one request to the miner.
const MINE_BATCH: u32 = 100;

/// Lists the requested wallets and those of earlier starts, in the order of their names.
///
/// # Errors
/// Their folder cannot be read.
pub(in crate::up) fn names(args: &UpArgs, data: &DataDir) -> Result<Vec<String>> {
    let mut names: Vec<String> = args.wallet.iter().map(|(name, _)| name.clone()).collect();
    for entry in fs::read_dir(data.join(NAMES)).into_iter().flatten() {
        let entry = entry?;
        if is_seeded_marker(&entry.path()) {
            names.push(entry.file_name().to_string_lossy().into_owned());
        }
    }
    names.sort();
    names.dedup();
    Ok(names)
}

/// Opens the requested wallets, and those of earlier starts.
///
/// # Errors
/// A name is invalid or belongs to another wallet, or the wallet has a different initial balance.
pub(in crate::up) async fn open(
    wallets: &Wallets,
    args: &UpArgs,
    data: &DataDir,
    seed: &[u8; 32],
) -> Result<()> {
    let folder = data.join(NAMES);
    for name in names(args, data)? {
        ensure!(
            name != FAUCET_WALLET,
            "the wallet {name} is the network's own"
        );
        let own = seeded::wallet_seed(seed, &name);
        let opened = wallets
            .add_from_seed(&name, &*own, seeded::SCRIPT_KIND)
            .await;
        opened.with_context(|| format!("the wallet {name}"))?;
        private::create_directory(&folder)
            .with_context(|| format!("creating {}", folder.display()))?;
        private::append(&folder.join(name))?;
    }
    // A wallet that is named twice gets the last amount.
    let funds: BTreeMap<_, _> = args.wallet.iter().cloned().collect();
    for (name, amount) in &funds {
        let paid = synod_input::read_text(folder.join(name))?;
        ensure!(
            paid.is_empty() || amount.to_sat() == 0 || paid == amount.to_sat().to_string(),
            "the wallet {name} has got its first coins already ({}); send it more with `synod faucet`",
            match (args.coin, paid.parse()) {
                (Some(_), Ok(sat)) => Ticker::with(args.coin, || format_btc(sat)),
                _ => format!("{paid}sat"),
            }
        );
    }
    Ok(())
}

/// Records the first coins of wallets, so that a later start can refuse another amount.
///
/// # Errors
/// A file cannot be written.
pub(in crate::up) fn record_funds(data: &DataDir, funds: &[(String, AmountSat)]) -> Result<()> {
    for (name, amount) in funds.iter().filter(|(_, amount)| amount.to_sat() > 0) {
        fs::write(data.join(NAMES).join(name), amount.to_sat().to_string())?;
    }
    Ok(())
}

/// Pays those of the wallets that never had a payment, and waits until that is in a block.
///
/// # Errors
/// The faucet has too little, or no block comes.
pub(in crate::up) async fn fund(
    services: &Services,
    args: &UpArgs,
    data: &DataDir,
    spec: &ChainSpec,
) -> Result<()> {
    let TokenEndpoint { url, token } = &services.wallet;
    let client = WalletClient::new(url)?.with_token(token)?;
    let mut unpaid = BTreeMap::new();
    for (name, amount) in args.wallet.iter().filter(|(_, it)| it.to_sat() > 0) {
        let is_paid = fs::metadata(data.join(NAMES).join(name)).is_ok_and(|it| it.len() > 0);
        if is_paid && services.wallets.is_held(name).await {
            continue;
        }
        let wallet = services.wallets.find(name).await?;
        match wallet.refresh(services.wallets.explorer()).await {
            // It has seen blocks, so an earlier start has paid it.
            Err(error) if super::needs_rescan(&error) => continue,
            synced => synced?,
        };
        if client.history(name, &[]).await?.items.is_empty() {
            let address = wallet.hot().unused_address().await?.address.to_string();
            let amount_sat = *amount;
            unpaid.insert(
                name.as_str(),
                Recipient {
                    address,
                    amount_sat,
                },
            );
        }
    }
    if unpaid.is_empty() {
        return Ok(());
    }
    let miner = services.miners.first();
    let miner = miner.map(|it| MinerClient::new(&it.url)?.with_token(&it.token));
    let miner = miner.transpose()?;
    let payment = PaymentRequest::new(unpaid.values().cloned().collect());
    let paid = pay(services, &client, miner.as_ref(), &payment, spec).await;
    paid.context("the faucet cannot fund the wallets")?;
    if let Some(miner) = miner {
        miner.mine(1).await?;
    } else if args.mine == Some(Mine::Manual) {
        let nodes = services.nodes.iter();
        let nodes =
            nodes.map(|TokenEndpoint { url, token }| NodeClient::new(url)?.with_token(token));
        let nodes = nodes.collect::<Result<Vec<_>, _>>()?;
        let made = produce::blocks(data.path(), &nodes, 1).await;
        made.map_err(|failure| anyhow!("{failure}"))?;
    }
    let confirmed = timeout(LIMIT, confirmed(&client, unpaid.into_keys()));
    let late = |_| anyhow!("the initial funding of the wallets is unconfirmed after {LIMIT:?}");
    confirmed.await.map_err(late)?
}

/// Pays from the faucet. Only if it has too little are blocks mined first, until enough of its rewards have matured.
async fn pay(
    services: &Services,
    client: &WalletClient,
    miner: Option<&MinerClient>,
    payment: &PaymentRequest,
    spec: &ChainSpec,
) -> Result<()> {
    // A start that is interrupted here does not pay twice.
    let key = hex::encode(tagged_hash(
        "synod/up/funds",
        &[&serde_json::to_vec(payment)?],
    ));
    // The next start has the same key, so a rejection must not end it.
    let mut payment = payment.clone();
    payment.retry = Some(true);
    let amounts = payment.recipients.iter().map(|it| it.amount_sat.to_sat());
    let total_sat = amounts.fold(0, u64::saturating_add);
    let faucet = services.wallets.find(FAUCET_WALLET).await?;
    let node = NodeClient::new(&services.nodes[0].url)?;
    loop {
        match client
            .send_payment(FAUCET_WALLET, &payment, Some(&key))
            .await
        {
            Err(error)
                if matches!(
                    error.code(),
                    Some("insufficient-funds" | "nothing-to-spend")
                ) => {}
            paid => return Ok(paid.map(drop)?),
        }
        let mut available_sat = faucet.hot().balance().await?.spendable_sat;
        // If only the fee is missing, the next reward is needed.
        let needed_sat = total_sat.max(available_sat) + 1;
        let rewards = maturing_rewards(spec, node.chain().await?.height);
        let last = rewards
            .take_while(|_| miner.is_some())
            .position(|reward_sat| {
                available_sat += reward_sat;
                available_sat >= needed_sat
            });
        let Some((miner, last)) = miner.zip(last) else {
            bail!(shortage(spec, total_sat, available_sat));
        };
        miner.mine(MINE_BATCH.min(u32::try_from(last)? + 1)).await?;
        faucet.refresh(services.wallets.explorer()).await?;
    }
}

/// Explains that the faucet has too little.
fn shortage(spec: &ChainSpec, needed_sat: u64, available_sat: u64) -> String {
    let [needed, available] =
        Ticker::with(spec.ticker, || [needed_sat, available_sat].map(format_btc));
    let fee = if spec.min_fee_sat_kvb == Some(0) {
        ""
    } else {
        " and a fee"
    };
    format!(
        "not enough coins: they need {needed}{fee}, and it can get {available}; give --wallet smaller amounts, or none. \
         For larger ones, create a network with first balances: `synod-node create-network --balance ADDRESS=AMOUNT` (docs/coin.md)"
    )
}

/// Lists the faucet's rewards, in satoshis and without fees, that the blocks after a tip make spendable: one for each.
fn maturing_rewards(spec: &ChainSpec, tip: u32) -> impl Iterator<Item = u64> + use<> {
    let subsidy = spec.consensus.subsidy;
    let first = (tip + 2).saturating_sub(spec.consensus.coinbase_maturity);
    (first..=FAUCET_BLOCKS).map(move |height| {
        let halvings = height.checked_div(subsidy.halving_interval);
        let reward_sat = halvings.and_then(|it| subsidy.initial_sat.checked_shr(it));
        reward_sat.unwrap_or(0)
    })
}

async fn confirmed(client: &WalletClient, names: impl Iterator<Item = &str>) -> Result<()> {
    let since = Instant::now();
    for name in names {
        while client.balance(name).await?.confirmed_sat.to_sat() == 0 {
            polling::pause(since).await;
        }
    }
    Ok(())
}
