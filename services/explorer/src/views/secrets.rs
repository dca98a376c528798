//! Recognizes seed words and private keys, so that the explorer never repeats or stores them.

use super::transactions::draft;

use std::borrow::Cow;
use std::collections::HashSet;
use std::sync::LazyLock;

use bip39::{Language, Mnemonic};
use bitcoin::base58;
use percent_encoding::percent_decode_str;

/// The words of the shortest seed.
const SEED_WORDS: usize = 12;
/// The first letters of extended private keys (BIP32, SLIP132), before `prv`.
const EXTENDED_VERSIONS: [char; 10] = ['x', 'y', 'z', 'Y', 'Z', 't', 'u', 'v', 'U', 'V'];

/// The words of all languages of BIP39.
static WORDS: LazyLock<HashSet<&'static str>> = LazyLock::new(|| {
    let lists = Language::ALL.iter().map(|language| language.word_list());
    lists.flatten().copied().collect()
});

/// Marks a request whose URL had a secret, and was replaced.
#[derive(Clone, Copy)]
pub(crate) struct SecretRemoved;

/// Returns whether seed words or a private key are anywhere in a text. A whole PSBT or transaction has neither, although
/// its Base64 may resemble a key by chance.
pub(crate) fn contains_secret(text: &str) -> bool {
    (contains_private_key(text) || contains_seed_words(text)) && !draft::is_whole(text)
}

/// Returns whether a secret is in the path or the query of a request.
pub(crate) fn is_secret_target(path_and_query: &str) -> bool {
    let mut parts = path_and_query.split(['?', '&']);
    let decoded = |text: &str, spaces: &[char]| {
        percent_decode_str(&text.replace(spaces, " "))
            .decode_utf8_lossy()
            .into_owned()
    };
    let has_secret = |text: &str| contains_secret(&decoded(text, &['+', '/']));
    let is_draft =
        |(name, value): (&str, &str)| !has_secret(name) && draft::is_whole(&decoded(value, &['+']));
    parts.any(|part| has_secret(part) && !part.split_once('=').is_some_and(is_draft))
}

/// Returns whether a text has an extended public key, whole or not, and nothing else of the length of a key.
pub(crate) fn has_only_public_keys(text: &str) -> bool {
    /// The longest word of a descriptor that is no key, with room to spare.
    const MAX_WORD: usize = 20;
    let words = text.split(|it: char| !it.is_ascii_alphanumeric());
    let mut keys = words.filter(|word| word.len() > MAX_WORD).peekable();
    keys.peek().is_some() && keys.all(|key| key.get(1..4) == Some("pub"))
}

/// Numbers and punctuation between the words are ignored, and one word may be mistyped or missing.
fn contains_seed_words(text: &str) -> bool {
    let mut text = Cow::Owned(text.to_lowercase());
    Mnemonic::normalize_utf8_cow(&mut text);
    let is_mark = |it: char| matches!(it, '\u{300}'..='\u{36f}' | '\u{3099}' | '\u{309a}');
    let words: Vec<&str> = text
        .split(|it: char| !it.is_alphanumeric() && !is_mark(it))
        .map(|piece| piece.trim_matches(|it: char| it.is_ascii_digit()))
        .filter(|word| !word.is_empty())
        .collect();
    let mut runs = words.windows(words.len().clamp(SEED_WORDS - 1, SEED_WORDS));
    runs.any(|run| run.iter().filter(|word| WORDS.contains(**word)).count() >= SEED_WORDS - 1)
}

fn contains_private_key(text: &str) -> bool {
    // Base64 stays in long pieces, so that few parts of it resemble a key by chance.
    let mut pieces = text.split(|it: char| !it.is_ascii_alphanumeric() && !matches!(it, '+' | '/'));
    pieces.any(|piece| {
        let mut words = piece.split(['+', '/']);
        words.clone().next().is_some_and(resembles_private_key) || words.any(is_private_key)
    })
}

/// Returns whether a word has the form of a private key. One that is mistyped or cut off still reveals most of it.
fn resembles_private_key(word: &str) -> bool {
    let extended = word
        .strip_prefix(EXTENDED_VERSIONS)
        .and_then(|rest| rest.strip_prefix("prv"));
    let has_both_cases = word.contains(char::is_uppercase) && word.contains(char::is_lowercase);
    let is_like_wif = (48..=53).contains(&word.len())
        && word.starts_with(['c', '9', 'K', 'L', '5'])
        && has_both_cases
        && !word.contains(['0', 'O', 'I', 'l']);
    is_like_wif || extended.is_some_and(|rest| rest.len() > 12)
}

/// Returns whether a word is a key in WIF, or an extended private key.
fn is_private_key(word: &str) -> bool {
    /// Where the key of an extended key begins: with 0 if it is private (BIP32).
    const KEY_OFFSET: usize = 45;
    matches!(word.len(), 51 | 52 | 111)
        && base58::decode_check(word).is_ok_and(|bytes| match bytes.len() {
            33 | 34 => matches!(bytes[0], 0x80 | 0xef),
            78 => bytes[KEY_OFFSET] == 0,
            _ => false,
        })
}

#[cfg(test)]
mod tests {
    use bitcoin::absolute::LockTime;
    use bitcoin::bip32::{Xpriv, Xpub};
    use bitcoin::consensus::encode::serialize_hex;
    use bitcoin::hashes::Hash as _;
    use bitcoin::secp256k1::Secp256k1;
    use bitcoin::transaction::Version;
    use bitcoin::{
        Address, Amount, Network, NetworkKind, OutPoint, Psbt, ScriptBuf, Sequence, Transaction,
        TxIn, TxOut, Txid,
    };
    use synod_primitives::sha256;
    use url::form_urlencoded;

    use super::*;
    use crate::views::paths::encode;

    const WIF: &str = "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA";

    fn master(seed: u32) -> Xpriv {
        Xpriv::new_master(NetworkKind::Test, &seed.to_le_bytes().repeat(4)).expect("a key")
    }

    fn assert_secret(text: &str) {
        assert!(contains_secret(text), "{text}");
        let target = format!("/search?q={}&lang=zh", encode(text).replace("%20", "+"));
        assert!(is_secret_target(&target), "{target}");
    }

    #[test]
    fn seed_words_are_recognized_in_every_language_and_layout() {
        for language in Language::ALL {
            let seed = Mnemonic::from_entropy_in(*language, &[0x5a; 16]).expect("words");
            let words = Vec::from_iter(seed.words());
            let plain = words.join(" ");
            let numbered = (1..).zip(&words).map(|(n, word)| format!("{n:>4}. {word}"));
            let numbered = Vec::from_iter(numbered);
            for text in [
                format!("Seed words, shown this once:\n{}", numbered.join("\n")),
                numbered.concat().replace(' ', ""),
                format!("{{\"data\":{{\"seed_words\":\"{plain}\"}}}}"),
                plain.to_uppercase(),
                words.join(", "),
                words[1..].join(" "),
                format!("{} mistypd {}", words[..5].join(" "), words[6..].join(" ")),
            ] {
                assert_secret(&text);
            }
            assert!(!contains_secret(&words[2..].join(" ")), "{language}");
        }
    }

    #[test]
    fn private_keys_are_recognized_wherever_they_are() {
        let extended = master(0).to_string();
        for key in [WIF, &WIF[..50], &extended, &extended[..60]] {
            for form in [
                "KEY",
                "p2wpkh:KEY",
                "wpkh(KEY)#checksum",
                "wsh(multi(1,[0badf00d/48h]KEY/0/*))",
                "{\"desc\": \"tr(KEY/86h/1h/0h/0/*)\"}",
            ] {
                assert_secret(&form.replace("KEY", key));
            }
            assert!(is_secret_target(&format!("/address/{key}")), "{key}");
        }
        assert_secret(&format!("https://host.example/address/{WIF}"));
    }

    /// Bytes that follow from a number.
    fn bytes(number: u32, salt: u8) -> [u8; 32] {
        sha256(&[&number.to_le_bytes()[..], &[salt]].concat())
    }

    fn script(number: u32) -> ScriptBuf {
        let hash = bytes(number, 0);
        let (head, length, tail): (&[u8], usize, &[u8]) = match hash[31] % 5 {
            0 => (&[0x76, 0xa9, 20], 20, &[0x88, 0xac]),
            1 => (&[0xa9, 20], 20, &[0x87]),
            2 => (&[0, 20], 20, &[]),
            3 => (&[0, 32], 32, &[]),
            _ => (&[0x51, 32], 32, &[]),
        };
        [head, &hash[..length], tail].concat().into()
    }

    fn transaction(number: u32) -> Transaction {
        let input = |salt| TxIn {
            previous_output: OutPoint::new(Txid::from_byte_array(bytes(number, salt)), 0),
            sequence: Sequence::ENABLE_RBF_NO_LOCKTIME,
            ..TxIn::default()
        };
        let output = |number| TxOut {
            value: Amount::from_sat(u64::from(number) * 7919),
            script_pubkey: script(number),
        };
        Transaction {
            version: Version::TWO,
            lock_time: LockTime::from_consensus(number),
            input: (1..=1 + u8::from(number.is_multiple_of(3)))
                .map(input)
                .collect(),
            output: vec![output(number), output(number + 1)],
        }
    }

    fn psbt(number: u32) -> Psbt {
        Psbt::from_unsigned_tx(transaction(number)).expect("unsigned")
    }

    #[test]
    fn a_hundred_thousand_psbts_transactions_descriptors_and_addresses_raise_no_alarm() {
        const FORMS: [&str; 4] = [
            "wpkh(KEY/0/*)",
            "tr([0badf00d/86h/1h/0h]KEY/<0;1>/*)",
            "sh(wpkh(KEY/1/*))",
            "wsh(and_v(v:pk(KEY/0/*),older(144)))",
        ];
        let (xpub, mut lookalikes) = (Xpub::from_priv(&Secp256k1::new(), &master(0)), 0);
        for (number, form) in (0..25_000).zip(FORMS.iter().cycle()) {
            let key = Xpub {
                chain_code: bytes(number, 9).into(),
                ..xpub
            };
            let address =
                Address::from_script(&script(number), Network::Regtest).expect("an address");
            let texts = [
                psbt(number).to_string(),
                serialize_hex(&transaction(number)),
                form.replace("KEY", &key.to_string()),
                address.to_string(),
            ];
            for text in &texts {
                assert!(!contains_secret(text), "{text}");
            }
            if contains_private_key(&texts[0]) {
                lookalikes += 1;
                let query = form_urlencoded::Serializer::new(String::new())
                    .append_pair("q", &texts[0])
                    .finish();
                assert!(!is_secret_target(&format!("/search?{query}")), "{query}");
            }
        }
        assert!(
            lookalikes > 0,
            "no PSBT resembles a key, so nothing was tested"
        );
    }

    #[test]
    fn a_secret_beside_a_psbt_or_a_transaction_is_recognized() {
        let words = Mnemonic::from_entropy(&[0x5a; 16])
            .expect("words")
            .to_string();
        // Some have no padding in Base64, so that the key continues it.
        for number in 0..30 {
            for text in [
                psbt(number).to_string(),
                psbt(number).serialize_hex(),
                serialize_hex(&transaction(number)),
            ] {
                for secret in [WIF, &words] {
                    assert_secret(&format!("{text} {secret}"));
                    assert_secret(&format!("{secret} {text}"));
                }
            }
        }
    }

    #[test]
    fn public_keys_ids_and_prose_are_no_secrets() {
        let secp = Secp256k1::new();
        let keys = (0..).map(|seed| Xpub::from_priv(&secp, &master(seed)).to_string());
        for key in keys.take(20) {
            let with_letters = format!("{}tprv{}", &key[..50], &key[54..]);
            for key in [key, with_letters] {
                assert!(!contains_secret(&format!("wpkh({key}/0/*)")), "{key}");
            }
        }
        for text in [
            &"c5".repeat(26),
            "mh5CE8Nbj38iND267s4XnvhSmhDW7yWc62",
            &format!("cHNidP8BAH+tprv8{0}/c{0}/AAAA", "aB".repeat(25)),
            "Please pay the second invoice for the garden chair before the end of this month",
            "北京市海淀区中关村大街一号的会计部门",
            "",
        ] {
            assert!(!contains_secret(text), "{text}");
        }
    }
}
