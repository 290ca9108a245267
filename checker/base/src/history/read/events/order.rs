//! Decides in which order events happened, from their lines and their times.
//!
//! * A recorder writes events in their order, and stamps them a moment before. So a time that lies
//!   up to [`JITTER_NS`] before that of the line above is raised to it.
//! * If times run backwards further, the lines are not in order: people join the files of their
//!   clients, for instance. Then the times decide, as they do for operations that stand on one line
//!   each. The same holds, however short the history, if the lines are grouped by client.
//!
//! Where times decide, events at the same time are concurrent: every operation that begins then
//! does so before any ends. [`sessions`](super::sessions) keeps the order in which each client did
//! its own.

use std::collections::HashSet;

use rayon::prelude::*;

use super::collected::{Collected, Misplaced};
use super::sessions::{Operations, Processes};
use crate::history::clients::ClientTable;
use crate::history::sessions::Continued;

/// Stands for a time that is not known.
pub(crate) const NO_TIME: u64 = u64::MAX;

/// How far the times of a recorder may run backwards: 10 ms.
const JITTER_NS: u64 = 10_000_000;

/// Times above this count from 1970. They are shown as the time since the first event.
const SINCE_1970_NS: u64 = 100_000_000_000_000_000;

/// Events in order, and the processes to which their operations belong once they are paired.
type Ordered = (Vec<Collected>, Continued);

/// Collects, while a file is read, how its events are to be ordered.
#[derive(Debug, Default)]
pub(crate) struct Order {
    /// Whether each line is an operation with its begin and end.
    pub(crate) has_operations: bool,
    /// Whether times decide however little they run backwards.
    pub(crate) has_exact_times: bool,
    /// The processes of which the lines say that they go on under another number.
    pub(crate) continued: Continued,
    latest: u64,
    /// How far a time lies before an earlier one, at most.
    backwards: u64,
}

impl Order {
    /// Takes note of the next event.
    pub(crate) fn see(&mut self, collected: &Collected) {
        let event = &collected.event;
        if event.time != NO_TIME {
            self.backwards = self.backwards.max(self.latest.saturating_sub(event.time));
            self.latest = self.latest.max(event.time);
        }
    }

    /// Multiplies all times so far.
    pub(crate) fn multiply_times(&mut self, factor: u64) {
        self.latest = self.latest.saturating_mul(factor);
        self.backwards = self.backwards.saturating_mul(factor);
    }

    /// Puts the events in order, with times that never decrease. Adds new processes to `clients`.
    pub(crate) fn apply(
        self,
        events: Vec<Collected>,
        clients: &mut ClientTable,
    ) -> Result<Ordered, Misplaced> {
        let is_disordered = match self.backwards {
            0 => false,
            1..=JITTER_NS => self.has_exact_times || are_grouped_by_client(&events),
            _ => true,
        };
        if self.has_operations || is_disordered {
            return self.by_times(events, clients);
        }
        Ok((raised(events), self.continued))
    }

    /// Sorts the events by their times, and gives overlapping operations processes of their own.
    fn by_times(
        &self,
        mut events: Vec<Collected>,
        clients: &mut ClientTable,
    ) -> Result<Ordered, Misplaced> {
        complete_times(&mut events)?;
        let operations = Operations::of(&events, self.has_operations)?;

        let mut places: Vec<_> = (0..events.len() as u32).collect();
        // At equal times, invocations come before completions, which makes them concurrent.
        let tie = |place: &u32| {
            let collected = &events[*place as usize];
            let begins = collected.is_client() && !collected.is_completion();
            let rank = if begins { operations.rank(*place) } else { 0 };
            (collected.is_completion(), rank)
        };
        let time = |place: &u32| events[*place as usize].event.time;
        places.par_sort_by(|a, b| time(a).cmp(&time(b)).then_with(|| tie(a).cmp(&tie(b))));

        let first = places.first().map_or(0, |first| events[*first as usize].event.time);
        let start = if self.has_operations && first > SINCE_1970_NS { first } else { 0 };
        let mut processes = Processes::new(operations);
        let ordered = places.into_iter().map(|place| {
            let mut collected = events[place as usize];
            collected.event.time -= start;
            if collected.is_client() {
                let process = processes.of(collected.event.event_type, place);
                let full = || (collected.place, "more than 2^32 - 1 processes".into());
                let process = process.ok_or_else(full)?;
                if !collected.is_completion() {
                    clients.add_process(process.into(), collected.event.process.into());
                }
                collected.event.process = process;
            }
            Ok(collected)
        });
        let ordered = ordered.collect::<Result<_, _>>()?;
        Ok((ordered, processes.continued()))
    }
}

/// Raises each time to that of the event before it.
fn raised(mut events: Vec<Collected>) -> Vec<Collected> {
    let mut latest = 0;
    for Collected { event, .. } in &mut events {
        if event.time != NO_TIME {
            latest = latest.max(event.time);
        }
        event.time = latest;
    }
    events
}

/// Whether the lines of each client follow one another, as in joined files.
fn are_grouped_by_client(events: &[Collected]) -> bool {
    let mut clients = HashSet::new();
    let mut last = None;
    for Collected { event, .. } in events.iter().filter(|collected| collected.is_client()) {
        if last == Some(event.process) {
            continue;
        }
        last = Some(event.process);
        let is_new = clients.insert(event.process);
        if !is_new {
            return false;
        }
    }
    true
}

/// Gives faults without a time that of the line above. Every event of a client needs its own.
fn complete_times(events: &mut [Collected]) -> Result<(), Misplaced> {
    let mut above = 0;
    for collected in events {
        if collected.event.time == NO_TIME {
            if collected.is_client() {
                let reason = "it has no time, and the times of other lines run backwards: give \
                              each event its time, or put the lines in order and leave times out";
                return Err((collected.place, reason.into()));
            }
            collected.event.time = above;
        }
        above = collected.event.time;
    }
    Ok(())
}
