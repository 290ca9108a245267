//! Coverage gaps of a campaign: the situations that none of its runs reached.

use std::collections::BTreeSet;
use std::fmt;

use checker::coverage::situations;
use schemars::JsonSchema;
use serde::Serialize;

use super::record::Record;

/// Stands between a step of the protocol and the fault that was active.
const DURING: &str = " during ";

/// Situations that no run reached. Bugs that need them were not looked for.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct Gap {
    /// The kind of fault during which they were not reached. None if they never were.
    pub(crate) during: Option<String>,
    /// The names of the situations.
    pub(crate) situations: Vec<String>,
}

impl Gap {
    /// Stands above the gaps in reports.
    pub const MEANING: &str =
        "No run reached these situations, so bugs that depend on them could not be detected:";

    /// Returns the gaps of a campaign: first what was never reached at all, then by kind of fault.
    /// Without traces of nodes, they are unknown.
    pub(super) fn all(runs: &[&Record]) -> Vec<Self> {
        let reached: BTreeSet<_> = runs.iter().flat_map(|run| &run.reached).collect();
        if reached.is_empty() {
            return Vec::new();
        }
        let faults: BTreeSet<_> = runs.iter().flat_map(|run| &run.faults).collect();
        let faults: Vec<_> = faults.into_iter().map(String::as_str).collect();
        let mut gaps: Vec<Self> = Vec::new();
        for situation in situations(&faults).into_iter().filter(|one| !reached.contains(one)) {
            let (step, during) = match situation.split_once(DURING) {
                // What never happened did not happen during a fault either.
                Some((step, _)) if !reached.contains(&step.to_string()) => continue,
                Some((step, fault)) => (step.to_string(), Some(fault.to_string())),
                None => (situation, None),
            };
            match gaps.iter_mut().find(|gap| gap.during == during) {
                Some(gap) => gap.situations.push(step),
                None => gaps.push(Self { during, situations: vec![step] }),
            }
        }
        gaps
    }
}

/// As in `during kill: truncation, snapshot install`.
impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.during {
            Some(fault) => write!(f, "during {fault}: ")?,
            None => f.write_str("at any time: ")?,
        }
        f.write_str(&self.situations.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::super::examples::record;
    use super::super::record::RunOutcome;
    use super::*;

    fn gaps(reached: &[&[&str]]) -> Vec<String> {
        let names = |names: &[&str]| names.iter().map(ToString::to_string).collect();
        let runs: Vec<_> = reached
            .iter()
            .map(|reached| Record {
                reached: names(reached),
                faults: names(&["kill"]),
                ..record(1, RunOutcome::Valid, &[])
            })
            .collect();
        Gap::all(&runs.iter().collect::<Vec<_>>()).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn gaps_are_what_no_run_reached() {
        let gaps = gaps(&[&["election", "election during kill"], &["vote", "truncation"]]);
        let [never, during] = gaps.as_slice() else { panic!("{gaps:?}") };
        assert!(
            never.starts_with("at any time: candidacy, step-down, snapshot install"),
            "{never}"
        );
        assert_eq!(during, "during kill: vote, truncation");
    }

    #[test]
    fn nothing_is_reported_about_systems_without_traces() {
        assert!(gaps(&[&[], &[]]).is_empty());
    }
}
