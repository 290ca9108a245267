//! Probes a node again and again, to see whether and how long it shows a fault.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use faultline_base::recorder::Recorder;
use faultline_systems::system_file::{CommandHook, FaultCommands};
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

/// The pause between two looks whether a fault shows.
pub(super) const LOOK_PAUSE: Duration = Duration::from_millis(100);
/// A node is silent if a look takes so much longer than twice the usual time.
const SILENCE: Duration = Duration::from_millis(200);

/// Looks again and again whether a node shows a fault.
pub(super) struct Watch {
    looks: Arc<Mutex<Looks>>,
    task: Option<AbortOnDropHandle<()>>,
    /// How long a look took before the fault.
    usual: Duration,
}

/// The results of the probes of one node. Each probe is one look.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Looks {
    pub(super) count: u64,
    /// How often the fault showed.
    pub(super) showed: u64,
    /// When the fault stopped showing, on the clock of the run.
    pub(super) gone: Option<Duration>,
    /// When the look began that has no response yet.
    waits_since: Option<Instant>,
    /// When the command that begins the fault had ended.
    injected: Option<Instant>,
    /// Whether the looks are `effect` requests, and not readiness probes.
    by_effect: bool,
}

impl Watch {
    pub(super) fn start(
        commands: FaultCommands,
        hook: String,
        node: String,
        recorder: Arc<Recorder>,
        usual: Duration,
    ) -> Self {
        let by_effect = commands.find(&hook).is_some_and(CommandHook::has_effect);
        let looks = Arc::new(Mutex::new(Looks { by_effect, ..Looks::default() }));
        let board = looks.clone();
        let look = async move {
            loop {
                note(&board, |looks| looks.waits_since = Some(Instant::now()));
                let shows = commands.shows(&hook, &node).await;
                note(&board, |looks| looks.end(shows, recorder.now()));
                tokio::time::sleep(LOOK_PAUSE).await;
            }
        };
        Self { looks, task: Some(AbortOnDropHandle::new(tokio::spawn(look))), usual }
    }

    /// Ends the probes. Without an `effect` request, a last probe that has long had no response
    /// counts as showing the fault.
    pub(super) fn stop(&mut self) {
        self.task = None;
        let limit = 2 * self.usual + SILENCE;
        note(&self.looks, |looks| {
            let is_silent = looks.waits_since.is_some_and(|since| since.elapsed() > limit);
            if is_silent && !looks.by_effect {
                looks.add(true);
            }
        });
    }

    /// Notes that the command has ended.
    pub(super) fn injected(&self) {
        note(&self.looks, |looks| looks.injected = Some(Instant::now()));
    }

    /// Forgets the looks from before the command had ended.
    pub(super) fn begin_again(&self) {
        note(&self.looks, |looks| *looks = Looks { count: 0, showed: 0, ..*looks });
    }

    pub(super) fn looks(&self) -> Looks {
        *self.looks.lock().expect("no thread panics while it counts looks")
    }
}

impl Looks {
    /// Records the result of a probe, and whether the fault is gone.
    fn end(&mut self, shows: bool, now: Duration) {
        let began_after_command = self.injected.is_some() && self.waits_since >= self.injected;
        if !shows && self.showed > 0 && began_after_command {
            self.gone.get_or_insert(now);
        }
        // A node that was ready is back, whatever happens to it later. But an `effect` request that
        // did not see the fault may merely have failed.
        if shows && self.by_effect {
            self.gone = None;
        }
        self.add(shows);
    }

    fn add(&mut self, shows: bool) {
        self.count += 1;
        self.showed += u64::from(shows);
        self.waits_since = None;
    }
}

fn note(looks: &Mutex<Looks>, change: impl FnOnce(&mut Looks)) {
    change(&mut looks.lock().expect("no thread panics while it counts looks"));
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One look a second: `x` shows the fault, `.` does not. The command ends at `|`.
    fn gone(seen: &str, by_effect: bool) -> Option<u64> {
        let mut looks = Looks { by_effect, ..Looks::default() };
        let start = Instant::now();
        for (second, look) in (0..).zip(seen.chars()) {
            let now = Duration::from_secs(second);
            looks.waits_since = Some(start + now);
            match look {
                '|' => looks.injected = Some(start + now),
                look => looks.end(look == 'x', now),
            }
        }
        looks.gone.map(|gone| gone.as_secs())
    }

    #[test]
    fn fault_is_gone_when_the_node_is_ready_after_the_command_and_after_an_outage() {
        assert_eq!(gone(".|xxx", false), None);
        assert_eq!(gone("|..xx", false), None, "a graceful shutdown takes time");
        assert_eq!(gone("x.|xx", false), None, "the command stopped the node again");
        assert_eq!(gone("|xx..", false), Some(3));
        assert_eq!(gone("xx|..", false), Some(3));
        assert_eq!(gone("|x.xx", false), Some(2), "another fault made it unready");
    }

    #[test]
    fn effect_that_shows_again_was_never_gone() {
        assert_eq!(gone("|x.xx", true), None);
        assert_eq!(gone("|x.x..", true), Some(4));
    }
}
