//! Says what a run has tested and what it has left open, so that nobody reads more into a pass.

use checker::analysis::{Class, Judgement};
use checker::run_checks::{availability, durability, progress};
use checker::timeline::demands::OldData;
use checker::timeline::plan::GuaranteePlan;
use checker::verdict::Verdict;
use faultline_base::console::counted;
use faultline_base::run_directory::RunInfo;

/// The faults that every deployment meets, each with the kinds that test it.
const COMMON_FAULTS: [(&str, &[&str]); 6] = [
    ("partition", &["partition"]),
    ("crash", &["kill", "restart", "power_loss"]),
    ("pause", &["pause"]),
    ("disk fault", &["disk"]),
    ("power loss", &["power_loss"]),
    ("clock skew", &["clock"]),
];

/// Returns the lines `tested` and `open` of a pass, each with its label.
pub(super) fn scope(info: Option<&RunInfo>, verdict: &Judgement) -> Vec<(&'static str, String)> {
    let Some(info) = info.filter(|_| verdict.verdict == Verdict::Valid) else { return Vec::new() };
    let left_out = Vec::from_iter(info.plan.guarantees.iter().filter(|it| it.is_left_out()));
    of_runs(info, &left_out, &[verdict])
}

/// The same for the runs of a gate together.
pub(super) fn of_runs(
    info: &RunInfo,
    left_out: &[&GuaranteePlan],
    verdicts: &[&Judgement],
) -> Vec<(&'static str, String)> {
    let mut lines = Vec::from_iter(verdicts.first().map(|first| ("tested", tested(info, first))));
    let open = open(info, left_out, verdicts);
    if !open.is_empty() {
        lines.push(("open", open.join("; ")));
    }
    lines
}

/// `etcd, 3 nodes; register: linearizable`
fn tested(info: &RunInfo, verdict: &Judgement) -> String {
    let plan = &info.plan;
    let system = if info.system.is_empty() { &info.workload } else { &info.system };
    let nodes = counted(plan.nodes.len(), if plan.simulated { "simulated node" } else { "node" });
    let named = verdict.checks.iter().filter(|check| plan.checks.contains(&check.name));
    let of_history = named.filter(|check| Class::of(check) == Class::Safety);
    let mut consistency = Vec::from_iter(of_history.map(|check| check.name.as_str())).join(", ");
    if consistency.is_empty() {
        consistency = "no check of consistency".into();
    }
    if consistency == plan.model {
        return format!("{system}, {nodes}; {consistency}");
    }
    format!("{system}, {nodes}; {}: {consistency}", plan.model)
}

fn open(info: &RunInfo, left_out: &[&GuaranteePlan], verdicts: &[&Judgement]) -> Vec<String> {
    let mut open = Vec::new();
    if !left_out.is_empty() {
        let names = Vec::from_iter(left_out.iter().map(|guarantee| guarantee.name.as_str()));
        open.push(format!("left out {}", names.join(", ")));
    }

    let mut untested = Vec::new();
    for (name, kinds) in COMMON_FAULTS {
        let mut faults = verdicts.iter().flat_map(|verdict| &verdict.faults);
        if !faults.any(|it| it.effective && kinds.contains(&it.kind.as_str())) {
            untested.push(name);
        }
    }
    if info.plan.guarantees.iter().any(|it| it.lacks_snapshots && !left_out.contains(&it)) {
        untested.push("forced snapshot (docs/gate.md#the-storm)");
    }
    if lacks_old_data(info, verdicts) {
        untested.push("old data (docs/gate.md#what-each-guarantee-proves)");
    }
    if !untested.is_empty() {
        open.push(format!("no {}", untested.join(", no ")));
    }
    // The details of `availability` say why. The steps of a gate wait for progress themselves.
    let has_check = |name| verdicts.iter().any(|verdict| verdict.check(name).is_some());
    let lacks_progress = !has_check(progress::NAME) && info.plan.guarantees.is_empty();
    if has_check(availability::NAME) && lacks_progress {
        open.push(format!("{} was not checked", progress::NAME));
    }
    open
}

fn lacks_old_data(info: &RunInfo, verdicts: &[&Judgement]) -> bool {
    match info.plan.demands.old_data {
        OldData::None => !info.plan.guarantees.is_empty(),
        OldData::InObjects => false,
        // The system may have refused new keys.
        OldData::InNewKeys { .. } => verdicts.iter().any(|it| it.check(durability::NAME).is_none()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{info, run_verdict};
    use super::*;

    #[test]
    fn pass_names_its_system_its_check_and_the_faults_that_it_lacked() {
        let mut info = info();
        info.plan.model = "register".into();
        info.plan.checks = vec!["linearizable".into()];
        info.plan.simulated = true;
        let lines = scope(Some(&info), &run_verdict(Verdict::Valid));
        assert_eq!(lines[0].1, "raft, 2 simulated nodes; register: linearizable");
        assert!(lines[1].1.starts_with("no crash, no pause,"), "{lines:?}");
        assert!(scope(Some(&info), &run_verdict(Verdict::Invalid)).is_empty());
    }

    #[test]
    fn pass_says_that_progress_was_not_checked() {
        let mut pass = run_verdict(Verdict::Valid);
        pass.checks[0].name = availability::NAME.into();
        assert_eq!(open(&info(), &[], &[&pass]).last().unwrap(), "progress was not checked");
        pass.checks[1].name = progress::NAME.into();
        assert!(!open(&info(), &[], &[&pass]).concat().contains("progress"));
    }
}
