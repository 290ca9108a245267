//! `kind: commands`: the user's own tests (`docs/own-tests.md`).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::models::Model;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{FinalStep, Generator, Kind, Operation, Profile, Work};
use crate::check::Check;
use crate::template::Template;
use crate::yaml::units;

/// The longest wait for the setup record.
const SETUP_MAX: Duration = Duration::from_secs(3_600);

pub(super) struct Commands;

impl Kind for Commands {
    fn profile(&self) -> Profile {
        let keys = &[
            "template",
            "first",
            "drivers",
            "eventually",
            "test",
            "prepare_for",
            "on",
            "directory",
            "environment",
            "await_setup",
            "drivers_may_fail",
            "info_exits",
            "info_output",
            "ok_output",
            "require",
        ];
        // This model accepts operations of any name.
        Profile { keys, ..Profile::new(Model::Availability, &[], &[Check::Commands]) }
    }

    fn generate(&self, _: &mut Generator) -> Operation {
        unreachable!("a suite has its own scheduler, and no clients")
    }

    fn final_steps(&self, _: &Work, _: &str, _: usize) -> Vec<FinalStep> {
        Vec::new()
    }

    fn examples(&self, _: &str) -> Vec<Operation> {
        Vec::new()
    }

    fn functions(&self, _: &Work) -> Vec<(&'static str, u32)> {
        vec![("driver", 1), ("anytime", 1)]
    }
}

/// Test programs that serve as workload and oracle.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Suite {
    /// An Antithesis test template, or a directory of templates of which the seed picks one. An
    /// absolute path is looked up in the images of the nodes first.
    pub template: Option<Template>,
    /// Commands that run once, in order, before the faults.
    pub first: Option<Vec<Vec<Template>>>,
    /// Commands that run repeatedly and concurrently, under faults.
    pub drivers: Option<Vec<Vec<Template>>>,
    /// Commands that run once, in order, after the heal.
    pub eventually: Option<Vec<Vec<Template>>>,
    /// The roles or nodes in which commands run, and whose faults they share. By default they run
    /// in the nodes whose image has the template, or else beside the cluster.
    pub on: Option<Names>,
    /// Where relative paths begin; defaults to the directory of the file that names the commands.
    pub directory: Option<PathBuf>,
    /// More environment variables for the commands.
    pub environment: Option<BTreeMap<String, Template>>,
    /// How long to wait for the setup record of an SDK. By default none is needed.
    #[serde(default, with = "units::SomeDurationText")]
    pub await_setup: Option<Duration>,
    /// When drivers may exit with any code; default `never`.
    pub drivers_may_fail: Option<MayFail>,
    /// The exit codes that are *info*, such as that of a broken connection.
    pub info_exits: Option<Vec<u8>>,
    /// A regular expression: a nonzero exit is *info* if the output matches it.
    pub info_output: Option<String>,
    /// A regular expression: a driver or final command succeeds only if its output matches it.
    pub ok_output: Option<String>,
    /// The messages of the assertions that every run must reach, or `all`.
    pub require: Option<Names>,
    /// The kinds of fault for which nodes are prepared at their start, so that commands can request
    /// them: `disk`, `power_loss`, `messages`, `members` and `replace`. For an existing cluster,
    /// list every kind of fault that commands request.
    pub prepare_for: Option<Vec<String>>,
    /// The command that runs once in place of drivers. Only a workload can name it.
    #[serde(skip)]
    pub test: Option<Vec<Template>>,
    /// The time limit of the first and the final commands.
    #[serde(skip)]
    pub long_timeout: Duration,
}

/// When drivers may fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MayFail {
    /// Only as `info_exits` and `info_output` allow.
    Never,
    /// From the start of a fault until it has healed and the driver succeeds again.
    DuringIncidents,
}

/// A name, or a list of names.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a string or a list of strings")]
pub enum Names {
    One(String),
    List(Vec<String>),
}

impl Names {
    pub fn as_slice(&self) -> &[String] {
        match self {
            Self::One(name) => std::slice::from_ref(name),
            Self::List(names) => names,
        }
    }
}

impl Suite {
    /// Returns the suite of a workload in the directory `here`. Its keys override those of `base`,
    /// which a system file in `there` has.
    pub fn merged(work: Work, here: &Path, mut base: Self, there: &Path) -> Self {
        if work.test.is_some() {
            // The other keys describe the system file's own commands.
            base = Self {
                environment: base.environment,
                await_setup: base.await_setup,
                ..Self::default()
            };
        }

        // A template excludes lists of commands, so either one replaces the other in `base`.
        let has_lists = work.first.is_some() || work.drivers.is_some() || work.eventually.is_some();
        if work.template.is_some() {
            base.first = None;
            base.drivers = None;
            base.eventually = None;
        }
        let base_template = if has_lists { None } else { base.template };

        // Relative paths begin at the file that names the commands.
        let has_own_commands = has_lists || work.template.is_some() || work.test.is_some();
        let directory = match work.directory {
            Some(directory) => here.join(directory),
            None if has_own_commands => here.into(),
            None => there.join(base.directory.unwrap_or_default()),
        };
        Self {
            template: work.template.or(base_template),
            first: work.first.or(base.first),
            drivers: work.drivers.or(base.drivers),
            eventually: work.eventually.or(base.eventually),
            on: work.on.or(base.on),
            directory: Some(directory),
            environment: Some(
                [base.environment, work.environment].into_iter().flatten().flatten().collect(),
            ),
            await_setup: work.await_setup.or(base.await_setup),
            drivers_may_fail: work.drivers_may_fail.or(base.drivers_may_fail),
            info_exits: work.info_exits.or(base.info_exits),
            info_output: work.info_output.or(base.info_output),
            ok_output: work.ok_output.or(base.ok_output),
            require: work.require.or(base.require),
            prepare_for: work.prepare_for.or(base.prepare_for),
            test: work.test.map(|words| words.iter().map(|it| Template::literal(it)).collect()),
            long_timeout: base.long_timeout,
        }
    }

    /// Whether its test runs outside the harness, between `faultline up` and `down`.
    pub fn is_detached(&self) -> bool {
        self.test.as_ref().is_some_and(Vec::is_empty)
    }

    /// Returns where its relative paths begin.
    pub fn directory(&self) -> &Path {
        self.directory.as_deref().unwrap_or_else(|| Path::new("."))
    }

    /// Returns the commands of `first`, `drivers`, `eventually` and `test`, each with its key.
    pub fn listed(&self) -> impl Iterator<Item = (&'static str, &Vec<Template>)> {
        let lists =
            [("first", &self.first), ("drivers", &self.drivers), ("eventually", &self.eventually)];
        let lists = lists
            .into_iter()
            .flat_map(|(key, list)| list.iter().flatten().map(move |it| (key, it)));
        lists.chain(self.test.iter().map(|words| ("test", words)))
    }

    /// Returns the errors, each with its key.
    pub fn problems(&self) -> Vec<(&'static str, String)> {
        let mut found = Vec::new();
        let mut refuse = |is_wrong: bool, key, message: &str| {
            if is_wrong {
                found.push((key, message.to_string()));
            }
        };
        let has_drivers = self.listed().any(|(key, _)| key == "drivers");
        let message =
            "name the commands: set `drivers`, as in `drivers: [[pytest, -x]]`, or `template`";
        refuse(self.template.is_none() && !has_drivers && self.test.is_none(), "drivers", message);
        let is_scheduled = has_drivers || self.template.is_some() || self.on.is_some();
        let message = "`test` cannot be combined with `drivers`, `template` or `on`";
        refuse(self.test.is_some() && is_scheduled, "test", message);

        let message = "`template` cannot be combined with `first`, `drivers` or `eventually`";
        refuse(self.template.is_some() && self.listed().next().is_some(), "template", message);
        // `faultline up` has a `test` without a command.
        let commands = self.listed().filter(|(key, _)| *key != "test");
        for (key, words) in commands {
            refuse(words.is_empty(), key, "a command is empty");
        }

        let has_zero = self.info_exits.iter().flatten().any(|code| *code == 0);
        refuse(has_zero, "info_exits", "exit code 0 is a success");
        let is_nowhere = self.on.as_ref().is_some_and(|on| on.as_slice().is_empty());
        refuse(is_nowhere, "on", "name at least one role or node");
        refuse(self.await_setup > Some(SETUP_MAX), "await_setup", "must be at most 1h");

        for (key, pattern) in [("info_output", &self.info_output), ("ok_output", &self.ok_output)] {
            match pattern.as_deref().map(regex::Regex::new) {
                Some(Ok(regex)) => {
                    refuse(regex.is_match(""), key, "this also matches an empty output")
                }
                Some(Err(error)) => {
                    refuse(true, key, &format!("invalid regular expression: {error}"))
                }
                None => {}
            }
        }
        found
    }
}
