//! `reproduce.sh`, which repeats the violation with what is in the bundle.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use checker::report::check_of;
use faultline_base::script_files::interpreter;
use faultline_search::runner::{RunPlan, Variant};
use faultline_search::shrink::{Failure, Rate};
use faultline_spec::workload::SystemSection;
use faultline_systems::system_file::file::SystemFile;

use super::needs::Needs;

/// What all scripts have in common.
const BODY: &str = include_str!("reproduce.sh");

/// What a script runs.
#[derive(Clone, Debug)]
pub struct Repetition {
    /// The arguments of `faultline`, without the seed.
    pub arguments: Vec<String>,
    /// The seeds, the best first.
    pub seeds: Vec<u64>,
    /// The check that finds the violation.
    pub check: String,
    /// The binary of `--node-bin`. The script looks for its name on the PATH.
    pub node: Option<PathBuf>,
    /// The programs that must be on the PATH.
    pub programs: BTreeSet<String>,
    /// What to install if one is missing.
    pub install: String,
    /// How often the violation reproduced. None if that was not tried.
    pub rate: Option<Rate>,
}

/// Returns how the bundle runs its workload.
pub fn bundled_run(failure: &Failure, seed: u64) -> RunPlan {
    let variant = Variant { program: None, ..failure.variant.clone() };
    RunPlan { workload: super::WORKLOAD.into(), seed, variant }
}

impl Repetition {
    /// Plans to run `seed`, then the first `tries` seeds of the failure. Scripts are read only if
    /// the run `is_trusted`.
    pub fn of(
        failure: &Failure,
        system: &SystemSection,
        seed: u64,
        tries: u32,
        is_trusted: bool,
    ) -> Self {
        let others = (0..tries.max(1)).map(|offset| failure.seed.wrapping_add(offset.into()));
        let arguments = bundled_run(failure, seed).arguments();
        let system_file = SystemFile::of(system);
        let node = failure.variant.program.clone();

        // Collect the programs that the receiver needs on the PATH.
        let mut programs = system_file.map_or_else(BTreeSet::new, |file| file.programs(system));
        if let Some(node) = &node {
            let replaced = system_file.map(|file| file.node_programs(system)).unwrap_or_default();
            programs.retain(|program| !replaced.values().any(|it| it == program));
            programs.insert(name_of(node));
        } else if let Some(script) = &system.maelstrom {
            if !script.program.contains('/') {
                programs.insert(script.program.clone());
            }
            if is_trusted {
                programs.extend(interpreter(&script.directory.join(&script.program)));
            }
        }

        Self {
            arguments: arguments.into_iter().filter(|word| !word.starts_with("--seed")).collect(),
            seeds: [seed].into_iter().chain(others.filter(|other| *other != seed)).collect(),
            check: failure.violations.first().map_or("", |it| check_of(it)).into(),
            node,
            programs,
            install: system_file.and_then(|file| file.install.clone()).unwrap_or_default(),
            rate: None,
        }
    }

    /// Says how often the violation reproduced.
    pub(super) fn description(&self) -> String {
        match self.rate {
            Some(rate) => format!("On the original machine, it reproduced in {rate}."),
            None => {
                "On the original machine, it was seen in one run; reproduction was not attempted."
                    .into()
            }
        }
    }

    /// Returns the text of the script.
    pub(super) fn script(&self, needs: &Needs) -> String {
        let quoted = |text: &str| shlex::try_quote(text).unwrap_or_default().into_owned();
        let seeds: Vec<_> = self.seeds.iter().map(u64::to_string).collect();
        let programs: Vec<_> = self.programs.iter().map(String::as_str).collect();
        let files = |is_essential: bool| {
            let files = needs.files.iter().filter(|file| file.is_essential() == is_essential);
            Vec::from_iter(files.map(|file| file.path.to_string_lossy())).join("\n")
        };
        let variables = [
            ("arguments", self.arguments.join(" ")),
            ("seeds", seeds.join(" ")),
            ("check", self.check.clone()),
            ("node", self.node.as_deref().map(name_of).unwrap_or_default()),
            ("programs", programs.join(" ")),
            ("secrets", Vec::from_iter(needs.variables.iter().cloned()).join(" ")),
            ("files_with_secrets", needs.incomplete.join("\n")),
            ("files", files(true)),
            ("large_files", files(false)),
            ("install", self.install.clone()),
            ("before", self.description()),
        ];
        let variables = variables.map(|(name, value)| format!("{name}={}\n", quoted(&value)));
        format!(
            "#!/bin/sh\n\
             # Reproduces what bug-report.md describes. {}\n\
             # The script fetches nothing but images, and writes its runs into this directory.\n\
             #\n\
             #   ./reproduce.sh          tries the seeds below until it reproduces\n\
             #   ./reproduce.sh SEED...  tries others\n\
             #\n\
             # Exit codes: 1 it reproduced, 3 it did not, 4 something is missing.\n{}{BODY}",
            self.description(),
            variables.concat()
        )
    }
}

fn name_of(program: &Path) -> String {
    program.file_name().unwrap_or_default().to_string_lossy().into()
}
