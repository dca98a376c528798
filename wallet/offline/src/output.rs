//! The output of a command, as text or as one JSON envelope.

use std::{
    io::{BufRead as _, BufReader, BufWriter, IsTerminal, Read, Write},
    process::ExitCode,
};

use comfy_table::{Row, Table, presets::NOTHING};
use serde::Serialize;
use serde_json::{Value, json};
use synod_wallet_core::amount::in_coins;

use crate::exit::{Exit, Failure};

/// A result with its two forms and its warnings.
#[derive(Debug)]
pub struct Output {
    data: Value,
    text: String,
    warnings: Vec<String>,
    is_payment: bool,
    undo: Option<Undo>,
}

/// Reverts a command whose result could not be written.
struct Undo(Box<dyn FnOnce() + Send + Sync>);

impl std::fmt::Debug for Undo {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Undo")
    }
}

impl Output {
    /// Creates an output from its `--json` data and its text.
    ///
    /// # Panics
    /// Never for the types of this project: their keys are strings and their values are plain.
    pub fn new(data: impl Serialize, text: impl Into<String>) -> Self {
        let data = serde_json::to_value(data).expect("outputs are plain data with string keys");
        Self {
            data,
            text: text.into(),
            warnings: Vec::new(),
            is_payment: false,
            undo: None,
        }
    }

    /// Marks the output as that of a completed payment: a failure to print it does not change the exit code.
    #[must_use]
    pub fn of_payment(mut self) -> Self {
        self.is_payment = true;
        self
    }

    /// Returns the txid of the completed payment that this reports.
    pub fn sent_txid(&self) -> Option<&str> {
        self.data["txid"].as_str().filter(|_| self.is_payment)
    }

    /// Rewrites the text.
    #[must_use]
    pub fn map_text(mut self, rewrite: impl FnOnce(&str) -> String) -> Self {
        self.text = rewrite(&self.text);
        self
    }

    /// Sets what reverts the command if it fails because this output cannot be written.
    #[must_use]
    pub fn on_write_failure(mut self, undo: impl FnOnce() + Send + Sync + 'static) -> Self {
        self.undo = Some(Undo(Box::new(undo)));
        self
    }

    /// Adds a warning; it goes to standard error, or into the envelope.
    #[must_use]
    pub fn warn(mut self, warning: impl Into<String>) -> Self {
        self.warnings.push(warning.into());
        self
    }

    /// Adds warnings.
    #[must_use]
    pub fn warn_all(mut self, warnings: impl IntoIterator<Item = String>) -> Self {
        self.warnings.extend(warnings);
        self
    }

    /// Rewrites the warnings.
    #[must_use]
    pub fn map_warnings(mut self, rewrite: impl Fn(&str) -> String) -> Self {
        self.warnings = self.warnings.iter().map(|text| rewrite(text)).collect();
        self
    }

    /// Adds a field to what `--json` shows, where that is an object.
    #[must_use]
    pub fn with(mut self, name: &str, value: Value) -> Self {
        if let Value::Object(data) = &mut self.data {
            data.insert(name.to_owned(), value);
        }
        self
    }

    /// Returns what `--json` shows as data.
    pub fn data(&self) -> &Value {
        &self.data
    }
}

/// Returns one of the wallet's sentences for a stream: a terminal gets its amounts in the network's coin.
pub fn sentence_for(stream: &impl IsTerminal, sentence: &str) -> String {
    match stream.is_terminal() {
        true => in_coins(sentence),
        false => sentence.to_owned(),
    }
}

/// Formats an amount for standard output: in satoshis, but on a terminal in the network's coin if that has a ticker.
pub fn shown_amount(sat: u64) -> String {
    sentence_for(&std::io::stdout(), &format!("{sat} sat"))
}

/// Prints a warning on standard error.
///
/// # Errors
/// When that cannot be written.
pub fn print_warning(warning: &str) -> std::io::Result<()> {
    let mut stderr = std::io::stderr();
    let warning = sentence_for(&stderr, &plain(warning));
    writeln!(stderr, "warning: {warning}")
}

/// Prints a text file of any size as the result of a command, without its byte order mark.
///
/// # Errors
/// When it cannot be read or written. A reader that went away is no failure.
pub fn print_file(file: impl Read) -> Result<(), Failure> {
    match print_lines(file) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            let message = format!("cannot write the result: {error}");
            Err(Failure::new(Exit::Internal, "file-io", message))
        }
        _ => Ok(()),
    }
}

fn print_lines(file: impl Read) -> std::io::Result<()> {
    let (mut file, mut stdout) = (
        BufReader::new(file),
        BufWriter::new(std::io::stdout().lock()),
    );
    let mut first = String::new();
    file.read_line(&mut first)?;
    let mut line = first.trim_start_matches('\u{feff}').to_owned();
    while !line.is_empty() {
        stdout.write_all(plain(&line).as_bytes())?;
        line.clear();
        file.read_line(&mut line)?;
    }
    stdout.flush()
}

/// Aligns rows in columns. Scripts can split the lines at whitespace: there is no header, border or wrapping.
pub fn table(rows: impl IntoIterator<Item = impl Into<Row>>) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).add_rows(rows);
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
    }
    table.trim_fmt()
}

/// Prints a command's outcome and returns its exit code. Standard output gets the result only.
pub fn print(mut outcome: Result<Output, Failure>, as_json: bool) -> ExitCode {
    let undo = outcome.as_mut().ok().and_then(|output| output.undo.take());
    let exit = match &outcome {
        Ok(_) => Exit::Ok,
        Err(failure) => failure.exit(),
    };
    let payment = match &outcome {
        Ok(output) => output
            .is_payment
            .then(|| format!("payment {} was sent", output.text)),
        Err(failure) => (exit == Exit::Unsent).then(|| failure.to_string()),
    };
    let written = if as_json {
        print_json(outcome)
    } else {
        print_text(outcome)
    };
    // Correctness: the exit code of a payment must never suggest that nothing was paid.
    if let (Some(payment), Err(error)) = (payment, &written) {
        let _ = writeln!(
            std::io::stderr(),
            "warning: cannot write the result ({error}); {payment}"
        );
        return ExitCode::from(exit.number());
    }
    // A reader that went away (as `head` does) is no failure of the command.
    if let Err(error) = written
        && error.kind() != std::io::ErrorKind::BrokenPipe
    {
        if let Some(Undo(undo)) = undo {
            undo();
        }
        let _ = writeln!(std::io::stderr(), "error: cannot write the result: {error}");
        return ExitCode::from(Exit::Internal.number());
    }
    ExitCode::from(exit.number())
}

fn print_json(outcome: Result<Output, Failure>) -> std::io::Result<()> {
    let envelope = match outcome {
        Ok(output) => synod_cli_output::envelope(Some(&output.data), &output.warnings, None),
        Err(failure) => {
            let data = failure.output().map(|(data, _)| data);
            synod_cli_output::envelope(data, &failure.warnings, Some(&json!(failure)))
        }
    };
    writeln!(std::io::stdout().lock(), "{envelope}")
}

/// Returns the text without what could steer a terminal: of control characters only tabs and line ends stay.
///
/// Security: names of files, and whatever a command has forgotten to clean, come from others.
pub(crate) fn plain(text: &str) -> String {
    let mut chars = text.chars().peekable();
    let mut plain = String::with_capacity(text.len());
    while let Some(c) = chars.next() {
        let is_line_end = c == '\n' || (c == '\r' && chars.peek() == Some(&'\n'));
        if is_line_end || c == '\t' || !c.is_control() {
            plain.push(c);
        }
    }
    plain
}

fn print_text(outcome: Result<Output, Failure>) -> std::io::Result<()> {
    match outcome {
        Ok(output) => {
            let warned = output
                .warnings
                .iter()
                .try_for_each(|warning| print_warning(warning));
            if output.text.is_empty() {
                return warned;
            }
            writeln!(
                std::io::stdout().lock(),
                "{}",
                plain(&output.text).trim_end_matches('\n')
            )
            .and(warned)
        }
        Err(failure) => {
            let printed = failure.output().map_or(Ok(()), |(_, text)| {
                writeln!(std::io::stdout().lock(), "{}", plain(text))
            });
            let shown = |text: &str| sentence_for(&std::io::stderr(), text);
            writeln!(std::io::stderr(), "error: {}", shown(&failure.to_string()))?;
            printed.and(match failure.hint_text() {
                Some(hint) => writeln!(std::io::stderr(), "hint: {}", shown(&plain(hint))),
                None => Ok(()),
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_align_long_and_wide_cells_without_wrapping() {
        let long = "n".repeat(200);
        assert_eq!(
            table([["a", "日本", "x"], ["bcd", "e", &long], ["f", "", ""]]),
            format!("a    日本  x\nbcd  e     {long}\nf")
        );
        assert_eq!(table(Vec::<[&str; 2]>::new()), "");
    }
}
