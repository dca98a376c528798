//! `contract spend`: sends all coins that a branch can spend to one address, or splits them.

use clap::Args;
use serde_json::json;
use synod_service::errln;
use synod_wallet_core::{
    amount::parse_fee_rate,
    bitcoin::Psbt,
    contract::{Branch, Secret, shown_secrets},
    psbt::{self, Review, encode_base64},
};
use synod_wallet_hot::{
    contract::{
        self, ContractParty, ContractSpender, Destination, SpendError, UnsignedSpend, read_address,
    },
    request::{Purpose, Request},
};
use synod_wallet_offline::{
    commands::{
        contract::{account, open_contract, read_secret},
        psbt::{self as offline, psbt_output, render},
    },
    exit::{Exit, Failure},
    hints::quote_file,
    home::WalletKind,
    output::Output,
};

use super::{
    super::{
        HotSession, explorer_failure, recipients,
        submit::{SubmitArgs, check},
    },
    funding_check, need_explorer, publication,
};
use crate::{
    failure::{failure, operations::recovery_hint},
    interrupt,
};

/// Options of `contract spend`.
#[derive(Debug, Clone, Args)]
pub(crate) struct SpendArgs {
    /// The contract file
    file: String,
    /// Address that gets the coins, less the fee and any --pay
    #[arg(long, value_name = "ADDRESS")]
    to: String,
    /// Pay this amount (50000sat or 0.0005btc) to another address; can be repeated
    #[arg(long, value_name = "ADDRESS:AMOUNT")]
    pay: Vec<String>,
    /// Name of the branch [default: the one that this wallet can spend]
    #[arg(long, value_name = "NAME")]
    branch: Option<String>,
    /// A file with the secret that the branch needs: 32 bytes, or 64 hex digits
    #[arg(long = "preimage-file", value_name = "FILE")]
    secrets: Vec<String>,
    /// Fee rate in sat/vB [default: the explorer's estimate for six blocks]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Allow publishing a secret that was made here although the other party can still take the coins back
    #[arg(long)]
    allow_unsafe_claim: bool,
    /// Allow paying another contract whose timed branch is already open, or opens much sooner than it seems to
    #[arg(long)]
    allow_weak_timelock: bool,
    #[command(flatten)]
    submit: SubmitArgs,
}

impl SpendArgs {
    fn is_stdin_taken(&self) -> bool {
        self.file == "-" || self.secrets.iter().any(|file| file == "-")
    }
}

pub(super) async fn run(hot: &HotSession, args: &SpendArgs) -> Result<Output, Failure> {
    need_explorer(hot)?;
    let contract = open_contract(&hot.session, &args.file)?.contract;
    let destination = destination(hot, args).await?;
    let secrets = args.secrets.iter().map(|file| read_secret(file));
    let secrets: Vec<Secret> = secrets.collect::<Result<_, _>>()?;
    let is_replacing = args.submit.allow.allow_replacement;
    let state = hot
        .explorer
        .contract_before(&contract, |_| is_replacing)
        .await;
    let state = state.map_err(|error| explorer_failure(&error))?;
    let party = ContractParty::new(&contract, &account(&hot.session)?);
    let spender = ContractSpender {
        party: &party,
        state: &state,
        secrets: &secrets,
        unpublished: &hot.unpublished(),
    };
    let branch = spender.choose(args.branch.as_deref());
    let branch = branch.map_err(|error| with_hint(error, &args.file))?;
    if let Some(other) = party
        .other_account
        .as_ref()
        .filter(|_| !party.has_part(branch))
    {
        hot.warn(format!("{other}; {}", recovery_hint(other)));
    }
    let given = args.fee_rate.as_deref().map(parse_fee_rate).transpose()?;
    let wallet = hot.wallet().await?;
    hot.unpublished().forget_learnt_by(wallet.name(), &secrets);
    if !args.allow_weak_timelock {
        let check = funding_check(hot, &wallet);
        let checked = Box::pin(check.check_spend(&contract, &destination));
        checked.await.map_err(failure)?;
    }
    let fee_rate = hot.fee_rate(&wallet, given).await?;
    let draft = spender
        .draft(branch, (&destination, fee_rate), (&wallet, &hot.explorer))
        .await
        .map_err(failure)?;
    if !args.allow_unsafe_claim {
        let (guard, claim) = (publication(hot), &draft.psbt);
        guard.check_claim(&party, claim).await.map_err(failure)?;
    }
    for note in &draft.notes {
        hot.warn(note.clone());
    }
    let locked = state.coins.len() - state.free_coins(branch).count();
    let left = remainder(draft.rest, locked, args);
    let (coins_left, is_partial) = (json!(draft.rest), !draft.is_rest_dust);
    let output = finish(hot, args, &party, branch, draft).await?;
    let output = output.with("coins_left", coins_left);
    // A refusal could lose a race for the coins, so the spend is sent first.
    if let (Some(txid), Some(left)) = (output.sent_txid(), &left)
        && is_partial
    {
        let message = format!("{txid} was sent, but {left}");
        return Err(Failure::new(Exit::Timeout, "contract-partial", message)
            .with_output(output.data().clone(), txid));
    }
    Ok(output.warn_all(left))
}

async fn destination(hot: &HotSession, args: &SpendArgs) -> Result<Destination, Failure> {
    let to = read_address(&args.to).map_err(|error| match error {
        SpendError::RecipientAmount => {
            failure(error).hint("--pay ADDRESS:AMOUNT pays a given amount")
        }
        _ => failure(error),
    })?;
    if !args.pay.is_empty() {
        // An amount may be written in the network's coin.
        hot.find_ticker().await;
    }
    let mut shares = Vec::new();
    for text in &args.pay {
        let payee = recipients::parse(hot, text).await?;
        let (Some(amount), None) = (payee.amount, &payee.reference) else {
            let message =
                "--pay takes ADDRESS:AMOUNT, or a payment URI with an amount and no reference";
            return Err(Failure::new(Exit::Usage, "recipient-malformed", message));
        };
        shares.push((payee.address, amount));
    }
    Ok(Destination { to, shares })
}

/// Says how to spend the `rest` of the coins, of which some are still `locked` for the branch.
fn remainder(rest: usize, locked: usize, args: &SpendArgs) -> Option<String> {
    let without = if args.pay.is_empty() {
        ""
    } else {
        " without --pay"
    };
    let (remain, them) = match rest {
        1 => ("coin remains", "it"),
        _ => ("coins remain", "them"),
    };
    let when = if rest == locked {
        format!(" once the branch is open for {them}")
    } else {
        String::new()
    };
    (rest > 0).then(|| {
        format!(
            "{rest} {remain} in the contract; run this command again{without} to spend {them}{when}"
        )
    })
}

/// Adds the commands that help when no branch can be spent.
fn with_hint(error: SpendError, file: &str) -> Failure {
    let file = quote_file(file);
    let status = format!("`synod-wallet contract status {file}`");
    match error {
        SpendError::Empty(None) => failure(error).hint(format!(
            "`synod-wallet contract fund {file} AMOUNT` funds it; {status} shows what was spent"
        )),
        SpendError::Closed(_) => failure(error).hint(format!(
            "{status} shows all branches; --preimage-file FILE supplies a secret"
        )),
        _ => failure(error),
    }
}

/// Shows the transaction, gives it to others to sign, or signs and sends it.
async fn finish(
    hot: &HotSession,
    args: &SpendArgs,
    party: &ContractParty<'_>,
    branch: &Branch,
    draft: UnsignedSpend,
) -> Result<Output, Failure> {
    if args.submit.dry_run {
        let review = review(hot, &draft)?;
        return Ok(Output::new(&review, render(&hot.session, &review)));
    }
    let is_wanted = args.submit.wants_psbt();
    if !is_wanted && party.is_alone(branch) {
        return send(hot, args, party, &draft).await;
    }
    let (psbt, warnings) = sign(hot, args, draft, party.has_part(branch))?;
    // A cold signer is no other party, so the broadcast of its PSBT is checked again.
    if !party.is_alone(branch) || args.allow_unsafe_claim {
        hot.unpublished().forget(&shown_secrets(&psbt));
    }
    if !is_wanted {
        let others = party.missing(branch, has_keys(hot)? || !party.has_part(branch));
        let others: Vec<String> = others.iter().map(|names| names.join(" and ")).collect();
        return Err(unfinished(&psbt, &others.join(" or ")));
    }
    let is_complete = psbt::finalize(psbt.clone()).is_ok();
    let output = psbt_output(
        &psbt,
        &args.submit.output,
        json!({"is_complete": is_complete}),
    )?;
    Ok(output.warn_all(warnings))
}

fn has_keys(hot: &HotSession) -> Result<bool, Failure> {
    Ok(hot.session.public_wallet()?.wallet_kind == WalletKind::Keys)
}

fn review(hot: &HotSession, draft: &UnsignedSpend) -> Result<Review, Failure> {
    Ok(draft.review(&hot.session.public_wallet()?.descriptors))
}

async fn send(
    hot: &HotSession,
    args: &SpendArgs,
    party: &ContractParty<'_>,
    draft: &UnsignedSpend,
) -> Result<Output, Failure> {
    let review = review(hot, draft)?;
    check(
        hot,
        &review,
        args.submit.allow.overrides(),
        args.is_stdin_taken(),
        "Pay this?",
    )?;
    let fee_sat = review.fee_sat;
    let keys = match hot.session.account_keys() {
        Err(failure) if !has_keys(hot)? => {
            return Err(failure.hint("-o FILE writes a PSBT for the wallet that has the keys"));
        }
        keys => keys?,
    };
    let permitted = review.permit(args.submit.allow.overrides())?;
    let transaction = contract::sign(permitted, &keys).map_err(failure)?;
    let (wallet, has_secrets) = (hot.wallet().await?, !args.secrets.is_empty());
    if !args.allow_unsafe_claim {
        // A prompt may have been open for long.
        let guard = publication(hot);
        guard
            .check_claim(party, &draft.psbt)
            .await
            .map_err(failure)?;
    }
    hot.unpublished().forget(&shown_secrets(&draft.psbt));
    contract::send(
        (&wallet, &hot.explorer),
        Request::new(None, Purpose::Contract(String::new())),
        &transaction,
        has_secrets,
        interrupt::defer(),
    )
    .await
    .map_err(failure)?;
    let txid = transaction.compute_txid();
    let data = json!({
        "txid": txid, "fee_sat": fee_sat, "size_vb": transaction.vsize(),
        "amount_sat": transaction.output[0].value.to_sat(),
    });
    Ok(Output::new(data, txid.to_string()).of_payment())
}

/// Signs for a branch that others sign too, where this wallet has its part in it and its keys here; returns the
/// warnings as well.
fn sign(
    hot: &HotSession,
    args: &SpendArgs,
    draft: UnsignedSpend,
    has_part: bool,
) -> Result<(Psbt, Vec<String>), Failure> {
    if has_part && has_keys(hot)? {
        let approval = offline::Approval {
            allow: args.submit.allow,
            is_stdin_taken: args.is_stdin_taken(),
            chain_state: draft.chain_state,
        };
        let (signed, warnings) = offline::sign(&hot.session, draft.psbt, approval)?;
        return Ok((signed.psbt, warnings));
    }
    errln!("{}", render(&hot.session, &review(hot, &draft)?));
    Ok((draft.psbt, Vec::new()))
}

/// The result when others have to sign: the PSBT, and the corresponding exit code.
fn unfinished(psbt: &Psbt, others: &str) -> Failure {
    let base64 = encode_base64(psbt);
    let data = json!({"psbt": base64, "is_complete": false});
    let message = format!("not sent: {others} must sign too");
    Failure::new(Exit::Incomplete, "contract-incomplete", message)
        .hint("save the PSBT from standard output as spend.psbt, have each other signer run `synod-wallet psbt sign spend.psbt -o spend.psbt --force`, then run `synod-wallet tx broadcast spend.psbt`")
        .with_output(data, base64)
}
