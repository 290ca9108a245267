//! Tests the exit code of whole runs under default settings against an oracle.
//!
//! A random `script` has a workload, such as the gate of `faultline new`, and the flaws of a
//! `server`. All of the harness runs it in a simulation, as it would run a user's system file.

mod script;
mod server;

use std::collections::BTreeMap;
use std::path::Path;

use checker::analysis::Judgement;
use checker::verdict::Verdict;
use faultline_systems::load::check_text;

use self::script::{Behaviour, Script};
pub(in crate::run) use self::server::Flaws;
use super::play::options;
use super::variable;
use crate::run::{Options, simulate};

/// So many successes before the first fault are a baseline that leaves no doubt.
const SAMPLE: u64 = 40;

/// What the verdict of a script has to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Truth {
    /// It must not fail, and is seldom unknown.
    Correct,
    /// It must be unknown: the server is slow, and the workload states no limit.
    Slow,
    /// It must not pass.
    Broken,
    /// What is damaged had hardly worked before, so any verdict will do.
    Unclear,
}

#[test]
fn no_broken_server_passes_and_no_correct_one_fails() {
    let first = variable("FAULTLINE_SIM_SEED").unwrap_or(0);
    let cases = variable("FAULTLINE_CASES").unwrap_or(60);
    let mut seeds = BTreeMap::<(Truth, Verdict), Vec<u64>>::new();
    for seed in first..first + cases {
        let script = Script::random(seed);
        let (truth, judgement) = play(&script);
        if cases == 1 || !truth.allows(judgement.verdict) {
            show(&script, &judgement);
        }
        seeds.entry((truth, judgement.verdict)).or_default().push(seed);
    }

    for (result, seeds) in &seeds {
        println!("{} × {result:?}, seeds {:?}", seeds.len(), &seeds[..seeds.len().min(8)]);
    }
    assert!(seeds.keys().all(|(truth, verdict)| truth.allows(*verdict)));
    if cases >= 60 {
        let count = |truth, verdict| seeds.get(&(truth, verdict)).map_or(0, Vec::len);
        let passed = count(Truth::Correct, Verdict::Valid);
        assert!(count(Truth::Correct, Verdict::Unknown) <= passed / 10);
        assert!(passed > 0 && count(Truth::Broken, Verdict::Invalid) > 0, "the scripts are easy");
    }
}

impl Truth {
    fn of(script: &Script, flaws: &Flaws) -> Self {
        let Some(damage) = &script.damage else {
            return match script.has_long_outage {
                false => Self::Correct,
                true if script.states_limits => Self::Broken,
                true => Self::Slow,
            };
        };
        let has_worked = match damage.behaviour {
            Behaviour::Refuse | Behaviour::Hang => flaws.served_before_damage() > 0,
            Behaviour::RefuseHalf | Behaviour::Slow => flaws.served_before_faults() >= SAMPLE,
        };
        if has_worked { Self::Broken } else { Self::Unclear }
    }

    fn allows(self, verdict: Verdict) -> bool {
        match self {
            Self::Correct => verdict != Verdict::Invalid,
            Self::Slow => verdict == Verdict::Unknown,
            Self::Broken => verdict != Verdict::Valid,
            Self::Unclear => true,
        }
    }
}

fn play(script: &Script) -> (Truth, Judgement) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/run/oracle/workload.yaml");
    let text = script.workload(&path);
    let workload = check_text(&path, &text).unwrap_or_else(|error| panic!("{error}"));
    let out = tempfile::tempdir().unwrap();
    let flaws = Flaws::new(script);
    let options = Options { out: out.path().into(), flaws: Some(flaws.clone()), ..options() };
    let judgement = simulate(&workload, script.seed, &options).unwrap().finished.run_verdict;
    if variable("FAULTLINE_CASES") == Some(1) {
        println!("the run is in {}", out.keep().display());
    }
    (Truth::of(script, &flaws), judgement)
}

fn show(script: &Script, judgement: &Judgement) {
    println!("{script:?}: {:?}", judgement.verdict);
    for check in judgement.checks.iter().filter(|it| it.verdict != Verdict::Valid) {
        println!("  {:?} {}: {}", check.verdict, check.name, check.summary());
    }
}
