//! `backupwallet` and `restorewallet`.
//!
//! A backup is a header line and the journal, with the account's labels and locks. A restored wallet has no account.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use synod_api::wallet::journal::BLANK;
use synod_service::atomic_file::{AtomicFile, Mode};

use super::entry::{Entry, Note};
use super::ledger::Ledger;
use super::manage::{open_or_unload, select};
use super::{WALLET_ERROR, WALLET_NOT_FOUND, Wallet, client, invalid, refusal};
use crate::call::{Call, blocking};
use crate::error::{Code, Result};

const HEADER: &[u8] = b"# Synod JSON-RPC wallet backup, format 1\n";
const MAX_BACKUP_BYTES: u64 = 1 << 30;
const WALLET_ALREADY_EXISTS: Code = Code(-36);

pub(super) async fn backupwallet(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let path = PathBuf::from(call.get::<String>("destination")?);
    wallet.save().await?;
    wallet.read_all_labels().await?;
    let mut entries = Vec::new();
    let mut part = wallet.client.read_journal(&wallet.name, 0).await?;
    while !part.entries.is_empty() {
        entries.append(&mut part.entries);
        part = wallet.client.read_journal(&wallet.name, part.end).await?;
    }
    entries.extend(account_entries(wallet).iter().map(|entry| json!(entry)));
    blocking(move || {
        write(&path, entries).map_err(|error| {
            WALLET_ERROR.error(format!(
                "Error: Wallet backup failed! {}: {error}",
                path.display()
            ))
        })
    })
    .await?;
    Ok(Value::Null)
}

/// Returns what only the account stores.
fn account_entries(wallet: &Wallet) -> Vec<Entry> {
    let labels = wallet.shared.labels.iter().map(|(reference, label)| {
        match reference
            .parse()
            .ok()
            .and_then(|txid| wallet.ledger.get(txid))
        {
            Some(record) => Entry::Note {
                txid: record.txid,
                note: Note {
                    comment: Some(label.clone()),
                    ..record.note.clone()
                },
            },
            None => Entry::Label {
                address: reference.clone(),
                label: label.clone(),
            },
        }
    });
    let current = wallet.locked_coins();
    let locks = current
        .union(&wallet.ledger.locks)
        .map(|&coin| Entry::Lock {
            coin,
            locked: current.contains(&coin),
        });
    labels.chain(locks).collect()
}

/// Security: the caller chooses the path and the labels. So only a backup is replaced, and hex keeps other programs from
/// reading labels as commands.
fn write(path: &Path, entries: Vec<Value>) -> io::Result<()> {
    if path.symlink_metadata().is_ok() && open_backup(path).is_none() {
        return Err(io::Error::other("it exists and is not a wallet backup"));
    }
    let body = const_hex::encode(Value::Array(entries).to_string());
    if body.len() as u64 > MAX_BACKUP_BYTES {
        return Err(io::Error::other("the wallet exceeds the limit of 1 GiB"));
    }
    let mut file = AtomicFile::create(path, ".synod-backup", Mode::Private)?;
    file.write_all(HEADER)?;
    file.write_all(body.as_bytes())?;
    file.commit().map(drop)
}

/// Opens a file and reads past its header; `None` unless it is a backup.
fn open_backup(path: &Path) -> Option<File> {
    let mut file = path.is_file().then(|| File::open(path))?.ok()?;
    let mut header = [0; HEADER.len()];
    file.read_exact(&mut header).ok()?;
    (header == HEADER).then_some(file)
}

/// Returns the wallet of a backup, with all its entries unsaved; `None` if the file is not valid.
fn read(path: &Path) -> Option<Ledger> {
    let mut body = Vec::new();
    open_backup(path)?
        .take(MAX_BACKUP_BYTES)
        .read_to_end(&mut body)
        .ok()?;
    let entries: Vec<Entry> = serde_json::from_slice(&const_hex::decode(body).ok()?).ok()?;
    let mut ledger = Ledger::default();
    for mut entry in entries {
        if let Entry::Created { flags, .. } = &mut entry {
            flags.has_account = false;
        }
        // Correctness: a tip completes a journal, so only the last append has one.
        if matches!(entry, Entry::Tip { .. }) {
            ledger.apply(entry).ok()?;
        } else {
            ledger.record(entry).ok()?;
        }
    }
    ledger.tip.is_some().then_some(ledger)
}

/// Runs in a task of its own, so that a client that disconnects does not leave half a wallet.
pub(super) async fn restorewallet(call: Call) -> Result<Value> {
    tokio::spawn(restore(call))
        .await
        .map_err(|_| Code::INTERNAL.error("The wallet call was aborted"))?
}

async fn restore(call: Call) -> Result<Value> {
    let mut request = select(&call, call.get("wallet_name")?, true)?;
    request.kind = Some(BLANK.to_owned());
    let path = PathBuf::from(call.get::<String>("backup_file")?);
    let ledger = blocking(move || {
        if !path.exists() {
            return Err(invalid("Backup file does not exist"));
        }
        read(&path).ok_or_else(|| {
            WALLET_NOT_FOUND
                .error("Wallet file verification failed. Data is not in recognized format.")
        })
    })
    .await?;
    let mut open = call.context.open_wallets.lock().await;
    let created = client(&call).create_test_wallet(&request).await;
    let created = created.map_err(|error| match error.code() {
        Some("wallet-exists") => WALLET_ALREADY_EXISTS.error(format!(
            "Failed to create database path '{}'. Database already exists.",
            request.alias
        )),
        _ => refusal(error),
    })?;
    let mut wallet = Wallet::new(&call.context.node, client(&call), &created);
    wallet.ledger = ledger;
    wallet.save().await?;
    open_or_unload(&call, &mut open, &created).await
}
