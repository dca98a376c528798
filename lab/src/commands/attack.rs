//! `synod attack`: attacks simulated networks and compares the outcome with published results.

mod faults;
mod mining;
mod stake;

use clap::{Args, Subcommand, value_parser};
use serde::Serialize;
use serde_json::{Value, json};

use super::{CommandError, Output, engine, engines, names};

/// The most double spends that one run attempts.
const MAX_ATTEMPTS: i64 = 3_000;

/// The commands.
#[derive(Subcommand)]
pub enum AttackCommand {
    /// Pay, then revert the payment with a longer branch (pow).
    DoubleSpend(DoubleSpendArgs),
    /// Withhold blocks to make other miners' blocks stale (pow).
    SelfishMining(SelfishArgs),
    /// Partition the network in two, then heal it.
    Partition(PartitionArgs),
    /// Sign conflicting blocks and votes with a validator's key, for each half of the network, and get slashed (pos, dpos).
    Equivocate(EquivocateArgs),
    /// Forge a chain with keys whose stake is withdrawn, and send it to a synced node and to new ones (pos, dpos).
    LongRange(LongRangeArgs),
    /// Let Byzantine members send conflicting messages to each half of the network (bft, raft, paxos).
    LyingMember(MemberArgs),
    /// Divide a quarter of the hash power, stake or seats among many keys (pow, pos, dpos, bft).
    Sybil(SybilArgs),
    /// Stay offline until a bond has its greatest age, then propose a burst of blocks (pos).
    CoinAge(CoinAgeArgs),
    /// Delay the messages of every leader until it is replaced, so that nothing is decided (bft, raft, paxos).
    DelayLeader(DelayArgs),
}

/// Options of all attacks.
#[derive(Args)]
pub struct Common {
    /// The random seed.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Print one JSON document.
    #[arg(long)]
    json: bool,
}

/// Arguments of `synod attack double-spend`.
#[derive(Args)]
pub struct DoubleSpendArgs {
    /// The attacker's share of all hash power, between 0 and 1.
    #[arg(long, value_name = "SHARE", default_value_t = 0.3, value_parser = share)]
    power: f64,
    /// Confirmations that merchants wait for.
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = value_parser!(u32).range(1..=100))]
    confirmations: u32,
    /// The number of double spends to attempt.
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = value_parser!(u32).range(1..=MAX_ATTEMPTS))]
    attempts: u32,
    #[command(flatten)]
    common: Common,
}

/// Arguments of `synod attack selfish-mining`.
#[derive(Args)]
pub struct SelfishArgs {
    /// The selfish miner's share of all hash power, between 0 and 1.
    #[arg(long, value_name = "SHARE", default_value_t = 0.35, value_parser = share)]
    power: f64,
    /// The share of the honest hash power that mines on the selfish miner's block in a tie, 0 to 1.
    #[arg(long, value_name = "SHARE", default_value_t = 0.0, value_parser = share_within(0.0, 1.0))]
    gamma: f64,
    /// The total number of blocks to mine.
    #[arg(long, value_name = "N", default_value_t = 20_000, value_parser = value_parser!(u32).range(100..=200_000))]
    blocks: u32,
    #[command(flatten)]
    common: Common,
}

/// Arguments of `synod attack partition`.
#[derive(Args)]
pub struct PartitionArgs {
    /// The consensus engine.
    #[arg(long, value_name = "ENGINE", default_value = "pow", value_parser = engines())]
    engine: String,
    /// Nodes in the network.
    #[arg(long, value_name = "N", default_value_t = 7, value_parser = value_parser!(u8).range(2..=50))]
    nodes: u8,
    /// How many of them are on the first side; half by default.
    #[arg(long, value_name = "N")]
    first: Option<u32>,
    #[command(flatten)]
    common: Common,
}

/// Arguments of `synod attack equivocate`.
#[derive(Args)]
pub struct EquivocateArgs {
    /// The consensus engine.
    #[arg(long, value_name = "ENGINE", default_value = "pos", value_parser = names(synod_registry::staked()))]
    engine: String,
    #[command(flatten)]
    byzantine: ByzantineArgs,
}

/// Arguments of `synod attack long-range`.
#[derive(Args)]
pub struct LongRangeArgs {
    /// The consensus engine.
    #[arg(long, value_name = "ENGINE", default_value = "pos", value_parser = names(synod_registry::staked()))]
    engine: String,
    #[command(flatten)]
    common: Common,
}

/// Arguments of `synod attack lying-member`.
#[derive(Args)]
pub struct MemberArgs {
    /// The consensus engine.
    #[arg(long, value_name = "ENGINE", default_value = "bft", value_parser = names(synod_registry::with_members()))]
    engine: String,
    #[command(flatten)]
    byzantine: ByzantineArgs,
}

/// Options of attacks by Byzantine members.
#[derive(Args)]
pub struct ByzantineArgs {
    /// Nodes in the network.
    #[arg(long, value_name = "N", default_value_t = 7, value_parser = value_parser!(u8).range(3..=50))]
    nodes: u8,
    /// How many of them are Byzantine.
    #[arg(long, value_name = "N", default_value_t = 1)]
    byzantine: u32,
    #[command(flatten)]
    common: Common,
}

/// Arguments of `synod attack sybil`.
#[derive(Args)]
pub struct SybilArgs {
    /// The consensus engine.
    #[arg(long, value_name = "ENGINE", default_value = "pow", value_parser = names(synod_registry::ALL.iter().copied().filter(|it| it.tolerates_lies)))]
    engine: String,
    /// The attacker's keys.
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = value_parser!(u8).range(2..=100))]
    keys: u8,
    /// Blocks of each run; bft makes 100 at most.
    #[arg(long, value_name = "N", default_value_t = 2_800, value_parser = value_parser!(u32).range(20..=10_000))]
    blocks: u32,
    #[command(flatten)]
    common: Common,
}

/// Arguments of `synod attack coin-age`.
#[derive(Args)]
pub struct CoinAgeArgs {
    /// The attacker's share of all stake, 0.01 to 0.5.
    #[arg(long, value_name = "SHARE", default_value_t = 0.2, value_parser = share_within(0.01, 0.5))]
    stake: f64,
    /// How often it hoards its age and spends it.
    #[arg(long, value_name = "N", default_value_t = 30, value_parser = value_parser!(u32).range(1..=70))]
    bursts: u32,
    /// The stake rules: those of a new network, or version 1, 2 or 3 without any terms.
    #[arg(long, value_name = "RULES", default_value = "current", value_parser = crate::Rules::parse)]
    rules: crate::Rules,
    #[command(flatten)]
    common: Common,
}

/// Arguments of `synod attack delay-leader`.
#[derive(Args)]
pub struct DelayArgs {
    /// The consensus engine.
    #[arg(long, value_name = "ENGINE", default_value = "bft", value_parser = names(synod_registry::with_members()))]
    engine: String,
    /// Nodes in the network.
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = value_parser!(u8).range(4..=50))]
    nodes: u8,
    /// The length of the attack, in simulated seconds.
    #[arg(long, value_name = "N", default_value_t = 300, value_parser = value_parser!(u32).range(10..=86_400))]
    seconds: u32,
    #[command(flatten)]
    common: Common,
}

fn parse_share(text: &str) -> Result<f64, String> {
    text.parse()
        .map_err(|_| "expected a share such as 0.3".to_owned())
}

fn share_within(least: f64, most: f64) -> impl Fn(&str) -> Result<f64, String> + Clone {
    move |text| {
        let share = Some(parse_share(text)?).filter(|it| (least..=most).contains(it));
        share.ok_or_else(|| format!("the share must be {least} to {most}"))
    }
}

fn share(text: &str) -> Result<f64, String> {
    let share = parse_share(text)?;
    if share > 0.0 && share < 1.0 {
        Ok(share)
    } else {
        Err("the share must be greater than 0 and less than 1".to_owned())
    }
}

/// Runs an attack and describes the outcome.
///
/// # Errors
/// The arguments contradict each other.
pub fn run(command: &AttackCommand) -> Result<Output, CommandError> {
    match command {
        AttackCommand::DoubleSpend(args) => Ok(mining::run_double_spend(args)),
        AttackCommand::SelfishMining(args) => Ok(mining::run_selfish_mining(args)),
        AttackCommand::Partition(args) => faults::run_partition(args),
        AttackCommand::Equivocate(EquivocateArgs {
            engine: name,
            byzantine,
        })
        | AttackCommand::LyingMember(MemberArgs {
            engine: name,
            byzantine,
        }) => faults::run_equivocation(engine(name), byzantine),
        AttackCommand::DelayLeader(args) => Ok(faults::run_leader_delay(args)),
        AttackCommand::LongRange(args) => Ok(stake::run_long_range(args)),
        AttackCommand::Sybil(args) => Ok(stake::run_sybil(args)),
        AttackCommand::CoinAge(args) => Ok(stake::run_coin_age(args)),
    }
}

/// A label and its value.
type Row = (&'static str, String);

/// Builds the output of an attack: what was done, the results as rows, and what they mean.
fn output(
    result: &impl Serialize,
    published: &Value,
    (setting, rows, meaning): (&str, &[Row], &str),
) -> Output {
    let width = rows.iter().map(|(label, _)| label.len()).max().unwrap_or(0);
    let rows = rows
        .iter()
        .map(|(label, value)| format!("{label:width$}   {value}\n"));
    Output {
        data: json!({"measured": result, "published": published}),
        text: format!("{setting}\n\n{}\n{meaning}", rows.collect::<String>()),
    }
}

fn percent(share: f64) -> String {
    format!("{:.2} %", share * 100.0)
}

/// Formats `part` as a share of `whole`, with both numbers.
fn ratio(part: impl Into<u64>, whole: impl Into<u64>) -> String {
    let (part, whole) = (part.into(), whole.into());
    let share = part as f64 / whole.max(1) as f64;
    format!("{}  ({part} of {whole})", percent(share))
}

fn btc(sat: u64) -> String {
    format!("{} BTC", sat as f64 / 1e8)
}

fn yes_or_no(holds: bool) -> String {
    if holds { "yes" } else { "no" }.to_owned()
}

#[cfg(test)]
mod tests {
    use super::share;

    #[test]
    fn a_share_of_the_power_is_between_none_and_all() {
        assert_eq!(share("0.3"), Ok(0.3));
        for text in ["0", "1", "30%", "-0.1", "NaN"] {
            assert!(share(text).is_err(), "{text}");
        }
    }
}
