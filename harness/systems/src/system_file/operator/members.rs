//! Lists the members of a custom system, and changes them.

use std::time::Duration;

use faultline_spec::template::{Expression, Scope};
use serde_json::Value;

use crate::system_file::file::members::{ListRules, MemberRules};
use crate::system_file::file::request::Asked;
use crate::system_file::file::response;
use crate::system_file::nodes::requester::{Requester, default_timeout};
use crate::{MemberChange, Members};

/// How long to wait at least for a response. Short, because a request that reached a node without a
/// leader may be lost, and the next one is not.
const RESPONSE_LIMIT: Duration = Duration::from_secs(2);

impl MemberRules {
    /// Asks a node for a change, unless it has been made already. Returns the response as evidence,
    /// or why the change was not made.
    pub(crate) async fn change(
        &self,
        change: MemberChange,
        requester: &mut Requester,
        mut scope: Scope,
    ) -> Result<String, String> {
        let Some(asked) = self.of(change) else { return Ok("it joins by itself".into()) };
        if let Some(id) = &self.id {
            let response = ask(id, requester, &scope).await?;
            // A request without a response may have been executed.
            match (change, response::evaluate(&id.rules.value, &response)?) {
                (MemberChange::Remove, Value::Null) => return Ok("is no member".into()),
                (MemberChange::Promote | MemberChange::Demote, Value::Null) => {
                    return Err("`id` does not find the member".into());
                }
                (MemberChange::Add, id) if !id.is_null() => return Ok(format!("is member {id}")),
                (_, id) => scope = scope.with("id", id),
            }
        }
        asked.rules.evaluate(&ask(asked, requester, &scope).await?)
    }

    /// Asks a node which of `candidates` are members. Each is a value for `member`.
    pub(crate) async fn listed(
        &self,
        candidates: &[Value],
        requester: &mut Requester,
        scope: &Scope,
    ) -> Result<Members, String> {
        let list = self.list.as_ref().ok_or("`members` has no `list`")?;
        let response = ask(list, requester, scope).await?;
        let ListRules { voter, learner } = &list.rules;
        let voters = selected(voter, candidates, &response)?;
        if voters.is_empty() {
            return Err(format!("`voter` holds for no node in {}", response.summary()));
        }
        let mut learners = match learner {
            Some(learner) => selected(learner, candidates, &response)?,
            None => Vec::new(),
        };
        learners.retain(|node| !voters.contains(node));
        Ok(Members { voters, learners, ..Members::default() })
    }
}

async fn ask<T>(
    asked: &Asked<T>,
    requester: &mut Requester,
    scope: &Scope,
) -> Result<Scope, String> {
    let limit = default_timeout(&asked.request).max(RESPONSE_LIMIT);
    requester.ask(&asked.request, scope, limit).await.map_err(|error| error.to_string())
}

/// Returns the names of the candidates for which a condition holds.
fn selected(
    condition: &Expression,
    candidates: &[Value],
    response: &Scope,
) -> Result<Vec<String>, String> {
    let mut names = Vec::new();
    for candidate in candidates {
        let response = response.clone().with("member", candidate);
        // `holds` alone would take an error for an empty list.
        response::evaluate(condition, &response)?;
        if condition.holds(&response) {
            names.extend(candidate["name"].as_str().map(String::from));
        }
    }
    Ok(names)
}
