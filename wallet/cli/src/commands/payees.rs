//! Payees from a CSV file.

#[cfg(test)]
mod properties;
#[cfg(test)]
mod readings;
#[cfg(test)]
mod signs;

use clap::Args;
use synod_payees::{Doubts, LineError, MAX_FILE_BYTES, Options};
use synod_wallet_core::{
    bitcoin::Amount,
    payment_text::{PaymentText, parse_address},
    references::Reference,
    text::displayable,
    wallet::MAX_RECIPIENTS,
};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    hints::quote,
    io::read_input,
};

use super::HotSession;
use crate::resolve::is_name;

/// A payee with its line number.
pub(crate) type Row = (u64, PaymentText);

/// Which columns of a payee file are paid, and which is published.
#[derive(Debug, Clone, Args)]
pub(crate) struct ColumnArgs {
    /// The payee file's column of addresses, by its title or its number from 1
    #[arg(
        long,
        value_name = "COLUMN",
        requires = "payees",
        hide_short_help = true
    )]
    address_column: Option<String>,
    /// The payee file's column of amounts, by its title or its number from 1
    #[arg(
        long,
        value_name = "COLUMN",
        requires = "payees",
        hide_short_help = true
    )]
    amount_column: Option<String>,
    /// Publish this column of the payee file as the recipients' references
    #[arg(long, value_name = "TITLE", requires = "payees")]
    reference_column: Option<String>,
    /// Publish no column of the payee file, although it has one named reference
    #[arg(long, requires = "payees", conflicts_with = "reference_column")]
    no_references: bool,
}

/// Reads the payees of a file, or of standard input for `-`. Only the column that the user names is published as references.
pub(crate) fn read(hot: &HotSession, file: &str, args: &ColumnArgs) -> Result<Vec<Row>, Failure> {
    let options = Options {
        has_balances: false,
        address_column: args.address_column.as_deref(),
        amount_column: args.amount_column.as_deref(),
        reference_column: args.reference_column.as_deref(),
    };
    let bytes = read_input(file, MAX_FILE_BYTES)?;
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0") {
        let message = format!("{file} is a workbook; save the sheet as CSV");
        return Err(Failure::new(Exit::InvalidData, "payees-invalid", message));
    }
    let (payees, doubts) = parse_file(&bytes, options).map_err(|it| invalid(file, it))?;
    let is_decided = args.no_references || args.reference_column.is_some();
    if let Some(title) = doubts.references.filter(|_| !is_decided) {
        return Err(undecided(file, &displayable(&title)));
    }
    let warnings = doubts.warnings.iter();
    hot.warn_all(warnings.map(|it| format!("{}: {}", displayable(file), displayable(it))));
    Ok(payees)
}

/// Refuses more rows than one transaction can pay.
pub(crate) fn check_count(file: &str, rows: &[Row]) -> Result<(), Failure> {
    rows.get(MAX_RECIPIENTS).map_or(Ok(()), |(line, _)| {
        let reason = format!("a payment has at most {MAX_RECIPIENTS} payees");
        Err(invalid(file, (*line, reason))
            .hint("`synod-wallet payout add --payees FILE --request-id ID` queues a longer file"))
    })
}

fn invalid(file: &str, (line, reason): LineError) -> Failure {
    let message = format!("{file}, line {line}: {reason}");
    Failure::new(Exit::InvalidData, "payees-invalid", message)
}

/// A reference is public for ever, and cannot be added to a payment later, so neither choice is a safe default.
fn undecided(file: &str, title: &str) -> Failure {
    let message =
        format!("{file} has the column '{title}', and no option says whether to publish it");
    Failure::new(Exit::Usage, "references-undecided", message).hint(format!(
        "--reference-column {} shows it to the payees and everyone else; --no-references pays without it",
        quote(title)
    ))
}

/// Returns the payees, and what is doubtful about them.
fn parse_file(bytes: &[u8], options: Options<'_>) -> Result<(Vec<Row>, Doubts), LineError> {
    let (payees, doubts) = synod_payees::parse(bytes, options, |text| {
        let address = parse_address(text).map_err(|error| {
            let command = format!("synod-wallet address -w {text}");
            match is_name(text) {
                true => format!("{error}; if it is a wallet, `{command}` prints its address"),
                false => error.to_string(),
            }
        })?;
        let dust = address.script_pubkey().minimal_non_dust();
        Ok((address, dust.to_sat()))
    })?;
    let payments = payees.into_iter().map(|payee| {
        let reference = (!payee.reference.is_empty()).then(|| payee.reference.parse::<Reference>());
        let payment = PaymentText {
            reference: reference
                .transpose()
                .map_err(|error| (payee.line, error.to_string()))?,
            address: payee.address,
            amount: Some(Amount::from_sat(payee.amount_sat)),
            label: Some(displayable(&payee.label)).filter(|label| !label.is_empty()),
        };
        Ok((payee.line, payment))
    });
    Ok((payments.collect::<Result<_, LineError>>()?, doubts))
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

    pub(super) fn parse(bytes: &[u8]) -> Result<Vec<PaymentText>, LineError> {
        let (rows, _) = parse_file(bytes, Options::default())?;
        Ok(rows.into_iter().map(|(_, payee)| payee).collect())
    }

    fn with_references(reference_column: Option<&str>) -> Options<'_> {
        Options {
            reference_column,
            ..Options::default()
        }
    }

    fn amounts(text: &str) -> Result<Vec<u64>, LineError> {
        let payees = parse(text.replace('@', A).as_bytes())?.into_iter();
        Ok(payees.filter_map(|it| Some(it.amount?.to_sat())).collect())
    }

    #[test]
    fn the_ticker_is_a_unit_unless_it_is_a_column_title() {
        let with = |ticker: &str, text| {
            synod_wallet_core::amount::Ticker::with(ticker.parse().ok(), || amounts(text))
        };
        for text in ["@,2 EUR", "@,2,eur", "address,Amount (EUR)\n@,2", "@,2btc"] {
            assert_eq!(with("EUR", text), Ok(vec![200_000_000]), "{text}");
        }
        assert!(with("GOLD", "@,2 EUR").is_err());
        assert!(with("GOLD", "Amounts in GOLD\n@,5000").is_err());
        assert!(with("VALUE", "address,value\n@,5000").is_err());
    }

    #[test]
    fn a_number_needs_a_unit_under_a_ticker() {
        let in_euros =
            |text| synod_wallet_core::amount::Ticker::with("EUR".parse().ok(), || amounts(text));
        for (text, line) in [
            ("@,1250", 1),
            ("@,12", 1),
            ("@,1250,Rent\n@,5eur,Flour", 1),
            ("address,amount\n@,5eur\n@,1 250", 3),
        ] {
            let (at, message) = in_euros(text).expect_err(text);
            assert!(at == line && message.contains("amount_eur"), "{message}");
        }
        for text in ["@,1250sat", "@,1250,sat", "address,amount_sat\n@,1250"] {
            assert_eq!(in_euros(text), Ok(vec![1250]), "{text}");
        }
    }

    #[test]
    fn the_layouts_of_spreadsheets_give_the_same_payees() {
        for text in [
            "@,50000\n@,1250000",
            "address,amount\n@,50000\n\n,\n@,0.0125btc\n",
            "sep=;\nName;BTC Address;Amount (BTC)\n\"Smith; Jo\";@;0,0005\nBo;@;0,0125\n",
            "Payroll,,\n,,\nlabel,amount_sat,address\nx,\"50,000\",@\n7,\"1,250,000.00\",@\n",
            "Jo\t@\t50000 sat\nBo\t@\t1 250 000 sat\n",
            "address;btc\n@;5E-04\n@;1,25E-02\n",
            "# May\n\"@\", 0.0005, BTC\n\"@\", 1250000, sat\n",
            "address;sats;note\n@;50.000;\"two\nlines\"\n@;1.250.000;\n",
            "Payment #,Address,Amount due (sat)\n20260117,@,50000\n20260118,@,1250000",
            "#,address,amount_btc\n1,@,0.0005\n# second half\n2,@,0.0125",
            "address,Amount (₿),BTC price\n@,0.0005,90000\n@,0.0125,90000",
            "address,amount,Invoice,Business unit\n@,50000,101,OPS\n@,1250000,102,Sales",
            "address,amount,Currency code\n@,50000,sat\n@,0.0125,BTC",
            "address,amount_sat,Payment due\n@,\"50,000\",May\n@,1250000,June",
            "Bitcoin payroll\n# batch 0123456789abcdef0123456789abcdef\n@,50000,ALL staff\n@,1250000,BTC meetup",
            "address,amount_sat,asset\n@,50000,BTC,\n@,1250000,BTC,\n# total,1300000",
            "Paid in May\nAmounts in sats\n@,50000,李明\n@,1250000,Zoë",
            "# address,amount,label\n@,50000,Salary\n@,1250000,Salary",
            "address,amount,status\n@,50000,checked\n@,1250000,checked",
            "@,50000,Bob\n@,1250000,IBM",
            "# address amount label\n@,50000,Li Yuan\n@,1250000,Bob",
            "Amounts due\nPrizes won\nPaie à verser\n@,50000,李\n@,1250000,Ann",
            "name,address,amount,checked\nYen,@,50000,✓\nNaira,@,1250000,✓",
            "address,amount,Valuta\n@,50000,2026-05-01\n@,1250000,2026-05-01",
        ] {
            assert_eq!(amounts(text), Ok(vec![50_000, 1_250_000]), "{text}");
        }
    }

    #[test]
    fn malformed_or_ambiguous_rows_are_refused_with_their_line_number() {
        for (text, line, reason) in [
            ("@x,50000\n@,50000", 1, "typing error"),
            ("oops,50000\n@,50000", 1, "no address"),
            ("address,amount\n\n\n@,0.5", 4, "no unit"),
            ("address,amount\n@,5000\n,5000", 3, "address is missing"),
            ("address,amount\n@,500,000", 2, "more cells"),
            ("@,500,000", 1, "several columns"),
            ("address,amount (USD)\n@,5000", 1, "no column"),
            (
                "address,amount,currency\n@,5000,EUR",
                2,
                "neither sat nor BTC",
            ),
            ("address;btc\n@;1,500", 2, "ambiguous"),
            ("address,btc\n@,5E+04", 2, "not an amount"),
            ("address,btc\n@,5000sat", 2, "unit"),
            ("address,sat\n@,-5000", 2, "not an amount"),
            ("@,5000\n@", 2, "amount is missing"),
            ("@,1", 1, "dust"),
            ("Payment #,Address\n20260117,@", 1, "no column"),
            ("address,Payout %\n@,500", 1, "no column"),
            ("address,Amount (₹)\n@,45000", 1, "no column"),
            ("address,BTC amount in sat\n@,500", 2, "and so may"),
            ("Payment,Address,Salary\n20260117,@,50000", 2, "'Salary'"),
            (
                "Address,Amount,BTC to send\n@,4500,0.05",
                2,
                "'BTC to send'",
            ),
            ("address,sat,Net sat after fee\n@,5000,4000", 2, "several"),
            ("address,amount,x\n@,4500,0.05 BTC", 2, "several"),
            ("address,amount_sat\n@,833.333", 2, "ambiguous"),
            ("address,amount_sat\n@,750.000", 2, "ambiguous"),
            ("address;amount_sat\n@;833,333", 2, "ambiguous"),
            ("address,btc\n@,\"0,5\"\n@,1.500", 3, "ambiguous"),
            ("address,amount_sat,label\n@,750,000", 2, "two cells"),
            ("address,amount_btc,label\n@,1,5", 2, "two cells"),
            ("address,amount_btc,status\n@,1,2505", 2, "two cells"),
            ("address,usd,sat,label\n@,1,500,90000", 2, "two cells"),
            ("@,4500,USD", 1, "'USD' may be the unit"),
            ("address,amount,Währung\n@,4500,Taler", 2, "neither"),
            ("@,4500,Rand\n@,900,Kenyan shillings", 1, "'Rand'"),
            ("Löhne in Franken\n@,4500", 2, "'Franken'"),
            ("@,4500,USD?", 1, "may be the unit"),
            ("@,4500,mBTC", 1, "may be the unit"),
            ("@,4500,Ann\n@,4500,Bo,€", 1, "may be the unit"),
            ("Amounts in SEK\naddress,amount\n@,4500", 3, "'SEK'"),
            ("# address,amount_usd\n@,4500", 2, "'usd'"),
            ("address,amount,Currency code\n@,4500,EUR", 2, "neither"),
            ("address,amount,unit\n@,1,BTC\n@,500,", 3, "is missing"),
            ("Ann,@,50000\n# Bob (paid),@,70000", 2, "commented out"),
            ("@,5000,\"Jo\n@,6000,Bo\n", 1, "not closed"),
            ("@,5000\n#N/A,6000", 2, "#N/A"),
            ("#REF!,6000\n@,5000", 1, "no address"),
            ("address;sat\n#NV;#NV\n@;5000", 2, "#NV"),
            (
                "address,name,id,sat,note\n@,Smith, Jo,1001,5000,",
                2,
                "more cells",
            ),
            ("address,sat,label\n@,1500,000", 2, "two cells"),
            ("address,sat,label\n@,750,000 rent", 2, "two cells"),
            ("Amounts in BTC\naddress,amount\n@,500", 3, "'BTC'"),
            ("@,4500\n# all amounts in USD", 1, "'USD'"),
            ("@,4500,US Dollars", 1, "may be the unit"),
            ("@,4500,(SEK)", 1, "may be the unit"),
            ("address,amount_btc,coin\n@,1,LTC", 2, "neither"),
            ("Payment,Address,Salary\n20260117,@,$500", 2, "'Salary'"),
            ("Ann,@,5000\n-- Bob,@,7000", 2, "commented out"),
            (",Ann,@,5000\n,# Bob,@,7000", 2, "commented out"),
            ("address,amount\n", 1, "no payee"),
        ] {
            let (at, message) = amounts(text).expect_err(text);
            assert!(
                at == line && message.contains(reason),
                "{text}: {at}: {message}"
            );
        }
    }

    #[test]
    fn a_payment_takes_a_thousand_rows() {
        let file = format!("{A},5000\n").repeat(1001);
        let (rows, _) = parse_file(file.as_bytes(), Options::default()).expect("payees");
        assert!(check_count("file", &rows[..1000]).is_ok());
        let refusal = check_count("file", &rows).expect_err("too many");
        assert!(refusal.to_string().contains("line 1001"), "{refusal}");
    }

    #[test]
    fn a_currency_is_refused_in_every_code_page() {
        let signs: [(&str, &[u8]); 11] = [
            ("euro, Windows-1252", b"\x80"),
            ("euro, Mac Roman", b"\xdb"),
            ("euro, DOS 858", b"\xd5"),
            ("zloty, Windows-1250", b"z\xb3"),
            ("ruble, Windows-1251", b"\xf0\xf3\xe1."),
            ("yen, Shift JIS", b"\x89\x7e"),
            ("yen sign, Shift JIS", b"\\"),
            ("yuan, GBK", b"\xd4\xaa"),
            ("not in the code page", b"?"),
            ("dram, UTF-8", "֏".as_bytes()),
            ("yen, ASCII", b"Yen"),
        ];
        for (layout, line) in [
            ("@;4500;*", 1),
            ("Payroll (*)\naddress;amount\n@;4500", 3),
            ("address;Amount (*)\n@;4500", 1),
            ("address;amount;Cur\n@;4500;*", 2),
            ("@;*4500", 1),
        ] {
            let text = layout.replace('@', A);
            let (before, after) = text.split_once('*').expect("a place");
            for (name, sign) in signs {
                let read = parse(&[before.as_bytes(), sign, after.as_bytes()].concat());
                let line = match str::from_utf8(sign) {
                    Ok(_) => line,
                    Err(_) => before.matches('\n').count() as u64 + 1,
                };
                assert_eq!(read.err().map(|it| it.0), Some(line), "{name}: {layout}");
            }
        }
    }

    #[test]
    fn an_unknown_word_in_the_place_of_a_unit_is_refused() {
        for text in [
            "Ann,@,4500,zorkmid",
            "address,,amount\n@,zorkmid,4500",
            "Ann,@,4500,zorkmid\nBo,@,900,zorkmid",
            "address,,amount\n@,zorkmid,4500\n@,zorkmid,900",
            "Figures in zorkmid\n@,4500",
            "All amounts are in zorkmid, net\naddress,amount\n@,4500",
            "Currency:,zorkmid\naddress,amount\n@,4500",
            "# address,amount_zorkmid\n@,4500",
        ] {
            let (_, message) = amounts(text).expect_err(text);
            assert!(message.contains("'zorkmid' may be the unit"), "{message}");
        }
    }

    #[test]
    fn a_label_that_could_be_a_unit_is_paid_with_a_warning() {
        for (text, word) in [
            ("@,4500,Rent", Some("Rent")),
            ("@,4500,salary\n@,900,salary", Some("salary")),
            ("@,4500sat,Rent", None),
        ] {
            let (_, found) =
                parse_file(text.replace('@', A).as_bytes(), Options::default()).expect(text);
            let quoted = found.warnings.first().and_then(|it| it.split('\'').nth(1));
            assert_eq!(quoted, word, "{text}");
        }
    }

    #[test]
    fn a_cell_keeps_its_words_however_it_is_quoted_or_spaced() {
        for (cell, expected) in [
            (r#""Miller, Ann""#, Some("Miller, Ann")),
            (r#"="Miller, Ann""#, Some("Miller, Ann")),
            (r#""Miller, Ann" (rent)"#, Some(r#""Miller, Ann" (rent)"#)),
            (r#""Order ""Blue""""#, Some(r#"Order "Blue""#)),
            (r#""""Blue""""#, Some(r#""Blue""#)),
            (r#"Order "Blue""#, Some(r#"Order "Blue""#)),
            ("Jones'", Some("Jones'")),
            ("'Ann'", Some("Ann")),
            ("=5", Some("=5")),
            ("'Miller, Ann'", None),
            ("“Miller, Ann”", None),
            ("„Miller, Ann“", None),
        ] {
            for space in ["", " ", "  ", "\t", "\u{a0}"] {
                let cells = [A, "5000", cell, cell].join(&format!("{space},{space}"));
                let file = format!("address,amount_sat,label,no,,\n{cells}{space}\n");
                let read = parse_file(file.as_bytes(), with_references(Some("no")))
                    .ok()
                    .map(|(rows, _)| {
                        let payee = &rows[0].1;
                        (
                            payee.label.clone(),
                            payee.reference.as_ref().map(ToString::to_string),
                        )
                    });
                let text = expected.map(str::to_owned);
                assert_eq!(read, expected.map(|_| (text.clone(), text)), "{file}");
            }
        }
        for (cell, expected) in [("'t Hooft", "'t Hooft"), ("\"Ann\nMiller\"", "Ann Miller")] {
            let payees = parse(format!("{A},5000,{cell}").as_bytes()).expect(cell);
            assert_eq!(payees[0].label.as_deref(), Some(expected));
        }
    }

    #[test]
    fn only_the_named_column_gives_references() {
        let references = |rows: &str, column| {
            let text = format!("address,amount_sat,Invoice,reference,memo,memo\n{rows}");
            let (payees, _) = parse_file(text.replace('@', A).as_bytes(), with_references(column))
                .map_err(|it| it.0)?;
            Ok::<_, u64>(Vec::from_iter(
                payees
                    .into_iter()
                    .map(|(_, it)| it.reference.map(|it| it.to_string())),
            ))
        };
        let rows = "@,5000,1002,private,a,b\n@,6000,,private,a,b";
        assert_eq!(references(rows, None), Ok(vec![None, None]));
        assert_eq!(
            references(rows, Some("invoice")),
            Ok(vec![Some("1002".to_owned()), None])
        );
        assert_eq!(references(rows, Some("order")), Err(1));
        assert_eq!(references(rows, Some("memo")), Err(1));
        assert_eq!(
            references("@,5000,A\n@,6000,a\u{202e}b", Some("Invoice")),
            Err(3)
        );
    }

    #[test]
    fn a_reference_is_read_unchanged_or_refused() {
        for (cell, expected) in [
            (&br#""Order ""Blue""""#[..], Some("Order \"Blue\"")),
            (b"pipe 3\"", Some("pipe 3\"")),
            (b"=5", Some("=5")),
            (b"=\"007\"", Some("007")),
            (b" \"007\" ", Some("007")),
            (b"'007", Some("007")),
            (b"#12", Some("#12")),
            (b"12E45", Some("12E45")),
            ("Zo\u{eb}".as_bytes(), Some("Zo\u{eb}")),
            (b"\xd1\xf7\xb8\xf2 17", None),
            (b"1.23457E+11", None),
            (b"\"1,23457E+11\"", None),
            (b"#N/A", None),
            (b"#REF!", None),
        ] {
            let file = [b"address,amount_sat,no\n", A.as_bytes(), b",5000,", cell].concat();
            let read = parse_file(&file, with_references(Some("no")))
                .map(|(it, _)| it[0].1.reference.clone());
            let expected = expected.map(|it| it.parse::<Reference>().ok());
            assert_eq!(read.map_err(|it| it.0), expected.ok_or(2), "{cell:?}");
        }
    }

    #[test]
    fn a_file_in_a_code_page_is_refused_with_its_line() {
        for name in [&b"Zo\xeb"[..], b"\xb7\xbf\xd7\xe2", b"\xc0\xed\xed\xe0"] {
            let file = [
                b"address;amount_sat;name\r\n",
                A.as_bytes(),
                b";4500;",
                name,
            ]
            .concat();
            let (line, reason) = parse(&file).map(drop).expect_err("refused");
            assert_eq!(line, 2);
            assert!(reason.contains("CSV UTF-8"), "{reason}");
        }
    }
}
