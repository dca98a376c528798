//! `synod-validator protection ...`.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use clap::{Args, Subcommand};
use synod_service::atomic_file::private;
use synod_service::outln;

use super::{DataArgs, chain_id};
use crate::protection::{Interchange, MAX_INTERCHANGE_BYTES, Protection, ProtectionOptions};

#[derive(Debug, Subcommand)]
pub(super) enum ProtectionCommand {
    /// Write what the keys have signed to a file, for another machine; stop the validator first
    Export(InterchangeArgs),
    /// Import what the keys have signed elsewhere; watermarks are only raised
    Import(InterchangeArgs),
    /// Show the watermarks of each key
    Show(DataArgs),
}

#[derive(Debug, Args)]
pub(super) struct InterchangeArgs {
    #[command(flatten)]
    location: DataArgs,
    /// The file, JSON
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

impl ProtectionCommand {
    pub(super) async fn run(self) -> Result<()> {
        match self {
            Self::Export(transfer) => export(&transfer).await,
            Self::Import(transfer) => import(&transfer).await,
            Self::Show(location) => show(&location).await,
        }
    }
}

async fn export(transfer: &InterchangeArgs) -> Result<()> {
    let (_data, protection) = transfer.location.open().await?;
    let document = protection.export().await?;
    let text = serde_json::to_string_pretty(&document)?;
    write_new(&transfer.file, text.as_bytes())
        .with_context(|| transfer.file.display().to_string())?;
    protection.close().await?;
    outln!("{} keys exported", document.data.len());
    outln!("Do not start this validator again with these keys once the other one signs.");
    Ok(())
}

fn write_new(path: &Path, bytes: &[u8]) -> std::io::Result<()> {
    let mut file = private::options().write(true).create_new(true).open(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}

async fn import(transfer: &InterchangeArgs) -> Result<()> {
    let document = read(&transfer.file)?;
    let data = transfer.location.lock()?;
    let paths = transfer.location.paths();
    let stated = Some(document.metadata.chain_id);
    let chain_id = chain_id(&paths, stated, None).await?;
    let protection = Protection::open(&paths, chain_id, ProtectionOptions::default()).await?;
    let report = protection.import(&document).await?;
    protection.close().await?;
    drop(data);
    outln!(
        "{} keys added, {} raised, {} unchanged",
        report.added,
        report.raised,
        report.unchanged
    );
    Ok(())
}

fn read(path: &Path) -> Result<Interchange> {
    let named = || path.display().to_string();
    let file = File::open(path).with_context(named)?;
    let text = synod_input::read_text_up_to(file, MAX_INTERCHANGE_BYTES).with_context(named)?;
    Interchange::parse(&text).with_context(named)
}

async fn show(location: &DataArgs) -> Result<()> {
    let (_data, protection) = location.open().await?;
    for (key, marks) in protection.keys().await? {
        let number = |it: Option<u64>| it.map_or_else(|| "-".to_owned(), |it| it.to_string());
        outln!(
            "{key} last slot {} · sealed height {} · last vote {} to {}",
            number(marks.sealed.map(|it| it.0)),
            marks.sealed_height,
            number(marks.voted.map(|it| it.0)),
            number(marks.voted.map(|it| it.1)),
        );
    }
    Ok(protection.close().await?)
}
