//! Performs trials side by side.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::mpsc::channel;
use std::time::Instant;

use tokio_util::sync::CancellationToken;

use super::trial::{Trial, TrialPlan};

/// After so many trials that could be judged, one more may run at a time.
const JUDGED_BEFORE_FASTER: u32 = 10;
/// How often a trial is repeated that ran alone on a host that was too slow.
const REPEATS_ALONE_MAX: u32 = 2;

/// Where trials run, and how many at a time.
#[derive(Clone, Debug)]
pub struct Place {
    /// The parent of the folders of the trials.
    pub out: PathBuf,
    /// How many trials run at a time, at most.
    pub jobs: usize,
}

/// Performs trials, and hands each to `ended` as soon as it has ended.
///
/// If the host was too slow to judge a trial, fewer run at a time from then on, and this one runs
/// again. No trial starts any more once `stop` is cancelled or `ended` fails; those under way are
/// interrupted, judged on what they have, and handed over too. Blocks until all have ended.
///
/// Each trial has a thread of its own: the kernel ends a trial with the thread that started it.
/// Trials can run beside each other because the kernel chooses the ports and addresses of a run.
pub fn run_all<E: From<io::Error>>(
    plans: impl Iterator<Item = TrialPlan>,
    place: &Place,
    stop: &CancellationToken,
    ended: impl FnMut(Trial) -> Result<(), E>,
) -> Result<(), E> {
    run_until(None, plans, place, stop, ended)
}

/// Like [`run_all`], but neither starts nor repeats a trial after `end`.
pub fn run_until<E: From<io::Error>>(
    end: Option<Instant>,
    mut plans: impl Iterator<Item = TrialPlan>,
    place: &Place,
    stop: &CancellationToken,
    mut ended: impl FnMut(Trial) -> Result<(), E>,
) -> Result<(), E> {
    let stop = &stop.child_token();
    let may_start = || !stop.is_cancelled() && end.is_none_or(|end| Instant::now() < end);
    let mut pace = Pace::new(place.jobs);
    let (mut again, mut running) = (Vec::new(), 0);
    let mut result = Ok(());
    std::thread::scope(|scope| {
        let (sender, trials) = channel();
        loop {
            while running < pace.jobs && may_start() {
                let Some(plan) = again.pop().or_else(|| plans.next()) else { break };
                let sender = sender.clone();
                scope.spawn(move || {
                    let trial = plan.perform(&place.out, stop);
                    sender.send(trial).expect("the receiver outlives all trials");
                });
                running += 1;
            }
            if running == 0 {
                return result;
            }
            let trial = trials.recv().expect("this thread has a sender too");
            running -= 1;
            let handed_over = match trial {
                Ok(trial)
                    if trial.host_was_too_slow()
                        && may_start()
                        && pace.repeats(trial.plan.id()) =>
                {
                    again.push(trial.plan.clone());
                    trial.discard().map_err(E::from)
                }
                trial => trial.map_err(E::from).and_then(|trial| {
                    pace.judged();
                    ended(trial)
                }),
            };
            if let Err(error) = handed_over {
                stop.cancel();
                result = result.and(Err(error));
            }
        }
    })
}

/// How many trials run at a time.
#[derive(Debug)]
struct Pace {
    jobs: usize,
    jobs_max: usize,
    /// Trials that were judged since the last change.
    judged: u32,
    /// How often trials were repeated although they ran alone, by their ids.
    repeats: BTreeMap<String, u32>,
}

impl Pace {
    fn new(jobs: usize) -> Self {
        Self { jobs, jobs_max: jobs, judged: 0, repeats: BTreeMap::new() }
    }

    /// Whether to repeat a trial for which the host was too slow. Other programs may have made it
    /// slow, so one that ran alone is repeated too, but not for ever.
    fn repeats(&mut self, id: String) -> bool {
        self.slower() || {
            let repeats = self.repeats.entry(id).or_default();
            *repeats += 1;
            *repeats <= REPEATS_ALONE_MAX
        }
    }

    /// Runs one trial less at a time. Returns false if there is only one.
    fn slower(&mut self) -> bool {
        let can_slow = self.jobs > 1;
        self.jobs -= usize::from(can_slow);
        self.judged = 0;
        can_slow
    }

    fn judged(&mut self) {
        self.judged += 1;
        if self.judged >= JUDGED_BEFORE_FASTER && self.jobs < self.jobs_max {
            self.jobs += 1;
            self.judged = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_host_gets_fewer_trials_until_it_keeps_up() {
        let mut pace = Pace::new(3);
        assert!(pace.slower() && pace.slower());
        assert!(!pace.slower(), "one trial always runs");
        (1..JUDGED_BEFORE_FASTER).for_each(|_| pace.judged());
        assert_eq!(pace.jobs, 1);
        pace.judged();
        assert_eq!(pace.jobs, 2);
        (0..3 * JUDGED_BEFORE_FASTER).for_each(|_| pace.judged());
        assert_eq!(pace.jobs, 3);
    }

    #[test]
    fn trial_that_ran_alone_on_a_slow_host_is_repeated_twice() {
        let mut pace = Pace::new(1);
        assert_eq!([(); 3].map(|()| pace.repeats("a".into())), [true, true, false]);
        assert!(pace.repeats("b".into()));
    }
}
