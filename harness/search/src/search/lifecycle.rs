//! A search from its first line to its last: claims a directory, runs, and records how it ended.

use super::phase::{FAILURES_MAX, Phase};
use super::planner::{Search, SearchPlanner};
use super::reporting::gaps;
use super::reporting::verdict;
use super::state::archive::Archive;
use super::state::record::{Ending, FORMAT, Header, Line};
use crate::campaign::Origin;
use crate::runner::Runner;

impl Search {
    /// Makes sure that a directory is empty or has an earlier part of this search, and claims it.
    /// Faultline was built from `commit`.
    pub fn begin(&self, archive: &mut Archive, commit: Option<&str>) -> anyhow::Result<()> {
        let inventory = self.subject.inventory(self.label.clone());
        let origin = Origin::new(&inventory, self.shard, self.seed, Some(self.seed), commit);
        archive.claim(Header {
            format: FORMAT,
            system: self.subject.name.clone(),
            build: origin.build.clone(),
            variant: self.subject.variant.clone(),
            seed: self.seed,
            shard: self.shard,
            gaps: gaps::gaps(&self.subject),
            origin: Some(origin),
        })
    }

    /// Executes runs until the time is over or the runner is stopped.
    pub fn run(&self, archive: &mut Archive, runner: Runner) -> anyhow::Result<()> {
        let stop = runner.stop.clone();
        let mut planner = SearchPlanner::new(self, archive, runner.jobs)?;
        planner.resume()?;

        let result = planner.run(runner);
        let phase = planner.phase();

        // The ending is recorded after an error too, so that the directory never looks like a pass.
        let why_unknown = if let Err(error) = &result {
            Some(format!("the search failed: {error:#}"))
        } else if stop.is_cancelled() {
            Some("the search was interrupted".into())
        } else if phase == Phase::GivenUp {
            Some(format!("{FAILURES_MAX} clusters in a row failed"))
        } else {
            verdict::why_unknown(&archive.state)
        };
        let skipped = gaps::skipped(&self.subject, &archive.state);
        let ending =
            Ending { shard: self.shard, seconds: archive.state.clock, why_unknown, skipped };
        archive.append(&Line::End(ending))?;
        result
    }
}
