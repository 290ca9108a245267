//! Distinguishes the kinds of YAML files, by their keys.

use clap::ValueEnum;

use super::spans::Node;

/// A kind of file that this program reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum FileKind {
    Workload,
    System,
    Audit,
    Campaign,
    Object,
    Guarantee,
}

impl FileKind {
    /// Returns the keys that are typical of this kind. No other kind has the first one.
    fn keys(self) -> &'static [&'static str] {
        match self {
            Self::Workload => &["workload", "system", "clients", "duration", "faults", "checks"],
            Self::System => &["node", "ready", "leader", "digest", "hooks", "members", "clients"],
            Self::Audit => &["bugs", "generic", "harness", "expect"],
            Self::Campaign => &["workloads", "seeds", "programs", "set"],
            Self::Object => &["operations", "state", "consistency"],
            Self::Guarantee => &["promise", "min_nodes"],
        }
    }

    /// Returns the intended kind of a file, even if its keys are misspelt. None if it is some other
    /// YAML file. One that is no YAML may be intended as a workload.
    pub fn of(text: &str) -> Option<Self> {
        let Ok(map) = Node::map(text) else { return Some(Self::Workload) };
        let keys: Vec<&str> = map.keys().collect();
        let kinds = Self::value_variants().iter().copied();
        if let Some(certain) = kinds.clone().find(|kind| keys.contains(&kind.keys()[0])) {
            return Some(certain);
        }
        let has_other_nodes = keys.contains(&"roles") || keys.contains(&"extends");
        if has_other_nodes {
            return Some(Self::System);
        }

        let likeness = |kind: Self| {
            let is_meant = |known: &&&str| keys.iter().any(|key| is_misspelt(key, known));
            let has_first = kind.keys().first().is_some_and(|first| is_meant(&first));
            kind.keys().iter().filter(is_meant).count() + usize::from(has_first)
        };
        // Of equals the last one counts.
        kinds.rev().max_by_key(|kind| likeness(*kind)).filter(|kind| likeness(*kind) > 1)
    }
}

/// Whether a key may be a misspelling of a known one.
fn is_misspelt(key: &str, known: &str) -> bool {
    let distance = strsim::damerau_levenshtein(&key.to_lowercase(), known);
    // Short words resemble too many others.
    distance <= (known.len() - 1) / 4
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_kind_is_detected_despite_misspelt_keys() {
        for (text, kind) in [
            ("workload: {}", Some(FileKind::Workload)),
            ("Workload: {}", Some(FileKind::Workload)),
            ("wrokload: {}", Some(FileKind::Workload)),
            ("system: {}\nclients: {}\nduration: 5s", Some(FileKind::Workload)),
            ("faults: [", Some(FileKind::Workload)),
            ("node: {}\nclients: {}", Some(FileKind::System)),
            ("extends: minio\nclients: {}", Some(FileKind::System)),
            ("roles: {}", Some(FileKind::System)),
            ("Node: {}\nready: {}\nclients: {}", Some(FileKind::System)),
            ("workloads: [a.yaml]", Some(FileKind::Campaign)),
            ("Workloads: [a.yaml]\nseeds: 1..5", Some(FileKind::Campaign)),
            ("bugs: {}", Some(FileKind::Audit)),
            ("state: 0\noperations: {}", Some(FileKind::Object)),
            ("services: {}\nnetworks: {}\nvolumes: {}", None),
            ("on: push\nname: CI\njobs: {}", None),
            ("- a\n- b", None),
        ] {
            assert_eq!(FileKind::of(text), kind, "{text}");
        }
    }
}
