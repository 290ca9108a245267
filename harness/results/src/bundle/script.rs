//! `reproduce.sh`, which repeats the violation with what is in the bundle.

use std::collections::BTreeSet;

use faultline_search::shrink::Rate;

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
    /// The program of the nodes, if the system file has none.
    pub node: String,
    /// The programs that must be on the PATH.
    pub programs: BTreeSet<String>,
    /// What to install if one is missing.
    pub install: String,
    /// How often the violation came back. None if nobody tried.
    pub rate: Option<Rate>,
}

impl Repetition {
    /// Says how often the violation came back.
    pub(super) fn told(&self) -> String {
        match self.rate {
            Some(rate) => format!("On the original machine, it reproduced in {rate}."),
            None => {
                "On the original machine, it was seen in one run; reproduction was not attempted."
                    .into()
            }
        }
    }

    /// Returns the text of the script.
    pub(super) fn script(&self) -> String {
        let quoted = |text: &str| shlex::try_quote(text).unwrap_or_default().into_owned();
        let seeds: Vec<_> = self.seeds.iter().map(u64::to_string).collect();
        let programs: Vec<_> = self.programs.iter().map(String::as_str).collect();
        let variables = [
            ("arguments", self.arguments.join(" ")),
            ("seeds", seeds.join(" ")),
            ("check", self.check.clone()),
            ("node", self.node.clone()),
            ("programs", programs.join(" ")),
            ("install", self.install.clone()),
            ("before", self.told()),
        ];
        let variables = variables.map(|(name, value)| format!("{name}={}\n", quoted(&value)));
        format!(
            "#!/bin/sh\n\
             # Reproduces what bug-report.md describes. {}\n\
             # The script fetches nothing, and writes its runs into this directory.\n\
             #\n\
             #   ./reproduce.sh          tries the seeds below until it reproduces\n\
             #   ./reproduce.sh SEED...  tries others\n\
             #\n\
             # Exit codes: 1 it reproduced, 3 it did not, 4 something is missing.\n{}{BODY}",
            self.told(),
            variables.concat()
        )
    }
}
