//! The part of a campaign that one of several machines runs.

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One of `count` equal parts.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Shard {
    /// The number of the part, from 0.
    pub(crate) index: u64,
    /// The number of parts.
    pub(crate) count: u64,
}

/// How CI systems and schedulers identify one of several parallel jobs: the variable with the job's
/// number, the number of the first job, and the variable with the count. Slurm works differently.
const ENGINES: [(&str, u64, &str); 4] = [
    ("FAULTLINE_SHARD_INDEX", 0, "FAULTLINE_SHARDS"),
    ("BUILDKITE_PARALLEL_JOB", 0, "BUILDKITE_PARALLEL_JOB_COUNT"),
    ("CI_NODE_INDEX", 1, "CI_NODE_TOTAL"),
    // Kubernetes does not tell a pod how many there are. The manifest must.
    ("JOB_COMPLETION_INDEX", 0, "FAULTLINE_SHARDS"),
];

impl Shard {
    /// The only part of work that is not divided.
    pub const WHOLE: Self = Self { index: 0, count: 1 };

    /// Whether the run at a place in the plan belongs to this part.
    pub fn has(self, place: u64) -> bool {
        place % self.count == self.index
    }

    /// Returns the part that an engine gives to this process.
    fn detect(variable: &dyn Fn(&str) -> Option<String>) -> Result<Self, String> {
        let engine = ENGINES.into_iter().find(|(index, ..)| variable(index).is_some());
        let Some((index_name, first, count_name)) = engine else { return Self::of_slurm(variable) };
        let number = |name| number(variable, index_name, name);
        let index = number(index_name)?.checked_sub(first).ok_or("the job index is too small")?;
        Self::new(index, number(count_name)?)
    }

    /// Returns the part of a task of a Slurm array. If some tasks of an array run again, Slurm
    /// counts only these, so the number of parts must come from the user.
    fn of_slurm(variable: &dyn Fn(&str) -> Option<String>) -> Result<Self, String> {
        const TASK: &str = "SLURM_ARRAY_TASK_ID";
        variable(TASK).ok_or("no job index found in the environment")?;
        let number = |name| number(variable, TASK, name);
        let task = number(TASK)?;
        if variable("FAULTLINE_SHARDS").is_some() {
            let count = number("FAULTLINE_SHARDS")?;
            return Self::new(task.checked_rem(count).unwrap_or_default(), count);
        }

        let first = number("SLURM_ARRAY_TASK_MIN")?;
        let count = number("SLURM_ARRAY_TASK_COUNT")?;
        // If the last number is not given, assume that the array has no gaps.
        let last = number("SLURM_ARRAY_TASK_MAX").unwrap_or_else(|_| first + count - count.min(1));
        let step = number("SLURM_ARRAY_TASK_STEP").unwrap_or(1).max(1);
        let has_gaps = last.saturating_sub(first) / step + 1 != count;
        let is_single_later_task = count <= 1 && first > 1;
        if has_gaps || is_single_later_task {
            let why = "this job array has gaps, or is part of an earlier array: set FAULTLINE_SHARDS \
                 to the total number of shards, as in FAULTLINE_SHARDS=50 sbatch --array=7 …";
            return Err(why.into());
        }
        Self::new(task.saturating_sub(first) / step, count)
    }

    fn new(index: u64, count: u64) -> Result<Self, String> {
        if index < count {
            Ok(Self { index, count })
        } else {
            Err(format!("there is no shard {} of {count}", index.saturating_add(1)))
        }
    }
}

/// Returns the number in a variable that must be set beside another one.
fn number(
    variable: &dyn Fn(&str) -> Option<String>,
    beside: &str,
    name: &str,
) -> Result<u64, String> {
    let text = variable(name).ok_or_else(|| format!("{beside} is set, but {name} is not"))?;
    text.trim().parse::<u64>().map_err(|_| format!("{name}={text} is not a number"))
}

/// As `--shard` takes it: `2/8`.
impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.index.saturating_add(1), self.count)
    }
}

impl FromStr for Shard {
    type Err = String;

    /// Parses `2/8`, the second of eight parts, or `auto`.
    fn from_str(text: &str) -> Result<Self, String> {
        if text == "auto" {
            return Self::detect(&|name| std::env::var(name).ok());
        }
        let shape = "write I/N, such as 2/8, or auto";
        let (number, count) = text.split_once('/').ok_or(shape)?;
        let number: u64 = number.parse().map_err(|_| shape)?;
        let index = number.checked_sub(1).ok_or("shards are numbered from 1")?;
        let count: u64 = count.parse().map_err(|_| shape)?;
        Self::new(index, count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_have_every_run_once() {
        let parts: Vec<Shard> = ["1/3", "2/3", "3/3"].map(|text| text.parse().unwrap()).into();
        for place in 0..20 {
            assert_eq!(parts.iter().filter(|part| part.has(place)).count(), 1);
        }
        for wrong in ["0/3", "4/3", "1/0", "1", "a/b", ""] {
            assert!(wrong.parse::<Shard>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn engines_report_the_part() {
        let detected = |variables: &[(&str, &str)]| {
            let value = |name: &str| variables.iter().find(|(known, _)| *known == name);
            Shard::detect(&|name| value(name).map(|(_, value)| value.to_string()))
        };
        let second_of_four = Ok(Shard { index: 1, count: 4 });
        let slurm = [
            ("SLURM_ARRAY_TASK_ID", "11"),
            ("SLURM_ARRAY_TASK_MIN", "10"),
            ("SLURM_ARRAY_TASK_COUNT", "4"),
        ];
        assert_eq!(detected(&slurm), second_of_four);
        let array = |task, first, last, count, more: &[(&'static str, &'static str)]| {
            let range = [
                ("SLURM_ARRAY_TASK_ID", task),
                ("SLURM_ARRAY_TASK_MIN", first),
                ("SLURM_ARRAY_TASK_MAX", last),
                ("SLURM_ARRAY_TASK_COUNT", count),
            ];
            detected(&[&range[..], more].concat())
        };
        assert_eq!(array("11", "10", "13", "4", &[]), second_of_four);
        assert_eq!(array("2", "0", "6", "4", &[("SLURM_ARRAY_TASK_STEP", "2")]), second_of_four);
        // Tasks 1, 2, 7 and 9; and one task that runs again.
        let parts = [("FAULTLINE_SHARDS", "4")];
        for (task, first, last, count) in [("2", "1", "9", "4"), ("5", "5", "5", "1")] {
            assert!(array(task, first, last, count, &[]).unwrap_err().contains("FAULTLINE_SHARDS"));
        }
        assert_eq!(array("1", "1", "1", "1", &parts), second_of_four);
        assert_eq!(array("5", "5", "5", "1", &parts), second_of_four);
        assert_eq!(detected(&[("CI_NODE_INDEX", "2"), ("CI_NODE_TOTAL", "4")]), second_of_four);
        let kubernetes = [("JOB_COMPLETION_INDEX", "1"), ("FAULTLINE_SHARDS", "4")];
        assert_eq!(detected(&kubernetes), second_of_four);
        let missing = detected(&kubernetes[..1]).unwrap_err();
        assert_eq!(missing, "JOB_COMPLETION_INDEX is set, but FAULTLINE_SHARDS is not");
        assert!(detected(&[]).is_err());
    }
}
