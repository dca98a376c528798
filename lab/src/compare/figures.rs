//! The rows of the comparison, shared by the terminal table and the HTML page.

use serde::Serialize;
use synod_chainspec::EngineKind;

use super::energy::{CORE_HASHES_PER_S, CORE_WATTS, SIGNATURE_US};
use super::load::PAYMENTS_PER_S;
use super::{Column, Comparison, GROWTH_SIZES, PAYMENTS, Value};
use crate::report::CONFIRMATIONS;
use crate::tolerance::{HashPower, Threshold, confirmations_needed};

/// A value, and the lines below it; empty where a row does not apply to an engine.
type Cell = Vec<String>;

/// Rows whose cells were all obtained in the same way.
#[derive(Serialize)]
pub(super) struct Section {
    /// `descriptive`, `measured` or `derived`.
    pub(super) basis: &'static str,
    pub(super) rows: Vec<Row>,
}

/// One row, with a cell for each engine.
#[derive(Serialize)]
pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) cells: Vec<Cell>,
}

/// The name of a row, and how its cells are written.
type RowFormat = (&'static str, fn(&Column) -> Cell);

const DESCRIPTIVE: &[RowFormat] = &[
    ("who may join", |it| one(who_joins(kind(it)))),
    ("trust assumption", |it| one(trusted(kind(it)))),
    ("block time", block_time),
];

const MEASURED: &[RowFormat] = &[
    ("keeps producing blocks with", |it| {
        crashed(it.survives.producing)
    }),
    ("keeps finalizing with", |it| crashed(it.survives.silent)),
    ("Byzantine nodes tolerated", |it| {
        match it.survives.hash_power {
            Some(_) => one("see hash power"),
            None => one(it.survives.lying.to_string()),
        }
    }),
    ("safety holds with", |it| threshold(it.survives.safety)),
    ("liveness holds with", |it| threshold(it.survives.liveness)),
    ("payment in a block, p50", |it| {
        spread(&it.in_block_ms[0], milliseconds)
    }),
    ("payment in a block, p99", |it| {
        spread(&it.in_block_ms[1], milliseconds)
    }),
    ("payment final, p50", |it| {
        spread(&it.final_ms[0], milliseconds)
    }),
    ("payment final, p99", |it| {
        spread(&it.final_ms[1], milliseconds)
    }),
    ("blocks reverted", |it| {
        spread(&it.reverted_percent, |it| format!("{it:.1} %"))
    }),
    ("idle messages per second", |it| {
        one(short(it.idle_messages_per_s))
    }),
    ("messages per block", |it| spread(&it.messages, short)),
    ("bytes per block", |it| spread(&it.bytes, short)),
    ("signatures per payment", |it| spread(&it.signatures, short)),
];

const DERIVED: &[RowFormat] = &[
    ("hash power tolerated", |it| {
        it.survives.hash_power.map_or_else(Cell::new, hash_power)
    }),
    ("confirmations needed", |it| {
        it.survives.hash_power.map_or_else(Cell::new, confirmations)
    }),
    ("growth of messages", |it| {
        power(it.growth.messages_exponent)
    }),
    ("growth of bytes", |it| power(it.growth.bytes_exponent)),
    ("payments per second, limit", |it| {
        one(short(it.payments_per_s))
    }),
    ("hashes per payment", |it| one(short(it.hashes))),
    ("energy per payment", |it| spread(&it.joules, joules)),
];

/// Returns all rows that apply to one of the engines.
pub(super) fn sections(columns: &[Column]) -> [Section; 3] {
    let row = |(name, cell): &RowFormat| Row {
        name,
        cells: columns.iter().map(cell).collect(),
    };
    let applies = |row: &Row| row.cells.iter().any(|it| !it.is_empty());
    let all = [
        ("descriptive", DESCRIPTIVE),
        ("measured", MEASURED),
        ("derived", DERIVED),
    ];
    all.map(|(basis, formats)| Section {
        basis,
        rows: formats.iter().map(row).filter(applies).collect(),
    })
}

/// Returns the parameters as a paragraph.
pub(super) fn parameters(what: &Comparison) -> String {
    let shares: Vec<String> = what.shares.iter().map(u64::to_string).collect();
    let shares = if shares.is_empty() {
        "equal shares".to_owned()
    } else {
        format!("shares of {} under pow and pos", shares.join(":"))
    };
    let block_times = what
        .block_time
        .map_or("Block times and epochs", |_| "Epochs");
    format!(
        "{} nodes {}, with {shares}. Runs: {}, each of {PAYMENTS} payments at {PAYMENTS_PER_S} a second. Block size: \
         {} payments. {block_times} ({} slots under pos) are those of `synod up`.",
        what.nodes,
        what.profile.describe(),
        what.seeds,
        what.block_size(),
        Comparison::EPOCH_SLOTS,
    )
}

/// Returns the footnotes.
pub(super) fn notes() -> Vec<String> {
    let [a, b, c, d] = GROWTH_SIZES;
    vec![
        "Measured cells come from the production engines on a simulated network, where computing and writing take \
         no time: the median of the runs, and below it their range. Derived cells are computed as stated here."
            .to_owned(),
        "Faulty nodes include the leader, or have the largest shares. Byzantine nodes tolerated is the smaller of \
         safety (no two final blocks at one height) and liveness (payments become final). Below each is a strategy \
         that breaks it with one node more. Silence: they send nothing. Withholding: they vote and send heartbeats, \
         but propose nothing. Equivocation: they propose two blocks for one slot, round or log index. Twins: their \
         keys sign on both sides of a partition. A run can refute a threshold, but not prove it."
            .to_owned(),
        format!(
            "Under pow nothing is ever final: {CONFIRMATIONS} confirmations count as final. Confirmations needed keep \
             the risk of a double spend under 0.1 % against that share of the hash power, by Rosenfeld's formula; \
             `synod attack double-spend` measures it."
        ),
        format!(
            "Idle messages are the heartbeats of all nodes while no block is due; messages and bytes per block are \
             what a block adds to them, without relayed payments. Growth is a least-squares fit over networks of \
             {a}, {b}, {c} and {d} nodes. Signatures per payment include heartbeats."
        ),
        "Textbook Tendermint sends (n - 1)(2n + 1) messages for a bft block, 90 for seven members: the proposal and \
         two rounds of votes. The rest lets members that missed votes catch up. With seven, two members broadcast the \
         certificate (12), each sends it in response to the two precommits that arrive after its quorum (14), and \
         each announces the block to its peers (42), which makes 158."
            .to_owned(),
        "Raft and Paxos need no signatures in theory, but here members sign every message. Their messages have one \
         recipient each, and most are heartbeats, which this light load spreads over few payments. Under bft there \
         are no heartbeats, and a vote is signed for all recipients at once, so it makes fewer signatures for more \
         messages."
            .to_owned(),
        "The limit of payments per second is block size times block rate. Members make a block as soon as a payment \
         waits, and the rule for block times allows six a second. Processors and disks may set a lower limit."
            .to_owned(),
        format!(
            "Hashes and energy assume {CORE_WATTS} W for a busy core and nothing for an idle one; one mining core per \
             node at {} hashes a second; and {SIGNATURE_US} µs for each signature made, each consensus message \
             received, and each seal and payment on each node. Mining takes the same power however many payments \
             there are, and real miners spend what the reward pays for.",
            short(CORE_HASHES_PER_S)
        ),
    ]
}

fn block_time(column: &Column) -> Cell {
    let meaning = match kind(column) {
        it if it.has_members => "when idle",
        it if it.is_sealed() => "per slot",
        _ => "on average",
    };
    vec![format!("{} s", column.block_time_s), meaning.to_owned()]
}

fn crashed(nodes: u32) -> Cell {
    one(format!("{nodes} crashed"))
}

fn threshold(threshold: Option<Threshold>) -> Cell {
    let nodes = threshold.map(|it| format!("{} Byzantine", it.nodes));
    let strategy = threshold.and_then(|it| Some(it.broken_by?.name()));
    nodes.into_iter().chain(strategy).collect()
}

fn hash_power(power: HashPower) -> Cell {
    let miners = format!("{} here: {}", power.nodes, percent(power.share));
    vec!["under 50 %".to_owned(), miners]
}

fn confirmations(power: HashPower) -> Cell {
    let others = [0.25, 0.1].into_iter().filter(|it| *it != power.share);
    let shares = std::iter::once(power.share).chain(others);
    let line = |share| {
        let needed = confirmations_needed(share).map_or("over 1 M".to_owned(), |it| it.to_string());
        format!("{needed} at {}", percent(share))
    };
    shares.map(line).collect()
}

fn percent(share: f64) -> String {
    format!("{} %", (share * 1_000.0).round() / 10.0)
}

fn kind(column: &Column) -> &'static EngineKind {
    synod_registry::find(column.engine).unwrap_or(synod_registry::ALL[0])
}

fn who_joins(kind: &EngineKind) -> &'static str {
    match kind {
        it if it.has_members => "admitted members",
        it if it.has_elections => "elected delegates",
        it if it.is_sealed() => "stakers",
        _ => "anyone",
    }
}

fn trusted(kind: &EngineKind) -> &'static str {
    match kind {
        it if it.has_members && it.tolerates_lies => "over 2/3 of members",
        it if it.has_members => "all members honest",
        it if it.has_elections => "over 2/3 of delegates",
        it if it.is_sealed() => "over 2/3 of stake",
        _ => "over 1/2 of power",
    }
}

fn one(text: impl Into<String>) -> Cell {
    vec![text.into()]
}

/// Formats a median, and below it the range if the runs differ.
fn spread(value: &Value, show: impl Fn(f64) -> String) -> Cell {
    let (median, least, most) = (show(value.median), show(value.least), show(value.most));
    if least == most {
        return vec![median];
    }
    let unit = most.find(' ').map_or("", |at| &most[at..]);
    let least = least.strip_suffix(unit).unwrap_or(&least);
    vec![median, format!("{least} to {most}")]
}

fn joules(value: f64) -> String {
    match value {
        it if it < 1.0 => format!("{} mJ", short(it * 1_000.0)),
        it => format!("{it:.1} J"),
    }
}

pub(super) fn milliseconds(value: f64) -> String {
    match value {
        it if it < 10.0 => format!("{it:.1} ms"),
        it if it < 1_000.0 => format!("{it:.0} ms"),
        it if it < 100_000.0 => format!("{:.1} s", it / 1_000.0),
        it => format!("{:.0} s", it / 1_000.0),
    }
}

/// Formats a number with two or three significant digits.
pub(super) fn short(value: f64) -> String {
    match value {
        0.0 => "0".to_owned(),
        it if it < 0.1 => format!("{it:.3}"),
        it if it < 10.0 => format!("{it:.1}"),
        it if it < 1_000.0 => format!("{it:.0}"),
        it if it < 10_000.0 => format!("{:.1} k", it / 1e3),
        it if it < 1e6 => format!("{:.0} k", it / 1e3),
        it if it < 1e9 => format!("{:.1} M", it / 1e6),
        it => format!("{:.1} G", it / 1e9),
    }
}

fn power(exponent: f64) -> Cell {
    one(format!("n^{exponent:.1}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_prints_a_shared_unit_once() {
        let value = |least, most| Value {
            median: least,
            least,
            most,
        };
        assert_eq!(spread(&value(4.2, 4.4), milliseconds)[1], "4.2 to 4.4 ms");
        assert_eq!(
            spread(&value(900.0, 1_300.0), milliseconds)[1],
            "900 ms to 1.3 s"
        );
        assert_eq!(spread(&value(2.0, 2.0), short), ["2.0"]);
    }

    #[test]
    fn numbers_are_rounded_by_magnitude() {
        assert_eq!(
            [4.27, 62.0, 2_057.4, 123_456.0].map(milliseconds),
            ["4.3 ms", "62 ms", "2.1 s", "123 s"]
        );
        assert_eq!(
            [0.6, 158.0, 4_566.0, 13_033.0, 2.8e7].map(short),
            ["0.6", "158", "4.6 k", "13 k", "28.0 M"]
        );
    }
}
