//! When the system first served a request that began after some time, such as a heal.

use checker_base::history::{History, NEVER, View};

/// What became of the requests that began at or after some time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    /// The first of them was served at this time.
    Served(u64),
    /// There were such requests, and none was served.
    NeverServed,
    /// There were no such requests.
    NotRequested,
}

/// What became of some requests.
pub struct Requests<'a> {
    history: &'a History,
    /// For each in order: the event of its invocation, and the first success of it or a later one,
    /// or [`NEVER`].
    events: Vec<(u32, u32)>,
}

impl Service {
    /// Returns the time of the first success, if there was one.
    pub fn time(self) -> Option<u64> {
        match self {
            Self::Served(time) => Some(time),
            Self::NeverServed | Self::NotRequested => None,
        }
    }
}

impl<'a> Requests<'a> {
    /// Takes each request, and whether it succeeded. The last request comes first.
    pub(super) fn of(
        history: &'a History,
        backwards: impl Iterator<Item = (View<'a>, bool)>,
    ) -> Self {
        let mut events = Vec::new();
        let mut first_success = NEVER;
        for (request, is_success) in backwards {
            if is_success {
                first_success = first_success.min(request.operation().completed);
            }
            events.push((request.operation().invoked, first_success));
        }
        events.reverse();
        Self { history, events }
    }

    pub fn since(&self, time: u64) -> Service {
        match self.first(time) {
            None => Service::NotRequested,
            Some((_, NEVER)) => Service::NeverServed,
            Some((_, success)) => Service::Served(self.history.time(success as usize)),
        }
    }

    /// Returns when the first request began, from a time on.
    pub fn first_since(&self, time: u64) -> Option<u64> {
        self.first(time).map(|(invoked, _)| self.history.time(invoked as usize))
    }

    fn first(&self, time: u64) -> Option<(u32, u32)> {
        let earlier = self.events.partition_point(|(it, _)| self.history.time(*it as usize) < time);
        self.events.get(earlier).copied()
    }
}
