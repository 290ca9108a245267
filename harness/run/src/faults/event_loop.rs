//! The loop of the fault injector: it takes commands from the scheduler and from tests.

use std::sync::Arc;
use std::time::Duration;

use faultline_spec::plan::{PlannedFault, Schedule};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::chain::Chain;
use super::command::Command;
use super::disk_use::DiskUse;
use super::events::Events;
use super::injector::FaultInjector;
use super::lines;
use super::outage::OutageMonitor;
use super::postponement::Postponement;
use super::scheduler::Scheduler;
use crate::clients::Steering;

/// How often the members are compared with the conditions that were recorded last.
const CONDITIONS_PAUSE: Duration = Duration::from_millis(200);

impl FaultInjector {
    /// Executes the schedule, which counts from now, until `end` or until it is stopped. What is
    /// active then stays so until [`Self::heal_all`].
    pub(crate) async fn run(
        &mut self,
        schedule: Schedule,
        end: Instant,
        postponement: Postponement,
        chain: Chain,
        steering: &Arc<Steering>,
        stop: &CancellationToken,
    ) {
        let mut events = Events::new(&self.system, self.running.subscribe(), self.lost.subscribe());
        let postponement = Arc::new(postponement);
        events.postponement = postponement.clone();
        let (sender, mut commands) = mpsc::channel(1);
        let began = Instant::now();
        let slow_before = self.system.recorder.slow.total();

        // The scheduler does all the waiting, and sends a command whenever a fault is due.
        let ends_early = schedule.ends_with_last_rule();
        let scheduler = Scheduler::start(schedule, chain, &events, steering, &sender);
        // Without this sender, the channel closes when the last rule has ended.
        let keeps_open = !ends_early;
        let _sender = keeps_open.then_some(sender);

        self.schedule_log.begin(events);
        self.disk_use = DiskUse::start(&self.system.recorder);
        self.outages = OutageMonitor::start(&self.system);
        self.note_conditions();
        self.serve(&mut commands, end, &postponement, stop).await;

        // Record the faults that never began, so that the checks know what was not tested.
        let was_stalled = self.system.recorder.slow.total() - slow_before > began.elapsed() / 2;
        // The end may cut the repetitions of a rule short, unless they could be most of the test.
        let is_needed = |fault: &PlannedFault| {
            if was_stalled {
                return true;
            }
            let is_first = fault.rule.occurrence == 1;
            is_first && !stop.is_cancelled()
        };
        lines::remainder(&self.system.recorder, scheduler.stop(is_needed));
        if let Ok(Command::Begin { fault, .. }) = commands.try_recv()
            && is_needed(&fault.planned)
        {
            lines::skipped(&self.system.recorder, &fault.planned, lines::TOO_LATE);
        }
        self.system.cluster.record_file_operations(&self.system.recorder);
    }

    /// Injects only the faults that are requested, for a time or until it is stopped.
    pub(crate) async fn serve_requests(&mut self, time: Duration, stop: &CancellationToken) {
        // No scheduled command ever comes. The sender stays alive, or `serve` would end at once.
        let (_keeps_open, mut nothing) = mpsc::channel(1);
        self.serve(&mut nothing, Instant::now() + time, &Postponement::default(), stop).await;
    }

    /// Handles one event at a time, so that no fault is half applied when another begins.
    async fn serve(
        &mut self,
        scheduled: &mut mpsc::Receiver<Command>,
        planned_end: Instant,
        postponement: &Postponement,
        stop: &CancellationToken,
    ) {
        let mut look = tokio::time::interval(CONDITIONS_PAUSE);
        loop {
            let end = planned_end + postponement.so_far();
            let next_repeat = self.next_repeat().unwrap_or(end);
            let observer = self.system.observer.clone();
            let follows = self.follows_roles();
            let followed = self.followed;
            // A node that takes long to restart may hold the injector up beyond the end. A fault
            // that began then would be healed at once.
            let is_over = Instant::now() >= end;

            tokio::select! {
                biased; // A simulation has to repeat itself.
                command = scheduled.recv(), if !is_over => match command {
                    Some(command) => self.execute(command).await,
                    None => break,
                },
                Some(command) = self.inbox.next(), if !is_over => self.execute(command).await,
                Some(exit) = self.exits.recv() => {
                    self.note_death(&exit);
                    self.restart_ended_late().await;
                }
                Some(exit) = self.restarts.next(), if !is_over && !stop.is_cancelled() => {
                    self.restart_by_policy(exit).await;
                }
                Some(done) = self.operations.next() => self.operation_ended(done).await,
                () = observer.led_more_than(followed), if follows => self.follow_roles(),
                () = tokio::time::sleep_until(next_repeat), if next_repeat < end => {
                    self.repeat_faults().await;
                }
                _ = look.tick() => {
                    self.note_conditions();
                    self.system.cluster.record_file_operations(&self.system.recorder);
                    self.call_operator(stop).await;
                }
                () = tokio::time::sleep_until(end) => {
                    if planned_end + postponement.so_far() <= end {
                        break;
                    }
                }
                () = stop.cancelled() => break,
            }
        }
    }

    async fn execute(&mut self, command: Command) {
        match command {
            Command::Begin { fault, done } => {
                self.begin(*fault, done).await;
                self.has_begun.cancel();
            }
            Command::End { id, ending } => {
                if let Some(index) = self.active.iter().position(|each| each.planned.id == id) {
                    self.end(index, ending).await;
                }
            }
            Command::ListReturning(reply) => drop(reply.send(self.returning_nodes())),
            Command::Suspend(suspension, done) => {
                self.suspensions.retain(|it| !it.is_cancelled());
                self.suspensions.push(suspension);
                drop(done);
            }
        }
    }
}
