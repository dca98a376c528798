//! Seeded property tests: a payee file is read as it was meant or refused, and no text causes a panic.

use synod_wallet_core::bitcoin::secp256k1::rand::{
    Rng, SeedableRng, rngs::StdRng, seq::SliceRandom,
};

use super::tests::parse;

const ADDRESS: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

fn pick<T: Copy>(rng: &mut StdRng, choices: &[T]) -> T {
    *choices.choose(rng).expect("there are choices")
}

/// Formats an amount with these decimal and group separators.
fn number(sat: u64, is_btc: bool, (decimal, group): (&str, &str)) -> String {
    if is_btc {
        let text = format!("{}.{:08}", sat / 100_000_000, sat % 100_000_000);
        return text
            .trim_end_matches('0')
            .trim_end_matches('.')
            .replace('.', decimal);
    }
    let mut text = sat.to_string();
    for at in (1..text.len().saturating_sub(2)).rev().step_by(3) {
        text.insert_str(at, group);
    }
    text
}

/// Returns a table with its columns in any order, and its amounts in satoshis.
fn table(
    rng: &mut StdRng,
    notation: (&str, &str),
    quote: &str,
    is_btc: bool,
) -> (String, Vec<u64>) {
    let delimiter = pick(rng, &[",", ";", "\t", "|"]);
    let mut order = [0_usize, 1, 2, 3, 4];
    order.shuffle(rng);
    let line = |cells: [&str; 5]| {
        order
            .map(|at| format!("{quote}{}{quote}", cells[at]))
            .join(delimiter)
            + "\n"
    };
    let title = if is_btc { "Amount (BTC)" } else { "amount_sat" };
    let mut text = line(["Address", title, "Name", "Payment #", "Note"]);
    let mut amounts = Vec::new();
    for _ in 0..rng.gen_range(1..4_u8) {
        let sat =
            rng.gen_range(1000..10_000_u64) * pick(rng, &[1_u64, 10, 100, 100_000, 1_000_000]);
        let name = pick(rng, &["Ann", "Smith, Jo", "Müller; Bo", ""]);
        let note = pick(rng, &["", "", "rent"]);
        text.push_str(&line([
            ADDRESS,
            &number(sat, is_btc, notation),
            name,
            "20260117",
            note,
        ]));
        amounts.push(sat);
    }
    (text, amounts)
}

fn amounts(text: &str) -> Option<Vec<u64>> {
    parse(text.as_bytes())
        .ok()?
        .iter()
        .map(|payee| Some(payee.amount?.to_sat()))
        .collect()
}

#[test]
fn quoted_tables_of_whole_satoshis_are_accepted() {
    let mut rng = StdRng::seed_from_u64(1);
    for _ in 0..300 {
        let (text, expected) = table(&mut rng, (".", ""), "\"", false);
        assert_eq!(amounts(&text), Some(expected), "{text}");
    }
}

#[test]
fn no_notation_or_missing_quote_changes_an_amount() {
    let mut rng = StdRng::seed_from_u64(2);
    for _ in 0..400 {
        let notation = pick(
            &mut rng,
            &[
                (".", ""),
                (".", ","),
                (",", "."),
                (",", "\u{a0}"),
                (".", "'"),
            ],
        );
        let (quote, is_btc) = (pick(&mut rng, &["", "\""]), rng.gen_bool(0.5));
        let (text, expected) = table(&mut rng, notation, quote, is_btc);
        assert!(amounts(&text).is_none_or(|read| read == expected), "{text}");
    }
}

#[test]
fn a_damaged_file_loses_no_payee_silently() {
    let noise = [
        "\"",
        "#",
        "//",
        ",",
        ";",
        "\t",
        "\n",
        "\0",
        "₿",
        "é",
        "E-255",
        "=",
        "-",
        ".",
        " ",
        "99999999999999999999",
    ];
    let mut rng = StdRng::seed_from_u64(3);
    for _ in 0..400 {
        let (quote, is_btc) = (pick(&mut rng, &["", "\""]), rng.gen_bool(0.5));
        let (mut text, expected) = table(&mut rng, (".", ""), quote, is_btc);
        for _ in 0..rng.gen_range(1..4_u8) {
            let at = rng.gen_range(0..text.len());
            if text.is_char_boundary(at) {
                text.insert_str(at, pick(&mut rng, &noise));
            }
        }
        match parse(text.as_bytes()) {
            Ok(payees) => assert_eq!(payees.len(), expected.len(), "{text}"),
            Err((line, _)) => assert!((1..=text.lines().count() as u64).contains(&line), "{text}"),
        }
    }
}
