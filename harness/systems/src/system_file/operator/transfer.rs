//! Asks the leader of a custom system to transfer its leadership.

use std::time::Duration;

use faultline_spec::template::Scope;
use serde_json::Value;

use crate::HookFailure::{self, NotApplied, OutcomeUnknown};
use crate::http::NoResponse;
use crate::system_file::file::members::IdRules;
use crate::system_file::file::request::{Asked, HookRules};
use crate::system_file::file::response;
use crate::system_file::file::transfer::TransferRules;
use crate::system_file::nodes::program::Launcher;
use crate::system_file::nodes::requester::Requester;

impl Asked<TransferRules> {
    /// Sends the request to the `node` of a scope, which also has its `successor`.
    pub(crate) async fn send(
        &self,
        launcher: &Launcher,
        mut scope: Scope,
    ) -> Result<String, HookFailure> {
        let Self { request, rules } = self;
        if let Some(id) = &rules.id {
            let id = id_of_successor(launcher, id, &scope, rules.within).await;
            scope = scope.with("id", id.map_err(|why| NotApplied(format!("`id`: {why}")))?);
        }

        let accepted = HookRules { when: rules.when.clone() };
        match Requester::new(launcher.clone()).ask(request, &scope, rules.within).await {
            Ok(response) => accepted.evaluate(&response).map_err(NotApplied),
            Err(error @ NoResponse::NotSent(_)) => Err(NotApplied(error.to_string())),
            Err(error) => Err(OutcomeUnknown(error.to_string())),
        }
    }
}

async fn id_of_successor(
    launcher: &Launcher,
    id: &Asked<IdRules>,
    scope: &Scope,
    limit: Duration,
) -> Result<Value, String> {
    let response = Requester::new(launcher.clone()).ask(&id.request, scope, limit).await;
    let response = response.map_err(|error| error.to_string())?;
    match response::evaluate(&id.rules.value, &response)? {
        Value::Null => Err(format!("no value in the response {}", response.summary())),
        id => Ok(id),
    }
}
