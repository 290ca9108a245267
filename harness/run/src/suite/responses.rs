//! Reads the responses of servers to a suite. They show the errors that a driver discards.

use std::collections::{BTreeMap, BTreeSet};

use faultline_net::{Exchange, Tap};
use faultline_systems::system_file::suite::InstalledSuite;

use super::connections::in_networks;
use super::protocols::{Meaning, NO_WORDS, Status, Transactions, kinds};

/// A request that drivers did not repeat in their time may be named after random data.
pub(super) const REPEATED: usize = 2;
/// What happens to a kind of request so often is no chance.
const COMMON: usize = 8;
/// More second words than these include data.
const OPERATIONS_MAX: usize = 32;
/// At so many kinds of request, those that may be random data make room.
const KINDS_MAX: usize = 10_000;
/// A request with so many different responses has no usual one, and further ones lose their words.
const STATUSES_MAX: usize = 64;
/// One of so many responses must be a success. A sample can miss the part with the error.
const RESPONSES_PER_SUCCESS: usize = 10;

#[derive(Default)]
pub(super) struct Responses {
    tap: Tap,
    transactions: Transactions,
    kinds: BTreeMap<String, Kind>,
    is_healed: bool,
    /// Whether errors may have been missed.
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
        (self.is_healed, self.transactions) = (is_healed, Transactions::default());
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
    pub(super) fn doubt(&self) -> Option<String> {
        match self.is_opaque || self.kinds.values().all(|it| it.late.statuses.is_empty()) {
            true => Some("Faultline cannot read the responses of their server".into()),
            false => self.ambiguity(REPEATED),
        }
    }

    /// Whether further responses may say more: a request that was repeated before the first fault
    /// has had none since the heal, or they are ambiguous.
    pub(super) fn are_incomplete(&self) -> bool {
        let was_repeated = |it: &Kind| it.early.better_than(Meaning::Error) > REPEATED;
        self.first_words().any(|it| was_repeated(it) && it.late.statuses.is_empty())
            || !self.is_opaque && self.ambiguity(1).is_some()
    }

    /// Describes a request that was sent at least so many `times`, and is rejected since the heal.
    pub(super) fn rejection(&self, times: usize) -> Option<String> {
        self.sent(times).find_map(|(name, kind)| {
            let what = self.rejection_of(name, kind, times)?;
            Some(format!("after the heal, the requests `{name} …` {what}"))
        })
    }

    fn rejection_of(&self, name: &str, kind: &Kind, times: usize) -> Option<String> {
        if kind.late.statuses.is_empty() {
            let is_missing = !self.is_opaque && kind.expects_response(name);
            return is_missing.then(|| "had no response".into());
        }
        if times >= REPEATED && self.is_chance(name, kind) {
            return None;
        }
        match kind.new_error().or_else(|| kind.late.usual(Meaning::Error)) {
            Some(error) => Some(format!("were rejected, as with {error}")),
            None => kind.change().filter(|_| !self.is_opaque),
        }
    }

    /// Says why responses that can be read may still hide a rejection.
    fn ambiguity(&self, times: usize) -> Option<String> {
        let late = |it: &Kind| it.late.sent();
        let unique: usize = self.first_words().filter(|it| it.sent() < REPEATED).map(late).sum();
        if 2 * unique > self.first_words().map(late).sum() {
            return Some("Faultline cannot tell their kinds of request apart".into());
        }
        let statuses = self.kinds.values().flat_map(|it| it.late.statuses.keys());
        let meanings = BTreeSet::from_iter(statuses.map(|it| it.meaning));
        let mut sent =
            self.sent(times).filter(|it| times < REPEATED || !self.is_chance(it.0, it.1));
        if let Some((name, status)) =
            sent.find_map(|(name, kind)| Some((name, kind.late.usual(Meaning::Unknown)?)))
        {
            return Some(format!("the requests `{name} …` got {status}, which may be a rejection"));
        }
        (meanings.contains(&Meaning::NoEffect) && !meanings.contains(&Meaning::Write))
            .then(|| "no response showed that a write took effect".into())
    }

    /// Whether the second word of a kind may be a key that had bad luck: it is one of many, rare,
    /// and has a minority of the failures of its first word, which mostly succeeds.
    fn is_chance(&self, name: &str, kind: &Kind) -> bool {
        let Some((first, _)) = name.split_once(' ') else { return false };
        let mut siblings = self.kinds.range(first.to_owned()..format!("{first}!"));
        let Some((_, Kind { late: all, .. })) = siblings.next() else { return false };
        siblings.nth(OPERATIONS_MAX).is_some()
            && kind.late.sent() < COMMON
            && 2 * kind.late.failures() < all.failures().max(1)
            && 2 * all.failures() < all.sent()
    }

    /// Returns the kinds that count each request once.
    fn first_words(&self) -> impl Iterator<Item = &Kind> {
        self.kinds.iter().filter(|(name, _)| !name.contains(' ')).map(|(_, kind)| kind)
    }

    /// Returns the kinds of request that were sent after the heal, and so many `times` in all.
    fn sent(&self, times: usize) -> impl Iterator<Item = (&String, &Kind)> {
        self.kinds.iter().filter(move |(_, it)| it.late.sent() > 0 && it.sent() >= times)
    }

    fn add(&mut self, exchange: &Exchange) {
        let has_response = !exchange.response.is_empty();
        let status = has_response.then(|| Status::of(exchange, &mut self.transactions));
        self.is_opaque |= self.is_healed && status == Some(None);
        for name in kinds(&exchange.request) {
            let Kind { early, late } = self.kinds.entry(name).or_default();
            let counts = if self.is_healed { late } else { early };
            match &status {
                None => counts.requests += 1,
                Some(status) => status.iter().for_each(|it| counts.add(it.clone())),
            }
        }
        if self.kinds.len() > KINDS_MAX {
            self.forget_rare_successes();
        }
    }

    fn forget_rare_successes(&mut self) {
        let is_needed = |it: &Kind| it.sent() >= COMMON || it.late.failures() > 0;
        self.kinds.retain(|name, it| !name.contains(' ') || is_needed(it));
        if self.kinds.len() > KINDS_MAX / 2 {
            self.kinds.clear();
            self.is_opaque = true;
        }
    }
}

impl Kind {
    fn sent(&self) -> usize {
        self.early.sent() + self.late.sent()
    }

    /// Returns an error, or a count of 0, that has replaced a repeated success.
    fn new_error(&self) -> Option<&Status> {
        let (early, late) = (&self.early.statuses, &self.late.statuses);
        let mut successes = early.iter().filter(|(it, _)| it.meaning != Meaning::Error);
        successes.find(|(it, count)| **count > 1 && !late.contains_key(it))?;
        late.keys().find(|it| it.is_negative() && !early.contains_key(it))
    }

    /// Says how the responses differ from the usual ones.
    fn change(&self) -> Option<String> {
        let (early, late) = (&self.early.statuses, &self.late.statuses);
        let known = late.iter().filter(|(it, _)| early.contains_key(it)).map(|(_, count)| count);
        let is_new = known.sum::<usize>() * RESPONSES_PER_SUCCESS < late.values().sum();
        let best = early.keys().next().filter(|_| is_new)?.meaning;
        let mut new = late.keys().filter(|it| !early.contains_key(it));
        let status = new.rfind(|it| it.meaning >= best && !it.is_harmless())?;
        let what = format!("got {status}, and hardly ever what they did before the first fault");
        self.early.are_usual().then_some(what)
    }

    /// A further word may be a key that is not used again. A goodbye needs no response.
    fn expects_response(&self, name: &str) -> bool {
        let is_goodbye = name == NO_WORDS || name.eq_ignore_ascii_case("quit");
        self.early.are_usual() || !name.contains(' ') && !is_goodbye
    }
}

impl Counts {
    fn add(&mut self, mut status: Status) {
        if self.statuses.len() >= STATUSES_MAX && !self.statuses.contains_key(&status) {
            status.words.clear();
        }
        *self.statuses.entry(status).or_default() += 1;
    }

    /// A request is counted by its first packet, which may lack some of its words.
    fn sent(&self) -> usize {
        self.requests.max(self.statuses.values().sum())
    }

    /// Whether its statuses repeat.
    fn are_usual(&self) -> bool {
        let different = self.statuses.len();
        (1..STATUSES_MAX).contains(&different) && self.better_than(Meaning::Error) >= 2 * different
    }

    fn failures(&self) -> usize {
        let is_failure = |it: &Status| it.is_negative() || it.meaning == Meaning::Unknown;
        self.statuses.iter().filter(|(it, _)| is_failure(it)).map(|(_, count)| count).sum()
    }

    fn better_than(&self, meaning: Meaning) -> usize {
        self.statuses.iter().filter(|(it, _)| it.meaning < meaning).map(|(_, count)| count).sum()
    }

    /// Returns a status with a meaning, if hardly any response was better.
    fn usual(&self, meaning: Meaning) -> Option<&Status> {
        let fails =
            self.better_than(meaning) * RESPONSES_PER_SUCCESS < self.statuses.values().sum();
        self.statuses.keys().rfind(|it| fails && it.meaning == meaning)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &[u8] = b"put k1";
    const REDIS: &[u8] = b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n";
    const POSTGRES: &[u8] = b"Q\0\0\0\x0dUPDATE a";
    const MYSQL: &[u8] = b"\x09\0\0\0\x03UPDATE a";
    const UPDATED: &str = "C\0\0\0\x0dUPDATE 1\0Z\0\0\0\x05I";
    const UNCHANGED: &str = "C\0\0\0\x0dUPDATE 0\0";

    fn exchange(request: impl Into<Vec<u8>>, response: &str) -> Exchange {
        Exchange { client: 1, request: request.into(), response: response.into() }
    }

    fn responses(request: &[u8], early: &[&str], late: &[&str]) -> Responses {
        let mut responses = Responses::default();
        for (is_healed, all) in [(false, early), (true, late)] {
            responses.is_healed = is_healed;
            for response in all.iter().flat_map(|it| ["", it]) {
                responses.add(&exchange(request, response));
            }
        }
        responses
    }

    #[test]
    fn request_is_rejected_by_errors_a_new_status_or_no_response() {
        let (denied, rows) = ("E\0\0\0QSERROR\0C25006\0Mcannot execute\0", "T\0\0\0\x09");
        let batch = [UNCHANGED, UPDATED].concat();
        let pipeline = "$-1\r\n".repeat(500) + "-OOM command\r\n";
        for (request, early, late, expected) in [
            (REDIS, &[":1\r\n"][..], &["$1\r\na\r\n-READONLY You\r\n"][..], "`READONLY You`"),
            (REDIS, &[":1\r\n"; 2], &[":0\r\n"], "as with `nil or 0`"),
            (REDIS, &[], &[&pipeline], "as with `OOM command`"),
            (REDIS, &[], &["-ERR unknown subcommand\r\n-OOM command\r\n"], "`OOM command`"),
            (POSTGRES, &[UPDATED; 2], &[&batch], "`UPDATE 0`"),
            (POSTGRES, &[], &[denied], "as with `cannot execute`"),
            (POSTGRES, &[UPDATED, UPDATED, rows], &[rows, denied], "were rejected"),
            (POSTGRES, &[UPDATED, UPDATED, rows], &[rows, UNCHANGED], "`UPDATE 0`"),
            (TEXT, &[], &["HTTP/1.1 503 Busy\r\n"], "as with `HTTP Busy`"),
            (TEXT, &[], &["HTTP/1.1 200 OK\r\n\r\n{\"errors\":[1],\"failed\":0}"], "were rejected"),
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
        let empty = chunks.replace("2\r\nok\r\n", "");
        for (request, early, late) in [
            (REDIS, &[":1\r\n"; 2][..], &["-LOADING\r\n", ":3\r\n"][..]),
            (REDIS, &[], &[":1\r\n", "-BUSYGROUP Consumer Group name already exists\r\n"]),
            (POSTGRES, &["T\0\0\0\x09anna"; 2], &["T\0\0\0\x09bert", UPDATED]),
            (REDIS, &[], &["$-1\r\n", "+OK\r\n"]),
            (POSTGRES, &[], &[UNCHANGED, UPDATED]),
            (MYSQL, &[], &["\x07\0\0\x01\0\x01\0\x02\0\0\0"; 2]),
            (TEXT, &["HTTP/1.1 404 Not Found\r\n"; 2], &["HTTP/1.1 200 OK\r\n"]),
            (TEXT, &[], &[chunks; 2]),
            (TEXT, &[], &[&empty, &empty]),
            (TEXT, &["anna\n", "bert\n"], &["carl\n", "v17\n"]),
            (TEXT, &[], &[r#"{"result":5,"error":null,"ok":true}"#; 2]),
        ] {
            let responses = responses(request, early, late);
            assert_eq!((responses.rejection(1), responses.doubt()), (None, None), "{late:?}");
        }
        let handshake = responses(REDIS, &["+OK\r\n"; 2], &["-ERR unknown subcommand\r\n"]);
        assert_eq!(handshake.rejection(1), None);
        assert_eq!(responses(REDIS, &[], &["-ERR\r\n"]).rejection(2), None);
    }

    #[test]
    fn response_that_may_be_a_rejection_is_no_evidence() {
        for (request, late, expected) in [
            (TEXT, "nope\n", "`put …` got `nope`"),
            (TEXT, "HTTP/1.0 200 OK\r\nServer: a/1\r\n\r\nnope", "got `nope`"),
            (TEXT, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\nA: b\r\n\r\n", "may be a rejection"),
            (TEXT, "ERROR lock already exists\n", "may be a rejection"),
            (REDIS, "$-1\r\n", "took effect"),
            (b"POST /v3/kv/txn ", "HTTP/1.1 200 OK\r\n\r\n{\"header\":{\"revision\":5}}", "may be"),
            (REDIS, "+QUEUED\r\n", "took effect"),
            (POSTGRES, "H\0\0\0\x09C\0\0\0\x0bCOPY 1\0Z\0\0\0\x05I", "took effect"),
            (TEXT, "HTTP/1.1 200 OK\r\n\r\n\x08\0\x107", "may be a rejection"),
            (POSTGRES, UNCHANGED, "took effect"),
            (MYSQL, "\x07\0\0\x01\0\0\0\x02\0\0\0", "took effect"),
            (REDIS, "+OK\r\n+QUEUED\r\n*-1\r\n", "took effect"),
            (TEXT, "HTTP/1.1 100 Continue\r\n", "cannot read"),
            (TEXT, "\x17\x03\x03\0\x20", "cannot read"),
            (b"\0\0\0\x03put", "\0\0\0\x04nope", "cannot read"),
        ] {
            let doubt = responses(request, &[late], &[late]).doubt();
            assert!(doubt.unwrap_or_default().contains(expected), "{late:?}");
        }
    }

    /// Returns a word of letters for each number.
    fn word(number: usize) -> String {
        format!("{number:02}").bytes().map(|it| char::from(it + 49)).collect()
    }

    #[test]
    fn reads_hide_no_rejected_write_and_nor_does_random_data() {
        let mut responses = responses(TEXT, &[], &[]);
        let mut call = |method: &str, key, response: &str| {
            let body = format!(r#"{{"id":1,"method":"{method}","key":"{}"}}"#, word(key));
            let request = format!("POST /rpc HTTP/1.1\r\nHost: a\r\n\r\n{body}");
            responses.add(&exchange(request, response));
        };
        (0..2).for_each(|key| call("put", key, "HTTP/1.1 503 Busy"));
        (0..2 * KINDS_MAX).for_each(|key| call("get", key, "HTTP/1.1 200 OK"));
        assert!(responses.rejection(REPEATED).unwrap().contains("`POST … put …` were rejected"));
        assert!(responses.kinds.len() <= KINDS_MAX && responses.doubt().is_none());
    }

    #[test]
    fn key_that_fails_by_chance_is_not_rejected() {
        let mut responses = responses(TEXT, &[], &["ok"; 9]);
        let put = |responses: &mut Responses, key, response| {
            responses.add(&exchange(format!("put {}", word(key)), response));
        };
        [0, 0, 1, 2, 3].into_iter().for_each(|key| put(&mut responses, key, "ERROR"));
        assert!(responses.rejection(REPEATED).is_some());
        (10..50).for_each(|key| put(&mut responses, key, "ok"));
        assert!(responses.rejection(1).is_some() && responses.rejection(REPEATED).is_none());
    }

    #[test]
    fn binary_value_does_not_change_the_first_word() {
        assert!(kinds(b"PUT /a HTTP/1.1\r\n\r\n\x08\x01").contains("PUT"));
    }

    #[test]
    fn requests_that_begin_with_random_words_are_no_evidence() {
        let mut responses = responses(TEXT, &[], &["ok"; 2]);
        for (count, expected) in [(9, "tell their kinds"), (2 * KINDS_MAX, "cannot read")] {
            (0..count).for_each(|it| responses.add(&exchange(word(it), "ERROR")));
            assert!(responses.doubt().unwrap().contains(expected));
        }
    }

    #[test]
    fn many_statuses_hide_no_error() {
        let values = Vec::from_iter((0..STATUSES_MAX).map(|it| format!("ok {}", word(it))));
        let mut late = Vec::from_iter(values.iter().map(String::as_str));
        late.extend(["error"; 20 * STATUSES_MAX]);
        assert!(responses(TEXT, &[], &late).rejection(1).is_some());
    }
}
