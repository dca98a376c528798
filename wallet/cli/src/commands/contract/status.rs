//! `contract status`: the coins, the state of each branch, and past spends.

use std::fmt::Write as _;

use serde_json::json;
use synod_wallet_core::{
    amount::format_btc,
    contract::{Branch, ContractCoin, ContractFile},
    text::counted,
};
use synod_wallet_hot::{
    contract::{ContractParty, FullContractStatus, status_body},
    explorer::ContractState,
};
use synod_wallet_offline::{
    commands::contract::{account, open_contract},
    exit::Failure,
    output::Output,
};

use super::{super::explorer_failure, HotSession, need_explorer};
use crate::failure::{failure, operations::recovery_hint};

pub(super) async fn run(hot: &HotSession, file: &str) -> Result<Output, Failure> {
    need_explorer(hot)?;
    let file = open_contract(&hot.session, file)?;
    let final_height = hot.explorer.final_height().await;
    let state = hot.explorer.contract(&file.contract).await;
    let state = state.map_err(|error| explorer_failure(&error))?;
    hot.unpublished().forget(state.revealed());
    hot.find_ticker().await;
    // The contract file is enough; a wallet is only needed to mark its own keys.
    let account = account(&hot.session).ok();
    let party = account.map(|account| ContractParty::new(&file.contract, &account));
    let own = party.as_ref().map_or(&[][..], ContractParty::own_keys);
    let other = party.as_ref().and_then(|it| it.other_account.as_ref());
    let other = other
        .filter(|_| own.is_empty())
        .map(|it| format!("{it}; {}", recovery_hint(it)));
    let network = (final_height, hot.explorer.fee_rate().await.ok());
    let body = status_body(&file, &state, network, hot.clock().now()).map_err(failure)?;
    let mut data = json!(body);
    data["own_keys"] = json!(own);
    let output = Output::new(data, text(&file, &state, &body, own));
    Ok(output.warn_all(body.warnings).warn_all(other))
}

/// Says how much a branch can spend now, and what the other coins wait for.
fn availability(branch: &Branch, state: &ContractState, body: &FullContractStatus) -> String {
    let mut waits = state
        .coins
        .iter()
        .map(|coin| branch.waits(coin, state.clock));
    let next = waits.find(|it| !it.is_empty());
    let next =
        next.map(|waits| Vec::from_iter(waits.iter().map(ToString::to_string)).join(" and "));
    let open = body.spendable.iter().find(|it| it.branch == branch.name());
    match (open, next) {
        (Some(_), None) => "open now".to_owned(),
        (Some(open), Some(next)) => format!(
            "open now for {}; closed for {}, where {next}",
            format_btc(open.amount_sat),
            format_btc(total(&state.coins) - open.amount_sat)
        ),
        (None, _) if state.free_coins(branch).next().is_some() => {
            "closed, its coins do not cover the fee at the current rate".to_owned()
        }
        (None, Some(next)) => format!("closed, {next}"),
        (None, None) => "no coins".to_owned(),
    }
}

fn total(coins: &[ContractCoin]) -> u64 {
    coins.iter().map(|coin| coin.amount().to_sat()).sum()
}

fn text(
    file: &ContractFile,
    state: &ContractState,
    body: &FullContractStatus,
    own: &[&String],
) -> String {
    let kind = file
        .template
        .map_or("contract".to_owned(), |it| it.to_string());
    let mut text = format!("{kind} at {}\n", file.contract.address());
    let (count, amount) = (state.coins.len(), format_btc(total(&state.coins)));
    let coins = if count == 1 { "coin" } else { "coins" };
    // Writing into a string cannot fail.
    let _ = writeln!(
        text,
        "holds {amount} in {count} {coins}; the chain is at block {}",
        state.clock.height
    );
    let newest = state
        .coins
        .iter()
        .filter_map(|it| it.height)
        .max()
        .unwrap_or(0);
    let depth = state.clock.height.saturating_sub(newest) as usize + 1;
    let parts = [
        (
            body.unconfirmed_sat,
            "unconfirmed: the sender can still take it back".to_owned(),
        ),
        (
            body.confirmed_sat,
            format!("confirmed, not final ({})", counted(depth, "confirmation")),
        ),
        (body.final_sat, "final".to_owned()),
    ];
    for (sat, certainty) in parts.iter().filter(|it| it.0 > 0) {
        let _ = writeln!(text, "  {} {certainty}", format_btc(*sat));
    }
    for branch in file.contract.branches() {
        let when = availability(branch, state, body);
        let _ = writeln!(text, "{}: {when}\n  {}", branch.name(), branch.needs());
    }
    for spend in &state.spent {
        let certainty = match spend.height {
            Some(_) => "",
            None => "\n  unconfirmed: a higher fee can still replace it",
        };
        let _ = writeln!(
            text,
            "{} spent by {}{certainty}",
            format_btc(spend.amount_sat),
            spend.txid
        );
        for secret in &spend.secrets {
            let _ = writeln!(text, "  which reveals the secret {}", *secret.to_hex());
        }
    }
    if !own.is_empty() {
        let names: Vec<&str> = own.iter().map(|name| name.as_str()).collect();
        let _ = writeln!(text, "this wallet signs as {}", names.join(", "));
    }
    text
}
