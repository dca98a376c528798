//! `synod attack` as its users type it: the exercises of docs/agreement.md, and arguments at their limits.

use clap::Parser;
use synod_lab::commands::Output;
use synod_lab::commands::attack::{self, AttackCommand};

pub(crate) const ENGLISH: &str = include_str!("../../../docs/agreement.md");
const CHINESE: &str = include_str!("../../../docs/zh/agreement.md");

#[derive(Parser)]
struct Cli {
    #[command(subcommand)]
    command: AttackCommand,
}

pub(crate) fn parse(command: &str) -> Result<AttackCommand, String> {
    let words = command.split_whitespace().skip(1);
    let cli = Cli::try_parse_from(words).map_err(|it| it.to_string())?;
    Ok(cli.command)
}

pub(crate) fn run(command: &str) -> Result<Output, String> {
    attack::run(&parse(command)?).map_err(|it| it.to_string())
}

/// Returns the rows of each exercise: a command or none for the one above, the label of a line, and its value.
fn exercises(page: &str) -> Vec<Vec<Vec<&str>>> {
    let sections = page.split("\n### ").skip(1);
    let tables = sections.map(|section| {
        let rows = section.lines().filter(|it| it.starts_with('|')).skip(2);
        let cells = rows.map(|row| row.split('|').skip(1).take(3));
        cells
            .map(|row| row.map(|it| it.trim().trim_matches('`')).collect())
            .collect()
    });
    tables.collect()
}

/// Returns whether a value is what a page expects: `WORD`, `N`, `N ± M`, `> N` or `< N`, with any unit.
fn is_expected(value: &str, expected: &str) -> bool {
    let number = |text: &str| text.parse::<f64>().expect("a number");
    match expected.split(' ').collect::<Vec<_>>()[..] {
        [">", limit, ..] => number(value) > number(limit),
        ["<", limit, ..] => number(value) < number(limit),
        [mean, "±", band, ..] => (number(value) - number(mean)).abs() <= number(band),
        [exact, ..] if exact.parse::<f64>().is_ok() => number(value) == number(exact),
        _ => value == expected,
    }
}

#[test]
fn every_exercise_has_its_expected_results() {
    let exercises = exercises(ENGLISH);
    assert_eq!(exercises.iter().filter(|it| !it.is_empty()).count(), 10);
    let (mut text, mut wrong) = (String::new(), Vec::new());
    for row in exercises.concat() {
        let [command, label, expected] = row[..] else {
            panic!("{row:?} does not have three cells");
        };
        if !command.is_empty() {
            text = run(command).expect(command).text;
        }
        let line = text
            .lines()
            .find_map(|it| it.strip_prefix(label)?.strip_prefix("   "));
        let value = line.and_then(|it| it.split_whitespace().next());
        if !value.is_some_and(|it| is_expected(it, expected)) {
            wrong.push(format!("expected `{label}` to be {expected} in:\n{text}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn the_chinese_page_has_the_same_commands_and_results() {
    assert_eq!(exercises(CHINESE), exercises(ENGLISH));
    let commands = |page: &'static str| page.split('`').filter(|it| it.starts_with("synod "));
    assert!(commands(CHINESE).eq(commands(ENGLISH)));
}

#[test]
fn no_revenue_is_published_for_a_selfish_majority() {
    let output = run("synod attack selfish-mining --power 0.51 --blocks 100").unwrap();
    assert!(output.data["published"]["eyal_sirer"].is_null());
    assert!(output.text.contains("holds below half"), "{}", output.text);
}

#[test]
fn arguments_without_an_effect_or_out_of_range_are_refused() {
    for (arguments, why) in [
        ("equivocate --engine raft", "possible values: pos, dpos"),
        (
            "delay-leader --engine pow",
            "possible values: bft, raft, paxos",
        ),
        (
            "sybil --engine raft",
            "possible values: pow, pos, dpos, bft",
        ),
        ("selfish-mining --gamma 1.1", "must be 0 to 1"),
        ("selfish-mining --gamma NaN", "must be 0 to 1"),
        ("coin-age --stake 1e308", "must be 0.01 to 0.5"),
        ("delay-leader --seconds 4294967295", "not in 10..=86400"),
        ("lying-member --byzantine 4294967295", "has to be honest"),
    ] {
        let error = run(&format!("synod attack {arguments}")).expect_err(arguments);
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn the_largest_seed_is_valid() {
    let command = format!("synod attack coin-age --bursts 1 --seed {}", u64::MAX);
    assert!(run(&command).is_ok());
}
