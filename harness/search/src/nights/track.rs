//! Follows one failure through the nights, and decides when it has gone.

use std::collections::{BTreeMap, BTreeSet};

use super::night::{Night, Occurrences, RunSet, Workload};
use super::{Failure, Status};
use crate::known::Known;

/// A failure has gone if chance alone would hide it this rarely.
const CHANCE_MAX: f64 = 0.05;

pub(super) struct Track<'a> {
    pub(super) fingerprint: &'a str,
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
    /// Those of the builds that have the failure, and those of them that showed it.
    checked: RunSet,
    failed: RunSet,
    /// Those that have passed since.
    passed: RunSet,
}

impl<'a> Track<'a> {
    pub(super) fn new(fingerprint: &'a str, first: &'a Night) -> Self {
        let seen = Vec::new();
        let workloads = BTreeMap::new();
        Self { fingerprint, seen, first, has_returned: false, workloads }
    }

    pub(super) fn add(&mut self, night: &'a Night) {
        let found = night.occurrences(self.fingerprint);
        if !found.is_empty() {
            self.has_returned = self.has_gone();
            if self.has_returned {
                self.workloads.clear();
            }
            // The passes in between were luck.
            self.workloads.values_mut().for_each(|it| it.checked.append(&mut it.passed));
        }
        for occurrences in found {
            self.seen.push((night, occurrences));
            for (workload, runs) in &occurrences.by_workload {
                self.workloads.entry(workload).or_default().failed.extend(runs);
            }
        }
        let has_failure = self.is_in_build_of(night);
        for (workload, tally) in &mut self.workloads {
            match night.runs.get(*workload) {
                Some(runs) if has_failure => tally.checked.extend(&runs.checked),
                Some(runs) => tally.passed.extend(runs.passed.difference(&tally.checked)),
                None => {}
            }
        }
    }

    pub(super) fn failure(&self, tonight: &Night, columns: &[&Night], known: &Known) -> Failure {
        let found = tonight.occurrences(self.fingerprint);
        let today = found.first();
        let is_first = std::ptr::eq(self.first, tonight);
        let status = match today {
            Some(_) if self.has_returned => Status::Returned,
            Some(_) if is_first && !known.names(self.fingerprint) => Status::New,
            Some(_) if !is_first && self.has_spread(tonight, &found) => Status::New,
            Some(_) => Status::Known,
            None if self.has_gone() => Status::Gone,
            None => Status::NotSeen,
        };
        let last = self.seen.last();
        let example = self.seen.iter().rfind(|(_, it)| it.run.is_some()).or(last);
        let run = example.and_then(|(night, it)| Some(night.directory.join(it.run.as_ref()?)));
        let warning = example.and_then(|(_, it)| it.warning.clone());
        // Only the workload can accept a warning.
        let is_listed = warning.is_none() && known.contains(self.fingerprint);
        let in_night = |night: &&Night| count(night.occurrences(self.fingerprint).into_iter());
        Failure {
            fingerprint: self.fingerprint.into(),
            guarantees: guarantees(found.iter().copied()).into_iter().map(String::from).collect(),
            status,
            accepted: is_listed || today.is_some() && found.iter().all(|it| it.is_accepted),
            runs: count(found.iter().copied()),
            all_runs: count(self.seen.iter().map(|(_, it)| *it)),
            by_night: columns.iter().map(in_night).collect(),
            warning,
            first: self.first.tested.clone(),
            last: last.map_or(self.first, |(night, _)| night).tested.clone(),
            passes: self.workloads.values().map(|tally| tally.passed.len() as u64).sum(),
            command: example.map(|(_, it)| it.command.clone()).unwrap_or_default(),
            run: run.and_then(|run| pathdiff::diff_paths(run, &tonight.directory)),
        }
    }

    /// Whether tonight has the failure in a guarantee that no earlier night had it in.
    fn has_spread(&self, tonight: &Night, found: &[&Occurrences]) -> bool {
        let earlier = self.seen.iter().filter(|(night, _)| !std::ptr::eq(*night, tonight));
        let before = guarantees(earlier.map(|(_, occurrences)| *occurrences));
        !before.is_empty() && !guarantees(found.iter().copied()).is_subset(&before)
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
        tallies.clone().all(|tally| !tally.passed.is_empty())
            && tallies.map(Tally::chance).product::<f64>() <= CHANCE_MAX
    }
}

impl Tally {
    /// Returns the chance that all failures fall among the earlier runs, if nothing has changed.
    /// That is Fisher's exact test, which allows for how little a few failures say about the rate.
    fn chance(&self) -> f64 {
        let earlier = (0..self.failed.len()).map(|it| self.checked.len().saturating_sub(it) as f64);
        earlier.map(|left| left / (left + self.passed.len() as f64)).product()
    }
}

fn guarantees<'a>(occurrences: impl Iterator<Item = &'a Occurrences>) -> BTreeSet<&'a str> {
    let workloads = occurrences.flat_map(|it| it.by_workload.keys());
    workloads.filter_map(|workload| workload.guarantee.as_deref()).collect()
}

fn count<'a>(occurrences: impl Iterator<Item = &'a Occurrences>) -> u64 {
    RunSet::from_iter(occurrences.flat_map(|it| it.runs.iter().copied())).len() as u64
}
