//! The output of the attacks on who may propose: old keys, many keys and hoarded coin age.

use serde_json::Value;
use synod_chainspec::EngineKind;

use super::{CoinAgeArgs, LongRangeArgs, SybilArgs, btc, output, percent, ratio};
use crate::commands::{Output, engine};
use crate::{CoinAge, Rules, hoard_coin_age, long_range, sybil};

pub(super) fn run_long_range(args: &LongRangeArgs) -> Output {
    let result = long_range(engine(&args.engine), 7, args.common.seed);
    let setting = format!(
        "The first 7 validators unbonded and withdrew {}, and others took over. The honest chain had {} blocks, {} of them final, when \
         an attacker used the old keys to forge a chain of {} blocks in which they never left, and sent it to four nodes.",
        btc(result.withdrawn_sat),
        result.blocks,
        result.finals,
        result.forged,
    );
    let response = |is_fooled| {
        if is_fooled {
            "accepted it"
        } else {
            "refused it"
        }
        .to_owned()
    };
    let rows = [
        ("stake left to slash", btc(result.slashable_sat)),
        ("synced node", response(result.fooled_old_node)),
        ("new node", response(!result.new_node_needs_trust)),
        (
            "new node, --trust-checkpoint tip",
            response(result.fooled_new_node),
        ),
        (
            "new node with an honest checkpoint",
            response(!result.checkpoint_protects),
        ),
    ];
    let meaning = "A node never reverts a final block. One that has none, or was offline for longer than stake stays slashable, cannot \
                   tell the chains apart, so it follows neither until its operator names a trusted checkpoint (docs/operating.md).";
    output(&result, &Value::Null, (&setting, &rows, meaning))
}

pub(super) fn run_sybil(args: &SybilArgs) -> Output {
    let engine = engine(&args.engine);
    let result = sybil(engine, args.keys, args.blocks, args.common.seed);
    let (resource, meaning) = explain_sybil(engine);
    let setting = format!(
        "An attacker with a quarter of the {resource} proposed blocks with one key, and in another run with {} keys.",
        result.keys
    );
    let share = |own| ratio(own, result.blocks);
    let mut rows = vec![
        ("blocks with one key", share(result.own_with_one_key)),
        ("blocks with many keys", share(result.own_with_many_keys)),
    ];
    let without_age = result.own_without_coin_age.map(share);
    rows.extend(without_age.map(|it| ("the same without coin age", it)));
    output(&result, &Value::Null, (&setting, &rows, &meaning))
}

/// Explains what entitles a node to propose, and whether more keys help.
fn explain_sybil(engine: &EngineKind) -> (&'static str, String) {
    let (resource, meaning) = if engine.has_members {
        (
            "seats",
            "Only the keys in the member list propose and vote, and a new one needs the approval of a quorum.",
        )
    } else if engine.has_elections {
        (
            "stake",
            "The 7 seats go to the most votes, not to the most keys. Divided in two, a quarter of the stake wins two seats against \
             7 equal candidates; divided further, it wins none.",
        )
    } else if engine.is_sealed() {
        let bound = percent(CoinAge::expected_share(0.25));
        let meaning = format!(
            "Proposers are drawn by amount times age, and keys add no amount. But a small bond proposes seldom and so grows older: \
             many keys gain slots, up to {bound}. Finality votes count the amount alone, and max_age_epochs = min_age_epochs removes \
             the gain."
        );
        return ("stake", meaning);
    } else {
        (
            "hash power",
            "Every hash has the same chance, whichever key it pays: keys are free, and gain nothing.",
        )
    };
    (resource, meaning.to_owned())
}

pub(super) fn run_coin_age(args: &CoinAgeArgs) -> Output {
    let result = hoard_coin_age(
        engine("pos"),
        args.rules,
        args.stake,
        args.bursts,
        args.common.seed,
    );
    let setting = format!(
        "A validator with {} of the stake stayed offline for {} epochs, to let its bond grow older than the others, and then \
         proposed for {} epochs. It did so {} times.",
        percent(args.stake),
        result.offline_epochs,
        result.burst_epochs,
        args.bursts,
    );
    let expected = percent(CoinAge::expected_share(args.stake));
    let rows = [
        (
            "share during the bursts",
            ratio(result.own, result.burst_blocks),
        ),
        (
            "upper bound",
            format!("{expected}  (2s / (1 + s) for the share s of the stake)"),
        ),
        ("share of the whole chain", ratio(result.own, result.blocks)),
    ];
    let meaning = if args.rules == Rules::Current {
        "Staying offline gains no weight, because a missed slot uses up the age as a block does. Only a bond that is seldom drawn \
         grows older, online or not."
    } else {
        "Hoarding buys a burst of slots, and costs more blocks than it wins. Age is capped, a block uses it up, and finality \
         votes ignore it."
    };
    output(&result, &Value::Null, (&setting, &rows, meaning))
}
