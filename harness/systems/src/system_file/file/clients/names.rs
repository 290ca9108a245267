//! The names that templates see of an operation.

use faultline_spec::plan::{Action, Micro, Operation};
use faultline_spec::template::Scope;
use faultline_spec::workload::ObjectKind;
use serde_json::{Map, json};

/// Whether the history records what an operation returned. A lease may have no token.
pub(crate) fn returns_value(kind: ObjectKind, operation: &str) -> bool {
    let operations = [
        "read",
        "contains",
        "dequeue",
        "send",
        "poll",
        "committed",
        "receive",
        "acquire",
        "txn",
        "generate",
        "echo",
    ];
    operations.contains(&operation) && !kind.has_action(|action| matches!(action, Action::Lease(_)))
}

/// Adds the names of an operation to those that templates can use.
pub(crate) fn with_operation(scope: &Scope, operation: &Operation) -> Scope {
    let scope = match &operation.key {
        Some(key) => scope.clone().with("key", key),
        None => scope.clone(),
    };
    match &operation.action {
        Action::Write(value)
        | Action::Add(value)
        | Action::Remove(value)
        | Action::Contains(value)
        | Action::Enqueue(value)
        | Action::Send(value)
        | Action::Publish(value)
        | Action::Insert { element: value, .. } => scope.with("value", value),
        Action::Echo(text) => scope.with("value", text),
        Action::Poll { from } | Action::Commit(from) => scope.with("offset", from),
        Action::Ack(delivery) => scope.with("delivery", delivery),
        Action::Cas { old, new } => scope.with("old", old).with("new", new),
        Action::Acquire(owner) | Action::Release(owner) => scope.with("owner", owner),
        Action::Lease(lease) => {
            scope.with("owner", &lease.owner).with("ttl", lease.ttl.as_millis() as u64)
        }
        Action::Transaction(steps) => {
            scope.with("steps", steps.iter().map(Micro::value).collect::<Vec<_>>())
        }
        Action::Transfer { from, to, amount } => {
            scope.with("from", from).with("to", to).with("amount", amount)
        }
        Action::ReadAccounts(accounts) => scope.with("accounts", accounts),
        Action::FillAccounts { accounts, balance } => {
            scope.with("accounts", accounts).with("balance", balance)
        }
        Action::Call { f, argument } => scope.with("operation", f).with("argument", argument),
        Action::Read { .. }
        | Action::Dequeue
        | Action::Receive(_)
        | Action::Generate
        | Action::Session(_)
        | Action::Committed => scope,
    }
}

/// Lists the names that the request of an operation can use, and says whether it needs `value`.
pub(crate) fn template_names(kind: ObjectKind, operation: &Operation) -> (Vec<String>, bool) {
    let scope = json!(with_operation(&Scope::default(), operation));
    let names = scope.as_object().into_iter().flat_map(Map::keys).cloned().collect();
    (names, returns_value(kind, operation.f()))
}

#[cfg(test)]
mod tests {
    use faultline_spec::template::Template;

    use super::*;

    #[test]
    fn system_files_can_use_what_each_operation_has() {
        for kind in ObjectKind::BUILT_IN {
            for operation in kind.examples() {
                let scope = with_operation(&Scope::default(), &operation);
                let names = serde_json::to_value(&scope).unwrap();
                for name in names.as_object().unwrap().keys() {
                    let template = format!("{{{{ {name} }}}}");
                    serde_json::from_value::<Template>(json!(template)).expect("it is known");
                }
            }
        }
    }
}
