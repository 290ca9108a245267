//! `faultline doctor`

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, err, out};
use faultline_base::sanitize;
use faultline_os::disk::can_shorten_writes;
use faultline_os::resources;
use faultline_results::report::table;
use faultline_spec::capability::Capability;
use faultline_spec::workload::fault::Requirement;
use faultline_spec::workload::{Fault, Workload};
use faultline_spec::yaml::Setting;
use faultline_systems::system_file::file::SystemFile;
use serde_json::{Value, json};

use super::doctor_system::try_system;
use super::refused::Refused;
use super::{Exit, IS_OPTIMISED};
use crate::doctor::{
    OTHER_USER, OTHER_USER_REMEDY, ProbeResult, ProbeSettings, excludes_other_users, missing_for,
    needed_by, refusal,
};

/// Arguments of the doctor.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct DoctorArguments {
    /// A system file, a built-in system, or a workload. Its cluster is started without faults, and
    /// each probe, each operation and one restart is tried and shown. Then the clients of a gate
    /// run for a moment. Without it, this machine is examined
    system: Option<String>,
    /// The directory of runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    pub(super) out: PathBuf,
    /// Number of nodes of a run [default: 5, or with SYSTEM its usual number]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=9))]
    pub(super) nodes: Option<u32>,
    /// Set a value as in a workload, such as system.with.fsync=no; repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::from_argument, requires = "system")]
    pub(super) settings: Vec<Setting>,
    /// Keep the cluster alive after its requests until Ctrl-C, for `faultline exec`
    #[arg(long, requires = "system")]
    pub(super) hold: bool,
    /// Print the results for this machine as JSON
    #[arg(long, conflicts_with = "system")]
    json: bool,
    #[command(flatten)]
    pub(super) assumed: AssumedMissing,
}

/// Capabilities that are assumed to be missing, for tests.
#[derive(Clone, Debug, Default, Args)]
pub(super) struct AssumedMissing {
    /// Assume that this capability is missing
    #[arg(long, value_name = "NAME", hide = true)]
    pretend_missing: Vec<Capability>,
}

impl AssumedMissing {
    pub(super) fn has_switch(&self) -> bool {
        self.probes(Path::new(""), 0, None).of(Capability::Switch).outcome.is_ok()
    }

    fn probes_for<'a>(&'a self, workload: &'a Workload, out: &'a Path) -> ProbeSettings<'a> {
        let system = &workload.system;
        self.probes(out, system.node_names().len() as u32, SystemFile::of(system))
    }

    fn probes<'a>(
        &'a self,
        out: &'a Path,
        nodes: u32,
        system: Option<&'a SystemFile>,
    ) -> ProbeSettings<'a> {
        ProbeSettings { out, nodes, missing: &self.pretend_missing, system }
    }
}

const EXIT_CODES: &str = "Exit codes: 0 every fault works here, 2 bad usage, 3 some fault does not.
With SYSTEM: 0 it works, 2 the file is invalid, 3 a response was unexpected, 4 the cluster did not \
start";

const DEFAULT_NODES: u32 = 5;

/// The limit of `disk` under Docker's default seccomp profile, and its remedy.
const NO_SHORT_WRITES: (&str, &str) = (
    "not with `short: true`, because pidfd_getfd(2) is denied",
    "allow that call, in Docker with --cap-add SYS_PTRACE",
);

const UNOPTIMISED: &str = "This is an unoptimised build. Its checks, clients and \
    searches are several times\nslower. For an optimised one: cargo install --locked --path harness";

pub(super) fn doctor(arguments: &DoctorArguments) -> Exit {
    match &arguments.system {
        Some(system) => try_system(system, arguments),
        None => Ok(examine_machine(arguments)),
    }
}

fn examine_machine(arguments: &DoctorArguments) -> ExitCode {
    let nodes = arguments.nodes.unwrap_or(DEFAULT_NODES);
    let probes = arguments.assumed.probes(&arguments.out, nodes, None);
    let findings = Capability::ALL.map(|capability| probes.of(capability));
    if arguments.json {
        let json = serde_json::to_string_pretty(&json(&findings));
        out!("{}", json.expect("a value always serialises"));
    } else {
        out!("{}", text(&findings));
        if !arguments.assumed.has_switch() {
            out!(
                "\nWithout the switch, the nodes of a system file share the host's network and /tmp, \
                 and cannot\nrun from images. To enable the switch:\n{}",
                Capability::Switch.remedy()
            );
        }
        if !IS_OPTIMISED {
            out!("\n{UNOPTIMISED}");
        }
    }
    let all_work = Fault::requirements().all(|fault| missing_for(fault, &findings).is_empty());
    if all_work { ExitCode::Valid } else { ExitCode::Undecided }
}

/// Fails if a workload cannot run on this machine, and prints why. Called before anything is
/// started.
pub(super) fn refuse<'a>(
    workloads: impl IntoIterator<Item = (&'a Path, &'a Workload)>,
    out: &Path,
    assumed: &AssumedMissing,
) -> Result<(), Refused> {
    let mut refused = Vec::new();
    for (file, workload) in workloads {
        // Check resources first. A lack of them could fail any probe, with the wrong advice.
        resources::check(out).map_err(|it| Refused::for_lack(file, workload, &it))?;
        if let Some(problems) = refusal(file, workload, &assumed.probes_for(workload, out)) {
            err!("{problems}");
            let reasons = Vec::from_iter(problems.problems.into_iter().map(|it| it.message));
            refused.push(Refused::run(file, workload, &reasons.join("; ")));
        }
    }
    if refused.is_empty() {
        return Ok(());
    }
    err!(
        "faultline: nothing was started: this machine lacks a required capability (see \
         `faultline doctor`)"
    );
    Err(Refused(refused))
}

/// Says why a workload cannot run on this machine, if it cannot.
pub(super) fn obstacle(
    file: &Path,
    workload: &Workload,
    out: &Path,
    assumed: &AssumedMissing,
) -> Option<String> {
    let problems = refusal(file, workload, &assumed.probes_for(workload, out))?.problems;
    problems.into_iter().next().map(|problem| problem.message)
}

/// Returns the `kinds` that this machine cannot inject, each with the reason and the remedy.
pub(super) fn unavailable_faults(
    kinds: &[&str],
    system: Option<&SystemFile>,
    out: &Path,
    assumed: &AssumedMissing,
) -> BTreeMap<String, String> {
    let probes = assumed.probes(out, 5, system);
    let faults = || Fault::requirements().filter(|fault| kinds.contains(&fault.name));
    let mut needed: BTreeSet<_> = faults().flat_map(|fault| fault.needs).collect();
    needed.remove(&Capability::Switch); // Validation knows which faults the chosen links support.
    let findings: Vec<_> = needed.into_iter().map(|capability| probes.of(*capability)).collect();
    let reason = |fault: Requirement| {
        let missing = *missing_for(fault, &findings).first()?;
        let why = format!("this machine lacks {} ({})", missing.reason(), missing.remedy());
        Some((fault.name.to_string(), why))
    };
    faults().filter_map(reason).collect()
}

fn text(findings: &[ProbeResult]) -> String {
    let user = rustix::process::geteuid().as_raw();
    let screen = Screen::of(&std::io::stdout());
    let mut tried = table(&["", "capability", "details", "needed by"], &screen);
    for ProbeResult { capability, outcome } in findings {
        let needed = needed_by(*capability);
        let needed = if needed.is_empty() { "nothing".to_string() } else { needed.join("; ") };
        let seen = sanitize::line(outcome.as_ref().unwrap_or_else(|why| why));
        tried.add_row([word(outcome.is_ok()), capability.name(), seen.as_str(), &needed]);
    }

    let mut faults = table(&["", "fault", "why not", "how to enable it"], &screen);
    for requirement in Fault::requirements() {
        let missing = missing_for(requirement, findings);
        if let Some((limit, remedy)) = limit(requirement, findings) {
            faults.add_row(["PARTLY", requirement.name, &limit, &remedy]);
            continue;
        }
        let why: Vec<_> = missing.iter().map(|finding| finding.reason()).collect();
        let remedies: Vec<_> = missing.iter().map(|finding| finding.capability.remedy()).collect();
        let row =
            [word(missing.is_empty()), requirement.name, &why.join("; "), &remedies.join("; ")];
        faults.add_row(row);
    }
    format!("As user {user}\n\n{}\n\n{}", tried.trim_fmt(), faults.trim_fmt())
}

/// Says where a working fault does not work, and how to enable it there.
fn limit(fault: Requirement, findings: &[ProbeResult]) -> Option<(String, String)> {
    if !missing_for(fault, findings).is_empty() {
        return None;
    }
    let has_other_user = fault.needs.iter().copied().any(excludes_other_users);
    let mut all = Vec::new();
    if has_other_user {
        all.push((OTHER_USER, OTHER_USER_REMEDY));
    }
    if fault.name == "disk" && !can_shorten_writes() {
        all.push(NO_SHORT_WRITES);
    }
    all.extend(limit_without_switch(fault, findings));
    if all.is_empty() {
        return None;
    }

    let (limits, remedies): (Vec<_>, Vec<_>) = all.into_iter().unzip();
    Some((limits.join("; "), remedies.join("; ")))
}

fn limit_without_switch(
    fault: Requirement,
    findings: &[ProbeResult],
) -> Option<(&'static str, &'static str)> {
    let has_switch =
        findings.iter().any(|it| it.capability == Capability::Switch && it.outcome.is_ok());
    if has_switch {
        return None;
    }

    // The reference node has links of its own.
    let limit = match fault.name {
        "partition" | "partition, mode: reject" => "not for system files without `ports`",
        "packets" => "a system file gets only delays, and none without `ports`",
        "packets, ecn" | "messages" => "not for system files",
        _ => return None,
    };
    Some((limit, "enable the switch (see below)"))
}

fn word(works: bool) -> &'static str {
    if works { "works" } else { "DOES NOT" }
}

fn json(findings: &[ProbeResult]) -> Value {
    let capability = |ProbeResult { capability, outcome }: &ProbeResult| {
        let works = outcome.is_ok();
        let seen = outcome.as_ref().unwrap_or_else(|why| why);
        let remedy = if works { None } else { Some(capability.remedy()) };
        json!({
            "name": capability.name(), "works": works, "seen": seen,
            "needed_by": needed_by(*capability), "remedy": remedy,
        })
    };
    let fault = |requirement: Requirement| {
        let missing = missing_for(requirement, findings);
        let names: Vec<_> = missing.iter().map(|finding| finding.capability.name()).collect();
        json!({
            "name": requirement.name, "works": names.is_empty(), "missing": names,
            "limit": limit(requirement, findings).map(|(limit, _)| limit),
        })
    };
    json!({
        "optimised": IS_OPTIMISED,
        "user": rustix::process::geteuid().as_raw(),
        "capabilities": findings.iter().map(capability).collect::<Vec<_>>(),
        "faults": Fault::requirements().map(fault).collect::<Vec<_>>(),
    })
}
