//! Opens a history, and detects its form.

use std::io::{self, Read};
use std::path::Path;

use super::form::Form;
use crate::encoding::{Unreadable, has_lone_return};
use crate::history::read::formats::chunk::Input;
use crate::history::read::formats::decompress::{self, compression, read_prefix};
use crate::history::{Compression, FieldMap, lines};
use crate::input::{self, InputLimits, Limited, LimitedLines};

/// Opens a file or a pipe and detects its form from the first bytes; none if it is not known.
pub(crate) fn file(
    path: &Path,
    limits: &InputLimits,
    map: &FieldMap,
) -> io::Result<(Option<Form>, Input)> {
    let mut file = input::open(path, limits)?;
    let metadata = file.metadata()?;
    let prefix = read_prefix(&mut file)?;
    if metadata.is_file() && compression(&prefix) == Compression::None {
        let form = Form::of(&prefix, map);
        let length = input::length_within(&file, bytes_max(form.as_ref(), map, limits))?;
        if matches!(form, Some(Form::JsonLines)) {
            return Ok((form, Input::File(file, length)));
        }
    }

    // A pipe cannot be rewound, so the prefix is put back in front of the rest.
    stream(io::Cursor::new(prefix).chain(file), limits, map)
}

/// Detects the form of a text in memory.
pub(crate) fn bytes(bytes: &[u8]) -> io::Result<(Option<Form>, Input)> {
    stream(io::Cursor::new(bytes.to_vec()), &InputLimits::default(), &FieldMap::default())
}

/// Converts the input to a stream of UTF-8 within the limits, and detects its form.
fn stream(
    input: impl Read + Send + 'static,
    limits: &InputLimits,
    map: &FieldMap,
) -> io::Result<(Option<Form>, Input)> {
    let mut text = decompress::text(input, limits)?;
    let prefix = read_prefix(&mut text)?;
    // Further down, a carriage return may be data, as in a quoted cell.
    if let Some((line, first, _)) = lines(&prefix).next()
        && has_lone_return(first)
    {
        return Err(Unreadable::LineEnd.in_line(line));
    }
    let form = Form::of(&prefix, map);
    let bytes_max = bytes_max(form.as_ref(), map, limits);
    // Programs write a list of any length as one line, so its readers limit each event instead.
    let is_list = matches!(form, Some(Form::Edn | Form::Objects))
        && matches!(prefix.trim_ascii_start().first(), Some(b'[' | b'('));
    let line_bytes_max = if is_list { u64::MAX } else { limits.line_bytes };
    let whole = LimitedLines::new(io::Cursor::new(prefix).chain(text), line_bytes_max);
    Ok((form, Input::Stream(Box::new(Limited::new(whole, bytes_max)))))
}

/// JSON lines are read in chunks. All other forms are collected before they are checked.
fn bytes_max(form: Option<&Form>, map: &FieldMap, limits: &InputLimits) -> u64 {
    match form {
        None | Some(Form::JsonLines) if map.mapping().is_none() => limits.bytes,
        _ => limits.bytes_in_memory,
    }
}
