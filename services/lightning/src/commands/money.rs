//! `balance`, `address`, `send`.

use std::fmt::Write as _;

use clap::Args;
use synod_api::lightning::{
    LightningBalance, OnchainPaid, OnchainPayment, PendingBalance, PendingState,
};

use super::{Service, amount, coins, coins_of_msat};
use crate::answer::{Answer, Failure};

/// Options of `send`.
#[derive(Args)]
pub(crate) struct SendArgs {
    /// The address to pay
    address: String,
    /// The amount, such as 0.1btc or 10000sat; `all` for everything but the reserve of open channels
    amount: String,
    /// Idempotency key: a request that is repeated with the same id spends once
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
}

/// Shows what the node has.
pub(crate) async fn balance(service: &Service) -> Result<Answer, Failure> {
    let balance = service.client.balance().await?;
    let text = table(&balance);
    Answer::new(balance, text)
}

fn table(body: &LightningBalance) -> String {
    let mut text = String::new();
    let mut row = |name: &str, amount: String, more: &str| {
        // Writing to a string does not fail.
        let _ = writeln!(text, "{name:<14} {amount:>18}  {more}");
    };
    let (payable, receivable) = (body.payable_msat, body.receivable_msat);
    row("channels", coins_of_msat(payable), "can be paid to others");
    row("", coins_of_msat(receivable), "can be received");
    if body.channel_reserve_msat > 0 {
        let reserve = coins_of_msat(body.channel_reserve_msat);
        row(
            "",
            reserve,
            "is yours, but cannot be paid: mainly the channels' reserve",
        );
    }
    let (spendable, reserved) = (body.spendable_sat.to_sat(), body.reserved_sat.to_sat());
    let unconfirmed = body
        .onchain_sat
        .to_sat()
        .saturating_sub(spendable + reserved);
    row(
        "on the chain",
        coins(spendable),
        "can be spent or put into channels",
    );
    for (sat, why) in [
        (reserved, "is reserved for closing channels"),
        (unconfirmed, "is waiting for a block"),
    ] {
        if sat > 0 {
            row("", coins(sat), why);
        }
    }
    for pending in &body.pending {
        let from = pending.height.map(|it| format!(", from height {it}"));
        let why = format!("{}{}", reason(pending), from.unwrap_or_default());
        row("under way", coins(pending.amount_sat.to_sat()), &why);
    }
    text
}

fn reason(pending: &PendingBalance) -> &'static str {
    match pending.state {
        PendingState::Waiting if pending.height.is_none() => {
            "from a closed channel, until a block confirms the close"
        }
        PendingState::Waiting => "from a closed channel, in the dispute period",
        PendingState::RefundAfterTimeout => "a payment that is refunded when it expires",
        PendingState::ClaimBySecret => "a payment that is being claimed with its preimage",
        PendingState::SecretUnknown => "a payment whose preimage is unknown",
        PendingState::Penalty => "a penalty from a peer that broadcast a revoked state",
        PendingState::Sweeping => "being swept to the on-chain wallet",
    }
}

/// Prints a new address.
pub(crate) async fn address(service: &Service) -> Result<Answer, Failure> {
    let address = service.client.new_address().await?;
    let text = address.address.clone();
    Answer::new(address, text)
}

/// Pays on the chain.
pub(crate) async fn send(service: &Service, args: &SendArgs) -> Result<Answer, Failure> {
    let amount_sat = match args.amount.as_str() {
        "all" => None,
        text => Some(amount(text)?),
    };
    let payment = OnchainPayment {
        address: args.address.clone(),
        amount_sat,
        all: amount_sat.is_none(),
    };
    let key = args.request_id.as_deref();
    let paid: OnchainPaid = service.spend("/v1/onchain/payments", &payment, key).await?;
    let text = paid.txid.to_string();
    Answer::new(paid, text)
}
