//! Converts texts to UTF-8, as editors and shells of Windows write them.

use std::io::{self, Read};

use encoding_rs::{Encoding, UTF_16BE, UTF_16LE};
use encoding_rs_io::DecodeReaderBytesBuilder;

/// The bytes of a text.
pub(crate) type Stream = Box<dyn Read + Send>;

/// The byte order mark of UTF-8.
const MARK: &[u8] = b"\xef\xbb\xbf";

/// Converts UTF-16 to UTF-8, and leaves out a byte order mark.
pub(crate) fn to_utf8(mut input: Stream) -> io::Result<Stream> {
    let mut first = Vec::new();
    (&mut input).take(MARK.len() as u64).read_to_end(&mut first)?;
    let utf16 = utf16(&first);
    if first == MARK {
        return Ok(input);
    }
    let whole = io::Cursor::new(first).chain(input);
    Ok(match utf16 {
        None => Box::new(whole),
        Some(encoding) => {
            let mut decoder = DecodeReaderBytesBuilder::new();
            Box::new(decoder.encoding(Some(encoding)).strip_bom(true).build(whole))
        }
    })
}

/// Whether lines end with a carriage return alone, as on old Macs, and as some tools still write.
pub(crate) fn ends_lines_with_returns(prefix: &[u8]) -> bool {
    let mut returns = memchr::memchr_iter(b'\r', prefix);
    memchr::memchr(b'\n', prefix).is_none() && returns.any(|at| at + 1 < prefix.len())
}

/// Ends such lines with a newline instead.
pub(crate) struct Newlines<R>(pub(crate) R);

impl<R: Read> Read for Newlines<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.0.read(buffer)?;
        let returns = buffer[..length].iter_mut().filter(|byte| **byte == b'\r');
        returns.for_each(|byte| *byte = b'\n');
        Ok(length)
    }
}

/// Recognises UTF-16 by its byte order mark, or by the zeros beside an ASCII character.
fn utf16(first: &[u8]) -> Option<&'static Encoding> {
    match first {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => Some(UTF_16LE),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => Some(UTF_16BE),
        _ => None,
    }
}
