//! Reads the responses of servers to a suite. They show the errors that a driver discards.

use std::collections::BTreeMap;

use faultline_net::{Exchange, Tap};
use faultline_systems::system_file::suite::InstalledSuite;

use super::connections::in_networks;
use super::protocols::{Meaning, Status, kinds};

/// A request that drivers did not repeat in their time may be named after random data.
pub(super) const REPEATED: usize = 2;
/// With more kinds of request, errors may be missed.
const KINDS_MAX: usize = 10_000;
/// A request with so many different responses has no usual one, and further ones lose their words.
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

    /// Says why the responses after the heal show neither work nor a rejection.
    pub(super) fn unreadable(&self) -> Option<String> {
        if self.is_opaque || self.kinds.values().all(|it| it.late.statuses.is_empty()) {
            return Some("Faultline cannot read the responses of their server".into());
        }
        let (name, status) = self.unknown_status()?;
        let words =
            Some(format!(" such as `{}`", status.words)).filter(|_| !status.words.is_empty());
        let words = words.unwrap_or_default();
        Some(format!("the requests `{name} …` got responses{words} that may be rejections"))
    }

    /// Whether a request that was common before the first fault has had no response since the heal,
    /// or a repeated one has had no clear success.
    pub(super) fn are_incomplete(&self) -> bool {
        let mut kinds = self.kinds.iter().filter(|(name, _)| !name.contains(' '));
        kinds.any(|(_, it)| it.early.better_than(Meaning::Error) > 2 && it.late.statuses.is_empty())
            || !self.is_opaque && self.unknown_status().is_some()
    }

    /// Describes a request that was sent at least so many `times`, and is rejected since the heal.
    pub(super) fn rejection(&self, times: usize) -> Option<String> {
        let mut late = self.kinds.values().flat_map(|it| it.late.statuses.keys());
        let has_rows = late.any(|it| it.meaning == Meaning::Rows);
        self.sent(times).find_map(|(name, kind)| {
            // One write may only make sure that a row exists, if another changes rows.
            let no_rows = || kind.late.usual(Meaning::NoRows).filter(|_| !has_rows);
            let what = match kind.new_error().or(kind.late.usual(Meaning::Error)).or_else(no_rows) {
                Some(Status { meaning: Meaning::NoRows, .. }) => "changed no rows".into(),
                Some(error) => format!("got errors, such as `{}`", error.words),
                None => kind.change(name).filter(|_| !self.is_opaque)?,
            };
            Some(format!("after the heal, the requests `{name} …` {what}"))
        })
    }

    fn unknown_status(&self) -> Option<(&String, &Status)> {
        let mut sent = self.sent(REPEATED);
        sent.find_map(|(name, kind)| Some((name, kind.late.usual(Meaning::Unknown)?)))
    }

    /// Returns the kinds of request that were sent after the heal, and so many `times` in all.
    fn sent(&self, times: usize) -> impl Iterator<Item = (&String, &Kind)> {
        self.kinds.iter().filter(move |(_, Kind { early, late })| {
            late.requests > 0 && early.requests + late.requests >= times
        })
    }

    fn add(&mut self, exchange @ (request, response): &Exchange) {
        let status = Some(exchange).filter(|_| !response.is_empty()).map(Status::of);
        self.is_opaque |= self.is_healed && status == Some(None);
        for name in kinds(request) {
            if self.kinds.len() == KINDS_MAX && !self.kinds.contains_key(&name) {
                self.is_opaque |= self.is_healed;
                continue;
            }
            let Kind { early, late } = self.kinds.entry(name).or_default();
            let counts = if self.is_healed { late } else { early };
            match &status {
                None => counts.requests += 1,
                Some(status) => status.iter().for_each(|it| counts.add(it.clone())),
            }
        }
    }
}

impl Kind {
    /// Returns an error, or an update of no rows, that has replaced a repeated success.
    fn new_error(&self) -> Option<&Status> {
        let (early, late) = (&self.early.statuses, &self.late.statuses);
        let mut successes = early.iter().filter(|(it, _)| it.meaning != Meaning::Error);
        successes.find(|(it, count)| **count > 1 && !late.contains_key(it))?;
        let mut new = late.keys().filter(|it| !early.contains_key(it));
        new.find(|it| matches!(it.meaning, Meaning::Error | Meaning::NoRows))
    }

    /// Says how the responses differ from the usual ones.
    fn change(&self, name: &str) -> Option<String> {
        let (early, late) = (&self.early.statuses, &self.late.statuses);
        let is_usual = (1..STATUSES_MAX).contains(&early.len())
            && self.early.better_than(Meaning::Error) >= 2 * early.len();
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
    fn add(&mut self, mut status: Status) {
        if self.statuses.len() >= STATUSES_MAX && !self.statuses.contains_key(&status) {
            status.words.clear();
        }
        *self.statuses.entry(status).or_default() += 1;
    }

    fn better_than(&self, meaning: Meaning) -> usize {
        self.statuses.iter().filter(|(it, _)| it.meaning < meaning).map(|(_, count)| count).sum()
    }

    /// Returns a status with a meaning, if hardly any response was better.
    fn usual(&self, meaning: Meaning) -> Option<&Status> {
        let fails =
            self.better_than(meaning) * RESPONSES_PER_SUCCESS < self.statuses.values().sum();
        self.statuses.keys().find(|it| fails && it.meaning == meaning)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &[u8] = b"put k1";
    const REDIS: &[u8] = b"*2\r\n$4\r\nINCR\r\n$1\r\na\r\n";
    const POSTGRES: &[u8] = b"Q\0\0\0\x0dUPDATE a";
    const MYSQL: &[u8] = b"\x09\0\0\0\x03UPDATE a";
    const UPDATED: &str = "C\0\0\0\x0dUPDATE 1\0";
    const UNCHANGED: &str = "C\0\0\0\x0dUPDATE 0\0";

    fn responses(request: &[u8], early: &[&str], late: &[&str]) -> Responses {
        let mut responses = Responses::default();
        for (is_healed, all) in [(false, early), (true, late)] {
            responses.is_healed = is_healed;
            for response in all.iter().flat_map(|it| ["", it]) {
                responses.add(&(request.into(), response.into()));
            }
        }
        responses
    }

    #[test]
    fn request_is_rejected_by_errors_a_new_status_or_no_response() {
        let (denied, rows) = ("E\0\0\0QSERROR\0C25006\0Mcannot execute\0", "T\0\0\0\x09");
        let pipeline = "$-1\r\n".repeat(500) + "-OOM command\r\n";
        for (request, early, late, expected) in [
            (REDIS, &[":1\r\n"][..], &["$1\r\na\r\n-READONLY You\r\n"][..], "`READONLY You`"),
            (REDIS, &[], &[&pipeline], "such as `OOM command`"),
            (POSTGRES, &[], &[denied], "such as `cannot execute`"),
            (POSTGRES, &[UPDATED, UPDATED, rows], &[rows, denied], "got errors"),
            (POSTGRES, &[UPDATED, UPDATED, rows], &[rows, UNCHANGED], "changed no rows"),
            (POSTGRES, &[], &[UNCHANGED], "changed no rows"),
            (MYSQL, &[], &["\x07\0\0\x01\0\0\0\x02\0\0\0"], "changed no rows"),
            (TEXT, &[], &["HTTP/1.1 503 Busy\r\n"], "such as `HTTP Busy`"),
            (TEXT, &[], &["HTTP/1.1 200 OK\r\n\r\n{\"errors\":[1],\"failed\":0}"], "got errors"),
            (TEXT, &["yes 1\n", "yes 2\n"], &["no\n"], "got `no`"),
            (TEXT, &[], &[""], "had no response"),
        ] {
            let rejection = responses(request, early, late).rejection(1);
            assert!(rejection.unwrap_or_default().contains(expected), "{expected}");
        }
        assert!(responses(POSTGRES, &[UPDATED; 3], &[]).are_incomplete());
    }

    #[test]
    fn data_and_passing_errors_are_no_rejection() {
        let chunks = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n";
        for (request, early, late) in [
            (REDIS, &[":1\r\n"; 2][..], &["-LOADING\r\n", ":3\r\n"][..]),
            (REDIS, &[], &["-BUSYGROUP Consumer Group name already exists\r\n"]),
            (POSTGRES, &["T\0\0\0\x09anna"; 2], &["T\0\0\0\x09bert"]),
            (POSTGRES, &[], &[UNCHANGED, UPDATED]),
            (MYSQL, &[], &["\x07\0\0\x01\0\x01\0\x02\0\0\0"; 2]),
            (TEXT, &["HTTP/1.1 404 Not Found\r\n"; 2], &["HTTP/1.1 200 OK\r\n"]),
            (TEXT, &[], &[chunks; 2]),
            (TEXT, &["anna\n", "bert\n"], &["carl\n", "v17\n"]),
            (TEXT, &[], &[r#"{"result":5,"error":null,"ok":true}"#; 2]),
        ] {
            let responses = responses(request, early, late);
            assert_eq!((responses.rejection(1), responses.unreadable()), (None, None), "{late:?}");
        }
        assert_eq!(responses(REDIS, &[], &["-ERR\r\n"]).rejection(2), None);
    }

    #[test]
    fn response_that_may_be_a_rejection_is_no_evidence() {
        for (request, late, expected) in [
            (TEXT, "nope\n", "`put …` got responses such as `nope`"),
            (TEXT, "HTTP/1.0 200 OK\r\nServer: a/1\r\n\r\nnope", "as `nope`"),
            (REDIS, "$-1\r\n", "may be rejections"),
            (TEXT, "HTTP/1.1 100 Continue\r\n", "cannot read"),
            (TEXT, "\x17\x03\x03\0\x20", "cannot read"),
            (b"\0\0\0\x03put", "\0\0\0\x04nope", "cannot read"),
        ] {
            let unreadable = responses(request, &[late], &[late]).unreadable();
            assert!(unreadable.unwrap_or_default().contains(expected), "{late:?}");
        }
    }

    #[test]
    fn limits_hide_no_error() {
        let word = |it: usize| it.to_string().bytes().map(|it| char::from(it + 49)).collect();
        let values = Vec::from_iter((0..2 * STATUSES_MAX).map(|it| "ok v".to_owned() + &word(it)));
        let mut late = Vec::from_iter(values.iter().map(String::as_str));
        late.extend(["error"; 20 * STATUSES_MAX]);
        let mut responses = responses(TEXT, &[], &late);
        assert!(responses.rejection(1).is_some() && !responses.is_opaque);
        for name in (0..KINDS_MAX).map(|it| -> String { word(it) }) {
            responses.add(&(format!("v{name}").into(), Vec::new()));
        }
        assert!(responses.is_opaque);
    }
}
