//! Starves processes of CPU time.

use std::time::Duration;

use faultline_base::random::Random;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Errors, FaultSpec};
use crate::capability::Capability;
use crate::workload::{Target, units};

/// Starves processes of CPU time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Starve {
    /// The nodes to starve.
    pub node: Target,
    /// The fraction of time in which the processes may run, from 1% to 90%.
    #[serde(with = "units::ShareText")]
    pub cpu: f64,
    /// The length of one stop-and-resume cycle; default 100ms. Short cycles make the processes
    /// uniformly slow. Long cycles make them unresponsive at intervals. The minimum is 100ms.
    #[serde(
        default = "Starve::default_cycle",
        with = "units::DurationText",
        skip_serializing_if = "Starve::is_default_cycle"
    )]
    pub cycle: Duration,
}

impl Starve {
    /// The range of `cpu` that pauses of some milliseconds can achieve.
    const CPU: std::ops::RangeInclusive<f64> = 0.01..=0.9;
    /// The minimum of `cycle`. One percent of it is a millisecond, which timers can resolve.
    const CYCLE_MIN: Duration = Duration::from_millis(100);

    fn default_cycle() -> Duration {
        Self::CYCLE_MIN
    }

    fn is_default_cycle(cycle: &Duration) -> bool {
        *cycle == Self::default_cycle()
    }
}

impl FaultSpec for Starve {
    const NEEDS: &'static [Capability] = &[Capability::Stop];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn vary(&mut self, random: &mut Random) {
        self.cpu = random.scaled_fraction(self.cpu).clamp(*Self::CPU.start(), *Self::CPU.end());
        self.cycle = random.scaled(self.cycle).max(Self::CYCLE_MIN);
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        let message = "must be from 1% to 90%; use `pause` to stop a process completely";
        errors.require(Self::CPU.contains(&self.cpu), &["cpu"], message);
        let message = "must be at least 100ms";
        errors.require(self.cycle >= Self::CYCLE_MIN, &["cycle"], message);
    }
}
