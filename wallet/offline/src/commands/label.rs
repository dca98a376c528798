//! `label set|list|import|export`: labels that are encrypted in the keystore.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::json;
use synod_wallet_core::{
    keystore::{KeystoreError, create_private_file},
    labels::{
        Label, LabelFile, LabelKind, MAX_LABEL_CHARS, MAX_LABEL_FILE_BYTES, clean,
        normal_reference, write,
    },
    text::{JOINERS, counted, displayable},
};

use super::Session;
use crate::{
    exit::{Exit, Failure},
    io::{read_text, write_output},
    output::Output,
};

/// The label commands.
#[derive(Debug, Clone, Subcommand)]
pub enum LabelCommand {
    /// Label an address, transaction or coin; omit the text to remove the label
    Set(SetArgs),
    /// List the labels
    List,
    /// Import labels (BIP329, one JSON object per line)
    Import(ImportArgs),
    /// Export all labels (BIP329)
    Export(ExportArgs),
}

/// Options of `label set`.
#[derive(Debug, Clone, Args)]
pub struct SetArgs {
    /// The address, transaction id or outpoint
    #[arg(value_parser = parse_reference)]
    pub reference: String,
    /// The label
    #[arg(default_value = "", value_parser = parse_label)]
    pub text: String,
}

/// Parses a label on the command line.
///
/// # Errors
/// When it is too long.
pub fn parse_label(text: &str) -> Result<String, String> {
    match clean(text) {
        (label, false) => Ok(label),
        (_, true) => Err(format!("a label has at most {MAX_LABEL_CHARS} characters")),
    }
}

/// Parses what a label names, without the invisible characters that copying brings along.
fn parse_reference(text: &str) -> Result<String, String> {
    match clean(&displayable(text).replace(JOINERS, "")) {
        (reference, false) if !reference.is_empty() => Ok(reference),
        _ => Err(format!("a reference has 1 to {MAX_LABEL_CHARS} characters")),
    }
}

/// Options of `label import`.
#[derive(Debug, Clone, Args)]
pub struct ImportArgs {
    /// The file, - for standard input
    pub file: String,
}

/// Options of `label export`.
#[derive(Debug, Clone, Args)]
pub struct ExportArgs {
    /// Write to this file instead of standard output
    #[arg(long, short = 'o', value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Overwrite the file if it exists
    #[arg(long)]
    pub force: bool,
}

/// Runs a label command.
///
/// # Errors
/// When the password is wrong or a limit is reached.
pub fn run(session: &Session, command: &LabelCommand) -> Result<Output, Failure> {
    match command {
        LabelCommand::Set(args) => set(session, args),
        LabelCommand::List => {
            let keystore = session.keystore()?;
            let labels = keystore.payload().labels().iter();
            Ok(list(
                labels.map(|(name, label)| (name.as_str(), label.as_str())),
            ))
        }
        LabelCommand::Import(args) => import(session, args),
        LabelCommand::Export(args) => {
            let keystore = session.keystore()?;
            let labels = keystore.payload().labels().iter();
            let labels: Vec<Label> = labels.map(|(name, text)| sealed(name, text)).collect();
            export(&labels, args)
        }
    }
}

/// Returns labels by reference.
pub fn list<'a>(labels: impl Iterator<Item = (&'a str, &'a str)>) -> Output {
    let (mut data, mut text) = (serde_json::Map::new(), Vec::new());
    for (name, label) in labels {
        text.push(format!("{name}  {}", shown(label)));
        data.insert(name.to_owned(), json!(label));
    }
    Output::new(data, text.join("\n"))
}

/// Writes a label on one line, fit for a terminal.
pub fn shown(label: &str) -> String {
    displayable(&label.replace(['\n', '\t'], " "))
}

/// Reads a file of labels.
///
/// # Errors
/// When it cannot be read or has no labels.
pub fn read(args: &ImportArgs) -> Result<LabelFile, Failure> {
    let text = read_text(&args.file, MAX_LABEL_FILE_BYTES)?;
    LabelFile::read(&text).map_err(|error| {
        Failure::new(
            Exit::InvalidData,
            error.code(),
            format!("{}: {error}", args.file),
        )
        .hint(r#"example of a valid line: {"type": "addr", "ref": "bcrt1q...", "label": "Rent"}"#)
    })
}

/// Writes labels to standard output or a file.
///
/// # Errors
/// When the file exists or cannot be written.
pub fn export(labels: &[Label], args: &ExportArgs) -> Result<Output, Failure> {
    let text = write(labels);
    let Some(path) = &args.output else {
        return Ok(Output::new(labels, text));
    };
    write_output(path, text.as_bytes(), args.force)?;
    let written = format!(
        "{} written to {}",
        counted(labels.len(), "label"),
        path.display()
    );
    Ok(Output::new(
        json!({"file": path, "labels": labels.len()}),
        written,
    ))
}

fn set(session: &Session, args: &SetArgs) -> Result<Output, Failure> {
    let mut keystore = session.keystore()?;
    let (reference, text) = (&args.reference, displayable(&args.text));
    keystore.payload_mut().set_label(reference, &text)?;
    keystore.save()?;
    Ok(Output::new(
        json!({"reference": reference, "label": text}),
        String::new(),
    ))
}

fn import(session: &Session, args: &ImportArgs) -> Result<Output, Failure> {
    let file = read(args)?;
    let mut keystore = session.keystore()?;
    let before = keystore.payload().labels().clone();
    let mut imported = 0;
    for label in &file.labels {
        if let Some(text) = &label.label {
            keystore.payload_mut().set_label(&label.reference, text)?;
            imported += 1;
        }
    }
    let replaced = before
        .iter()
        .filter(|(name, text)| keystore.payload().labels().get(*name) != Some(*text));
    let replaced = Vec::from_iter(replaced.map(|(name, text)| sealed(name, text)));
    let warning = keep_replaced(
        session.home.dir(),
        session.public_wallet()?.name.as_str(),
        &replaced,
    )?;
    keystore.save()?;
    let output = Output::new(
        json!({"imported": imported}),
        format!("Labels imported: {imported}"),
    );
    let freezes = file.labels.iter().any(|it| it.spendable == Some(false));
    let unfrozen = freezes.then(|| {
        "skipped `spendable`: a cold wallet selects no coins; import the file into its watch-only wallet to freeze them".to_owned()
    });
    Ok(output
        .warn_all(file.remarks())
        .warn_all(unfrozen)
        .warn_all(warning))
}

/// Writes labels that are about to be replaced to a new file beside the wallet, and returns the warning that names it.
///
/// # Errors
/// When the file cannot be written.
pub fn keep_replaced(
    directory: &Path,
    wallet: &str,
    labels: &[Label],
) -> Result<Option<String>, KeystoreError> {
    if labels.is_empty() {
        return Ok(None);
    }
    let file = |number: u32| directory.join(format!("{wallet}.replaced-{number}.jsonl"));
    let path = (1..u32::MAX)
        .map(file)
        .find(|path| !path.exists())
        .unwrap_or_else(|| file(0));
    create_private_file(&path, write(labels).as_bytes())?;
    Ok(Some(format!(
        "{} replaced; the earlier values are in {}, unencrypted, and importing that file restores them",
        counted(labels.len(), "label"),
        path.display()
    )))
}

/// Makes a label of what a keystore holds.
pub fn sealed(name: &str, text: &str) -> Label {
    let kind = LabelKind::of(name.trim());
    Label {
        kind,
        reference: normal_reference(kind, name),
        label: Some(clean(text).0).filter(|text| !text.is_empty()),
        origin: None,
        spendable: None,
    }
}
