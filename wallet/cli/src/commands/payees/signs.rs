//! Currency signs in payee files.

use synod_wallet_core::amount::Ticker;

use super::tests::parse;

const ADDRESS: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

/// Returns the first amount in hundredths of a coin.
fn cents(ticker: &str, bytes: &[u8]) -> Option<u64> {
    let payees = Ticker::with(ticker.parse().ok(), || parse(bytes)).ok()?;
    Some(payees[0].amount?.to_sat() / 1_000_000)
}

#[test]
fn a_sign_is_the_unit_only_under_its_ticker() {
    for (ticker, text, expected) in [
        ("EUR", "address;Amount (€)\n@;1250", 125_000),
        ("EUR", "address;Amount (€)\n@;1.250,40 €", 125_040),
        ("EUR", "address;amount\n@;1.250,40\u{a0}€", 125_040),
        ("EUR", "@,\"€ 1,250.40\"", 125_040),
        ("EUR", "@;1250;€", 125_000),
        ("USD", "address,Amount ($)\n@,1250.40", 125_040),
        ("USD", "@,\"$1,250.40\"", 125_040),
        ("USD", "address,Amount ($)\n@,\"1,250\"", 125_000),
        ("GBP", "@,£9.50", 950),
        ("JPY", "@,\"¥1,250\"", 125_000),
        ("CNY", "@,￥1250", 125_000),
    ] {
        let file = text.replace('@', ADDRESS);
        assert_eq!(cents(ticker, file.as_bytes()), Some(expected), "{text}");
        for other in ["GOLD", "", if ticker == "EUR" { "USD" } else { "EUR" }] {
            assert_eq!(cents(other, file.as_bytes()), None, "{other}: {text}");
        }
    }
    let windows_1252 = [ADDRESS.as_bytes(), b";1.250,40 \x80"].concat();
    assert_eq!(cents("EUR", &windows_1252), None);
}

#[test]
fn a_sign_makes_no_doubtful_amount_payable() {
    for (ticker, text) in [
        ("EUR", "@,1.250 €"),
        ("EUR", "@,\"1,250 €\""),
        ("EUR", "address,Amount (€)\n@,1.250"),
        ("EUR", "address,amount,currency\n@,1.250,€"),
        ("EUR", "@;12 €;13 €"),
        ("EUR", "address;VAT (€);Amount (€)\n@;19;119"),
        ("EUR", "@,-5 €"),
        ("EUR", "address,amount_sat\n@,5000 €"),
        ("EUR", "address,amount,label\n@,1.250,40 €"),
        ("EUR", "address,amount,Amount (€)\n@,5000,12"),
        ("USD", "address,amount,label\n@,$1,250.40"),
        ("USD", "@,$1.250"),
        ("USD", "@,CA$12"),
    ] {
        let file = text.replace('@', ADDRESS);
        assert_eq!(cents(ticker, file.as_bytes()), None, "{text}");
    }
}

#[test]
fn three_digits_after_a_separator_need_another_row_however_the_unit_is_named() {
    let layouts = [
        ("address,amount_eur\n", ""),
        ("address,amount_btc\n", ""),
        ("address,Amount (€)\n", ""),
        ("", " EUR\""),
        ("", " €\""),
        ("address,amount,currency\n", "\",EUR"),
    ];
    for ((header, unit), delimiter) in layouts.into_iter().flat_map(|it| [(it, ","), (it, ";")]) {
        let header = header.replace(',', delimiter);
        let end = if unit.is_empty() { "\"" } else { unit }.replace(',', delimiter);
        let row = |number| format!("{ADDRESS}{delimiter}\"{number}{end}\n");
        for (first, other, expected) in [
            ("1.250", "480", None),
            ("1,250", "480", None),
            ("1.250", "2.500", None),
            ("1.250", "480,50", Some(125_000)),
            ("1.250", "1.000.000", Some(125_000)),
            ("1,250", "480.50", Some(125_000)),
            ("1.250", "0.125", Some(125)),
            ("1,250", "480,50", Some(125)),
            ("1.2500", "480", Some(125)),
        ] {
            let file = format!("{header}{}{}", row(first), row(other));
            assert_eq!(cents("EUR", file.as_bytes()), expected, "{file}");
        }
    }
    let bitcoin = format!("address,amount_btc\n{ADDRESS},1.250");
    assert_eq!(cents("", bitcoin.as_bytes()), Some(125));
}
