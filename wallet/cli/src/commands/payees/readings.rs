//! A file is paid only if it has one reading: layouts of real exports, and seeded properties.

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
            "Rate: 90000 USD per BTC\nAddress,Amount (BTC),BTC price\n@,25.0,90000.00",
        ),
        (
            "",
            "Bitcoin payroll\nAddress,amount_sat,Network\n@,2500000000,Bitcoin",
        ),
        ("", "Amounts in sat or BTC\n@,2500000000sat"),
        ("", "Address,Amount (sat),Asset\n@,2500000000,BTC"),
        ("EUR", "Address,Amount,ISO currency\n@,25.00,EUR"),
        ("EUR", "Address,Amount,Asset\n@,25,EUR"),
        ("EUR", "Address,Total,Einheit\n@,25,EUR"),
        ("EUR", "Address,Amount,CURRENCYCODE\n@,25.00,EUR"),
        ("EUR", "Address,Total,Currency,Due\n@,25,EUR,2027-01-31"),
        (
            "EUR",
            "Report,May\nAddress,Amount (EUR),Note,2026\n@,25,rent",
        ),
        ("EUR", "Currency: Euro\nAddress,Amount (EUR)\n@,25"),
        ("EUR", "Amounts in Euros\nAddress,Amount (EUR)\n@,25"),
        ("EUR", "Wallet address,Notes,Amount (EUR)\n@,,25"),
        ("EUR", "EUR payments\nAddress,Amount (EUR)\n@,25"),
        ("EUR", "Acme GmbH (Berlin)\nAddress,Amount (EUR)\n@,25"),
        (
            "EUR",
            "Department,Wallet address,Amount (EUR)\nSoftwareentwicklung,@,25",
        ),
        ("EUR", "Euro Trading GmbH\nAddress,Amount (EUR)\n@,25"),
        ("EUR", "Amounts due in Q1\nAddress,Amount (EUR)\n@,25"),
        ("EUR", "Amounts payable in 30 days\n@,25eur"),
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
        (
            "Address,Amount (USD),Amount (EUR)\n@,27.00,25.00",
            "Amount (EUR)",
            "3",
        ),
        (
            "Payment,Address,Salary,Currency\n2027.01,@,25,EUR",
            "Salary",
            "3",
        ),
        (
            "Name;Address;Due;Salary;Currency\nAnn;@;31.01;25;EUR",
            "Salary",
            "4",
        ),
        (
            "Value,Address,Debit,Currency\n270108,@,25,EUR",
            "Debit",
            "3",
        ),
        (
            "Value,Address,Total no VAT,Currency\n1001,@,25,EUR",
            "Total no VAT",
            "3",
        ),
        (
            "Payment,Address,Amount to date,Unit\n1001,@,25,EUR",
            "Amount to date",
            "3",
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
    for title in [
        "Salary",
        "Paid",
        "Balance",
        "Betrag",
        "Due",
        "Payment due",
        "Payment",
    ] {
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
        "From address,To,Amount (EUR)\n^,,25",
        "From address,To,Amount (EUR)\n^,bob,25",
        "From address,To,Amount (EUR)\n^,DE89370400440532013000,25",
        "Sender,Recipient,Amount (EUR)\n^,DE89370400440532013000,25",
        "WALLETADDRESS,AMOUNTEUR,TOADDRESS\n^,25,",
    ] {
        assert!(refusal("EUR", text, Options::default()).contains("--address-column"));
    }
}

#[test]
fn an_option_must_name_exactly_one_column() {
    let text = "Address,Amount,Amount,2,Unit\n@,25,30,40,EUR";
    for name in ["Amount", "2", "0", "6", "", "Total"] {
        let message = refusal("EUR", text, chosen(None, Some(name)));
        let listed = "exactly one of column 1 'Address', column 2 'Amount', ";
        assert!(message.contains(listed), "{name}: {message}");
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
        "NETSALARY",
        "STILLDUE",
        "openbalance",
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
        ("", "Address,Amount (BTC),Asset\n@,0.5,BTC\n@,20,sat"),
        ("EUR", "Address,Amount (EUR),Einheit\n@,25,EUR\n@,5000,sat"),
        ("EUR", "Address,Amount (EUR),Payout unit type\n@,5000,sat"),
        ("EUR", "Address,Amount (EUR),Currency name\n@,25,USD"),
        ("EUR", "Address,Amount (EUR),Currency name\n@,25,US Dollar"),
        ("EUR", "Address,Amount (EUR),Asset name\n@,0.50,Bitcoin"),
        (
            "EUR",
            "Address,Amount (EUR),Currency type\n@,25,EUR\n@,30,TRX",
        ),
        ("EUR", "Address,Amount (EUR),Unit of amount\n@,2,thousands"),
        ("EUR", "Unit: 1000\nAddress,Amount (EUR)\n@,25"),
        ("EUR", "Amounts x 1000\nAddress,Amount (EUR)\n@,25"),
        ("EUR", "Beträge in Tausend EUR\nAddress,Amount (EUR)\n@,25"),
        ("EUR", "Address,SALARYUSD,Currency\n@,25,EUR"),
        ("EUR", "Address,Amount (EUR),Asset\n@,12,SOL"),
        ("EUR", "Address,Amount (USD),Currency\n@,12,EUR"),
        ("EUR", "Address,amountCents,Currency\n@,1250,EUR"),
        ("EUR", "Address,amount_kEUR,Currency\n@,12,EUR"),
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
        ("Address,amount_eur\n@,25\n# Bob 300.00 EUR", 3),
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
        ("Invoice,Address,amount_eur\n#inv-12,,40\n13,@,25", 2),
        ("Invoice,Address,amount_eur\n#1001 Bob,,300.00\n13,@,25", 2),
        ("Address,amount_eur\n@,25\n#12;Bob;300.00", 3),
        ("Amount,Address,Currency\n#300,,EUR\n25,@,EUR", 2),
        ("Account,^\nDate,Address,amount_eur\n2027-01-08,@,25", 1),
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
fn a_row_that_mentions_an_address_is_not_the_header() {
    for amount in ["300,00 EUR", "300"] {
        let text = format!("Name;Wallet;Betrag\nBob;address missing;{amount}\nAnn;@;25 EUR");
        let read = read("EUR", &text, chosen(None, Some("3")));
        assert_eq!(read.map_err(|it| it.0), Err(2), "{text}");
    }
}

#[test]
fn no_other_number_is_paid_for_want_of_a_readable_amount() {
    for title in ["Payment", "Value", "Total", "Due"] {
        for amount in ["25.00 DR", "1,20,000.00", "25,00 brutto", ""] {
            let text = format!("{title};Address;Debit;Currency\n1001;@;{amount};EUR");
            refusal("EUR", &text, Options::default());
        }
    }
    let text = "Payment;Address;Debit;Currency\n1001;@;open;EUR";
    refusal("EUR", text, Options::default());
}

#[test]
fn a_column_of_assets_gives_the_unit_of_amounts_that_cannot_be_satoshis() {
    let text = "Time,Coin,Network,Amount,Fee,Address\n2027-01-08 10:00,BTC,BTC,0.25,0.0001,@";
    assert_eq!(read("", text, Options::default()), Ok((vec![25], vec![])));
    let text = "Address,Amount (EUR),Dept\n@,25,CAD\n@,30,HR";
    assert_eq!(
        read("EUR", text, Options::default()),
        Ok((vec![2500, 3000], vec![]))
    );
    for (ticker, text) in [
        ("", "Address,Amount,Network\n@,50000,Bitcoin"),
        ("", "Address,Total,Asset\n@,900.50,BTC"),
        ("EUR", "Address,Amount,Weekday\n@,1000000,Sat"),
    ] {
        let message = refusal(ticker, text, chosen(None, Some("2")));
        assert!(message.contains("no unit"), "{text}: {message}");
    }
}

#[test]
fn a_word_that_may_scale_the_amounts_is_refused_with_any_option() {
    let lines = [
        "EUR thousands",
        "(thousands)",
        "(Thousands of euros)",
        "Tsd. EUR",
        "Payments, thousand EUR",
        "Salaries in thousands",
        "Payroll in Berlin",
        "Dollar General payroll",
        "Amounts in the table are net",
        "Amount owed to suppliers in Berlin",
        "# in progress",
    ];
    let lines = lines.map(|line| format!("{line}\nAddress,amount_eur\n@,25"));
    let titles = [
        "Amount in Invoice Currency",
        "Amount (outstanding)",
        "Amount EUR brutto",
        "amount_eur_minor",
        "Amount (thousands)",
        "amount_minor",
        "amountMinorUnits",
        "Amount (minor units)",
        "Betrag Cent",
        "Montant (centimes d'euro)",
        "Betrag (Tsd. €)",
        "Amount (k EUR)",
        "Importe (miles de €)",
    ];
    let titles = titles.map(|title| format!("Address,{title},Currency\n@,25,EUR"));
    for text in lines.into_iter().chain(titles) {
        refusal("EUR", &text, Options::default());
        let message = refusal("EUR", &text, chosen(None, Some("2")));
        assert!(message.contains("remove the word"), "{text}: {message}");
    }
}

#[test]
fn another_column_that_may_hold_units_needs_the_option_and_gets_a_warning() {
    for (text, word) in [
        ("Address,amount_eur,Status\n@,25,Won", "Won"),
        ("Address,amount_eur,Weekday\n@,25,Sat", "Sat"),
        ("Address,amount_eur,Invoice currency\n@,25,USD", "USD"),
        ("Address;amount_eur;Salary;Currency\n@;25;27.00;USD", "USD"),
    ] {
        let message = refusal("EUR", text, Options::default());
        assert!(message.contains("--amount-column"), "{text}: {message}");
        let warning = format!("'{word}' is not taken for the unit of the amounts");
        let paid = read("EUR", text, chosen(None, Some("2")));
        assert_eq!(paid, Ok((vec![2500], vec![warning])), "{text}");
    }
}

#[test]
fn a_number_that_may_be_two_cells_names_the_option() {
    let text = "Address,amount_eur,Invoice\n@,25,101";
    assert!(refusal("EUR", text, Options::default()).contains("--amount-column"));
    assert_eq!(read("EUR", text, chosen(None, Some("2"))), paid_25());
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
const RIVALS: [Extra; 17] = [
    ("Payment", "2027.{}"),
    ("Due", "31.01"),
    ("Value", "27{}"),
    ("Net salary", "{}"),
    ("Still due", "{}"),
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

fn is_firm((title, _): Extra) -> bool {
    title.starts_with("Amount") || title.ends_with("EUR")
}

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
    /// How the words of the titles are joined.
    style: u8,
}

const STYLES: u8 = 4;

fn join(title: &str, style: u8) -> String {
    let words = title.split(' ');
    match style {
        0 => title.to_owned(),
        1 => title.replace(' ', "_").to_lowercase(),
        2 => String::from_iter(words.map(|it| it[..1].to_uppercase() + &it[1..])),
        // Without a dictionary, so short a word cannot be found in a longer one.
        _ if title.contains(" no ") => title.to_uppercase(),
        _ => String::from_iter(words).to_uppercase(),
    }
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
                ("Total no tax", false),
                ("Amount to date", false),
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
            style: rng.gen_range(0..STYLES),
        };
        let address = pick(rng, &["Address", "Wallet address", "To"]);
        sheet.add(rng, (address, "@"));
        sheet.push(rng, &format!("{title}{in_title}"), cells.collect());
        if in_title.is_empty() && in_cell.is_empty() {
            sheet.add(rng, ("Currency", "EUR"));
        }
        sheet
    }

    /// Adds a column in any place.
    fn push(&mut self, rng: &mut StdRng, title: &str, cells: Vec<String>) {
        self.order
            .insert(rng.gen_range(0..=self.order.len()), self.columns.len());
        self.columns.push((title.to_owned(), cells));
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
                match at.map_or(join(title, self.style), |at| cells[at].clone()) {
                    cell if cell.contains(self.delimiter) => format!("\"{cell}\""),
                    cell => cell,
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
        let mut meant = Some(sheet.cents.clone());
        for _ in 0..4 {
            let extra = pick(&mut rng, &[&HARMLESS[..], &RIVALS].concat());
            match rng.gen_range(0..12_u8) {
                0..2 => sheet.order.shuffle(&mut rng),
                2..4 => sheet
                    .lines
                    .push(pick(&mut rng, &[LINES, OTHER_LINES].concat())),
                4 => {
                    let title = pick(&mut rng, &["Asset", "Einheit", "Currency name"]);
                    sheet.add(&mut rng, (title, "sat"));
                    meant = None;
                }
                5 => {
                    sheet.columns[1].1[0] += " DR";
                    meant = None;
                }
                // A column that is named firmly is paid beside one that is not named as an amount.
                _ if !sheet.has_clear_title && is_firm(extra) => {}
                _ => sheet.add(&mut rng, extra),
            }
            let paid = sheet.paid(Options::default());
            assert!(paid.is_none() || paid == meant, "{}", sheet.text());
            compared += usize::from(paid.is_some());
            sheet.style = (sheet.style + 1) % STYLES;
            assert_eq!(sheet.paid(Options::default()), paid, "{}", sheet.text());
        }
    }
    assert!(compared > 150, "only {compared} tables were paid");
}

#[test]
fn no_mutation_of_a_file_causes_a_panic() {
    let noise = Vec::from_iter("\",;\t|\n\r#/=()_.- 0Té€₿İ\u{a0}".chars());
    let mut rng = StdRng::seed_from_u64(6);
    for _ in 0..300 {
        let mut sheet = Sheet::new(&mut rng);
        sheet.lines.push(pick(&mut rng, &LINES));
        let extra = pick(&mut rng, &RIVALS);
        sheet.add(&mut rng, extra);
        let mut text = Vec::from_iter(sheet.text().chars());
        for _ in 0..rng.gen_range(1..6_u8) {
            let at = rng.gen_range(0..text.len());
            let end = text.len().min(at + rng.gen_range(0..4_usize));
            text.splice(at..end, [pick(&mut rng, &noise)]);
        }
        let file = String::from_iter(text).replace('@', PAYEE);
        let options = chosen(None, pick(&mut rng, &[None, Some("1"), Some("2")]));
        Ticker::with("EUR".parse().ok(), || {
            drop(parse_file(file.as_bytes(), options));
        });
    }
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
