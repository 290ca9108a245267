//! Limits on everything that is read: no input may fill the memory or keep a check waiting for
//! ever.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileTypeExt;
use std::path::Path;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{Mode, OFlags};
use rustix::pipe::SpliceFlags;

use crate::encoding::decode;

/// How much a reader accepts. What exceeds a limit is refused, never cut short.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct InputLimits {
    /// The size of a history in bytes, after unpacking. 16 GiB by default.
    pub bytes: u64,
    /// The size in bytes of every other input: histories in other forms than our JSON lines, traces
    /// and certificates. 4 GiB by default.
    pub bytes_in_memory: u64,
    /// The length in bytes of a line, and of an event in a list. 256 MiB by default.
    pub line_bytes: u64,
    /// How many times its own size a compressed file may decompress to. The first 16 MiB are free.
    /// 200 by default; histories decompress to 10 to 50 times their size.
    pub expansion: u64,
    /// How long to wait for a process that writes to a named pipe. 5 seconds by default.
    pub writer_wait: Duration,
}

impl Default for InputLimits {
    fn default() -> Self {
        Self {
            bytes: 16 << 30,
            bytes_in_memory: 4 << 30,
            line_bytes: 256 << 20,
            expansion: 200,
            writer_wait: Duration::from_secs(5),
        }
    }
}

/// Lists and maps may be nested this deep, in every form. `serde_json` has the same limit.
pub const DEPTH_MAX: u32 = 128;

/// Returns where a file is: at this path, or beside it under the name that it has when it is
/// compressed with gzip, or when it is not. The recorded files of a run may be compressed.
pub fn located(path: &Path) -> Cow<'_, Path> {
    if path.exists() {
        return path.into();
    }
    let other = if path.extension().is_some_and(|extension| extension == "gz") {
        path.with_extension("")
    } else {
        path.with_added_extension("gz")
    };
    if other.is_file() { other.into() } else { path.into() }
}

/// Opens a file or a pipe for reading, or its compressed form ([`located`]). Refuses a named pipe
/// to which no process writes.
pub fn open(path: &Path, limits: &InputLimits) -> io::Result<File> {
    let path = &*located(path);
    if !std::fs::metadata(path)?.file_type().is_fifo() {
        return File::open(path);
    }
    // Opening a pipe without this flag waits for a writer, and may wait for ever.
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let pipe = File::from(rustix::fs::open(path, flags, Mode::empty())?);
    if !has_input(&pipe, limits.writer_wait)? && !has_writer(&pipe)? {
        let seconds = limits.writer_wait.as_secs();
        let reason = format!("it is a pipe, and nothing was written to it within {seconds} s");
        return Err(io::Error::new(io::ErrorKind::TimedOut, reason));
    }
    // Reads must block from here on.
    rustix::fs::fcntl_setfl(&pipe, OFlags::empty())?;
    Ok(pipe)
}

/// Waits until a pipe has data or its last writer has closed it. False when the time is over.
fn has_input(pipe: &File, wait: Duration) -> io::Result<bool> {
    let timeout = Timespec::try_from(wait).map_err(io::Error::other)?;
    Ok(poll(&mut [PollFd::new(pipe, PollFlags::IN)], Some(&timeout))? > 0)
}

/// Whether a process has an empty pipe open for writing. Nothing is taken from the pipe.
fn has_writer(pipe: &File) -> io::Result<bool> {
    // On an empty pipe, `tee` returns 0 if there is no writer, and `EAGAIN` if there is one.
    let (_reader, copy) = rustix::pipe::pipe()?;
    Ok(rustix::pipe::tee(pipe, &copy, 1, SpliceFlags::NONBLOCK) != Ok(0))
}

/// Reads a whole file into memory, decoded.
pub fn read(path: &Path, limits: &InputLimits) -> io::Result<Vec<u8>> {
    let file = open(path, limits)?;
    let mut bytes = Vec::new();
    let length = length_within(&file, limits.bytes_in_memory)?;
    bytes.try_reserve(usize::try_from(length).unwrap_or(0))?;
    decode(Limited::new(file, limits.bytes_in_memory)).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Returns the length of a file, which is 0 for a pipe. Refuses one that is too large, before any
/// of it is read.
pub(crate) fn length_within(file: &File, bytes_max: u64) -> io::Result<u64> {
    let length = file.metadata()?.len();
    if length > bytes_max { Err(too_large(bytes_max)) } else { Ok(length) }
}

/// A reader that fails as soon as it has read more than a number of bytes.
pub(crate) struct Limited<R> {
    inner: R,
    read: u64,
    bytes_max: u64,
}

impl<R: Read> Limited<R> {
    pub(crate) fn new(inner: R, bytes_max: u64) -> Self {
        Self { inner, read: 0, bytes_max }
    }
}

impl<R: Read> Read for Limited<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.inner.read(buffer)?;
        self.read += length as u64;
        if self.read > self.bytes_max { Err(too_large(self.bytes_max)) } else { Ok(length) }
    }
}

/// A reader that fails as soon as a line has more than a number of bytes.
pub(crate) struct LimitedLines<R> {
    inner: R,
    /// The number of bytes since the last newline.
    line_bytes: u64,
    bytes_max: u64,
}

impl<R: Read> LimitedLines<R> {
    pub(crate) fn new(inner: R, bytes_max: u64) -> Self {
        Self { inner, line_bytes: 0, bytes_max }
    }
}

impl<R: Read> Read for LimitedLines<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // No line that is too long can end within so few bytes, so only the last must be measured.
        let room = self.bytes_max.saturating_add(1).saturating_sub(self.line_bytes);
        let length = self.inner.by_ref().take(room).read(buffer)?;
        self.line_bytes = match memchr::memrchr(b'\n', &buffer[..length]) {
            Some(newline) => (length - newline - 1) as u64,
            None => self.line_bytes + length as u64,
        };
        if self.line_bytes > self.bytes_max {
            return Err(too_long_line(self.bytes_max));
        }
        Ok(length)
    }
}

/// The error for an input of more than `bytes_max` bytes.
fn too_large(bytes_max: u64) -> io::Error {
    exceeded(&format!("it has more than {} of text", size(bytes_max)), "--max-bytes")
}

/// The error for a line of more than `bytes_max` bytes.
fn too_long_line(bytes_max: u64) -> io::Error {
    exceeded(&format!("a line is longer than {}", size(bytes_max)), "--max-line")
}

/// The error for an event of more than `bytes_max` bytes, in a list or over several lines.
pub(crate) fn too_long_event(bytes_max: u64) -> io::Error {
    exceeded(&format!("an event is longer than {}", size(bytes_max)), "--max-line")
}

/// The error for an input over a limit, with the option that raises it.
pub(crate) fn exceeded(what: &str, option: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{what}; {option} sets the limit"))
}

/// `256 MiB`, or the number of bytes where that is not round.
pub(crate) fn size(bytes: u64) -> String {
    let units = [(30, "GiB"), (20, "MiB"), (10, "KiB")];
    let round = units.iter().find(|(shift, _)| bytes > 0 && bytes.trailing_zeros() >= *shift);
    match round {
        Some((shift, unit)) => format!("{} {unit}", bytes >> shift),
        None => format!("{bytes} bytes"),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn small() -> InputLimits {
        InputLimits { bytes_in_memory: 4, writer_wait: Duration::ZERO, ..InputLimits::default() }
    }

    #[test]
    fn file_over_the_limit_is_refused_and_one_at_the_limit_is_read() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(b"1234").unwrap();
        assert_eq!(read(file.path(), &small()).unwrap(), b"1234");
        file.write_all(b"5").unwrap();
        let error = read(file.path(), &small()).unwrap_err().to_string();
        assert_eq!(error, "it has more than 4 bytes of text; --max-bytes sets the limit");
        let error = read(Path::new("/dev/zero"), &small()).unwrap_err().to_string();
        assert!(error.contains("more than 4 bytes"), "{error}");
    }

    #[test]
    fn file_is_found_under_its_plain_name_and_its_packed_one() {
        let directory = tempfile::tempdir().unwrap();
        let [plain, packed] = ["h.jsonl", "h.jsonl.gz"].map(|name| directory.path().join(name));
        assert_eq!((located(&plain), located(&packed)), ((&*plain).into(), (&*packed).into()));
        for file in [&plain, &packed] {
            std::fs::write(file, "").unwrap();
            assert_eq!((&*located(&plain), &*located(&packed)), (&**file, &**file));
            std::fs::remove_file(file).unwrap();
        }
    }

    #[test]
    fn pipe_without_a_writer_is_refused_and_one_with_a_writer_is_read() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("pipe");
        let mode = Mode::RUSR | Mode::WUSR;
        rustix::fs::mknodat(rustix::fs::CWD, &path, rustix::fs::FileType::Fifo, mode, 0).unwrap();
        let error = open(&path, &small()).unwrap_err().to_string();
        assert!(error.contains("nothing was written to it"), "{error}");
        // Opened for both, so that opening does not wait for a reader.
        let both = std::fs::OpenOptions::new().read(true).write(true).open(&path).unwrap();
        let mut opened = open(&path, &small()).unwrap();
        (&both).write_all(b"text").unwrap();
        let mut text = [0; 4];
        opened.read_exact(&mut text).unwrap();
        assert_eq!(&text, b"text");
    }

    #[test]
    fn sizes_are_printed_in_the_largest_unit_that_divides_them() {
        assert_eq!(size(16 << 30), "16 GiB");
        assert_eq!(size(1536 << 10), "1536 KiB");
        assert_eq!(size(1000), "1000 bytes");
        assert_eq!(size(0), "0 bytes");
    }
}
