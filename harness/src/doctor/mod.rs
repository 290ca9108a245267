//! Finds out what this user may do on this machine, by trying it. Configuration is not read,
//! because it may not be in effect.

mod namespaces;
mod processes;
mod sockets;
mod system;

use std::path::Path;
use std::sync::LazyLock;

use faultline_spec::capability::Capability;
use faultline_spec::workload::fault::Requirement;
use faultline_spec::workload::{Fault, FaultRule, Workload};
use faultline_spec::yaml::Diagnostics;
use faultline_systems::load::object;
use faultline_systems::system_file::file::SystemFile;

pub(crate) use self::processes::{Sleeper, excludes_other_users};

/// The capabilities that every run needs: links, nodes that can be ended, and a durable run
/// directory.
const EVERY_RUN: &[Capability] = &[
    Capability::Udp,
    Capability::Descriptors,
    Capability::Signals,
    Capability::ParentDeath,
    Capability::Proc,
    Capability::Sync,
];

/// Why a capability that works for other nodes is missing.
pub(crate) const OTHER_USER: &str = "not for nodes with `user`, because root is restricted here";
/// As an unprivileged user, Faultline ignores `user`, and so needs no privilege over its nodes.
pub(crate) const OTHER_USER_REMEDY: &str =
    "run as an unprivileged user, in Docker with --user nobody";

/// Settings for the probes.
#[derive(Clone, Debug)]
pub(crate) struct ProbeSettings<'a> {
    /// The directory of runs, which may not exist yet.
    pub(crate) out: &'a Path,
    /// The number of nodes of a run.
    pub(crate) nodes: u32,
    /// Capabilities that are assumed to be missing, for tests.
    pub(crate) missing: &'a [Capability],
    /// The system whose nodes the faults are for, if it is known.
    pub(crate) system: Option<&'a SystemFile>,
}

/// What it takes to see what nodes write and sync.
const FOLLOWED_DISKS: &[Capability] = &[Capability::LossyDisk, Capability::FileCalls];

/// The cached probe of file calls. A test needs it twice, and each probe delays its cluster.
static FILE_CALLS: LazyLock<Result<String, String>> =
    LazyLock::new(faultline_os::disk::try_file_calls);

/// The result of probing a capability: how well it works, or why it does not.
#[derive(Clone, Debug)]
pub(crate) struct ProbeResult {
    pub(crate) capability: Capability,
    pub(crate) outcome: Result<String, String>,
}

impl ProbeSettings<'_> {
    /// Probes a capability.
    pub(crate) fn of(&self, capability: Capability) -> ProbeResult {
        ProbeResult { capability, outcome: self.outcome(capability) }
    }

    fn outcome(&self, capability: Capability) -> Result<String, String> {
        if self.missing.contains(&capability) {
            return Err("disabled by --pretend-missing".to_string());
        }
        if self.system.is_some_and(SystemFile::has_own_user) && excludes_other_users(capability) {
            return Err(OTHER_USER.to_string());
        }

        match capability {
            Capability::Udp => sockets::udp(),
            Capability::Descriptors => sockets::descriptors(self.nodes),
            Capability::Signals => processes::signals(),
            Capability::ParentDeath => processes::parent_death(),
            Capability::Proc => processes::proc(),
            Capability::Sync => system::sync(self.out),
            Capability::Ecn => sockets::ecn(),
            Capability::Refusal => sockets::refusal(),
            Capability::Stop => processes::stop(),
            Capability::Limits => processes::limits(),
            Capability::Clocks => processes::clocks(),
            Capability::UdpBatches => sockets::batches(),
            Capability::Wake => system::wake(),
            Capability::PidNamespace => faultline_os::processes::namespace::probe(),
            Capability::Switch => namespaces::switch(),
            Capability::LossyDisk => namespaces::lossy_disk(),
            Capability::FileCalls => FILE_CALLS.clone(),
        }
    }
}

/// Returns what needs a capability: every run, some faults or systems, or nothing.
pub(crate) fn needed_by(capability: Capability) -> Vec<&'static str> {
    if EVERY_RUN.contains(&capability) {
        return vec!["every run"];
    }
    let needing = Fault::requirements().filter(|fault| fault.needs.contains(&capability));
    let mut names = Vec::new();
    if capability == Capability::Switch {
        names.push("custom systems");
    }
    names.extend(needing.map(|fault| fault.name));
    names
}

/// Returns the missing capabilities of a run with this fault.
pub(crate) fn missing_for(fault: Requirement, findings: &[ProbeResult]) -> Vec<&ProbeResult> {
    missing(&[EVERY_RUN, fault.needs].concat(), findings)
}

fn missing<'a>(needs: &[Capability], findings: &'a [ProbeResult]) -> Vec<&'a ProbeResult> {
    let failed = |finding: &&ProbeResult| finding.outcome.is_err();
    findings.iter().filter(failed).filter(|finding| needs.contains(&finding.capability)).collect()
}

/// Returns why a workload cannot run on this machine, if so. Probes only the capabilities that it
/// needs.
pub(crate) fn refusal(
    file: &Path,
    workload: &Workload,
    probes: &ProbeSettings<'_>,
) -> Option<Diagnostics> {
    // Commands of the user inject the faults of an existing cluster.
    let by_command = workload.system.is_existing_cluster();
    let needs = |fault: &Fault| if by_command { &[] } else { fault.requirement().needs };
    let faults = workload.faults.iter().flat_map(FaultRule::faults);
    let mut needed: Vec<_> = faults.flat_map(needs).copied().collect();
    needed.extend(EVERY_RUN);
    if workload.needs_switch() {
        needed.push(Capability::Switch);
    }
    let for_copies = match workload.expect.copies {
        Some(_) => FOLLOWED_DISKS,
        None => &[],
    };
    let for_files: &[_] = if workload.watches_files() { &[Capability::FileCalls] } else { &[] };
    let prepared = Fault::requirements().filter(|it| !by_command && workload.prepares_for(it.name));
    let for_requests = Vec::from_iter(prepared.flat_map(|it| it.needs).copied());
    needed.extend(for_copies.iter().chain(for_files).chain(&for_requests));
    needed.sort_unstable();
    needed.dedup();

    let findings: Vec<_> = needed.into_iter().map(|capability| probes.of(capability)).collect();
    let problem = |who: &str, needs: &[Capability]| {
        let description = |finding: &ProbeResult| {
            format!("{who} needs {} ({})", finding.reason(), finding.remedy())
        };
        let reasons: Vec<_> = missing(needs, &findings).into_iter().map(description).collect();
        if reasons.is_empty() { None } else { Some(reasons.join("; ")) }
    };

    // Report one problem of the workload as a whole, the most basic one, and one for each fault.
    let of_system = if workload.needs_switch() {
        problem("a system in network namespaces", &[Capability::Switch]).map(|why| {
            why + "; for what runs without it, see docs/faults.md#without-network-namespaces"
        })
    } else {
        None
    };
    let of_options = problem("`copies`", for_copies)
        .or_else(|| problem("watching files", for_files))
        .or_else(|| problem("`prepare_for`", &for_requests));
    let of_workload = problem("every run", EVERY_RUN).or(of_system).or(of_options);
    object(file, workload, of_workload, |fault| {
        problem(&format!("`{}`", fault.requirement().name), needs(fault))
    })
}

impl ProbeResult {
    /// Returns the capability and its result: `stop: Operation not permitted`.
    pub(crate) fn reason(&self) -> String {
        let seen = self.outcome.as_ref().unwrap_or_else(|why| why);
        format!("{}: {seen}", self.capability.name())
    }

    /// Returns what to do if the capability is missing.
    pub(crate) fn remedy(&self) -> &'static str {
        match &self.outcome {
            Err(why) if why == OTHER_USER => OTHER_USER_REMEDY,
            _ => self.capability.remedy(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn probes(missing: &[Capability]) -> ProbeSettings<'_> {
        ProbeSettings { out: Path::new("."), nodes: 3, missing, system: None }
    }

    #[test]
    fn needed_capabilities_work_on_the_test_machine() {
        // Some need our own binary, and under test it is another:
        // tests/acceptance/capabilities.rs.
        let need_binary = [
            Capability::Signals,
            Capability::ParentDeath,
            Capability::Proc,
            Capability::Stop,
            Capability::Limits,
            Capability::Clocks,
            Capability::Switch,
            Capability::LossyDisk,
            Capability::FileCalls,
        ];
        let tried = |capability: &Capability| {
            !need_binary.contains(capability) && !needed_by(*capability).is_empty()
        };
        for capability in Capability::ALL.into_iter().filter(tried) {
            let finding = probes(&[]).of(capability);
            assert!(finding.outcome.is_ok(), "{finding:?}");
        }
    }

    #[test]
    fn missing_capability_disables_only_faults_that_need_it() {
        let works = |missing: &[Capability]| -> Vec<&str> {
            let findings: Vec<_> = missing.iter().map(|each| probes(missing).of(*each)).collect();
            let working =
                Fault::requirements().filter(|fault| missing_for(*fault, &findings).is_empty());
            working.map(|fault| fault.name).collect()
        };
        let all: Vec<_> = Fault::requirements().map(|fault| fault.name).collect();
        assert_eq!(works(&[]), all);
        assert!(works(&[Capability::Udp]).is_empty());
        let without = |capability, examples: &[&str]| {
            let working = works(&[capability]);
            let others = Fault::requirements().filter(|fault| !fault.needs.contains(&capability));
            assert_eq!(working, others.map(|fault| fault.name).collect::<Vec<_>>());
            assert!(examples.iter().all(|name| all.contains(name) && !working.contains(name)));
            assert!(["kill", "partition", "packets"].iter().all(|name| working.contains(name)));
        };
        without(Capability::Stop, &["pause", "starve"]);
        without(Capability::Refusal, &["partition, mode: reject"]);
        without(Capability::Ecn, &["packets, ecn"]);
        without(Capability::Limits, &["limit"]);
        without(Capability::Clocks, &["clock"]);
        assert_eq!(works(&[Capability::Wake]), all);
    }

    #[test]
    fn unwritable_directory_is_named() {
        let probes = ProbeSettings { out: Path::new("/proc/nowhere/runs"), ..probes(&[]) };
        let why = probes.of(Capability::Sync).outcome.unwrap_err();
        assert!(why.starts_with("cannot write to /proc: "), "{why}");
    }

    #[test]
    fn too_many_sockets_are_reported() {
        let nodes = 100_000;
        let why =
            ProbeSettings { nodes, ..probes(&[]) }.of(Capability::Descriptors).outcome.unwrap_err();
        assert!(why.contains("sockets for 100000 nodes could be opened: the limit is"), "{why}");
    }
}
