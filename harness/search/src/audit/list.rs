//! The list of an audit: bugs, the workloads that should find them, and the checks that may.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use faultline_base::harness_mutant::HarnessMutant;
use faultline_os::processes::{OURSELVES, fingerprint, sha256};
use faultline_spec::yaml::{self, Diagnostic, Diagnostics, Node, Segment, suggest};
use faultline_systems::raft::PlantedBug;
use schemars::JsonSchema;
use serde::Deserialize;

use super::series::{Series, Subject};
use crate::detection::Kind;
use crate::runner::{RunPlan, Variant};

/// A file with bugs to find. Its paths are relative to it.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AuditList {
    /// The correct binary, as for `--node-bin`. Defaults to the program of the system.
    #[serde(default)]
    pub program: Option<PathBuf>,
    /// Workloads that target no particular bug: files, directories or patterns.
    #[serde(default)]
    pub generic: Vec<PathBuf>,
    /// The checks expected to detect every bug in the list. Violations of other checks do not
    /// count.
    #[serde(default)]
    pub expect: BTreeSet<String>,
    /// The bugs by name.
    #[serde(default)]
    pub bugs: BTreeMap<String, ListedBug>,
    /// Harness mutants, each with a workload that must not pass while the mutant is active.
    #[serde(default)]
    pub harness: BTreeMap<HarnessMutant, PathBuf>,
}

/// A bug to find.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListedBug {
    /// The binary with this bug. Defaults to the reference node with the planted bug of this name.
    #[serde(default)]
    pub program: Option<PathBuf>,
    /// Workload overrides that enable the bug, as for `--set`.
    #[serde(default)]
    pub set: Vec<String>,
    /// The workload written to detect this bug.
    #[serde(default)]
    pub recipe: Option<PathBuf>,
    /// Additional checks that detect it. For `progress`, also `set` a limit, which only the
    /// reference node has by default.
    #[serde(default)]
    pub expect: BTreeSet<String>,
}

impl AuditList {
    /// Reads a list.
    /// `checks` are the names of all checks.
    pub fn read(path: &Path, checks: &[String]) -> Result<Self, Diagnostics> {
        let text = yaml::read(path, "list of bugs")?;
        let (mut list, map): (Self, Node) = yaml::parse(path, &text)?;
        let problems = list.problems(&map, checks);
        if !problems.is_empty() {
            return Err(Diagnostics::new(path, &text, problems));
        }
        let directory = path.parent().unwrap_or_else(|| Path::new(""));
        list.paths().for_each(|path| *path = directory.join(&*path));
        Ok(list)
    }

    /// Returns the runs of every bug, those of the correct program under the same workloads and
    /// seeds, and those of broken harnesses. `kind` restricts them to one kind. Only the reference
    /// node can be simulated.
    pub fn series(
        &self,
        kind: Option<Kind>,
        generic: &[PathBuf],
        seeds: &RangeInclusive<u64>,
    ) -> Vec<Series> {
        type Names = BTreeSet<String>;
        let series_of_each_kind =
            |subject: Subject, expect: Names, recipes: &[PathBuf], variant: Variant| {
                Kind::ALL.map(|kind| {
                    let simulated = kind == Kind::Simulated;
                    let files = match kind {
                        Kind::Recipe => recipes,
                        Kind::Simulated if variant.program.is_some() => &[],
                        Kind::Generic | Kind::Simulated => generic,
                    };
                    Series {
                        subject: subject.clone(),
                        kind,
                        expect: expect.clone(),
                        plans: plans(files, seeds, &Variant { simulated, ..variant.clone() }),
                    }
                })
            };

        let unmodified = Variant { program: self.program.clone(), ..Variant::default() };
        let bugs = self.bugs.iter().flat_map(|(name, bug)| {
            let expect = self.expect.union(&bug.expect).cloned().collect();
            let variant = bug.variant(name, &unmodified);
            series_of_each_kind(Subject::Bug(name.clone()), expect, bug.recipe.as_slice(), variant)
        });
        let mutants = self.harness.iter().map(|(mutant, file)| Series {
            subject: Subject::Mutant(*mutant),
            kind: Kind::Recipe,
            expect: Names::new(),
            plans: plans(
                std::slice::from_ref(file),
                seeds,
                &Variant { mutant: Some(*mutant), ..unmodified.clone() },
            ),
        });

        // The correct program runs each recipe once, even if several bugs share it.
        let recipes: Vec<_> =
            self.recipes().cloned().collect::<BTreeSet<_>>().into_iter().collect();
        let correct =
            series_of_each_kind(Subject::Correct, Names::new(), &recipes, unmodified.clone());
        let series = bugs.chain(mutants).chain(correct);
        series.filter(|series| kind.is_none_or(|kind| kind == series.kind)).collect()
    }

    /// Returns the workloads that were made for a bug, or for a way to break the harness.
    pub fn recipes(&self) -> impl Iterator<Item = &PathBuf> {
        self.bugs.values().filter_map(|bug| bug.recipe.as_ref()).chain(self.harness.values())
    }

    /// Reduces the list to these bugs, without harness mutants. An empty selection keeps all.
    pub fn restrict(&mut self, bugs: &[String]) -> Result<(), String> {
        let known: Vec<_> = self.bugs.keys().map(String::as_str).collect();
        if let Some(bug) = bugs.iter().find(|bug| !known.contains(&bug.as_str())) {
            return Err(format!("--bugs: `{bug}` is not in the list{}", suggest(bug, &known)));
        }
        if !bugs.is_empty() {
            self.bugs.retain(|name, _| bugs.contains(name));
            self.harness.clear();
        }
        Ok(())
    }

    /// Whether all bugs are planted in the reference node.
    pub fn is_of_reference_node(&self) -> bool {
        self.program.is_none() && self.bugs.values().all(ListedBug::is_planted)
    }

    /// Returns a hash of the text of all workloads and of all binaries, this one included.
    pub fn hash(&self, mut workloads: String) -> anyhow::Result<String> {
        let programs = self.bugs.values().filter_map(|bug| bug.program.as_deref());
        for program in programs.chain(self.program.as_deref()).chain([Path::new(OURSELVES)]) {
            workloads += &fingerprint(program)?;
        }
        Ok(sha256(workloads.as_bytes())[..16].into())
    }

    /// Returns every path in the list.
    fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        let bugs =
            self.bugs.values_mut().flat_map(|bug| bug.program.iter_mut().chain(&mut bug.recipe));
        let mutants = self.harness.values_mut();
        self.program.iter_mut().chain(&mut self.generic).chain(bugs).chain(mutants)
    }

    /// Finds unknown names, and bugs without an expected check. `map` locates them in the file.
    fn problems(&self, map: &Node, checks: &[String]) -> Vec<Diagnostic> {
        let planted = PlantedBug::ALL.map(|bug| bug.name().to_string());
        let unknown = |word: &str, known: &[String], what: &str, place| {
            let known: Vec<_> = known.iter().map(String::as_str).collect();
            if known.contains(&word) {
                return None;
            }
            let message = format!("unknown {what} `{word}`{}", suggest(word, &known));
            Some(Diagnostic { place: Some(place), message })
        };
        let unknown_check = |check: &String, place| unknown(check, checks, "check", place);
        let place = map.at(&[Segment::Key("expect".into())]).place;
        let mut problems: Vec<_> =
            self.expect.iter().filter_map(|check| unknown_check(check, place)).collect();
        for (name, bug) in &self.bugs {
            let path = [Segment::Key("bugs".into()), Segment::Key(name.clone())];
            let place = map.at(&path).place;
            if bug.is_planted() {
                problems.extend(unknown(name, &planted, "planted bug", place));
            }
            problems.extend(bug.expect.iter().filter_map(|check| unknown_check(check, place)));
            if bug.expect.is_empty() && self.expect.is_empty() {
                let message = "name at least one check that detects this bug".into();
                problems.push(Diagnostic { place: Some(place), message });
            }
        }
        problems
    }
}

impl ListedBug {
    /// Whether this is a planted bug of the reference node.
    fn is_planted(&self) -> bool {
        self.program.is_none() && self.set.is_empty()
    }

    /// Returns what a run of the program with this bug changes.
    fn variant(&self, name: &str, unmodified: &Variant) -> Variant {
        Variant {
            plant: if self.is_planted() { Some(name.to_string()) } else { None },
            program: self.program.clone().or_else(|| unmodified.program.clone()),
            settings: self.set.clone(),
            ..Variant::default()
        }
    }
}

/// Returns a run for each seed and workload.
fn plans(files: &[PathBuf], seeds: &RangeInclusive<u64>, variant: &Variant) -> Vec<RunPlan> {
    let plan = |seed, workload: &PathBuf| RunPlan {
        workload: workload.clone(),
        seed,
        variant: variant.clone(),
    };
    seeds.clone().flat_map(|seed| files.iter().map(move |file| plan(seed, file))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<AuditList, String> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("list.yaml");
        std::fs::write(&path, text).unwrap();
        AuditList::read(&path, &["linearizable".into(), "vote-once".into()])
            .map_err(|error| error.to_string())
    }

    #[test]
    fn a_bug_is_planted_unless_the_list_names_a_program_or_settings() {
        let list = read(
            "expect: [linearizable]\nbugs: { double-vote: {}, mine: { program: bin/mine } }\n",
        )
        .unwrap();
        assert!(!list.is_of_reference_node());
        let unmodified = Variant::default();
        let variant = |name: &str| list.bugs[name].variant(name, &unmodified);
        assert_eq!(variant("double-vote").plant.as_deref(), Some("double-vote"));
        assert_eq!(variant("double-vote").program, None);
        assert_eq!(variant("mine").plant, None);
        assert!(variant("mine").program.unwrap().ends_with("bin/mine"));
    }

    #[test]
    fn misspelt_names_are_refused_with_their_place() {
        let error = read("bugs:\n  double-vot: { expect: [vote-once] }\n").unwrap_err();
        assert!(error.contains("list.yaml:2") && error.contains("double-vote"), "{error}");
        let error = read("bugs:\n  double-vote: { expect: [vote-onc] }\n").unwrap_err();
        assert!(error.contains("unknown check `vote-onc`"), "{error}");
        let error = read("bugs:\n  double-vote: { recipes: a, expect: [] }\n").unwrap_err();
        assert!(error.contains("unknown key `recipes`"), "{error}");
        let error = read("bugs:\n  double-vote: { expect: [] }\n").unwrap_err();
        assert!(error.contains("name at least one check"), "{error}");
    }
}
