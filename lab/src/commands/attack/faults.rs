//! The output of the attacks on quorums: partition, equivocation and delayed leaders.

use serde_json::{Value, json};
use synod_chainspec::EngineKind;

use super::{ByzantineArgs, DelayArgs, PartitionArgs, btc, output, yes_or_no};
use crate::commands::{CommandError, Output, check_byzantine, engine};
use crate::{Equivocation, Partition, delay_leaders, equivocate, partition, published};

pub(super) fn run_partition(args: &PartitionArgs) -> Result<Output, CommandError> {
    let nodes = u32::from(args.nodes);
    let first = args.first.unwrap_or(nodes.div_ceil(2));
    if first == 0 || first >= nodes {
        let message = format!("--first must be 1 to {}: both sides need a node", nodes - 1);
        return Err(CommandError::Usage(message));
    }
    let engine = engine(&args.engine);
    let result = partition(engine, args.nodes, first, args.common.seed);
    let setting = format!(
        "For {} seconds {} nodes were partitioned from the other {}. Two payments a second were sent, on both sides.",
        result.apart_s, result.sides[0], result.sides[1],
    );
    let settled = if engine.is_sealed() {
        "final"
    } else {
        "with 6 confirmations"
    };
    let blocks = |side: usize| {
        let (added, reverted) = (result.added[side], result.reverted[side]);
        format!(
            "{added}  ({} {settled}, {reverted} reverted after healing)",
            result.settled[side]
        )
    };
    let rows = [
        ("blocks of the first side", blocks(0)),
        ("blocks of the second side", blocks(1)),
        ("settled payments reverted", result.undone.to_string()),
    ];
    let meaning = explain_partition(engine, &result);
    Ok(output(&result, &Value::Null, (&setting, &rows, &meaning)))
}

fn explain_partition(engine: &EngineKind, result: &Partition) -> String {
    let why = if engine.has_members {
        "Members decide only with a quorum: a side without a majority (under bft: without more than two thirds) waits, and \
         nothing is reverted."
    } else if engine.is_sealed() {
        "Both sides produce blocks, but finality needs more than two thirds of the stake: only blocks that are not final can be \
         reverted."
    } else {
        "Both sides keep mining, and the side with less work loses all its blocks. Payments in them lose their confirmations, and \
         could have been double-spent on the other side."
    };
    let after = if result.agrees {
        "In the end all nodes had one chain."
    } else {
        "The nodes have not converged yet."
    };
    format!("{why} {after}")
}

pub(super) fn run_equivocation(
    engine: &'static EngineKind,
    args: &ByzantineArgs,
) -> Result<Output, CommandError> {
    let byzantine = args.byzantine;
    check_byzantine(byzantine, args.nodes)?;
    let result = equivocate(engine, args.nodes, byzantine, args.common.seed);
    let nodes = result.nodes;
    let who = if engine.has_members {
        "members"
    } else {
        "validators"
    };
    let mut setting = format!(
        "{byzantine} of {nodes} {who} were Byzantine: each ran its key on two nodes, and signed conflicting messages for the two \
         halves of a partitioned network. Then the network was healed."
    );
    let tolerated = published::byzantine_tolerated(engine, nodes);
    let mut rows = vec![
        (
            "conflicting final blocks",
            yes_or_no(result.contradiction.is_some()),
        ),
        (
            "published tolerance",
            format!("{tolerated} of {nodes}  ({})", source(engine)),
        ),
        ("honest nodes with evidence", result.accusers.to_string()),
        ("keys caught signing twice", result.accused.to_string()),
    ];
    if !engine.has_members {
        let slashed = format!("{} of {}", btc(result.slashed_sat), btc(result.bonded_sat));
        rows.push(("stake slashed", slashed));
        setting += " Evidence from the nodes, and from comparing the chains of both halves, was submitted in slashing transactions.";
    }
    let meaning = format!("{}\n{}", outcome(&result), explain_quorums(engine, nodes));
    let published = json!({"tolerated": tolerated});
    Ok(output(&result, &published, (&setting, &rows, &meaning)))
}

fn source(engine: &EngineKind) -> &'static str {
    if !engine.tolerates_lies {
        "the protocol assumes that members only crash"
    } else if engine.has_members {
        "less than a third; Buchman, Kwon and Milosevic 2018"
    } else if engine.has_elections {
        "less than a third; LIP-0014"
    } else {
        "less than a third of the stake; Buterin and Griffith 2017"
    }
}

fn outcome(result: &Equivocation) -> String {
    match result.contradiction.zip(result.after_ms) {
        Some((height, after)) => format!(
            "The ledger is broken: after {:.1} s two nodes had finalized different blocks at height {height}. The same coins \
             can be spent on both sides.",
            after as f64 / 1_000.0
        ),
        None => format!(
            "Nothing contradictory became final; {} blocks were finalized during the partition.",
            result.finals
        ),
    }
}

/// Explains how many Byzantine nodes this attack needs, which at some sizes exceeds the protocol's
/// tolerance.
fn explain_quorums(engine: &EngineKind, nodes: u32) -> String {
    let quorum = 1 + if engine.tolerates_lies {
        nodes * 2 / 3
    } else {
        nodes / 2
    };
    format!(
        "Two quorums of {quorum} overlap in {} of {nodes}. This attack forks the chain when that many are Byzantine, and each half has \
         an honest node. Surviving it proves no tolerance beyond the published one.",
        2 * quorum - nodes
    )
}

pub(super) fn run_leader_delay(args: &DelayArgs) -> Output {
    let result = delay_leaders(
        engine(&args.engine),
        args.nodes,
        args.seconds,
        args.common.seed,
    );
    let setting = format!(
        "All {} members were honest, and no message was lost. For {} seconds an adversary held back the messages of each leader \
         until it had been replaced, while payments waited. Then it stopped.",
        args.nodes, args.seconds
    );
    let recovered = result.recovered_ms.map_or_else(
        || "no".to_owned(),
        |it| format!("yes  (after {:.1} s)", it as f64 / 1_000.0),
    );
    let rows = [
        ("last term or round", result.term.to_string()),
        ("blocks decided under attack", result.decided.to_string()),
        (
            "conflicting final blocks",
            yes_or_no(result.contradiction.is_some()),
        ),
        ("payments final afterwards", recovered),
    ];
    let meaning = "A slow leader cannot be told from a crashed one. With unbounded delays, no deterministic protocol that survives a \
                   crash is both safe and certain to decide (Fischer, Lynch and Paterson 1985). These protocols stay safe, and decide \
                   once messages are timely.";
    output(&result, &Value::Null, (&setting, &rows, meaning))
}
