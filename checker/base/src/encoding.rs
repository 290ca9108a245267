//! Converts bytes to text. Every file is UTF-8, with or without a byte order mark, or UTF-16 with
//! its mark. Nothing is guessed: any other file is refused with advice on how to save it.

use std::io::{self, Read};

use encoding_rs_io::DecodeReaderBytesBuilder;

/// The bytes of a text in UTF-8.
pub(crate) type Stream = Box<dyn Read + Send>;

/// Decodes a text piece by piece. Its end may be damaged, because a writer that was killed leaves
/// half a character, or zeros. The reader of its format decides what a damaged last line means.
pub fn decode(bytes: impl Read) -> impl Read {
    // By default, the decoder replaces what is not UTF-8, which would make different values equal.
    let text = DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(bytes);
    Checked { text, unchecked: Vec::new(), line: 1 }
}

/// Decodes a whole file whose lines end with LF or CRLF.
pub fn decode_to_string(bytes: &[u8]) -> io::Result<String> {
    let text = read_to_string(decode(bytes))?;
    // The decoder replaces what is damaged in UTF-16.
    if std::str::from_utf8(bytes).is_err()
        && let Some(offset) = text.find(char::REPLACEMENT_CHARACTER)
    {
        return Err(Unreadable::Encoding.in_line(1 + newlines(&text.as_bytes()[..offset])));
    }
    match text.lines().position(|line| has_lone_return(line.as_bytes())) {
        Some(above) => Err(Unreadable::LineEnd.in_line(above + 1)),
        None => Ok(text),
    }
}

/// Collects a decoded text, which must not end within a character.
pub(crate) fn read_to_string(mut text: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    text.read_to_end(&mut bytes)?;
    String::from_utf8(bytes).map_err(|it| Unreadable::Encoding.in_line(1 + newlines(it.as_bytes())))
}

/// Checks one line, for a reader that takes a plain file as it is.
pub(crate) fn check_line(line: &[u8]) -> Result<(), Unreadable> {
    whole_characters(line).map_err(|_| Unreadable::Encoding)?;
    if has_lone_return(line) { Err(Unreadable::LineEnd) } else { Ok(()) }
}

/// Whether a line may be several, which end with a carriage return alone.
pub(crate) fn has_lone_return(line: &[u8]) -> bool {
    line.trim_ascii().contains(&b'\r')
}

/// Why a line cannot be read. The message follows its subject, such as `line 2`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Unreadable {
    #[error("is not UTF-8 text; save the file as UTF-8")]
    Encoding,
    #[error("ends with a carriage return alone; save the file with LF or CRLF line ends")]
    LineEnd,
}

impl Unreadable {
    pub(crate) fn in_line(self, line: usize) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, format!("line {line} {self}"))
    }
}

/// Fails as soon as the bytes that it passes on are no text.
struct Checked<R> {
    text: R,
    /// The last bytes, which are text only if the right ones follow, or none.
    unchecked: Vec<u8>,
    /// The line in which they are.
    line: usize,
}

impl<R: Read> Read for Checked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.text.read(buffer)?;
        self.unchecked.extend_from_slice(&buffer[..length]);
        let checked = whole_characters(&self.unchecked);
        let (Ok(end) | Err(end)) = checked;
        self.line += newlines(&self.unchecked[..end]);
        self.unchecked.drain(..end);
        // Zeros may go on for ever, and the first says as much as all.
        self.unchecked.truncate(size_of::<char>());
        checked.map(|_| length).map_err(|_| Unreadable::Encoding.in_line(self.line))
    }
}

/// Returns the length of a text without half a character or zeros at its end. Fails with the offset
/// of what is no text: invalid UTF-8, or zeros within it, as in UTF-32 and in unmarked UTF-16.
fn whole_characters(bytes: &[u8]) -> Result<usize, usize> {
    let (text, zeros) = bytes.split_at(memchr::memchr(0, bytes).unwrap_or(bytes.len()));
    let length = match std::str::from_utf8(text) {
        Ok(_) => text.len(),
        Err(error) if error.error_len().is_none() => error.valid_up_to(),
        Err(error) => return Err(error.valid_up_to()),
    };
    if zeros.iter().all(|byte| *byte == 0) { Ok(length) } else { Err(length) }
}

fn newlines(bytes: &[u8]) -> usize {
    memchr::memchr_iter(b'\n', bytes).count()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn utf16(text: &str, order: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(order).collect()
    }

    fn utf32(text: &str, order: fn(u32) -> [u8; 4]) -> Vec<u8> {
        text.chars().map(u32::from).flat_map(order).collect()
    }

    /// Decodes a text in pieces of one size.
    fn decode_in_pieces(bytes: &[u8], size: usize) -> Result<Vec<u8>, String> {
        let mut text = decode(bytes);
        let mut all = Vec::new();
        let mut piece = vec![0; size];
        loop {
            match text.read(&mut piece).map_err(|error| error.to_string())? {
                0 => return Ok(all),
                length => all.extend(&piece[..length]),
            }
        }
    }

    proptest! {
        #[test]
        fn every_readable_form_gives_the_same_text(text in "[a\né€🦀]{0,20}", size in 1..9_usize) {
            let marked = format!("\u{feff}{text}");
            let little = utf16(&marked, u16::to_le_bytes);
            let big = utf16(&marked, u16::to_be_bytes);
            for bytes in [text.as_bytes(), marked.as_bytes(), &little, &big] {
                prop_assert_eq!(decode_in_pieces(bytes, size), Ok(text.clone().into_bytes()));
            }
        }

        #[test]
        fn text_may_end_anywhere_and_with_zeros(
            text in "[a\né€🦀]{0,20}",
            length in 0..40_usize,
            zeros in 0..9_usize,
            size in 1..9_usize,
        ) {
            let mut bytes = text.into_bytes();
            bytes.truncate(length);
            bytes.resize(bytes.len() + zeros, 0);
            prop_assert_eq!(decode_in_pieces(&bytes, size), Ok(bytes));
        }

        #[test]
        fn other_encodings_are_refused_with_their_line(
            above in "[a\né€🦀]{0,20}",
            size in 1..9_usize,
        ) {
            let line = above.split('\n').count();
            let expected = format!("line {line} is not UTF-8 text; save the file as UTF-8");
            for wrong in [b"caf\xe9\n".to_vec(), utf16("ab", u16::to_le_bytes)] {
                let bytes = [above.as_bytes(), &wrong].concat();
                prop_assert_eq!(decode_in_pieces(&bytes, size), Err(expected.clone()));
            }
        }
    }

    #[test]
    fn whole_file_is_refused_with_advice() {
        let refusal = |bytes: &[u8]| decode_to_string(bytes).unwrap_err().to_string();
        for order in [u32::to_le_bytes, u32::to_be_bytes] {
            assert!(refusal(&utf32("\u{feff}ab", order)).ends_with("save the file as UTF-8"));
        }
        assert_eq!(refusal(b"a\n\xe9"), "line 2 is not UTF-8 text; save the file as UTF-8");
        assert!(refusal(b"a\r\nb\rc").starts_with("line 2 ends with a carriage return alone"));
        assert_eq!(decode_to_string(b"a\r\nb\r\r\n").unwrap(), "a\r\nb\r\r\n");
    }
}
