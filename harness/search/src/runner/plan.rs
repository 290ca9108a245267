//! The inputs of a run, and the command line that executes it.

use std::fmt;
use std::path::PathBuf;

use faultline_base::harness_mutant::HarnessMutant;
use faultline_base::sanitize;
use faultline_os::processes::{Programs, sha256};
use faultline_spec::workload::Workload;
use faultline_systems::load::Overrides;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How much of the name of a workload is in the name of a directory, in characters.
const NAME_MAX: usize = 40;

/// The inputs of a run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct RunPlan {
    /// The workload file.
    pub workload: PathBuf,
    /// The seed of the run.
    pub seed: u64,
    #[serde(flatten)]
    pub variant: Variant,
}

/// What a run changes of the workload and of the system under test.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Variant {
    /// The planted bug (`--plant`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plant: Option<String>,
    /// The mutant of the harness (`--sabotage`).
    #[serde(rename = "sabotage", default, skip_serializing_if = "Option::is_none")]
    pub mutant: Option<HarnessMutant>,
    /// Whether the run is simulated (`faultline simulate`).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub simulated: bool,
    /// The program of the nodes (`--node-bin`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<PathBuf>,
    /// Values of the workload, as in `clients.rate=500/s` (`--set`).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<String>,
    /// The guarantee of a gate (`--only`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guarantee: Option<String>,
    /// The failures that the gate accepts in that guarantee.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub known: Vec<String>,
    /// Further arguments that `run` passes on to the runs of a gate, as in `--retries=2`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub arguments: Vec<String>,
    /// The version of workload and program, where results of different versions must not mix.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// The build of the system in a campaign, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<Build>,
}

impl Variant {
    /// Returns a variant for each chosen guarantee of a gate. Any other workload has only this one.
    pub fn for_each_guarantee(&self, workload: &Workload) -> Vec<Self> {
        if workload.guarantees.is_empty() {
            return vec![self.clone()];
        }
        let variants = workload.chosen_guarantees().map(|guarantee| Self {
            guarantee: Some(guarantee.name.clone()),
            known: guarantee.known.clone(),
            ..self.clone()
        });
        variants.collect()
    }

    /// Fails unless its program and its planted bug take effect on a workload.
    pub fn check(&self, workload: &Workload) -> Result<(), String> {
        let programs = &Programs::on_all(self.program.clone());
        Overrides { programs, plants_bug: self.plant.is_some(), is_simulated: self.simulated }
            .check(workload)
    }
}

/// One build of the system under test. The results of another one never count for it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Build {
    /// The fingerprint of the system.
    pub system: String,
    /// What the user calls it (`--label`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
}

/// As in `v1.4 (3f2a1b9c)`.
impl fmt::Display for Build {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.label {
            Some(label) => write!(f, "{label} ({:.8})", self.system),
            None => write!(f, "{:.8}", self.system),
        }
    }
}

impl RunPlan {
    /// Returns a name for the run that is a good file name: the same for the same plan, another
    /// one for any other plan.
    pub(crate) fn id(&self) -> String {
        let text = serde_json::to_vec(self).expect("plans always serialise");
        let id = format!("{}-{}", self.seed, &sha256(&text)[..8]);
        // It lies deep in the directory of its gate, and the path of a Unix socket must be short.
        if self.variant.guarantee.is_some() {
            return id;
        }
        format!("{}-{id}", String::from_iter(self.name().chars().take(NAME_MAX)))
    }

    /// Returns the name of the workload: its file without directory and ending.
    pub fn name(&self) -> String {
        sanitize::line(&self.workload.file_stem().unwrap_or_default().to_string_lossy())
    }

    /// Returns the name of the workload with its changes, as in `swarm (double-vote, simulated)`.
    pub fn title(&self) -> String {
        let Variant { plant, mutant, simulated, program, settings, guarantee, .. } = &self.variant;
        let mut changes = Vec::from_iter(guarantee.clone());
        changes.extend(plant.iter().cloned());
        changes.extend(mutant.map(|mutant| mutant.name()));
        changes.extend(program.iter().map(|path| path.display().to_string()));
        changes.extend_from_slice(settings);
        if *simulated {
            changes.push("simulated".to_string());
        }

        if changes.is_empty() {
            self.name()
        } else {
            format!("{} ({})", self.name(), changes.join(", "))
        }
    }

    /// Returns the arguments of `faultline` that execute this run.
    pub fn arguments(&self) -> Vec<String> {
        let command = if self.variant.simulated { "simulate" } else { "run" };
        let mut arguments = vec![command.into(), self.workload.display().to_string()];
        arguments.extend([format!("--seed={}", self.seed), "--repeat=1".into()]);
        let Variant { plant, mutant, program, settings, guarantee, .. } = &self.variant;
        arguments.extend(plant.iter().map(|bug| format!("--plant={bug}")));
        arguments.extend(mutant.map(|mutant| format!("--sabotage={}", mutant.name())));
        arguments.extend(program.iter().map(|path| format!("--node-bin={}", path.display())));
        arguments.extend(settings.iter().map(|setting| format!("--set={setting}")));
        arguments.extend(guarantee.iter().map(|name| format!("--only={name}")));
        arguments.extend_from_slice(&self.variant.arguments);
        arguments
    }

    /// Returns the command that repeats the run.
    pub fn command(&self) -> String {
        let quote = |text| shlex::try_quote(text).unwrap_or_default();
        let arguments = self.arguments();
        let quoted = arguments.iter().map(|argument| match argument.split_once('=') {
            Some((option, value)) if option.starts_with("--") => {
                format!("{option}={}", quote(value))
            }
            _ => quote(argument).into_owned(),
        });
        format!("faultline {}", quoted.collect::<Vec<_>>().join(" "))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn plan(seed: u64, settings: &[&str]) -> RunPlan {
        let settings = settings.iter().map(ToString::to_string).collect();
        let variant = Variant { settings, ..Variant::default() };
        RunPlan { workload: "workloads/quick start.yaml".into(), seed, variant }
    }

    #[test]
    fn id_depends_on_the_whole_plan() {
        let ids = [plan(1, &[]), plan(2, &[]), plan(1, &["a=1"]), plan(1, &["a=1", "b=2"])];
        let ids = ids.map(|plan| plan.id());
        assert_eq!(ids[0], plan(1, &[]).id());
        assert_eq!(BTreeSet::from(ids.clone()).len(), 4, "{ids:?}");
        assert!(ids[0].starts_with("quick start-1-"), "{ids:?}");
    }
}
