//! The services that programs can use: key-value stores of three kinds, and a source of timestamps.
//!
//! Each store randomly shows the anomalies that its consistency model allows. The module is pure:
//! the seed decides what a client sees.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod last_write_wins;
mod linearizable;
mod sequential;
mod store;

use faultline_base::random::{Random, stream};
use serde_json::{Map, Value, json};

use self::last_write_wins::LastWriteWinsStore;
use self::linearizable::LinearizableStore;
use self::sequential::SequentialStore;
use self::store::{Refusal, Request};

/// The state of all services of a run.
#[derive(Debug)]
pub(super) struct Services {
    linearizable: LinearizableStore,
    sequential: SequentialStore,
    last_write_wins: LastWriteWinsStore,
    /// The next timestamp of `lin-tso`.
    timestamp: u64,
    random: Random,
}

impl Services {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            linearizable: LinearizableStore::default(),
            sequential: SequentialStore::default(),
            last_write_wins: LastWriteWinsStore::default(),
            timestamp: 0,
            random: stream(seed, "services"),
        }
    }

    /// Executes a request of `client` on a service, and returns the body of the response.
    pub(super) fn response(
        &mut self,
        service: &str,
        client: &str,
        body: &Map<String, Value>,
    ) -> Value {
        let mut response = match self.execute(service, client, body) {
            Ok(response) => response,
            Err(refusal) => refusal.body(),
        };
        response["in_reply_to"] = body.get("msg_id").cloned().unwrap_or_default();
        response
    }

    fn execute(
        &mut self,
        service: &str,
        client: &str,
        body: &Map<String, Value>,
    ) -> Result<Value, Refusal> {
        if service == "lin-tso" {
            return self.next_timestamp(body);
        }
        let request = Request::read(body)?;
        let value = match service {
            "lin-kv" => self.linearizable.execute(&request),
            "seq-kv" => self.sequential.execute(client, &request, &mut self.random),
            _ => self.last_write_wins.execute(&request, &mut self.random),
        };
        Ok(request.response(value?))
    }

    fn next_timestamp(&mut self, body: &Map<String, Value>) -> Result<Value, Refusal> {
        if body.get("type") != Some(&json!("ts")) {
            return Err(Refusal::not_supported(body));
        }
        let timestamp = self.timestamp;
        self.timestamp += 1;
        Ok(json!({ "type": "ts_ok", "ts": timestamp }))
    }
}

#[cfg(test)]
mod tests;
