//! `retire`: moves a wallet's coins and labels to its successor.
//!
//! Each label gets its own transaction with one output. Its coins then keep that label, are not linked to the others, and a signer
//! recognizes the fee bump of such a transaction.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::Write as _,
};

use clap::Args;
use serde::Serialize;
use serde_json::json;
use synod_wallet_core::{
    amount::{format_btc, parse_fee_rate},
    bdk_wallet::KeychainKind,
    bitcoin::{Address, FeeRate},
    labels::LabelKind,
    psbt::{self, Overrides, PsbtError, Review},
    text::counted,
    wallet::{BuildError, CoinView, Funding, MAX_NAMED_COINS, Recipient},
};
use synod_wallet_hot::{
    explorer::Explorer,
    holdings::Holdings,
    hot::{HeldCoin, HotError, HotWallet, Labels, Order},
    request::ParsedPayment,
};
use synod_wallet_offline::{
    commands::{
        address::{VERIFIED, parse_address},
        psbt::{OutputArgs, batch_output, render_batch},
    },
    exit::{Exit, Failure},
    home::WalletName,
    io::check_output,
    output::Output,
};

use super::{HotSession, explorer_failure, failure};

/// The most transactions of one run. Even if only the last is sent, a recovery of the successor finds its coin.
const MAX_TRANSACTIONS: usize = psbt::RECOVERY_GAP as usize - 1;
/// The most coins that the warnings name; JSON has all.
const MAX_SHOWN: usize = 20;

/// Options of `retire`.
#[derive(Debug, Clone, Args)]
pub(crate) struct RetireArgs {
    /// The wallet that replaces this one; the coins move by a batch of PSBTs, one for each label
    #[arg(long, value_name = "WALLET", required_unless_present = "undo")]
    to: Option<String>,
    /// Fee rate in sat/vB [default: the explorer's estimate for the next block]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Let the wallet issue addresses again; nothing is moved back
    #[arg(long, conflicts_with_all = ["to", "fee_rate", "output", "encoding"])]
    undo: bool,
    #[command(flatten)]
    output: OutputArgs,
}

/// Something that stays in the retired wallet.
#[derive(Debug, Serialize)]
struct Left {
    /// A coin's outpoint, or `stake` or `contracts`.
    what: String,
    /// `None` if it is unknown offline.
    amount_sat: Option<u64>,
    reason: String,
}

/// A move that is being drafted.
struct Move<'a> {
    old: &'a HotWallet,
    new: &'a HotWallet,
    explorer: Option<&'a Explorer>,
    fee_rate: FeeRate,
    reviews: Vec<Review>,
    /// The numbers of the drafts.
    payments: Vec<i64>,
    left: Vec<Left>,
    /// The amounts of the coins that the PSBTs of an earlier run move, in satoshis.
    drafted_sat: Vec<u64>,
}

pub(crate) async fn run(hot: &HotSession, args: &RetireArgs) -> Result<Output, Failure> {
    let old = hot.wallet().await?;
    let Some(name) = &args.to else {
        old.set_successor(None).await.map_err(failure)?;
        let text = format!("Wallet '{}' issues addresses again.", old.name());
        return Ok(Output::new(json!({"successor": null}), text));
    };
    check_output(args.output.output.as_deref(), args.output.force)?;
    let given = args.fee_rate.as_deref().map(parse_fee_rate).transpose()?;
    let new = open_successor(hot, &old, name).await?;
    if let Some(explorer) = hot.network() {
        old.refresh(explorer).await.map_err(failure)?;
        hot.warn_all(old.take_notices().await);
    }
    let fee_rate = match (given, hot.network()) {
        (None, Some(explorer)) => explorer
            .next_block_fee_rate()
            .await
            .map_err(|it| explorer_failure(&it))?,
        _ => hot.fee_rate(&old, given).await?,
    };
    let mut moving = Move {
        old: &old,
        new: &new,
        fee_rate,
        explorer: hot.network(),
        reviews: Vec::new(),
        payments: Vec::new(),
        left: holdings(hot, &old).await?,
        drafted_sat: Vec::new(),
    };
    let outcome = Box::pin(moving.finish(hot, args)).await;
    if outcome.is_err() {
        for payment in moving.payments {
            // If this fails too, the hold on the coins expires.
            let _ = old.release(payment).await;
        }
    }
    outcome
}

async fn open_successor(
    hot: &HotSession,
    old: &HotWallet,
    name: &str,
) -> Result<HotWallet, Failure> {
    let mut named = hot.clone();
    named.session.wallet = Some(name.to_owned());
    named.select_wallet()?;
    if named.session.public_wallet()?.descriptors.external() == old.descriptors().external() {
        let message = format!(
            "'{name}' has the same addresses as '{}', so it cannot replace it",
            old.name()
        );
        return Err(Failure::new(Exit::Usage, "usage", message));
    }
    let new = named.fresh_wallet().await?;
    new.check_not_retired().await.map_err(failure)?;
    new.skip_labelled_addresses().await.map_err(failure)?;
    Ok(new)
}

/// Returns the stake and the contracts, which no payment moves.
async fn holdings(hot: &HotSession, wallet: &HotWallet) -> Result<Vec<Left>, Failure> {
    let contracts = hot
        .session
        .home
        .contracts(&WalletName::parse(wallet.name())?)?;
    let holdings = Holdings::of(wallet, &contracts, hot.network()).await;
    let left = holdings
        .map_err(failure)?
        .rows()
        .map(|(what, amount_sat)| Left {
            what: what.to_owned(),
            amount_sat,
            reason: "that has to be withdrawn or spent first".to_owned(),
        });
    Ok(left.collect())
}

impl Move<'_> {
    /// Drafts the transactions, retires the wallet, and writes the PSBTs.
    async fn finish(&mut self, hot: &HotSession, args: &RetireArgs) -> Result<Output, Failure> {
        for ((_, label), coins) in self.group_coins().await.map_err(failure)? {
            self.draft_all(label.as_deref(), &coins).await?;
        }
        self.copy_payee_labels().await.map_err(failure)?;
        let (old, new) = (self.old.name(), self.new.name());
        self.old.set_successor(Some(new)).await.map_err(failure)?;
        let mut data = json!({"successor": new, "payments": self.payments, "left": self.left});
        let retired = format!("Wallet '{old}' is retired");
        let output = if self.reviews.is_empty() {
            data["txids"] = json!([]);
            Output::new(
                data,
                format!("{retired}, and has no coins that can be moved now."),
            )
        } else {
            psbt::name_paid_wallet(&mut self.reviews, new, self.new.descriptors(), VERIFIED);
            let review = render_batch(&hot.session, &self.reviews);
            // The reader of a long review may quit early; the signer shows it again.
            let _ = writeln!(
                std::io::stderr(),
                "{review}\n{retired}. Sign and broadcast the PSBTs to move its coins."
            );
            batch_output(self.reviews.iter().map(Review::psbt), &args.output, data)?
        };
        let shown = self.left.iter().take(MAX_SHOWN).map(|it| {
            let amount = it
                .amount_sat
                .map_or_else(|| "an unknown amount".to_owned(), format_btc);
            format!("not moved: {amount} in {}: {}", it.what, it.reason)
        });
        let more = self.left.len().saturating_sub(MAX_SHOWN);
        let more = (more > 0).then(|| format!("not moved: {more} more, which --json lists"));
        let earlier = (!self.drafted_sat.is_empty()).then(|| {
            format!(
                "the PSBTs of an earlier `retire` move {} in {}: sign and broadcast them too",
                format_btc(self.drafted_sat.iter().sum()),
                counted(self.drafted_sat.len(), "coin")
            )
        });
        Ok(output.warn_all(shown.chain(more).chain(earlier)))
    }

    /// Returns the spendable coins by their labels, and leaves the others.
    async fn group_coins(&mut self) -> Result<BTreeMap<GroupLabels, Vec<CoinView>>, HotError> {
        let coins = self.old.coins().await?;
        let references = coins.iter().flat_map(|(it, _)| {
            [
                it.outpoint.to_string(),
                it.address.clone(),
                it.outpoint.txid.to_string(),
            ]
        });
        let labels = self.old.find_labels(&Vec::from_iter(references)).await?;
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let moves = self.find_earlier_moves(&coins).await?;
        for held in coins {
            match obstacle(&held) {
                Some(_) if held.1.is_some_and(|number| moves.contains(&number)) => {
                    self.drafted_sat.push(held.0.amount_sat);
                }
                Some(reason) => self.leave(&[held.0], &reason),
                None => {
                    let old = labels.of_coin(&held.0).map(str::to_owned);
                    let new = self.deposit_label(&labels, &held.0);
                    groups.entry((old, new)).or_default().push(held.0);
                }
            }
        }
        Ok(groups)
    }

    /// Returns the label of the successor's address for a coin. That of a payment describes its recipients, and not its change.
    fn deposit_label(&self, labels: &Labels, coin: &CoinView) -> Option<String> {
        if !coin.is_change {
            return labels.of_coin(coin).map(str::to_owned);
        }
        let own = labels.of_output(coin.outpoint.txid, coin.outpoint.vout, Some(&coin.address));
        Some(own.map_or_else(|| format!("moved from {}", self.old.name()), str::to_owned))
    }

    /// Returns the numbers of the payments by which an earlier run has reserved coins for the same successor.
    async fn find_earlier_moves(&self, coins: &[HeldCoin]) -> Result<BTreeSet<i64>, HotError> {
        let (label, mut moves) = (Some(self.payment_label()), BTreeSet::new());
        for number in BTreeSet::from_iter(coins.iter().filter_map(|it| it.1)) {
            let found = self.old.payments(Some(number + 1), 1).await?;
            if found.iter().any(|it| it.request.label == label) {
                moves.insert(number);
            }
        }
        Ok(moves)
    }

    fn payment_label(&self) -> String {
        format!("moved to {}", self.new.name())
    }

    fn leave(&mut self, coins: &[CoinView], reason: &str) {
        self.left.extend(coins.iter().map(|coin| Left {
            what: coin.outpoint.to_string(),
            amount_sat: Some(coin.amount_sat),
            reason: reason.to_owned(),
        }));
    }

    /// Drafts as many transactions as the coins of one label need.
    async fn draft_all(&mut self, label: Option<&str>, coins: &[CoinView]) -> Result<(), Failure> {
        let mut waiting = Vec::from_iter(coins.chunks(MAX_NAMED_COINS));
        while let Some(coins) = waiting.pop() {
            if self.reviews.len() == MAX_TRANSACTIONS {
                self.leave(coins, "this batch is full");
                continue;
            }
            match self.draft(label, coins).await? {
                Ok(()) => {}
                Err(HotError::Build(
                    BuildError::TooLarge { max_inputs, .. }
                    | BuildError::PsbtTooLarge { max_inputs, .. },
                )) if (1..coins.len()).contains(&max_inputs) => {
                    waiting.extend(coins.chunks(max_inputs));
                }
                Err(HotError::Build(error) | HotError::Held(error, _)) => {
                    self.leave(coins, &error.to_string());
                }
                Err(HotError::Psbt(error)) => self.leave(coins, &error.to_string()),
                Err(error) => return Err(failure(error)),
            }
        }
        Ok(())
    }

    /// Drafts one transaction. The inner error is that of the old wallet.
    async fn draft(
        &mut self,
        label: Option<&str>,
        coins: &[CoinView],
    ) -> Result<Result<(), HotError>, Failure> {
        // No address is issued for coins that cannot move.
        let stand_in = self
            .new
            .descriptors()
            .address_at(KeychainKind::External, 0)?;
        let refusals = match self
            .old
            .preview_order(self.explorer, &self.order(stand_in, coins))
            .await
        {
            Ok(preview) => preview.review.refusals(Overrides::default()),
            Err(error) => return Ok(Err(error)),
        };
        if !refusals.is_empty() {
            return Ok(Err(PsbtError::Refused(refusals).into()));
        }
        let issued = self
            .new
            .issue_address(label, None, false)
            .await
            .map_err(failure)?;
        let order = self.order(parse_address(&issued.address)?, coins);
        let drafted = self.old.draft_order(self.explorer, &order).await;
        Ok(drafted.map(|(preview, payment)| {
            self.reviews.push(preview.review);
            self.payments.push(payment.id);
        }))
    }

    fn order(&self, address: Address, coins: &[CoinView]) -> Order {
        let recipient = Recipient {
            address,
            amount: None,
            reference: None,
        };
        let funding = Funding {
            from: coins.iter().map(|it| it.outpoint).collect(),
            ..Funding::default()
        };
        let label = self.payment_label();
        let payment = ParsedPayment::new(None, vec![recipient], funding, Some(&label));
        Order::of_payment(payment, self.fee_rate, Overrides::default())
    }

    /// Copies the labels of others' addresses, unless the successor has its own.
    async fn copy_payee_labels(&self) -> Result<(), HotError> {
        let own = self.old.addresses().await?;
        let own = BTreeSet::from_iter(own.iter().map(|it| it.address.to_string()));
        let known = self.new.labels().await?;
        for (reference, label) in self.old.labels().await? {
            let is_payee =
                LabelKind::of(&reference) == LabelKind::Addr && !own.contains(&reference);
            if is_payee && !known.contains_key(&reference) {
                self.new.set_label(&reference, &label).await?;
            }
        }
        Ok(())
    }
}

/// The label that keeps some coins apart from the others, and the one that they get in the successor.
type GroupLabels = (Option<String>, Option<String>);

/// Returns why a coin cannot be spent now.
fn obstacle((coin, payment): &HeldCoin) -> Option<String> {
    Some(match payment {
        _ if coin.is_spendable => return None,
        Some(number) => format!("it is reserved by payment {number}"),
        None if coin.is_frozen => "it is frozen".to_owned(),
        None if coin.confirmations == 0 => "it is unconfirmed".to_owned(),
        None => "it is immature".to_owned(),
    })
}

/// Returns a warning if a retired wallet has coins that are neither frozen nor being moved.
pub(super) async fn late_coins(wallet: &HotWallet) -> Option<String> {
    let successor = wallet.successor().await.ok()??;
    let mut coins = wallet.coins().await.ok()?;
    coins.retain(|(coin, payment)| !coin.is_frozen && payment.is_none());
    let (name, sat) = (
        wallet.name(),
        coins.iter().map(|(it, _)| it.amount_sat).sum(),
    );
    (!coins.is_empty()).then(|| format!(
        "wallet '{name}' is retired, but has {} in {}; `synod-wallet retire -w {name} --to {successor} -o late.psbt` moves what can be spent",
        format_btc(sat),
        counted(coins.len(), "coin")
    ))
}
