//! Validates a workload that parsed correctly, and reports all errors at once.

use std::collections::BTreeMap;
use std::time::Duration;

use faultline_spec::workload::{
    Fault, NODES_MAX, ROLE_NODES_MAX, VOTERS_MAX, Workload, latest_generator,
};
use faultline_spec::yaml::{Diagnostic, Node, Segment, suggest};

/// The most nodes of a program for Maelstrom, which are small.
const SMALL_NODES_MAX: u32 = 100;
const CLIENTS_MAX: u32 = 1_000;
/// The maximum number of runs that a workload can ask for.
const RUNS_MAX: u32 = 10_000;
/// The longest run with faults.
const DAY: Duration = Duration::from_secs(24 * 3_600);
/// The maximum of `retry_for`, because an operation without a response can delay the end of a run
/// this long.
const RETRY_FOR_MAX: Duration = Duration::from_secs(30);

/// Returns all errors, in the order of the file.
pub(super) fn validate(workload: &Workload, map: &Node) -> Vec<Diagnostic> {
    let mut check = Validation { workload, map, problems: Vec::new() };
    check.name();
    check.system();
    check.sizes();
    check.work();
    check.suite();
    check.guarantees();
    for number in 0..workload.faults.len() {
        check.rule(number);
    }
    check.number_of_faults();
    check.checks();
    check.expectations();
    check.problems.sort_by_key(|problem| problem.place);
    // All rules of a guarantee have its position.
    check.problems.dedup();
    check.problems
}

/// Whether a character may stand in the name of a workload, which names directories, too.
pub(super) fn is_plain(c: char) -> bool {
    c.is_alphanumeric() || "-_.".contains(c)
}

/// Returns why the name of a workload is invalid, if it is.
pub fn problem_with_name(workload: &Workload) -> Option<String> {
    first_problem(workload, |check| check.name())
}

/// Returns why a fault from elsewhere, such as the schedule of a run, does not fit a workload.
/// Returns None if it does.
pub fn problem_with(workload: &Workload, fault: &Fault) -> Option<String> {
    first_problem(workload, |check| check.fault(&[], fault))
}

fn first_problem(workload: &Workload, check: impl FnOnce(&mut Validation<'_>)) -> Option<String> {
    let map = Node::nowhere();
    let mut validation = Validation { workload, map: &map, problems: Vec::new() };
    check(&mut validation);
    validation.problems.into_iter().next().map(|problem| problem.message)
}

struct Validation<'a> {
    workload: &'a Workload,
    map: &'a Node,
    problems: Vec<Diagnostic>,
}

/// Builds a path of keys and indices: `path!["faults", 3, "for"]`.
macro_rules! path {
    ($($segment:expr),*) => { [$(Segment::from($segment)),*] };
}

mod checks;
mod expectations;
mod faults;
mod guarantees;
mod maelstrom;
mod sequence;
mod suite;
mod support;
mod system;

pub(super) use self::faults::step_path;
pub use self::support::unsupported_in_simulation;

/// Returns a path with more segments appended.
fn extended<const N: usize>(path: &[Segment], more: [Segment; N]) -> Vec<Segment> {
    path.iter().cloned().chain(more).collect()
}

impl Validation<'_> {
    /// Records an error at `path` unless the condition holds.
    fn require(&mut self, holds: bool, path: &[Segment], message: impl Into<String>) {
        if !holds {
            let place = Some(self.map.at(path).place);
            self.problems.push(Diagnostic { place, message: message.into() });
        }
    }

    fn name(&mut self) {
        let name = &self.workload.name;
        let is_valid = !name.is_empty() && !name.starts_with('.') && name.chars().all(is_plain);
        let message = format!(
            "invalid workload name `{name}`: use letters, digits, `-`, `_` and `.` (`name` \
             defaults to the file name)"
        );
        self.require(is_valid, &path!["name"], message);
        // The name of the run directory adds time and seed, and must still be a valid file name.
        self.require(name.len() <= 200, &path!["name"], "a name has at most 200 characters");
    }

    fn nodes(&mut self) {
        let system = &self.workload.system;
        let path = path!["system", "nodes"];
        let roles = system.facts.as_ref().map(|file| file.roles(system.nodes));
        let Some(roles) = roles.filter(|roles| !roles.is_empty()) else {
            let most = if system.maelstrom.is_some() { SMALL_NODES_MAX } else { NODES_MAX };
            let message = format!("a cluster has 1 to {most} nodes");
            return self.require((1..=most).contains(&system.nodes), &path, message);
        };
        for role in &roles {
            let message = format!("set `nodes`: the role `{}` has no `count`", role.name);
            self.require(!role.nodes.is_empty(), &path, message);
        }
        let layout = system.layout();
        let fits = layout.nodes.len() <= ROLE_NODES_MAX as usize
            && layout.voters().len() <= VOTERS_MAX as usize;
        let message =
            format!("a cluster has at most {ROLE_NODES_MAX} nodes, of which {VOTERS_MAX} vote");
        self.require(fits, &path, message);
    }

    fn sizes(&mut self) {
        self.nodes();
        self.node_settings();
        self.client_settings();
        self.runs_and_duration();
    }

    fn node_settings(&mut self) {
        let system = &self.workload.system;
        for (key, timeout) in [
            ("election_timeout", system.election_timeout),
            ("first_election_timeout", system.first_election_timeout),
        ] {
            let long_enough = timeout.is_none_or(|timeout| timeout >= Duration::from_millis(100));
            let message = "must be at least 100ms, because heartbeats are sent every 50ms";
            self.require(long_enough, &path!["system", key], message);
        }
        let voters = system.layout().voters().len() as u32;
        let members = system.members.is_none_or(|members| members > 0 && members == voters);
        let message = "must be from 1 to the number of nodes";
        self.require(members, &path!["system", "members"], message);
        let is_some_entries = system.snapshot_entries != Some(0);
        let message = "a snapshot covers at least one entry";
        self.require(is_some_entries, &path!["system", "snapshot_entries"], message);
        for (key, message) in system.limits.unwrap_or_default().problems() {
            self.require(false, &path!["system", "limits", key], message);
        }
    }

    fn client_settings(&mut self) {
        let Workload { system, clients, .. } = self.workload;
        let count = path!["clients", "count"];
        self.require(clients.count > 0, &count, "at least one client is needed");
        self.require(
            clients.count <= CLIENTS_MAX,
            &count,
            format!("at most {CLIENTS_MAX} clients"),
        );

        let rate = path!["clients", "rate"];
        // Users of Maelstrom set a rate of 0 to watch an election without clients.
        let may_idle = system.maelstrom.is_some();
        self.require(clients.rate > 0.0 || may_idle, &rate, "a rate of 0 sends no operations");
        self.require(clients.rate == 0.0 || clients.rate >= 0.01, &rate, "at least 0.01/s");
        self.require(clients.rate <= 1e6, &rate, "at most 1000000/s");

        let timeout = path!["clients", "timeout"];
        self.require(
            !clients.timeout.is_zero(),
            &timeout,
            "with a timeout of 0 no operation can succeed",
        );
        let retry_for = clients
            .retry_for
            .is_none_or(|retry_for| retry_for > clients.timeout && retry_for <= RETRY_FOR_MAX);
        let message = "must be longer than the timeout of one attempt, and at most 30s";
        self.require(retry_for, &path!["clients", "retry_for"], message);

        let is_known = clients.generator == latest_generator();
        let message = "only version 2 exists: remove `generator`, after which a seed may give other \
                       operations";
        self.require(is_known, &path!["clients", "generator"], message);
    }

    fn runs_and_duration(&mut self) {
        let runs = self.workload.runs.is_none_or(|runs| (1..=RUNS_MAX).contains(&runs));
        self.require(runs, &path!["runs"], format!("must be from 1 to {RUNS_MAX}"));

        let duration = self.workload.duration;
        let length = path!["duration"];
        self.require(!duration.is_zero(), &length, "the duration must be above 0");
        let is_without_faults = self.workload.faults.is_empty();
        let message = "must be at most a day, or 31 days for a run without faults";
        self.require(duration <= DAY || is_without_faults, &length, message);
    }

    fn work(&mut self) {
        let work = &self.workload.workload;
        if work.suite().is_none() {
            self.mix();
        }
        for (keys, message) in work.problems() {
            self.require(false, &[&path!["workload"], &keys[..]].concat(), message);
        }
        if let Some(setup) = work.setup() {
            let early = self.workload.system.first_election_timeout.is_some();
            let message = format!("{setup} before the first fault, which needs a leader");
            self.require(!early, &path!["system", "first_election_timeout"], message);
        }
        let is_possible = work.zero != Some(true) || self.workload.writes_zero();
        let message = "clients never write 0 with `initial` or `copies`";
        self.require(is_possible, &path!["workload", "zero"], message);
    }

    fn mix(&mut self) {
        let work = &self.workload.workload;
        let known = &work.mixed()[..];
        let unknown = |name: &&String| !known.contains(&name.as_str());
        for name in work.mix.iter().flat_map(BTreeMap::keys).filter(unknown) {
            let place = self.map.at(&path!["workload", "mix"]).key(name);
            let message = format!("unknown key `{name}` in `mix`{}", suggest(name, known));
            self.problems.push(Diagnostic { place, message });
        }
        let nothing = work.mix.is_some() && work.weights().iter().all(|(_, weight)| *weight == 0);
        let message = match known {
            [] => {
                "`mix` does not apply to locks: each client alternates between acquire and \
                 release"
            }
            _ => "at least one operation must have a weight above 0",
        };
        self.require(!nothing, &path!["workload", "mix"], message);
    }
}
