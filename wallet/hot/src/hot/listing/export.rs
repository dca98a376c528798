//! Exports of any size. They are written a part at a time to a file without a name, and streamed from there. So a failure
//! is reported before the first byte is sent, and a head can depend on all rows.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Chain, Cursor, Read, Seek as _, Write as _},
};

use futures_util::future::BoxFuture;
use serde_json::json;
use synod_wallet_core::{
    labels::{self, Label, LabelKind},
    references::spreadsheet::Marking,
};

use crate::{
    explorer::Explorer,
    history::{Bookings, HistoryReferences, Selection, books::Statement, csv},
    hot::{HotError, HotWallet, LabelCursor},
    progress,
    store::StoreError,
};

/// The transactions or labels that are read at a time.
const STEP: usize = 500;

/// What is exported of a period. The CSV files have the column `reference` on request.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum ExportFormat {
    /// One CSV row per transaction.
    History {
        /// How the references are marked; `None` leaves them out.
        references: Option<Marking>,
    },
    /// The rows of the statement as CSV.
    Statement {
        /// How the references are marked; `None` leaves them out.
        references: Option<Marking>,
    },
    /// A [`Statement`] as JSON.
    StatementJson,
}

/// The bytes of an export.
#[derive(Debug)]
pub struct Export {
    bytes: Chain<Cursor<Vec<u8>>, File>,
    /// Their number.
    pub length: u64,
    /// The number of its transactions or labels.
    pub count: usize,
}

impl Read for Export {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.bytes.read(buffer)
    }
}

/// An export that is being written.
struct Spool {
    file: File,
    is_ascii: bool,
}

impl Spool {
    fn write(&mut self, text: &str) -> Result<(), HotError> {
        self.is_ascii &= text.is_ascii();
        self.file.write_all(text.as_bytes()).map_err(io_error)
    }

    /// Appends a CSV table without its header.
    fn write_rows(&mut self, table: &str) -> Result<(), HotError> {
        self.write(table.split_once("\r\n").map_or("", |(_, rows)| rows))
    }

    fn finish_csv(self, header: &str, count: usize) -> Result<Export, HotError> {
        let mark = if self.is_ascii {
            ""
        } else {
            csv::BYTE_ORDER_MARK
        };
        self.finish(format!("{mark}{header}"), count)
    }

    fn finish(mut self, head: String, count: usize) -> Result<Export, HotError> {
        let length = self.file.stream_position().map_err(io_error)? + head.len() as u64;
        self.file.rewind().map_err(io_error)?;
        let bytes = Cursor::new(head.into_bytes()).chain(self.file);
        Ok(Export {
            bytes,
            length,
            count,
        })
    }
}

/// # Errors
/// When the database, the disk or a request to the explorer fails.
impl HotWallet {
    /// Exports the history or the statement of a period.
    pub fn export<'a>(
        &'a self,
        selection: &'a Selection,
        format: ExportFormat,
        explorer: Option<&'a Explorer>,
    ) -> BoxFuture<'a, Result<Export, HotError>> {
        Box::pin(async move {
            match format {
                ExportFormat::History { references } => {
                    self.export_history(selection, references, explorer).await
                }
                ExportFormat::Statement { references } => {
                    self.export_statement(selection, references, explorer).await
                }
                ExportFormat::StatementJson => {
                    self.export_statement_json(selection, explorer).await
                }
            }
        })
    }

    /// As [`Self::export_labels`], with the names of payees as the labels of their outputs.
    pub async fn export_with_payees(&self) -> Result<Vec<Label>, HotError> {
        let mut all = Vec::new();
        self.for_each_label_page(|page| {
            all.extend(page);
            Ok(())
        })
        .await?;
        Ok(all)
    }

    /// Returns the same as a BIP329 file.
    pub async fn export_label_file(&self) -> Result<Export, HotError> {
        let (mut spool, mut count) = (self.spool()?, 0);
        self.for_each_label_page(|page| {
            count += page.len();
            spool.write(&labels::write(&page))
        })
        .await?;
        spool.finish(String::new(), count)
    }

    async fn for_each_label_page(
        &self,
        mut take: impl FnMut(Vec<Label>) -> Result<(), HotError>,
    ) -> Result<(), HotError> {
        let mut payees = Box::pin(self.all_payee_labels()).await?;
        let mut next = Some(LabelCursor::default());
        while let Some(from) = next.take() {
            let mut page;
            (page, next) = self.label_page(&from, STEP).await?;
            for label in page.iter_mut().filter(|it| it.kind == LabelKind::Output) {
                label.label = label.label.take().or(payees.remove(&label.reference));
            }
            take(page)?;
        }
        payees.into_iter().try_for_each(|(reference, name)| {
            let (kind, label) = (LabelKind::Output, Some(name));
            take(vec![Label {
                kind,
                reference,
                label,
                origin: None,
                spendable: None,
            }])
        })
    }

    /// Returns the names of the payees in the history, by `TXID:VOUT`.
    async fn all_payee_labels(&self) -> Result<BTreeMap<String, String>, HotError> {
        let mut names = BTreeMap::new();
        if self.store.has_recipient_labels().await? {
            let history = self.history().await?.into_iter();
            let payments = Vec::from_iter(history.filter(|it| it.sent_sat > 0).map(|it| it.txid));
            for (done, part) in (0..).step_by(STEP).zip(payments.chunks(STEP)) {
                names.extend(self.payee_labels(part).await?);
                progress::report(
                    "exporting the labels",
                    done..done + part.len(),
                    payments.len(),
                );
            }
        }
        Ok(names)
    }

    async fn export_history(
        &self,
        selection: &Selection,
        references: Option<Marking>,
        explorer: Option<&Explorer>,
    ) -> Result<Export, HotError> {
        let (entries, mut spool) = (selection.read(self).await?, self.spool()?);
        let count = entries.len();
        for start in (0..count).step_by(STEP) {
            let step = start..count.min(start + STEP);
            let part = &entries[step.clone()];
            let bookings = self.bookings(part, explorer).await?;
            let mut found = None;
            if references.is_some() {
                found = Some(self.references_for(part).await?);
            }
            spool.write_rows(&csv::text(part, &bookings, found.as_ref().zip(references)))?;
            progress::report("exporting the history", step, count);
        }
        let none = HistoryReferences::default();
        let header = csv::text(&[], &Bookings::new(), references.map(|it| (&none, it)));
        spool.finish_csv(&header, count)
    }

    async fn export_statement(
        &self,
        selection: &Selection,
        references: Option<Marking>,
        explorer: Option<&Explorer>,
    ) -> Result<Export, HotError> {
        let (mut reader, mut spool) = (
            self.read_statement(selection, explorer).await?,
            self.spool()?,
        );
        while let Some(rows) = reader.next_rows().await? {
            let part = Statement {
                rows,
                ..Statement::default()
            };
            spool.write_rows(&csv::statement(&part, references))?;
        }
        let header = csv::statement(&Statement::default(), references);
        spool.finish_csv(&header, reader.count_transactions())
    }

    async fn export_statement_json(
        &self,
        selection: &Selection,
        explorer: Option<&Explorer>,
    ) -> Result<Export, HotError> {
        let (mut reader, mut spool) = (
            self.read_statement(selection, explorer).await?,
            self.spool()?,
        );
        let mut separator = "";
        while let Some(rows) = reader.next_rows().await? {
            let mut text = String::new();
            for row in rows {
                text.push_str(std::mem::replace(&mut separator, ","));
                text.push_str(
                    &serde_json::to_string(&row).map_err(|error| io_error(error.into()))?,
                );
            }
            spool.write(&text)?;
        }
        spool.write("]}")?;
        let (opening, closing) = (json!(reader.opening), json!(reader.closing));
        let head = format!(r#"{{"opening":{opening},"closing":{closing},"rows":["#);
        spool.finish(head, reader.count_transactions())
    }

    /// Creates a file in the wallet's directory: a container may have no other that is writable, and `/tmp` may be in memory.
    fn spool(&self) -> Result<Spool, HotError> {
        let directory = self.lock_path.with_file_name(".");
        let file = tempfile::tempfile_in(directory).map_err(io_error)?;
        Ok(Spool {
            file,
            is_ascii: true,
        })
    }
}

fn io_error(error: io::Error) -> HotError {
    StoreError::Sql(sqlx::Error::Io(error)).into()
}
