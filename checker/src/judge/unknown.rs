//! Why a verdict is unknown, and what to do about it.

use crate::mutation;
use crate::properties::{
    commands, durable_copies, evidence, faults_effective, final_reads, follower_reads, host,
    node_logs, nodes_alive, operations, raft, recovery, run_complete, split_votes,
};
use crate::verdict::{CheckReport, Judgement, POSSIBLE_VIOLATION, Verdict};

const READ_LOGS: &str = "read the logs of the nodes in the run directory";

/// Checks that often leave others unknown, each before those that it explains, with the next step.
const CAUSES: [(&str, &str); 7] = [
    (
        nodes_alive::NAME,
        "read the log of that node; if it only starts slowly, raise `ready.within`",
    ),
    (commands::NAME, "read the output of the commands in the report (docs/own-tests.md)"),
    (
        recovery::NAME,
        "read the logs of the nodes, and let the last faults leave a healthy majority",
    ),
    (evidence::NAME, "compare the errors in the report with the system file and the nodes' logs"),
    (operations::NAME, "fix the most common error of the clients, or run longer"),
    (faults_effective::NAME, "lengthen the fault, aim it at a busy node, or repeat with --retries"),
    (final_reads::NAME, READ_LOGS),
];

/// Checks that are unknown if too little happened, and never because the system misbehaved.
const OF_EVIDENCE: [&str; 6] = [
    operations::NAME,
    faults_effective::NAME,
    mutation::NAME,
    split_votes::NAME,
    follower_reads::NAME,
    durable_copies::NAME,
];

/// The most specific reason for an unknown verdict.
#[derive(Clone, Copy, Debug)]
pub struct Unknown<'a> {
    /// The check that gives the reason.
    pub check: &'a CheckReport,
    judgement: &'a Judgement,
}

impl<'a> Unknown<'a> {
    /// Returns the reason, if the verdict is unknown.
    pub fn of(judgement: &'a Judgement) -> Option<Self> {
        let has_successes = judgement.operations.values().any(|counts| counts.ok > 0);
        let has_only_errors = !has_successes && !judgement.failures.is_empty();
        let rank = |check: &&CheckReport| match check.name.as_str() {
            // The harness has named a problem, or was interrupted.
            run_complete::NAME => 0,
            _ if check.figures.contains_key(POSSIBLE_VIOLATION) && !has_only_errors => 1,
            // These quote the error, such as a wrong password.
            commands::NAME | operations::NAME if has_only_errors => 1,
            _ if check.figures.contains_key(host::EXCUSED) => 2,
            // It only refers to other checks.
            host::NAME => usize::MAX,
            name => 3 + CAUSES.iter().take_while(|(cause, _)| *cause != name).count(),
        };
        let check = unknown_checks(judgement).min_by_key(rank)?;
        (judgement.verdict == Verdict::Unknown).then_some(Self { check, judgement })
    }

    /// Whether a slow host made this check unknown.
    pub fn is_due_to_host(&self) -> bool {
        let host = unknown_checks(self.judgement).find(|check| check.name == host::NAME);
        // Older verdicts blame the host for all checks.
        let affected =
            host.map(|host| host.figures.get(host::AFFECTED).and_then(|it| it.as_array()));
        affected.is_some_and(|names| {
            names.is_none_or(|names| names.iter().any(|name| *name == *self.check.name))
        })
    }

    /// Whether nothing in the run points to a bug, so that another attempt may take its place.
    pub fn only_lacks_evidence(&self) -> bool {
        let is_harmless = |check: &CheckReport| match check.name.as_str() {
            _ if check.figures.contains_key(POSSIBLE_VIOLATION) => false,
            _ if check.figures.contains_key(host::EXCUSED) => false,
            // The clients never began, so every check is unknown.
            _ if self.judgement.operations.is_empty() && self.is_due_to_host() => true,
            // A server that rejects every write has not merely been unlucky.
            operations::NAME if self.has_kind_without_success() => self.is_due_to_host(),
            name => name == host::NAME || is_of_evidence(name),
        };
        unknown_checks(self.judgement).all(is_harmless)
    }

    fn has_kind_without_success(&self) -> bool {
        self.judgement.operations.values().any(|counts| counts.ok == 0)
    }

    /// Says what to do.
    pub fn next_step(&self) -> &'static str {
        let name = self.check.name.as_str();
        let is_suspect = self.check.figures.contains_key(POSSIBLE_VIOLATION);
        match CAUSES.iter().find(|(cause, _)| *cause == name) {
            _ if self.is_due_to_host() => "repeat the run with less load on this machine",
            _ if is_suspect && [nodes_alive::NAME, node_logs::NAME].contains(&name) => {
                "this may be a bug: read the log of that node"
            }
            _ if is_suspect => "this may be a bug: remove the other cause, and repeat the run",
            Some((_, step)) => step,
            None if name == run_complete::NAME => "read the logs of the nodes, and repeat the run",
            None if is_of_evidence(name) => "run longer, or repeat with --retries",
            None => "look the reason up in docs/troubleshooting.md",
        }
    }
}

impl std::fmt::Display for Unknown<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.check.name, self.check.detail)
    }
}

fn unknown_checks(judgement: &Judgement) -> impl Iterator<Item = &CheckReport> {
    judgement.checks.iter().filter(|check| check.verdict == Verdict::Unknown)
}

/// A Raft invariant is unknown if its situation did not arise.
fn is_of_evidence(check: &str) -> bool {
    OF_EVIDENCE.contains(&check) || raft::INVARIANTS.iter().any(|(name, _)| *name == check)
}
