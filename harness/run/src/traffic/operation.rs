//! Who sent which statement to which node, when, and what came back.

use std::time::Duration;

use crate::protocols::{Answer, Outcome};

/// The kind of an attempt to connect.
pub(super) const CONNECT: &str = "connect";
/// The kinds that begin or commit a transaction of SQL or Redis.
const TRANSACTION: [&str; 5] = ["BEGIN", "START", "COMMIT", "MULTI", "EXEC"];
/// A request hangs once it has waited so long. At any moment, some are simply on their way.
pub(super) const HANG: Duration = Duration::from_secs(1);
/// No client has a shorter timeout. A request that was given up sooner has ended with its program.
pub(super) const TIMEOUT_MIN: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub(super) struct Operation<'a> {
    pub(super) sender: &'a Sender,
    /// The process that opened its connection, if that is known.
    pub(super) process: Option<i32>,
    pub(super) node: &'a str,
    /// When its connection was opened, which also identifies that.
    pub(super) opened: Duration,
    pub(super) answer: Answer,
    pub(super) ended: Duration,
    /// Whether its application still waited for it when it ended. One that gives up goes on.
    pub(super) is_last: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Sender {
    Execution(u64),
    /// A program outside the run, through a published port.
    Outside,
    /// Some process in a node in which commands run, on its loopback interface.
    Within(String),
    /// A node that cannot lead. It may be an application, or a part of the system.
    Node(String),
}

impl Operation<'_> {
    pub(super) fn began(&self) -> Duration {
        self.answer.statement.began
    }

    pub(super) fn is_connect(&self) -> bool {
        self.answer.statement.kinds == [CONNECT]
    }

    /// Whether it writes, or begins or commits a transaction, which may write.
    pub(super) fn may_write(&self) -> bool {
        let statement = &self.answer.statement;
        statement.is_write || statement.kinds.iter().any(|it| TRANSACTION.contains(&it.as_str()))
    }

    /// Whether the client waited in vain for a response that was due.
    pub(super) fn is_unanswered(&self) -> bool {
        matches!(self.answer.outcome, Outcome::TimedOut | Outcome::Hanging)
            && !self.answer.statement.may_block
    }

    /// Whether it was refused, reset, timed out or got a server error.
    pub(super) fn is_trouble(&self) -> bool {
        self.is_unanswered()
            || matches!(self.answer.outcome, Outcome::ServerError(_) | Outcome::Broken)
    }
}
