//! `balance`, `utxo` and `sync`.

use std::io::IsTerminal as _;

use clap::{Args, Subcommand};
use serde_json::json;
use synod_service::errln;
use synod_wallet_core::{amount::format_btc, bitcoin::OutPoint, text::counted};
use synod_wallet_hot::{
    holdings::Holdings,
    hot::{ConsolidationRun, SyncScope},
    inputs::outpoint,
    responses::{balance_body, coin_body, with_fields},
};
use synod_wallet_offline::{
    commands::label::shown,
    exit::Failure,
    home::WalletName,
    output::{Output, table},
};

use super::{HotSession, failure, history::shown_reference};

/// The coin commands.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum UtxoCommand {
    /// List the unspent coins
    List {
        /// Add their references [default on a terminal]
        #[arg(long)]
        references: bool,
    },
    /// Exclude coins from automatic coin selection
    Freeze(FreezeArgs),
    /// Include frozen coins in coin selection again
    Unfreeze(FreezeArgs),
    /// Abandon an unsigned PSBT and release its coins
    Release(ReleaseArgs),
}

/// Options of `utxo freeze` and `utxo unfreeze`.
#[derive(Debug, Clone, Args)]
pub(crate) struct FreezeArgs {
    /// The coins
    #[arg(required = true, value_name = "TXID:VOUT", value_parser = outpoint)]
    coins: Vec<OutPoint>,
}

/// Options of `utxo release`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ReleaseArgs {
    /// The payment number, as shown by `utxo list`
    #[arg(required_unless_present = "consolidation")]
    payment: Option<i64>,
    /// Abandon all PSBTs that `consolidate` has created
    #[arg(long, conflicts_with = "payment")]
    consolidation: bool,
}

/// Options of `sync`.
#[derive(Debug, Clone, Args)]
pub(crate) struct SyncArgs {
    /// Rescan all addresses
    #[arg(long)]
    full: bool,
    /// Discard the chain data, for a recreated network that its explorer does not identify; keeps keys and labels
    #[arg(long)]
    new_network: bool,
    /// Number of consecutive unused addresses after which a scan stops, and later syncs too; implies --full [default: 500, or 50
    /// with a plain Esplora server]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    gap_limit: Option<u32>,
}

pub(crate) async fn balance(hot: &HotSession) -> Result<Output, Failure> {
    let wallet = hot.fresh_wallet().await?;
    let balance = wallet.balance().await.map_err(failure)?;
    let height = wallet.height().await.map_err(failure)?;
    let mut data = json!(balance_body(&balance).map_err(failure)?);
    data["height"] = json!(height);
    data["synced_at"] = json!(wallet.synced_at().await.map_err(failure)?);
    let mut rows = vec![("spendable", format_btc(balance.spendable_sat))];
    for (name, sat) in [
        ("incoming", balance.pending_sat),
        ("immature", balance.immature_sat),
        ("held", balance.held_sat),
        ("frozen", balance.frozen_sat),
    ] {
        if sat > 0 {
            rows.push((name, format_btc(sat)));
        }
    }
    let name = WalletName::parse(wallet.name())?;
    let contracts = hot.session.home.contracts(&name)?;
    let holdings = Holdings::of(&wallet, &contracts, hot.network())
        .await
        .map_err(failure)?;
    data["stake_sat"] = json!(holdings.stake_sat);
    data["contracts_sat"] = json!(holdings.contracts_sat);
    for (name, sat) in holdings.rows() {
        let amount = sat.map_or_else(|| "unknown offline".to_owned(), format_btc);
        rows.push((name, amount));
    }
    rows.push(("height", height.to_string()));
    let text = table(rows.iter().map(|(name, value)| [name, value.as_str()]));
    Ok(Output::new(data, text))
}

pub(crate) async fn utxo(hot: &HotSession, command: &UtxoCommand) -> Result<Output, Failure> {
    match command {
        UtxoCommand::List { references } => {
            list(hot, *references || std::io::stdout().is_terminal()).await
        }
        UtxoCommand::Freeze(args) => freeze(hot, &args.coins, true).await,
        UtxoCommand::Unfreeze(args) => freeze(hot, &args.coins, false).await,
        UtxoCommand::Release(args) => {
            let wallet = hot.wallet().await?;
            let Some(payment) = args.payment else {
                let released = ConsolidationRun::release_all(&wallet)
                    .await
                    .map_err(failure)?;
                let text = format!(
                    "The coins of {} were released.",
                    counted(released.len(), "PSBT")
                );
                return Ok(Output::new(json!({"payments": released}), text));
            };
            wallet.release(payment).await.map_err(failure)?;
            let data = json!({"released": payment});
            Ok(Output::new(data, "The payment's coins were released."))
        }
    }
}

async fn freeze(hot: &HotSession, coins: &[OutPoint], is_frozen: bool) -> Result<Output, Failure> {
    let wallet = hot.fresh_wallet().await?;
    let done = wallet.set_frozen(coins, is_frozen).await;
    done.map_err(failure)?;
    let text = if is_frozen {
        "Frozen: these coins are spent only when selected with --from."
    } else {
        "Unfrozen: payments can spend these coins again."
    };
    Ok(Output::new(
        json!({"coins": coins, "is_frozen": is_frozen}),
        text,
    ))
}

async fn list(hot: &HotSession, with_references: bool) -> Result<Output, Failure> {
    let wallet = hot.fresh_wallet().await?;
    let coins = wallet.coins().await.map_err(failure)?;
    let references = coins.iter().flat_map(|(it, _)| {
        [
            it.outpoint.to_string(),
            it.address.clone(),
            it.outpoint.txid.to_string(),
        ]
    });
    let labels = wallet
        .find_labels(&Vec::from_iter(references))
        .await
        .map_err(failure)?;
    let (mut data, mut text) = (Vec::new(), Vec::new());
    let references = wallet.coin_references(&coins).await.map_err(failure)?;
    for (held @ (coin, payment), reference) in coins.iter().zip(references) {
        let label = labels.of_coin(coin);
        let mut line = format!(
            "{}  {}  {} confirmations",
            coin.outpoint,
            format_btc(coin.amount_sat),
            coin.confirmations
        );
        if let Some(payment) = payment {
            line.push_str(&format!("  held by payment {payment}"));
        }
        if coin.is_frozen {
            line.push_str("  frozen");
        } else if !coin.is_spendable && payment.is_none() {
            let is_incoming = coin.confirmations == 0;
            line.push_str(if is_incoming {
                "  incoming"
            } else {
                "  immature"
            });
        }
        if let Some(label) = label {
            line.push_str(&format!("  {}", shown(label)));
        }
        if let Some(reference) = reference.as_deref().filter(|_| with_references) {
            line.push_str(&format!("  {}", shown_reference(reference)));
        }
        text.push(line);
        let body = coin_body(held, &labels, reference).map_err(failure)?;
        data.push(with_fields(body, json!({"is_change": coin.is_change})));
    }
    Ok(Output::new(data, text.join("\n")))
}

pub(crate) async fn sync(hot: &HotSession, args: &SyncArgs) -> Result<Output, Failure> {
    let wallet = hot.wallet().await?;
    let is_scan = args.full || args.new_network || args.gap_limit.is_some();
    let gap = match is_scan {
        true => wallet.choose_gap_limit(&hot.explorer, args.gap_limit).await,
        false => wallet.gap_limit_with(&hot.explorer).await,
    };
    let gap = gap.map_err(failure)?;
    let scope = match (args.new_network, is_scan) {
        (true, _) => SyncScope::NewNetwork(gap),
        (false, true) => SyncScope::Everything(gap),
        (false, false) => SyncScope::Incremental,
    };
    wallet.sync(&hot.explorer, scope).await.map_err(failure)?;
    let scan = wallet.scan_extent(gap).await.map_err(failure)?;
    if !hot.as_json && (is_scan || gap > synod_wallet_core::wallet::LOOKAHEAD) {
        errln!(
            "scanned {} receiving addresses, and stopped after {gap} unused ones in a row (the gap limit)",
            scan.address_count
        );
    }
    super::history::prepare_offline(hot, &wallet)
        .await
        .map_err(failure)?;
    hot.show_notices(&wallet).await;
    let height = wallet.height().await.map_err(failure)?;
    let balance = wallet.balance().await.map_err(failure)?;
    let text = format!(
        "Synced to height {height}; spendable {}",
        format_btc(balance.spendable_sat)
    );
    Ok(Output::new(
        json!({"height": height, "balance": balance_body(&balance).map_err(failure)?, "scan": scan}),
        text,
    ))
}
