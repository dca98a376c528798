//! The demo wallets and those of `--wallet`: their balances and stake, and their payments on the way from the mempool to finality.

use std::cmp::Reverse;
use std::time::Duration;

use futures_util::future::join_all;
use synod_api::node::ValidatorsQuery;
use synod_api::wallet::{
    BalanceBody, FullWalletPayment, PaymentDirection, WalletPayment, WalletPaymentState,
    WalletStake, WalletStakeOutput,
};
use synod_api::{AmountSat, ClientError, HashHex, WalletClient};
use synod_explorer_index::pool::PoolView;
use synod_primitives::Txid;
use tokio::time::timeout;

use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::Page;
use crate::pages::stake::operation;
use crate::state::Explorer;
use crate::state::console::Console;
use crate::state::wallet_names::{DEMO_WALLETS, is_demo_wallet};

const MAX_PAYMENTS: usize = 5;
/// The payments that are read of each wallet; replaced ones are among them.
const READ_PAYMENTS: &str = "30";
/// The confirmations that stand in for finality under proof of work.
const SETTLED: u32 = 6;
/// How long the page waits for the wallet service.
const WALLET_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct ShownWallets {
    pub(super) accounts: Vec<Account>,
    /// Whether the demo wallets have been created.
    pub(super) has_demo: bool,
    pub(super) payments: Vec<Payment>,
    /// The delegate hash and the name of each validator that coins can be delegated to.
    pub(super) validators: Vec<(String, String)>,
    pub(super) is_unavailable: bool,
}

pub(super) struct Account {
    pub(super) name: String,
    /// Whether every visitor sees it, and it has a page.
    pub(super) is_public: bool,
    pub(super) balance: Html,
    /// The part of it that others have paid and no block has yet.
    pub(super) incoming: Option<Html>,
    pub(super) stakes: Vec<Stake>,
    /// What its stake has earned, as a link to the owner's page.
    pub(super) rewards: Option<Html>,
}

pub(super) struct Stake {
    pub(super) outpoint: String,
    pub(super) description: Html,
    /// The action that takes it further towards the balance, and the button's text.
    pub(super) next: Option<(&'static str, &'static str)>,
}

pub(super) struct Payment {
    pub(super) txid: String,
    /// Such as "alice → bob".
    pub(super) title: String,
    pub(super) amount: Html,
    pub(super) fee: String,
    /// False while the wallet service finds no node that accepts it.
    pub(super) is_sent: bool,
    pub(super) block: Option<Html>,
    /// "Final", or the confirmations under proof of work.
    pub(super) last_step: String,
    pub(super) is_settled: bool,
    /// The wallet that can bump its fee.
    pub(super) bumped_by: Option<String>,
}

/// What the wallet service reports of one wallet.
struct Report {
    name: String,
    balance: BalanceBody,
    payments: Vec<FullWalletPayment>,
    stake: Vec<WalletStakeOutput>,
    rewards: Option<Html>,
}

fn coins(amount: AmountSat) -> Html {
    html::amount(amount.to_sat().cast_signed())
}

fn rewards_link(report: &WalletStake, page: &Page) -> Option<Html> {
    let earned = report.earned_sat;
    let owner = report.owner.filter(|_| earned > AmountSat::ZERO)?;
    let words = html::labeled(page.t.staking.rewards, coins(earned));
    Some(html::linked(&format!("/owner/{owner}"), words))
}

/// Returns whether a transaction creates or spends stake; `None` if the index does not have it.
async fn moves_stake(explorer: &Explorer, txid: HashHex) -> Option<bool> {
    let mut snapshot = explorer.snapshots.take().await.ok()?;
    let view = snapshot
        .tx(Txid::from_bytes(txid.to_internal()))
        .await
        .ok()??;
    let mut outputs = view
        .prevouts
        .iter()
        .flatten()
        .chain(view.transaction.outputs());
    Some(outputs.any(|output| operation::program(output).is_some()))
}

impl Report {
    async fn read(
        wallets: &WalletClient,
        wallet: &str,
        has_node: bool,
        page: &Page,
    ) -> Result<Self, ClientError> {
        use WalletPaymentState::{Confirmed, Pending, Unsent};
        let balance = wallets.balance(wallet).await?;
        let mut payments = wallets
            .payments(wallet, &[("limit", READ_PAYMENTS)])
            .await?
            .items;
        payments.retain(|it| matches!(it.state, Unsent | Pending | Confirmed));
        // The balance is shown even if the stake cannot be read. Without a node, the wallet's retries would delay the page.
        let stake = match page.has_validators && has_node {
            true => wallets.stake(wallet).await.ok(),
            false => None,
        };
        Ok(Self {
            name: wallet.to_owned(),
            balance,
            payments,
            rewards: stake.as_ref().and_then(|report| rewards_link(report, page)),
            stake: stake.map(|it| it.stake).unwrap_or_default(),
        })
    }

    fn has(&self, payment: &WalletPayment, direction: PaymentDirection) -> bool {
        self.payments
            .iter()
            .any(|it| it.txid == payment.txid && it.direction == direction)
    }
}

impl ShownWallets {
    pub(super) async fn read(explorer: &Explorer, console: &Console, page: &Page) -> Self {
        let names = console.wallet_names();
        let names = names.filter(|name| page.is_operator() || is_public(explorer, name));
        let has_node = explorer.follower.is_connected();
        let reads = names.map(|name| Report::read(&console.wallets, name, has_node, page));
        let reads = Vec::from_iter(reads);
        let reads = async {
            let mut reports = Vec::new();
            for report in join_all(reads).await {
                match report {
                    Err(error) if error.status() == Some(404) => {}
                    report => reports.push(report.ok()?),
                }
            }
            if reports.is_empty() {
                return Some((reports, Vec::new()));
            }
            Some((reports, validators(explorer, page).await))
        };
        let Ok(Some((reports, validators))) = timeout(WALLET_TIMEOUT, reads).await else {
            return Self {
                is_unavailable: true,
                ..Self::default()
            };
        };
        let payments = describe_payments(explorer, &reports, page).await;
        let account = |report: &Report| {
            let incoming = report.balance.untrusted_pending_sat;
            let stakes = report.stake.iter();
            Account {
                name: report.name.clone(),
                is_public: is_public(explorer, &report.name),
                balance: coins(report.balance.total_sat),
                incoming: (incoming > AmountSat::ZERO).then(|| coins(incoming)),
                rewards: report.rewards.clone(),
                stakes: stakes.map(|it| Stake::of(it, explorer, page)).collect(),
            }
        };
        Self {
            accounts: reports.iter().map(account).collect(),
            has_demo: reports.iter().filter(|it| is_demo_wallet(&it.name)).count()
                == DEMO_WALLETS.len(),
            payments,
            validators,
            is_unavailable: false,
        }
    }
}

fn is_public(explorer: &Explorer, name: &str) -> bool {
    is_demo_wallet(name) || explorer.names.wallet(name).is_some()
}

async fn validators(explorer: &Explorer, page: &Page) -> Vec<(String, String)> {
    if !page.has_validators {
        return Vec::new();
    }
    let found = explorer.node.validators(&ValidatorsQuery::default()).await;
    let mut named = Vec::new();
    for validator in found.map(|it| it.validators).unwrap_or_default() {
        let delegate = validator.delegate.to_string();
        let name = explorer.names.of(&delegate).or(validator.name);
        named.push((delegate.clone(), name.unwrap_or(delegate)));
    }
    // Not by rank, which a delegation changes while the list is open.
    named.sort_by(|a, b| a.1.cmp(&b.1));
    named
}

async fn describe_payments(explorer: &Explorer, reports: &[Report], page: &Page) -> Vec<Payment> {
    let mut payments = Vec::new();
    for (report, found) in newest_payments(reports, &explorer.snapshots.pool()) {
        let mut payment = Payment::of(found, report, reports, page);
        if page.has_validators
            && found.direction == PaymentDirection::Internal
            && moves_stake(explorer, found.txid).await == Some(true)
        {
            payment.title = format!("{} · {}", report.name, page.t.stake);
        }
        payments.push(payment);
    }
    payments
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

impl Stake {
    fn of(output: &WalletStakeOutput, explorer: &Explorer, page: &Page) -> Self {
        let t = page.t;
        let name = explorer.names.of(&output.delegate);
        let values = [
            ("amount", coins(output.amount_sat)),
            (
                "validator",
                html::named_link("validator", &output.delegate, name.as_deref()),
            ),
            (
                "height",
                html::text(&output.free_height.unwrap_or_default().to_string()),
            ),
        ];
        let (pattern, next) = match (output.kind.as_str(), output.free_height) {
            ("vote", _) => (
                t.network_page.staked_with,
                Some(("withdraw", t.network_page.withdraw)),
            ),
            ("bond" | "delegation", _) => (
                t.network_page.staked_with,
                Some(("unbond", t.network_page.unbond)),
            ),
            _ if output.is_free => (
                t.network_page.unbonded,
                Some(("withdraw", t.network_page.withdraw)),
            ),
            (_, Some(_)) => (t.network_page.unbonding_until, None),
            (_, None) => (t.network_page.unbonding, None),
        };
        Self {
            outpoint: output.outpoint.clone(),
            description: html::sentence(pattern, &values),
            next: next.filter(|_| output.height.is_some()),
        }
    }
}

impl Payment {
    fn of(payment: &WalletPayment, report: &Report, reports: &[Report], page: &Page) -> Self {
        let (t, name) = (page.t, &report.name);
        let payee = reports
            .iter()
            .find(|it| it.has(payment, PaymentDirection::Incoming));
        let title = match payment.direction {
            PaymentDirection::Incoming => format!("→ {name}"),
            PaymentDirection::Outgoing => {
                format!("{name} → {}", payee.map_or("…", |it| it.name.as_str()))
            }
            PaymentDirection::Internal => format!("{name} → {name}"),
        };
        let (last_step, is_settled) = if page.has_validators || page.has_members {
            (t.is_final.to_owned(), payment.is_final)
        } else {
            let count = payment.confirmations.min(SETTLED);
            (
                format!("{} {count}/{SETTLED}", t.confirmations),
                count == SETTLED,
            )
        };
        let can_bump = payment.direction == PaymentDirection::Outgoing
            && payment.state == WalletPaymentState::Pending;
        Self {
            txid: payment.txid.to_string(),
            title,
            amount: coins(payment.amount_sat),
            fee: payment
                .fee_sat
                .map_or_else(String::new, |it| html::sats(it.to_sat().cast_signed())),
            is_sent: payment.state != WalletPaymentState::Unsent,
            block: payment.height.map(html::height_link),
            last_step,
            is_settled,
            bumped_by: can_bump.then(|| name.clone()),
        }
    }
}
