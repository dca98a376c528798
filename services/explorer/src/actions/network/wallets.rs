//! What the operator does with the wallets of the page.

use axum::http::StatusCode;
use synod_api::payment_text::{BareNumber, parse_amount};
use synod_api::wallet::{
    CreateWallet, DelegateStake, FeeBumpKind, MendPayment, PaymentBody, PaymentRequest, Recipient,
    UnbondRequest, UnlockWallet, WithdrawStake,
};
use synod_api::{AmountSat, WalletClient};
use synod_service::ApiError;

use super::{Command, Outcome, invalid};
use crate::actions::faucet::{request_coins, require_node};
use crate::state::Explorer;
use crate::state::console::Console;
use crate::state::refusal::Refusal;
use crate::state::wallet_names::{self, DEMO_WALLETS, is_demo_wallet};
use crate::views::parse::Subject;

/// What the faucet pays to a wallet at once: ten coins.
const FUNDS_SAT: u64 = 1_000_000_000;
/// The payment in the experiments of the home page: half a coin.
const EXAMPLE_SAT: u64 = 50_000_000;

pub(super) async fn execute(
    explorer: &Explorer,
    console: &Console,
    command: &Command,
) -> Result<Outcome, ApiError> {
    if command.text("action") == "create" {
        create(explorer, console).await?;
        return Ok(Outcome::Done);
    }
    let (wallet, key) = (account(console, command, "wallet")?, command.key.as_deref());
    if command.text("action") == "fund" {
        let address = console.wallets.wallet(wallet).await?.first_address;
        fund(explorer, &address, key).await?;
        return Ok(Outcome::Done);
    }
    let paid = unlocking(console, wallet, || spend(console, wallet, command, key)).await?;
    Ok(Outcome::Done.unless_unsent(&paid))
}

/// Makes the payment of the home page, after creating or topping up the wallets.
pub(super) async fn alice_pays_bob(
    explorer: &Explorer,
    console: &Console,
    key: Option<&str>,
) -> Result<PaymentBody, ApiError> {
    let wallets = &console.wallets;
    let [alice, bob, _] = DEMO_WALLETS;
    if explorer.names.wallet(bob).is_none() || explorer.names.wallet(alice).is_none() {
        create(explorer, console).await?;
    }
    let balance = wallets.balance(alice).await?;
    if balance.spendable_sat.to_sat() + balance.untrusted_pending_sat.to_sat() < 2 * EXAMPLE_SAT {
        fund(explorer, &wallets.wallet(alice).await?.first_address, key).await?;
    }
    let amount = AmountSat::new(EXAMPLE_SAT).map_err(ApiError::internal)?;
    unlocking(console, alice, || pay(wallets, alice, bob, amount, key)).await
}

/// Runs an operation, and again after unlocking a demo wallet if the wallet service was restarted since its last use.
async fn unlocking<T, F>(
    console: &Console,
    wallet: &str,
    operation: impl Fn() -> F,
) -> Result<T, ApiError>
where
    F: Future<Output = Result<T, ApiError>>,
{
    match operation().await {
        Err(error) if error.problem().code == "wallet-locked" && is_demo_wallet(wallet) => {}
        result => return result,
    }
    let unlock = UnlockWallet {
        passphrase: console.operator.wallet_passphrase.reveal().to_owned(),
        timeout_s: None,
    };
    console.wallets.unlock(wallet, &unlock).await?;
    operation().await
}

async fn pay(
    wallets: &WalletClient,
    payer: &str,
    payee: &str,
    amount_sat: AmountSat,
    key: Option<&str>,
) -> Result<PaymentBody, ApiError> {
    let address = wallets.wallet(payee).await?.first_address;
    let mut payment = PaymentRequest::new(vec![Recipient {
        address,
        amount_sat,
    }]);
    payment.unconfirmed = true;
    Ok(wallets.send_payment(payer, &payment, key).await?)
}

/// Creates, names and funds the demo wallets, or finishes what an earlier attempt has left.
async fn create(explorer: &Explorer, console: &Console) -> Result<(), ApiError> {
    // A wallet that cannot be funded is not created, so that the page keeps its button.
    require_node(explorer).await?;
    // The minimum delegation is ten coins too, and needs a fee on top.
    let has_stake = explorer
        .follower
        .network()
        .is_some_and(|it| it.has_validators());
    for wallet in DEMO_WALLETS {
        let new = CreateWallet {
            name: wallet.to_owned(),
            passphrase: Some(console.operator.wallet_passphrase.reveal().to_owned()),
            ..CreateWallet::default()
        };
        let address = match console.wallets.create(&new).await {
            Err(error) if error.code() == Some("wallet-exists") => {
                console.wallets.wallet(wallet).await?.first_address
            }
            created => created?.first_address,
        };
        for _ in payments_to(explorer, &address).await?..1 + i64::from(has_stake) {
            fund(explorer, &address, None).await?;
        }
    }
    wallet_names::load(explorer, &console.wallets)
        .await
        .map_err(ApiError::internal)
}

async fn payments_to(explorer: &Explorer, address: &str) -> Result<i64, Refusal> {
    let script = Subject::Address.key(address)?;
    let sums = explorer.snapshot().await?.script_use(&script).await?;
    Ok(sums.chain.funded_count + sums.mempool.funded_count)
}

async fn fund(explorer: &Explorer, address: &str, key: Option<&str>) -> Result<(), ApiError> {
    let amount = AmountSat::new(FUNDS_SAT).map_err(ApiError::internal)?;
    request_coins(explorer, address, amount, key)
        .await
        .map(drop)
}

async fn spend(
    console: &Console,
    wallet: &str,
    command: &Command,
    key: Option<&str>,
) -> Result<PaymentBody, ApiError> {
    let wallets = &console.wallets;
    match command.text("action") {
        "pay" => {
            pay(
                wallets,
                wallet,
                account(console, command, "to")?,
                amount(command)?,
                key,
            )
            .await
        }
        "bump" => {
            let txid = command.text("txid").parse().map_err(|_| invalid("txid"))?;
            let how = MendPayment::default();
            Ok(wallets
                .mend(wallet, (txid, FeeBumpKind::Bump), &how)
                .await?)
        }
        _ => stake(wallets, wallet, command, key).await,
    }
}

async fn stake(
    wallets: &WalletClient,
    wallet: &str,
    command: &Command,
    key: Option<&str>,
) -> Result<PaymentBody, ApiError> {
    let outputs = vec![command.text("output").to_owned()];
    Ok(match command.text("action") {
        "delegate" => {
            let stake = DelegateStake {
                amount_sat: amount(command)?,
                delegate: command.text("validator").to_owned(),
                fee_rate_sat_vb: None,
            };
            wallets.delegate(wallet, &stake, key).await?
        }
        "unbond" => {
            let stake = UnbondRequest {
                outputs,
                ..UnbondRequest::default()
            };
            wallets.unbond_stake(wallet, &stake, key).await?
        }
        "withdraw" => {
            let stake = WithdrawStake {
                outputs,
                ..WithdrawStake::default()
            };
            wallets.withdraw(wallet, &stake, key).await?
        }
        _ => return Err(invalid("action")),
    })
}

/// Security: payer and payee are wallets of the page, so a session reaches no other wallet, and no outside address.
fn account<'c>(console: &'c Console, command: &Command, field: &str) -> Result<&'c str, ApiError> {
    let mut wallets = console.wallet_names();
    wallets
        .find(|it| *it == command.text(field))
        .ok_or_else(|| invalid(field))
}

fn amount(command: &Command) -> Result<AmountSat, ApiError> {
    parse_amount(command.text("amount"), BareNumber::Bitcoin).map_err(|error| {
        let detail = format!("The amount is invalid: {error}.");
        ApiError::new(StatusCode::BAD_REQUEST, "bad-amount", detail)
    })
}
