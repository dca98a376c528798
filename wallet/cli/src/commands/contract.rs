//! `contract fund|status|spend`, beside the offline contract commands.

mod spend;
mod status;

use clap::{Args, Subcommand};
use synod_service::errln;
use synod_wallet_core::{
    amount::parse_fee_rate,
    bitcoin::Transaction,
    contract::{AccountKey, Branch, Contract},
    wallet::{Funding, Recipient},
};
use synod_wallet_hot::{
    contract::{ContractParty, FundingCheck, Publication, funded_contracts},
    hot::{HotWallet, Order},
    request::ParsedPayment,
    store::Store,
};
use synod_wallet_offline::{
    commands::{
        contract::{self as offline, open_contract},
        psbt::AllowArgs,
    },
    exit::{Exit, Failure},
    output::Output,
};

use super::{
    HotSession,
    send::refuse_unsent,
    submit::{Submission, payment_output},
};
use crate::failure::failure;

/// The contract commands.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum ContractCommand {
    #[command(flatten)]
    Local(offline::ContractCommand),
    /// Send coins to a contract
    Fund(FundArgs),
    /// Show a contract's coins, and when each branch can be spent
    Status(StatusArgs),
    /// Spend a contract's coins, or create a PSBT for the other parties to sign
    Spend(spend::SpendArgs),
}

/// Options of `contract fund`.
#[derive(Debug, Clone, Args)]
pub(crate) struct FundArgs {
    /// The contract file
    file: String,
    /// Amount: 50000sat or 0.0005btc
    amount: String,
    /// Fee rate in sat/vB [default: the explorer's estimate for six blocks]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Show the payment without signing or sending it
    #[arg(long)]
    dry_run: bool,
    /// Idempotency key: a request that is repeated with the same id is paid once
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
    /// Allow a timed branch that is already open, or opens much sooner than it seems to
    #[arg(long)]
    allow_weak_timelock: bool,
    #[command(flatten)]
    allow: AllowArgs,
}

/// Options of `contract status`.
#[derive(Debug, Clone, Args)]
pub(crate) struct StatusArgs {
    /// The contract file, - for standard input
    file: String,
}

pub(crate) async fn run(hot: &HotSession, command: &ContractCommand) -> Result<Output, Failure> {
    let hot = &hot.with_neighbors();
    match command {
        // Correctness: the claim may be on another network, which could not reach a record in this one's directory.
        ContractCommand::Local(command @ offline::ContractCommand::Secret(_)) => {
            offline::run(&hot.own, command)
        }
        ContractCommand::Local(command) => offline::run(&hot.session, command),
        ContractCommand::Fund(args) => fund(hot, args).await,
        ContractCommand::Status(args) => status::run(hot, &args.file).await,
        ContractCommand::Spend(args) => spend::run(hot, args).await,
    }
}

async fn fund(hot: &HotSession, args: &FundArgs) -> Result<Output, Failure> {
    let contract = open_contract(&hot.session, &args.file)?.contract;
    let recipient = Recipient {
        address: contract.address(),
        amount: Some(hot.wallet_amount(&args.amount).await?),
        reference: None,
    };
    let wallet = hot.wallet().await?;
    if args.request_id.is_none() && !args.allow.allow_repeat {
        refuse_unsent(&wallet, vec![recipient.clone()]).await?;
    }
    hot.refresh(&wallet).await?;
    let given = args.fee_rate.as_deref().map(parse_fee_rate).transpose()?;
    let fee_rate = hot.fee_rate(&wallet, given).await?;
    let key = args.request_id.clone();
    let payment = ParsedPayment::new(key, vec![recipient], Funding::default(), None);
    if !args.allow_weak_timelock {
        let check = funding_check(hot, &wallet);
        let checked = check.check_payment(&payment, &contract).await;
        checked.map_err(failure)?;
    }
    let mut order = Order::of_payment(payment, fee_rate, args.allow.overrides());
    order.notes = terms(&contract, &wallet);
    let submission = Submission {
        hot,
        wallet: &wallet,
        order: &order,
        is_stdin_taken: args.file == "-",
    };
    for note in contract.branches().iter().filter_map(Branch::delay_note) {
        hot.warn(note);
    }
    if args.dry_run {
        return submission.preview().await;
    }
    if hot.session.yes {
        // The terms are shown in any case: the address does not reveal them.
        errln!("{}", order.notes.join("\n"));
    }
    payment_output(&submission.pay().await?.0)
}

/// Returns the check of the contracts that a payment funds.
pub(super) fn funding_check<'a>(hot: &'a HotSession, wallet: &'a HotWallet) -> FundingCheck<'a> {
    FundingCheck {
        wallet,
        explorer: hot.network(),
        home: &hot.session.home,
        unpublished: hot.unpublished(),
    }
}

/// Checks the contracts that signed transactions fund, in every wallet that has recorded one. `-w` need not name the payer.
pub(super) async fn check_broadcast(
    hot: &HotSession,
    transactions: &[Transaction],
) -> Result<(), Failure> {
    let mut sessions = hot.network_wallets();
    for (name, _) in hot.own.home.wallets().unwrap_or_default() {
        let mut session = hot.own.clone();
        session.wallet = Some(name.as_str().to_owned());
        sessions.push(session);
    }
    for session in sessions {
        let (home, name) = (&session.home, session.wallet.as_deref().unwrap_or_default());
        let is_funding = transactions
            .iter()
            .any(|it| !funded_contracts(home, name, it).is_empty());
        if !is_funding || !Store::path(home.dir(), name).exists() {
            continue;
        }
        let named = Box::new(HotSession {
            session,
            ..hot.clone()
        });
        // The wallet may have no part in these transactions, so its failure must not stop them.
        let Ok(wallet) = Box::pin(named.wallet()).await else {
            continue;
        };
        let check = FundingCheck {
            explorer: Some(&hot.explorer),
            ..funding_check(&named, &wallet)
        };
        for transaction in transactions {
            let checked = Box::pin(check.check_broadcast(transaction));
            checked.await.map_err(failure)?;
        }
    }
    Ok(())
}

/// Returns the guard of unpublished secrets.
pub(super) fn publication(hot: &HotSession) -> Publication<'_> {
    Publication {
        unpublished: hot.unpublished(),
        explorer: &hot.explorer,
        now: hot.clock().now(),
    }
}

/// Describes who can take the coins out of a contract, and the part of this wallet in it.
fn terms(contract: &Contract, wallet: &HotWallet) -> Vec<String> {
    let account = AccountKey::of(wallet.descriptors());
    let party = account.map(|account| ContractParty::new(contract, &account));
    let branches = contract.branches().iter().map(|branch| {
        let part = match &party {
            Some(party) if party.is_alone(branch) => "this wallet has its keys",
            Some(party) if party.has_part(branch) => "this wallet has some of its keys",
            _ => "this wallet has none of its keys",
        };
        format!(
            "contract branch {}: {} ({part})",
            branch.name(),
            branch.needs()
        )
    });
    branches.collect()
}

/// Refuses `--offline`, where a contract's coins are needed.
fn need_explorer(hot: &HotSession) -> Result<(), Failure> {
    if hot.offline {
        let message =
            "this command needs the explorer to look up the contract's coins; remove --offline";
        return Err(Failure::new(Exit::Usage, "contract-offline", message));
    }
    Ok(())
}
