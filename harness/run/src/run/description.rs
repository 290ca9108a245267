//! Builds `run.json`, which says how to check a run and how to repeat it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use checker::timeline::demands::{ClientKind, Demands, ProgressOf};
use checker::timeline::plan::{
    Expectations, GuaranteePlan, ProgressLimit, RUN_FORMAT, RuleExpectation, RunPlan, Skipped,
};
use faultline_base::run_directory::RunInfo;
use faultline_spec::workload::{
    self, Check, FaultRule, Guarantee, LatencyLimits, Progress, Routing, SystemSection, Workload,
};
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::system_file::image_digests;
use serde_json::json;

use super::Options;
use super::binaries::Binaries;
use super::limits::{clients_choose_nodes, election_timeout, recovery_limit, slow_host_limit};

/// The default limit of the check `progress` in election timeouts, and its minimum.
const PROGRESS_ELECTION_TIMEOUTS: u32 = 20;
const PROGRESS_LIMIT_MIN: Duration = Duration::from_secs(5);

/// Builds the content of `run.json`.
pub(super) fn describe(
    workload: &Workload,
    seed: u64,
    options: &Options,
) -> anyhow::Result<RunInfo> {
    let uname = rustix::system::uname();
    let os = format!("{} {}", uname.sysname().to_string_lossy(), uname.release().to_string_lossy());
    let cpus = std::thread::available_parallelism().map_or(0, std::num::NonZero::get);
    let host = BTreeMap::from([("os".to_string(), json!(os)), ("cpus".to_string(), json!(cpus))]);
    let binaries = if options.simulated {
        Binaries::default()
    } else {
        Binaries::of(workload, &options.programs)?
    };
    Ok(RunInfo {
        format: RUN_FORMAT,
        faultline: env!("CARGO_PKG_VERSION").to_string(),
        commit: options.commit.map(str::to_string),
        workload: workload.name.clone(),
        system: system_name(&workload.system),
        seed,
        generator: Some(workload.clients.generator),
        command: options.command.clone(),
        started: humantime::format_rfc3339_millis(std::time::SystemTime::now()).to_string(),
        host,
        node_binary: binaries.all,
        node_binaries: binaries.single,
        next_binary: binaries.next,
        images: image_digests(&workload.system)?,
        directory: directory(workload, options),
        planted: options.plant.clone(),
        plan: plan(workload, options),
        blind_checks: names(&workload.blind_checks()),
        coverage: BTreeSet::new(),
    })
}

fn system_name(system: &SystemSection) -> String {
    match (SystemFile::of(system), &system.maelstrom) {
        (Some(file), _) => file.name.clone(),
        (None, Some(program)) => program.program.clone(),
        (None, None) => "the reference node".into(),
    }
}

/// Returns where the path of the system file or of the program begins, for a replay.
fn directory(workload: &Workload, options: &Options) -> Option<PathBuf> {
    if workload.system.is_reference() { None } else { Some(options.directory.clone()) }
}

/// Returns how many operations of each kind must succeed for a run to prove something: one of every
/// kind in the mix, unless the workload has another number.
pub(super) fn required_successes(workload: &Workload) -> BTreeMap<String, u64> {
    let mut required = BTreeMap::new();
    // Which commands a suite has is known only in the run, and its own check requires work.
    if workload.workload.suite().is_none() {
        let in_mix = workload.workload.functions().into_iter().filter(|(_, weight)| *weight > 0);
        required.extend(in_mix.map(|(name, _)| (name.to_string(), 1)));
    }
    required.extend(workload.expect.ok.clone());
    required
}

/// Builds the plan for the checker.
pub(super) fn plan(workload: &Workload, options: &Options) -> RunPlan {
    let work = &workload.workload;
    let mut checks = report_names(workload, &workload.checks());
    if !workload.expect.latency_max.is_empty() {
        checks.push(checker::run_checks::latency::NAME.to_string());
    }
    let must_recover =
        workload.expect.recovers_within.is_some() || workload.expect.recovers_to.is_some();
    let copies = workload.expect.copies.map(|it| it.of(workload.system.layout().voters().len()));
    RunPlan {
        nodes: workload.system.node_names(),
        simulated: options.simulated,
        model: work.model().to_string(),
        checks,
        optional_checks: names(&workload.optional_checks()),
        skipped: skipped(workload),
        keys: match &work.custom {
            Some(object) if object.readers().next().is_none() => Vec::new(),
            _ => work.key_names(),
        },
        expect: Expectations {
            ok: required_successes(workload),
            faults: rule_expectations(workload),
            recovers_within: must_recover.then(|| nanoseconds(recovery_limit(workload))),
            split_votes: workload.expect.split_votes,
            follower_reads: workload.expect.follower_reads,
            copies,
            messages_per_operation: workload.expect.messages_per_operation,
            progress: progress_limit(workload, options),
            notices: required_detection_rates(workload),
        },
        guarantees: workload.guarantees.iter().map(|it| guarantee_plan(workload, it)).collect(),
        options: check_options(workload),
        demands: demands(workload),
    }
}

fn guarantee_plan(workload: &Workload, guarantee: &Guarantee) -> GuaranteePlan {
    let is_chosen = workload.chosen_guarantees().any(|it| it.name == guarantee.name);
    let obstacle = guarantee.not_played.as_ref().or(guarantee.weakness.as_ref());
    GuaranteePlan {
        name: guarantee.name.clone(),
        promise: guarantee.promise.clone(),
        rules: workload.rules_of(guarantee).map(|rule| rule.number as u64).collect(),
        obstacle: obstacle.filter(|_| is_chosen).cloned(),
        lacks_snapshots: workload.rules_of(guarantee).any(|rule| rule.when.is_storm())
            && !forces_snapshots(workload),
    }
}

/// Whether a node that misses 100 writes is known to need a snapshot.
fn forces_snapshots(workload: &Workload) -> bool {
    let system = &workload.system;
    let Some(file) = SystemFile::of(system) else {
        return system.snapshot_entries.is_some_and(|entries| entries <= 100);
    };
    file.search.snapshots.as_ref().is_some_and(|snapshots| {
        let mut wanted = snapshots.with.iter();
        wanted
            .all(|(key, value)| system.with.get(key).or_else(|| file.with.get(key)) == Some(value))
    })
}

/// Returns the options of the checks of histories.
fn check_options(workload: &Workload) -> checker::Options {
    let expect = &workload.expect;
    let mut options = workload.workload.checker_options(workload.system.is_reference());
    options.stable_latency_max = expect.stable_latency.iter().flat_map(quantiles).collect();
    options.latency_max =
        expect.latency_max.iter().map(|(f, it)| (f.clone(), quantiles(it))).collect();
    options.recovery_max = expect.recovery_max.map(nanoseconds);
    options.redelivers_within = expect.redelivers_within.map(nanoseconds);
    options.slow_host = Some(nanoseconds(slow_host_limit(workload)));
    options.success_share_min = expect.availability.map(|fraction| fraction.0);
    options.gap_max = expect.gap_max.all.map(nanoseconds);
    let by_operation = expect.gap_max.by_operation.iter();
    options.gap_max_by_operation =
        by_operation.map(|(f, it)| (f.clone(), nanoseconds(*it))).collect();
    options.staleness_max = expect.staleness.and_then(|limit| limit.time).map(nanoseconds);
    options.versions_behind_max = expect.staleness.and_then(|limit| limit.versions);
    options
}

/// Returns the part of the plan that the history gets a copy of.
pub(super) fn demands(workload: &Workload) -> Demands {
    // Every key is listed, so that a new one does not compile until some check gets it.
    let workload::Expectations {
        progress,
        recovers_to,
        allow_warnings,
        // These are in other parts of the plan.
        ok: _,
        faults: _,
        recovers_within: _,
        redelivers_within: _,
        gap_max: _,
        availability: _,
        messages_per_operation: _,
        staleness: _,
        stable_latency: _,
        latency_max: _,
        recovery_max: _,
        split_votes: _,
        follower_reads: _,
        copies: _,
        notices: _,
        // These only say how long the harness waits.
        stall_limit: _,
        recovers_between_rules: _,
        drains_within: _,
    } = &workload.expect;
    let progress = match progress {
        Progress::Off => ProgressOf::Off,
        Progress::On { of_writes: true, .. } => ProgressOf::Writes,
        Progress::On { .. } => ProgressOf::Operations,
    };
    let reads = workload.workload.custom.iter().flat_map(|object| object.reads());
    let mut allowed_warnings = BTreeSet::from_iter(allow_warnings.iter().map(|name| name.0));
    // Such rules ask for a fault before the first write.
    if !workload.faults.is_empty()
        && workload.faults.iter().all(|it| it.when == workload::When::AfterStart)
    {
        allowed_warnings.insert(checker::report::WarningKind::NoWriteBeforeFaults);
    }
    Demands {
        rate: workload.clients.rate,
        progress,
        reads: reads.map(String::from).collect(),
        routed: is_routed(workload),
        recovers_to: recovers_to.map(|fraction| fraction.0),
        is_gate: !workload.guarantees.is_empty(),
        old_data: workload.old_data(),
        allowed_warnings,
        client: client_kind(workload),
    }
}

fn client_kind(workload: &Workload) -> Option<ClientKind> {
    let client = SystemFile::of(&workload.system)?.clients.get(&workload.workload.kind)?;
    Some(if client.has_rules() { ClientKind::Rules } else { ClientKind::Program })
}

/// Whether clients go to the leader that the system file identifies. Behind a proxy they cannot.
pub(super) fn is_routed(workload: &Workload) -> bool {
    let Some(file) = SystemFile::of(&workload.system) else { return false };
    let seeks_leader = matches!(workload.routing(), Routing::Leader | Routing::Near);
    if !seeks_leader || workload.workload.suite().is_some() {
        return false;
    }
    if !file.reports_leader() || clients_choose_nodes(workload) {
        return false;
    }
    workload.system.layout().serving().iter().any(|node| file.may_lead(node))
}

/// Returns the names of the required and the optional checks that the workload skips.
fn skipped(workload: &Workload) -> Skipped {
    let [checks, optional_checks] =
        workload.skipped_checks().map(|checks| report_names(workload, &checks));
    Skipped { checks, optional_checks }
}

/// Returns the names of checks in reports. The transaction check has its consistency model's name.
fn report_names(workload: &Workload, checks: &[Check]) -> Vec<String> {
    let name = |check: Check| match check {
        Check::StrictSerializable => workload.workload.consistency().name(),
        _ => check.name(),
    };
    checks.iter().map(|check| name(*check).to_string()).collect()
}

fn names(checks: &[Check]) -> Vec<String> {
    checks.iter().map(|check| check.name().to_string()).collect()
}

/// Returns the fraction of mutants of each kind that the run must detect, in percent. Where the
/// seed draws the objects, they need not detect what only others can show.
fn required_detection_rates(workload: &Workload) -> BTreeMap<String, f64> {
    let mutations = workload.mutations();
    let is_drawn = workload.draws_objects();
    let expected = workload.expect.notices.iter();
    let expected = expected.filter(|(name, _)| !is_drawn || mutations.contains(&name.as_str()));
    expected.map(|(name, fraction)| (name.clone(), 100.0 * fraction.0)).collect()
}

/// Returns how often each rule can take effect, and how often it must. The minimum is one unless
/// the workload gives another.
fn rule_expectations(workload: &Workload) -> Vec<RuleExpectation> {
    let expectation = |(place, rule): (usize, &FaultRule)| RuleExpectation {
        rule: rule.number,
        what: rule.describe(),
        // How often a rule of a storm fires depends on the system.
        times: if rule.is_unlimited() || rule.when.is_storm() {
            None
        } else {
            Some(rule.occurrences(workload.duration) as u64)
        },
        at_least: match &workload.expect.faults {
            Some(floors) => floors.of(place).into(),
            // The guarantee that a rule needs has confirmed such faults, so they may miss here.
            None if !rule.needs.is_empty() && rule.when.is_storm() => 0,
            None => rule.laps.unwrap_or(1) as u64,
        },
        in_storm: rule.when.is_storm(),
    };
    // A rule that only lets the clients rest has no effect to confirm.
    let has_faults = |(_, rule): &(usize, &FaultRule)| rule.faults().next().is_some();
    workload.faults.iter().enumerate().filter(has_faults).map(expectation).collect()
}

/// Returns how soon an operation must succeed while a majority is healthy. The default is 20
/// election timeouts, and at least 5 s. Without a limit of the workload, a system whose election
/// timeout is unknown has none.
fn progress_limit(workload: &Workload, options: &Options) -> Option<ProgressLimit> {
    let Progress::On { within, premise, .. } = workload.expect.progress else { return None };
    let within = match within {
        Some(within) => within,
        None if knows_election_timeout(workload, options) => {
            (PROGRESS_ELECTION_TIMEOUTS * election_timeout(workload)).max(PROGRESS_LIMIT_MIN)
        }
        None => return None,
    };
    Some(ProgressLimit { within_ns: nanoseconds(within), premise })
}

/// Whether the harness knows the election timeout of all nodes: it gave them one, or they are our
/// own.
pub(super) fn knows_election_timeout(workload: &Workload, options: &Options) -> bool {
    // Not every system serves with a majority: one with a fixed primary does not.
    if !workload.system.is_reference() {
        return false;
    }
    let is_given = workload.system.election_timeout.is_some();
    is_given || options.simulated || options.programs.are_ourselves()
}

fn quantiles(limits: &LatencyLimits) -> BTreeMap<String, u64> {
    limits.limits().map(|(name, limit)| (name.into(), nanoseconds(limit))).collect()
}

fn nanoseconds(duration: Duration) -> u64 {
    duration.as_nanos() as u64
}
