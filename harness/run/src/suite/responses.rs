//! Reads the responses of servers to a suite. They show the errors that a driver discards.

use std::collections::BTreeMap;

use faultline_net::{Exchange, Tap};
use faultline_systems::system_file::suite::InstalledSuite;

use super::connections::in_networks;
use super::protocols::{Status, kinds};

const KINDS_MAX: usize = 10_000;
/// A request with so many different responses has no usual one.
const STATUSES_MAX: usize = 64;
/// One of so many responses must be a success. A sample can miss the part with the error.
const RESPONSES_PER_SUCCESS: usize = 10;

#[derive(Default)]
pub(super) struct Responses {
    tap: Tap,
    kinds: BTreeMap<String, Kind>,
    is_healed: bool,
    /// Whether errors may have been missed after the heal.
    pub(super) is_opaque: bool,
}

/// One kind of request, before the first fault and after the heal.
#[derive(Default)]
struct Kind {
    early: Counts,
    late: Counts,
}

#[derive(Default)]
struct Counts {
    requests: usize,
    statuses: BTreeMap<Status, usize>,
}

impl Responses {
    /// Starts to listen anew, because a node that lost power has another network namespace.
    pub(super) fn listen(&mut self, suite: &InstalledSuite, is_healed: bool) {
        self.tap.close();
        in_networks(suite, || self.tap.listen());
        self.is_healed = is_healed;
    }

    /// Reads the traffic since the last call, unless a fault may have affected it.
    pub(super) fn sample(&mut self, has_fault_begun: impl Fn() -> bool) {
        let exchanges = self.tap.sample();
        if !self.is_healed && has_fault_begun() {
            return self.close();
        }
        exchanges.iter().for_each(|exchange| self.add(exchange));
    }

    pub(super) fn close(&mut self) {
        self.tap.close();
    }

    /// Whether there were responses after the heal, and their errors would have been seen.
    pub(super) fn are_readable(&self) -> bool {
        !self.is_opaque && self.kinds.values().any(|it| !it.late.statuses.is_empty())
    }

    /// Whether a request that was common before the first fault has had no response since the heal.
    pub(super) fn are_incomplete(&self) -> bool {
        let mut kinds = self.kinds.iter().filter(|(name, _)| !name.contains(' '));
        kinds.any(|(_, it)| it.early.successes() > 2 && it.late.statuses.is_empty())
    }

    /// Describes a request that was sent at least so many `times`, and is rejected since the heal.
    /// A suite that `has_assertions` says itself what is work, so only a new error counts for it.
    pub(super) fn rejection(&self, times: usize, has_assertions: bool) -> Option<String> {
        let mut sent = self.kinds.iter().filter(|(_, Kind { early, late })| {
            late.requests > 0 && early.requests + late.requests >= times
        });
        sent.find_map(|(name, kind)| {
            let is_strict = !has_assertions && !self.is_opaque;
            let usual_error = kind.late.usual_error().filter(|_| is_strict);
            let what = match kind.new_error().or(usual_error) {
                Some(error) => format!("got errors, such as `{}`", error.words),
                None => kind.change(name).filter(|_| is_strict)?,
            };
            Some(format!("after the heal, the requests `{name} …` {what}"))
        })
    }

    fn add(&mut self, exchange @ (request, response): &Exchange) {
        let status = Status::of(exchange);
        self.is_opaque |= self.is_healed && status.is_none();
        for name in kinds(request) {
            if self.kinds.len() == KINDS_MAX && !self.kinds.contains_key(&name) {
                continue;
            }
            let Kind { early, late } = self.kinds.entry(name).or_default();
            let Counts { requests, statuses } = if self.is_healed { late } else { early };
            if response.is_empty() {
                *requests += 1;
            } else if let Some(status) = status.clone().filter(|_| statuses.len() < STATUSES_MAX) {
                *statuses.entry(status).or_default() += 1;
            }
        }
    }
}

impl Kind {
    /// Returns an error, or an update of no rows, that has replaced a repeated success.
    fn new_error(&self) -> Option<&Status> {
        let (early, late) = (&self.early.statuses, &self.late.statuses);
        early.iter().find(|(it, count)| !it.is_error && **count > 1 && !late.contains_key(it))?;
        late.keys().find(|it| (it.is_error || it.has_no_rows()) && !early.contains_key(it))
    }

    /// Says how the responses differ from the usual ones.
    fn change(&self, name: &str) -> Option<String> {
        let (early, late) = (&self.early.statuses, &self.late.statuses);
        let is_usual =
            (1..STATUSES_MAX).contains(&early.len()) && self.early.successes() >= 2 * early.len();
        let Some(status) = late.keys().next() else {
            // A second word may be a key that is not used again. A goodbye needs no response.
            let is_goodbye = name.is_empty() || name.eq_ignore_ascii_case("quit");
            return (is_usual || !name.contains(' ') && !is_goodbye)
                .then(|| "had no response".into());
        };
        (is_usual && late.keys().all(|it| !early.contains_key(it))).then(|| {
            format!("got `{}`, and never what they did before the first fault", status.words)
        })
    }
}

impl Counts {
    fn successes(&self) -> usize {
        self.statuses.iter().filter(|(it, _)| !it.is_error).map(|(_, count)| count).sum()
    }

    fn usual_error(&self) -> Option<&Status> {
        let fails = self.successes() * RESPONSES_PER_SUCCESS < self.statuses.values().sum();
        self.statuses.keys().find(|it| fails && it.is_error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn responses(early: &[&str], late: &[&str]) -> Responses {
        let mut responses = Responses::default();
        for (is_healed, all) in [(false, early), (true, late)] {
            responses.is_healed = is_healed;
            for response in all.iter().flat_map(|it| ["", it]) {
                responses.add(&("put k1".into(), response.into()));
            }
        }
        responses
    }

    #[test]
    fn request_is_rejected_by_errors_a_new_status_or_no_response() {
        let (updated, unchanged) = ("C\0\0\0\x0dUPDATE 1\0", "C\0\0\0\x0dUPDATE 0\0");
        let denied = "E\0\0\0QSERROR\0C25006\0Mcannot execute\0";
        let pipeline = "$-1\r\n".repeat(500) + "-OOM command\r\n";
        for (early, late, expected) in [
            (&[":1\r\n"][..], &["$1\r\na\r\n-READONLY You\r\n"][..], "such as `READONLY You`"),
            (&[], &[&pipeline], "such as `OOM command`"),
            (&[], &[denied], "such as `cannot execute`"),
            (&[], &["HTTP/1.1 503 Busy\r\n"], "such as `HTTP Busy`"),
            (&[], &["HTTP/1.1 200 OK\r\n\r\n{\"errors\":[1],\"failed\":0}"], "got errors"),
            (&["yes 1\n", "yes 2\n"], &["no\n"], "got `no`"),
            (&[], &[""], "had no response"),
        ] {
            let responses = responses(early, late);
            assert!(responses.rejection(1, false).unwrap().contains(expected), "{expected}");
            assert_eq!(responses.rejection(1, true), None);
        }
        for new in [unchanged, denied] {
            let rows = "T\0\0\0\x09";
            assert!(
                responses(&[updated, updated, rows], &[rows, new]).rejection(1, true).is_some()
            );
        }
        assert!(responses(&[updated; 3], &[]).are_incomplete());
    }

    #[test]
    fn data_and_passing_errors_are_no_rejection() {
        for (early, late) in [
            (&[":1\r\n"; 2][..], &["-LOADING\r\n", ":3\r\n"][..]),
            (&["HTTP/1.1 404 Not Found\r\n"; 2], &["HTTP/1.1 200 OK\r\n"]),
            (&[], &["-BUSYGROUP Consumer Group name already exists\r\n"]),
            (&["anna\n", "bert\n"], &["carl\n"]),
            (&["T\0\0\0\x09anna"; 2], &["T\0\0\0\x09bert"]),
            (&[], &[r#"{"result":5,"error":null}"#]),
        ] {
            let responses = responses(early, late);
            assert_eq!(responses.rejection(1, false), None);
            assert!(responses.are_readable());
        }
        assert_eq!(responses(&[], &["-ERR\r\n"]).rejection(2, false), None);
        assert!(!responses(&[], &["HTTP/1.1 100 Continue\r\n"]).are_readable());
        assert!(!responses(&[], &["+OK\r\n", "\x17\x03\x03\0\x20"]).are_readable());
    }
}
