//! The kinds of request that worked before a fault, and afterwards only failed or hung.
//!
//! An application that stays with a former leader fails the run, because another node would have
//! served it. In any other case the system may only have needed more time, so the run is unknown.

use std::fmt;

use checker_base::report::findings::Findings;
use checker_base::report::{Violation, fingerprint};
use checker_base::text::{counted, printable, seconds};
use serde::{Deserialize, Serialize};

use super::{Suite, quoted};

/// The most frequent failure of a kind of request that has not recovered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unrecovered {
    /// `INCR`, `PUT /orders/*` or `connect`.
    pub kind: String,
    /// Whether it had to recover. Otherwise it only explains a run that does not pass anyway.
    pub is_required: bool,
    pub node: String,
    /// When that node was replaced, in nanoseconds, if only former leaders were asked.
    pub since: Option<u64>,
    /// How many connections are from before that time.
    pub stayed: usize,
    /// How many were opened later.
    pub opened: usize,
    pub requests: usize,
    pub failure: Failure,
    /// The code of an error, such as `READONLY` or `25006`.
    pub error: String,
}

/// How requests failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Failure {
    #[default]
    Error,
    Broken,
    NoResponse,
    /// They were writes, which a node accepted although another one had taken over.
    FormerLeader,
    /// They hung or did not connect, and the application sent no write afterwards.
    NoWrite,
}

impl Suite<'_> {
    /// Adds a violation if the application has stayed with a former leader.
    pub(super) fn check_recovery(&self, findings: &mut Findings) {
        let stayed = Vec::from_iter(self.required().filter(|it| it.has_missed_failover()));
        let Some(first) = stayed.first() else { return };
        let mut facts = Vec::from_iter(stayed.iter().map(|it| format!("{}.", it.change())));
        facts.push(
            "Another node had taken over. Replace a connection after such an error, a timeout or \
             some lifetime, and look up the address again."
                .into(),
        );
        let fingerprint = fingerprint!("the application stayed with a former leader");
        let violation = Violation::new(fingerprint, first.to_string(), facts).at(first.since);
        findings.add("failovers that the application missed", || violation);
    }

    /// Lists the other kinds of request that had to recover.
    pub(super) fn missing_recovery(&self) -> impl Iterator<Item = String> {
        self.required().filter(|it| !it.has_missed_failover()).map(Unrecovered::to_string)
    }

    /// Returns the clearest sign that the application has stayed with a former leader.
    pub(super) fn former_leader(&self) -> Option<&Unrecovered> {
        self.unrecovered.iter().find(|it| it.since.is_some())
    }

    fn required(&self) -> impl Iterator<Item = &Unrecovered> {
        self.unrecovered.iter().filter(|it| it.is_required)
    }
}

impl Unrecovered {
    /// The name of its lines.
    pub const F: &str = "unrecovered";

    /// Whether it is certain that another node would have served the application. One that sent no
    /// further write may have had none.
    fn has_missed_failover(&self) -> bool {
        self.since.is_some() && self.failure != Failure::NoWrite
    }

    fn change(&self) -> String {
        format!(
            "{} requests succeeded before a fault, but none after it: {} to {} {}",
            quoted(&self.kind),
            self.requests,
            printable(&self.node),
            self.failure(true)
        )
    }

    fn failure(&self, says_code: bool) -> String {
        match self.failure {
            Failure::Error if says_code => format!("got the code {}", printable(&self.error)),
            Failure::Error => format!("got {}", printable(&self.error)),
            Failure::Broken => "met a refused or closed connection".into(),
            Failure::FormerLeader => "wrote where the new leader does not see it".into(),
            Failure::NoWrite => {
                "got no result, and it never wrote again (if it had nothing to write, let the \
                 test write after the failover)"
                    .into()
            }
            Failure::NoResponse => "got no response".into(),
        }
    }

    fn connections(&self) -> String {
        let node = printable(&self.node);
        let stayed = counted(self.stayed, "connection");
        let opened = counted(self.opened, "new connection");
        match (self.stayed, self.opened) {
            (_, 0) => format!("{stayed} stayed with {node}"),
            (0, _) => format!("{opened} went to {node}"),
            _ => format!("{stayed} stayed with {node}, and {opened} went to that node"),
        }
    }
}

impl fmt::Display for Unrecovered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the application did not recover: ")?;
        let Some(since) = self.since else { return f.write_str(&self.change()) };
        let their = if self.stayed.saturating_add(self.opened) == 1 { "its" } else { "their" };
        let requests =
            if self.requests == 1 { "request".into() } else { counted(self.requests, "request") };
        write!(
            f,
            "{}, which has not led since {}; {their} {requests} {}",
            self.connections(),
            seconds(since),
            self.failure(self.error.starts_with(char::is_numeric))
        )
    }
}
