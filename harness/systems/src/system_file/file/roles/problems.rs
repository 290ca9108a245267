//! Finds the errors in the section `roles`.

use faultline_spec::workload::{ROLE_NODES_MAX, Target, VOTERS_MAX};
use faultline_spec::yaml::{Syntax, suggest};

use super::{RoleSpec, SystemFile};

/// The longest name of a role or of one of its nodes.
const NAME_BYTES_MAX: usize = 60;
use crate::system_file::file::SystemSyntax;

/// The path of a key, and what is wrong with it.
type Problem<'a> = (Vec<&'a str>, String);

impl SystemFile {
    /// Returns what is wrong with `roles`, and says so if `ready` is missing.
    pub(in super::super) fn problems_with_roles(&self) -> Vec<Problem<'_>> {
        if self.roles.is_empty() {
            if self.ready.is_none() {
                let hint = SystemSyntax.hint(&["ready".into()]);
                return vec![(Vec::new(), format!("missing key `ready`{hint}"))];
            }
            return Vec::new();
        }
        let whole = self.problems_with_all_roles().into_iter().map(|why| (vec!["roles"], why));
        let mut found: Vec<_> = whole.collect();
        for role in self.roles.iter() {
            let all = [role.problems(self), role.problems_with_names(self)].concat();
            for (keys, why) in all.into_iter().chain(role.problem_with_after(self)) {
                found.push(([vec!["roles", role.name.as_str()], keys].concat(), why));
            }
        }
        found
    }

    fn problems_with_all_roles(&self) -> Vec<String> {
        let lacks = |has: fn(&RoleSpec) -> bool| !self.roles.iter().any(has);
        let fewest_nodes = |role: &RoleSpec| u64::from(role.fixed_count().unwrap_or(1));
        let nodes: u64 = self.roles.iter().map(fewest_nodes).sum();
        let voters: u64 = self.roles.iter().filter(|role| role.votes).map(fewest_nodes).sum();
        let too_many = format!(
            "a cluster has at most {ROLE_NODES_MAX} nodes, of which {VOTERS_MAX} vote: set \
             `votes: false` for roles that are not replicas"
        );
        let errors = [
            (
                self.node.is_some() || self.is_existing_cluster(),
                "`roles` cannot be combined with `node` or `nodes`: each role has its own `node`",
            ),
            (lacks(|role| role.votes), "at least one role must vote"),
            (lacks(|role| role.serves), "at least one role must serve clients"),
            (self.reports_leader() && lacks(RoleSpec::may_lead), "`leader` applies to no role"),
            (self.has_digest_probe() && lacks(RoleSpec::has_digest), "`digest` applies to no role"),
            (nodes > ROLE_NODES_MAX.into() || voters > VOTERS_MAX.into(), too_many.as_str()),
        ];
        errors.into_iter().filter(|(is_wrong, _)| *is_wrong).map(|(_, why)| why.into()).collect()
    }
}

impl RoleSpec {
    fn problems(&self, file: &SystemFile) -> Vec<Problem<'static>> {
        let size_key = if self.names.is_some() { "names" } else { "count" };
        let namesakes = file.roles.iter().filter(|role| role.name == self.name).count();
        let errors = [
            (
                !is_valid_name(&self.name),
                None,
                "invalid role name: use at most 60 letters, digits, `-`, `_` and `.`",
            ),
            (namesakes > 1, None, "two roles have this name"),
            (
                self.count.is_some() && self.names.is_some(),
                None,
                "set `count` or `names`, not both",
            ),
            (self.fixed_count() == Some(0), Some(size_key), "a role needs at least one node"),
            (
                self.ready.is_none() && file.ready.is_none(),
                None,
                "missing key `ready`: set it for the role, or for the whole file",
            ),
            (self.may_lead() && !self.votes, Some("leader"), "only a role that votes can lead"),
        ];
        let errors = errors.into_iter().filter(|(is_wrong, ..)| *is_wrong);
        errors.map(|(_, key, why)| (Vec::from_iter(key), why.to_string())).collect()
    }

    fn problems_with_names(&self, file: &SystemFile) -> Vec<Problem<'static>> {
        let names = self.names.as_deref().unwrap_or_default();
        let problem = |(place, name): (usize, &String)| {
            let other = file.roles.iter().find(|role| role.name != self.name && role.has(name));
            if !is_valid_name(name) {
                Some(format!(
                    "invalid node name `{name}`: use at most 60 letters, digits, `-`, `_` and `.`"
                ))
            } else if Target::is_role(name) || name == "localhost" {
                Some(format!("`{name}` is reserved: give the node another name"))
            } else if names[..place].contains(name) {
                Some(format!("`{name}` is named twice"))
            } else {
                other.map(|other| format!("`{name}` is also a node of the role `{}`", other.name))
            }
        };
        names.iter().enumerate().filter_map(problem).map(|why| (vec!["names"], why)).collect()
    }

    fn problem_with_after(&self, file: &SystemFile) -> Option<Problem<'static>> {
        let known: Vec<_> = file.roles.iter().map(|role| role.name.as_str()).collect();
        let why = match self.after.iter().find(|name| !known.contains(&name.as_str())) {
            Some(name) => format!("unknown role `{name}`{}", suggest(name, &known)),
            None if self.waits_for_itself(file) => {
                format!("`after` has a cycle, so the role `{}` would never start", self.name)
            }
            None => return None,
        };
        Some((vec!["after"], why))
    }

    /// Whether following `after` from role to role leads back to this one.
    fn waits_for_itself(&self, file: &SystemFile) -> bool {
        let mut to_visit = Vec::from_iter(&self.after);
        let mut seen = Vec::new();
        while let Some(name) = to_visit.pop() {
            if !seen.contains(&name) {
                seen.push(name);
                let role = file.roles.iter().find(|role| role.name == *name);
                to_visit.extend(role.into_iter().flat_map(|role| &role.after));
            }
        }
        seen.contains(&&self.name)
    }
}

/// Whether a text can name files and, with a number after it, a host.
fn is_valid_name(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX && Target::is_name(name)
}
