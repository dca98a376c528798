//! A file is paid only if it has one reading: layouts of real exports, and two seeded properties.

use synod_payees::{LineError, Options};
use synod_wallet_core::{
    amount::Ticker,
    bitcoin::secp256k1::rand::{Rng, SeedableRng, rngs::StdRng, seq::SliceRandom},
};

use super::parse_file;

/// `@` in a file.
const PAYEE: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
/// `^` in a file.
const SENDER: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
const CENT: u64 = 1_000_000;

/// Returns the amounts in hundredths of a coin, which must all go to the payee, and the warnings.
fn read(ticker: &str, text: &str, options: Options) -> Result<(Vec<u64>, Vec<String>), LineError> {
    let file = text.replace('@', PAYEE).replace('^', SENDER);
    let parse = || parse_file(file.as_bytes(), options);
    let (rows, doubts) = Ticker::with(ticker.parse().ok(), parse)?;
    let cents = rows.iter().map(|(_, it)| {
        let sat = it.amount.expect("an amount").to_sat();
        assert_eq!(
            (it.address.to_string(), sat % CENT),
            (PAYEE.to_owned(), 0),
            "{text}"
        );
        sat / CENT
    });
    Ok((cents.collect(), doubts.warnings))
}

fn chosen<'o>(address: Option<&'o str>, amount: Option<&'o str>) -> Options<'o> {
    Options {
        address_column: address,
        amount_column: amount,
        ..Options::default()
    }
}

fn refusal(ticker: &str, text: &str, options: Options) -> String {
    read(ticker, text, options).expect_err(text).1
}

fn paid_25() -> Result<(Vec<u64>, Vec<String>), LineError> {
    Ok((vec![2500], Vec::new()))
}

#[test]
fn an_export_with_one_reading_needs_no_option() {
    for (ticker, text) in [
        (
            "EUR",
            "Date,Invoice,Address,Amount,Currency,Note\n2026-05-01,1001,@,25.00,EUR,12.50",
        ),
        ("EUR", "Address,Amount (EUR),Invoice\n@,25,1001"),
        (
            "EUR",
            "InvoiceNo,PaymentID,DueDate,WalletAddress,AmountEUR\n17,1001,20260501,@,25",
        ),
        (
            "EUR",
            "paymentid;valuedate;walletaddress;amount€\n1001;01.05.2026;@;25",
        ),
        ("EUR", "#,Recipient,Amount (EUR)\n1,@,25"),
        (
            "EUR",
            "Employee,Staff no,Wallet,Pay rate,Net pay (€)\nAnn,4711,@,12.50,25.00",
        ),
        (
            "EUR",
            "Name,Street address,Email address,Address,Amount\nAnn,12 Main St,a,@,25eur",
        ),
        (
            "EUR",
            "IBAN,Address,Amount,Currency\nFR7630006000011234567890189,@,25,EUR",
        ),
        (
            "EUR",
            "Address,Amount,Currency,Fee,Fee currency\n@,25.00,EUR,0.30,USD",
        ),
        (
            "EUR",
            "Address;Amount;Währung;Balance;VAT %\n@;25,00;EUR;1.975,00;5,5",
        ),
        (
            "EUR",
            "Address,Total,Currency,Business unit,Payment method\n@,25,EUR,OPS,SEPA",
        ),
        ("EUR", "Address,amount_eur,Country,Memo\n@,25,DE,Euro trip"),
        (
            "EUR",
            "ALL STAFF PAYROLL\nAmounts in EUR\nExported Sat 9 Jan 2027\nAddress,Amount (€)\n@,25",
        ),
        (
            "EUR",
            "Account;FR7630006000011234567890189\nPeriod;May\nAddress;Amount (EUR)\n@;25",
        ),
        (
            "",
            "Time,Coin,Network,Amount (BTC),Network fee (BTC),Address\n2026-05-01 10:00,BTC,Bitcoin,25,0.0002,@",
        ),
        (
            "",
            "Rate: 90000 USD per BTC\nAddress,Amount (USD),Amount (BTC),BTC price\n@,2250000.00,25.0,90000.00",
        ),
        (
            "",
            "Bitcoin payroll\nAddress,amount_sat,Network\n@,2500000000,Bitcoin",
        ),
        ("", "Amounts in sat or BTC\n@,2500000000sat"),
    ] {
        assert_eq!(read(ticker, text, Options::default()), paid_25(), "{text}");
    }
}

#[test]
fn two_columns_of_amounts_need_the_option() {
    for (text, title, number) in [
        (
            "Payment,Name,Address,Total,Currency\n1001,Ann,@,25.00,EUR",
            "Total",
            "4",
        ),
        (
            "Payment,Address,Salary,Currency\n1001,@,25,EUR",
            "salary",
            "3",
        ),
        (
            "Address,Amount,Amount Due,Currency\n@,1200,25,EUR",
            "amount_due",
            "3",
        ),
        (
            "Address,Amount,Amount Due\n@,€900.00,€25.00",
            "Amount Due",
            "3",
        ),
        (
            "Address,Amount,Paid,Outstanding,Unit\n@,125.00,100.00,25.00,EUR",
            "Outstanding",
            "4",
        ),
        (
            "Address,Amount,Balance,Currency\n@,125,25,EUR",
            "Balance",
            "3",
        ),
        (
            "Address,Amount (€),Tax (€),Net pay (€)\n@,30.00,5.00,25.00",
            "Net pay (€)",
            "4",
        ),
        (
            "Address,amount_eur,Value (€)\n@,25,14.20",
            "amount_eur",
            "2",
        ),
        ("Address,amount_eur,Subtotal\n@,25,21", "amount_eur", "2"),
        ("Address,amount_eur,Net\n@,25,(21.00)", "amount_eur", "2"),
        (
            "Address,amount_eur,Amount due (USD)\n@,25,10",
            "amount_eur",
            "2",
        ),
        ("Address,Amount,Total,Currency\n@,,25,EUR", "Total", "3"),
        (
            "Empfänger;Brutto;Netto;Währung\n@;30,00;25,00;EUR",
            "netto",
            "3",
        ),
        (
            "Address,Source amount,Source currency,Target amount,Target currency\n@,27.10,USD,25.00,EUR",
            "Target amount",
            "4",
        ),
        ("1001,@,25 EUR", "3", "3"),
        ("@;12 €;25 €", "3", "3"),
    ] {
        let message = refusal("EUR", text, Options::default());
        assert!(
            message.contains("could hold the amount"),
            "{text}: {message}"
        );
        for name in [title, number] {
            assert_eq!(
                read("EUR", text, chosen(None, Some(name))),
                paid_25(),
                "{text}"
            );
        }
    }
}

#[test]
fn a_refusal_shows_the_columns_with_the_values_of_a_row() {
    let text = "Payment,Address,Total,Currency\n,@,30.00,EUR\n1001,@,25.00,EUR";
    let (line, message) = read("EUR", text, Options::default()).expect_err(text);
    let shown = "column 1 'Payment' has '1001', column 3 'Total' has '25.00'; choose one with --amount-column";
    assert!(line == 3 && message.contains(shown), "{line}: {message}");
}

#[test]
fn a_lone_column_with_an_unknown_title_needs_the_option() {
    for title in ["Salary", "Paid", "Balance", "Betrag"] {
        let text = format!("Address,{title},Currency\n@,25.00,EUR");
        assert!(refusal("EUR", &text, Options::default()).contains("--amount-column"));
        assert_eq!(read("EUR", &text, chosen(None, Some(title))), paid_25());
    }
}

#[test]
fn two_columns_of_addresses_need_the_option() {
    for text in [
        "From address,To,Amount (EUR)\n^,@,25",
        "Old address,New wallet,Amount (EUR)\n^,@,25",
        "Address,To,Amount (EUR)\n,@,25",
        "^,@,25eur",
    ] {
        assert!(refusal("EUR", text, Options::default()).contains("--address-column"));
        assert_eq!(
            read("EUR", text, chosen(Some("2"), None)),
            paid_25(),
            "{text}"
        );
    }
    // The sender is not paid for want of a valid payee.
    for text in [
        "From address,To,Amount (EUR)\n^,@x,25",
        "From address,To,Amount (EUR)\n^,bitcoin:@,25",
        "From address,To,Amount (EUR)\n^,1BvBMSEYstWetqTFn5Au4m4GFg7xJaNVN2,25",
        "From,To address,Amount (EUR)\n^,bob,25",
    ] {
        assert!(refusal("EUR", text, Options::default()).contains("--address-column"));
    }
}

#[test]
fn an_option_must_name_exactly_one_column() {
    let text = "Address,Amount,Amount,2,Unit\n@,25,30,40,EUR";
    for name in ["Amount", "2", "0", "6", "", "Total"] {
        let message = refusal("EUR", text, chosen(None, Some(name)));
        assert!(message.contains("exactly one column"), "{name}: {message}");
    }
    assert!(read("EUR", text, chosen(None, Some("1"))).is_err());
}

#[test]
fn a_title_has_the_same_words_however_it_is_joined() {
    for title in [
        "Amount Due",
        "amount_due",
        "amount-due",
        "amount.due",
        "AmountDue",
        "amountDue",
        "amountdue",
        "AMOUNTDUE",
        "netPay",
        "NETPAY",
        "amount2",
        "openAmt",
    ] {
        let text = format!("Address,Amount,{title},Currency\n@,900,25,EUR");
        assert!(
            refusal("EUR", &text, Options::default()).contains("could hold"),
            "{title}"
        );
    }
    for title in [
        "Amount EUR",
        "amountEur",
        "AmountEUR",
        "EURAmount",
        "amounteur",
        "AmountInEUR",
        "Amount..EUR.",
    ] {
        let text = format!("Address,{title}\n@,25");
        assert_eq!(read("EUR", &text, Options::default()), paid_25(), "{title}");
    }
}

#[test]
fn units_that_disagree_are_refused_with_any_option() {
    for (ticker, text) in [
        (
            "EUR",
            "Amounts in cents\nAddress,Amount,Currency\n@,1250,EUR",
        ),
        ("EUR", "All amounts in USD\nAddress,Amount (EUR)\n@,40.00"),
        ("EUR", "Amounts in thousands\nAddress,Amount (EUR)\n@,40"),
        ("EUR", "Payroll (in thousands)\nAddress,Amount (EUR)\n@,40"),
        ("EUR", "Amounts in EUR '000\nAddress,Amount (EUR)\n@,40"),
        ("EUR", "Payroll TEUR\n@,40 EUR"),
        ("EUR", "Currency:,CHF\nAddress,Amount (EUR)\n@,40"),
        ("EUR", "@,40 EUR\n# all in USD"),
        ("EUR", "Address;Amount (€);Währung\n@;12,50;CHF"),
        ("EUR", "Address,Amount (EUR),Cur\n@,12,EUR\n@,12,RUB"),
        ("EUR", "Address,Amount (EUR),Invoice currency\n@,12,USD"),
        ("EUR", "Address,Amount (EUR),Asset\n@,12,SOL"),
        ("EUR", "Address,Amount (USD),Currency\n@,12,EUR"),
        ("EUR", "Address,amountCents,Currency\n@,1250,EUR"),
        ("EUR", "Address,amount_kEUR,Currency\n@,12,EUR"),
        ("EUR", "Address,amount_eur_minor\n@,1250"),
        ("EUR", "Address,Amount (thousands),Currency\n@,12,EUR"),
        (
            "EUR",
            "Address,Target amount,Target currency,Currency\n@,12,USD,EUR",
        ),
        ("EUR", "@,12 EUR,USD"),
        ("EUR", "Address,Amount,Currency\n@,120.20,EUR\n@,0.25,BTC"),
        ("EUR", "@,120 €\n@,0.25btc"),
        ("EUR", "Address,Amount (BTC),Value (EUR)\n@,0.25,20000"),
        ("EUR", "Payroll in EUR\nAddress,Amount (BTC)\n@,0.25"),
        ("", "Amounts in BTC\nAddress,amount_sat\n@,5000"),
        ("", "Payroll in sats\n@,1btc"),
        ("", "Address,amount_mBTC\n@,5000"),
        ("", "Address,amount_btc,In\n@,5000,sat"),
        ("", "Address,amount_sat,Währung\n@,50000,EUR"),
    ] {
        refusal(ticker, text, Options::default());
        let message = refusal(ticker, text, chosen(Some("1"), Some("2")));
        assert!(
            message.contains("unit") || message.contains("names both"),
            "{text}: {message}"
        );
    }
    for (ticker, text) in [
        ("", "Address,Amount,Unit\n@,1000000,sat\n@,2,BTC"),
        ("EUR", "@,1000000sat\n@,2 €"),
    ] {
        assert_eq!(
            read(ticker, text, Options::default()),
            Ok((vec![1, 200], vec![]))
        );
    }
}

#[test]
fn a_line_with_an_amount_is_paid_refused_or_named() {
    for (text, line) in [
        ("Invoice,Address,amount_eur\n#inv-12,,40\n13,@,25", 2),
        ("Bob,,40\nName,Address,amount_eur\nAnn,@,25", 1),
        ("@,25eur\n// Bob,to follow,40eur", 2),
        ("address,amount_eur\n@,25\n# total,25", 3),
    ] {
        let (cents, warnings) = read("EUR", text, Options::default()).expect(text);
        assert_eq!(cents, [2500], "{text}");
        assert!(
            warnings[0].starts_with(&format!("line {line} is not paid")),
            "{warnings:?}"
        );
    }
    for (text, line) in [
        ("40eur,\n25eur,@", 1),
        (
            "Name,Address,amount_eur\nBob,address to follow,40\nAnn,@,25",
            2,
        ),
        ("Name,Wallet,amount_eur\nBob,,40\nAnn,@,25", 2),
        ("Name,Address,amount_eur\nAnn,@,25\nTotal,,25", 3),
    ] {
        assert_eq!(
            read("EUR", text, Options::default()).map_err(|it| it.0),
            Err(line),
            "{text}"
        );
    }
}

#[test]
fn the_option_does_not_pay_a_part_of_a_number() {
    for text in [
        "address,amount_eur,label\n@,12,50",
        "address,amount_eur,invoice\n@,12,50\n@,30",
        "address,amount_eur,invoice\n@,12,000",
        "address,amount_eur,invoice\n@,1,250,17",
    ] {
        refusal("EUR", text, chosen(None, Some("amount_eur")));
    }
}

/// A title, and the cell of a row. `{}` is a number that differs from row to row, and from the amount.
type Extra = (&'static str, &'static str);

/// Columns that leave a file with a clear title one reading.
const HARMLESS: [Extra; 10] = [
    ("Date", "2026-05-01"),
    ("Value date", "20260501"),
    ("Invoice", "20{}"),
    ("Payment no", "{}"),
    ("Employee ID", "{}"),
    ("Name", "Miller, Ann"),
    ("Note", "order {}"),
    ("Status", "approved"),
    ("Fee", "0.{}"),
    ("Balance", "9{}00.00"),
];
/// Columns that may need an option.
const RIVALS: [Extra; 12] = [
    ("Payment", "{}"),
    ("Amount", "{}.50"),
    ("Amount due", "{}"),
    ("Total", "{}"),
    ("Gross pay", "{}.10"),
    ("Paid", "{}.00"),
    ("Tax", "{} EUR"),
    ("Value EUR", "{}"),
    ("Value USD", "{}.00"),
    ("Hours", "{}"),
    ("From address", "^"),
    ("Sender", "^"),
];
/// Lines above the table that agree with its unit, and some that do not.
const LINES: [&str; 3] = ["Payroll May", "Amounts in EUR", "# approved by Ann"];
const OTHER_LINES: [&str; 3] = ["Amounts in sat", "Amounts in USD", "Bitcoin"];

/// A table in euros. The addresses are in the first of its columns, and the amounts in the second.
struct Sheet {
    lines: Vec<&'static str>,
    /// The title and the cells of each column.
    columns: Vec<(String, Vec<String>)>,
    /// The columns as the file has them.
    order: Vec<usize>,
    delimiter: &'static str,
    cents: Vec<u64>,
    has_clear_title: bool,
}

fn pick<T: Copy>(rng: &mut StdRng, choices: &[T]) -> T {
    *choices.choose(rng).expect("there are choices")
}

impl Sheet {
    fn new(rng: &mut StdRng) -> Self {
        let is_whole = rng.gen_bool(0.5);
        let step = if is_whole { 100 } else { 1 };
        let cents =
            Vec::from_iter((0..rng.gen_range(1..4_u8)).map(|_| rng.gen_range(1..100_u64) * step));
        let (title, has_clear_title) = pick(
            rng,
            &[
                ("Amount", true),
                ("Amount to pay", true),
                ("Total", false),
                ("Payment", false),
                ("Net pay", false),
                ("Salary", false),
            ],
        );
        let (in_title, in_cell) = pick(rng, &[(" EUR", ""), ("", " EUR"), ("", " €"), ("", "")]);
        let cells = cents.iter().map(|it| match is_whole {
            true => format!("{}{in_cell}", it / 100),
            false => format!("0.{it:02}{in_cell}"),
        });
        let mut sheet = Self {
            lines: Vec::new(),
            columns: Vec::new(),
            order: Vec::new(),
            delimiter: pick(rng, &[",", ";", "\t"]),
            cents: cents.clone(),
            has_clear_title,
        };
        let address = pick(rng, &["Address", "Wallet address", "To"]);
        sheet.add(rng, (address, "@"));
        sheet.push(rng, &format!("{title}{in_title}"), cells.collect());
        if in_title.is_empty() && in_cell.is_empty() {
            sheet.add(rng, ("Currency", "EUR"));
        }
        sheet
    }

    /// Adds a column in any place, with its title joined in any way.
    fn push(&mut self, rng: &mut StdRng, title: &str, cells: Vec<String>) {
        let words = title.split(' ');
        let title = match rng.gen_range(0..3_u8) {
            0 => title.to_owned(),
            1 => Vec::from_iter(words).join("_").to_lowercase(),
            _ => String::from_iter(words.map(|it| it[..1].to_uppercase() + &it[1..])),
        };
        self.order
            .insert(rng.gen_range(0..=self.order.len()), self.columns.len());
        self.columns.push((title, cells));
    }

    fn add(&mut self, rng: &mut StdRng, (title, cell): Extra) {
        let numbers = self
            .cents
            .iter()
            .map(|_| rng.gen_range(1001..9999_u16).to_string());
        let cells = numbers.map(|it| cell.replace("{}", &it)).collect();
        self.push(rng, title, cells);
    }

    fn text(&self) -> String {
        let row = |at: Option<usize>| {
            let cells = self.order.iter().map(|column| {
                let (title, cells) = &self.columns[*column];
                match at.map_or(title, |at| &cells[at]) {
                    cell if cell.contains(self.delimiter) => format!("\"{cell}\""),
                    cell => cell.clone(),
                }
            });
            Vec::from_iter(cells).join(self.delimiter)
        };
        let rows = [None].into_iter().chain((0..self.cents.len()).map(Some));
        let lines = self.lines.iter().map(ToString::to_string);
        Vec::from_iter(lines.chain(rows.map(row))).join("\n")
    }

    fn paid(&self, options: Options) -> Option<Vec<u64>> {
        read("EUR", &self.text(), options).ok().map(|it| it.0)
    }

    fn number(&self, column: usize) -> String {
        let at = self.order.iter().position(|it| *it == column);
        (at.expect("a column") + 1).to_string()
    }
}

#[test]
fn another_order_column_or_title_pays_the_same_or_is_refused() {
    let (mut rng, mut compared) = (StdRng::seed_from_u64(4), 0);
    for _ in 0..300 {
        let mut sheet = Sheet::new(&mut rng);
        let Some(before) = sheet.paid(Options::default()) else {
            continue;
        };
        assert_eq!(before, sheet.cents, "{}", sheet.text());
        for _ in 0..4 {
            let extra = pick(&mut rng, &[&HARMLESS[..], &RIVALS].concat());
            match rng.gen_range(0..4_u8) {
                0 => sheet.order.shuffle(&mut rng),
                1 => sheet
                    .lines
                    .push(pick(&mut rng, &[LINES, OTHER_LINES].concat())),
                _ => sheet.add(&mut rng, extra),
            }
            if let Some(after) = sheet.paid(Options::default()) {
                assert_eq!(after, before, "{}", sheet.text());
                compared += 1;
            }
        }
    }
    assert!(compared > 300, "only {compared} tables were paid");
}

#[test]
fn the_right_options_always_pay_what_was_meant() {
    let mut rng = StdRng::seed_from_u64(5);
    for _ in 0..300 {
        let mut sheet = Sheet::new(&mut rng);
        sheet
            .lines
            .extend(LINES.into_iter().filter(|_| rng.gen_bool(0.3)));
        for extra in HARMLESS {
            if rng.gen_bool(0.3) {
                sheet.add(&mut rng, extra);
            }
        }
        let meant = Some(sheet.cents.clone());
        if sheet.has_clear_title {
            assert_eq!(sheet.paid(Options::default()), meant, "{}", sheet.text());
        }
        let titles = (sheet.columns[0].0.clone(), sheet.columns[1].0.clone());
        let by_title = chosen(Some(&titles.0), Some(&titles.1));
        assert_eq!(sheet.paid(by_title), meant, "{}", sheet.text());
        for _ in 0..rng.gen_range(1..4_u8) {
            let extra = pick(&mut rng, &RIVALS);
            sheet.add(&mut rng, extra);
        }
        let numbers = (sheet.number(0), sheet.number(1));
        let by_number = chosen(Some(&numbers.0), Some(&numbers.1));
        assert_eq!(sheet.paid(by_number), meant, "{}", sheet.text());
    }
}
