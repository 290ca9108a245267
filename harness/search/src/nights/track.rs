//! Follows one failure through the nights, and decides when it has gone.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::night::{Night, Occurrences, Workload};
use super::{Failure, Status};
use crate::campaign::Known;

/// A failure has gone if chance alone would hide it this rarely.
const CHANCE_MAX: f64 = 0.05;

pub(super) struct Track<'a> {
    fingerprint: &'a str,
    /// The nights that had it, the oldest first.
    seen: Vec<(&'a Night, &'a Occurrences)>,
    first: &'a Night,
    /// Whether it had gone before the last of them.
    has_returned: bool,
    /// The workloads that had it since it last came.
    workloads: BTreeMap<&'a Workload, Tally>,
}

/// The runs of one workload.
#[derive(Default)]
struct Tally {
    /// Those of the builds that have the failure, and how many of them showed it.
    checked: u64,
    failed: u64,
    /// Those that have passed since.
    passed: u64,
}

impl<'a> Track<'a> {
    pub(super) fn new(fingerprint: &'a str, first: &'a Night) -> Self {
        let (seen, workloads) = (Vec::new(), BTreeMap::new());
        Self { fingerprint, seen, first, has_returned: false, workloads }
    }

    pub(super) fn add(&mut self, night: &'a Night) {
        if let Some(occurrences) = night.failures.get(self.fingerprint) {
            self.has_returned = self.has_gone();
            if self.has_returned {
                self.workloads.clear();
            }
            self.seen.push((night, occurrences));
            for (workload, count) in &occurrences.by_workload {
                self.workloads.entry(workload).or_default().failed += count;
            }
            // The passes in between were luck.
            self.workloads.values_mut().for_each(|it| it.checked += std::mem::take(&mut it.passed));
        }
        let has_failure = self.is_in_build_of(night);
        for (workload, tally) in &mut self.workloads {
            let runs = night.runs.get(*workload).copied().unwrap_or_default();
            match has_failure {
                true => tally.checked += runs.checked,
                false => tally.passed += runs.passed,
            }
        }
    }

    pub(super) fn failure(&self, tonight: &Night, known: &Known) -> Failure {
        let today = tonight.failures.get(self.fingerprint);
        let status = match today {
            Some(_) if self.has_returned => Status::Returned,
            Some(_) if self.seen.len() == 1 && !known.names(self.fingerprint) => Status::New,
            Some(_) => Status::Known,
            None if self.has_gone() => Status::Gone,
            None => Status::NotSeen,
        };
        let last = self.seen.last();
        let example = self.seen.iter().rfind(|(_, it)| it.run.is_some()).or(last);
        let run = example.and_then(|(night, it)| Some(night.folder.join(it.run.as_ref()?)));
        Failure {
            fingerprint: self.fingerprint.into(),
            status,
            accepted: today.map_or_else(|| known.contains(self.fingerprint), |it| it.is_accepted),
            runs: today.map_or(0, |it| it.count),
            all_runs: self.seen.iter().map(|(_, it)| it.count).sum(),
            first: self.first.tested.clone(),
            last: last.map_or(self.first, |(night, _)| night).tested.clone(),
            passes: self.workloads.values().map(|tally| tally.passed).sum(),
            command: example.map(|(_, it)| it.command.clone()).unwrap_or_default(),
            run: run.map(|run| relative(&run, &tonight.folder)),
        }
    }

    /// Whether a night has tested a build that showed the failure. Its passes prove no fix.
    fn is_in_build_of(&self, night: &Night) -> bool {
        let build = night.tested.build.as_ref();
        let is_same = |other: &Night| build.is_some() && other.tested.build.as_ref() == build;
        self.seen.iter().any(|(other, _)| std::ptr::eq(*other, night) || is_same(other))
    }

    /// Whether every workload that had it has passed since, and so often that this is no chance.
    fn has_gone(&self) -> bool {
        let tallies = self.workloads.values();
        tallies.clone().all(|tally| tally.passed > 0)
            && tallies.map(Tally::chance).product::<f64>() <= CHANCE_MAX
    }
}

impl Tally {
    /// Returns the chance that all failures fall among the earlier runs, if nothing has changed.
    /// That is Fisher's exact test, which allows for how little a few failures say about the rate.
    fn chance(&self) -> f64 {
        let earlier = (0..self.failed).map(|drawn| self.checked.saturating_sub(drawn) as f64);
        earlier.map(|left| left / (left + self.passed as f64)).product()
    }
}

/// Returns a path as seen from a directory. Both are canonical.
fn relative(path: &Path, directory: &Path) -> PathBuf {
    let shared = path.iter().zip(directory).take_while(|(a, b)| a == b).count();
    let up = directory.iter().skip(shared).map(|_| "..".as_ref());
    up.chain(path.iter().skip(shared)).collect()
}
