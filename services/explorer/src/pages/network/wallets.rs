//! The demo wallets and those of `--wallet`: their balances and stake, and their payments on the way from the mempool to finality.

use synod_api::AmountSat;
use synod_api::wallet::{PaymentDirection, WalletPaymentState, WalletStake, WalletStakeOutput};

use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::Page;
use crate::pages::frame::parts::link_by_name;
use crate::state::wallet_names::{DEMO_WALLETS, is_demo_wallet};
use crate::views::Views;
use crate::views::network::wallets::{LatestPayment, Report, Wallets};

/// The confirmations that stand in for finality under proof of work.
const SETTLED: u32 = 6;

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

fn coins(amount: AmountSat) -> Html {
    html::amount(amount.to_sat().cast_signed())
}

fn rewards_link(report: &WalletStake, page: &Page) -> Option<Html> {
    let earned = report.earned_sat;
    let owner = report.owner.filter(|_| earned > AmountSat::ZERO)?;
    let words = html::labeled(page.t.staking.rewards, coins(earned));
    Some(html::linked(&format!("/owner/{owner}"), words))
}

impl ShownWallets {
    pub(super) fn of(wallets: Option<&Wallets>, explorer: &Views, page: &Page) -> Self {
        let Some(Wallets {
            reports,
            latest,
            validators,
        }) = wallets
        else {
            return Self {
                is_unavailable: true,
                ..Self::default()
            };
        };
        let account = |report: &Report| {
            let incoming = report.balance.untrusted_pending_sat;
            let stakes = report.stake.iter().flat_map(|it| &it.stake);
            Account {
                name: report.name.clone(),
                is_public: report.is_public,
                balance: coins(report.balance.total_sat),
                incoming: (incoming > AmountSat::ZERO).then(|| coins(incoming)),
                rewards: report.stake.as_ref().and_then(|it| rewards_link(it, page)),
                stakes: stakes.map(|it| Stake::of(it, explorer, page)).collect(),
            }
        };
        let named = |id: &String| {
            (
                id.clone(),
                explorer
                    .names
                    .of_validator(id)
                    .unwrap_or_else(|| id.clone()),
            )
        };
        let mut validators = Vec::from_iter(validators.iter().map(named));
        // Not by rank, which a delegation changes while the list is open.
        validators.sort_by(|a, b| a.1.cmp(&b.1));
        Self {
            accounts: reports.iter().map(account).collect(),
            has_demo: reports.iter().filter(|it| is_demo_wallet(&it.name)).count()
                == DEMO_WALLETS.len(),
            payments: latest.iter().map(|it| Payment::of(it, page)).collect(),
            validators,
            is_unavailable: false,
        }
    }
}

impl Stake {
    fn of(output: &WalletStakeOutput, explorer: &Views, page: &Page) -> Self {
        let t = page.t;

        let values = [
            ("amount", coins(output.amount_sat)),
            (
                "validator",
                link_by_name("validator", &output.delegate, &explorer.names),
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
    fn of(latest: &LatestPayment, page: &Page) -> Self {
        let (t, name, payment) = (page.t, &latest.wallet, &latest.payment);
        let title = match payment.direction {
            _ if latest.moves_stake => format!("{name} · {}", t.stake),
            PaymentDirection::Incoming => format!("→ {name}"),
            PaymentDirection::Outgoing => {
                format!("{name} → {}", latest.payee.as_deref().unwrap_or("…"))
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
