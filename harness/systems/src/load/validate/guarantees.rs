//! Validates the guarantees of a gate, and what refers to them.

use faultline_spec::workload::Guarantee;
use faultline_spec::yaml::{Segment, suggest};

use super::{Validation, is_plain};

impl Validation<'_> {
    pub(super) fn guarantees(&mut self) {
        let workload = self.workload;
        let names = Vec::from_iter(workload.guarantees.iter().map(|it| it.name.as_str()));
        for (place, guarantee) in workload.guarantees.iter().enumerate() {
            let path = path!["guarantees", place];
            let message = format!("`{}` is listed twice", guarantee.name);
            self.require(!names[..place].contains(&names[place]), &path, message);
            self.guarantee(&path, guarantee);
        }
        self.require(
            workload.only.as_ref().is_none_or(|only| !only.is_empty()),
            &path!["only"],
            "name at least one guarantee",
        );
        let message = "a gate plays all rules of its guarantees, so it cannot be a swarm";
        self.require(!workload.swarm || names.is_empty(), &path!["swarm"], message);
        for name in workload.only.iter().flatten() {
            self.is_listed(&path!["only"], name, &names);
        }
        for (place, rule) in workload.faults.iter().enumerate() {
            for name in rule.guarantee.iter().chain(&rule.needs) {
                self.is_listed(&path!["faults", place], name, &names);
            }
        }
    }

    fn guarantee(&mut self, path: &[Segment], guarantee: &Guarantee) {
        let Guarantee { name, promise, min_nodes, .. } = guarantee;
        let is_name = !name.is_empty() && name.chars().all(is_plain);
        self.require(is_name, path, "a guarantee needs a `name` of letters, digits, `-` and `_`");
        self.require(!promise.is_empty(), path, format!("`{name}` needs a `promise`"));
        let has_blank_line = guarantee.known.iter().any(|line| line.trim().is_empty());
        self.require(!has_blank_line, path, format!("`known` of `{name}` needs a fingerprint"));

        let workload = self.workload;
        let rules = Vec::from_iter(workload.rules_of(guarantee));
        let is_chosen = workload.only.as_ref().is_none_or(|only| only.contains(name));
        let is_tested = !rules.is_empty() || !is_chosen || guarantee.not_played.is_some();
        self.require(is_tested, path, format!("`{name}` needs rules, under `faults`"));
        let message = format!("each rule of `{name}` needs `after: recovery`");
        self.require(rules.iter().all(|rule| rule.when.is_chained()), path, message);
        let has_storm = rules.iter().any(|rule| rule.when.is_storm());
        let message = format!("`duration` is for storms, and `{name}` has none");
        self.require(guarantee.duration.is_none() || has_storm || rules.is_empty(), path, message);
        let has_nodes = workload.system.layout().voters().len() >= *min_nodes;
        let message = format!("`{name}` needs at least {min_nodes} nodes that vote");
        self.require(has_nodes || rules.is_empty(), path, message);
    }

    fn is_listed(&mut self, path: &[Segment], name: &str, names: &[&str]) {
        let message = format!("the workload has no guarantee `{name}`{}", suggest(name, names));
        self.require(names.contains(&name), path, message);
    }
}
