//! What the page measures from left to right.

use checker::history::History;

use super::super::seconds;

/// The unit of all moments on a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Axis {
    /// Nanoseconds since the history began.
    #[default]
    Time,
    /// The lines of a history without times.
    Lines,
    /// Its events, counted from 1, if several share a line.
    Events,
}

impl Axis {
    pub(super) fn of(history: &History) -> Self {
        if history.has_times() {
            Self::Time
        } else if (0..history.events()).map(|event| history.line(event)).is_sorted_by(usize::lt) {
            Self::Lines
        } else {
            Self::Events
        }
    }

    /// Returns where an event lies on the axis.
    pub(super) fn moment(self, history: &History, event: usize) -> u64 {
        match self {
            Self::Time => history.time(event),
            Self::Lines => history.line(event) as u64,
            Self::Events => event as u64 + 1,
        }
    }

    /// Returns the word for what it counts, unless it shows time.
    pub(super) fn noun(self) -> Option<&'static str> {
        match self {
            Self::Time => None,
            Self::Lines => Some("line"),
            Self::Events => Some("event"),
        }
    }

    /// Formats an interval, which may have no end: `1.356 to 2.856 s`, or `from line 3 on`.
    pub(super) fn interval(self, from: u64, to: Option<u64>) -> String {
        match (self.noun(), to) {
            (None, Some(to)) => format!("{} to {} s", seconds(from), seconds(to)),
            (None, None) => format!("from {} s on", seconds(from)),
            (Some(noun), Some(to)) => format!("{noun}s {from} to {to}"),
            (Some(noun), None) => format!("from {noun} {from} on"),
        }
    }
}
