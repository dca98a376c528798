//! One Parquet file: columns that are filled row by row.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use parquet::basic::{Compression, LogicalType, Repetition, Type as Physical};
use parquet::data_type::{ByteArray, ByteArrayType, DoubleType, Int64Type};
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::Type;

/// Rows of a group, which readers skip or read as a whole.
const GROUP: usize = 200_000;
/// Bytes of text after which a group ends early, since it is built in memory.
const GROUP_BYTES: usize = 64 << 20;

/// The file in a partition's folder.
pub(super) const FILE: &str = "part-0.parquet";
/// What the name of that folder has before its first height.
pub(super) const PARTITION_PREFIX: &str = "first_height=";

/// Returns the folder of a table's partition.
pub(super) fn partition_folder(table: &Path, first: u32) -> PathBuf {
    table.join(format!("{PARTITION_PREFIX}{first}"))
}

/// The name of a column and what it holds.
pub(super) type Column = (&'static str, Kind);

/// What a column holds.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    Number,
    Decimal,
    Text,
}

/// A value of a row.
pub(super) enum Cell {
    Number(i64),
    Decimal(f64),
    Text(String),
}

impl From<u32> for Cell {
    fn from(number: u32) -> Self {
        Self::Number(number.into())
    }
}

impl From<i64> for Cell {
    fn from(number: i64) -> Self {
        Self::Number(number)
    }
}

impl From<u64> for Cell {
    fn from(number: u64) -> Self {
        Self::Number(i64::try_from(number).unwrap_or(i64::MAX))
    }
}

impl From<usize> for Cell {
    fn from(number: usize) -> Self {
        (number as u64).into()
    }
}

impl From<f64> for Cell {
    fn from(number: f64) -> Self {
        Self::Decimal(number)
    }
}

impl From<String> for Cell {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

/// The values of a column that wait for their group.
#[derive(Default)]
struct Values {
    numbers: Vec<i64>,
    decimals: Vec<f64>,
    texts: Vec<ByteArray>,
}

/// A file in the making.
pub(super) struct TableWriter {
    writer: SerializedFileWriter<File>,
    columns: Vec<(Kind, Values)>,
    rows: usize,
    text_bytes: usize,
}

impl TableWriter {
    /// Creates the file of a partition: `DIR/first_height=N/part-0.parquet`.
    pub(super) fn create(folder: &Path, first: u32, columns: &[Column]) -> anyhow::Result<Self> {
        let folder = partition_folder(folder, first);
        let path = folder.join(FILE);
        let created = std::fs::create_dir_all(&folder).and_then(|()| File::create(&path));
        let file = created.with_context(|| format!("cannot write {}", path.display()))?;
        let fields = columns.iter().map(|column| field(*column));
        let schema = Type::group_type_builder("schema")
            .with_fields(fields.collect::<Result<_, _>>()?)
            .build()?;
        let properties = WriterProperties::builder()
            .set_compression(Compression::SNAPPY)
            .build();
        Ok(Self {
            writer: SerializedFileWriter::new(file, Arc::new(schema), Arc::new(properties))?,
            columns: columns
                .iter()
                .map(|(_, kind)| (*kind, Values::default()))
                .collect(),
            rows: 0,
            text_bytes: 0,
        })
    }

    /// Adds a row, with a value for each column. Further values are ignored.
    pub(super) fn row<const N: usize>(&mut self, cells: [Cell; N]) -> anyhow::Result<()> {
        for ((_, values), cell) in self.columns.iter_mut().zip(cells) {
            match cell {
                Cell::Number(number) => values.numbers.push(number),
                Cell::Decimal(number) => values.decimals.push(number),
                Cell::Text(text) => {
                    self.text_bytes += text.len();
                    values.texts.push(text.into_bytes().into());
                }
            }
        }
        self.rows += 1;
        if self.rows == GROUP || self.text_bytes > GROUP_BYTES {
            self.write_group()?;
        }
        Ok(())
    }

    fn write_group(&mut self) -> anyhow::Result<()> {
        let mut group = self.writer.next_row_group()?;
        for (kind, values) in &mut self.columns {
            let column = group.next_column()?;
            let mut column =
                column.context("the Parquet schema has fewer columns than its rows")?;
            let values = std::mem::take(values);
            match kind {
                Kind::Number => {
                    let out = column.typed::<Int64Type>();
                    out.write_batch(&values.numbers, None, None)?;
                }
                Kind::Decimal => {
                    let out = column.typed::<DoubleType>();
                    out.write_batch(&values.decimals, None, None)?;
                }
                Kind::Text => {
                    let out = column.typed::<ByteArrayType>();
                    out.write_batch(&values.texts, None, None)?;
                }
            }
            column.close()?;
        }
        group.close()?;
        (self.rows, self.text_bytes) = (0, 0);
        Ok(())
    }

    /// Writes what is left, and the end of the file.
    pub(super) fn close(mut self) -> anyhow::Result<()> {
        if self.rows > 0 {
            self.write_group()?;
        }
        self.writer.close()?;
        Ok(())
    }
}

fn field((name, kind): Column) -> Result<Arc<Type>, parquet::errors::ParquetError> {
    let (physical, logical) = match kind {
        Kind::Number => (Physical::INT64, None),
        Kind::Decimal => (Physical::DOUBLE, None),
        Kind::Text => (Physical::BYTE_ARRAY, Some(LogicalType::String)),
    };
    let field = Type::primitive_type_builder(name, physical)
        .with_repetition(Repetition::REQUIRED)
        .with_logical_type(logical);
    Ok(Arc::new(field.build()?))
}
