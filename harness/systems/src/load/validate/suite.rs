//! Validates `kind: commands`, and the key that only it may leave out.

use faultline_spec::workload::{Fault, Names, ObjectKind, Suite, WorkloadSyntax};
use faultline_spec::yaml::{Segment, Syntax, suggest};

use super::Validation;
use crate::system_file::file::SystemFile;

impl Validation<'_> {
    pub(super) fn suite(&mut self) {
        let workload = self.workload;
        let map = self.map;
        let has = |section, key| map.key_at(&[section, key]).is_some();
        if workload.workload.kind != ObjectKind::Commands {
            let hint = WorkloadSyntax::FILE.hint(&path!["clients"]);
            let message = format!("missing key `rate` in `clients`{hint}");
            return self.require(has("clients", "rate"), &path!["clients"], message);
        }
        for (section, key) in [("workload", "keys"), ("workload", "mix"), ("expect", "notices")] {
            let message = format!("`{key}` does not apply to `kind: commands`");
            self.require(!has(section, key), &path![section, key], message);
        }
        let Some((suite, file)) = workload.workload.suite().zip(SystemFile::of(&workload.system))
        else {
            let message =
                "`kind: commands` needs a system file, or a built-in system such as `etcd`";
            return self.require(false, &path!["workload", "kind"], message);
        };
        for (key, message) in file.suite_errors(suite) {
            self.require(false, &path!["workload", key], message);
        }
        for kind in suite.prepare_for.iter().flatten() {
            let message = format!("unknown fault `{kind}`{}", suggest(kind, &Fault::KINDS));
            self.require(
                Fault::KINDS.contains(&kind.as_str()),
                &path!["workload", "prepare_for"],
                message,
            );
        }
        let message = "a `test` requests its own faults: remove `faults`, or use `drivers`";
        self.require(!workload.is_test() || workload.faults.is_empty(), &path!["faults"], message);
        self.suite_nodes(suite);
    }

    fn suite_nodes(&mut self, suite: &Suite) {
        let system = &self.workload.system;
        let layout = self.workload.system.layout();
        for (key, is_given) in
            [("on", suite.on.is_some()), ("await_setup", suite.await_setup.is_some())]
        {
            let message = format!("`{key}` applies only to nodes that Faultline starts");
            self.require(
                !is_given || !system.is_existing_cluster(),
                &path!["workload", key],
                message,
            );
        }
        let known = layout.nodes.iter().chain(layout.roles.iter().map(|role| &role.name));
        let known: Vec<_> = known.map(String::as_str).collect();
        for name in suite.on.iter().flat_map(Names::as_slice) {
            let message =
                format!("`on: {name}` is neither a node nor a role{}", suggest(name, &known));
            self.require(known.contains(&name.as_str()), &path!["workload", "on"], message);
        }
    }
}
