//! Finds what is wrong with a well-formed system file.

use std::collections::BTreeMap;

use faultline_spec::yaml::{self, Diagnostic, Segment};

use super::{Asked, LeaderRules, Leadership, Request, SystemFile, dry_run};

const PORT_ZERO: &str = "a node cannot listen on port 0";

/// Messages, each with the path of the key that it stands under.
type Problems<'a> = Vec<(Vec<&'a str>, String)>;

impl SystemFile {
    /// Returns all problems. `map` has the positions of the keys.
    pub(super) fn problems(&self, map: &yaml::Node) -> Vec<Diagnostic> {
        let at = |path: &[&str]| {
            let path: Vec<_> = path.iter().map(|key| Segment::Key((*key).to_string())).collect();
            map.at(&path).place
        };
        let placed =
            |(path, message): (Vec<&str>, String)| Diagnostic { place: Some(at(&path)), message };
        let sections =
            [self.problems_with_running(), self.problems_with_roles(), self.problems_with_names()];
        let mut problems: Vec<_> = sections.concat().into_iter().map(placed).collect();

        // Templates see the nodes of the roles, so these must be valid first.
        if self.roles.is_empty() || self.problems_with_roles().is_empty() {
            for (path, message) in dry_run::errors(self) {
                let place = Some(at(&path).of_quoted(&self.text, &message));
                problems.push(Diagnostic { place, message });
            }
        }

        // A version would repeat the problems of the defaults.
        if problems.is_empty() {
            problems.extend(self.problems_with_versions().into_iter().map(placed));
            problems.extend(self.search_errors().into_iter().map(placed));
        }

        let mut rest = self.problems_with_nodes();
        rest.extend(self.problem_with_leader());
        if let Some(message) = self.key_leader.as_ref().and_then(|rules| rules.error()) {
            rest.push((vec!["key_leader", "log"], message));
        }
        rest.extend(self.problems_with_shards());
        problems.extend(rest.into_iter().map(placed));
        problems
    }

    /// Finds kinds that their client does not support, and values of versions without a default.
    fn problems_with_names(&self) -> Problems<'_> {
        let mut found = Vec::new();
        for (kind, spec) in &self.clients {
            found.extend(spec.offers(*kind).err().map(|why| (vec!["clients", kind.name()], why)));
        }
        for (version, values) in &self.versions {
            for name in values.keys().filter(|name| !self.with.contains_key(*name)) {
                let message = format!("`{name}` has no default in `with`");
                found.push((vec!["versions", version.as_str(), name.as_str()], message));
            }
        }
        found
    }

    fn problems_with_versions(&self) -> Problems<'_> {
        let versions = self.versions.keys().map(String::as_str);
        let wrong = versions.filter_map(|version| {
            let message = self.problem(None, &BTreeMap::new(), Some(version))?;
            Some((vec!["versions", version], message))
        });
        wrong.collect()
    }

    fn problems_with_nodes(&self) -> Problems<'_> {
        let mut found = Vec::new();
        if self.links.port == Some(0) {
            found.push((vec!["links", "port"], PORT_ZERO.into()));
        }
        for (path, node) in self.node_specs() {
            let mut problems = node.problems();
            if node.ports.contains(&0) {
                problems.push(("ports", PORT_ZERO.into()));
            }
            for (key, message) in problems {
                found.push(([&path[..], &[key]].concat(), message));
            }
        }
        found
    }

    /// Finds keys that assume one replicated group.
    fn problems_with_shards(&self) -> Problems<'_> {
        let has_log = matches!(&self.leader, Leadership::Sources(sources)
            if sources.iter().any(|source| matches!(source.request, Request::Log(_))));
        let all = [
            (has_log, "leader", "use a request: a log does not say which leader was replaced"),
            (self.reports_terms(), "leader", "omit the term: each shard has its own"),
            (self.has_digest_probe(), "digest", "omit `digest`: each shard has its own data"),
            (self.links.read.is_some(), "links", "omit `read`: it decodes only one Raft group"),
        ];
        let found = all.into_iter().filter(|(applies, ..)| self.sharded && *applies);
        found.map(|(_, key, advice)| (vec![key], format!("with `sharded`, {advice}"))).collect()
    }

    fn problem_with_leader(&self) -> Option<(Vec<&str>, String)> {
        let Leadership::Sources(sources) = &self.leader else { return None };
        let lacks_condition = |source: &Asked<LeaderRules>| {
            !matches!(source.request, Request::Log(_)) && source.rules.leads.is_none()
        };
        if !sources.iter().any(lacks_condition) {
            return None;
        }
        let message = "set `leads` to the condition under which the response means that the node \
                       is the leader, as in `leads: body.role == 'leader'`";
        Some((vec!["leader"], message.into()))
    }
}
