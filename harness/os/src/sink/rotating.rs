//! Receives what programs write to ordinary files. Each file is replaced by a new one as soon as
//! it is opened, so that each writer has its own.
//!
//! Two writers may still open the same file. That is harmless if they append, which shows in a
//! marker at its beginning.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Read};
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};

use super::Receiver;

/// The first bytes of each new file. They are gone if a writer has truncated it.
const MARKER: [u8; 2] = *b" \n";
/// No file is replaced while so many are open.
const OPEN_MAX: usize = 256;
/// How long a closed file is kept for a writer that had looked it up before it was replaced.
const LINGER: Duration = Duration::from_secs(5);

pub(super) struct RotatingFiles {
    directory: PathBuf,
    events: OwnedFd,
    /// By watch descriptor.
    watched: BTreeMap<i32, Watched>,
    receiver: Arc<dyn Receiver>,
}

struct Watched {
    number: u64,
    file: File,
    opens: u64,
    closes: u64,
    /// When a new file took its name.
    replaced: Option<Instant>,
}

impl RotatingFiles {
    /// Starts a thread that follows the files until they are dropped.
    pub(super) fn start(directory: &Path, to: Arc<dyn Receiver>) -> io::Result<Arc<Mutex<Self>>> {
        let files = Self::new(directory, to)?;
        let events = files.events.try_clone()?;
        let files = Arc::new(Mutex::new(files));
        let weak = Arc::downgrade(&files);
        std::thread::Builder::new().name("sink".into()).spawn(move || {
            loop {
                let pause = Timespec { tv_sec: 1, tv_nsec: 0 };
                let _ = poll(&mut [PollFd::new(&events, PollFlags::IN)], Some(&pause));
                let Some(files) = weak.upgrade() else { return };
                files.lock().unwrap_or_else(PoisonError::into_inner).flush();
            }
        })?;
        Ok(files)
    }

    fn new(directory: &Path, receiver: Arc<dyn Receiver>) -> io::Result<Self> {
        let events = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
        // The kernel merges equal events in a row. Those of the directory come between them.
        inotify::add_watch(&events, directory, WatchFlags::OPEN | WatchFlags::CLOSE)?;
        Ok(Self { directory: directory.into(), events, watched: BTreeMap::new(), receiver })
    }

    pub(super) fn create(&mut self, number: u64) -> io::Result<()> {
        self.check_name(number);
        let new = tempfile::NamedTempFile::new_in(&self.directory)?;
        new.as_file().write_all_at(&MARKER, 0)?;
        new.as_file().set_permissions(Permissions::from_mode(0o666))?;
        let flags = WatchFlags::OPEN | WatchFlags::MODIFY | WatchFlags::CLOSE;
        let watch = inotify::add_watch(&self.events, new.path(), flags)?;
        let file = new.persist(self.directory.join(number.to_string()))?;
        self.watched.insert(watch, Watched { number, file, opens: 0, closes: 0, replaced: None });
        Ok(())
    }

    pub(super) fn remove(&mut self, number: u64) {
        self.flush();
        self.check_name(number);
        let _ = fs::remove_file(self.directory.join(number.to_string()));
        self.watched.retain(|_, watched| watched.number != number);
    }

    /// Handles all pending events, and forgets the replaced files that nobody has open any more.
    pub(super) fn flush(&mut self) {
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let mut reader = inotify::Reader::new(&self.events, &mut buffer);
        let next = || reader.next().ok().map(|event| (event.wd(), event.events()));
        for (watch, event) in Vec::from_iter(std::iter::from_fn(next)) {
            self.handle(watch, event);
        }
        let is_old = |it: &Watched| it.replaced.is_some_and(|at| at.elapsed() > LINGER);
        self.watched.retain(|_, it| {
            let is_open = it.closes < it.opens;
            is_open || !is_old(it)
        });
    }

    /// Reports a file that a writer has removed or replaced.
    fn check_name(&self, number: u64) {
        let inode = |found: io::Result<fs::Metadata>| found.ok().map(|found| found.ino());
        let named = inode(self.directory.join(number.to_string()).symlink_metadata());
        let latest = self.watched.values().rfind(|watched| watched.number == number);
        if latest.is_some_and(|latest| inode(latest.file.metadata()) != named) {
            self.receiver.lost(number);
        }
    }

    fn handle(&mut self, watch: i32, event: ReadFlags) {
        if event.contains(ReadFlags::QUEUE_OVERFLOW) {
            self.watched.values().for_each(|watched| self.receiver.lost(watched.number));
        }
        let has_room = self.watched.len() < OPEN_MAX;
        let Some(watched) = self.watched.get_mut(&watch) else { return };
        if event.contains(ReadFlags::MODIFY) {
            watched.pass_on(watch as u64, &*self.receiver);
        }
        // Every SDK begins with a record, so an empty file means that it was still buffered.
        let is_empty = || watched.file.metadata().is_ok_and(|found| found.len() == 0);
        if event.contains(ReadFlags::CLOSE_WRITE) && is_empty() {
            self.receiver.lost(watched.number);
        }

        if event.intersects(ReadFlags::CLOSE_WRITE | ReadFlags::CLOSE_NOWRITE) {
            watched.closes += 1;
        }
        if event.contains(ReadFlags::OPEN) {
            watched.opens += 1;
        }

        // Replace a file that has been opened, so that the next writer gets a new one.
        let number = watched.number;
        let is_due = watched.opens > 0 && watched.replaced.is_none();
        if is_due && has_room && self.create(number).is_ok() {
            self.watched.entry(watch).and_modify(|it| it.replaced = Some(Instant::now()));
        }
    }
}

impl Watched {
    /// Passes the new bytes to the receiver. Reports a loss if the file was opened more than once
    /// and has lost its marker.
    fn pass_on(&mut self, writer: u64, receiver: &dyn Receiver) {
        let mut bytes = [0; 16 * 1024];
        while let Ok(count @ 1..) = self.file.read(&mut bytes) {
            receiver.written(self.number, writer, &bytes[..count]);
        }
        let mut start = [0; MARKER.len()];
        let is_whole = self.file.read_exact_at(&mut start, 0).is_ok() && start == MARKER;
        if self.opens > 1 && !is_whole {
            receiver.lost(self.number);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    impl Receiver for Mutex<String> {
        fn written(&self, _: u64, _: u64, bytes: &[u8]) {
            *self.lock().unwrap() += str::from_utf8(bytes).unwrap().trim();
        }

        fn lost(&self, _: u64) {
            self.lock().unwrap().push('?');
        }
    }

    /// Lets two writers write one after the other, and returns what arrives.
    fn received(truncates: bool, is_in_time: bool) -> String {
        let directory = tempfile::tempdir().unwrap();
        let text = Arc::new(Mutex::new(String::new()));
        let mut files = RotatingFiles::new(directory.path(), text.clone()).unwrap();
        files.create(7).unwrap();
        for word in [b"a", b"b"] {
            let mut options = File::options();
            options.write(true).truncate(truncates).append(!truncates);
            options.open(directory.path().join("7")).unwrap().write_all(word).unwrap();
            if is_in_time {
                files.flush();
            }
        }
        files.remove(7);
        text.lock().unwrap().clone()
    }

    #[test]
    fn file_that_is_removed_or_left_empty_is_reported() {
        for removes in [true, false] {
            let directory = tempfile::tempdir().unwrap();
            let text = Arc::new(Mutex::new(String::new()));
            let mut files = RotatingFiles::new(directory.path(), text.clone()).unwrap();
            files.create(7).unwrap();
            let path = directory.path().join("7");
            if removes { fs::remove_file(path) } else { fs::write(path, "") }.unwrap();
            files.remove(7);
            assert!(text.lock().unwrap().starts_with('?'), "{removes}");
        }
    }

    #[test]
    fn truncation_loses_nothing_or_is_reported() {
        assert_eq!(received(true, true), "ab");
        assert_eq!(received(false, false), "ab");
        assert!(received(true, false).starts_with("b?"));
    }
}
