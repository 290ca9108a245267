//! Limits the resources of processes.

use faultline_base::random::Random;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Errors, FaultSpec};
use crate::capability::Capability;
use crate::workload::Target;

/// Limits the resources of processes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Limit {
    /// The nodes to limit.
    pub node: Target,
    /// The maximum number of file descriptors. Descriptors that are already open stay open.
    pub open_files: u64,
}

impl FaultSpec for Limit {
    const NEEDS: &'static [Capability] = &[Capability::Limits];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn vary(&mut self, random: &mut Random) {
        self.open_files = (self.open_files as f64 * random.factor()).round().max(1.0) as u64;
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        let message = "must allow at least 1 file descriptor";
        errors.require(self.open_files > 0, &["open_files"], message);
    }
}
