//! When the system first served a request that began after some time, such as a heal.

use std::ops::Range;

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

/// For some requests, in order: when each began, and what became of it and of the later ones.
pub struct Requests(Vec<(u64, Service)>);

impl Service {
    /// Returns the time of the first success, if there was one.
    pub fn time(self) -> Option<u64> {
        match self {
            Self::Served(time) => Some(time),
            Self::NeverServed | Self::NotRequested => None,
        }
    }
}

impl Requests {
    /// Takes the time of each request, and whether it succeeded. The last request comes first.
    pub(super) fn of(backwards: impl Iterator<Item = (Range<u64>, bool)>) -> Self {
        let mut requests = Vec::new();
        let mut service = Service::NeverServed;
        for (time, is_success) in backwards {
            if is_success {
                service = Service::Served(time.end.min(service.time().unwrap_or(u64::MAX)));
            }
            requests.push((time.start, service));
        }
        requests.reverse();
        Self(requests)
    }

    pub fn since(&self, time: u64) -> Service {
        self.first(time).map_or(Service::NotRequested, |(_, service)| service)
    }

    /// Returns when the first request began, from a time on.
    pub fn first_since(&self, time: u64) -> Option<u64> {
        self.first(time).map(|(began, _)| began)
    }

    fn first(&self, time: u64) -> Option<(u64, Service)> {
        self.0.get(self.0.partition_point(|(began, _)| *began < time)).copied()
    }
}
