//! The demo wallets: their balances, and their payments on the way from the mempool to finality.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use synod_api::wallet::{BalanceBody, HistoryEntry};
use synod_api::{AmountSat, ClientError, HashHex, WalletClient};
use tokio::time::timeout;

use crate::console::Console;
use crate::http::state::Explorer;
use crate::pages::html::{self, Html};
use crate::pages::page::Page;

/// The names in the wallet service and on the page. No other wallet is shown or used.
pub(super) const ACCOUNTS: [(&str, &str); 3] = [
    ("demo-alice", "Alice"),
    ("demo-bob", "Bob"),
    ("demo-carol", "Carol"),
];
const MAX_PAYMENTS: usize = 6;
/// The confirmations that stand in for finality under proof of work.
const SETTLED: u32 = 6;
/// How long the page waits for the wallet service.
const WALLET_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct DemoWallets {
    /// Empty until they are created.
    pub(super) accounts: Vec<Account>,
    pub(super) payments: Vec<Payment>,
    pub(super) is_unavailable: bool,
}

pub(super) struct Account {
    pub(super) wallet: &'static str,
    pub(super) name: &'static str,
    pub(super) balance: Html,
    /// What others have paid and no block has yet.
    pub(super) incoming: Option<Html>,
}

pub(super) struct Payment {
    pub(super) txid: String,
    /// The payer's wallet and name, if it is a demo wallet.
    pub(super) from: Option<(&'static str, &'static str)>,
    pub(super) to: Option<&'static str>,
    pub(super) amount: Html,
    pub(super) fee: String,
    pub(super) block: Option<Html>,
    /// "Final", or the confirmations under proof of work.
    pub(super) last_step: String,
    pub(super) is_settled: bool,
}

/// A transaction as each demo wallet that it touches lists it.
type Entries<'e> = Vec<((&'static str, &'static str), &'e HistoryEntry)>;

pub(super) fn coins(amount: AmountSat) -> Html {
    html::amount(amount.to_sat().cast_signed())
}

async fn read_account(
    wallets: &WalletClient,
    name: &str,
) -> Result<(BalanceBody, Vec<HistoryEntry>), ClientError> {
    let (balance, history) = tokio::try_join!(wallets.balance(name), wallets.history(name, None))?;
    Ok((balance, history.items))
}

impl DemoWallets {
    pub(super) async fn read(explorer: &Explorer, console: &Console, page: &Page) -> Self {
        let reads = ACCOUNTS.map(|(wallet, _)| read_account(&console.wallets, wallet));
        let found = timeout(WALLET_TIMEOUT, join_all(reads)).await;
        let found = found.map_or(Err(ClientError::Timeout), |it| it.into_iter().collect());
        let found: Vec<_> = match found {
            Ok(found) => found,
            Err(error) => {
                return Self {
                    is_unavailable: error.status() != Some(404),
                    ..Self::default()
                };
            }
        };
        let mut transactions: BTreeMap<HashHex, Entries> = BTreeMap::new();
        let mut accounts = Vec::new();
        for ((wallet, name), (balance, history)) in ACCOUNTS.into_iter().zip(&found) {
            let incoming = balance.untrusted_pending_sat.to_sat();
            accounts.push(Account {
                wallet,
                name,
                balance: coins(balance.total_sat),
                incoming: (incoming > 0).then(|| coins(balance.untrusted_pending_sat)),
            });
            for entry in history {
                transactions
                    .entry(entry.txid)
                    .or_default()
                    .push(((wallet, name), entry));
            }
        }
        let mut newest: Vec<Entries> = transactions.into_values().collect();
        newest.sort_by_key(|it| {
            std::cmp::Reverse((it[0].1.height.unwrap_or(u32::MAX), it[0].1.time))
        });
        let payment = |it: &Entries| Payment::of(it, explorer.follower.final_height(), page);
        Self {
            accounts,
            payments: newest.iter().take(MAX_PAYMENTS).map(payment).collect(),
            is_unavailable: false,
        }
    }
}

impl Payment {
    /// `entries` is not empty.
    fn of(entries: &Entries, final_height: Option<u32>, page: &Page) -> Self {
        let payer = entries.iter().find(|(_, it)| it.sent_sat > it.received_sat);
        let payee = entries.iter().find(|(_, it)| it.sent_sat < it.received_sat);
        let (_, entry) = payer.unwrap_or(&entries[0]);
        let fee = entry.fee_sat.map(|it| it.to_sat().cast_signed());
        let net = entry
            .sent_sat
            .to_sat()
            .abs_diff(entry.received_sat.to_sat())
            .cast_signed();
        let (last_step, is_settled) = match final_height {
            Some(last) => (
                page.t.is_final.to_owned(),
                entry.height.is_some_and(|it| it <= last),
            ),
            None => {
                let count = entry.confirmations.min(SETTLED);
                (
                    format!("{} {count}/{SETTLED}", page.t.confirmations),
                    count == SETTLED,
                )
            }
        };
        Self {
            txid: entry.txid.to_string(),
            from: payer.map(|(account, _)| *account),
            to: payee.map(|((_, name), _)| *name),
            amount: html::amount(net - payer.and(fee).unwrap_or(0)),
            fee: fee.map(html::sats).unwrap_or_default(),
            block: entry.height.map(html::height_link),
            last_step,
            is_settled,
        }
    }
}
