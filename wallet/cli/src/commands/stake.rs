//! `stake bond|delegate|unbond|redelegate|withdraw|renew|status|validators|founder`.

mod founder;
mod status;
mod withdraw_all;

use clap::{Args, Subcommand};
use synod_service::errln;
use synod_service::help::percent_in;
use synod_wallet_core::{
    amount::{parse_amount, parse_fee_rate},
    bitcoin::OutPoint,
    stake::{Delegate, Registration},
};
use synod_wallet_hot::staking::{
    self, Renewal, Selection, StakeRequest, Staking, StakingError, parse_registration,
};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::Output,
};

use super::{
    HotSession, explorer_failure,
    submit::{Submission, SubmitArgs},
};
use crate::failure::failure;

/// The stake commands.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum StakeCommand {
    /// Bond coins to a sealing key and register it as a validator or candidate
    Bond(BondArgs),
    /// Delegate coins to a registered key (a vote, under dpos)
    Delegate(DelegateArgs),
    /// Start unbonding stake; it can be slashed until the unbonding period ends. Votes are withdrawn at once
    Unbond(UnbondArgs),
    /// Move delegations or votes to another delegate
    Redelegate(RedelegateArgs),
    /// Withdraw stake and rewards whose unbonding period has ended, or the given votes
    Withdraw(WithdrawArgs),
    /// Unjail a candidate, change a commission, name or anchor, or add a proof of ownership
    Renew(RenewArgs),
    /// Show bonds, delegations, unbonding stake with its release height, slashed stake and rewards
    Status,
    /// List the validators with their state, stake, commission and yield
    Validators,
    /// Print this wallet's founder file for `synod-node create-network`; needs no network
    Founder(KeyArgs),
}

/// The key that a bond registers.
#[derive(Debug, Clone, Args)]
pub(crate) struct KeyArgs {
    /// The sealing key, or its delegate hash
    #[arg(long, value_name = "HEX")]
    delegate: String,
    /// The anchor of the key's hash chain, as `synod-validator key new` prints it
    #[arg(long, value_name = "HEX")]
    anchor: String,
    /// The candidate's name, under dpos
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// The percentage of its delegators' rewards that the validator keeps, 0 to 100; requires stake rules version 2
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = percent_in(0..=100_u8))]
    commission: u8,
}

impl KeyArgs {
    fn registration(&self, proof: Option<&str>) -> Result<Registration, Failure> {
        parse_registration(
            &self.delegate,
            &self.anchor,
            self.name.as_deref(),
            self.commission,
            proof,
        )
        .map_err(failure)
    }
}

/// How a stake transaction is made.
#[derive(Debug, Clone, Args)]
pub(crate) struct TransactionArgs {
    /// Fee rate in sat/vB, including unconfirmed ancestors [default: the explorer's estimate for six blocks]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Proceed even if the key is unknown, slashed, or the last validator
    #[arg(long)]
    allow_any_validator: bool,
    #[command(flatten)]
    submit: SubmitArgs,
}

/// Options of `stake bond`.
#[derive(Debug, Clone, Args)]
pub(crate) struct BondArgs {
    /// Amount: 50000sat or 0.0005btc
    amount: String,
    #[command(flatten)]
    key: KeyArgs,
    /// The proof that the key accepts this wallet as its owner, from `synod-validator key prove`
    #[arg(long, value_name = "HEX")]
    proof: Option<String>,
    #[command(flatten)]
    transaction: TransactionArgs,
}

/// Options of `stake delegate`.
#[derive(Debug, Clone, Args)]
pub(crate) struct DelegateArgs {
    /// Amount: 50000sat or 0.0005btc
    amount: String,
    /// The sealing key, its delegate hash as `stake validators` lists it, or a founder's name
    #[arg(long, value_name = "KEY")]
    delegate: String,
    #[command(flatten)]
    transaction: TransactionArgs,
}

/// Options of `stake unbond`.
#[derive(Debug, Clone, Args)]
pub(crate) struct UnbondArgs {
    /// Stake outputs as TXID:VOUT, all for one delegate
    #[arg(required_unless_present = "delegate", value_parser = synod_wallet_hot::inputs::outpoint)]
    outputs: Vec<OutPoint>,
    /// Select all stake with this sealing key, delegate hash or founder's name
    #[arg(long, value_name = "KEY", conflicts_with = "outputs")]
    delegate: Option<String>,
    /// Unbond only this much: 50000sat or 0.0005btc [default: all]
    #[arg(long, value_name = "AMOUNT")]
    amount: Option<String>,
    #[command(flatten)]
    transaction: TransactionArgs,
}

/// Options of `stake redelegate`.
#[derive(Debug, Clone, Args)]
pub(crate) struct RedelegateArgs {
    /// Delegations or votes as TXID:VOUT
    #[arg(required_unless_present = "from", value_parser = synod_wallet_hot::inputs::outpoint)]
    outputs: Vec<OutPoint>,
    /// Select all delegations to this sealing key, delegate hash or founder's name
    #[arg(long, value_name = "KEY", conflicts_with = "outputs")]
    from: Option<String>,
    /// The new delegate's sealing key, its delegate hash, or a founder's name
    #[arg(long, value_name = "KEY")]
    delegate: String,
    #[command(flatten)]
    transaction: TransactionArgs,
}

/// Options of `stake withdraw`.
#[derive(Debug, Clone, Args)]
pub(crate) struct WithdrawArgs {
    /// Stake outputs as TXID:VOUT [default: up to 100 that have finished unbonding, or 500 in a PSBT]
    #[arg(value_parser = synod_wallet_hot::inputs::outpoint)]
    outputs: Vec<OutPoint>,
    /// Withdraw everything that has finished unbonding, in as many transactions as it takes; with -o, as a batch of PSBTs
    #[arg(long, conflicts_with_all = ["outputs", "dry_run"])]
    all: bool,
    #[command(flatten)]
    transaction: TransactionArgs,
}

/// Options of `stake renew`.
#[derive(Debug, Clone, Args)]
pub(crate) struct RenewArgs {
    /// The registration as TXID:VOUT [default: the wallet's only one]
    registration: Option<OutPoint>,
    /// New anchor [default: the registered one]
    #[arg(long, value_name = "HEX")]
    anchor: Option<String>,
    /// New name [default: the registered one]
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// New commission; under the stake amendment an increase applies after the unbonding period [default: the registered one]
    #[arg(long, value_name = "PERCENT", value_parser = percent_in(0..=100_u8))]
    commission: Option<u8>,
    /// The proof that the key accepts this wallet as its owner, from `synod-validator key prove`
    #[arg(long, value_name = "HEX")]
    proof: Option<String>,
    #[command(flatten)]
    transaction: TransactionArgs,
}

pub(crate) async fn run(hot: &HotSession, command: StakeCommand) -> Result<Output, Failure> {
    if let StakeCommand::Founder(key) = &command {
        return founder::run(hot, &key.registration(None)?);
    }
    if hot.offline {
        let message = "this command needs the explorer to look up the stake; remove --offline";
        return Err(Failure::new(Exit::Usage, "stake-offline", message));
    }
    if let StakeCommand::Validators = command {
        let validators = hot
            .explorer
            .validators()
            .await
            .map_err(|error| explorer_failure(&error))?;
        hot.find_ticker().await;
        let has_no_stake =
            validators.is_empty() && matches!(hot.explorer.stake_terms().await, Ok(None));
        let warning = has_no_stake.then(|| StakingError::NoStake.to_string());
        return Ok(status::validators(&validators).warn_all(warning));
    }
    // Stake has one owner: a wallet with several signers is refused before any request or prompt.
    hot.session.public_wallet()?.descriptors.stake_owner()?;
    let wallet = hot.fresh_wallet().await?;
    let mut staking = Staking::new(&wallet, &hot.explorer)
        .await
        .map_err(failure)?;
    let withdraws_all = matches!(&command, StakeCommand::Withdraw(args) if args.all);
    let Some((request, args)) = Box::pin(request(hot, command)).await? else {
        return Ok(status::output(&staking.status().await.map_err(failure)?));
    };
    let fee_rate = match &args.fee_rate {
        Some(text) => parse_fee_rate(text)?,
        None => {
            let estimate = hot.explorer.fee_rate().await;
            estimate.map_err(|e| explorer_failure(&e))?
        }
    };
    let overrides = args.submit.allow.overrides();
    let withdraws_free = matches!(&request, StakeRequest::Withdraw(outputs) if outputs.is_empty());
    if withdraws_free && args.submit.wants_psbt() && !args.submit.dry_run {
        let draft = withdraw_all::draft(hot, &staking, fee_rate, &args.submit, withdraws_all);
        return Box::pin(draft).await;
    }
    if withdraws_all {
        return Box::pin(withdraw_all::run(
            hot, &wallet, &staking, fee_rate, overrides,
        ))
        .await;
    }
    staking.is_forced = args.allow_any_validator;
    let (order, risk) = staking
        .order(&request, fee_rate, overrides)
        .await
        .map_err(failure)?;
    if let Some(risk) = risk.filter(|_| args.submit.dry_run || !hot.session.yes) {
        errln!("{risk}");
    }
    let submission = Submission {
        hot,
        wallet: &wallet,
        order: &order,
        is_stdin_taken: false,
    };
    submission.run(&args.submit).await
}

/// Parses a command that makes a transaction; `None` for the others.
async fn request(
    hot: &HotSession,
    command: StakeCommand,
) -> Result<Option<(StakeRequest, TransactionArgs)>, Failure> {
    Ok(Some(match command {
        StakeCommand::Bond(args) => (
            StakeRequest::Bond(
                args.key.registration(args.proof.as_deref())?,
                parse_amount(&args.amount)?,
            ),
            args.transaction,
        ),
        StakeCommand::Delegate(args) => {
            let to = find_delegate(hot, &args.delegate).await?;
            let amount = parse_amount(&args.amount)?;
            (StakeRequest::Delegate(to, amount), args.transaction)
        }
        StakeCommand::Unbond(args) => {
            let amount = args.amount.as_deref().map(parse_amount).transpose()?;
            let stake = selection(hot, args.outputs, args.delegate.as_deref()).await?;
            (StakeRequest::Unbond(stake, amount), args.transaction)
        }
        StakeCommand::Redelegate(args) => {
            let to = find_delegate(hot, &args.delegate).await?;
            let stake = selection(hot, args.outputs, args.from.as_deref()).await?;
            (StakeRequest::Redelegate(stake, to), args.transaction)
        }
        StakeCommand::Withdraw(args) => (StakeRequest::Withdraw(args.outputs), args.transaction),
        StakeCommand::Renew(args) => {
            let request = StakeRequest::Renew(Renewal {
                registration: args.registration,
                anchor: args.anchor,
                name: args.name,
                commission: args.commission,
                proof: args.proof,
            });
            (request, args.transaction)
        }
        StakeCommand::Status | StakeCommand::Validators | StakeCommand::Founder(_) => {
            return Ok(None);
        }
    }))
}

async fn find_delegate(hot: &HotSession, text: &str) -> Result<Delegate, Failure> {
    let found = staking::find_delegate(&hot.explorer, text).await;
    found.map_err(|error| match error {
        StakingError::Wallet(_) => failure(error),
        _ => failure(error)
            .hint("use a hash from the first column of `synod-wallet stake validators`"),
    })
}

async fn selection(
    hot: &HotSession,
    outputs: Vec<OutPoint>,
    delegate: Option<&str>,
) -> Result<Selection, Failure> {
    Ok(match delegate {
        Some(text) => Selection::Delegate(find_delegate(hot, text).await?),
        None => Selection::Outputs(outputs),
    })
}
