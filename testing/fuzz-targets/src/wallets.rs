//! Fuzz targets for wallet input: PSBTs, descriptors, QR codes and typed text.

use synod_wallet_core::amount::{format_btc, parse_amount, parse_fee_rate};
use synod_wallet_core::bitcoin::{ScriptBuf, WPubkeyHash, hashes::Hash};
use synod_wallet_core::codes::{self, CodeFormat};
use synod_wallet_core::definition::{AccountFilter, Definition};
use synod_wallet_core::descriptors::Descriptors;
use synod_wallet_core::message::{verify, verify_reserves};
use synod_wallet_core::mnemonic::SeedWords;
use synod_wallet_core::payment_text::PaymentText;
use synod_wallet_core::psbt::{decode, encode_base64, encode_binary};
use synod_wallet_core::sweep::SweepKeys;
use synod_wallet_core::watch_only::WatchOnly;

/// A PSBT round-trips in either form.
pub(crate) fn psbt(bytes: &[u8]) {
    if let Ok(read) = decode(bytes) {
        let binary = encode_binary(&read);
        assert_eq!(decode(&binary).ok().as_ref(), Some(&read));
        let text = encode_base64(&read);
        assert_eq!(decode(text.as_bytes()).ok(), Some(read));
    }
}

/// Descriptors round-trip, alone or in an export.
pub(crate) fn descriptor(bytes: &[u8]) {
    if let Ok(read) = Definition::read(bytes, AccountFilter::default()) {
        let written = format!(
            "{}\n{}",
            read.descriptors.external(),
            read.descriptors.internal()
        );
        let again =
            Definition::read(written.as_bytes(), AccountFilter::default()).expect("it was written");
        assert_eq!(again.descriptors, read.descriptors);
    }
    let Ok(text) = std::str::from_utf8(bytes) else {
        return;
    };
    let pair = text.split_once('\n');
    let read = match pair {
        Some((external, internal)) => Descriptors::parse(external, internal),
        None => Descriptors::parse_multipath(text),
    };
    let Ok(read) = read else { return };
    let again = Descriptors::parse(&read.external(), &read.internal()).expect("it was written");
    assert_eq!(again.external(), read.external());
    assert_eq!(again.internal(), read.internal());
}

/// Files of watch-only wallets, payments, amounts, rates and seed words are read or refused; an amount is
/// written in one form.
pub(crate) fn text(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else {
        return;
    };
    if let Ok(read) = WatchOnly::parse(text) {
        assert!(read.descriptors().is_ok());
    }
    if let Ok(words) = SeedWords::parse(text) {
        let again = SeedWords::parse(words.as_str()).expect("they were written");
        assert_eq!(again.as_str(), words.as_str());
    }
    if let Ok(payment) = PaymentText::parse(text) {
        let again = PaymentText::parse(&payment.address.to_string()).expect("it was written");
        assert_eq!(again.address, payment.address);
    }
    let _ = SweepKeys::parse(text);
    let _ = parse_fee_rate(text);
    if let Ok(amount) = parse_amount(text) {
        let written = format_btc(amount.to_sat()).replace(" BTC", "btc");
        assert_eq!(parse_amount(&written), Ok(amount));
    }
}

/// Scanned codes give a document or an error; a document gives the same again after it was written in either format.
pub(crate) fn scanned_codes(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else {
        return;
    };
    let Ok(document) = codes::read(text) else {
        return;
    };
    for format in [CodeFormat::Ur, CodeFormat::Bbqr] {
        if let Ok(parts) = codes::write(&document, format) {
            assert_eq!(codes::read(&parts.join("\n")).as_ref(), Ok(&document));
        }
    }
}

/// Signatures of messages and proofs of reserves are read or refused; nobody has the key of this address.
pub(crate) fn signed_message(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else {
        return;
    };
    let _ = verify_reserves(text, b"text");
    let nobody = ScriptBuf::new_p2wpkh(&WPubkeyHash::all_zeros());
    assert!(verify(&nobody, text, b"text").is_err());
}
