//! Seed words (BIP39) of every length and language, with or without a passphrase.

mod electrum;
mod parse;

use std::borrow::Cow;

use bip39::{Language, Mnemonic};
use zeroize::Zeroizing;

/// Why seed words could not be made or read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MnemonicError {
    /// A number of words that no seed has.
    #[error("the seed has {0} words (expected 12, 15, 18, 21 or 24)")]
    WordCount(usize),
    /// A word is in no list that has the words before it; words are counted from 1.
    #[error("word {0} is not in any BIP39 word list")]
    UnknownWord(usize),
    /// The words are numbered, but not from 1 to their count.
    #[error("numbered seed words must run from 1 to 12, 15, 18, 21 or 24 without gaps or repeats")]
    Numbers,
    /// Shortened words that can be completed in more than one language.
    #[error("the abbreviated seed words match more than one language")]
    Ambiguous,
    /// The last word's check bits do not fit.
    #[error("invalid seed word checksum: a word is wrong or misplaced")]
    Checksum,
    /// Not BIP39, and Electrum's version check passes.
    #[error(
        "these are not BIP39 seed words; they pass the check of Electrum's own seed format, which is not supported"
    )]
    Electrum,
    /// The operating system gave no random bytes.
    #[error("the operating system's random number generator failed")]
    NoEntropy,
    /// The operating system gave bytes that cannot be random.
    #[error("the operating system's random number generator returned repeating bytes")]
    BadEntropy,
}

impl MnemonicError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::WordCount(_) => "seed-word-count",
            Self::UnknownWord(_) => "seed-unknown-word",
            Self::Numbers => "seed-numbers",
            Self::Ambiguous => "seed-ambiguous",
            Self::Checksum => "seed-checksum",
            Self::Electrum => "seed-electrum",
            Self::NoEntropy => "entropy-unavailable",
            Self::BadEntropy => "entropy-bad",
        }
    }

    /// Returns what the user can do about it.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::UnknownWord(_) => Some("check its spelling; the first four letters are enough"),
            Self::Checksum => {
                Some("words in columns are read line by line, unless each has its number before it")
            }
            Self::Electrum => Some(
                "send the coins from Electrum, or import its wallet file as watch-only; if the words are not from Electrum, one is wrong or misplaced",
            ),
            Self::Ambiguous => Some("write the words in full"),
            _ => None,
        }
    }
}

/// How many words a new seed has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WordCount {
    /// 12 words, 128 bits.
    Twelve,
    /// 24 words, 256 bits.
    TwentyFour,
}

/// Seed words that were checked; their memory is erased when they are dropped.
#[derive(Clone, PartialEq, Eq)]
pub struct SeedWords {
    words: Zeroizing<String>,
    language: Language,
    passphrase: Zeroizing<String>,
}

impl SeedWords {
    /// Makes new seed words from the operating system's randomness.
    ///
    /// # Errors
    /// When the system gives no randomness, or bytes that cannot be random.
    pub fn generate(count: WordCount) -> Result<Self, MnemonicError> {
        Self::generate_with(count, getrandom::fill)
    }

    fn generate_with(
        count: WordCount,
        random: impl Fn(&mut [u8]) -> Result<(), getrandom::Error>,
    ) -> Result<Self, MnemonicError> {
        let (mut entropy, mut other) = (Zeroizing::new([0u8; 32]), Zeroizing::new([0u8; 32]));
        random(&mut entropy[..]).map_err(|_| MnemonicError::NoEntropy)?;
        random(&mut other[..]).map_err(|_| MnemonicError::NoEntropy)?;
        // Security: a broken source gives the same bytes again, or ends early and leaves the rest as it was. By chance
        // that happens once in 10^15 seeds.
        let is_cut_off = |bytes: &[u8]| bytes.iter().all(|byte| *byte == bytes[0]);
        if entropy == other || entropy.windows(8).any(is_cut_off) {
            return Err(MnemonicError::BadEntropy);
        }
        let length = match count {
            WordCount::Twelve => 16,
            WordCount::TwentyFour => 32,
        };
        Self::from_entropy(&entropy[..length])
    }

    /// Makes the seed words of 16 or 32 bytes of entropy.
    ///
    /// # Errors
    /// When all bytes are alike (a broken source) or the length is another.
    pub fn from_entropy(entropy: &[u8]) -> Result<Self, MnemonicError> {
        // Security: a source that fails silently tends to return one repeated byte.
        if entropy.windows(2).all(|pair| pair[0] == pair[1]) {
            return Err(MnemonicError::BadEntropy);
        }
        if entropy.len() != 16 && entropy.len() != 32 {
            return Err(MnemonicError::WordCount(entropy.len() * 3 / 4));
        }
        let mnemonic = Mnemonic::from_entropy(entropy).map_err(|_| MnemonicError::BadEntropy)?;
        Ok(Self {
            words: Zeroizing::new(mnemonic.to_string()),
            language: Language::English,
            passphrase: Zeroizing::default(),
        })
    }

    /// Reads seed words as people write them down: in any letter case, numbered or not, in lines or
    /// columns, with commas, or only the first four letters of each.
    ///
    /// # Errors
    /// See [`MnemonicError`].
    pub fn parse(text: &str) -> Result<Self, MnemonicError> {
        let (words, language) = parse::read(&normalized(text))?;
        Ok(Self {
            words,
            language,
            passphrase: Zeroizing::default(),
        })
    }

    /// Takes BIP39's passphrase, the "25th word"; an empty one is none. Another passphrase is another wallet.
    #[must_use]
    pub fn with_passphrase(mut self, passphrase: &str) -> Self {
        self.passphrase = normalized(passphrase);
        self
    }

    /// Returns a warning if the words are a valid Electrum seed too, as about one BIP39 seed in 200 is by chance.
    pub fn electrum_note(&self) -> Option<String> {
        let words: Vec<&str> = self.words.split(' ').collect();
        electrum::is_seed(&words).then(|| {
            "these words were read as BIP39, and are a valid Electrum seed too. If Electrum created them, this is a different, empty wallet: send the coins from Electrum instead".to_owned()
        })
    }

    /// Returns the words in one line.
    pub fn as_str(&self) -> &str {
        &self.words
    }

    /// Returns BIP39's passphrase, empty where there is none.
    pub fn passphrase(&self) -> &str {
        &self.passphrase
    }

    /// Returns the 64-byte seed.
    pub fn seed(&self) -> Zeroizing<[u8; 64]> {
        let mnemonic = Mnemonic::parse_in_normalized(self.language, &self.words)
            .expect("the words were checked when this value was made");
        Zeroizing::new(mnemonic.to_seed_normalized(&self.passphrase))
    }
}

/// Returns the text in the form that BIP39 hashes (NFKD).
fn normalized(text: &str) -> Zeroizing<String> {
    let mut text = Cow::Borrowed(text);
    Mnemonic::normalize_utf8_cow(&mut text);
    Zeroizing::new(text.into_owned())
}

impl std::fmt::Debug for SeedWords {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SeedWords(hidden)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ABOUT: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

    #[test]
    fn the_seed_of_known_words_is_the_published_one() {
        let words = SeedWords::parse(ABOUT).expect("valid words");
        assert!(words.seed()[..4] == [0x5e, 0xb0, 0x0b, 0xbd]);
    }

    /// The English and the Japanese vector of BIP39 that is for all zeros; its passphrase has accents.
    #[test]
    fn passphrases_give_the_published_seeds() {
        let words = SeedWords::parse(ABOUT).expect("valid words");
        let seed = words.with_passphrase("TREZOR").seed();
        assert!(seed[..4] == [0xc5, 0x52, 0x57, 0xc3]);
        let japanese = "あいこくしん\u{3000}".repeat(11) + "あおぞら";
        let words = SeedWords::parse(&japanese).expect("valid words");
        let passphrase = "㍍ガバヴァぱばぐゞちぢ十人十色";
        let seed = words.with_passphrase(passphrase).seed();
        assert!(seed[..4] == [0xa2, 0x62, 0xd6, 0xfb]);
    }

    #[test]
    fn wrong_word_count_bad_checksum_and_unknown_word_have_distinct_errors() {
        let code = |text: &str| SeedWords::parse(text).map_err(|e| e.code());
        assert_eq!(code("abandon about"), Err("seed-word-count"));
        assert_eq!(
            code(&ABOUT.replace("about", "abandon")),
            Err("seed-checksum")
        );
        assert_eq!(
            SeedWords::parse(&ABOUT.replace("about", "abuot")),
            Err(MnemonicError::UnknownWord(12))
        );
    }

    #[test]
    fn entropy_of_one_repeated_byte_is_refused() {
        assert_eq!(
            SeedWords::from_entropy(&[0; 16]),
            Err(MnemonicError::BadEntropy)
        );
        assert_eq!(
            SeedWords::from_entropy(&[0xff; 32]),
            Err(MnemonicError::BadEntropy)
        );
        let mut nearly = [0u8; 16];
        nearly[15] = 1;
        assert!(SeedWords::from_entropy(&nearly).is_ok());
    }

    /// K03: a source of randomness that fails, that gives zeros, that ends early, and that gives the same each time.
    #[test]
    fn k03_no_seed_is_made_when_randomness_fails() {
        let make = |random: fn(&mut [u8]) -> Result<(), getrandom::Error>| {
            [WordCount::Twelve, WordCount::TwentyFour]
                .map(|count| SeedWords::generate_with(count, random))
                .map(|made| made.map(|_| ()).map_err(|e| e.code()))
        };
        let fails = make(|_| Err(getrandom::Error::UNSUPPORTED));
        assert_eq!(fails, [Err("entropy-unavailable"); 2]);
        let bad = [Err("entropy-bad"); 2];
        assert_eq!(make(|_| Ok(())), bad);
        assert_eq!(make(|bytes| getrandom::fill(&mut bytes[..4])), bad);
        assert_eq!(make(|bytes| getrandom::fill(&mut bytes[..24])), bad);
        let constant = |bytes: &mut [u8]| {
            for (number, byte) in (1..).zip(bytes) {
                *byte = number;
            }
            Ok(())
        };
        assert_eq!(make(constant), bad);
        assert_eq!(make(getrandom::fill), [Ok(()); 2]);
    }

    #[test]
    fn new_seeds_have_the_wanted_length_and_differ() {
        let a = SeedWords::generate(WordCount::Twelve).expect("entropy");
        let b = SeedWords::generate(WordCount::TwentyFour).expect("entropy");
        let c = SeedWords::generate(WordCount::TwentyFour).expect("entropy");
        assert_eq!(a.as_str().split(' ').count(), 12);
        assert_eq!(b.as_str().split(' ').count(), 24);
        assert_ne!(b, c);
    }

    #[test]
    fn debug_output_hides_the_words() {
        let words = SeedWords::parse(ABOUT).expect("valid words");
        assert!(!format!("{words:?}").contains("abandon"));
    }
}
