//! What a campaign runs.

use std::path::{Path, PathBuf};

use anyhow::Context;
use faultline_os::processes::fingerprint;
use faultline_spec::shipped;
use faultline_spec::workload::Workload;
use serde::{Deserialize, Serialize};

use super::inventory::{Inventory, hash, short};
use super::origin::Origin;
use super::shard::Shard;
use crate::runner::{RunPlan, Variant};

/// Every case with every seed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CampaignPlan {
    pub cases: Vec<Case>,
    pub first_seed: u64,
    /// The last seed. None for a campaign that goes on until its time is over.
    pub last_seed: Option<u64>,
    /// Where and when it started, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
}

/// A workload with its changes, such as settings or another program.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Case {
    pub workload: PathBuf,
    #[serde(flatten)]
    pub variant: Variant,
}

impl Case {
    /// Returns the case of a run.
    pub(crate) fn of(plan: &RunPlan) -> Self {
        Self { workload: plan.workload.clone(), variant: plan.variant.clone() }
    }

    /// Creates the case of a workload file, and adds its inputs to the inventory. The case names
    /// its build, so that a result of an old build never counts for a new one.
    pub fn of_build(
        file: &Path,
        workload: &Workload,
        variant: Variant,
        inventory: &mut Inventory,
    ) -> anyhow::Result<Self> {
        let build = Some(inventory.add_system(&workload.system, &variant));
        let mut case = Self::new(file, Variant { build, ..variant })?;
        case.variant.revision.get_or_insert_default().extend(inventory.add_workload(workload));
        Ok(case)
    }

    /// Creates a case whose revision is the hash of its workload, followed by that of its program.
    pub(super) fn new(workload: &Path, variant: Variant) -> anyhow::Result<Self> {
        let version = |path: &Path| {
            anyhow::Ok(match shipped::text(path) {
                Some(text) => hash(text),
                None => short(&fingerprint(path).with_context(|| format!("{}", path.display()))?),
            })
        };
        let mut revision = version(workload)?;
        if let Some(program) = &variant.program {
            revision += &version(program)?;
        }
        let variant = Variant { revision: Some(revision), ..variant };
        Ok(Self { workload: workload.into(), variant })
    }

    pub(super) fn title(&self) -> String {
        self.with_seed(0).title()
    }

    pub(super) fn with_seed(&self, seed: u64) -> RunPlan {
        RunPlan { workload: self.workload.clone(), seed, variant: self.variant.clone() }
    }

    pub(super) fn without_build(mut self) -> Self {
        self.variant.build = None;
        self
    }

    /// Returns the case as the command line names it, without what its files say.
    pub fn as_named(&self) -> Self {
        let known = Vec::new();
        let variant = Variant { revision: None, build: None, known, ..self.variant.clone() };
        Self { workload: self.workload.clone(), variant }
    }

    /// Returns the hash of the text of its workload, with which its revision begins.
    pub(crate) fn workload_hash(&self) -> String {
        short(self.variant.revision.as_deref().unwrap_or_default())
    }

    pub(super) fn label(&self) -> Option<&str> {
        self.variant.build.as_ref()?.label.as_deref()
    }
}

/// Returns the variant of a run that uses a workload with this text unchanged.
pub(super) fn unchanged(text: &str, simulated: bool) -> Variant {
    Variant { revision: Some(hash(text)), simulated, ..Variant::default() }
}

impl CampaignPlan {
    /// Whether its time ends it, so that its runs are not known in advance.
    pub(super) fn is_timed(&self) -> bool {
        self.last_seed.is_none()
    }

    /// Returns the runs: all cases with the first seed, then with the next one. So a campaign
    /// that ends early has tried every case about as often.
    fn runs(&self) -> impl Iterator<Item = RunPlan> + '_ {
        let seeds = self.first_seed..=self.last_seed.unwrap_or(u64::MAX);
        seeds
            .take_while(|_| !self.cases.is_empty())
            .flat_map(|seed| self.cases.iter().map(move |case| case.with_seed(seed)))
    }

    /// Returns the first runs of one part of the campaign. They have each of its cases.
    pub(super) fn first_runs(&self, part: Option<Shard>) -> impl Iterator<Item = RunPlan> + '_ {
        // The places of a part repeat after as many runs as there are cases.
        let last = self.origin.as_ref().and_then(|origin| origin.last_seed).unwrap_or(u64::MAX);
        self.runs_of(part).take(self.cases.len()).filter(move |run| run.seed <= last)
    }

    /// Returns the runs of one part of the campaign, or of all of it.
    pub(super) fn runs_of(&self, part: Option<Shard>) -> impl Iterator<Item = RunPlan> + '_ {
        let own = move |(place, run): (u64, RunPlan)| {
            part.is_none_or(|part| part.has(place)).then_some(run)
        };
        (0..).zip(self.runs()).filter_map(own)
    }
}
