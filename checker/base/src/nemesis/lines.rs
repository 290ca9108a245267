//! The lines that describe faults (`checker/base/src/nemesis/README.md`), for the harness that
//! writes them and for everything that reads them.
//!
//! Each field that has a reader is declared here once. That gives a method to write it, and one of
//! the same name to read it. Reading borrows from the history, and a field of another type is
//! absent, because other tools write nemesis lines too.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{EndCause, ProcessEnd};
use crate::history::{Event, History};

/// Declares the reader or the writer of a field.
///
/// A `read` or `write` rule maps a kind of field, such as `text`, to a Rust type and a conversion.
/// It passes them to the `get` or `set` rule, which generates the method.
macro_rules! field {
    (read $name:ident: text) => { field!(get $name: Option<&'a str> = Value::as_str); };
    (read $name:ident: flag) => { field!(get $name: Option<bool> = Value::as_bool); };
    (read $name:ident: number) => { field!(get $name: Option<u64> = Value::as_u64); };
    (read $name:ident: nanoseconds) => { field!(read $name: number); };
    (read $name:ident: texts) => {
        field!(get $name: impl DoubleEndedIterator<Item = &'a str> = texts);
    };
    (read $name:ident: nodes) => {
        field!(get $name: impl DoubleEndedIterator<Item = NodeLine<&'a Value>> = nodes);
    };
    (read $name:ident: node) => { field!(get $name: Option<NodeLine<&'a Value>> = node); };
    (read $name:ident: json) => { field!(get $name: &'a Value = std::convert::identity); };
    (write $name:ident: text) => { field!(set $name: &str = std::convert::identity); };
    (write $name:ident: flag) => { field!(set $name: bool = std::convert::identity); };
    (write $name:ident: number) => { field!(set $name: impl Into<u64> = Into::<u64>::into); };
    (write $name:ident: nanoseconds) => { field!(set $name: Duration = nanoseconds); };
    (write $name:ident: texts) => { field!(set $name: &[String] = std::convert::identity); };
    (write $name:ident: nodes) => { field!(set $name: Vec<NodeLine> = std::convert::identity); };
    (write $name:ident: node) => { field!(set $name: NodeLine = std::convert::identity); };
    (write $name:ident: json) => { field!(set $name: impl Serialize = std::convert::identity); };
    (get $name:ident: $type:ty = $read:expr) => {
        #[doc = concat!("Reads `", stringify!($name), "`.")]
        pub fn $name(self) -> $type {
            $read(&self.0[stringify!($name)])
        }
    };
    (set $name:ident: $type:ty = $write:expr) => {
        #[doc = concat!("Writes `", stringify!($name), "`.")]
        pub fn $name(self, value: $type) -> Self {
            self.detail(stringify!($name), $write(value))
        }
    };
}

/// Declares a type of line with its fields. `Line<&Value>` has the readers, and `Line<Value>` has
/// the writers, which can be chained: `NodeLine::new("n1").pid(7_u32)`.
macro_rules! lines {
    ($(#[$doc:meta])* $line:ident { $($name:ident: $type:ident,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Serialize)]
        pub struct $line<V = Value>(V);

        impl<'a> $line<&'a Value> {
            /// Reads the value of a nemesis line.
            pub fn of(event: &'a Event) -> Self {
                Self(&event.value)
            }

            $(field!(read $name: $type);)*
        }

        impl $line {
            $(field!(write $name: $type);)*

            /// Writes a field that only people read.
            pub fn detail(mut self, name: &str, value: impl Serialize) -> Self {
                self.0[name] = json!(value);
                self
            }

            /// Returns a reader of what was written.
            pub fn read(&self) -> $line<&Value> {
                $line(&self.0)
            }
        }

        impl Default for $line {
            fn default() -> Self {
                Self(Value::Object(Map::new()))
            }
        }

        impl From<$line> for Value {
            fn from(line: $line) -> Self {
                line.0
            }
        }
    };
}

lines! {
    /// The start or end of a fault, or a [`Note`] about the schedule or the run.
    FaultLine {
        // Faults.
        action: text,
        effect: text,
        effective: flag,
        outcome_unknown: flag,
        healed: flag,
        forever: flag,
        rejected: flag,
        cut_short: flag,
        optional: flag,
        beyond_budget: text,
        late_ns: nanoseconds,
        began_ns: nanoseconds,
        over_ns: nanoseconds,
        unmatched: text,
        warnings: texts,
        notes: texts,
        failed_hook: node,
        missing_process: text,
        nodes: nodes,
        cut: texts,
        links: json,
        protocol: json,
        requests: json,
        // Lost responses, and the requests after them.
        to: text,
        processes: json,
        instead: json,
        status: text,
        is_error: flag,
        is_read: flag,
        // The schedule.
        rule: number,
        occurrence: number,
        slowdown: number,
        events: number,
        event: json,
        missed: text,
        suspended: flag,
        waited_ns: nanoseconds,
        own_limit_ns: nanoseconds,
        name: text,
        left_out: texts,
        rules_left_out: json,
        adapted: texts,
        // The run.
        outcome: text,
        took_ns: nanoseconds,
        what: text,
        lasting: flag,
        stalled: flag,
        acknowledged: number,
        files: texts,
    }
}

lines! {
    /// What became of one node: an entry of `nodes`, or a [`Note`] about that node.
    NodeLine {
        node: text,
        pid: number,
        process: text,
        new_pid: number,
        incarnation: number,
        status: text,
        log: texts,
        crash: node,
        crash_detail: text,
        crash_detail_log: texts,
        fatal: flag,
        supervised: flag,
        error: text,
        did_not_start: node,
        refused_damaged_data: node,
        waited_ns: nanoseconds,
        rounds: nodes,
        aside: text,
        damaged: json,
        damaged_files: text,
        operations: json,
        complaints: number,
        running: flag,
        role: json,
        what: text,
        pattern: text,
        allow: text,
        line: text,
        matched_ns: nanoseconds,
        started_ns: nanoseconds,
        ended_ns: nanoseconds,
    }
}

impl<'a> FaultLine<&'a Value> {
    /// Reads `of`, the id of the fault that lost a response.
    pub fn fault_id(self) -> Option<&'a str> {
        self.0["of"].as_str()
    }
}

impl<'a> NodeLine<&'a Value> {
    pub(super) fn of_value(value: &'a Value) -> Self {
        Self(value)
    }

    /// Reads how the process ended, from `status`.
    pub fn end(self) -> Option<ProcessEnd> {
        self.status().map(ProcessEnd::parse)
    }

    /// Reads why the process ended.
    pub fn end_cause(self) -> Option<EndCause> {
        EndCause::deserialize(&self.0["end_cause"]).ok()
    }
}

impl NodeLine {
    /// Writes how the process ended, as `status`.
    pub fn end(self, end: &ProcessEnd) -> Self {
        self.status(&end.to_string())
    }

    /// Writes why the process ended.
    pub fn end_cause(self, cause: EndCause) -> Self {
        self.detail("end_cause", cause)
    }

    /// Begins the entry of a node.
    pub fn new(node: &str) -> Self {
        Self::default().node(node)
    }

    /// Records a failed start as a refusal of damaged data, which is no violation. Returns whether
    /// there was one.
    pub fn tolerate_failed_start(&mut self) -> bool {
        let failed = self.0.as_object_mut().and_then(|fields| fields.remove("did_not_start"));
        let Some(failed) = failed else { return false };
        self.0["refused_damaged_data"] = failed;
        true
    }
}

/// Declares [`Note`] from its variants, each with the `f` of its lines.
macro_rules! notes {
    ($($note:ident: $f:literal,)*) => {
        /// A nemesis line between the starts and ends of faults.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum Note {
            $(#[doc = concat!("`", $f, "`")] $note,)*
        }

        impl Note {
            /// Returns the `f` of its lines.
            pub fn f(self) -> &'static str {
                match self { $(Self::$note => $f),* }
            }
        }
    };
}

notes! {
    MoveFault: "move-fault",
    Withheld: "withheld",
    Swarm: "swarm",
    NeverInjected: "never-injected",
    EventsSkipped: "events-skipped",
    RuleStarted: "rule-started",
    RuleEnded: "rule-ended",
    NoRecovery: "no-recovery",
    Rejoined: "rejoined",
    FirstWritesEnded: "first-writes-ended",
    FollowerNeeded: "follower-needed",
    Waited: "waited",
    Named: "named",
    Operator: "operator",
    Problem: "problem",
    Unsupported: "unsupported",
    SharedDiskLost: "shared-disk-lost",
    StateElsewhere: "state-elsewhere",
    NodeDied: "node-died",
    NodeExited: "node-exited",
    NodeRestarted: "node-restarted",
    NodeWiped: "node-wiped",
    NotReady: "not-ready",
    LogMatch: "log-match",
    CrashMessage: "crash-message",
    InvariantViolated: "invariant-violated",
    Invariants: "invariants",
    ResponseLost: "response-lost",
    RequestAfterLoss: "request-after-loss",
    Requests: "requests",
    Exchange: "exchange",
    Role: "role",
    RestStarted: "rest-started",
    RestEnded: "rest-ended",
    ConsumersReplaced: "consumers-replaced",
    LeaderAddress: "leader-address",
}

impl Note {
    /// Whether an event is such a line.
    pub fn is(self, event: &Event) -> bool {
        event.f == self.f()
    }

    /// Returns all such lines of a history.
    pub fn lines(self, history: &History) -> impl DoubleEndedIterator<Item = &Event> {
        history.nemesis().iter().filter(move |event| self.is(event))
    }
}

fn texts(list: &Value) -> impl DoubleEndedIterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

fn nodes(list: &Value) -> impl DoubleEndedIterator<Item = NodeLine<&Value>> {
    list.as_array().into_iter().flatten().map(NodeLine)
}

fn node(value: &Value) -> Option<NodeLine<&Value>> {
    if value.is_null() { None } else { Some(NodeLine(value)) }
}

fn nanoseconds(duration: Duration) -> u64 {
    duration.as_nanos() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_is_written_as_stored_runs_have_it_and_read_back() {
        let failed = NodeLine::default().waited_ns(Duration::from_secs(1)).log(&["no".into()]);
        let node = NodeLine::new("n1").pid(7_u32).did_not_start(failed).detail("state", 'T');
        let line = FaultLine::default().effective(true).nodes(vec![node]);
        let node = line.read().nodes().next().unwrap();
        assert_eq!((node.node(), node.pid(), node.status()), (Some("n1"), Some(7), None));
        assert_eq!(Vec::from_iter(node.did_not_start().unwrap().log()), ["no"]);
        let failed = json!({ "waited_ns": 1_000_000_000, "log": ["no"] });
        let node = json!({ "node": "n1", "pid": 7, "did_not_start": failed, "state": "T" });
        assert_eq!(Value::from(line), json!({ "effective": true, "nodes": [node] }));
    }

    #[test]
    fn values_of_other_tools_have_no_fields() {
        for value in [json!("isolated"), json!([1]), json!({ "nodes": 3, "effective": "yes" })] {
            let line = FaultLine(&value);
            assert_eq!((line.effective(), line.nodes().count()), (None, 0));
        }
    }
}
