//! What an authorized browser does with the demo wallets.

use synod_api::payment_text::{BareNumber, parse_amount};
use synod_api::wallet::{
    CreateWallet, DelegateStake, FeeBumpKind, MendPayment, PaymentRequest, Recipient,
    UnbondRequest, UnlockWallet, WithdrawStake,
};
use synod_api::{AmountSat, HashHex, WalletClient};
use synod_service::ApiError;

use super::actions::invalid;
use crate::actions::faucet::request_coins;
use crate::pages::common::form::Form;
use crate::state::Explorer;
use crate::state::console::Console;
use crate::state::wallet_names::{ACCOUNTS, shown_accounts};

/// What the faucet pays to a demo wallet at once: ten coins.
const FUNDS_SAT: u64 = 1_000_000_000;
/// What Alice pays in the experiments of the home page: half a coin.
const EXAMPLE_SAT: u64 = 50_000_000;

pub(super) async fn execute(
    explorer: &Explorer,
    console: &Console,
    form: &Form,
) -> Result<(), ApiError> {
    let wallets = &console.wallets;
    let passphrase = console.operator.wallet_passphrase.reveal();
    if form.text("action") == "create" {
        return create(explorer, wallets, passphrase).await;
    }
    let wallet = account(form, "wallet")?;
    if form.text("action") == "fund" {
        return fund(explorer, &wallets.wallet(wallet).await?.first_address).await;
    }
    unlocking(console, wallet, || spend(wallets, wallet, form)).await
}

/// Makes the payment of the home page, after creating or topping up the wallets.
pub(super) async fn alice_pays_bob(
    explorer: &Explorer,
    console: &Console,
) -> Result<HashHex, ApiError> {
    let wallets = &console.wallets;
    let [(alice, name), (bob, _), ..] = shown_accounts(explorer);
    if explorer.names.wallet(name).is_none() {
        create(
            explorer,
            wallets,
            console.operator.wallet_passphrase.reveal(),
        )
        .await?;
    }
    let balance = wallets.balance(alice).await?;
    if balance.spendable_sat.to_sat() + balance.untrusted_pending_sat.to_sat() < 2 * EXAMPLE_SAT {
        fund(explorer, &wallets.wallet(alice).await?.first_address).await?;
    }
    let amount = AmountSat::new(EXAMPLE_SAT).map_err(ApiError::internal)?;
    unlocking(console, alice, || pay(wallets, alice, bob, amount)).await
}

/// Runs an operation, and again after unlocking the wallet if the wallet service was restarted since its last use.
async fn unlocking<T, F>(
    console: &Console,
    wallet: &str,
    operation: impl Fn() -> F,
) -> Result<T, ApiError>
where
    F: Future<Output = Result<T, ApiError>>,
{
    match operation().await {
        Err(error) if error.problem().code == "wallet-locked" => {}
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
) -> Result<HashHex, ApiError> {
    let address = wallets.wallet(payee).await?.first_address;
    let mut payment = PaymentRequest::new(vec![Recipient {
        address,
        amount_sat,
    }]);
    payment.unconfirmed = true;
    Ok(wallets.send_payment(payer, &payment, None).await?.txid)
}

/// Creates, names and funds the wallets that do not exist yet.
async fn create(
    explorer: &Explorer,
    wallets: &WalletClient,
    passphrase: &str,
) -> Result<(), ApiError> {
    for (wallet, _) in ACCOUNTS {
        let new = CreateWallet {
            name: wallet.to_owned(),
            passphrase: Some(passphrase.to_owned()),
            ..CreateWallet::default()
        };
        let address = match wallets.create(&new).await {
            Err(error) if error.code() == Some("wallet-exists") => continue,
            created => created?.first_address,
        };
        fund(explorer, &address).await?;
        // The minimum delegation is ten coins too, and needs a fee on top.
        if explorer
            .follower
            .network()
            .is_some_and(|it| it.has_validators())
        {
            fund(explorer, &address).await?;
        }
    }
    crate::state::wallet_names::load(explorer, wallets)
        .await
        .map_err(ApiError::internal)
}

async fn fund(explorer: &Explorer, address: &str) -> Result<(), ApiError> {
    let amount = AmountSat::new(FUNDS_SAT).map_err(ApiError::internal)?;
    request_coins(explorer, address, amount, None)
        .await
        .map(drop)
}

async fn spend(wallets: &WalletClient, wallet: &str, form: &Form) -> Result<(), ApiError> {
    match form.text("action") {
        "pay" => {
            pay(wallets, wallet, account(form, "to")?, amount(form)?).await?;
        }
        "bump" => {
            let txid = form.text("txid").parse().map_err(|_| invalid("txid"))?;
            wallets
                .mend(wallet, (txid, FeeBumpKind::Bump), &MendPayment::default())
                .await?;
        }
        _ => return stake(wallets, wallet, form).await,
    }
    Ok(())
}

async fn stake(wallets: &WalletClient, wallet: &str, form: &Form) -> Result<(), ApiError> {
    let outputs = vec![form.text("output").to_owned()];
    match form.text("action") {
        "delegate" => {
            let stake = DelegateStake {
                amount_sat: amount(form)?,
                delegate: form.text("validator").to_owned(),
                fee_rate_sat_vb: None,
            };
            wallets.delegate(wallet, &stake, None).await?
        }
        "unbond" => {
            let stake = UnbondRequest {
                outputs,
                ..UnbondRequest::default()
            };
            wallets.unbond_stake(wallet, &stake, None).await?
        }
        "withdraw" => {
            let stake = WithdrawStake {
                outputs,
                ..WithdrawStake::default()
            };
            wallets.withdraw(wallet, &stake, None).await?
        }
        _ => return Err(invalid("action")),
    };
    Ok(())
}

fn account(form: &Form, field: &str) -> Result<&'static str, ApiError> {
    let mut wallets = ACCOUNTS.into_iter().map(|(wallet, _)| wallet);
    wallets
        .find(|it| *it == form.text(field))
        .ok_or_else(|| invalid(field))
}

fn amount(form: &Form) -> Result<AmountSat, ApiError> {
    let amount = parse_amount(form.text("amount"), BareNumber::Bitcoin);
    amount.map_err(|error| ApiError::bad_request(format!("The amount is invalid: {error}.")))
}
