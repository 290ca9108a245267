//! What a campaign runs.

use std::path::{Path, PathBuf};

use anyhow::Context;
use faultline_os::processes::{fingerprint, sha256};
use faultline_spec::shipped;
use serde::{Deserialize, Serialize};

use super::shard::Shard;
use crate::runner::{RunPlan, Variant};

/// Every case with every seed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CampaignPlan {
    pub cases: Vec<Case>,
    pub first_seed: u64,
    /// The last seed. None for a campaign that goes on until its time is over.
    pub last_seed: Option<u64>,
}

/// A workload and what is changed of it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Case {
    pub workload: PathBuf,
    #[serde(flatten)]
    pub variant: Variant,
}

impl Case {
    /// Returns the case of a trial.
    pub(super) fn of(plan: &RunPlan) -> Self {
        Self { workload: plan.workload.clone(), variant: plan.variant.clone() }
    }

    /// Notes the versions of workload and program, so that a campaign that goes on after a change
    /// takes no result of an old version for one of the new.
    pub fn new(workload: &Path, variant: Variant) -> anyhow::Result<Self> {
        let version = |path: &Path| {
            let hash = match shipped::text(path) {
                Some(text) => sha256(text.as_bytes()),
                None => fingerprint(path).with_context(|| format!("{}", path.display()))?,
            };
            anyhow::Ok(short(&hash))
        };
        let mut revision = version(workload)?;
        if let Some(program) = &variant.program {
            revision += &version(program)?;
        }
        let variant = Variant { revision: Some(revision), ..variant };
        Ok(Self { workload: workload.into(), variant })
    }
}

/// Returns the variant of a trial that runs a workload with this text unchanged.
pub(super) fn unchanged(text: &str, simulated: bool) -> Variant {
    Variant { revision: Some(short(&sha256(text.as_bytes()))), simulated, ..Variant::default() }
}

fn short(hash: &str) -> String {
    hash.chars().take(16).collect()
}

impl CampaignPlan {
    /// Returns the trials: all cases with the first seed, then with the next one. So a campaign
    /// that ends early has tried every case about as often.
    fn trials(&self) -> impl Iterator<Item = RunPlan> + '_ {
        (self.first_seed..=self.last_seed.unwrap_or(u64::MAX)).flat_map(|seed| {
            self.cases.iter().map(move |Case { workload, variant }| RunPlan {
                workload: workload.clone(),
                seed,
                variant: variant.clone(),
            })
        })
    }

    /// Returns the cases that have trials in one part of the campaign. A part may lack some.
    pub(super) fn cases_of(&self, part: Option<Shard>) -> Vec<Case> {
        // The places of a part repeat after as many trials as there are cases.
        self.trials_of(part).take(self.cases.len()).map(|plan| Case::of(&plan)).collect()
    }

    /// Returns the trials of one part of the campaign, or of all of it.
    pub(super) fn trials_of(&self, part: Option<Shard>) -> impl Iterator<Item = RunPlan> + '_ {
        let own = move |(place, trial): (u64, RunPlan)| {
            part.is_none_or(|part| part.has(place)).then_some(trial)
        };
        (0..).zip(self.trials()).filter_map(own)
    }
}
