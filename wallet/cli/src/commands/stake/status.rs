//! `stake status` and `stake validators`.

use synod_api::{AmountSat, wallet::WalletStake};
use synod_wallet_core::amount::format_btc;
use synod_wallet_hot::explorer::validators::Validator;
use synod_wallet_offline::output::{Output, table};

pub(super) fn output(stake: &WalletStake) -> Output {
    let btc = |amount: AmountSat| format_btc(amount.to_sat());
    let mut totals = vec![
        ("bonded", btc(stake.bonded_sat)),
        ("unbonding", btc(stake.unbonding_sat)),
    ];
    for (name, amount) in [("free", stake.free_sat), ("slashed", stake.slashed_sat)] {
        if amount.to_sat() > 0 {
            totals.push((name, btc(amount)));
        }
    }
    if stake.earned_sat.to_sat() > 0 || stake.stake.iter().any(|it| it.kind == "bond") {
        totals.push(("earned", btc(stake.earned_sat)));
    }
    if let Some(height) = stake.rewards_free_height {
        let amount = btc(stake.rewards_sat);
        totals.push((
            "rewards",
            format!("{amount} to withdraw, the first from block {height}"),
        ));
    }
    if let Some(amount) = stake.accrued_sat.filter(|it| it.to_sat() > 0) {
        let due = stake
            .accrued_due_height
            .map(|height| format!(", paid from block {height}"));
        totals.push(("accrued", btc(amount) + due.as_deref().unwrap_or_default()));
    }
    totals.push(("height", stake.height.to_string()));
    totals.extend(stake.owner.map(|owner| ("owner", owner.to_string())));
    let mut text = vec![table(
        totals.iter().map(|(name, value)| [name, value.as_str()]),
    )];
    for it in &stake.stake {
        let state = match (it.free_height, it.height) {
            _ if it.is_free => "free now".to_owned(),
            (Some(free), _) => format!("free from block {free}"),
            (None, Some(height)) => format!("since block {height}"),
            (None, None) => "unconfirmed".to_owned(),
        };
        text.push(format!(
            "{}  {}  {} {}  {state}",
            it.outpoint,
            btc(it.amount_sat),
            it.kind,
            it.delegate
        ));
    }
    for it in &stake.slashed {
        text.push(format!(
            "{}  {} slashed, {} lost  {}",
            it.outpoint,
            btc(it.amount_sat),
            btc(it.lost_sat),
            it.delegate
        ));
    }
    let notices = stake
        .notices
        .iter()
        .chain(&stake.notes)
        .map(|it| it.message.clone());
    Output::new(stake, text.join("\n")).warn_all(notices)
}

pub(super) fn validators(validators: &[Validator]) -> Output {
    let rows = validators.iter().map(|validator| {
        [
            validator.delegate.to_string(),
            validator
                .name
                .as_deref()
                .unwrap_or("-")
                .escape_default()
                .to_string(),
            validator.state.name().to_owned(),
            format_btc(validator.bond_sat.to_sat() + validator.delegated_sat.to_sat()),
            validator.terms().unwrap_or_default(),
        ]
    });
    let notes = validators.iter().filter_map(|it| {
        Some(format!(
            "validator {}: {}",
            it.delegate,
            it.finality_note()?
        ))
    });
    Output::new(serde_json::json!({ "validators": validators }), table(rows)).warn_all(notes)
}
