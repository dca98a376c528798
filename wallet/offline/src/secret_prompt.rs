//! Hidden prompts for passwords, and for secrets and PSBTs that may be long or have several lines.
//!
//! Security: the shell runs whatever a program leaves unread on the terminal, and saves it in its history. So [`read`]
//! consumes all of a paste, even one that is invalid or too long.

use std::{
    fs::File,
    io::{self, Read, Write},
    sync::{Mutex, MutexGuard, PoisonError},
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
const CTRL_C: u8 = 3;
const BACKSPACE: u8 = 8;
const CTRL_U: u8 = 21;
const CTRL_W: u8 = 23;
const ESCAPE: u8 = 27;
const DELETE: u8 = 127;
/// The longest password or passphrase that can be typed, in bytes.
const MAX_LINE_BYTES: usize = 64 * 1024;

/// The terminal and its original settings, while a prompt is open.
static SAVED: Mutex<Option<(File, Termios)>> = Mutex::new(None);

fn saved() -> MutexGuard<'static, Option<(File, Termios)>> {
    SAVED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Restores the terminal if a hidden prompt is open, for a process that exits without returning from it.
pub fn restore_terminal() {
    restore(OptionalActions::Flush);
}

fn restore(when: OptionalActions) {
    if let Some((terminal, original)) = saved().take() {
        // It fails only if the terminal is gone.
        let _ = tcsetattr(&terminal, when, &original);
    }
}

/// Reads one line without its control characters. What was typed ahead is left for the next prompt.
pub(crate) fn read_line(prompt: &str) -> io::Result<Zeroizing<String>> {
    let mut input = HiddenInput::open(MAX_LINE_BYTES)?;
    input.terminal.write_all(prompt.as_bytes())?;
    let ended = loop {
        match input.next_byte()? {
            Some(b'\n' | b'\r') => break Ok(()),
            Some(CTRL_C) => break Err(io::ErrorKind::Interrupted),
            Some(END_OF_INPUT) if input.bytes.is_empty() => {
                break Err(io::ErrorKind::UnexpectedEof);
            }
            Some(ESCAPE) => input.skip_escape_sequence()?,
            None | Some(b'\t') => {}
            Some(byte) => input.edit(byte),
        }
    };
    input.terminal.write_all(b"\n")?;
    ended?;
    let mut line = Zeroizing::new(input.text()?.to_owned());
    line.retain(|c| !c.is_control());
    restore(OptionalActions::Now);
    Ok(line)
}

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
    read().map_err(|error| match error.kind() {
        io::ErrorKind::Interrupted => Failure::interrupted(),
        _ => Failure::new(Exit::Usage, "terminal", error),
    })
}

/// The terminal without echo, and what was read from it.
struct HiddenInput {
    terminal: File,
    /// At most `limit + 1` bytes, so that no reallocation leaves a copy behind.
    bytes: Zeroizing<Vec<u8>>,
    limit: usize,
}

impl HiddenInput {
    fn open(limit: usize) -> io::Result<Self> {
        let terminal = File::options().read(true).write(true).open(TERMINAL)?;
        let original = tcgetattr(&terminal)?;
        let mut hidden = original.clone();
        hidden.local_modes -=
            LocalModes::ECHO | LocalModes::ECHONL | LocalModes::ICANON | LocalModes::ISIG;
        hidden.special_codes[SpecialCodeIndex::VMIN] = 0;
        hidden.special_codes[SpecialCodeIndex::VTIME] = PASTE_TIMEOUT;
        *saved() = Some((terminal.try_clone()?, original));
        tcsetattr(&terminal, OptionalActions::Now, &hidden)?;
        let bytes = Zeroizing::new(Vec::with_capacity(limit + 1));
        Ok(Self {
            terminal,
            bytes,
            limit,
        })
    }

    /// Reads until the input pauses at the end of a line; returns whether it had any text.
    fn read_lines(&mut self, prompt: &str) -> io::Result<bool> {
        self.terminal.write_all(prompt.as_bytes())?;
        let start = self.bytes.len();
        let (mut is_line_complete, mut abort) = (false, None);
        loop {
            match self.next_byte()? {
                None if is_line_complete || abort.is_some() => break,
                None => {}
                Some(CTRL_C) => abort = Some(io::ErrorKind::Interrupted),
                Some(END_OF_INPUT) if self.bytes.is_empty() => {
                    abort = Some(io::ErrorKind::UnexpectedEof);
                }
                Some(ESCAPE) => self.skip_escape_sequence()?,
                Some(byte) => {
                    is_line_complete = matches!(byte, b'\n' | b'\r' | END_OF_INPUT);
                    self.edit(if is_line_complete { b'\n' } else { byte });
                }
            }
        }
        self.terminal.write_all(b"\n")?;
        match abort {
            Some(kind) => Err(io::Error::from(kind)),
            None => Ok(!self.bytes[start..].trim_ascii().is_empty()),
        }
    }

    /// Returns `None` when the input pauses.
    fn next_byte(&mut self) -> io::Result<Option<u8>> {
        let mut byte = [0];
        if self.terminal.read(&mut byte)? == 1 {
            return Ok(Some(byte[0]));
        }
        // A terminal that was closed reads like a pause, but fails here.
        tcgetattr(&self.terminal)?;
        Ok(None)
    }

    /// Skips an arrow key, or a bracket around a paste.
    fn skip_escape_sequence(&mut self) -> io::Result<()> {
        if matches!(self.next_byte()?, Some(b'[' | b'O')) {
            while matches!(self.next_byte()?, Some(b' '..=b'?')) {}
        }
        Ok(())
    }

    /// Applies a key to the last line.
    fn edit(&mut self, key: u8) {
        match key {
            _ if self.bytes.len() > self.limit => {}
            BACKSPACE | DELETE => {
                // The continuation bytes of a UTF-8 character, then its first byte.
                self.erase_while(|byte| matches!(byte, 0x80..=0xbf));
                let _ = self.bytes.pop_if(|byte| *byte != b'\n');
            }
            CTRL_W => {
                self.erase_while(|byte| byte.is_ascii_whitespace());
                self.erase_while(|byte| !byte.is_ascii_whitespace());
            }
            CTRL_U => self.erase_while(|_| true),
            b'\t' | b'\n' => self.bytes.push(key),
            _ => self.bytes.extend((!key.is_ascii_control()).then_some(key)),
        }
    }

    fn erase_while(&mut self, is_erased: impl Fn(u8) -> bool) {
        while self
            .bytes
            .pop_if(|byte| *byte != b'\n' && is_erased(*byte))
            .is_some()
        {}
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
        // This also discards unread input.
        restore_terminal();
    }
}
