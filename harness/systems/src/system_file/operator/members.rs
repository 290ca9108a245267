//! Adds members to a custom system, and removes them.

use std::time::Duration;

use faultline_spec::template::Scope;
use serde_json::Value;

use crate::MemberChange;
use crate::system_file::file::members::MemberRules;
use crate::system_file::file::response;
use crate::system_file::nodes::requester::Requester;

/// How long to wait for the response to a change. Short, because a request that reached a node
/// without a leader may be lost, and the next one is not.
const CHANGE_LIMIT: Duration = Duration::from_secs(2);

impl MemberRules {
    /// Asks a node for a change, unless it has been made already. Returns the response as evidence,
    /// or why the change was not made.
    pub(crate) async fn change(
        &self,
        change: MemberChange,
        requester: &mut Requester,
        scope: Scope,
    ) -> Result<String, String> {
        let (asked, is_member) = match change {
            MemberChange::Add => (&self.add, true),
            MemberChange::Remove => (&self.remove, false),
        };
        let mut member = scope.value("member").unwrap_or_default();
        member["joins"] = is_member.into();
        let mut scope = scope.with("member", member);
        if let Some(id) = &self.id {
            let response = requester.ask(&id.request, &scope, CHANGE_LIMIT).await;
            let response = response.map_err(|error| error.to_string())?;
            let id = response::evaluate(&id.rules.value, &response)?;
            // A request without a response may have been executed.
            if (id != Value::Null) == is_member {
                return Ok(if is_member {
                    format!("is member {id}")
                } else {
                    "is no member".into()
                });
            }
            scope = scope.with("id", id);
        }
        let response = requester.ask(&asked.request, &scope, CHANGE_LIMIT).await;
        asked.rules.evaluate(&response.map_err(|error| error.to_string())?)
    }
}
