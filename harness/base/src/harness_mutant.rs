//! Mutants of the harness: each must be found out by the evidence of its run. Tests and audits try
//! them.

use clap::ValueEnum;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What of the harness is broken on purpose.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    ValueEnum,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum HarnessMutant {
    /// The relay passes everything, whatever fault is active.
    RelayIgnoresFaults,
    /// A node that is to be killed gets no signal.
    KillKillsNothing,
    /// A node that is to be paused gets no signal.
    PausePausesNothing,
    /// The recorder loses a success now and then.
    RecorderDropsAck,
    /// The recorder loses the successes of the final reads. Where there is one key, no later
    /// operation of the process can tell.
    RecorderDropsFinalAcks,
    /// The recorder's clock goes back once, and on from there.
    ClockRunsBackwards,
    /// Nodes run in no PID namespace, as where the kernel allows none.
    NoPidNamespace,
}

impl HarnessMutant {
    /// The name on the command line and in lists.
    pub fn name(self) -> String {
        let value = self.to_possible_value().expect("every mutant can be chosen");
        value.get_name().to_string()
    }
}
