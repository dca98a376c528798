//! A hidden prompt for secrets that may have several lines.
//!
//! Security: the shell runs whatever a program leaves unread on the terminal, and saves it in its history. So this prompt
//! consumes all of a paste, even one that is invalid or too long.

use std::{
    fs::File,
    io::{self, Read, Write},
};

use rustix::termios::{
    LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcsetattr,
};
use zeroize::Zeroizing;

use crate::{
    exit::{Exit, Failure},
    io::TERMINAL,
};

/// The pause that ends a paste, in tenths of a second.
const PASTE_TIMEOUT: u8 = 5;
/// Ctrl-D, which ends a paste like Enter.
const END_OF_INPUT: u8 = 4;

/// Reads a line and all lines that are pasted with it, up to `limit` bytes. If `is_partial` holds for that text, it reads on
/// until an empty line.
pub(crate) fn read(
    prompt: &str,
    limit: usize,
    is_partial: impl Fn(&str) -> bool,
) -> Result<Zeroizing<String>, Failure> {
    let read = || -> io::Result<_> {
        let mut terminal = HiddenInput::open(limit)?;
        if terminal.read_lines(prompt)? && is_partial(terminal.text()?) {
            while terminal.read_lines("Next line (empty to finish): ")? {}
        }
        Ok(Zeroizing::new(terminal.text()?.to_owned()))
    };
    read().map_err(|error| Failure::new(Exit::Usage, "terminal", error))
}

/// The terminal without echo, and what was read from it.
struct HiddenInput {
    terminal: File,
    original: Termios,
    /// At most `limit + 1` bytes, so that no reallocation leaves a copy behind.
    bytes: Zeroizing<Vec<u8>>,
    limit: usize,
}

impl HiddenInput {
    fn open(limit: usize) -> io::Result<Self> {
        let terminal = File::options().read(true).write(true).open(TERMINAL)?;
        let original = tcgetattr(&terminal)?;
        let mut hidden = original.clone();
        hidden.local_modes -= LocalModes::ECHO | LocalModes::ECHONL | LocalModes::ICANON;
        hidden.special_codes[SpecialCodeIndex::VMIN] = 0;
        hidden.special_codes[SpecialCodeIndex::VTIME] = PASTE_TIMEOUT;
        tcsetattr(&terminal, OptionalActions::Now, &hidden)?;
        let bytes = Zeroizing::new(Vec::with_capacity(limit + 1));
        Ok(Self {
            terminal,
            original,
            bytes,
            limit,
        })
    }

    /// Reads until the input pauses at the end of a line; returns whether it had any text.
    fn read_lines(&mut self, prompt: &str) -> io::Result<bool> {
        self.terminal.write_all(prompt.as_bytes())?;
        let start = self.bytes.len();
        loop {
            let line = rpassword::read_password().map(Zeroizing::new);
            if let Ok(line) = &line {
                self.push(line.as_bytes());
                self.push(b"\n");
            }
            let is_line_complete = self.read_paste()?;
            line?;
            if is_line_complete {
                return Ok(!self.bytes[start..].trim_ascii().is_empty());
            }
        }
    }

    /// Reads until the input pauses; returns whether it paused at the end of a line.
    fn read_paste(&mut self) -> io::Result<bool> {
        let (mut chunk, mut last) = (Zeroizing::new([0; 1024]), b'\n');
        while let count @ 1.. = self.terminal.read(&mut chunk[..])? {
            if chunk[count - 1] == END_OF_INPUT {
                chunk[count - 1] = b'\n';
            }
            self.push(&chunk[..count]);
            last = chunk[count - 1];
        }
        Ok(matches!(last, b'\n' | b'\r'))
    }

    fn push(&mut self, bytes: &[u8]) {
        let capacity = self.limit + 1 - self.bytes.len();
        self.bytes.extend(bytes.iter().take(capacity));
    }

    fn text(&self) -> io::Result<&str> {
        if self.bytes.len() > self.limit {
            return Err(io::Error::other(format!(
                "the input is longer than {} bytes",
                self.limit
            )));
        }
        str::from_utf8(&self.bytes).map_err(|_| io::Error::other("the input is not UTF-8"))
    }
}

impl Drop for HiddenInput {
    fn drop(&mut self) {
        // This also discards unread input. It fails only if the terminal is gone.
        let _ = tcsetattr(&self.terminal, OptionalActions::Flush, &self.original);
    }
}
