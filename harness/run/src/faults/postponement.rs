//! Postpones a timed schedule until there is data to lose.
//!
//! For example, the first fault is due at 500 ms, but a slow machine acknowledges its first write
//! at 800 ms. The schedule then counts from that write, so all faults and the end of the run come
//! 800 ms later. Without that, the run would have tested an empty store, and been unknown.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use faultline_base::recorder::{Recorder, WriteCount};
use tokio::sync::OnceCell;
use tokio::time::{Instant, timeout};

/// The delay of a schedule. By default there is none.
#[derive(Debug, Default)]
pub(crate) struct Postponement {
    awaited: Option<FirstWrite>,
    waits_since: OnceLock<Instant>,
    delay: OnceCell<Duration>,
}

#[derive(Debug)]
struct FirstWrite {
    recorder: Arc<Recorder>,
    writes: Arc<WriteCount>,
    limit: Duration,
}

impl Postponement {
    /// Waits for one of the writes that begin from now on. A system that accepts none within the
    /// limit gets its faults anyway.
    pub(crate) fn until_first_write(recorder: &Arc<Recorder>, limit: Duration) -> Self {
        let writes = recorder.count_writes(None);
        let awaited = Some(FirstWrite { recorder: recorder.clone(), writes, limit });
        Self { awaited, ..Self::default() }
    }

    /// Waits until a time of the schedule, which the first caller may postpone for all.
    pub(super) async fn sleep_until(&self, start: Instant, at: Duration) {
        let due = start + at;
        tokio::time::sleep_until(due).await;
        let delay = *self.delay.get_or_init(|| self.await_write(at)).await;
        if !delay.is_zero() {
            tokio::time::sleep_until(due + delay).await;
        }
    }

    /// Returns the delay, which grows while the write is awaited.
    pub(super) fn so_far(&self) -> Duration {
        match (self.delay.get(), self.waits_since.get()) {
            (Some(delay), _) => *delay,
            (None, Some(since)) => since.elapsed(),
            (None, None) => Duration::ZERO,
        }
    }

    async fn await_write(&self, first_fault: Duration) -> Duration {
        let Some(FirstWrite { recorder, writes, limit }) = &self.awaited else {
            return Duration::ZERO;
        };
        // A fault that began with the clients may be why no write succeeds.
        if writes.get() > 0 || recorder.first_fault().is_some() {
            return Duration::ZERO;
        }
        let since = self.waits_since.get_or_init(Instant::now);
        match timeout(*limit, writes.reaches(1)).await {
            Ok(()) => since.elapsed() + first_fault,
            Err(_) => since.elapsed(),
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::history::{EventType, Process};
    use faultline_base::recorder::Line;
    use serde_json::json;

    use super::*;

    /// Returns after how many milliseconds the faults at 500 and 900 ms are due. The limit is 10 s.
    async fn due_times(first_write: u64) -> [u128; 2] {
        let file = tempfile::NamedTempFile::new().unwrap();
        let recorder = Arc::new(Recorder::create(file.path()).unwrap());
        let postponement = Postponement::until_first_write(&recorder, Duration::from_secs(10));
        let start = Instant::now();
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_millis(first_write)).await;
            for event_type in [EventType::Invoke, EventType::Ok] {
                let process = Process::Client(0);
                recorder.record(Line { process, event_type, ..Line::nemesis("write", json!(1)) });
            }
        });
        let due = async |at| {
            postponement.sleep_until(start, Duration::from_millis(at)).await;
            start.elapsed().as_millis()
        };
        tokio::join!(due(500), due(900)).into()
    }

    #[tokio::test(start_paused = true)]
    async fn faults_keep_their_distance_and_follow_the_first_write() {
        assert_eq!(due_times(100).await, [500, 900]);
        assert_eq!(due_times(800).await, [1_300, 1_700]);
        assert_eq!(due_times(3_000).await, [3_500, 3_900]);
        assert_eq!(due_times(60_000).await, [10_500, 10_900]);
    }
}
