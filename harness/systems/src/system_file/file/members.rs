//! The section `members` of a system file.

use faultline_spec::template::Expression;
use schemars::JsonSchema;
use serde::Deserialize;

use super::request::{Asked, HookRules, Request};

/// How to change the membership. Requests go to another node; `member` is the node being changed.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct MemberRules {
    /// How the system names the member.
    pub(crate) id: Option<Asked<IdRules>>,
    /// The request that adds the member to the cluster.
    pub(crate) add: Asked<HookRules>,
    /// The request that removes it.
    pub(crate) remove: Asked<HookRules>,
}

/// How to read the member's name from a response.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct IdRules {
    /// None if the node is not a member.
    pub(crate) value: Expression,
}

impl MemberRules {
    /// Returns all requests.
    pub(crate) fn requests(&self) -> impl Iterator<Item = &Request> {
        let id = self.id.iter().map(|id| &id.request);
        id.chain([&self.add.request, &self.remove.request])
    }
}
