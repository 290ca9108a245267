//! Gives nodes and commands the files, variables and library that the Antithesis SDKs look for.
//!
//! ```text
//! records/N          the records of one start of a node, or of one command
//! output/N/sdk.jsonl a link to them, for scripts
//! shared/            for the suite's own state
//! ```
//!
//! No fault touches this directory.

mod collector;
pub(crate) mod records;

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fmt, io};

use anyhow::{Context, ensure};
use checker::run_checks::commands::Execution;
use faultline_base::bounded_file::read_bytes;
use faultline_os::container::{Bind, Container};
use faultline_os::processes::make_private;
use faultline_os::sink::{Receiver, Sink};
use tokio_util::sync::CancellationToken;

use self::collector::Collector;
use crate::{Program, Setup};

/// Where an image sees the directory.
const IN_IMAGE: &str = "/faultline/suite";
const LIBRARY: &str = "/usr/lib/libvoidstar.so";
/// Where the library finds `records` without a variable.
const RECORDS: &str = "/usr/lib/faultline-sdk";
const REPLACEMENT: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/libvoidstar.so"));
/// The most that is read of a file that was moved over the link, in MiB.
const MOVED_MIB_MAX: u64 = 64;
/// The number of the writer to which the content of such a file is attributed.
const MOVED_WRITER: u64 = u64::MAX;

/// The SDK records of a run.
pub struct Sdk {
    directory: PathBuf,
    sink: Sink,
    collector: Arc<Collector>,
    next_file: AtomicU64,
    /// Whether the processes of the run have a mount namespace.
    pub(crate) has_own_mounts: bool,
}

impl Sdk {
    pub(crate) fn open(setup: &Setup<'_>) -> anyhow::Result<Self> {
        let directory = std::path::absolute(setup.directory.data("suite+"))?;
        let _ = fs::remove_dir_all(&directory); // A prepared cluster brings its own.
        fs::create_dir_all(directory.join("records"))?;
        create_for_all_users(&directory.join("shared"))?;
        fs::write(directory.join("libvoidstar.so"), REPLACEMENT)?;
        let records = directory.join("records");
        let installed = setup.spawner.call(move || install_library(&records));
        let has_own_mounts = installed.with_context(|| format!("cannot provide {LIBRARY}"))?;
        let collector = Arc::new(Collector::new(setup.recorder.clone()));
        let sink = Sink::open(setup.spawner, &directory.join("records"), collector.clone())?;
        sink.create(0)?;
        Ok(Self { directory, sink, collector, next_file: 1.into(), has_own_mounts })
    }

    /// Makes the directory and the library visible in a container.
    pub(crate) fn mount(&self, container: &mut Container) {
        for (name, target) in [("", IN_IMAGE), ("records", RECORDS), ("libvoidstar.so", LIBRARY)] {
            let source = self.directory.join(name);
            let is_writable = target != LIBRARY;
            container.binds.push(Bind { source, target: target.into(), is_writable });
        }
    }

    /// Gives a program a file for its records, and returns the number of that file.
    pub fn attach(
        &self,
        program: &mut Program,
        name: String,
        execution: Option<Execution>,
    ) -> io::Result<u64> {
        let file = self.next_file.fetch_add(1, Ordering::Relaxed);
        let records = format!("records/{file}");
        let output = format!("output/{file}");
        self.sink.create(file)?;
        create_for_all_users(&self.directory.join(&output))?;
        symlink(format!("../../{records}"), self.directory.join(&output).join("sdk.jsonl"))?;

        if let Some(execution) = &execution {
            program.environment.push(("FAULTLINE_EXECUTION".into(), execution.id.to_string()));
        }
        self.collector.add(file, name, execution);

        let base = if program.container.is_some() { Path::new(IN_IMAGE) } else { &self.directory };
        let paths = [
            // For the library, because scripts may redirect the next one.
            ("FAULTLINE_RECORDS", records.clone()),
            ("ANTITHESIS_SDK_LOCAL_OUTPUT", records),
            ("ANTITHESIS_OUTPUT_DIR", output),
            ("FAULTLINE_SHARED", "shared".into()),
        ];
        for (variable, path) in paths {
            program.environment.push((variable.into(), base.join(path).display().to_string()));
        }
        Ok(file)
    }

    /// Returns the execution that has a file, with the assertions that it has evaluated so far.
    pub fn execution(&self, file: u64) -> Option<Execution> {
        self.sink.flush();
        self.collector.execution(file)
    }

    /// Reads the rest of a file whose writers are gone.
    pub fn detach(&self, file: u64) {
        self.sink.remove(file);
        let output = self.directory.join(format!("output/{file}"));
        let link = output.join("sdk.jsonl");
        // A script may have moved a file over the link. The sink has not seen those records.
        if link.symlink_metadata().is_ok_and(|found| found.is_file()) {
            match read_bytes(&link, MOVED_MIB_MAX) {
                Ok(bytes) => self.collector.written(file, MOVED_WRITER, &bytes),
                Err(_) => self.collector.lost(file),
            }
        }
        self.collector.remove(file);
        // The directory stays if it has other output.
        let _ = fs::remove_file(link).and_then(|()| fs::remove_dir(output));
    }

    /// Reads the rest of all files, when the nodes have stopped. Later records are no verdicts.
    pub fn finish(&self) {
        self.sink.flush();
        for file in self.collector.files() {
            self.detach(file);
        }
        self.collector.close();
    }

    /// Waits for the setup record.
    pub async fn set_up(&self) {
        self.collector.set_up.cancelled().await;
    }

    /// Returns what the first violation cancels.
    pub fn violated(&self) -> &CancellationToken {
        &self.collector.violated
    }

    /// Returns the paths under which processes see its files, which are no state of the system.
    pub(crate) fn directories(&self) -> [PathBuf; 3] {
        [self.directory.clone(), IN_IMAGE.into(), RECORDS.into()]
    }

    pub(crate) fn shared(&self) -> PathBuf {
        self.directory.join("shared")
    }
}

impl fmt::Debug for Sdk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sdk").field("directory", &self.directory).finish_non_exhaustive()
    }
}

/// Provides the library to the processes that this thread starts. Returns whether that is possible.
fn install_library(records: &Path) -> anyhow::Result<bool> {
    if !make_private(Path::new("/usr/lib"), c"mode=755")? {
        ensure!(!Path::new(LIBRARY).exists(), "that of the host would discard SDK records");
        return Ok(false);
    }
    // These are links to those of the host, or of a run around this one.
    let _ = [LIBRARY, RECORDS].map(fs::remove_file);
    symlink(records.with_file_name("libvoidstar.so"), LIBRARY)?;
    symlink(records, RECORDS)?;
    Ok(true)
}

/// Creates a directory that nodes can write to. They run as other users only if the harness is
/// root.
fn create_for_all_users(directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    let mode = if rustix::process::geteuid().is_root() { 0o1777 } else { 0o755 };
    fs::set_permissions(directory, Permissions::from_mode(mode))
}
