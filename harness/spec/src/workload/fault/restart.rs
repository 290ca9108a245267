//! Ends processes and restarts them at once, once or periodically.

use std::time::Duration;

use faultline_base::random::Random;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Errors, FaultSpec, ReturnAddress};
use crate::workload::{Target, units};

/// Stops processes and restarts them immediately.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Restart {
    /// The nodes to restart.
    pub node: Target,
    /// How to end the processes: `kill` (default) or `terminate`.
    #[serde(default, skip_serializing_if = "EndedBy::is_kill")]
    pub how: EndedBy,
    /// The time between two restarts, at least 100ms. If left out, the processes restart only once.
    #[serde(default, with = "units::SomeDurationText", skip_serializing_if = "Option::is_none")]
    pub every: Option<Duration>,
    /// The address with which the nodes return: `same` (default) or `new`.
    #[serde(default, skip_serializing_if = "ReturnAddress::is_same")]
    pub address: ReturnAddress,
}

/// How to end a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum EndedBy {
    /// Kills it (SIGKILL).
    #[default]
    Kill,
    /// Terminates it (SIGTERM).
    Terminate,
}

impl EndedBy {
    fn is_kill(&self) -> bool {
        *self == Self::Kill
    }
}

impl Restart {
    /// The minimum of `every`, because a node needs some time to start.
    const EVERY_MIN: Duration = Duration::from_millis(100);
}

impl FaultSpec for Restart {
    const MAIN_KEYS: &'static [&'static str] = &["node"];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn address(&self) -> ReturnAddress {
        self.address
    }

    fn vary(&mut self, random: &mut Random) {
        self.every = self.every.map(|every| random.scaled(every));
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        let slow = self.every.is_none_or(|every| every >= Self::EVERY_MIN);
        let message = "must be at least 100ms, so that the node has time to start";
        errors.require(slow, &["every"], message);
    }
}
