//! The key `prepare`: whether runs start from the data of a cluster that was formed before.

use faultline_spec::template::{Scope, Template};
use faultline_spec::workload::SystemSection;

use super::SystemFile;

impl SystemFile {
    /// Whether the runs of a workload start from a prepared cluster.
    pub fn prepares(&self, system: &SystemSection) -> bool {
        let values = self.values(&system.with, system.version.as_deref());
        let scope = Scope::default().with("with", values);
        self.prepare.as_ref().is_some_and(|condition| condition.holds(&scope))
    }

    /// Finds errors in `prepare`, and what does not fit it.
    pub(super) fn try_prepare(&self) -> Result<(), String> {
        let Some(condition) = &self.prepare else { return Ok(()) };
        let value = condition.evaluate(&Scope::default().with("with", &self.with))?;
        if !value.is_boolean() {
            return Err(format!("`prepare` must be true or false, not {value}"));
        }
        let has_path = |file: &Template| {
            ["node.data", "node.files", "node.here", "node.root"]
                .iter()
                .any(|path| file.source().contains(path))
        };
        let specs = self.node_specs();
        if specs.iter().flat_map(|(_, node)| node.initial_files.values()).any(has_path) {
            Err("a prepared cluster is copied to other directories, so `initial_files` \
                 cannot use paths such as `node.data`: pass them as arguments"
                .into())
        } else {
            Ok(())
        }
    }
}
