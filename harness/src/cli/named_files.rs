//! Checks the programs and workloads that the file of a campaign or an audit names.

use std::path::{Path, PathBuf};

use faultline_os::processes::executable;
use faultline_results::reference::Group;
use faultline_search::audit::AuditList;
use faultline_search::campaign::CampaignFile;
use faultline_search::runner::Variant;
use faultline_spec::yaml::{self, Diagnostic, Diagnostics, FileKind, Node, Segment, Setting};
use faultline_systems::load;

/// A file that names others, and what is wrong with those.
struct NamedFiles<'a> {
    path: &'a Path,
    text: String,
    map: Node,
    /// What the file changes of all its workloads.
    variant: Variant,
    problems: Vec<Diagnostic>,
}

/// A place in the file.
type At<'a> = &'a [Segment];

/// Checks the files of a campaign, each workload with all of its settings.
pub(super) fn of_campaign(path: &Path) -> Result<(), Diagnostics> {
    let campaign = CampaignFile::read(&[path.into()])?;
    let mut files = NamedFiles::of(path)?;
    for (place, program) in campaign.programs.iter().enumerate() {
        files.program(&[key("programs"), Segment::Index(place)], program);
    }
    // Whether a program can replace that of a system does not depend on which one it is.
    files.variant.program = campaign.programs.first().cloned();
    for (place, named) in campaign.workloads.iter().enumerate() {
        let at = [key("workloads"), Segment::Index(place)];
        if campaign.set.is_empty() {
            files.workloads(&at, named, &at, &[]);
        }
        for (number, set) in campaign.set.iter().enumerate() {
            files.workloads(&at, named, &[key("set"), Segment::Index(number)], set);
        }
    }
    files.result()
}

/// Checks the files of an audit. The recipe of a bug runs with its settings.
pub(super) fn of_audit(path: &Path) -> Result<(), Diagnostics> {
    let list = AuditList::read(path, &Group::Checks.names())?;
    let mut files = NamedFiles::of(path)?;
    if let Some(program) = &list.program {
        files.program(&[key("program")], program);
    }
    for (place, named) in list.generic.iter().enumerate() {
        let at = [key("generic"), Segment::Index(place)];
        files.workloads(&at, named, &at, &[]);
    }
    for (name, bug) in &list.bugs {
        let at = |word| [key("bugs"), key(name), key(word)];
        if let Some(program) = &bug.program {
            files.program(&at("program"), program);
        }
        if let Some(recipe) = &bug.recipe {
            files.workloads(&at("recipe"), recipe, &at("set"), &bug.set);
        }
    }
    for (mutant, recipe) in &list.harness {
        let at = [key("harness"), key(&mutant.name())];
        files.workloads(&at, recipe, &at, &[]);
    }
    files.result()
}

fn key(name: &str) -> Segment {
    Segment::Key(name.into())
}

impl<'a> NamedFiles<'a> {
    fn of(path: &'a Path) -> Result<Self, Diagnostics> {
        let text = yaml::read(path, "file")?;
        let map = Node::map(&text).unwrap_or_else(|_| Node::nowhere());
        Ok(Self { path, text, map, variant: Variant::default(), problems: Vec::new() })
    }

    fn problem(&mut self, at: At<'_>, message: String) {
        let problem = Diagnostic { place: Some(self.map.at(at).place), message };
        if !self.problems.contains(&problem) {
            self.problems.push(problem);
        }
    }

    fn program(&mut self, at: At<'_>, program: &Path) {
        if let Err(reason) = executable(program) {
            self.problem(at, reason);
        }
    }

    /// Checks the workloads that a path or a pattern matches. Errors in a workload are reported at
    /// `at`, and errors in the settings at `set`.
    fn workloads(&mut self, at: At<'_>, named: &PathBuf, set: At<'_>, settings: &[String]) {
        let files = match load::find(std::slice::from_ref(named), &[FileKind::Workload]) {
            Ok(files) => files,
            Err(reason) => return self.problem(at, reason),
        };
        let settings = settings.iter().map(|text| Setting::parse(text));
        let settings = match settings.collect::<Result<Vec<_>, _>>() {
            Ok(settings) => settings,
            Err(reason) => return self.problem(set, reason),
        };
        for file in files {
            let wrong = match load::load_with(&file, &settings, None) {
                Ok(workload) => {
                    if let Err(reason) = self.variant.check(&workload) {
                        self.problem(at, reason);
                    }
                    continue;
                }
                Err(wrong) => wrong,
            };
            for Diagnostic { place, message } in wrong.problems {
                let file = file.display();
                match place {
                    None => self.problem(at, format!("{file}: {message}")),
                    Some(place) if place.is_in_setting() => {
                        self.problem(set, format!("{message} ({file})"));
                    }
                    Some(place) => {
                        let line = place.line;
                        let column = place.column;
                        self.problem(at, format!("{file}:{line}:{column}: {message}"));
                    }
                }
            }
        }
    }

    fn result(self) -> Result<(), Diagnostics> {
        let Self { path, text, problems, .. } = self;
        if problems.is_empty() { Ok(()) } else { Err(Diagnostics::new(path, &text, problems)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WORKLOAD: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 5/s }\n\
                            workload: { kind: register, keys: 1 }\nduration: 1s\n";

    /// Checks a file beside a workload `w.yaml`.
    fn problems(check: fn(&Path) -> Result<(), Diagnostics>, text: &str) -> String {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("w.yaml"), WORKLOAD).unwrap();
        std::fs::write(directory.path().join("plain"), "").unwrap();
        let path = directory.path().join("f.yaml");
        std::fs::write(&path, text).unwrap();
        check(&path).err().map(|error| error.to_string()).unwrap_or_default()
    }

    #[test]
    fn campaign_names_workloads_programs_and_settings_that_exist() {
        let check = |text: &str, expected: &[&str]| {
            let found = problems(of_campaign, text);
            assert_eq!(found.is_empty(), expected.is_empty(), "{found}");
            expected.iter().for_each(|words| assert!(found.contains(words), "{found}"));
        };
        check("workloads: [w.yaml]\nprograms: [/bin/sh]\nset: [[], [duration=2s]]", &[]);
        check(
            "workloads: [w.yaml, v.yaml]",
            &["f.yaml:1:21: ", "v.yaml: cannot read the workload"],
        );
        check("workloads: ['x*.yaml']", &["f.yaml:1:13: ", "no workload matches"]);
        check(
            "workloads: [w.yaml]\nprograms: [gone, plain]",
            &["2:12: ", "2:18: ", "plain: not an"],
        );
        check(
            "workloads: [w.yaml]\nset: [[], [duraton=2s]]",
            &["f.yaml:2:11: unknown key `duraton`; did you mean `duration`?"],
        );
    }

    #[test]
    fn audit_names_workloads_programs_and_settings_that_exist() {
        let bug = |with: &str| {
            let text = format!("expect: [linearizable]\nbugs:\n  mine: {{ {with} }}\n");
            problems(of_audit, &text)
        };
        assert_eq!(bug("program: /bin/sh, recipe: w.yaml, set: [duration=2s]"), "");
        assert!(bug("program: gone").contains("f.yaml:3:20: "));
        assert!(bug("program: /bin/sh, recipe: v.yaml").contains("cannot read the workload"));
        assert!(bug("recipe: w.yaml, set: [duraton=2s]").contains("unknown key `duraton`"));
    }
}
