//! Validates what a workload says of a program for Maelstrom.

use faultline_spec::workload::Target;
use faultline_spec::yaml::Segment;

use super::Validation;
use crate::maelstrom::Api;
use crate::maelstrom::names::{is_client, is_service};

/// The longest name of a node, in bytes. It names files, too.
const NAME_BYTES_MAX: usize = 100;

impl Validation<'_> {
    /// Requires a program, and refuses what only other systems have.
    pub(super) fn maelstrom(&mut self) {
        let system = &self.workload.system;
        self.only_for_raft(system);
        let message = "`program` is missing: name the program that every node runs, such as \
             `program: ./echo.py`";
        let is_given = system.program.as_ref().is_some_and(|program| !program.is_empty());
        self.require(is_given, &path!["system"], message);
        self.no_system_file();
        self.node_names();
        let message = "`links` does not apply to Maelstrom programs";
        self.require(system.links.is_none(), &path!["system", "links"], message);

        let work = &self.workload.workload;
        let is_set = Api::of(work.kind) == Api::Set;
        let has_single_object = Api::of(work.kind).has_single_object();
        let message = "this Maelstrom workload has a single object: set `keys: 1`";
        self.require(!has_single_object || work.keys == 1, &path!["workload", "keys"], message);
        let message =
            "`workload` applies only to `set-full`, where it selects the Maelstrom workload";
        let goes_with_kind = is_set || system.workload.is_none();
        self.require(goes_with_kind, &path!["system", "workload"], message);
    }

    /// Requires names that neither targets nor messages can take for something else.
    fn node_names(&mut self) {
        let system = &self.workload.system;
        let has_all = system.names.is_empty() || system.names.len() == system.nodes as usize;
        self.require(
            has_all,
            &path!["system", "names"],
            "expected one name for each of the `nodes`",
        );
        for (place, name) in system.names.iter().enumerate() {
            let path = path!["system", "names", place];
            let is_free = matches!(Target::parse(name), Ok(Target::Node(_)))
                && name.len() <= NAME_BYTES_MAX
                && !is_client(name)
                && !is_service(name);
            let message = format!(
                "invalid node name `{name}`: use up to {NAME_BYTES_MAX} letters, digits, `-`, \
                 `_` and `.`, and not the name of a client, a service or a role"
            );
            self.require(is_free, &path, message);
            let is_new = !system.names[..place].contains(name);
            self.require(is_new, &path, format!("{name} is named twice"));
        }
    }

    /// Refuses what only `kind: maelstrom` has.
    pub(super) fn only_for_maelstrom(&mut self) {
        let system = &self.workload.system;
        for (key, is_given) in [
            ("program", system.program.is_some()),
            ("arguments", !system.arguments.is_empty()),
            ("names", !system.names.is_empty()),
            ("latency", system.latency.is_some()),
            ("latency_distribution", system.latency_distribution.is_some()),
            ("topology", system.topology.is_some()),
            ("workload", system.workload.is_some()),
        ] {
            let message = format!("`{key}` applies only to `kind: maelstrom`");
            self.require(!is_given, &path!["system", key], message);
        }
        let is_limited = self.workload.expect.messages_per_operation.is_some();
        let message = "messages are counted only for `kind: maelstrom`";
        self.require(!is_limited, &path!["expect", "messages_per_operation"], message);
    }
}
