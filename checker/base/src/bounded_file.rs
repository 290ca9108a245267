//! Reads a file that another user may have written, up to a limit.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use flate2::read::MultiGzDecoder;

use crate::input::located;

/// One mebibyte.
pub const MIB: u64 = 1024 * 1024;
/// The most that is read of a file that a run writes, in MiB. A run with 100,000 faults stays below
/// it.
pub const RECORDED_MIB_MAX: u64 = 256;

/// Reads a regular file of at most `mib_max` MiB. One that is packed with gzip, as in the
/// directories of some runs, is found under its plain name and unpacked.
pub fn read_bytes(path: &Path, mib_max: u64) -> io::Result<Vec<u8>> {
    let path = &*located(path);
    // Asked first, because opening a FIFO would wait for a writer.
    if !std::fs::metadata(path)?.is_file() {
        return Err(io::Error::new(ErrorKind::InvalidInput, "not a regular file"));
    }
    let file = File::open(path)?;
    let mut reader: Box<dyn Read> = if path.extension().is_some_and(|name| name == "gz") {
        Box::new(MultiGzDecoder::new(file))
    } else {
        Box::new(file)
    };
    let mut bytes = Vec::new();
    // The size that a file claims (in /proc, for example) may be wrong, so the bytes are counted.
    reader.by_ref().take(mib_max * MIB + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > mib_max * MIB {
        return Err(io::Error::new(
            ErrorKind::FileTooLarge,
            format!("larger than the limit of {mib_max} MiB for this kind of file"),
        ));
    }
    Ok(bytes)
}
