//! Reads small text files that another user may have written.

use std::io;
use std::path::Path;

pub use checker_base::bounded_file::{MIB, RECORDED_MIB_MAX, read_bytes};
use checker_base::encoding::decode_to_string;

/// Reads a regular file of at most `mib_max` MiB as text: UTF-8, or UTF-16 with a byte order mark,
/// as Windows saves it. The mark is dropped.
///
/// Devices and FIFOs are refused: they may have no end, or no writer.
pub fn read_text(path: &Path, mib_max: u64) -> io::Result<String> {
    decode_to_string(&read_bytes(path, mib_max)?)
}

/// Reads a file that the user cannot save again, such as a log or a file of an image. Bytes that
/// are not UTF-8 become U+FFFD.
pub fn read_lossy(path: &Path, mib_max: u64) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&read_bytes(path, mib_max)?).into_owned())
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
        assert_eq!(read_lossy(&path, 1).unwrap(), "a\n\u{fffd}");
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
    fn byte_order_mark_decides_the_encoding_and_is_dropped() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let marked = "\u{feff}é 🦀";
        let little = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [Vec::from(marked), little, big] {
            std::fs::write(file.path(), bytes).unwrap();
            assert_eq!(read_text(file.path(), 1).unwrap(), "é 🦀");
        }
    }
}
