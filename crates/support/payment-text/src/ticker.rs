//! The name of a network's coin, and which one the current command or request uses (ADR 35).

use std::cell::Cell;
use std::fmt;
use std::future::poll_fn;
use std::pin::pin;
use std::str::FromStr;

const MAX_LETTERS: usize = 8;

thread_local! {
    static CURRENT: Cell<Option<Ticker>> = const { Cell::new(None) };
}

/// The name of 100,000,000 satoshis, in capital letters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ticker([u8; MAX_LETTERS]);

/// A text that cannot be a ticker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{}; an example is EUR", Self::RULE)]
#[non_exhaustive]
pub struct TickerError;

impl TickerError {
    /// What a ticker must be.
    pub const RULE: &str = "a ticker must be 2 to 8 letters, and no unit of Bitcoin";
}

impl FromStr for Ticker {
    type Err = TickerError;

    /// Security: explorers and PSBTs are untrusted, and must not make whole coins look like a smaller unit.
    fn from_str(text: &str) -> Result<Self, TickerError> {
        let text = text.to_ascii_uppercase();
        let singular = text.trim_end_matches('S');
        let is_reserved = singular.ends_with("BTC")
            || ["SAT", "MSAT", "KSAT", "SATOSHI", "BIT", "BITCOIN"].contains(&singular);
        let is_word = text.bytes().all(|byte| byte.is_ascii_uppercase());
        if is_reserved || !is_word || !(2..=MAX_LETTERS).contains(&text.len()) {
            return Err(TickerError);
        }
        let mut letters = [0; MAX_LETTERS];
        letters[..text.len()].copy_from_slice(text.as_bytes());
        Ok(Self(letters))
    }
}

impl fmt::Display for Ticker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(String::from_utf8_lossy(&self.0).trim_end_matches('\0'))
    }
}

impl Ticker {
    /// Returns the ticker with which amounts are parsed and formatted here.
    pub fn current() -> Option<Self> {
        CURRENT.get()
    }

    /// Returns the unit in which coins are shown: the current ticker, or `BTC`.
    pub fn unit() -> Self {
        Self::current().unwrap_or(Self(*b"BTC\0\0\0\0\0"))
    }

    /// Returns [`Self::unit`] as it is typed after a number, such as `btc`.
    pub fn typed_unit() -> String {
        Self::unit().to_string().to_ascii_lowercase()
    }

    /// Returns whether a word is the current ticker, in any letter case.
    pub fn is_current(word: &str) -> bool {
        Self::current().is_some_and(|current| word.parse() == Ok(current))
    }

    /// Sets the ticker of this thread. It is for the main thread of a command; services use [`Self::scope`].
    pub fn select(ticker: Option<Self>) {
        CURRENT.set(ticker);
    }

    /// Runs a function with a ticker.
    pub fn with<T>(ticker: Option<Self>, run: impl FnOnce() -> T) -> T {
        struct Restore(Option<Ticker>);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0);
            }
        }
        let _restore = Restore(CURRENT.replace(ticker));
        run()
    }

    /// Runs a future with a ticker, whichever threads poll it. Tasks that it spawns do not inherit it.
    pub async fn scope<F: Future>(ticker: Option<Self>, future: F) -> F::Output {
        let mut future = pin!(future);
        poll_fn(|context| Self::with(ticker, || future.as_mut().poll(context))).await
    }
}
