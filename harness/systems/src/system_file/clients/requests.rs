//! A client that performs each operation with one request from the system file. If the system
//! compares revisions instead of values, a `cas` takes two: a read of the revision, then the write.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use checker::history::EventType;
use faultline_spec::plan::{Action, Operation};
use faultline_spec::template::{Expression, Scope};
use serde_json::Value;
use tokio::time::Instant;

use super::ClientContext;
use super::response::{forbidden, succeeded};
use super::unframed::{self, BODY, ValueBounds};
use crate::http::Received;
use crate::system_file::file::clients::names::with_operation;
use crate::system_file::file::clients::rules::{RevisionRead, Rules};
use crate::system_file::file::clients::{Operations, asked};
use crate::system_file::file::request::Asked;
use crate::system_file::nodes::requester::Requester;
use crate::transcript::{self, Part, note_rule};
use crate::{Client, Outcome};

impl Rules {
    /// Whether the outcome depends on the body of the response.
    fn needs_body(&self) -> bool {
        let rules = [&self.value, &self.revision, &self.mismatch, &self.fail];
        let mut rules = rules.into_iter().flatten().chain([&self.ok]);
        let uses_body = |rule: &Expression| BODY.iter().any(|name| rule.uses(name));
        rules.any(uses_body)
    }

    /// Classifies a response, and marks an outcome that truncation may have changed.
    fn outcome(&self, operation: &Operation, response: &Received, bounds: &ValueBounds) -> Outcome {
        let outcome = self.classify(operation, &response.scope);

        // A body without framing may have been cut off. That is harmless if it is a word that a
        // rule expects, if its value is complete, or if the rules do not look at it.
        let is_certain = response.unframed.as_ref().is_none_or(|body| {
            self.expects(body.trim())
                || bounds.is_complete(operation, &outcome, body)
                || !self.reads_body(&response.scope)
        });
        let may_continue = response
            .first_value
            .as_ref()
            .is_some_and(|line| self.takes_lines(line, &response.scope));
        if is_certain && !may_continue { outcome } else { unframed::marked(outcome) }
    }

    /// Whether `value` also accepts a body with a second line like this one.
    fn takes_lines(&self, line: &str, scope: &Scope) -> bool {
        let lines = format!("{0}\n{0}", line.trim());
        let accepts = |value: &Expression, name| {
            value.uses(name) && value.evaluate(&scope.clone().with(name, &lines)).is_ok()
        };
        let value = self.value.as_ref().filter(|rule| !rule.uses("body") && self.ok.holds(scope));
        value.is_some_and(|value| accepts(value, "text") || accepts(value, "output"))
    }

    /// Whether a rule compares with this very word, as `text == 'OK'` does.
    fn expects(&self, body: &str) -> bool {
        let comparisons = [format!("= '{body}'"), format!("'{body}' in ")];
        let rules = [&self.value, &self.mismatch, &self.fail].into_iter().flatten();
        let mut sources = rules.chain([&self.ok]).map(|rule| rule.source().replace('"', "'"));
        body.ends_with(char::is_alphabetic)
            && sources.any(|source| comparisons.iter().any(|text| source.contains(text)))
    }

    /// Whether the rules reach the body of this response. Its status may decide alone.
    fn reads_body(&self, scope: &Scope) -> bool {
        let rules = if self.ok.holds(scope) {
            [&self.value, &self.revision]
        } else {
            [&self.mismatch, &self.fail]
        };
        // A rule reads the body if it cannot be evaluated without it.
        let head = unframed::without_body(scope);
        rules.into_iter().flatten().chain([&self.ok]).any(|rule| rule.evaluate(&head).is_err())
    }

    fn classify(&self, operation: &Operation, scope: &Scope) -> Outcome {
        if matches("ok", Some(&self.ok), scope) {
            self.value.iter().for_each(|rule| note_rule("value", rule));
            let returned =
                self.value.as_ref().map_or(Ok(Value::Null), |value| value.evaluate(scope));
            return match returned {
                Ok(Value::Null) if matches!(operation.action, Action::Read { .. }) => Outcome {
                    may_hide_zero: self.takes_zero_for_none(scope),
                    ..succeeded(operation, Value::Null)
                },
                Ok(returned) => succeeded(operation, returned),
                Err(error) => Outcome::not_understood(operation, error),
            };
        }
        let error = self.error(scope);
        if matches("mismatch", self.mismatch.as_ref(), scope) {
            return forbidden(operation, error);
        }
        // Another node may do what this one did not, so a failure is no final response.
        if matches("fail", self.fail.as_ref(), scope) {
            return Outcome::error(EventType::Fail, operation, error);
        }
        transcript::note(Part::Rule, || match self.ok.evaluate(scope) {
            Ok(_) => "none matches".into(),
            Err(why) => format!("none matches ({why})"),
        });
        Outcome::error(EventType::Info, operation, error)
    }

    /// Whether `value` found none only because of a 0, as `text | int or none` does.
    fn takes_zero_for_none(&self, scope: &Scope) -> bool {
        // Replace every 0 in the body with 1. If the rule then finds 1, it has hidden a 0.
        let mut with_ones = scope.clone();
        for name in BODY {
            let Some(json) = scope.value(name).map(|body| body.to_string()) else { continue };
            if json.contains('0')
                && let Ok(body) = json.replace('0', "1").parse::<Value>()
            {
                with_ones = with_ones.with(name, body);
            }
        }
        let Some(rule) = &self.value else { return false };
        rule.evaluate(&with_ones).is_ok_and(|value| value == 1)
    }

    /// Returns the result of the `error` rule, or a summary of the response if there is none.
    fn error(&self, scope: &Scope) -> String {
        let reported = self.error.as_ref().and_then(|error| error.evaluate(scope).ok());
        let reported =
            reported.map(|error| error.as_str().map_or_else(|| error.to_string(), Into::into));
        reported.unwrap_or_else(|| scope.summary())
    }
}

/// Whether a rule holds for a response. The transcript then names it.
fn matches(key: &str, rule: Option<&Expression>, response: &Scope) -> bool {
    let Some(rule) = rule.filter(|rule| rule.holds(response)) else { return false };
    note_rule(key, rule);
    true
}

impl RevisionRead<'_> {
    /// Returns the revision of the expected value, and whether that value may be truncated.
    /// Otherwise the `cas` has failed, as it is not sent.
    async fn perform(
        &self,
        client: &mut RequestClient,
        scope: &Scope,
        deadline: Instant,
    ) -> Result<(Value, bool), Outcome> {
        let not_sent =
            |why: String| Outcome::error(EventType::Fail, self.cas, format!("no revision: {why}"));
        let Asked { request, rules } = self.read;
        let response = client.requester.receive(request, scope, deadline, rules.needs_body()).await;
        let response =
            response.map_err(|error| not_sent(error.to_string()).because(error.cause()))?;
        let action = Action::Read { missing: Value::Null };
        let read = Operation { key: self.cas.key.clone(), action };
        let outcome = rules.outcome(&read, &response, &client.bounds);
        match outcome.register_value(&read) {
            None => Err(not_sent(outcome.error.unwrap_or_default())),
            // No mismatch: the system may guarantee less of reads than of a cas.
            Some(found) if found != self.expected => {
                Err(Outcome::refused(self.cas, "not sent: a read found another value"))
            }
            Some(_) => {
                let revision = self.revision.evaluate(&response.scope).map_err(not_sent)?;
                Ok((revision, outcome.error.is_some()))
            }
        }
    }
}

/// A client process of a system that is asked by requests.
pub(super) struct RequestClient {
    operations: Arc<Operations>,
    scopes: BTreeMap<String, Scope>,
    requester: Requester,
    bounds: ValueBounds,
    /// By key: the value and the revision that its last `cas` by revision has replaced.
    replaced: BTreeMap<Option<String>, (Option<i64>, Value)>,
}

impl RequestClient {
    pub(super) fn new(operations: Arc<Operations>, number: usize, context: &ClientContext) -> Self {
        let own = |(node, scope): (&String, &Scope)| {
            (node.clone(), scope.clone().with("process", number))
        };
        let scopes = context.scopes.iter().map(own).collect();
        let requester = Requester::new(context.launcher.clone());
        Self {
            operations,
            scopes,
            requester,
            bounds: context.bounds.clone(),
            replaced: BTreeMap::new(),
        }
    }

    /// Sends the request of an operation, and classifies the response.
    async fn send(
        &mut self,
        asked: &Asked<Rules>,
        operation: &Operation,
        scope: &Scope,
        deadline: Instant,
    ) -> Outcome {
        self.bounds.include(operation);
        let reply =
            self.requester.receive(&asked.request, scope, deadline, asked.rules.needs_body());
        match reply.await {
            Ok(response) => asked.rules.outcome(operation, &response, &self.bounds),
            Err(error) => Outcome::no_response(operation, error.cause(), error.to_string()),
        }
    }
}

#[async_trait]
impl Client for RequestClient {
    fn disconnect(&mut self) {
        self.requester.disconnect();
    }

    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        _once: Option<u64>,
        limit: Duration,
    ) -> Outcome {
        let operations = self.operations.clone();
        let Some(asked) = asked(&operations, operation.f()) else {
            return Outcome::refused(operation, "the system file does not say how");
        };
        let deadline = Instant::now() + limit;
        let scope = with_operation(&self.scopes[node], operation);
        let Some(read) = RevisionRead::before(operation, &operations) else {
            return self.send(asked, operation, &scope, deadline).await;
        };

        // Reuse the revision that the last `cas` replaced, if it had the expected value. Only a
        // stale revision shows whether the system compares revisions at all.
        let (revision, is_unframed) = match self.replaced.remove(&operation.key) {
            Some((value, old)) if value == read.expected => (old, false),
            _ => match read.perform(self, &scope, deadline).await {
                Ok(revision) => revision,
                Err(outcome) => return outcome,
            },
        };
        let outcome =
            self.send(asked, operation, &scope.with("revision", &revision), deadline).await;
        if outcome.event_type == EventType::Ok {
            self.replaced.insert(operation.key.clone(), (read.expected, revision));
        }
        if is_unframed { unframed::marked(outcome) } else { outcome }
    }
}
