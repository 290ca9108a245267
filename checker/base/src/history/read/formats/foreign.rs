//! Files that cannot be read, but that can be made readable.

/// First bytes, and what to do.
const ADVICE: [(&[u8], &str); 12] = [
    (b"\xfd7zXZ\0", "it is compressed with xz: decompress it with `xz -d FILE`"),
    (b"BZh", "it is compressed with bzip2: decompress it with `bzip2 -d FILE`"),
    (b"\x04\x22\x4d\x18", "it is compressed with lz4: decompress it with `lz4 -d FILE`"),
    (b"7z\xbc\xaf\x27\x1c", "it is a 7z archive: extract it with `7z x FILE`"),
    (
        b"PK\x03\x04",
        "it is a zip archive or a spreadsheet: extract it with `unzip FILE`, or save the \
         spreadsheet as CSV",
    ),
    (b"Rar!", "it is a rar archive: extract it with `unrar x FILE`"),
    (b"PAR1", "Parquet is an output format only: pass the history that it was converted from"),
    (b"SQLite format 3", "it is a database: export the table of operations as CSV"),
    (
        b"JEPSEN",
        "it is Jepsen's binary store: pass history.edn or history.txt from the same directory",
    ),
    (b"%PDF", "it is a PDF document: pass the history file itself"),
    (b"<!DOCTYPE", "it is a web page: pass the history file itself"),
    (b"<html", "it is a web page: pass the history file itself"),
];

/// Where the name of the format stands in a tar archive.
const TAR: std::ops::Range<usize> = 257..262;

/// Returns what to do with a file that cannot be read; nothing if it may be a history.
pub(super) fn advice(prefix: &[u8]) -> Option<&'static str> {
    if prefix.get(TAR) == Some(b"ustar") {
        return Some("it is a tar archive: extract it with `tar xf FILE`");
    }
    ADVICE.iter().find(|(magic, _)| prefix.starts_with(magic)).map(|(_, advice)| *advice)
}
