//! Account discovery for `create --recover`.

use serde_json::json;
use synod_service::errln;
use synod_wallet_core::{amount::format_btc, keys::ScriptKind, mnemonic::SeedWords, text::counted};
use synod_wallet_hot::{
    hot::{HotError, HotWallet},
    recovery::{FAR, FoundAccount, Search, scan, search},
};
use synod_wallet_offline::{
    commands::create::CreateArgs, exit::Failure, home::MAX_NAME_CHARS, output::Output,
};

use super::{HotSession, failure};

/// Searches for used accounts and reports the search on standard error, unless the user selected an account.
///
/// # Errors
/// When the search fails: an account that was guessed would show a balance of 0 for good.
pub(crate) async fn look(
    hot: &HotSession,
    args: &CreateArgs,
    words: &SeedWords,
) -> Result<Option<Search>, Failure> {
    if !args.recover || args.kind.is_some() || args.account.is_some() || hot.offline {
        return Ok(None);
    }
    let search = search(&hot.explorer, words).await.map_err(search_failure)?;
    errln!("{}: {}", hot.local.name, reach_text(&search));
    for found in &search.found {
        errln!("found: {}", found_text(found));
    }
    Ok(Some(search))
}

fn search_failure(error: HotError) -> Failure {
    let cause = failure(error);
    let message = format!(
        "could not search for used accounts, so no wallet was created: {}",
        cause.message()
    );
    let skip = "if you know the account, --type and --account select it without a search";
    let hints = Vec::from_iter(cause.hint_text().into_iter().chain([skip]));
    Failure::new(cause.exit(), cause.code(), message).hint(hints.join("; "))
}

/// Returns the account to make a wallet of: the one that holds most.
pub(crate) fn chosen(search: Option<&Search>) -> Option<(ScriptKind, u32)> {
    let first = search?.found.first()?;
    Some((first.kind, first.account))
}

/// Scans the new wallet as far out as a search looks, and prints how to open the other accounts.
pub(crate) async fn finish(
    hot: &HotSession,
    (args, wallet): (&CreateArgs, &HotWallet),
    search: Option<&Search>,
    mut output: Output,
) -> Output {
    let name = wallet.name();
    let is_chosen = args.recover && (args.kind.is_some() || args.account.is_some());
    let is_used = search.is_some_and(|search| !search.found.is_empty());
    if (is_used || is_chosen)
        && !hot.offline
        && let Err(error) = scan(&hot.explorer, wallet).await
    {
        let gap = FAR.addresses;
        output = output.warn(format!(
            "{error}; `synod-wallet sync --full --gap-limit {gap} -w {name}` finds its coins"
        ));
    }
    // A later sync would take the first deposit for a history, and so the wallet for a copy.
    if search.is_some() && !is_used {
        let _ = wallet.refresh(&hot.explorer).await;
    }
    let Some(search) = search else {
        return output;
    };
    for other in search.found.iter().skip(1) {
        let (kind, account) = (other.kind, other.account);
        let suffix = format!("-{kind}-{account}");
        let stem: String = name.chars().take(MAX_NAME_CHARS - suffix.len()).collect();
        output = output.warn(format!(
            "{} is not in this wallet; recover it as a separate wallet with `synod-wallet create {stem}{suffix}{} --type {kind} --account {account}`",
            found_text(other),
            args.seed_options(),
        ));
    }
    output.with(
        "search",
        json!({"reach": search.reach, "found": search.found}),
    )
}

fn reach_text(search: &Search) -> String {
    let (reach, kinds) = (search.reach, ScriptKind::ALL.map(|kind| kind.to_string()));
    let last = reach.accounts.saturating_sub(1);
    let found = match search.found.len() {
        0 => "no payment: using account 0 of type wpkh; --type and --account select another",
        1 => "one used account",
        _ => "several used accounts; this wallet is the one with the largest balance",
    };
    format!(
        "searched accounts 0 to {last} of the types {} with a gap limit of {}, and found {found}",
        kinds.join(", "),
        reach.addresses
    )
}

fn found_text(found: &FoundAccount) -> String {
    let amount = format_btc(found.total_sat);
    let transactions = counted(found.transactions, "transaction");
    let stake = match found.stake_sat {
        0 => String::new(),
        sat => format!(", {} in stake", format_btc(sat)),
    };
    format!(
        "account {} of type {} with {amount}{stake} and {transactions}",
        found.account, found.kind
    )
}
