//! Wallet labels in the BIP329 format: one JSON object per line.

use std::{collections::BTreeMap, fmt, str::FromStr};

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The most bytes of a file of labels.
pub const MAX_LABEL_FILE_BYTES: usize = 32 * 1024 * 1024;
/// The most labels of a file.
pub const MAX_FILE_LABELS: usize = 100_000;
/// The most characters of a label and of what it names.
pub const MAX_LABEL_CHARS: usize = 255;
/// The most lines that a response lists individually.
const MAX_NAMED_LINES: usize = 10;

/// What a label is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LabelKind {
    /// A transaction, by its id.
    Tx,
    /// An address.
    Addr,
    /// A public key in hex.
    Pubkey,
    /// An input of a transaction: `TXID:NUMBER`.
    Input,
    /// An output of a transaction, a coin: `TXID:NUMBER`.
    Output,
    /// An extended public key.
    Xpub,
}

impl LabelKind {
    /// Every kind.
    pub const ALL: [Self; 6] = [
        Self::Tx,
        Self::Addr,
        Self::Pubkey,
        Self::Input,
        Self::Output,
        Self::Xpub,
    ];

    /// Classifies a reference that a user typed: a coin, a transaction, or else an address.
    pub fn of(reference: &str) -> Self {
        // Addresses of taproot are as long as the ids of transactions.
        let is_hex = || reference.bytes().all(|byte| byte.is_ascii_hexdigit());
        match reference.len() {
            _ if reference.contains(':') => Self::Output,
            64 if is_hex() => Self::Tx,
            _ => Self::Addr,
        }
    }

    /// Returns the word that files and databases have for it.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Tx => "tx",
            Self::Addr => "addr",
            Self::Pubkey => "pubkey",
            Self::Input => "input",
            Self::Output => "output",
            Self::Xpub => "xpub",
        }
    }
}

impl fmt::Display for LabelKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for LabelKind {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let mut kinds = Self::ALL.into_iter();
        kinds.find(|kind| kind.as_str() == text).ok_or(())
    }
}

/// One line of a file of labels.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Label {
    /// What kind of thing it names.
    #[serde(rename = "type")]
    pub kind: LabelKind,
    /// What it names.
    #[serde(rename = "ref")]
    pub reference: String,
    /// The text; a line may be there for `spendable` alone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// The wallet that a transaction's label belongs to: its descriptor without the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
    /// Whether payments may use the coin; absent if not set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spendable: Option<bool>,
}

/// What was read of a file of labels.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LabelFile {
    /// The labels, each thing once: the last line counts, and the last `spendable`.
    pub labels: Vec<Label>,
    /// The numbers of lines that are no labels, from 1.
    pub broken_lines: Vec<usize>,
    /// Lines of kinds that BIP329 does not have.
    pub unknown_kinds: usize,
    /// Labels that were longer than [`MAX_LABEL_CHARS`] and are cut off there.
    pub shortened: usize,
}

/// Why nothing of a file is imported.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LabelFileError {
    /// Not one line is a label.
    #[error("the file contains no BIP329 labels")]
    NoLabels,
    /// More than [`MAX_FILE_LABELS`].
    #[error("the file has more than {MAX_FILE_LABELS} lines; split it, and import each part")]
    TooMany,
    /// The line with this number may be meant to freeze a coin, but would not.
    #[error(
        "line {0} may be meant to freeze a coin, but would not; that takes valid JSON with the `type` \"output\", \
         a `ref` and `\"spendable\": false`"
    )]
    LostFreeze(usize),
}

impl LabelFileError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::NoLabels => "labels-unreadable",
            Self::TooMany => "labels-too-many",
            Self::LostFreeze(_) => "labels-freeze",
        }
    }
}

impl LabelFile {
    /// Reads labels: one JSON object a line, or all of them in one JSON list. Lines that are no labels are left out
    /// and named.
    ///
    /// # Errors
    /// When a text that is not empty has no labels, it has too many lines, or leaving one out could leave a coin unfrozen.
    pub fn read(text: &str) -> Result<Self, LabelFileError> {
        let (mut file, mut found) = (Self::default(), BTreeMap::new());
        let rows = rows(text);
        if rows.len() > MAX_FILE_LABELS {
            return Err(LabelFileError::TooMany);
        }
        let mut lost_freeze = None;
        for (number, row) in &rows {
            let read = row.as_ref().ok().and_then(read_row);
            let freezes = matches!(&read, Some(Row::Label(it, _)) if it.spendable == Some(false));
            if !freezes && may_freeze(row) {
                lost_freeze.get_or_insert(*number);
            }
            match read {
                Some(Row::Label(mut label, is_shortened)) => {
                    file.shortened += usize::from(is_shortened);
                    let key = (label.kind, label.reference.clone(), label.origin.clone());
                    let earlier: Option<&Label> = found.get(&key);
                    label.spendable = label.spendable.or(earlier.and_then(|it| it.spendable));
                    found.insert(key, label);
                }
                Some(Row::UnknownKind) => file.unknown_kinds += 1,
                None => file.broken_lines.push(*number),
            }
        }
        if found.is_empty() && !file.broken_lines.is_empty() {
            return Err(LabelFileError::NoLabels);
        }
        if let Some(line) = lost_freeze {
            return Err(LabelFileError::LostFreeze(line));
        }
        file.labels = found.into_values().collect();
        Ok(file)
    }

    /// Returns what was left out or changed, as sentences.
    pub fn remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        if !self.broken_lines.is_empty() {
            let lines = self.broken_lines.iter().take(MAX_NAMED_LINES);
            let mut lines: Vec<String> = lines.map(ToString::to_string).collect();
            let more = self.broken_lines.len() - lines.len();
            if more > 0 {
                lines.push(format!("{more} more"));
            }
            let lines = lines.join(", ");
            remarks.push(format!("skipped, not a valid label: line {lines}"));
        }
        for (count, what) in [
            (self.unknown_kinds, "skipped, unknown BIP329 type"),
            (self.shortened, "truncated to 255 characters"),
        ] {
            if count > 0 {
                remarks.push(format!("{what}: {count}"));
            }
        }
        remarks
    }
}

/// Writes labels, one a line.
pub fn write(labels: &[Label]) -> String {
    let lines = labels
        .iter()
        .filter_map(|label| serde_json::to_string(label).ok());
    lines.map(|line| line + "\n").collect()
}

/// Makes a text fit for a label: without control characters, except line ends and tabs, and without white space around
/// it; returns whether it was truncated.
pub fn clean(text: &str) -> (String, bool) {
    let is_kept = |c: &char| !c.is_control() || matches!(c, '\n' | '\t');
    let text: String = text.replace("\r\n", "\n").chars().filter(is_kept).collect();
    let text = text.trim();
    let short: String = text.chars().take(MAX_LABEL_CHARS).collect();
    let is_shortened = short.len() < text.len();
    (short, is_shortened)
}

/// Writes a reference as this wallet does, whatever the letter case that it came in.
pub fn normal_reference(kind: LabelKind, reference: &str) -> String {
    let reference = reference.trim();
    let small = reference.to_ascii_lowercase();
    match kind {
        LabelKind::Xpub => reference.to_owned(),
        // Other addresses than those of segwit mean another one in other letter case.
        LabelKind::Addr if !small.starts_with("bcrt1") => reference.to_owned(),
        _ => small,
    }
}

/// Returns BIP329's `origin` of a descriptor: all of it but the key; `None` where it has no origin or several keys.
pub fn origin(descriptor: &str) -> Option<String> {
    let (begin, end) = (descriptor.find('[')?, descriptor.find(']')?);
    if descriptor.matches('[').count() > 1 {
        return None;
    }
    let open = descriptor[..begin].matches('(').count();
    let path = descriptor.get(begin..=end)?.replace(['h', 'H'], "'");
    let (kind, close) = (&descriptor[..begin], ")".repeat(open));
    Some(format!("{kind}{path}{close}"))
}

/// The JSON value of a line, or its text if it has none.
type Line<'a> = Result<Value, &'a str>;

/// Splits a text into its JSON values with their line numbers.
fn rows(text: &str) -> Vec<(usize, Line<'_>)> {
    let whole = match serde_json::from_str(text) {
        Ok(Value::Array(list)) => Some(list),
        // What `--json` prints.
        Ok(Value::Object(mut envelope)) => match envelope.remove("data") {
            Some(Value::Array(list)) => Some(list),
            _ => None,
        },
        _ => None,
    };
    if let Some(list) = whole {
        return (1..).zip(list.into_iter().map(Ok)).collect();
    }
    let lines = (1..).zip(text.lines().map(str::trim));
    let lines = lines.filter(|(_, line)| !line.is_empty());
    lines
        // Lines that were cut out of a JSON list end in a comma.
        .map(|(number, line)| {
            (
                number,
                serde_json::from_str(line.trim_end_matches(',')).map_err(|_| line),
            )
        })
        .collect()
}

/// Returns whether a line has a `spendable` that is neither true nor null, in any letter case.
fn may_freeze(line: &Line<'_>) -> bool {
    let is_harmless = |value: &str| {
        let value = value.trim_start_matches(['"', '\'', ':', ' ']);
        value.starts_with("true") || value.starts_with("null")
    };
    match line {
        Ok(row) => row.as_object().into_iter().flatten().any(|(name, value)| {
            name.trim().eq_ignore_ascii_case("spendable")
                && !is_harmless(&value.to_string().to_ascii_lowercase())
        }),
        Err(text) => {
            let text = text.to_ascii_lowercase();
            !text.split("spendable").skip(1).all(is_harmless)
        }
    }
}

enum Row {
    Label(Label, bool),
    UnknownKind,
}

fn read_row(row: &Value) -> Option<Row> {
    let text = |name: &str| row.get(name).and_then(Value::as_str);
    let (kind, reference) = (text("type")?, text("ref")?);
    let Ok(kind) = kind.trim().to_ascii_lowercase().parse::<LabelKind>() else {
        return Some(Row::UnknownKind);
    };
    let reference = normal_reference(kind, reference);
    if reference.is_empty() || reference.chars().count() > MAX_LABEL_CHARS {
        return None;
    }
    if text("label").is_none() && !row["label"].is_null() {
        return None;
    }
    let (label, is_shortened) = text("label").map(clean).unwrap_or_default();
    let spendable = match row.get("spendable") {
        Some(Value::Bool(spendable)) => Some(*spendable),
        Some(Value::String(text)) => text.trim().to_ascii_lowercase().parse().ok(),
        _ => None,
    };
    let label = Label {
        kind,
        reference,
        label: Some(label).filter(|label| !label.is_empty()),
        origin: text("origin").map(|origin| origin.trim().to_owned()),
        spendable: spendable.filter(|_| kind == LabelKind::Output),
    };
    Some(Row::Label(label, is_shortened))
}

#[cfg(test)]
mod tests;
