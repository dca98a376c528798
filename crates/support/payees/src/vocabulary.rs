//! The words of column titles and currencies. Each list is separated by spaces.

use synod_payment_text::Ticker;

use super::amount::is_payable;

/// Words that name an amount.
pub(super) const AMOUNTS: &str = "amount value sum";
/// Words that name an amount, or the payment's number.
pub(super) const PAYMENTS: &str = "payment payout";
/// Words that do not change the meaning of an amount's title.
const FILLERS: &str = "in to send pay due";
/// Words in the titles of other numbers that might be the one to pay.
const TOTALS: &str = "total net gross due owed pay payable send amt";
/// Words in the titles of numbers that are never the one to pay.
pub(super) const IDENTIFIERS: &str = "# № id no nr number ref reference date";
/// Words in the titles of numbers that often accompany an amount.
pub(super) const DETAILS: &str = "fee fees price rate balance";
/// Titles of labels, the preferred first.
pub(super) const LABELS: &str = "label memo note description name";
pub(super) const UNIT_TITLES: &str = "unit currency ccy denomination";
pub(super) const TRANSLATED_UNIT_TITLES: &str =
    "währung devise moneda moeda valuta waluta валюта 通貨 货币 币种";
/// Titles of a column that says what is paid, but not in which unit.
const ASSET_TITLES: &str = "asset coin token ticker symbol";
/// Words that a unit follows, as in "Currency: X".
pub(super) const INTRODUCTIONS: &str = "amount amounts values figures currency unit units";
/// Words that follow "in" without being a unit.
const MONTHS: &str =
    "january february march april may june july august september october november december";
/// Units in any letter case.
const OTHER_UNITS: &str = "mbtc ubtc µbtc μbtc bits msat msats ksat ksats usd eur gbp jpy cny rmb chf cad aud inr brl mxn \
    dollar dollars euro euros pounds cents usdt usdc eth ltc bch xmr doge xrp \
    sek nok dkk pln czk huf nzd hkd sgd zar krw kr zł rupees francs pesos 元 円 \
    renminbi baht rupee rupiah ringgit peso reais shekels dirhams rubles roubles hryvnia zloty \
    forint kronor kroner kč руб грн 원 千円 万円 日元 美元 人民币";
/// Words that multiply or divide a currency. They can only get a file refused.
pub(super) const SCALES: &str =
    "thousand thousands million millions minor cent centimes tsd tausend mio milliers miles";
/// Currencies that may also be names or words, so that their position decides.
const CURRENCY_NAMES: &str = "yen yuan won lira lire naira afghani ariary balboa birr bolivar boliviano cedi cent colon \
    cordoba dalasi denar dinar dirham dólares dong dram escudo ether florin franc franken ft gourde guarani guilder kina kip \
    koruna krona krone kronen kwacha kwanza kyat lari lei lek lempira leone leu lev leva manat metical pataca pence pfund \
    pound pula quetzal rand real rial riel riyal rm rouble rp rs ruble shekel shilling sol soles som somoni sterling taka \
    tenge tl tugrik złoty рублей евро";
/// Further currency codes (ISO 4217), in capitals only: many are also names or words.
const CURRENCY_CODES: &str = "AED AFN ALL AMD ANG AOA ARS AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BOB BSD BTN BWP BYN BZD CDF \
    CLP COP CRC CUP CVE CZK DJF DKK DOP DZD EGP ERN ETB FJD FKP GEL GHS GIP GMD GNF GTQ GYD HKD HNL HTG HUF IDR ILS IQD IRR \
    ISK JMD JOD KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MYR \
    MZN NAD NGN NIO NOK NPR NZD OMR PAB PEN PGK PHP PKR PLN PYG QAR RON RSD RUB RWF SAR SBD SCR SDG SEK SGD SHP SLE SOS SRD \
    SSP STN SYP SZL THB TJS TMT TND TOP TRY TTD TWD TZS UAH UGX UYU UZS VES VND VUV WST XAF XBT XCD XOF XPF YER ZAR ZMW ZWG";

/// The longest sign with its country, as in US$.
const MAX_SIGN_CHARS: usize = 3;
/// The longest word that is taken apart.
const MAX_JOINED_BYTES: usize = 32;

pub(super) fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

pub(super) fn has_any(title: &[String], list: &str) -> bool {
    title.iter().any(|word| is_in(list, word))
}

/// Splits a text at spaces and punctuation. Symbols, such as `#`, `%` and currency signs, are kept.
pub(super) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| {
        c.is_whitespace()
            || (c.is_ascii_punctuation() && !"#%$?\\".contains(c))
            || "–—（）：".contains(c)
    })
    .filter(|token| !token.is_empty())
    .map(|token| match token.trim_matches(['?', '\\']) {
        "" => token,
        word => word,
    })
}

/// Returns the words of a title, however a program has joined them: `Amount Due`, `amount_due`, `amountDue` or `AMOUNTDUE`.
pub(super) fn pieces(title: &str) -> Vec<&str> {
    let mut pieces = Vec::new();
    for mut rest in tokens(title) {
        while !rest.is_empty() {
            let word = || joined_word_bytes(&rest[..first_word_bytes(rest)]);
            let (first, after) = rest.split_at(known_word_bytes(rest).unwrap_or_else(word));
            pieces.push(first);
            rest = after;
        }
    }
    pieces
}

/// A word ends at `#`, and where its case or kind of character changes. A single letter is a prefix, as in mBTC.
fn first_word_bytes(text: &str) -> usize {
    let mut pairs = text.char_indices().skip(1).zip(text.chars()).enumerate();
    let end = pairs.find(|(count, ((at, this), before))| {
        let is_capitalized = text[*at..].chars().nth(1).is_some_and(char::is_lowercase);
        (*count > 0 && this.is_uppercase() && (before.is_lowercase() || is_capitalized))
            || this.is_numeric() != before.is_numeric()
            || [*this, *before].contains(&'#')
    });
    end.map_or(text.len(), |(_, ((at, _), _))| at)
}

pub(super) fn is_known(word: &str) -> bool {
    let numbers = [AMOUNTS, PAYMENTS, FILLERS, TOTALS, IDENTIFIERS, DETAILS];
    let mut lists = numbers.iter().chain(&[LABELS, UNIT_TITLES, "address code"]);
    let lower = word.to_lowercase();
    is_payable(word) || is_unit_word(word) || lists.any(|it| is_in(it, &lower))
}

fn splits(text: &str) -> impl DoubleEndedIterator<Item = (&str, &str)> {
    let length = Some(text.len()).filter(|it| *it <= MAX_JOINED_BYTES);
    (1..=length.unwrap_or(0)).filter_map(|at| text.split_at_checked(at))
}

/// Returns the length of the first word of a text that consists of known words.
fn known_word_bytes(text: &str) -> Option<usize> {
    let is_end = |rest: &str| rest.is_empty() || known_word_bytes(rest).is_some();
    let split = splits(text).rfind(|(first, rest)| is_known(first) && is_end(rest));
    split.map(|(first, _)| first.len())
}

/// The same if a part is unknown, as in STILLDUE and NETSALARY. The lengths keep "paid", "valeur" and "network" whole.
fn joined_word_bytes(text: &str) -> usize {
    let tail = splits(text).find(|(head, it)| head.len() > 3 && it.len() > 2 && is_known(it));
    let head = splits(text).rfind(|(it, _)| money().any(|word| it.eq_ignore_ascii_case(word)));
    let head = head.filter(|(_, rest)| rest.len() > 3 && text.len() > 7);
    known_word_bytes(text)
        .or_else(|| tail.map(|(head, _)| joined_word_bytes(head)))
        .unwrap_or(head.map_or(text, |it| it.0).len())
}

/// Returns the same words in lowercase.
pub(super) fn words(title: &str) -> Vec<String> {
    Vec::from_iter(pieces(title).into_iter().map(str::to_lowercase))
}

/// Returns whether a lowercase word names the network's coin. Security: the title `value` names no unit, whatever the ticker.
pub(super) fn is_ticker(word: &str) -> bool {
    let is_title = is_in(AMOUNTS, word) || is_in(PAYMENTS, word) || is_in(FILLERS, word);
    let word = if is_in("euro euros", word) {
        "€"
    } else {
        word
    };
    word.parse().is_ok_and(is_ticker_sign) || (Ticker::is_current(word) && !is_title)
}

/// Returns whether a character is the currency sign of the network's coin.
pub(super) fn is_ticker_sign(sign: char) -> bool {
    match sign {
        '€' => Ticker::is_current("EUR"),
        '$' => Ticker::is_current("USD"),
        '£' => Ticker::is_current("GBP"),
        '¥' | '￥' => Ticker::is_current("JPY") || Ticker::is_current("CNY"),
        _ => false,
    }
}

/// Returns whether a word is a currency or unit other than sat and BTC, and could be nothing else.
pub(super) fn is_certain_unit(word: &str) -> bool {
    let is_sign = |c| matches!(c, '$' | '¢'..='¥' | '฿' | '₠'..='₾' | '￥');
    let is_symbol = word.ends_with(is_sign) && word.chars().count() <= MAX_SIGN_CHARS;
    is_symbol || is_unit_word(word)
}

fn is_unit_word(word: &str) -> bool {
    // Thousands or millions, as in kEUR and TEUR.
    let scaled = word.strip_prefix(['k', 'K', 'T', 'm', 'M']);
    scaled.is_some_and(is_payable) || is_in(OTHER_UNITS, &word.to_lowercase())
}

pub(super) fn is_other_unit(word: &str) -> bool {
    is_certain_unit(word) || is_in(CURRENCY_CODES, word)
}

/// Returns whether a word may be a currency sign, or what a code page has left of one.
pub(super) fn may_be_sign(word: &str) -> bool {
    // Arrows, check marks and emoji.
    let is_picture = |c: char| matches!(c, '\u{2190}'..='\u{2bff}' | '\u{fe0f}' | '\u{1f000}'..);
    let mut foreign = word.chars().filter(|c| !c.is_ascii() && !is_picture(*c));
    let length = word.chars().count();
    let is_sign = |c: char| !c.is_alphanumeric() && !"№°·•…‘’“”«»".contains(c);
    let is_symbol = length <= MAX_SIGN_CHARS && foreign.clone().any(is_sign);
    // Excel writes `?` for a sign that the code page lacks. Yen and won have the code of the backslash.
    let is_substitute = word.chars().all(|c| matches!(c, '?' | '\\'));
    // A single character of a code page can be valid UTF-8 by chance.
    let is_unreadable = length == 1 && foreign.next().is_some();
    is_symbol || is_substitute || is_unreadable
}

pub(super) fn is_currency_name(word: &str) -> bool {
    let word = word.to_lowercase();
    is_in(CURRENCY_NAMES, &word) || is_in(CURRENCY_NAMES, word.trim_end_matches('s'))
}

pub(super) fn is_only(title: &[String], list: &str) -> bool {
    title.len() == 1 && has_any(title, list)
}

/// Returns whether a word in the place of a unit is neither a month nor a number, nor fit for the title of amounts.
pub(super) fn is_unknown(word: &str) -> bool {
    let word = word.to_lowercase();
    !is_in(MONTHS, &word) && !word.contains(char::is_numeric) && !is_amount_title(&[word])
}

/// Returns whether a cell is a word that passes a test, or two as in "US dollars". "45 USD" has its own number.
pub(super) fn is_unit_cell(cell: &str, is_unit: impl Fn(&str) -> bool) -> bool {
    tokens(cell).count() <= 2 && !cell.contains(char::is_numeric) && tokens(cell).any(is_unit)
}

pub(super) fn is_address_title(title: &[String]) -> bool {
    title == ["to"] || (has_any(title, "address") && !title.iter().any(|it| it.contains("mail")))
}

pub(super) fn is_scale(before: &str, word: &str) -> bool {
    let is_round = is_in("100 1000 1000000", word) || word.starts_with("000");
    is_round && (before == "1" || !before.starts_with(char::is_numeric))
}

pub(super) fn names_units(title: &[String]) -> bool {
    has_any(title, UNIT_TITLES) || has_any(title, ASSET_TITLES)
}

/// Returns the words of a title of units that the title of the amounts lacks, as "fee" in "Fee currency".
pub(super) fn unit_owners<'w>(title: &'w [String], own: &[String]) -> Vec<&'w String> {
    let lists = [UNIT_TITLES, ASSET_TITLES, AMOUNTS, PAYMENTS, "code"];
    let is_other = |word: &&String| !own.contains(word) && !lists.iter().any(|it| is_in(it, word));
    Vec::from_iter(title.iter().filter(|it| names_units(title) && is_other(it)))
}

/// Returns whether a title names an amount or its unit, and nothing else.
pub(super) fn is_amount_title(title: &[String]) -> bool {
    let is_amount = |it: &String| is_payable(it) || money().any(|word| word == it);
    title.iter().any(is_amount) && title.iter().all(|it| is_amount(it) || is_in(FILLERS, it))
}

/// Returns whether a title has a word for an amount. A long one also counts as a part, as in "subtotal".
pub(super) fn names_money(title: &[String]) -> bool {
    money().any(|it| (title.iter()).any(|word| word == it || (it.len() > 4 && word.contains(it))))
}

fn money() -> impl Iterator<Item = &'static str> {
    ([AMOUNTS, PAYMENTS, TOTALS].into_iter()).flat_map(|list| list.split(' '))
}

/// Returns whether a title is like "Network fee" or "Pay rate", and not like "Net after fee" or "Balance due".
pub(super) fn is_detail_title(title: &[String]) -> bool {
    let count = title.iter().filter(|it| !is_payable(it)).count();
    has_any(title, DETAILS)
        && (!names_money(title) || (count == 2 && has_any(title, "fee fees rate")))
}

/// Returns the words of a title. In a file of first balances, "Opening balance" is one of amounts.
pub(super) fn amount_words(title: &[String], has_balances: bool) -> Vec<String> {
    let is_balance = has_balances && has_any(title, "balance balances");
    let is_amount = |it: &str| is_balance && is_in("balance balances first initial opening", it);
    let words = (title.iter()).map(|it| if is_amount(it) { "amount" } else { it });
    words.map(str::to_owned).collect()
}
