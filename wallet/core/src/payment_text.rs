//! Parsing of addresses, `ADDRESS:AMOUNT` and BIP21 payment links into recipient, amount and label.

use bdk_wallet::bitcoin::{Address, Amount, address::NetworkUnchecked};
use synod_payment_text::{Payment, PaymentError};

use crate::{
    ErrorKind, NETWORK,
    amount::AmountError,
    labels::clean,
    references::Reference,
    text::{compact, displayable},
    typing_error,
};

/// What segwit addresses of this network begin with.
const PREFIX: &str = "bcrt1";
/// The letters and digits of segwit addresses after their prefix (BIP173).
const BECH32: &str = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";

/// Why an address was not understood. Each holds what was typed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// Nothing like an address.
    #[error("'{0}' is not an address (expected one that begins with bcrt1, m, n or 2)")]
    Unlike(String),
    /// A character that no address has; with its place, counted from 1.
    #[error("'{0}' has a typing error at character {1}: no address has a '{2}' there")]
    Character(String, usize, char),
    /// The checksum does not fit; with the only character that can be wrong, counted from 1.
    #[error("'{0}' has {what}", what = place_text(*.1))]
    Mistyped(String, Option<usize>),
    /// Small and capital letters in an address that has only one kind.
    #[error("'{0}' mixes lowercase and uppercase letters; write it in lowercase")]
    MixedCase(String),
    /// An address of another network.
    #[error(
        "'{0}' is an address of another network (expected one that begins with bcrt1, m, n or 2)"
    )]
    OtherNetwork(String),
}

impl AddressError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::OtherNetwork(_) => "wrong-network",
            _ => "address-invalid",
        }
    }
}

/// Why a payment was not understood.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PaymentTextError {
    /// The recipient.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// The amount.
    #[error(transparent)]
    Amount(#[from] AmountError),
    /// A link with two amounts.
    #[error("the payment link has more than one amount")]
    TwoAmounts,
    /// A link that must not be paid without something that is unknown here (BIP21: `req-`).
    #[error("the payment link requires the unsupported parameter '{0}'")]
    Required(String),
}

impl PaymentTextError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Address(e) => e.code(),
            Self::Amount(e) => e.code(),
            Self::TwoAmounts => "payment-link-amounts",
            Self::Required(_) => "payment-link-required",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Amount(_) => ErrorKind::Usage,
            Self::Address(_) | Self::TwoAmounts | Self::Required(_) => ErrorKind::InvalidData,
        }
    }
}

/// Whom to pay, and how much and what for, if the text specifies them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PaymentText {
    /// The recipient, an address of this network.
    pub address: Address,
    /// The amount.
    pub amount: Option<Amount>,
    /// What the recipient calls the address or the payment, safe to show.
    pub label: Option<String>,
    /// The reference to publish. Only the user sets it, never a link.
    pub reference: Option<Reference>,
}

impl PaymentText {
    /// Reads `ADDRESS`, `ADDRESS:AMOUNT` or a payment link (`bitcoin:ADDRESS?amount=0.1&label=Rent`, BIP21).
    ///
    /// # Errors
    /// See [`PaymentTextError`].
    pub fn parse(text: &str) -> Result<Self, PaymentTextError> {
        let payment = Payment::parse(text).map_err(|error| match error {
            PaymentError::Amount(error) => PaymentTextError::Amount(error),
            PaymentError::TwoAmounts => PaymentTextError::TwoAmounts,
            PaymentError::Required(name) => PaymentTextError::Required(displayable(&name)),
        })?;
        Ok(Self {
            address: parse_address(payment.address)?,
            amount: payment.amount_sat.map(Amount::from_sat),
            label: payment
                .label
                .as_deref()
                .map(|label| clean(&displayable(label)).0)
                .filter(|label| !label.is_empty()),
            reference: None,
        })
    }
}

/// Reads an address of this network; white space in it is skipped, as in groups of four characters.
///
/// # Errors
/// See [`AddressError`]; the place of a single typing error is found in segwit addresses.
pub fn parse_address(text: &str) -> Result<Address, AddressError> {
    let address = compact(text);
    let Ok(read) = address.parse::<Address<NetworkUnchecked>>() else {
        return Err(diagnose_address(&address));
    };
    read.require_network(NETWORK)
        .map_err(|_| AddressError::OtherNetwork(displayable(&address)))
}

fn diagnose_address(address: &str) -> AddressError {
    let shown = displayable(address);
    let lower = address.to_ascii_lowercase();
    let is_segwit = [PREFIX, "bc1", "tb1"]
        .iter()
        .any(|it| lower.starts_with(it));
    if is_segwit {
        if lower != address && address.to_ascii_uppercase() != address {
            return AddressError::MixedCase(shown);
        }
        let prefix = lower.find('1').map_or(0, |at| at + 1);
        let mut data = lower.chars().enumerate().skip(prefix);
        return match data.find(|(_, c)| !BECH32.contains(*c)) {
            Some((at, c)) => AddressError::Character(shown, at + 1, c),
            None => AddressError::Mistyped(shown, typing_error::in_address(&lower)),
        };
    }
    // An address of the older kinds: 26 to 35 characters of base58.
    let starts = address.starts_with(['m', 'n', '2', '1', '3']);
    if !starts || !(26..=35).contains(&address.len()) {
        return AddressError::Unlike(shown);
    }
    let is_base58 = |c: char| c.is_ascii_alphanumeric() && !"0OIl".contains(c);
    match address.chars().enumerate().find(|(_, c)| !is_base58(*c)) {
        Some((at, c)) => AddressError::Character(shown, at + 1, c),
        None => AddressError::Mistyped(shown, None),
    }
}

fn place_text(place: Option<usize>) -> String {
    place.map_or_else(
        || "typing errors or missing characters; copy it again".to_owned(),
        |place| format!("a typing error at character {place}"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

    fn read(text: &str) -> (String, Option<u64>, Option<String>) {
        let read = PaymentText::parse(text).unwrap_or_else(|e| panic!("{text}: {e}"));
        let amount = read.amount.map(Amount::to_sat);
        (read.address.to_string(), amount, read.label)
    }

    fn code(text: &str) -> &'static str {
        PaymentText::parse(text).expect_err(text).code()
    }

    #[test]
    fn addresses_and_amounts_are_read_as_they_are_typed() {
        for (text, sat) in [
            (ADDRESS.to_owned(), None),
            (ADDRESS.to_uppercase(), None),
            (crate::text::grouped(ADDRESS), None),
            (format!(" {ADDRESS}:50000 "), Some(50_000)),
            (format!("{ADDRESS}:0.1btc"), Some(10_000_000)),
            (format!("{ADDRESS}: 0.1 BTC"), Some(10_000_000)),
            (format!("{ADDRESS}:10000 sats"), Some(10_000)),
        ] {
            assert_eq!(read(&text), (ADDRESS.to_owned(), sat, None), "{text}");
        }
    }

    #[test]
    fn payment_links_are_read_in_any_letter_case() {
        let rent = Some("Rent, May".to_owned());
        for (text, sat, label) in [
            (format!("bitcoin:{ADDRESS}"), None, None),
            (
                format!("bitcoin:{ADDRESS}?amount=0.1&label=Rent%2C%20May"),
                Some(10_000_000),
                rent.clone(),
            ),
            (
                format!(
                    "BITCOIN:{}?AMOUNT=.5&MESSAGE=Rent,%20May",
                    ADDRESS.to_uppercase()
                ),
                Some(50_000_000),
                rent,
            ),
            (
                format!("Bitcoin://{ADDRESS}?amount=2."),
                Some(200_000_000),
                None,
            ),
            (
                format!("bitcoin:{ADDRESS}?amount=500sat&lightning=x&pj="),
                Some(500),
                None,
            ),
        ] {
            assert_eq!(read(&text), (ADDRESS.to_owned(), sat, label), "{text}");
        }
        let link = |query: &str| code(&format!("bitcoin:{ADDRESS}?{query}"));
        assert_eq!(link("amount=1&amount=2"), "payment-link-amounts");
        assert_eq!(
            link("req-somethingyoudontunderstand=50"),
            "payment-link-required"
        );
        assert_eq!(link("amount=1,5"), "amount-malformed");
        assert_eq!(link("amount="), "amount-malformed");
    }

    #[test]
    fn a_link_keeps_its_label_and_its_message() {
        for (query, label) in [
            (
                "label=Corner+Shop&message=Order%204711",
                Some("Corner Shop: Order 4711"),
            ),
            ("message=Order+4711&label=Shop", Some("Shop: Order 4711")),
            ("label=&message=Order+4711", Some("Order 4711")),
            ("label=Shop&message=+", Some("Shop")),
            ("label=Shop&message=Shop", Some("Shop")),
            ("label=C%2B%2B+book", Some("C++ book")),
            (
                "label=a%E2%80%8Cb%E2%80%8Dc%E2%80%AEd",
                Some("a\u{200c}b\u{200d}cd"),
            ),
            ("label=&message=", None),
        ] {
            let link = format!("bitcoin:{ADDRESS}?{query}");
            assert_eq!(read(&link).2.as_deref(), label, "{query}");
        }
        let long = format!("bitcoin:{ADDRESS}?label=Shop&message={}", "é".repeat(300));
        assert_eq!(read(&long).2, Some(format!("Shop: {}", "é".repeat(249))));
    }

    #[test]
    fn a_wrong_address_is_refused_with_the_place_of_the_error() {
        let message = |text: &str| parse_address(text).expect_err(text).to_string();
        let wrong = ADDRESS.replacen("mcf", "mcg", 1);
        assert_eq!(
            message(&wrong),
            format!("'{wrong}' has a typing error at character 14")
        );
        let wrong = ADDRESS.replacen("mcf", "mbf", 1);
        assert_eq!(
            message(&wrong),
            format!("'{wrong}' has a typing error at character 13: no address has a 'b' there")
        );
        assert!(message(&ADDRESS[..40]).contains("missing characters"));
        assert!(message("mkpZhYtJu2r87Js3pDiWJDmPte2NRZ8bJW").contains("typing errors"));
        assert!(message("mkpZhYtJu2r87Js3pDiWJDmPte2NRZ8bJ0").contains("character 34"));
        assert!(message("alice").contains("begins with bcrt1"));
        assert!(message(&ADDRESS.replace('q', "Q")).contains("mixes"));
    }

    /// K12: text that only looks like an address of this network. All checksums fit, but for the first three.
    #[test]
    fn k12_look_alike_addresses_are_refused() {
        const KEY: &str = "bcrt1qqypqxpq9qcrsszg2pvxq6rs0zqg3yyc5phstwt";
        const TAPROOT: &str = "bcrt1pqypqxpq9qcrsszg2pvxq6rs0zqg3yyc5z5tpwxqergd3c8g7rusq58nmtx";
        assert!(parse_address(KEY).is_ok() && parse_address(TAPROOT).is_ok());
        for (bad, what) in [
            (KEY.replacen('c', "\u{441}", 2), "Cyrillic letters"),
            (KEY.replace('q', "\u{ff51}"), "wide letters"),
            (KEY.replacen("qqy", "qQy", 1), "mixed case"),
            (
                "bcrt1qqypqxpq9qcrsszg2pvxq6rs0zqg3yyc55tq8tf".to_owned(),
                "version 0 with the checksum of version 1",
            ),
            (
                "bcrt1pqypqxpq9qcrsszg2pvxq6rs0zqg3yyc5z5tpwxqergd3c8g7rusqpmrhwy".to_owned(),
                "version 1 with the checksum of version 0",
            ),
            (
                "bcrt13qypqxpq9qcrsszg2pvxq6rs0zqg3yyc5z5tpwxqergd3c8g7rusqgnfe72".to_owned(),
                "version 17",
            ),
            (
                "bcrt1qqypqxpq9qcrsszg2pvxq6rs0zqgwkajj".to_owned(),
                "version 0 of 16 bytes",
            ),
            (
                "tb1pqypqxpq9qcrsszg2pvxq6rs0zqg3yyc5z5tpwxqergd3c8g7rusqe7ea7u".to_owned(),
                "another network",
            ),
        ] {
            assert!(parse_address(&bad).is_err(), "{what}");
        }
    }

    #[test]
    fn addresses_of_other_networks_are_refused() {
        for text in [
            "bc1qar0srrr7xfkvy5l643lydnw9re59gtzzwf5mdq",
            "tb1qw508d6qejxtdg4y5r3zarvary0c5xw7kxpjzsx",
            "1BvBMSEYstWetqTFn5Au4m4GFg7xJaNVN2",
        ] {
            assert_eq!(code(text), "wrong-network", "{text}");
        }
    }
}
