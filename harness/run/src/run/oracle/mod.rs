//! Tests the limits on outages against an oracle.
//!
//! A random `script` says when a model `server` hangs, refuses or is slow. `play` runs the real
//! clients, recorder and checker against it, and `truth` derives the right results from the script.
//! Each script is played a second time with one change, such as a slow host. `whole_runs` does
//! the same for the exit code, with the real faults and phases.
//!
//! `FAULTLINE_CASES=<n>` sets the number of seeds, and `FAULTLINE_SIM_SEED=<n>` the first one.

mod figures;
mod play;
mod script;
mod server;
mod truth;
pub(super) mod whole_runs;

use std::collections::BTreeMap;
use std::path::Path;

use checker::analysis::Judgement;
use checker::report::{Warning, WarningKind};
use checker::verdict::Verdict;

use self::figures::wrong_figure;
use self::play::{Played, play};
use self::script::{Change, Goal, Kinds, Script};
use self::truth::{Grade, Oracle};

/// The properties that were violated, each with its seeds.
#[derive(Default)]
struct Findings {
    failures: BTreeMap<String, Vec<u64>>,
    /// For each goal: how many scripts had to pass, and how many must not.
    decided: BTreeMap<Goal, [u64; 2]>,
}

#[test]
fn limits_on_outages_agree_with_the_script_of_the_server() {
    let first = variable("FAULTLINE_SIM_SEED").unwrap_or(0);
    let cases = variable("FAULTLINE_CASES").unwrap_or(300);
    let directory = tempfile::tempdir().unwrap();
    let mut findings = Findings::default();
    for seed in first..first + cases {
        findings.test(seed, directory.path());
    }

    for (failure, seeds) in &findings.failures {
        println!("{} × {failure}, seeds {:?}", seeds.len(), &seeds[..seeds.len().min(5)]);
    }
    println!("scripts that must pass, and must not: {:?}", findings.decided);
    assert!(findings.failures.is_empty(), "FAULTLINE_CASES=1 with a seed shows its runs");
    if cases >= 300 {
        let is_tested = |goal| findings.decided.get(goal).is_some_and(|it| !it.contains(&0));
        assert!(Goal::ALL.iter().all(is_tested), "the scripts are too easy");
    }
}

/// In the first two, a request that a success has overtaken fails during the outage. In the third,
/// the clients are stuck in one kind of request, and never try the other again.
#[test]
fn rare_scripts_agree_with_the_limit_on_one_kind() {
    let directory = tempfile::tempdir().unwrap();
    let mut findings = Findings::default();
    for seed in [36_453, 49_057, 49_455] {
        findings.test(seed, directory.path());
    }
    assert_eq!(findings.failures, BTreeMap::new());
}

impl Findings {
    fn test(&mut self, seed: u64, directory: &Path) {
        let script = Script::random(seed);
        let (change, changed) = script.changed();
        let (before, _) = self.test_alone(&script, directory);
        let (after, file_may_be_wrong) = self.test_alone(&changed, directory);
        let at_least = if file_may_be_wrong { before.min(Grade::Doubt) } else { before };

        // The other changes leave the truth as it is, so each run was compared with that.
        match change {
            Change::LongerTrouble if after < at_least => {
                self.fail(&script, "a longer outage got a better verdict");
            }
            Change::Noise if after == Grade::Pass && before != Grade::Pass => {
                self.fail(&script, "a slow host turned the result green");
            }
            _ => {}
        }
    }

    /// Returns the result of the whole run, and whether it may be due to the system file.
    fn test_alone(&mut self, script: &Script, directory: &Path) -> (Grade, bool) {
        let played = play(script, directory);
        let oracle = Oracle { script, log: &played.log, next_rule: played.next_rule };
        let right = oracle.right_grades();
        let grade = of_goal(script, &played);
        if variable("FAULTLINE_CASES") == Some(1) {
            show(script, &played.verdict);
            println!("{grade:?}; right is {right:?}\n");
        }

        let decided = self.decided.entry(script.goal).or_default();
        decided[0] += u64::from(*right.end() == Grade::Pass);
        decided[1] += u64::from(*right.start() > Grade::Pass);
        if !right.contains(&grade) {
            self.fail(script, &format!("{grade:?} instead of {right:?}"));
        }
        let is_excused = Warning::are_due_to_host(&played.verdict.warnings)
            && of_checks(&played.verdict) == Grade::Pass;
        if is_excused && *right.start() > Grade::Pass && !oracle.host_may_explain() {
            self.fail(script, "a slow host was blamed for what it cannot explain");
        }
        if is_correct(script, &oracle) && of_whole_run(&played.verdict) != Grade::Pass {
            self.fail(script, "a correct server did not pass");
        }
        if let Some(what) = wrong_figure(&oracle, &played.verdict) {
            self.fail(script, what);
        }
        (of_whole_run(&played.verdict), oracle.file_may_be_wrong())
    }

    fn fail(&mut self, script: &Script, what: &str) {
        self.failures.entry(format!("{:?}: {what}", script.goal)).or_default().push(script.seed);
    }
}

/// Whether the server has no trouble, and its fault does not exceed the limit either.
fn is_correct(script: &Script, oracle: &Oracle<'_>) -> bool {
    script.trouble.time.is_empty() && *oracle.right_grades().end() == Grade::Pass
}

/// Returns what a run says about one goal, whatever it says about others.
fn of_goal(script: &Script, played: &Played) -> Grade {
    let verdict = &played.verdict;
    let of_check = |name| verdict.check(name).map_or(Grade::Pass, |it| of_verdict(it.verdict));
    let of_warning = |kind| doubt_if(verdict.warnings.iter().any(|it| it.kind == kind));
    match script.goal {
        // An outage of the writes alone has its warning, and meets this limit.
        Goal::Progress(Kinds::All) if script.trouble.kinds == Kinds::Writes => of_check("progress"),
        Goal::Progress(_) => of_check("progress").max(of_warning(WarningKind::WriteOutage)),
        Goal::GapMax(_) | Goal::RecoveryMax => of_check("availability"),
        Goal::RecoversWithin | Goal::RecoversTo => of_check("recovery"),
        Goal::RecoversBetweenRules => doubt_if(played.next_rule.is_none()),
        Goal::Degraded => {
            let has_unready_node = of_check("nodes-alive") != Grade::Pass;
            let warning = of_warning(WarningKind::Degraded).max(doubt_if(has_unready_node));
            of_check("recovery").max(warning)
        }
        Goal::WriteOutage => of_warning(WarningKind::WriteOutage),
    }
}

/// Returns the result, apart from the warnings about the workload.
fn of_whole_run(verdict: &Judgement) -> Grade {
    of_checks(verdict).max(doubt_if(verdict.warnings.iter().any(|it| it.is_outage())))
}

/// Returns the result without any warnings.
fn of_checks(verdict: &Judgement) -> Grade {
    let checks = verdict.checks.iter().filter(|it| it.name != checker::run_checks::warnings::NAME);
    checks.map(|it| of_verdict(it.verdict)).max().unwrap_or(Grade::Pass)
}

fn of_verdict(verdict: Verdict) -> Grade {
    match verdict {
        Verdict::Valid => Grade::Pass,
        Verdict::Unknown => Grade::Doubt,
        Verdict::Invalid => Grade::Violation,
    }
}

fn doubt_if(has_doubt: bool) -> Grade {
    if has_doubt { Grade::Doubt } else { Grade::Pass }
}

fn show(script: &Script, verdict: &Judgement) {
    println!("{script:?}");
    for check in &verdict.checks {
        println!("  {:?} {}: {}", check.verdict, check.name, check.summary());
    }
    for warning in &verdict.warnings {
        println!("  warning: {}", warning.message);
    }
}

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}
