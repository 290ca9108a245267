//! Measures the host: how late the kernel wakes a thread, how long threads wait for a CPU,
//! and how long a small write takes to reach the disk.
//!
//! A slow host stretches deadlines. So all three are measured during the whole run, in the
//! process and the directory of the run, and recorded each second. The checker draws the
//! conclusions (`checker/timeline/src/host.rs`).

mod cpus;
mod usage;

use std::fs::File;
use std::io::{Seek, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use checker::quantiles::quantile;
use checker::timeline::host;
use faultline_base::recorder::{Line, Recorder, SlowTime};
use serde_json::{Value, json};

use self::cpus::Waits;
pub use self::usage::{Meter, Usage};

/// Duration of each sleep.
const NAP: Duration = Duration::from_millis(10);
/// Pause between two syncs.
const SYNC_PAUSE: Duration = Duration::from_millis(250);
/// The data written before each sync, less than a block.
const SYNCED: [u8; 512] = [0x5a; 512];
const NO_PANIC: &str = "no thread panics while it measures";

/// The measurement during a run. Ends when dropped.
#[derive(Debug)]
pub struct HostNoise {
    stop: Arc<AtomicBool>,
    naps: Option<JoinHandle<()>>,
}

/// Durations of syncs.
#[derive(Debug, Default)]
struct Syncs {
    took: Vec<Duration>,
    /// Start of the sync in progress.
    since: Option<Instant>,
}

impl HostNoise {
    /// Starts the measurement. `limit` is the option `slow_host` of the checks.
    pub fn start(
        recorder: &Arc<Recorder>,
        directory: &Path,
        limit: Duration,
    ) -> std::io::Result<Self> {
        let stop = Arc::new(AtomicBool::new(false));
        let syncs = Arc::new(Mutex::new(Syncs::default()));
        // The file has no name in the directory, so it is not mistaken for part of the run's
        // output.
        let file = tempfile::tempfile_in(directory)?;
        let thread = |name: &str| std::thread::Builder::new().name(name.into());
        thread("host-syncs").spawn({
            let stop = stop.clone();
            let syncs = syncs.clone();
            move || measure_syncs(file, &syncs, &stop)
        })?;
        let naps = thread("host-naps").spawn({
            let stop = stop.clone();
            let recorder = recorder.clone();
            move || measure_naps(&recorder, &syncs, &stop, limit)
        })?;
        Ok(Self { stop, naps: Some(naps) })
    }

    /// Records the last measurements, without waiting for a sync in progress.
    pub fn finish(mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(naps) = self.naps.take() {
            naps.join().expect(NO_PANIC);
        }
    }
}

impl Drop for HostNoise {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
    }
}

/// Measures how late short sleeps end, and records a `host-noise` line for each interval.
fn measure_naps(recorder: &Recorder, syncs: &Mutex<Syncs>, stop: &AtomicBool, limit: Duration) {
    let mut from = recorder.now();
    let mut late = Vec::new();
    let mut waits = Waits::default().next();
    loop {
        let begin = Instant::now();
        std::thread::sleep(NAP);
        late.push(begin.elapsed().saturating_sub(NAP));
        let ends = stop.load(Ordering::Relaxed);
        let to = recorder.now();
        if ends || to - from >= SlowTime::INTERVAL {
            let next = waits.next();
            let earlier = std::mem::replace(&mut waits, next);
            let value = json!({
                "from": from.as_nanos() as u64, "to": to.as_nanos() as u64, "phase": recorder.phase(),
                "scheduling": summary(&std::mem::take(&mut late)),
                "fsync": summary(&syncs.lock().expect(NO_PANIC).take()),
                "processors": waits.since(&earlier, to - from),
            });
            let lost_ns = host::lost_time(&value, limit.as_nanos() as u64);
            recorder.slow.add(Duration::from_nanos(lost_ns));
            recorder.record(Line::nemesis("host-noise", value));
            from = to;
        }
        if ends {
            return;
        }
    }
}

/// Measures how long a small write and its sync take, until `stop` is set.
fn measure_syncs(mut file: File, syncs: &Mutex<Syncs>, stop: &AtomicBool) {
    while !stop.load(Ordering::Relaxed) {
        let begin = Instant::now();
        syncs.lock().expect(NO_PANIC).since = Some(begin);
        let synced =
            file.rewind().and_then(|()| file.write_all(&SYNCED)).and_then(|()| file.sync_data());
        let took = begin.elapsed();
        let mut syncs = syncs.lock().expect(NO_PANIC);
        syncs.since = None;
        // A full disk is reported by the nodes and the recorder.
        if synced.is_ok() {
            syncs.took.push(took);
        }
        drop(syncs);
        std::thread::sleep(SYNC_PAUSE);
    }
}

impl Syncs {
    /// Returns the durations since the last call. A sync in progress counts with its duration so
    /// far, or a disk that hangs would look fast.
    fn take(&mut self) -> Vec<Duration> {
        let mut took = std::mem::take(&mut self.took);
        let under_way = self.since.map(|since| since.elapsed());
        took.extend(under_way.filter(|long| took.iter().all(|other| other < long)));
        took
    }
}

/// Summarises durations for the history; zero if there are none.
fn summary(times: &[Duration]) -> Value {
    let mut times = Vec::from_iter(times.iter().map(|time| time.as_nanos() as u64));
    times.sort_unstable();
    let [p50, p99, max] = [0.5, 0.99, 1.0].map(|it| quantile(&times, it).unwrap_or_default());
    json!({ "samples": times.len(), "p50_ns": p50, "p99_ns": p99, "max_ns": max })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_measured_durations() {
        let times: Vec<_> = (1..=200).rev().map(Duration::from_nanos).collect();
        assert_eq!(
            summary(&times),
            json!({ "samples": 200, "p50_ns": 100, "p99_ns": 198, "max_ns": 200 })
        );
        assert_eq!(summary(&[]), json!({ "samples": 0, "p50_ns": 0, "p99_ns": 0, "max_ns": 0 }));
    }

    #[test]
    fn hanging_sync_counts_while_it_hangs() {
        let since = Instant::now().checked_sub(Duration::from_secs(3));
        let mut syncs = Syncs { took: vec![Duration::from_millis(1)], since };
        for _ in 0..2 {
            assert!(syncs.take().last().is_some_and(|long| *long >= Duration::from_secs(3)));
        }
    }

    #[test]
    fn last_measurements_are_recorded() {
        let dir = tempfile::tempdir().unwrap();
        let recorder = Arc::new(Recorder::create(&dir.path().join("history.jsonl")).unwrap());
        recorder.record(Line::nemesis("phase", json!({ "phase": "drive" })));
        let noise = HostNoise::start(&recorder, dir.path(), Duration::ZERO).unwrap();
        let deadline = recorder.slow.deadline(Duration::from_secs(3_600));
        // No thread wakes without any delay, so the first interval is slow.
        while deadline.length() == Duration::from_secs(3_600) {
            std::thread::sleep(NAP);
        }
        noise.finish();
        let history = std::fs::read_to_string(dir.path().join("history.jsonl")).unwrap();
        let lines: Vec<Value> =
            history.lines().skip(1).map(|line| serde_json::from_str(line).unwrap()).collect();
        assert!(lines.len() >= 2, "{history}");
        for pair in lines.windows(2) {
            assert_eq!(pair[0]["value"]["to"], pair[1]["value"]["from"], "no time is left out");
        }
        let value = &lines[0]["value"];
        assert_eq!(value["phase"], "drive");
        assert!(
            value["scheduling"]["samples"].as_u64() > Some(0)
                && value["fsync"]["samples"].as_u64() > Some(0)
        );
    }
}
