//! When the system served the requests of clients.

use checker_base::history::{History, View};

use crate::responses::is_served;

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

impl Requests {
    pub fn among(history: &History, is_included: impl Fn(&View<'_>) -> bool) -> Self {
        let mut requests = Vec::new();
        let mut service = Service::NeverServed;
        for operation in history.views().rev().filter(is_included) {
            if let Some(time) = operation.completed_time()
                && is_served(&operation)
            {
                service = match service {
                    Service::Served(of_later_request) => {
                        Service::Served(time.min(of_later_request))
                    }
                    _ => Service::Served(time),
                };
            }
            requests.push((operation.invoked_time(), service));
        }
        requests.reverse();
        Self(requests)
    }

    pub fn since(&self, time: u64) -> Service {
        let first = self.0.partition_point(|(began, _)| *began < time);
        match self.0.get(first) {
            Some((_, service)) => *service,
            None => Service::NotRequested,
        }
    }
}

/// Returns when some operations were served, in order.
pub fn success_times(history: &History, is_included: impl Fn(&View<'_>) -> bool) -> Vec<u64> {
    let served = history.views().filter(|it| is_served(it) && is_included(it));
    let mut times = Vec::from_iter(served.filter_map(|operation| operation.completed_time()));
    times.sort_unstable();
    times
}

/// Lists the operations that began and completed between two times.
pub fn completed_between(history: &History, from: u64, to: u64) -> impl Iterator<Item = View<'_>> {
    let operations = begun_between(history, from, to);
    operations.filter(move |operation| operation.completed_time().is_some_and(|end| end <= to))
}

/// Lists the operations that began between two times.
pub fn begun_between(history: &History, from: u64, to: u64) -> impl Iterator<Item = View<'_>> {
    let begun = begun_before(history, from)..begun_before(history, to);
    begun.map(|index| history.view(index))
}

/// Counts the operations that began before a time.
fn begun_before(history: &History, time: u64) -> usize {
    history.operations().partition_point(|it| history.time(it.invoked as usize) < time)
}
