//! The demo wallets and those of `--wallet`, as the wallet service reports them.

use std::cmp::Reverse;
use std::time::Duration;

use futures_util::future::join_all;
use synod_api::node::ValidatorsQuery;
use synod_api::wallet::{
    BalanceBody, FullWalletPayment, PaymentDirection, WalletPayment, WalletPaymentState,
    WalletStake,
};
use synod_api::{ClientError, HashHex, WalletClient};
use synod_explorer_index::explore::TxKind;
use synod_explorer_index::pool::PoolView;
use synod_primitives::Txid;
use tokio::time::timeout;

use crate::state::console::Console;
use crate::state::wallet_names::is_demo_wallet;
use crate::views::Views;
use crate::views::transactions::has_stake;

const MAX_PAYMENTS: usize = 5;

/// The payments that are read of each wallet; replaced ones are among them.
const READ_PAYMENTS: &str = "30";

/// How long the page waits for the wallet service.
const WALLET_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Wallets {
    pub(crate) reports: Vec<Report>,
    pub(crate) latest: Vec<LatestPayment>,
    /// The delegate hashes of the validators that coins can be delegated to.
    pub(crate) validators: Vec<String>,
}

/// What the wallet service reports of one wallet.
pub(crate) struct Report {
    pub(crate) name: String,
    /// Whether every visitor sees it, and it has a page.
    pub(crate) is_public: bool,
    pub(crate) balance: BalanceBody,
    payments: Vec<FullWalletPayment>,
    pub(crate) stake: Option<WalletStake>,
}

pub(crate) struct LatestPayment {
    /// The wallet that lists it.
    pub(crate) wallet: String,
    /// The one that it pays, if that is shown.
    pub(crate) payee: Option<String>,
    pub(crate) payment: FullWalletPayment,
    pub(crate) moves_stake: bool,
}

impl Wallets {
    pub(super) async fn read(
        explorer: &Views,
        console: &Console,
        is_operator: bool,
    ) -> Option<Self> {
        let names = console
            .wallet_names()
            .filter(|name| is_operator || is_public(explorer, name));
        let reads =
            Vec::from_iter(names.map(|name| Report::read(explorer, &console.wallets, name)));
        let reads = async {
            let mut reports = Vec::new();
            for report in join_all(reads).await {
                match report {
                    Err(error) if error.status() == Some(404) => {}
                    report => reports.push(report.ok()?),
                }
            }
            let mut validators = Vec::new();
            if has_stake(explorer) && !reports.is_empty() {
                let found = explorer
                    .state
                    .node
                    .validators(&ValidatorsQuery::default())
                    .await;
                validators.extend(
                    found
                        .iter()
                        .flat_map(|it| &it.validators)
                        .map(|it| it.delegate.to_string()),
                );
            }
            Some((reports, validators))
        };
        let (reports, validators) = timeout(WALLET_TIMEOUT, reads).await.ok()??;
        let mut latest = Vec::new();
        for (report, payment) in newest_payments(&reports, &explorer.state.snapshots.pool()) {
            let payee = reports
                .iter()
                .find(|it| it.has(payment, PaymentDirection::Incoming));
            let may_move_stake =
                has_stake(explorer) && payment.direction == PaymentDirection::Internal;
            latest.push(LatestPayment {
                wallet: report.name.clone(),
                payee: payee.map(|it| it.name.clone()),
                payment: payment.clone(),
                moves_stake: may_move_stake
                    && kind_of(explorer, payment.txid).await == Some(TxKind::Stake),
            });
        }
        Some(Self {
            reports,
            latest,
            validators,
        })
    }
}

impl Report {
    async fn read(
        explorer: &Views,
        wallets: &WalletClient,
        wallet: &str,
    ) -> Result<Self, ClientError> {
        use WalletPaymentState::{Confirmed, Pending, Unsent};
        let balance = wallets.balance(wallet).await?;
        let mut payments = wallets
            .payments(wallet, &[("limit", READ_PAYMENTS)])
            .await?
            .items;
        payments.retain(|it| matches!(it.state, Unsent | Pending | Confirmed));
        // The balance is shown even if the stake cannot be read. Without a node, the wallet's retries would delay the page.
        let stake = match has_stake(explorer) && explorer.state.follower.is_connected() {
            true => wallets.stake(wallet).await.ok(),
            false => None,
        };
        Ok(Self {
            name: wallet.to_owned(),
            is_public: is_public(explorer, wallet),
            balance,
            payments,
            stake,
        })
    }

    fn has(&self, payment: &WalletPayment, direction: PaymentDirection) -> bool {
        self.payments
            .iter()
            .any(|it| it.txid == payment.txid && it.direction == direction)
    }
}

fn is_public(explorer: &Views, name: &str) -> bool {
    is_demo_wallet(name) || explorer.names.wallet(name).is_some()
}

/// Returns `None` if the index does not have the transaction.
async fn kind_of(explorer: &Views, txid: HashHex) -> Option<TxKind> {
    let mut snapshot = explorer.state.snapshots.take().await.ok()?;
    let view = snapshot
        .tx(Txid::from_bytes(txid.to_internal()))
        .await
        .ok()??;
    Some(TxKind::of(&view, true))
}

/// Lists a payment between two shown wallets once, as its payer has it.
fn newest_payments<'r>(
    reports: &'r [Report],
    pool: &PoolView,
) -> Vec<(&'r Report, &'r FullWalletPayment)> {
    let all = reports
        .iter()
        .flat_map(|report| report.payments.iter().map(move |it| (report, it)));
    let is_listed_by_payer = |payment: &FullWalletPayment| {
        payment.direction == PaymentDirection::Incoming
            && reports
                .iter()
                .any(|it| it.has(payment, PaymentDirection::Outgoing))
    };
    let mut newest: Vec<_> = all.filter(|(_, it)| !is_listed_by_payer(it)).collect();
    newest.sort_by_key(|(_, it)| {
        // The network's clock can stand still or go back, so the mempool orders its payments.
        let entry = pool.get(&Txid::from_bytes(it.txid.to_internal()));
        let arrival = entry.map_or(u64::MAX, |entry| entry.arrival);
        Reverse((it.height.unwrap_or(u32::MAX), arrival, it.created_at))
    });
    newest.truncate(MAX_PAYMENTS);
    newest
}
