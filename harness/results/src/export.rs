//! Writes a history as a Parquet table with one row for each operation, for DuckDB and similar
//! tools.

use std::collections::HashMap;
use std::io::Write;
use std::sync::Arc;

use anyhow::Context;
use checker::history::{History, NEVER, View};
use parquet::basic::Encoding;
use parquet::data_type::{ByteArray, ByteArrayType, Int64Type};
use parquet::file::properties::WriterProperties;
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::ColumnPath;
use serde_json::Value;

/// The columns, in the order in which rows are written. `argument` is the value of the invocation
/// where the completion has another, as in transactions that read. Missing values are NULL: the key
/// of a history without keys, a value that is `null`, the completion of an open operation.
///
/// `operation` counts invocations from 0, and the two indexes are the positions of its events.
/// `value` and `argument` are JSON. `outcome` is `ok`, `fail`, `info`, or `open` if the operation
/// never completed.
const SCHEMA: &str = "message history {
    required int64 operation;
    required int64 process;
    optional binary node (string);
    required binary f (string);
    optional binary key (string);
    optional binary value (string);
    required binary outcome (string);
    optional binary error (string);
    required int64 invoked_index;
    optional int64 completed_index;
    required int64 invoked_ns;
    optional int64 completed_ns;
    optional int64 duration_ns;
    optional binary argument (string);
}";

/// The number of rows in a group.
const GROUP_ROWS: usize = 1 << 17;

/// Writes all operations, in the order of their invocations.
pub fn parquet(history: &History, out: impl Write + Send) -> anyhow::Result<()> {
    let schema = parse_message_type(SCHEMA).context("the schema of the table")?;
    let mut writer = SerializedFileWriter::new(out, Arc::new(schema), Arc::new(properties()))?;
    let ends = history.ends();
    let arguments: HashMap<_, _> = history.arguments().collect();
    let places: Vec<_> = (0..ends.len()).collect();
    for places in places.chunks(GROUP_ROWS) {
        let mut group = writer.next_row_group()?;
        let rows: Vec<_> = places
            .iter()
            .map(|place| Row {
                argument: arguments.get(place).map(|argument| history.values().json(*argument)),
                ..row(history, *place, ends[*place])
            })
            .collect();
        write_rows(&rows, &mut group)?;
        group.close()?;
    }
    writer.close()?;
    Ok(())
}

/// Increasing numbers are stored as differences. Nothing is compressed, so that every reader can
/// read the file.
fn properties() -> WriterProperties {
    let growing = ["operation", "invoked_index", "completed_index", "invoked_ns", "completed_ns"];
    let mut properties = WriterProperties::builder();
    for column in growing {
        let column = ColumnPath::from(column);
        properties = properties
            .set_column_dictionary_enabled(column.clone(), false)
            .set_column_encoding(column, Encoding::DELTA_BINARY_PACKED);
    }
    properties.build()
}

/// An operation with its completion, *info* included.
struct Row<'a> {
    place: usize,
    operation: View<'a>,
    /// The event and its time in nanoseconds.
    ended: Option<(usize, u64)>,
    /// The value of its invocation, if the completion has another.
    argument: Option<Value>,
}

fn row(history: &History, place: usize, end: u32) -> Row<'_> {
    let ended = if end == NEVER { None } else { Some((end as usize, history.time(end as usize))) };
    Row { place, operation: history.view(place), ended, argument: None }
}

/// Whether a column may have NULLs, as in [`SCHEMA`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cells {
    Required,
    Optional,
}

fn write_rows(
    rows: &[Row<'_>],
    group: &mut SerializedRowGroupWriter<'_, impl Write + Send>,
) -> anyhow::Result<()> {
    let text = |text: &str| Some(ByteArray::from(text));
    let value = |row: &Row<'_>| {
        let value = row.operation.value();
        if value.is_null() { None } else { Some(ByteArray::from(value.to_string().as_str())) }
    };

    // The columns must be written in the order of `SCHEMA`.
    integers(group, Cells::Required, rows, |row| Some(row.place as u64))?;
    integers(group, Cells::Required, rows, |row| Some(row.operation.process()))?;
    texts(group, Cells::Optional, rows, |row| row.operation.node().and_then(text))?;
    texts(group, Cells::Required, rows, |row| text(row.operation.f()))?;
    texts(group, Cells::Optional, rows, |row| row.operation.key().and_then(|key| text(&key)))?;
    texts(group, Cells::Optional, rows, value)?;
    texts(group, Cells::Required, rows, |row| text(row.operation.outcome().name()))?;
    texts(group, Cells::Optional, rows, |row| row.operation.error().and_then(text))?;
    integers(group, Cells::Required, rows, |row| Some(row.operation.invoked() as u64))?;
    integers(group, Cells::Optional, rows, |row| row.ended.map(|(event, _)| event as u64))?;
    integers(group, Cells::Required, rows, |row| Some(row.operation.invoked_time()))?;
    integers(group, Cells::Optional, rows, |row| row.ended.map(|(_, time)| time))?;
    integers(group, Cells::Optional, rows, |row| {
        row.ended.map(|(_, time)| time - row.operation.invoked_time())
    })?;
    texts(group, Cells::Optional, rows, |row| text(&row.argument.as_ref()?.to_string()))
}

/// Writes the next column, of integers.
fn integers(
    group: &mut SerializedRowGroupWriter<'_, impl Write + Send>,
    kind: Cells,
    rows: &[Row<'_>],
    of: impl Fn(&Row<'_>) -> Option<u64>,
) -> anyhow::Result<()> {
    let cells: Vec<_> = rows.iter().map(of).collect();
    // Parquet stores only the values that are present. A definition level of 0 marks a NULL.
    let levels: Vec<_> = cells.iter().map(|cell| i16::from(cell.is_some())).collect();
    let values: Result<Vec<_>, _> = cells.into_iter().flatten().map(i64::try_from).collect();
    let values = values.context("a number is above 2^63 - 1")?;
    let mut column = group.next_column()?.context("the schema has a column for each")?;
    let is_optional = kind == Cells::Optional;
    column.typed::<Int64Type>().write_batch(&values, is_optional.then_some(&levels), None)?;
    Ok(column.close()?)
}

/// Writes the next column, of texts.
fn texts(
    group: &mut SerializedRowGroupWriter<'_, impl Write + Send>,
    kind: Cells,
    rows: &[Row<'_>],
    of: impl Fn(&Row<'_>) -> Option<ByteArray>,
) -> anyhow::Result<()> {
    let cells: Vec<_> = rows.iter().map(of).collect();
    // Parquet stores only the values that are present. A definition level of 0 marks a NULL.
    let levels: Vec<_> = cells.iter().map(|cell| i16::from(cell.is_some())).collect();
    let values: Vec<_> = cells.into_iter().flatten().collect();
    let mut column = group.next_column()?.context("the schema has a column for each")?;
    let is_optional = kind == Cells::Optional;
    column.typed::<ByteArrayType>().write_batch(&values, is_optional.then_some(&levels), None)?;
    Ok(column.close()?)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use checker::history::Tuples;
    use parquet::file::reader::{FileReader, SerializedFileReader};

    use super::*;

    const HISTORY: &str = r#"[{"process":7,"type":"invoke","f":"read","key":"k","value":null,"node":"n2","time":5},
{"process":8,"type":"invoke","f":"write","value":[1,"x"],"time":6},{"process":7,"type":"ok","f":"read","key":"k","value":"a","node":"n2","time":9},
{"process":8,"type":"info","f":"write","error":"lost","time":11},{"process":9,"type":"invoke","f":"read","time":12}]"#;

    #[test]
    fn every_operation_is_a_row() {
        let history = History::from_bytes(HISTORY.as_bytes(), Tuples::Values, Path::new("history"));
        let file = tempfile::NamedTempFile::new().unwrap();
        parquet(&history.unwrap(), file.reopen().unwrap()).unwrap();
        let reader = SerializedFileReader::new(file.reopen().unwrap()).unwrap();
        let rows: Vec<_> =
            reader.get_row_iter(None).unwrap().map(|row| row.unwrap().to_string()).collect();
        let expected = [
            r#"{operation: 0, process: 7, node: "n2", f: "read", key: "k", value: ""a"", outcome: "ok", error: null, invoked_index: 0, completed_index: 2, invoked_ns: 5, completed_ns: 9, duration_ns: 4, argument: null}"#,
            r#"{operation: 1, process: 8, node: null, f: "write", key: null, value: "[1,"x"]", outcome: "info", error: "lost", invoked_index: 1, completed_index: 3, invoked_ns: 6, completed_ns: 11, duration_ns: 5, argument: null}"#,
            r#"{operation: 2, process: 9, node: null, f: "read", key: null, value: null, outcome: "open", error: null, invoked_index: 4, completed_index: null, invoked_ns: 12, completed_ns: null, duration_ns: null, argument: null}"#,
        ];
        assert_eq!(rows, expected);
    }
}
