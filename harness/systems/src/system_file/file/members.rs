//! The section `members` of a system file.

use faultline_spec::template::Expression;
use schemars::JsonSchema;
use serde::Deserialize;

use super::request::{Asked, HookRules, Request};
use crate::MemberChange;

/// How to change the membership. Requests go to another node; `member` is the node being changed.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MemberRules {
    /// The request that lists the members. A change counts only when the lists of most voters show
    /// it. `members-agree` compares the lists in the end. Requests are repeated until no other
    /// fault has begun or ended for 30s.
    pub(crate) list: Option<Asked<ListRules>>,
    /// How the system names the member. The other requests see the value as `id`. During an
    /// addition, `member.joins` is true.
    pub(crate) id: Option<Asked<IdRules>>,
    /// The request that adds the member. Without one, a node joins by itself when it starts. It
    /// starts with the version that all members have, and `nodes` and `peers` have the present
    /// members.
    add: Option<Asked<HookRules>>,
    /// Whether a new node must run before `add` is sent. By default it starts afterwards.
    #[serde(default)]
    pub starts_first: bool,
    /// The request that gives a learner its vote, once it is ready.
    promote: Option<Asked<HookRules>>,
    /// The request that makes a voter a learner.
    demote: Option<Asked<HookRules>>,
    /// The request that removes the member. `member.runs` says whether that node is up, for a
    /// server that has to leave by itself.
    remove: Asked<HookRules>,
}

/// How to find the node `member` in a list of members.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListRules {
    /// Whether the response lists `member` as a voter.
    pub(crate) voter: Expression,
    /// Whether it lists `member` as a member without a vote.
    pub(crate) learner: Option<Expression>,
}

/// How to read the member's name from a response.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct IdRules {
    /// None if the node is not a member.
    pub(crate) value: Expression,
}

impl MemberRules {
    /// Whether the file has a request for a change.
    pub fn has(&self, change: MemberChange) -> bool {
        self.of(change).is_some()
    }

    pub fn has_list(&self) -> bool {
        self.list.is_some()
    }

    pub(crate) fn of(&self, change: MemberChange) -> Option<&Asked<HookRules>> {
        match change {
            MemberChange::Add => self.add.as_ref(),
            MemberChange::Promote => self.promote.as_ref(),
            MemberChange::Demote => self.demote.as_ref(),
            MemberChange::Remove => Some(&self.remove),
        }
    }

    /// Returns all requests but that of the list.
    pub(crate) fn requests(&self) -> impl Iterator<Item = &Request> {
        let changes = [&self.add, &self.promote, &self.demote].into_iter().flatten();
        let changes = changes.chain([&self.remove]).map(|asked| &asked.request);
        self.id.iter().map(|id| &id.request).chain(changes)
    }

    /// Says what is wrong with the combination of keys.
    pub(crate) fn check(&self) -> Result<(), String> {
        if self.demote.is_some() && self.promote.is_none() {
            return Err("`demote` needs `promote`, which undoes it".into());
        }
        if self.promote.is_some() && self.list.as_ref().is_some_and(|it| it.rules.learner.is_none())
        {
            return Err("with `promote`, `list` needs `learner`".into());
        }
        Ok(())
    }
}
