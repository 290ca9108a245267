//! The SDK assertions that several runs reached together.

use std::collections::BTreeMap;

use faultline_base::sanitize;
use schemars::JsonSchema;
use serde::Serialize;

/// The most assertions that a summary lists.
const LISTED_MAX: usize = 30;

/// In how many runs each assertion was reached, by its message.
#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct Assertions(BTreeMap<String, u64>);

impl Assertions {
    /// Stands above the lines in reports.
    pub const MEANING: &str = "Runs that reached each assertion:";

    /// Sums up what [`checker::run_checks::commands::reached`] returns for each run.
    pub fn sum(runs: impl Iterator<Item = BTreeMap<String, bool>>) -> Self {
        let mut sums = Self::default();
        runs.for_each(|run| sums.add(run));
        sums
    }

    pub(crate) fn add(&mut self, run: BTreeMap<String, bool>) {
        for (message, is_reached) in run {
            *self.0.entry(message).or_default() += u64::from(is_reached);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a line for each of the rarest assertions.
    pub fn lines(&self) -> Vec<String> {
        let mut all = Vec::from_iter(&self.0);
        all.sort_by_key(|(_, runs)| **runs);
        let line = |(message, runs): &(&String, &u64)| match runs {
            0 => format!("none: {}", sanitize::line(message)),
            runs => format!("{runs}: {}", sanitize::line(message)),
        };
        let mut lines = Vec::from_iter(all.iter().take(LISTED_MAX).map(line));
        if all.len() > LISTED_MAX {
            lines.push(format!("and {} more", all.len() - LISTED_MAX));
        }
        lines
    }

    /// Returns a paragraph for the terminal, or nothing.
    pub fn text(&self) -> String {
        if self.is_empty() {
            String::new()
        } else {
            format!("{}\n  {}\n\n", Self::MEANING, self.lines().join("\n  "))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_are_summed_and_the_rarest_assertion_comes_first() {
        let run =
            |b| [("a", true), ("b", b), ("c\n", false)].map(|(m, r)| (m.to_string(), r)).into();
        assert_eq!(
            Assertions::sum([run(true), run(false)].into_iter()).lines(),
            ["none: c\\n", "1: b", "2: a"]
        );
    }
}
