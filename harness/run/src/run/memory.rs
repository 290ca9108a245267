//! Measures the memory of the nodes during a run.

use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use faultline_base::output_file::LineFile;
use faultline_base::recorder::Recorder;
use faultline_base::run_directory::memory::{FILE, MemorySample};
use faultline_os::processes::kernel::memory_bytes;

use crate::cluster::Hosts;

/// The shortest pause between two samples.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// The kernel walks all pages for a sample. So the pause is this many times as long as the quickest
/// of the last two took, one of which may have waited for the CPU or for a stalled disk.
const PAUSE_IN_SAMPLES: u32 = 100;

/// Measures until it is dropped. Nothing waits for its thread, which a stalled node can block.
pub(super) struct MemoryWatch {
    _stop: Sender<()>,
}

impl MemoryWatch {
    /// Starts to measure, if the nodes are processes of this machine. No verdict needs the samples,
    /// so an error only ends them.
    pub(super) fn start(hosts: &Hosts, recorder: &Arc<Recorder>, run: &Path) -> Option<Self> {
        if hosts.families().is_empty() {
            return None;
        }
        let file = LineFile::create(&run.join(FILE)).ok()?;
        let hosts = hosts.clone();
        let recorder = recorder.clone();
        let (_stop, stopped) = mpsc::channel();
        let thread = std::thread::Builder::new().name("memory".into());
        thread.spawn(move || measure(&hosts, &recorder, file, &stopped)).ok()?;
        Some(Self { _stop })
    }
}

fn measure(
    hosts: &Hosts,
    recorder: &Recorder,
    mut file: LineFile,
    stopped: &Receiver<()>,
) -> io::Result<()> {
    let mut pause = Duration::ZERO;
    let mut took_before = Duration::ZERO;
    while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
        let began = Instant::now();
        let line = serde_json::to_string(&sample(hosts, recorder))? + "\n";
        let took = began.elapsed();
        file.write_all(line.as_bytes())?;
        pause = PAUSE_MIN.max(PAUSE_IN_SAMPLES * took.min(took_before));
        took_before = took;
    }
    Ok(())
}

fn sample(hosts: &Hosts, recorder: &Recorder) -> MemorySample {
    let mut sample = MemorySample { time: recorder.now().as_nanos() as u64, bytes: [].into() };
    for (node, family) in hosts.families() {
        sample.bytes.insert(node, family.pids().into_iter().filter_map(memory_bytes).sum());
    }
    sample
}
