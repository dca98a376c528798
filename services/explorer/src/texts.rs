//! Every text of the pages, in every language. A key that lacks a language does not compile.

/// Declares a struct of texts, with the catalogues that it includes, and the languages' texts side by side.
macro_rules! catalogue {
    ($name:ident { $($part:ident: $type:ty),* } $($key:ident: $en:literal, $zh:literal;)*) => {
        /// The texts of one language.
        #[derive(Debug)]
        pub(crate) struct $name {
            $(pub(crate) $part: $type,)*
            $(pub(crate) $key: &'static str,)*
        }

        impl $name {
            pub(super) const ENGLISH: Self = Self { $($part: <$type>::ENGLISH,)* $($key: $en,)* };
            /// In simplified characters.
            pub(super) const CHINESE: Self = Self { $($part: <$type>::CHINESE,)* $($key: $zh,)* };
        }

        #[test]
        fn translations_have_the_same_placeholders() {
            let placeholders = |text: &'static str| -> std::collections::BTreeSet<&'static str> {
                text.split(['{', '}']).skip(1).step_by(2).collect()
            };
            for (english, chinese) in [$(($en, $zh),)*] {
                assert_eq!(placeholders(english), placeholders(chinese), "{english}");
            }
        }
    };
}

mod explain;
mod forms;
mod general;
mod lists;
mod network;
mod records;
mod search;
mod stake;

pub(crate) use general::Texts;

pub(crate) static ENGLISH: Texts = Texts::ENGLISH;
pub(crate) static CHINESE: Texts = Texts::CHINESE;

/// The languages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Language {
    English,
    Chinese,
}

impl Language {
    /// Reads a language's code, or the first one that is known in an `Accept-Language` header.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        text.split(',').find_map(|part| {
            let code = part
                .trim()
                .split([';', '-', '_'])
                .next()
                .unwrap_or_default();
            match code.to_ascii_lowercase().as_str() {
                "en" => Some(Self::English),
                "zh" => Some(Self::Chinese),
                _ => None,
            }
        })
    }

    /// Its code.
    pub(crate) fn code(self) -> &'static str {
        match self {
            Self::English => "en",
            Self::Chinese => "zh",
        }
    }

    /// Its texts.
    pub(crate) fn texts(self) -> &'static Texts {
        match self {
            Self::English => &ENGLISH,
            Self::Chinese => &CHINESE,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_supported_language_is_selected() {
        for (text, expected) in [
            ("zh-CN,zh;q=0.9,en;q=0.8", Some(Language::Chinese)),
            ("fr, en-GB;q=0.7", Some(Language::English)),
            ("zh_TW", Some(Language::Chinese)),
            ("fr", None),
            ("", None),
        ] {
            assert_eq!(Language::parse(text), expected, "{text}");
        }
    }
}
