//! Lenient parsing of written seed words: numbered, in columns or abbreviated.

use bip39::{Language, Mnemonic};
use zeroize::Zeroizing;

use super::{MnemonicError, electrum};

/// The numbers of words that a seed can have.
const COUNTS: [usize; 5] = [12, 15, 18, 21, 24];
/// The length of the prefix that identifies a word, in lists designed for that.
const UNIQUE_PREFIX_LETTERS: usize = 4;

/// A piece of what was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Piece<'t> {
    /// The number of a word.
    Number(usize),
    /// A word, or its first letters.
    Word(&'t str),
}

/// Reads the words out of a normalized text; returns them in full, with their language.
pub(super) fn read(text: &str) -> Result<(Zeroizing<String>, Language), MnemonicError> {
    let text = Zeroizing::new(text.to_lowercase());
    // What `create` and `seed` print as JSON.
    let text = crate::text::json_text(&text, "seed_words").unwrap_or(&text);
    let words = in_order(text)?;
    let read = if COUNTS.contains(&words.len()) {
        complete(&words)
    } else {
        Err(MnemonicError::WordCount(words.len()))
    };
    match read {
        Err(MnemonicError::WordCount(_) | MnemonicError::Checksum) if electrum::is_seed(&words) => {
            Err(MnemonicError::Electrum)
        }
        read => read,
    }
}

/// Returns the words in the order of their numbers, or as written if they have none.
fn in_order(text: &str) -> Result<Vec<&str>, MnemonicError> {
    let all = pieces(text);
    let lines = text.split(['\n', '\r']).map(pieces);
    let in_numbered_lines: Vec<Piece<'_>> = lines
        .filter(|line| matches!(line.first(), Some(Piece::Number(_))))
        .flatten()
        .collect();
    for pieces in [&in_numbered_lines, &all] {
        let mut numbered = numbered(pieces);
        numbered.sort_by_key(|(number, _)| *number);
        let is_row = (1..).zip(&numbered).all(|(at, (number, _))| at == *number);
        if is_row && COUNTS.contains(&numbered.len()) {
            return Ok(numbered.into_iter().map(|(_, word)| word).collect());
        }
    }
    if numbered(&all).len() >= COUNTS[0] {
        return Err(MnemonicError::Numbers);
    }
    let words = all.into_iter().filter_map(|piece| match piece {
        Piece::Word(word) => Some(word),
        Piece::Number(_) => None,
    });
    Ok(words.collect())
}

/// Returns each word that has a number before it.
fn numbered<'t>(pieces: &[Piece<'t>]) -> Vec<(usize, &'t str)> {
    let pairs = pieces.windows(2).filter_map(|pair| match pair {
        [Piece::Number(number), Piece::Word(word)] => Some((*number, *word)),
        _ => None,
    });
    pairs.collect()
}

fn pieces(text: &str) -> Vec<Piece<'_>> {
    let mut found = Vec::new();
    for piece in text.split(|c| !is_written(c)).filter(|it| !it.is_empty()) {
        let word = piece.trim_start_matches(|c: char| c.is_ascii_digit());
        let number = &piece[..piece.len() - word.len()];
        match number.parse() {
            Ok(number) if !word.contains(|c: char| c.is_ascii_digit()) => {
                found.push(Piece::Number(number));
                if !word.is_empty() {
                    found.push(Piece::Word(word));
                }
            }
            _ if piece.chars().all(is_han) => {
                // Chinese words are one character long and often written without spaces.
                let ends = piece.char_indices().map(|(at, c)| (at, at + c.len_utf8()));
                found.extend(ends.map(|(from, to)| Piece::Word(&piece[from..to])));
            }
            _ => found.push(Piece::Word(piece)),
        }
    }
    found
}

/// Letters, digits, and the marks that normalizing takes off them.
fn is_written(c: char) -> bool {
    c.is_alphanumeric() || is_accent(c) || matches!(c, '\u{3099}' | '\u{309a}')
}

fn is_han(c: char) -> bool {
    ('\u{4e00}'..='\u{9fff}').contains(&c)
}

fn is_accent(c: char) -> bool {
    ('\u{300}'..='\u{36f}').contains(&c)
}

/// Finds the language that has all words, and writes them in full.
fn complete(words: &[&str]) -> Result<(Zeroizing<String>, Language), MnemonicError> {
    let mut fitting: Option<(Zeroizing<String>, Language)> = None;
    let (mut furthest, mut is_known) = (0, false);
    for language in Language::ALL {
        let mut phrase = Zeroizing::new(String::with_capacity(words.len() * 48));
        let mut is_exact = true;
        let unknown = words.iter().position(|word| {
            let found = find(*language, word);
            if let Some(word) = found {
                let gap = if phrase.is_empty() { "" } else { " " };
                phrase.push_str(gap);
                phrase.push_str(word);
            }
            is_exact &= found.is_some_and(|found| letters(found).eq(letters(word)));
            found.is_none()
        });
        if let Some(at) = unknown {
            furthest = furthest.max(at);
            continue;
        }
        is_known = true;
        if Mnemonic::parse_in_normalized(*language, &phrase).is_err() {
            continue;
        }
        if is_exact {
            return Ok((phrase, *language));
        }
        if fitting.as_ref().is_some_and(|(other, _)| *other != phrase) {
            return Err(MnemonicError::Ambiguous);
        }
        fitting = Some((phrase, *language));
    }
    fitting.ok_or(if is_known {
        MnemonicError::Checksum
    } else {
        MnemonicError::UnknownWord(furthest + 1)
    })
}

/// Finds a word in a list: written in full, or its first letters where no other word has them.
fn find(language: Language, word: &str) -> Option<&'static str> {
    let list = language.word_list();
    let whole = list.iter().find(|known| letters(known).eq(letters(word)));
    if whole.is_some() {
        return whole.copied();
    }
    let is_telling = !matches!(
        language,
        Language::Japanese
            | Language::Korean
            | Language::SimplifiedChinese
            | Language::TraditionalChinese
    );
    if !is_telling || letters(word).count() < UNIQUE_PREFIX_LETTERS {
        return None;
    }
    let begins = |known: &&&'static str| {
        let mut rest = letters(known);
        letters(word).all(|letter| rest.next() == Some(letter))
    };
    let mut longer = list.iter().filter(begins);
    let found = longer.next()?;
    longer.next().is_none().then_some(*found)
}

/// The letters of a word without accents, which never distinguish two words of a list.
fn letters(word: &str) -> impl Iterator<Item = char> + '_ {
    word.chars().filter(|c| !is_accent(*c))
}

#[cfg(test)]
mod tests {
    use super::{super::SeedWords, *};

    const WORDS: [&str; 12] = [
        "legal", "winner", "thank", "year", "wave", "sausage", "worth", "useful", "legal",
        "winner", "thank", "yellow",
    ];

    fn read_back(text: &str) -> Result<String, MnemonicError> {
        SeedWords::parse(text).map(|words| words.as_str().to_owned())
    }

    #[test]
    fn words_are_read_however_they_are_laid_out() {
        let whole = WORDS.join(" ");
        let line = |n: usize| format!("{:>4}. {}\n", n + 1, WORDS[n]);
        let numbered: String = (0..12).map(line).collect();
        let columns = (0..4).map(|n| {
            let cell = |n: usize| format!("{}. {:<12}", n + 1, WORDS[n]);
            format!("{}{}{}\n", cell(n), cell(n + 4), cell(n + 8))
        });
        let answer = format!(
            "Wallet 'shop-1' (wpkh) made. First address: bcrt1q6rz2\nSeed words, shown this once:\n{numbered}"
        );
        let short = WORDS.map(|word| word.chars().take(4).collect::<String>());
        for text in [
            whole.to_uppercase(),
            whole.replace(' ', "\n\t "),
            WORDS.join(", "),
            WORDS.join(";"),
            format!("\"{whole}\""),
            short.join(" "),
            numbered.replace("   ", ""),
            numbered.replace(". ", ";"),
            numbered.replace(". ", ""),
            numbered.replace('\n', "\r"),
            numbered,
            columns.collect(),
            answer,
            format!("{{\"ok\":true,\"data\":{{\"seed_words\":\"{whole}\"}}}}"),
        ] {
            assert_eq!(read_back(&text).as_deref(), Ok(whole.as_str()), "{text}");
        }
    }

    #[test]
    fn every_length_and_language_is_read() {
        for language in Language::ALL {
            for bytes in [16, 20, 24, 28, 32] {
                let entropy: Vec<u8> = (0..bytes).map(|n| n * 7 + 3).collect();
                let mnemonic =
                    Mnemonic::from_entropy_in(*language, &entropy).expect("a valid length");
                let words = mnemonic.to_string();
                let read = SeedWords::parse(&words).expect("valid words");
                assert!(read.seed()[..] == mnemonic.to_seed_normalized("")[..]);
                if matches!(language, Language::Spanish | Language::French) {
                    let plain: String = words.chars().filter(|c| !is_accent(*c)).collect();
                    assert!(SeedWords::parse(&plain) == Ok(read), "{language}");
                }
            }
        }
    }

    #[test]
    fn chinese_words_need_no_spaces() {
        let entropy = [7; 15].into_iter().chain([8]).collect::<Vec<u8>>();
        let mnemonic =
            Mnemonic::from_entropy_in(Language::SimplifiedChinese, &entropy).expect("16 bytes");
        let words = mnemonic.to_string();
        assert_eq!(read_back(&words.replace(' ', "")), Ok(words));
    }

    #[test]
    fn parse_errors_report_the_cause_and_the_position_of_an_unknown_word() {
        let whole = WORDS.join(" ");
        let wrong = |old: &str, new: &str| read_back(&whole.replace(old, new));
        assert_eq!(
            wrong("useful", "usefull"),
            Err(MnemonicError::UnknownWord(8))
        );
        assert_eq!(wrong("year", "yea"), Err(MnemonicError::UnknownWord(4)));
        assert_eq!(wrong("yellow", "year"), Err(MnemonicError::Checksum));
        assert_eq!(wrong(" yellow", ""), Err(MnemonicError::WordCount(11)));
        let twice = (0..12).map(|n| format!("{}. {} ", n / 2 + 1, WORDS[n]));
        assert_eq!(
            read_back(&twice.collect::<String>()),
            Err(MnemonicError::Numbers)
        );
    }
}
