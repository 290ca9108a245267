//! Appends the suffix of a run to the keys of its operations.

use std::time::Duration;

use async_trait::async_trait;
use faultline_spec::plan::{Action, Micro, Operation};
use serde_json::Value;

use crate::{Client, Outcome, Reconnected};

/// A client that adds a text to the names of all objects: `k0` is `k0_1f3a90cc` in the system.
pub(crate) struct OwnKeys {
    client: Box<dyn Client>,
    ending: String,
}

impl OwnKeys {
    pub(crate) fn new(client: Box<dyn Client>, ending: &str) -> Self {
        Self { client, ending: ending.into() }
    }

    fn renamed(&self, operation: &Operation) -> Operation {
        let own = |key: &String| key.clone() + &self.ending;
        let step = |step: &Micro| match step {
            Micro::Read { key } => Micro::Read { key: own(key) },
            Micro::Scan(_) => unreachable!("validation refuses scans"),
            Micro::Write { key, value } => Micro::Write { key: own(key), value: *value },
            Micro::Append { key, element } => Micro::Append { key: own(key), element: *element },
        };
        let action = match &operation.action {
            Action::Transaction(steps) => Action::Transaction(steps.iter().map(step).collect()),
            Action::Session(action) => {
                let mut action = action.clone();
                action.keys_mut().into_iter().for_each(|key| *key = own(key));
                Action::Session(action)
            }
            other => other.clone(),
        };
        Operation { key: operation.key.as_ref().map(own), action }
    }

    /// Removes the suffix from an outcome. Only operations without a key of their own, such as
    /// transactions, have keys in their result.
    fn restored(&self, operation: &Operation, mut outcome: Outcome) -> Outcome {
        if operation.key.is_none() {
            outcome.value = self.without_endings(outcome.value);
        }
        outcome
    }

    fn without_endings(&self, value: Value) -> Value {
        let plain = |key: &str| key.strip_suffix(&self.ending).unwrap_or(key).to_string();
        match value {
            Value::String(text) => plain(&text).into(),
            Value::Array(items) => {
                items.into_iter().map(|item| self.without_endings(item)).collect()
            }
            Value::Object(by_key) => {
                by_key.into_iter().map(|(key, entries)| (plain(&key), entries)).collect()
            }
            other => other,
        }
    }
}

#[async_trait]
impl Client for OwnKeys {
    async fn connect(&mut self, node: &str) {
        self.client.connect(node).await;
    }

    fn disconnect(&mut self) {
        self.client.disconnect();
    }

    async fn reconnect(&mut self, node: &str, limit: Duration) -> Reconnected {
        self.client.reconnect(node, limit).await
    }

    fn chooses_nodes(&self) -> bool {
        self.client.chooses_nodes()
    }

    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        once: Option<u64>,
        limit: Duration,
    ) -> Outcome {
        let outcome = self.client.attempt(node, &self.renamed(operation), once, limit).await;
        self.restored(operation, outcome)
    }

    async fn attempt_together(
        &mut self,
        node: &str,
        operations: &[Operation],
        limit: Duration,
    ) -> Vec<Outcome> {
        let renamed = Vec::from_iter(operations.iter().map(|operation| self.renamed(operation)));
        let outcomes = self.client.attempt_together(node, &renamed, limit).await;
        operations
            .iter()
            .zip(outcomes)
            .map(|(operation, outcome)| self.restored(operation, outcome))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use serde_json::json;

    use super::*;
    use crate::system_file::nodes::keys::ending;

    /// Responds to every operation with its own value, and notes its keys.
    struct Echo(Arc<Mutex<Vec<Operation>>>);

    #[async_trait]
    impl Client for Echo {
        async fn attempt(
            &mut self,
            _node: &str,
            operation: &Operation,
            _once: Option<u64>,
            _limit: Duration,
        ) -> Outcome {
            self.0.lock().unwrap().push(operation.clone());
            Outcome::ok(operation.value())
        }
    }

    #[tokio::test]
    async fn objects_have_other_names_in_the_system_than_in_the_history() {
        let seen = Arc::new(Mutex::new(Vec::new()));
        let mut client = OwnKeys::new(Box::new(Echo(seen.clone())), &ending("run-1"));
        let steps =
            vec![Micro::Read { key: "x".into() }, Micro::Write { key: "y".into(), value: 1 }];
        let transaction = Operation { key: None, action: Action::Transaction(steps) };
        let write = Operation::on("k0", Action::Write(5));
        for operation in [&transaction, &write] {
            let outcome = client.attempt("n1", operation, None, Duration::ZERO).await;
            assert_eq!(outcome.value, operation.value());
        }
        let seen = seen.lock().unwrap();
        let key = seen[1].key.clone().unwrap();
        assert!(key.starts_with("k0_") && key.len() == 11, "{key}");
        assert_eq!(seen[0].value()[0], json!(["r", key.replace("k0", "x"), null]));
        assert_ne!(ending("run-1"), ending("run-2"));
    }
}
