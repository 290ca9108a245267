//! An operation that a violation lists as evidence.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::history::{Client, FIRST_PROCESS, Source, View};
use crate::text::{cite, describe_operation, name};

/// An operation in the evidence of a violation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct OperationReport {
    /// The process, as the checks number it.
    pub process: u64,
    /// The node that received the request, if it was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The operation in words: `read -> 7`, `write 7`, `cas 3 -> 7`.
    pub operation: String,
    /// `ok`, `fail`, `info`, or `open` when it never completed.
    pub outcome: String,
    /// When it was invoked, in nanoseconds since the run began.
    pub invoked: u64,
    /// When it completed. Absent for an operation that is open or ended *info*.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub completed: Option<u64>,
    /// Where the user's history file has it.
    #[serde(skip)]
    pub source: Option<Source>,
}

impl OperationReport {
    pub fn of(operation: View<'_>) -> Self {
        Self {
            process: operation.process(),
            node: operation.last_node().map(name),
            operation: describe_operation(operation),
            outcome: operation.outcome().name().into(),
            invoked: operation.invoked_time(),
            completed: operation.completed_time(),
            source: operation.source(),
        }
    }

    /// Describes the operation in other words.
    pub fn described_as(self, operation: String) -> Self {
        Self { operation, ..self }
    }

    /// Returns who did the operation.
    pub fn client(&self) -> Client {
        self.source.as_ref().map_or(Client::Process(self.process), |source| source.client.clone())
    }

    /// Returns its line in the user's history file.
    pub fn line(&self) -> Option<usize> {
        self.source.as_ref().map(|source| source.line)
    }

    /// Names its client as a proof does: `process 3 on n2`, or `client a (line 5)`.
    pub fn describe_process(&self) -> String {
        cite(&self.client(), self.node.as_deref(), self.line())
    }

    /// Whether it stands for an initial state. No line has it.
    pub fn is_initial(&self) -> bool {
        self.process == u64::from(FIRST_PROCESS)
    }
}
