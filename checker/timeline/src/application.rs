//! What the traffic of a user's own application shows about each incident.

use std::ops::Range;

use checker_base::history::History;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::suite::read;

/// The time from one start or end of a fault to the next. Times are nanoseconds since the run
/// began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Period {
    /// When it began.
    pub from: u64,
    /// The longest wait that ended in it, or the one that never did.
    pub wait: Option<Wait>,
    /// How many writes a node acknowledged as the leader, although another one had taken over.
    pub former_leader_writes: u64,
}

/// A time in which the application tried to write, or to read if it never writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wait {
    /// When the first attempt began.
    pub from: u64,
    /// When one succeeded.
    pub to: Option<u64>,
}

/// What an incident did to the application.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[non_exhaustive]
pub struct Impact {
    /// How long it took until another node was seen to lead.
    pub failover_ns: Option<u64>,
    /// The longest wait of the application, if it tried anything and resumed.
    pub resumed_ns: Option<u64>,
    /// Whether it waited until it ended.
    pub never_resumed: bool,
    /// How many of its writes a former leader acknowledged.
    pub former_leader_writes: u64,
}

impl Period {
    /// The name of its lines.
    pub const F: &str = "application";

    /// Reads the periods of a run. It has none if no traffic of an application was read.
    pub fn all(history: &History) -> Vec<Self> {
        read(history, Self::F).into_iter().flatten().map(|(_, period)| period).collect()
    }
}

impl Wait {
    /// Returns its length, unless it never ended.
    pub fn length(&self) -> Option<u64> {
        Some(self.to?.saturating_sub(self.from))
    }
}

impl Impact {
    /// Sums up the time from the start of an incident to that of the next.
    pub fn of(periods: &[Period], time: &Range<u64>, failover: Option<u64>) -> Self {
        let failover_ns = failover.map(|seen| seen.saturating_sub(time.start));
        let mut impact = Self { failover_ns, ..Self::default() };
        for period in periods.iter().filter(|period| time.contains(&period.from)) {
            impact.former_leader_writes =
                impact.former_leader_writes.saturating_add(period.former_leader_writes);
        }
        for wait in periods.iter().filter_map(|it| it.wait).filter(|it| it.from < time.end) {
            match wait.to {
                None => impact.never_resumed = true,
                Some(to) if to > time.start => {
                    let own = Wait { from: wait.from.max(time.start), ..wait };
                    impact.resumed_ns = impact.resumed_ns.max(own.length());
                }
                Some(_) => {}
            }
        }
        impact.resumed_ns.take_if(|_| impact.never_resumed);
        impact
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_belongs_to_each_incident_that_it_overlaps() {
        let period = |from, wait_from, to, former_leader_writes| Period {
            from,
            wait: Some(Wait { from: wait_from, to }),
            former_leader_writes,
        };
        let periods =
            [period(0, 1, Some(9), 0), period(11, 8, Some(15), 3), period(21, 25, None, 4)];
        let first = Impact::of(&periods, &(10..20), Some(12));
        assert_eq!((first.failover_ns, first.resumed_ns), (Some(2), Some(5)));
        assert_eq!((first.never_resumed, first.former_leader_writes), (false, 3));
        let second = Impact::of(&periods, &(20..u64::MAX), None);
        assert_eq!((second.never_resumed, second.former_leader_writes), (true, 4));
    }
}
