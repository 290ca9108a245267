//! What is not the system's fault. **An excuse ends when the node serves again.**
//!
//! * A disk fault excuses a deliberate exit, until the node has acknowledged a write after the heal
//!   (`disks.rs`). A later exit is unknown.
//! * A call that Faultline refused makes a crash or an outage unknown, until the node has served a
//!   request (`setup.rs`).
//! * Nothing excuses a segmentation fault or a sanitizer's report.
//!
//! A slow host only stretches deadlines ([`crate::properties::host`]).

mod disks;
pub(crate) mod setup;

use self::disks::{Damage, Disks, Disturbance};
use super::conditions::has_one_voter;
use super::demands::Demands;
use super::incidents::{self, Incident};
use super::symptoms::{Processes, Symptom};
use crate::history::{History, Outcome, View};
use crate::properties::answers::is_served;
use crate::verdict::{CheckReport, POSSIBLE_VIOLATION, Verdict, Violation};

/// The exit status of a reference node that cannot continue, by our table of exit codes.
const COULD_NOT_GO_ON: &str = "exit status: 4";

/// Who is to blame for an exit or a forbidden log line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Blame {
    /// It is the intended reaction to a fault.
    Fault,
    /// It cannot be known, for this reason.
    Unknown(String),
    System,
}

/// The excuses that the nodes of a run have.
pub(super) struct Excuses<'a> {
    pub(super) processes: Processes<'a>,
    history: &'a History,
    disks: Disks<'a>,
    demands: Demands,
    incidents: Vec<Incident>,
    /// Whether the nodes keep the contract of the reference node: it repairs damaged data, and has
    /// one exit status for disk errors.
    keep_contract: bool,
}

impl<'a> Excuses<'a> {
    pub(super) fn of(history: &'a History, keep_contract: bool) -> Self {
        let processes = Processes::of(history);
        let (disks, incidents) = (Disks::of(history, &processes), incidents::spans(history));
        Self { processes, history, disks, demands: Demands::of(history), incidents, keep_contract }
    }

    pub(super) fn blame(&self, symptom: &Symptom<'_>) -> Blame {
        if symptom.is_never_deliberate() {
            return Blame::System;
        }
        let (node, _) = symptom.process();
        let by_setup =
            || setup::cause_of_crash(self.history, node, symptom.time).map(Blame::Unknown);
        self.blame_disk(symptom).or_else(by_setup).unwrap_or(Blame::System)
    }

    /// Whether a node runs on files that a fault damaged, and has served nothing from them.
    pub(super) fn refuses_damaged_files(&self, symptom: &Symptom<'_>) -> bool {
        let damage = self.disks.damage(symptom.process());
        damage.is_some_and(|it| {
            !it.is_wiped && !self.responses(symptom, it.healed).any(|it| is_served(&it))
        })
    }

    fn blame_disk(&self, symptom: &Symptom<'_>) -> Option<Blame> {
        if self.keep_contract && symptom.evidence.status() != Some(COULD_NOT_GO_ON) {
            return None;
        }
        let last = |is_delay| self.disks.last_disturbance(symptom, is_delay);
        let (error, delay) = (last(false), last(true).filter(|_| !self.keep_contract));
        let damage = self.disks.damage(symptom.process()).filter(|_| !self.keep_contract);
        let is_unrepaired = |damage: &Damage<'_>| !self.has_written(symptom, damage.healed);
        if error.is_some_and(|it| self.is_current(it, symptom)) || damage.is_some_and(is_unrepaired)
        {
            return Some(Blame::Fault);
        }
        if delay.is_some_and(|it| self.is_current(it, symptom)) && symptom.is_timeout() {
            return Some(Blame::Unknown(
                "it reported a timeout on a disk that a fault had made slow".into(),
            ));
        }
        let fault = error.map(|it| it.fault).or_else(|| damage.map(|it| it.fault))?;
        Some(Blame::Unknown(format!(
            "that may be a late reaction to the disk fault {fault}, which was over"
        )))
    }

    /// A follower may never acknowledge a write, so the next incident also ends its excuse.
    fn is_current(&self, disturbance: &Disturbance<'_>, symptom: &Symptom<'_>) -> bool {
        let begun_by = |time| self.incidents.partition_point(|incident| incident.began <= time);
        begun_by(symptom.time) == begun_by(disturbance.began)
            && !self.has_written(symptom, disturbance.healed)
    }

    /// Whether the node acknowledged a write between a heal and its symptom.
    fn has_written(&self, symptom: &Symptom<'_>, healed: u64) -> bool {
        self.responses(symptom, healed)
            .any(|it| it.outcome() == Outcome::Ok && self.demands.is_write(&it))
    }

    fn responses(&self, symptom: &Symptom<'_>, since: u64) -> impl Iterator<Item = View<'a>> {
        // Test commands do not say which node they asked.
        let (node, is_alone) = (symptom.process().0, has_one_voter(self.history));
        completed_between(self.history, since, symptom.time)
            .filter(move |operation| operation.last_node().map_or(is_alone, |asked| asked == node))
    }
}

/// Returns the report of a check whose first finding of unknown blame decides it, if there is one.
pub(super) fn first_doubt(check: &str, findings: &[(Violation, Blame)]) -> Option<CheckReport> {
    findings.iter().find_map(|(violation, blame)| {
        let Blame::Unknown(cause) = blame else { return None };
        let detail = format!("{}, but {cause}", violation.summary);
        let figures = [(POSSIBLE_VIOLATION.into(), true.into())].into();
        Some(CheckReport { figures, ..CheckReport::new(check, Verdict::Unknown, detail) })
    })
}

/// Returns the findings for which the system is to blame.
pub(super) fn violations(findings: &[(Violation, Blame)]) -> Vec<Violation> {
    findings.iter().filter(|(_, blame)| *blame == Blame::System).map(|(it, _)| it.clone()).collect()
}

/// Lists the operations that began and completed between two times.
fn completed_between(history: &History, from: u64, to: u64) -> impl Iterator<Item = View<'_>> {
    let place =
        |time| history.operations().partition_point(|it| history.time(it.invoked as usize) < time);
    let begun = (place(from)..place(to)).map(|place| history.view(place));
    begun.filter(move |operation| operation.completed_time().is_some_and(|end| end <= to))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::super::faults_effective::tests::nemesis;
    use super::*;
    use crate::history::tests::of_nemesis;
    use crate::history::{Event, Stage};

    /// A line of the evidence of a fault about n1.
    fn fault_line(fault: &str, f: &str, stage: Stage, line: &str) -> Event {
        let nodes = format!(r#"{{"nodes":[{{"node":"n1",{line}}}]}}"#);
        Event { fault: Some(fault.into()), stage: Some(stage), ..nemesis(f, &nodes) }
    }

    /// Judges an end of a process of n1.
    fn judged(events: Vec<Event>, evidence: &str) -> Verdict {
        let history = of_nemesis(events);
        let death = Event { node: Some("n1".into()), time: 9, ..nemesis("node-died", evidence) };
        match Excuses::of(&history, false).blame(&Symptom::of(&death)) {
            Blame::Fault => Verdict::Valid,
            Blame::Unknown(_) => Verdict::Unknown,
            Blame::System => Verdict::Invalid,
        }
    }

    /// Whether faults explain the ends of the first four processes of n1.
    fn explained(events: &[Event]) -> [bool; 4] {
        [1, 2, 3, 4].map(|incarnation| {
            let evidence = format!(r#"{{"incarnation":{incarnation}}}"#);
            judged(events.to_vec(), &evidence) == Verdict::Valid
        })
    }

    #[test]
    fn disturbed_process_may_exit_and_its_successor_may_not() {
        let started =
            fault_line("f1", "kill", Stage::End, r#""pid":7,"new_pid":8,"incarnation":2"#);
        let begins = fault_line("f2", "start-disk", Stage::Done, r#""pid":8"#);
        let ends = |disturbed| {
            let line = format!(r#""pid":8,"operations":{{"disturbed":{disturbed}}}"#);
            fault_line("f2", "stop-disk", Stage::End, &line)
        };
        let events = |disturbed| vec![started.clone(), begins.clone(), ends(disturbed)];
        assert_eq!(explained(&events(1)), [false, true, false, false]);
        assert_eq!(explained(&events(0)), [false; 4]);
        // The kernel gave its pid to a process of another node.
        let other = r#"{"nodes":[{"node":"n2","pid":6,"new_pid":8,"incarnation":3}]}"#;
        let other = Event { stage: Some(Stage::End), ..nemesis("kill", other) };
        assert_eq!(explained(&[events(1), vec![other]].concat()), [false, true, false, false]);
        let late = Event { time: 10, ..begins };
        assert_eq!(explained(&[started, late]), [false; 4]);
    }

    #[test]
    fn process_may_end_before_the_evidence_of_its_disk_fault_is_written() {
        let line =
            |stage, time| Event { time, ..fault_line("f1", "start-disk", stage, r#""pid":7"#) };
        let plan = |time| Event { value: Value::Null, ..line(Stage::Plan, time) };
        assert!(explained(&[plan(8), line(Stage::Done, 11)])[0]);
        assert!(!explained(&[plan(10), line(Stage::Done, 11)])[0]);
    }

    #[test]
    fn slow_disk_explains_a_time_out_at_most_and_no_disk_a_data_race() {
        use Verdict::{Invalid, Unknown, Valid};
        let plan = |disturbance: &str| {
            let value = format!(r#"{{"disk":{{"node":"n1","on":"fsync",{disturbance}}}}}"#);
            let (fault, stage) = (Some("f1".into()), Some(Stage::Plan));
            Event { fault, stage, ..nemesis("start-disk", &value) }
        };
        let begins = fault_line("f1", "start-disk", Stage::Done, r#""pid":7"#);
        let verdicts = |status: &str, line: &str| {
            let disturbances = [r#""error":"EIO""#, r#""delay":"100ms""#, r#""stall":true"#];
            let evidence =
                format!(r#"{{"incarnation":1,"status":"{status}","log":["{line}",""]}}"#);
            disturbances
                .map(|disturbance| judged(vec![plan(disturbance), begins.clone()], &evidence))
        };
        let (exit, abort) = ("exit status: 2", "signal: 6 (SIGABRT)");
        assert_eq!(verdicts(exit, "panic: broken"), [Valid, Invalid, Invalid]);
        assert_eq!(verdicts(exit, "fsync timed out"), [Valid, Unknown, Unknown]);
        assert_eq!(verdicts(abort, "fsync timed out"), [Valid, Invalid, Invalid]);
        assert_eq!(verdicts(exit, "assertion: no timeout"), [Valid, Invalid, Invalid]);
        assert_eq!(verdicts(exit, "WARNING: DATA RACE"), [Invalid; 3]);
        assert_eq!(verdicts(abort, "==7==ERROR: AddressSanitizer: heap"), [Invalid; 3]);
    }

    #[test]
    fn damaged_data_explain_every_end_until_the_node_is_a_new_member() {
        let damage = r#""pid":7,"damaged":[{"file":"wal","bytes":3}],"new_pid":8,"incarnation":2"#;
        let damage = fault_line("f1", "restart", Stage::End, damage);
        let kill =
            fault_line("f2", "restart", Stage::End, r#""pid":8,"new_pid":9,"incarnation":3"#);
        let replaced = fault_line("f3", "remove-member", Stage::Done, r#""pid":9,"aside":"x""#);
        let mut events = vec![damage, kill];
        assert_eq!(explained(&events), [false, true, true, true]);
        events.push(replaced);
        assert_eq!(explained(&events), [false, true, true, false]);
        let untouched = fault_line("f1", "damage-files", Stage::Done, r#""pid":7,"damaged":[]"#);
        assert_eq!(explained(&[untouched]), [false; 4]);
    }
}
