//! The words of column titles and currencies. Each list is separated by spaces.

use synod_payment_text::Ticker;

use super::amount::Unit;

/// Words that name an amount.
const AMOUNTS: &str = "amount value sum";
/// Words that name an amount, or the payment's number.
const PAYMENTS: &str = "payment payout";
/// Words that do not change the meaning of an amount's title.
const FILLERS: &str = "in to send pay due";
/// Words in the titles of other numbers that might be the one to pay.
const TOTALS: &str = "total net gross due owed pay payable send amt";
/// Words in the titles of numbers that are never the one to pay.
const IDENTIFIERS: &str = "# № id no nr number ref reference date";
/// Words in the titles of numbers that often accompany an amount.
const DETAILS: &str = "fee fees price rate balance";
const UNIT_TITLES: &str = "unit currency ccy denomination";
const TRANSLATED_UNIT_TITLES: &str =
    "währung devise moneda moeda valuta waluta валюта 通貨 货币 币种";
/// Titles of a column that says what is paid, but not in which unit.
pub(super) const ASSET_TITLES: [&str; 5] = ["asset", "coin", "token", "ticker", "symbol"];
/// Units in any letter case.
const OTHER_UNITS: &str = "mbtc ubtc µbtc μbtc bits msat msats ksat ksats usd eur gbp jpy cny rmb chf cad aud inr brl mxn \
    dollar dollars euro euros pounds cents usdt usdc eth ltc bch xmr doge xrp \
    sek nok dkk pln czk huf nzd hkd sgd zar krw kr zł rupees francs pesos 元 円 \
    renminbi baht rupee rupiah ringgit peso reais shekels dirhams rubles roubles hryvnia zloty \
    forint kronor kroner kč руб грн 원 千円 万円 日元 美元 人民币";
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

/// Returns the words of a title in lowercase.
pub(super) fn words(title: &str) -> Vec<String> {
    tokens(&title.replace('#', " # "))
        .map(str::to_lowercase)
        .collect()
}

/// Returns whether a lowercase word names the network's coin. Security: the title `value` names no unit, whatever the ticker.
pub(super) fn is_ticker(word: &str) -> bool {
    let is_title = [AMOUNTS, PAYMENTS, FILLERS]
        .iter()
        .any(|list| is_in(list, word));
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

/// Returns whether a text is a currency or unit other than sat and BTC.
pub(super) fn is_other_unit(text: &str) -> bool {
    let is_sign = |c| matches!(c, '$' | '¢'..='¥' | '฿' | '₠'..='₾' | '￥');
    // A sign may follow a country, as in US$.
    let is_symbol = text.ends_with(is_sign) && text.chars().count() <= 3;
    is_symbol || is_in(CURRENCY_CODES, text) || is_in(OTHER_UNITS, &text.to_lowercase())
}

pub(super) fn is_currency_name(word: &str) -> bool {
    let word = word.to_lowercase();
    is_in(CURRENCY_NAMES, &word) || is_in(CURRENCY_NAMES, word.trim_end_matches('s'))
}

pub(super) fn is_translated_unit_title(title: &[String]) -> bool {
    matches!(title, [word] if is_in(TRANSLATED_UNIT_TITLES, word))
}

/// Returns whether a cell beside a number may give it a unit other than sat.
pub(super) fn is_unit_cell(cell: &str) -> bool {
    match Vec::from_iter(tokens(cell))[..] {
        [only] => is_other_unit(only) || Unit::parse(only) == Some(Unit::Btc),
        // "US dollars" and "USD net", but not "45 USD", which has its own number.
        [_, _] => !cell.contains(char::is_numeric) && has_any(&words(cell), OTHER_UNITS),
        _ => false,
    }
}

/// Returns a unit other than sat that a title or comment names. "Bitcoin payroll" names none.
pub(super) fn unit_in_text(text: &str) -> Option<&str> {
    let introduces_unit = has_any(&words(text), "in amount amounts unit units");
    let names_sat = tokens(text).any(|token| Unit::parse(token) == Some(Unit::Sat));
    tokens(text).find(|token| {
        is_other_unit(token) || (introduces_unit && !names_sat && Unit::parse(token).is_some())
    })
}

pub(super) fn is_address_title(title: &[String]) -> bool {
    has_any(title, "address") && !title.iter().any(|word| word.contains("mail"))
}

pub(super) fn is_unit_title(title: &[String]) -> bool {
    has_any(title, UNIT_TITLES)
        && title.iter().all(|word| {
            [UNIT_TITLES, AMOUNTS, PAYMENTS, "code"]
                .iter()
                .any(|list| is_in(list, word))
        })
}

/// Returns whether a title names an amount, at most one unit, and nothing else.
pub(super) fn is_amount_title(title: &[String]) -> bool {
    let is_amount = |word: &String| {
        is_in(AMOUNTS, word) || is_in(PAYMENTS, word) || Unit::parse(word).is_some()
    };
    let mut units: Vec<Unit> = title.iter().filter_map(|word| Unit::parse(word)).collect();
    units.dedup();
    // Without a unit, "Payment due" may be a date and "Payment to" a name.
    let is_filler = |word: &String| !units.is_empty() && is_in(FILLERS, word);
    !title.is_empty()
        && units.len() <= 1
        && title.iter().all(|word| is_amount(word) || is_filler(word))
}

/// As [`is_amount_title`], for titles such as "Balance (ACME)" and "Opening balance".
pub(super) fn is_balance_title(title: &[String]) -> bool {
    let as_amount = title.iter().map(|word| match word.as_str() {
        "balance" | "balances" | "first" | "initial" | "opening" => "amount".to_owned(),
        _ => word.clone(),
    });
    has_any(title, "balance balances") && is_amount_title(&Vec::from_iter(as_amount))
}

/// Returns whether a number under `title` could be meant instead of the one under `chosen`, which may have a unit.
pub(super) fn competes(title: &[String], chosen: &[String], has_unit: bool) -> bool {
    if has_any(title, IDENTIFIERS) {
        return false;
    }
    // A sign does not count, because sheets put it on every column of money, such as the tax.
    if title
        .iter()
        .any(|word| Unit::parse(word).is_some() && !word.contains(is_ticker_sign))
    {
        let is_detail = title.iter().all(|word| {
            is_in(DETAILS, word)
                || word == "in"
                || Unit::parse(word).is_some()
                || is_other_unit(word)
        });
        return !(has_unit && is_detail);
    }
    let is_amount = [AMOUNTS, PAYMENTS, TOTALS]
        .iter()
        .any(|list| has_any(title, list));
    !has_unit && (is_amount || !has_any(chosen, AMOUNTS))
}
