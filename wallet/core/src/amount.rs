//! Parsing and formatting of amounts and fee rates. Internally all amounts are whole satoshis.

use bdk_wallet::bitcoin::{Amount, FeeRate};
pub use synod_payment_text::{AmountError, MAX_MONEY_SAT, SAT_PER_BTC, Ticker, format_btc};
use synod_payment_text::{parse_decimal, parse_sat};

/// Formats an amount for an error message: in the current [`Ticker`], or without one in satoshis.
pub fn format_amount(sat: u64) -> String {
    match Ticker::current() {
        Some(_) => format_btc(sat),
        None => format!("{sat} sat"),
    }
}

/// Rewrites the amounts in one of the wallet's sentences, such as `5000 sat`, `294 to 546 satoshis` and `0.1 BTC`, in the current [`Ticker`].
///
/// It is for terminals. The sentences themselves cannot change: scripts read them, and some are stored or come from a service.
/// Fee rates stay, and so does an amount that begins a quotation or parenthesis.
pub fn in_coins(sentence: &str) -> String {
    let Some(ticker) = Ticker::current() else {
        return sentence.to_owned();
    };
    let mut words: Vec<String> = Vec::new();
    for word in sentence.split(' ') {
        let unit = word.trim_end_matches([',', ';', ':', '.', ')']);
        let (number, end) = (words.last().map_or("", String::as_str), &word[unit.len()..]);
        let rewritten = match (unit, number.parse()) {
            ("sat" | "satoshis", Ok(sat)) => {
                if let [.., least, to, _] = &mut words[..]
                    && to == "to"
                    && let Ok(least_sat) = least.parse()
                {
                    *least = format_btc(least_sat);
                }
                format_btc(sat)
            }
            ("BTC", _) if parse_decimal(number, 8, number).is_ok() => format!("{number} {ticker}"),
            _ => {
                words.push(word.to_owned());
                continue;
            }
        };
        words.pop();
        words.push(rewritten + end);
    }
    words.join(" ")
}

/// Parses an amount: whole numbers and `sat` are satoshis, `btc` are bitcoin with up to 8 decimals. Units
/// are read in any letter case, with or without a space before them.
///
/// # Errors
/// See [`AmountError`]; zero is refused, and so is a number without a unit if it has a point or there is a ticker.
pub fn parse_amount(text: &str) -> Result<Amount, AmountError> {
    parse_sat(text).map(Amount::from_sat)
}

/// Parses a fee rate in sat/vB with up to three decimals; rounds up to the next sat per 1000 weight units.
///
/// # Errors
/// See [`AmountError`]; zero and rates above 1 BTC/vB are refused.
pub fn parse_fee_rate(text: &str) -> Result<FeeRate, AmountError> {
    let sat_per_kvb = parse_decimal(text.trim(), 3, text).map_err(|error| match error {
        AmountError::TooPrecise(text) => AmountError::RateTooPrecise(text),
        AmountError::Malformed(text) => AmountError::RateMalformed(text),
        AmountError::OutOfRange(text) => AmountError::RateTooHigh(text),
        error => error,
    })?;
    if sat_per_kvb == 0 {
        return Err(AmountError::RateZero(text.to_owned()));
    }
    if sat_per_kvb > SAT_PER_BTC * 1000 {
        return Err(AmountError::RateTooHigh(text.to_owned()));
    }
    Ok(FeeRate::from_sat_per_kwu(sat_per_kvb.div_ceil(4)))
}

/// Formats a fee rate given in sat per 1000 virtual bytes as `1.234 sat/vB`.
pub fn format_rate(sat_per_kvb: u64) -> String {
    format!("{}.{:03} sat/vB", sat_per_kvb / 1000, sat_per_kvb % 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticker_is_a_unit_only_while_it_is_current() {
        Ticker::with("Corsat".parse().ok(), || {
            assert_eq!(format_btc(50_000_000), "0.50000000 CORSAT");
            for text in ["0.5 CORSAT", "0.5corsat", "0.5btc", "50000000sat"] {
                assert_eq!(parse_sat(text), Ok(50_000_000), "{text}");
            }
            assert!(parse_sat("5mcorsat").is_err());
        });
        assert!(parse_sat("5corsat").is_err());
        assert_eq!(format_btc(1), "0.00000001 BTC");
        for text in ["sats", "mBTC", "bits", "X", "ABCDEFGHI", "A1", "<b>", "ÄÖ"] {
            assert!(text.parse::<Ticker>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_number_needs_a_unit_under_a_ticker() {
        Ticker::with("EUR".parse().ok(), || {
            for text in ["1250", " 1250 ", "01250"] {
                let error = parse_amount(text).expect_err(text);
                assert_eq!(error.code(), "amount-malformed");
                assert_eq!(
                    error.to_string(),
                    "'1250' has no unit: write 1250eur for 1250 EUR, or 1250sat for 0.00001250 EUR"
                );
            }
            assert_eq!(parse_sat("1250sat"), Ok(1250));
        });
        assert_eq!(parse_sat("1250"), Ok(1250));
    }

    #[test]
    fn sentences_get_their_amounts_in_the_ticker() {
        for (sentence, expected) in [
            (
                "a limit of 50000000000 sat per day",
                "a limit of 500.00000000 EUR per day",
            ),
            (
                "1 sat, or 0.1 BTC; 2 sat.",
                "0.00000001 EUR, or 0.1 EUR; 0.00000002 EUR.",
            ),
            (
                "from 1 to 500 satoshis, in satoshis",
                "from 0.00000001 EUR to 0.00000500 EUR, in satoshis",
            ),
            ("2 sat/vB  or 0.1 BTC/kvB", "2 sat/vB  or 0.1 BTC/kvB"),
            (
                "'5 sat' (5 sat) in sat or BTC",
                "'5 sat' (5 sat) in sat or BTC",
            ),
        ] {
            assert_eq!(
                Ticker::with("EUR".parse().ok(), || in_coins(sentence)),
                expected
            );
            assert_eq!(in_coins(sentence), sentence);
        }
    }

    #[test]
    fn the_unit_selects_satoshis_or_bitcoin() {
        for (text, sat) in [
            ("50000", 50_000),
            ("50000sat", 50_000),
            ("1 sats", 1),
            ("10000 Sats", 10_000),
            ("1 satoshi", 1),
            ("0.1 BTC", 10_000_000),
            ("0.5btc", 50_000_000),
            ("1BTC", SAT_PER_BTC),
        ] {
            assert_eq!(parse_amount(text).map(Amount::to_sat), Ok(sat), "{text}");
        }
    }

    #[test]
    fn the_error_for_a_decimal_without_a_unit_suggests_both_units() {
        for (text, wanted) in [
            ("0.1", "'0.1' has no unit: write 0.1btc or 10000000sat"),
            ("1.0", "'1.0' has no unit: write 1.0btc or 100000000sat"),
            (
                "0.0",
                "'0.0' is out of range: an amount is from 1sat to 21000000btc",
            ),
        ] {
            let error = parse_amount(text).expect_err("no unit");
            assert_eq!(error.to_string(), wanted);
        }
    }

    #[test]
    fn amounts_are_accepted_at_the_limit_and_refused_one_past_it() {
        assert_eq!(
            parse_amount("21000000btc").map(Amount::to_sat),
            Ok(MAX_MONEY_SAT)
        );
        assert_eq!(
            parse_amount("2100000000000001").map_err(|e| e.code()),
            Err("amount-out-of-range")
        );
        assert_eq!(parse_amount("0.00000001btc").map(Amount::to_sat), Ok(1));
        assert_eq!(
            parse_amount("0.000000001btc").map_err(|e| e.code()),
            Err("amount-too-precise")
        );
        assert_eq!(
            parse_amount("0").map_err(|e| e.code()),
            Err("amount-out-of-range")
        );
        assert_eq!(
            parse_amount("99999999999999999999").map_err(|e| e.code()),
            Err("amount-out-of-range")
        );
    }

    #[test]
    fn text_that_is_no_number_is_refused() {
        for text in [
            "", "-1", "1e8", "0x10", "1.btc", ".5btc", "1,5btc", "max", "٣",
        ] {
            assert_eq!(
                parse_amount(text).map_err(|e| e.code()),
                Err("amount-malformed"),
                "{text}"
            );
        }
    }

    #[test]
    fn fee_rates_round_up_to_whole_units() {
        assert_eq!(parse_fee_rate("1").map(FeeRate::to_sat_per_kwu), Ok(250));
        assert_eq!(
            parse_fee_rate("1.001").map(FeeRate::to_sat_per_kwu),
            Ok(251)
        );
        let zero = parse_fee_rate("0").unwrap_err();
        assert_eq!(zero.code(), "amount-out-of-range");
        assert!(zero.to_string().contains("leave it out"));
        assert!(parse_fee_rate("1.0001").is_err());
    }

    #[test]
    fn formatting_keeps_every_satoshi() {
        assert_eq!(format_btc(150_000_001), "1.50000001 BTC");
        assert_eq!(format_rate(1234), "1.234 sat/vB");
    }
}
