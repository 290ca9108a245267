//! Asks the leader of a custom system to transfer its leadership.

use std::time::Duration;

use faultline_spec::template::{Expression, Scope};
use faultline_spec::workload::units;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::members::IdRules;
use super::request::{Asked, HookRules, Request};
use super::requester::{NoResponse, try_request};
use super::{SystemFromFile, response};
use crate::HookFailure::{self, NotApplied, OutcomeUnknown};

/// How to ask for a planned failover. `node` is the leader, and `successor` is to lead next.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct TransferRules {
    /// How the system names the successor. The request sees the value as `id`.
    id: Option<Asked<IdRules>>,
    /// Whether the response means that the system has accepted the request.
    when: Option<Expression>,
    /// The timeout for the request, and then for another node to lead; default 30s.
    #[serde(default = "default_limit", with = "units::DurationText")]
    pub(super) within: Duration,
}

fn default_limit() -> Duration {
    Duration::from_secs(30)
}

impl Asked<TransferRules> {
    /// Fills in the templates, to find errors.
    pub(super) fn try_out(&self, scope: &Scope) -> Result<(), String> {
        let scope = scope.clone().with("successor", scope.value("node"));
        for request in self.rules.id.iter().map(|id| &id.request).chain([&self.request]) {
            if matches!(request, Request::Log(_)) {
                return Err("`log` cannot be used for a request".into());
            }
            try_request(request, &scope)?;
        }
        Ok(())
    }
}

impl SystemFromFile {
    /// Asks the leader to make another node its successor. Returns the response as evidence.
    pub async fn transfer(&self, leader: &str, successor: &str) -> Result<String, HookFailure> {
        let Some(Asked { request, rules }) = &self.file.transfer else {
            return Err(NotApplied("the system file has no `transfer`".into()));
        };
        let scopes = &self.context.scopes;
        let mut scope = scopes[leader].clone().with("successor", scopes[successor].value("node"));
        if let Some(id) = &rules.id {
            let id = self.id_of_successor(id, &scope, rules.within).await;
            scope = scope.with("id", id.map_err(|why| NotApplied(format!("`id`: {why}")))?);
        }

        let accepted = HookRules { when: rules.when.clone() };
        match self.requester().ask(request, &scope, rules.within).await {
            Ok(response) => accepted.evaluate(&response).map_err(NotApplied),
            Err(error @ NoResponse::NotSent(_)) => Err(NotApplied(error.to_string())),
            Err(error) => Err(OutcomeUnknown(error.to_string())),
        }
    }

    async fn id_of_successor(
        &self,
        id: &Asked<IdRules>,
        scope: &Scope,
        limit: Duration,
    ) -> Result<Value, String> {
        let response = self.requester().ask(&id.request, scope, limit).await;
        let response = response.map_err(|error| error.to_string())?;
        match response::evaluate(&id.rules.value, &response)? {
            Value::Null => Err(format!("no value in the response {}", response.summary())),
            id => Ok(id),
        }
    }
}
