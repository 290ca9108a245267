//! Probes for the speed of disk and scheduler.

use std::io::Write;
use std::path::Path;
use std::time::{Duration, Instant};

use checker::quantiles::quantile;
use faultline_run::cluster::ELECTION_TIMEOUT_MS;

const SYNCS: usize = 5;
const NAPS: usize = 60;
const NAP: Duration = Duration::from_millis(5);
/// A later wake-up lets healthy leaders be deposed (`checker/timeline/src/host.rs`).
const LATE: Duration = Duration::from_millis(ELECTION_TIMEOUT_MS / 2);

/// Checks that writes to the directory of runs reach the disk, and how fast.
pub(super) fn sync(out: &Path) -> Result<String, String> {
    let place = existing(out);
    let attempt = || -> std::io::Result<Vec<Duration>> {
        let mut file = tempfile::tempfile_in(place)?;
        let once = |_| {
            let begin = Instant::now();
            file.write_all(&[0; 512])?;
            file.sync_data()?;
            Ok(begin.elapsed())
        };
        (0..SYNCS).map(once).collect()
    };
    let mut took: Vec<_> =
        attempt().map_err(|error| format!("cannot write to {}: {error}", place.display()))?;
    took.sort_unstable();
    let [median, worst] = [0.5, 1.0].map(|it| quantile(&took, it).unwrap_or_default());
    Ok(format!("a small write is durable after {}, at most {}", ms(median), ms(worst)))
}

/// Checks that a sleeping thread is woken in time.
pub(super) fn wake() -> Result<String, String> {
    let mut late: Vec<_> = (0..NAPS)
        .map(|_| {
            let begin = Instant::now();
            std::thread::sleep(NAP);
            begin.elapsed().saturating_sub(NAP)
        })
        .collect();
    late.sort_unstable();
    let [median, worst] = [0.5, 0.99].map(|it| quantile(&late, it).unwrap_or_default());
    let words = format!("a thread woke {} late, 99 of 100 within {}", ms(median), ms(worst));
    if worst > LATE {
        Err(format!("{words}; more than {} is too late for elections", ms(LATE)))
    } else {
        Ok(words)
    }
}

/// Returns the nearest ancestor that exists.
fn existing(out: &Path) -> &Path {
    let named = out.ancestors().filter(|place| !place.as_os_str().is_empty());
    named.into_iter().find(|place| place.exists()).unwrap_or_else(|| Path::new("."))
}

fn ms(time: Duration) -> String {
    format!("{:.2} ms", time.as_secs_f64() * 1e3)
}
