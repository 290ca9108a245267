//! Reads small text files that another user may have written.

use std::io::{self, ErrorKind};
use std::path::Path;

pub use checker_base::bounded_file::{MIB, RECORDED_MIB_MAX, read_bytes};

/// Reads a regular file of at most `mib_max` MiB as text: UTF-8, or UTF-16 with a byte order mark,
/// as Windows saves it. The mark is dropped.
///
/// Devices and FIFOs are refused: they may have no end, or no writer.
pub fn read_text(path: &Path, mib_max: u64) -> io::Result<String> {
    decode(read_bytes(path, mib_max)?)
        .map_err(|reason| io::Error::new(ErrorKind::InvalidData, reason))
}

/// Decodes text by its byte order mark.
fn decode(bytes: Vec<u8>) -> Result<String, String> {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        let (units, rest) = bytes[2..].as_chunks();
        let text = String::from_utf16(&units.iter().copied().map(unit).collect::<Vec<_>>());
        match text {
            Ok(text) if rest.is_empty() => Ok(text),
            _ => Err("damaged UTF-16 text".to_string()),
        }
    };
    match bytes.as_slice() {
        [0xff, 0xfe, ..] => return utf16(u16::from_le_bytes),
        [0xfe, 0xff, ..] => return utf16(u16::from_be_bytes),
        _ => {}
    }
    let mut text = String::from_utf8(bytes).map_err(|error| {
        let before = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = 1 + before.iter().filter(|byte| **byte == b'\n').count();
        format!("line {line} is not UTF-8 text; save the file as UTF-8")
    })?;
    if text.starts_with('\u{feff}') {
        text.drain(..'\u{feff}'.len_utf8());
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::write::GzEncoder;

    use super::*;

    #[test]
    fn devices_and_large_or_binary_files_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let refusal = |path: &Path| read_text(path, 1).unwrap_err().to_string();
        assert_eq!(refusal(Path::new("/dev/zero")), "not a regular file");
        std::fs::write(&path, vec![b'x'; MIB as usize + 1]).unwrap();
        assert!(refusal(&path).starts_with("larger than the limit of 1 MiB"), "{}", refusal(&path));
        std::fs::write(&path, b"a\n\xe9").unwrap();
        assert_eq!(refusal(&path), "line 2 is not UTF-8 text; save the file as UTF-8");
    }

    #[test]
    fn packed_file_is_read_under_its_plain_name_within_the_limit() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("n1.log");
        let pack = |text: &[u8]| {
            let mut packed = GzEncoder::new(Vec::new(), flate2::Compression::fast());
            packed.write_all(text).unwrap();
            std::fs::write(path.with_extension("log.gz"), packed.finish().unwrap()).unwrap();
        };
        pack(b"started");
        assert_eq!(read_text(&path, 1).unwrap(), "started");
        pack(&vec![b'x'; MIB as usize + 1]);
        assert!(
            read_text(&path, 1)
                .unwrap_err()
                .to_string()
                .starts_with("larger than the limit of 1 MiB")
        );
    }

    #[test]
    fn a_byte_order_mark_is_dropped() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        std::fs::write(&path, "\u{feff}a\u{feff}").unwrap();
        assert_eq!(read_text(&path, 1).unwrap(), "a\u{feff}");
    }

    #[test]
    fn utf_16_is_read_by_its_byte_order_mark() {
        let units: Vec<u16> = "\u{feff}é 🦀".encode_utf16().collect();
        let bytes = |order: fn(u16) -> [u8; 2]| units.iter().copied().flat_map(order).collect();
        assert_eq!(decode(bytes(u16::to_le_bytes)).unwrap(), "é 🦀");
        assert_eq!(decode(bytes(u16::to_be_bytes)).unwrap(), "é 🦀");
        assert!(decode(b"\xff\xfea".into()).is_err());
    }
}
