//! The rules of a client that sends a request for each operation.

use faultline_spec::plan::{Action, Operation};
use faultline_spec::template::{Expression, Scope};
use faultline_spec::workload::ObjectKind;
use schemars::JsonSchema;
use serde::Deserialize;

use super::Operations;
use super::names::{returns_value, with_operation};
use crate::system_file::file::request::{Asked, try_request};

/// How to interpret a response. The first matching rule applies. If none matches, the outcome is
/// *info*.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rules {
    /// The operation took effect.
    pub(crate) ok: Expression,
    /// The result of the operation.
    pub(crate) value: Option<Expression>,
    /// For the `read` of a register: the revision of the value, which a later `cas` can use. Each
    /// `cas` then begins with that read, and fails without being sent if the value is not `old`.
    /// Clients also send some outdated revisions, which the server must reject.
    pub(crate) revision: Option<Expression>,
    /// The state of the object forbids it: a cas found another value, a lock is held.
    pub(crate) mismatch: Option<Expression>,
    /// The operation did not take effect, and never will.
    pub(crate) fail: Option<Expression>,
    /// The error message to record if the operation did not succeed.
    pub(crate) error: Option<Expression>,
}

impl Rules {
    /// Whether the rules say what the operation returned.
    pub(crate) fn reports_value(&self) -> bool {
        self.value.is_some()
    }

    pub(crate) fn check(&self, kind: ObjectKind, operation: &str) -> Result<(), String> {
        let has_cas = kind.has_action(|action| matches!(action, Action::Cas { .. }));
        let is_register_read = operation == "read" && has_cas;
        if self.revision.is_some() && !is_register_read {
            return Err(format!(
                "`{operation}` cannot return a `revision`: only the `read` of a `register` can"
            ));
        }
        // The file of a custom object says which of its operations have results.
        if !kind.is_custom() && returns_value(kind, operation) && !self.reports_value() {
            Err(format!("`{operation}` needs `value`, its result"))
        } else {
            Ok(())
        }
    }
}

/// Returns the names for the request of an example, with a made-up revision where it has one.
pub(crate) fn example_scope(operations: &Operations, scope: &Scope, example: &Operation) -> Scope {
    let scope = with_operation(scope, example);
    match RevisionRead::before(example, operations) {
        Some(_) => scope.with("revision", 1),
        None => scope,
    }
}

/// Fills in the request of an example, to find errors. None if it has no request.
pub(crate) fn try_example(
    operations: &Operations,
    scope: &Scope,
    example: &Operation,
) -> Option<Result<(), String>> {
    let request = &operations.get(example.f())?.request;
    // Such a cas would always succeed, and cause a false positive.
    if RevisionRead::before(example, operations).is_some_and(|read| read.expected.is_some())
        && try_request(request, &with_operation(scope, example)).is_ok()
    {
        return Some(Err("`read` has a `revision`, and `cas` never uses `{{ revision }}`".into()));
    }
    Some(try_request(request, &example_scope(operations, scope, example)))
}

/// The read that begins a `cas` in a system that compares revisions, not values.
pub(crate) struct RevisionRead<'a> {
    pub(crate) cas: &'a Operation,
    pub(crate) expected: Option<i64>,
    pub(crate) read: &'a Asked<Rules>,
    pub(crate) revision: &'a Expression,
}

impl<'a> RevisionRead<'a> {
    /// Returns none if the operation needs no revision.
    pub(crate) fn before(cas: &'a Operation, operations: &'a Operations) -> Option<Self> {
        let Action::Cas { old: expected, .. } = cas.action else { return None };
        let read = operations.get("read")?;
        Some(Self { cas, expected, read, revision: read.rules.revision.as_ref()? })
    }
}
