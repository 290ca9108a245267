//! `lin-kv`: one copy of everything, so every request sees the latest value.

use std::collections::BTreeMap;

use serde_json::Value;

use super::store::{Refusal, Request};

/// A linearizable store.
#[derive(Debug, Default)]
pub(super) struct LinearizableStore(BTreeMap<String, Value>);

impl LinearizableStore {
    pub(super) fn execute(&mut self, request: &Request) -> Result<Value, Refusal> {
        let value = request.apply(self.0.get(&request.key))?;
        self.0.insert(request.key.clone(), value.clone());
        Ok(value)
    }
}
