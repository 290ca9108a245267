//! Campaign files: which workloads run with which seeds, programs and settings.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use faultline_spec::yaml::{self, Diagnostic, Diagnostics, FileKind, Node, Segment, Setting};
use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

/// A campaign file. Every workload runs with every program and every set of values. Paths are
/// relative to the file.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CampaignFile {
    /// Workload files, directories, or glob patterns.
    pub workloads: Vec<PathBuf>,
    /// The first and the last seed of each workload, as in `1..20`.
    #[serde(default, deserialize_with = "scalar")]
    seeds: Option<String>,
    /// Binaries that each replace the program of the nodes, as `--node-bin` does.
    #[serde(default)]
    pub programs: Vec<PathBuf>,
    /// Lists of overrides, as for `--set`. An empty list leaves the workloads unchanged.
    #[serde(default)]
    pub set: Vec<Vec<String>>,
}

impl CampaignFile {
    /// Reads the campaign file, if that is what the only path leads to. Other paths are workloads.
    pub fn read(paths: &[PathBuf]) -> Result<Self, Diagnostics> {
        let [path] = paths else { return Ok(Self::of(paths)) };
        let text = if path.is_file() { yaml::read(path, "campaign")? } else { String::new() };
        if FileKind::of(&text) != Some(FileKind::Campaign) {
            return Ok(Self::of(paths));
        }
        let (mut file, map): (Self, Node) = yaml::parse(path, &text)?;
        let problems = file.problems(&map);
        if !problems.is_empty() {
            return Err(Diagnostics::new(path, &text, problems));
        }
        let directory = path.parent().unwrap_or_else(|| Path::new(""));
        let paths = file.workloads.iter_mut().chain(&mut file.programs);
        paths.for_each(|path| *path = directory.join(&*path));
        Ok(file)
    }

    fn of(workloads: &[PathBuf]) -> Self {
        Self { workloads: workloads.into(), ..Self::default() }
    }

    /// Returns the seeds, if the file names any.
    pub fn seeds(&self) -> Option<RangeInclusive<u64>> {
        self.seeds.as_deref().and_then(|text| seeds(text).ok())
    }

    /// Finds malformed seeds and settings. `map` locates them in the file.
    fn problems(&self, map: &Node) -> Vec<Diagnostic> {
        let problem =
            |path: &[Segment], message| Diagnostic { place: Some(map.at(path).place), message };
        let mut problems = Vec::new();
        if let Some(text) = &self.seeds
            && let Err(message) = seeds(text)
        {
            problems.push(problem(&[Segment::Key("seeds".into())], message));
        }
        for (index, settings) in self.set.iter().enumerate() {
            let path = [Segment::Key("set".into()), Segment::Index(index)];
            for text in settings {
                if let Err(message) = Setting::from_argument(text) {
                    problems.push(problem(&path, message));
                }
            }
        }
        problems
    }
}

/// Reads a number as the text that was written, so that [`seeds`] says what to write instead.
fn scalar<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    match serde_yaml::Value::deserialize(deserializer)? {
        serde_yaml::Value::String(text) => Ok(Some(text)),
        serde_yaml::Value::Number(number) => Ok(Some(number.to_string())),
        _ => Err(D::Error::custom(SEEDS_SHAPE)),
    }
}

const SEEDS_SHAPE: &str = "write FIRST..LAST, such as 1..100";

/// Parses `1..100`.
pub fn seeds(text: &str) -> Result<RangeInclusive<u64>, String> {
    let wrong = || SEEDS_SHAPE.to_string();
    let (first, last) = text.split_once("..").ok_or_else(wrong)?;
    let number = |text: &str| text.parse::<u64>().map_err(|_| wrong());
    let first = number(first)?;
    let last = number(last)?;
    if first > last { Err(wrong()) } else { Ok(first..=last) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<CampaignFile, String> {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("c.yaml");
        std::fs::write(&path, text).unwrap();
        CampaignFile::read(&[path]).map_err(|error| error.to_string())
    }

    #[test]
    fn campaign_file_is_distinguished_from_a_workload() {
        let file = read("workloads: [a.yaml]\nseeds: 2..5\nprograms: [bin/x]\n").unwrap();
        assert!(file.workloads[0].is_absolute() && file.workloads[0].ends_with("a.yaml"));
        assert!(file.programs[0].ends_with("bin/x"));
        assert_eq!(file.seeds(), Some(2..=5));
        let workload = read("workload: { kind: register }\n").unwrap();
        assert!(workload.workloads[0].ends_with("c.yaml"));
    }

    #[test]
    fn errors_are_refused_with_their_place() {
        let check = |text: &str, expected: &str| {
            let error = read(&format!("workloads: [a.yaml]\n{text}\n")).unwrap_err();
            assert!(error.contains(expected), "{error}");
        };
        check("seeds: 5", "c.yaml:2:8: write FIRST..LAST, such as 1..100");
        check("seeds: [1, 5]", "c.yaml:2:8: write FIRST..LAST, such as 1..100");
        check("seeds: 5..1", "c.yaml:2:8: write FIRST..LAST");
        check("set: [[clients.rate]]", "c.yaml:2:7: write KEY.KEY=VALUE");
        check("program: x", "c.yaml:2:1: unknown key `program`; did you mean `programs`?");
    }
}
